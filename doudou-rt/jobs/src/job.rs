//! Enqueues background jobs.

use std::borrow::Cow;
use std::fmt;
use std::pin::Pin;
use std::time::{Duration, SystemTime};

use doudou_db::__private::{invalid, warn_once};
use doudou_db::{Db, Error, Result};
use serde::Serialize;

use crate::context::{Context, Priority};
use crate::owner::{Owner, within_tenant};
use crate::store::{Due, LONGEST_NAME, NewJob, Store, digest, millis, since_1970};

/// The size limit of a payload, in bytes.
const LARGEST: usize = 1 << 20;

tokio::task_local! {
    /// The kind and the stored unique key of the running job.
    pub(crate) static OWN_UNIQUE_KEY: Option<(String, String)>;
}

type Storing<T> = Pin<Box<dyn Future<Output = Result<T>> + Send>>;

/// A call of a job's method with its arguments. [`later`](Self::later) stores it.
///
/// ```
/// # use doudou_jobs as jobs;
/// # struct ChoresJobs;
/// # impl ChoresJobs { fn send_welcome(id: u64) -> jobs::Job { jobs::Job::new("", &id) } }
/// # async fn f(db: doudou_db::Db) -> doudou_db::Result<()> {
/// // `#[jobs]` generates `ChoresJobs` for the trait `Chores`.
/// db.transaction(async |db| ChoresJobs::send_welcome(7).later(&db).await).await?;
/// # Ok(()) }
/// ```
#[must_use = "a job does nothing until `.later(&db).await` stores it"]
pub struct Job {
    /// The kind and the payload.
    pub(crate) call: Result<(Cow<'static, str>, String)>,
    scope: Option<Scope>,
}

/// A part of a kind that has its own unique keys, such as one method of an outbox.
#[derive(Debug)]
pub struct Scope {
    /// The name, which must be the same in all releases.
    pub name: String,
    /// Tells from the name and a payload whether a job that was stored without a scope is in it.
    pub contains: fn(&str, &str) -> bool,
}

impl Job {
    /// Encodes a payload. An error is returned when the job is stored.
    #[doc(hidden)]
    pub fn new(kind: impl Into<Cow<'static, str>>, payload: &impl Serialize) -> Self {
        Self::checked(kind.into(), serde_json::to_string(payload))
    }

    fn checked(kind: Cow<'static, str>, payload: serde_json::Result<String>) -> Self {
        let call = match payload {
            _ if kind.chars().count() > LONGEST_NAME => Err(Error::Unsupported(format!(
                "the name of the job `{kind}` has more than {LONGEST_NAME} characters"
            ))),
            Ok(payload) if payload.len() > LARGEST => Err(invalid(format!(
                "the arguments of the job `{kind}` have {} bytes as JSON, and the limit is 1 MiB; \
                 store the data in a table, and pass its key",
                payload.len()
            ))),
            Ok(payload) => Ok((kind, payload)),
            Err(error) => Err(Error::Unsupported(format!(
                "the arguments of the job `{kind}` can't be written as JSON: {error}"
            ))),
        };
        Self { call, scope: None }
    }

    /// Narrows the jobs among which a unique key counts.
    #[doc(hidden)]
    pub fn within(self, scope: Scope) -> Self {
        Self { scope: Some(scope), ..self }
    }

    /// Creates a job that fails to be stored.
    #[doc(hidden)]
    pub fn refused(error: Error) -> Self {
        Self { call: Err(error), scope: None }
    }

    /// Stores the job when the result is awaited. If `db` is a transaction, the job exists if and
    /// only if the transaction commits.
    pub fn later(self, db: &Db) -> Later {
        Later {
            job: self,
            db: db.clone(),
            owner: Owner::of(db),
            due: Due::After(0),
            unique: None,
            is_debounced: false,
            key: None,
            priority: Priority::Normal,
        }
    }
}

/// Omits the payload, which may have secrets.
impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Job").field(&self.call.as_ref().map(|(kind, _)| kind)).finish()
    }
}

/// A job that is stored when this value is awaited.
///
/// The result is the id of the job, or `None` if its [`unique`](Self::unique) key is taken.
/// Arguments above 1 MiB of JSON fail with `Error::Invalid`.
///
/// ```
/// # use std::time::Duration;
/// # use doudou_jobs as jobs;
/// # struct ChoresJobs;
/// # impl ChoresJobs { fn remind(id: u64) -> jobs::Job { jobs::Job::new("", &id) } }
/// # async fn f(db: doudou_db::Db) -> doudou_db::Result<()> {
/// // The reminders of customer 7 run in order.
/// ChoresJobs::remind(7).later(&db).key(7).await?;
///
/// // This one runs tomorrow, unless it is cancelled.
/// let reminder = ChoresJobs::remind(8).later(&db).delay(Duration::from_hours(24));
/// if let Some(id) = reminder.unique(8).await? {
///     jobs::cancel(&db, &id).await?;
/// }
/// # Ok(()) }
/// ```
#[derive(Debug)]
#[must_use = "a job is not stored until this is awaited"]
pub struct Later {
    job: Job,
    db: Db,
    owner: Owner,
    due: Due,
    unique: Option<String>,
    is_debounced: bool,
    key: Option<String>,
    priority: Priority,
}

impl Later {
    /// Runs the job no sooner than this long after it was stored, by the database's clock.
    pub fn delay(self, delay: Duration) -> Self {
        Self { due: Due::After(millis(delay)), ..self }
    }

    /// Runs the job no sooner than at this time, by the database's clock.
    pub fn at(self, time: impl Into<SystemTime>) -> Self {
        Self { due: Due::At(since_1970(time.into())), ..self }
    }

    /// Stores nothing if a job of the same method with this key is waiting or running. Only the
    /// running job itself can pass its key on, by storing its next run with a delay or a time. For
    /// a job that must see every change, use [`debounce`](Self::debounce).
    ///
    /// A key of more than 190 characters fails with `Error::Invalid`.
    ///
    /// Two open transactions with the same key wait for each other, as with any unique index, so
    /// take several keys in a fixed order; `store_all` does.
    ///
    /// On MySQL and MariaDB, a duplicate locks the existing job until its transaction ends. There,
    /// a key also has a row in `doudou_keys` for up to two days. If the transaction that creates
    /// that row is rolled back, one that waited for it can delay other new keys, and two can
    /// deadlock.
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn unique(self, key: impl fmt::Display) -> Self {
        Self { unique: Some(key.to_string()), is_debounced: false, ..self }
    }

    /// Like [`unique`](Self::unique), but only a waiting job counts as a duplicate, and that job
    /// doesn't start before the caller's transaction ends. So a run always follows the caller's
    /// changes. The key is also the default of [`key`](Self::key), so that runs don't overlap.
    ///
    /// It locks the existing job. To avoid a deadlock with that job, call it after the
    /// transaction's other writes.
    pub fn debounce(self, key: impl fmt::Display) -> Self {
        let later = self.unique(key);
        Self { key: later.key.or_else(|| later.unique.clone()), is_debounced: true, ..later }
    }

    /// Gives the job a key, such as a customer. The jobs of a method with the same key run one at a
    /// time across all replicas, in the order in which they were stored, and keys take turns.
    /// `#[job(per_key = 3)]` lets three run at once. All calls of an outbox share their keys.
    ///
    /// When a key's next job becomes eligible, it queues behind the method's other due jobs of the
    /// same priority. During a backlog, it becomes eligible up to 50 ms later. A delayed or retried
    /// job overtakes the jobs of up to 32 keys that flood the queue, but it waits while a query
    /// reads past those jobs. If running versions differ in `per_key`, the highest number is the
    /// limit.
    ///
    /// A key of more than 190 characters fails with `Error::Invalid`.
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn key(self, key: impl fmt::Display) -> Self {
        Self { key: Some(key.to_string()), ..self }
    }

    /// Sets the priority among the due jobs of the method. It doesn't change the order within a
    /// key.
    pub fn priority(self, priority: Priority) -> Self {
        Self { priority, ..self }
    }

    /// Returns the row to insert, or `None` if the job is known to be a duplicate.
    async fn into_row(self) -> Result<Option<NewJob>> {
        let Self { job, db, owner, due, mut unique, is_debounced, key, priority } = self;
        let (kind, payload) = job.call?;
        check_name("unique key", unique.as_deref(), &kind)?;
        check_name("key", key.as_deref(), &kind)?;
        if let Some(name) = unique.as_deref().filter(|_| owner.is_inherited && !is_debounced) {
            let former =
                job.scope.as_ref().map_or(name.to_owned(), |scope| digest(&[&scope.name, name]));
            let stored = Store::of(&db).unowned_payload(&kind, "unique_key", &former).await?;
            if stored.is_some_and(|stored| owner.recognises(name, [&stored, &payload])) {
                return Ok(None);
            }
        }
        unique = unique.map(|unique| owner.qualify(&unique));
        if let (Some(unique), Some(Scope { name, contains })) = (&mut unique, job.scope) {
            let unscoped = Store::of(&db).payload_with(&kind, unique).await?;
            if !is_debounced && unscoped.is_some_and(|payload| contains(&name, &payload)) {
                return Ok(None);
            }
            *unique = digest(&[&name, unique]);
        }
        let mut context = Context::of_current_request();
        context.key = key.map(|key| within_tenant(&db, key));
        context.tenant = owner.tenant;
        context.is_shared = unique.is_some() && db.has_all_tenants();
        context.priority = priority;
        context.unique.clone_from(&unique);
        let own = OWN_UNIQUE_KEY.try_get().ok().flatten();
        let is_own =
            own.is_some_and(|(own_kind, own_key)| own_kind == kind && Some(own_key) == unique);
        let follows_running = is_debounced || is_own && is_next_run(&kind, due);
        Ok(Some(NewJob { unique, follows_running, ..NewJob::of(&kind, payload, context, due) }))
    }
}

/// Refuses a key or name that some database couldn't store.
pub(crate) fn check_name(what: &str, name: Option<&str>, kind: &str) -> Result<()> {
    if name.is_some_and(|name| name.chars().count() > LONGEST_NAME || name.contains('\0')) {
        return Err(invalid(format!(
            "the {what} of the job `{kind}` may have {LONGEST_NAME} characters, and no NUL"
        )));
    }
    Ok(())
}

/// Stores many jobs with few statements, all or none. Returns the result of each, in order.
///
/// It has the errors of [`Later`], and fails with `Error::Unsupported` unless all jobs have the same
/// `db`. A job with a [`unique`](Later::unique) key takes statements of its own.
///
/// ```
/// # use doudou_jobs as jobs;
/// # struct ChoresJobs;
/// # impl ChoresJobs { fn send_welcome(id: u64) -> jobs::Job { jobs::Job::new("", &id) } }
/// # async fn f(db: doudou_db::Db) -> doudou_db::Result<()> {
/// let welcomes = [7, 8, 9].map(|user| ChoresJobs::send_welcome(user).later(&db));
/// let ids = jobs::store_all(welcomes).await?;
/// # Ok(()) }
/// ```
pub fn store_all<I: IntoIterator<Item = Later>>(jobs: I) -> Storing<Vec<Option<String>>> {
    // A future that held the caller's closures would often not be provably `Send`.
    let jobs = Vec::from_iter(jobs);
    Box::pin(async move {
        let Some(store) = jobs.first().map(|job| Store::of(&job.db)) else { return Ok(Vec::new()) };
        if !jobs.iter().all(|job| job.db.is_same_handle(&store.db)) {
            return Err(Error::Unsupported("all jobs of `store_all` need the same `db`".into()));
        }
        let mut ids = Vec::new();
        let mut rows = Vec::new();
        for job in jobs {
            let row = job.into_row().await?;
            ids.push(row.as_ref().map(|row| row.id.clone()));
            rows.extend(row);
        }
        let duplicates = store.insert(&rows).await?;
        Ok(ids.into_iter().map(|id| id.filter(|id| !duplicates.contains(id))).collect())
    })
}

/// Whether a job that stores itself under its own unique key means its next run. Without a delay,
/// the call may come from code that it shares with a handler, and it would then run without end.
fn is_next_run(kind: &str, due: Due) -> bool {
    let is_immediate = matches!(due, Due::After(0));
    if is_immediate {
        warn_once(format!(
            "the job `{kind}` has enqueued itself with its own unique key, which was dropped as a \
             duplicate; to run it again, add a `delay`, or use `debounce`"
        ));
    }
    !is_immediate
}

impl IntoFuture for Later {
    type Output = Result<Option<String>>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async { Ok(store_all([self]).await?.pop().flatten()) })
    }
}

/// Removes a job by its id. Returns whether it existed. A tenant's handle finds only its own jobs.
///
/// A running attempt is not interrupted, but its transaction is rolled back, and the job is not
/// retried. On a database with one writer, this call waits for that transaction, and returns `false`
/// if the job has completed in it.
pub async fn cancel(db: &Db, id: &str) -> Result<bool> {
    let store = Store::of(db);
    match db.tenant_id() {
        Some(tenant) if !store.belongs_to(id, tenant).await? => Ok(false),
        _ => store.cancel(id).await,
    }
}
