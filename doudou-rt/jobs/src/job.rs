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
        if kind.chars().count() > LONGEST_NAME {
            return Self::refused(Error::Unsupported(format!(
                "the name of the job `{kind}` has more than {LONGEST_NAME} characters"
            )));
        }
        let call = match payload {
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
    ///
    /// Inside a transaction, the outer handle fails with `Error::Outside`. Without a transaction,
    /// the job is enqueued at once. With the `Db` parameter of a running job, the new job is
    /// enqueued if and only if the running job completes.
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
/// The result is the id of the job, a UUID, or `None` if its [`unique`](Self::unique) key is taken.
///
/// Arguments above 1 MiB of JSON fail with `Error::Invalid`. A value that couldn't be read back
/// from JSON, such as NaN, fails with `Error::Unsupported`. Neither error aborts the transaction.
///
/// A queue has no maximum length, and a waiting job never expires. To drop outdated work, pass a
/// deadline as an argument, and check it in the method.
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

    /// Stores nothing if a job of the same method with this key is waiting or running. For a job
    /// that must see every change, use [`debounce`](Self::debounce).
    ///
    /// - The key is compared exactly, so case matters. A key of more than 190 characters fails with
    ///   `Error::Invalid`.
    /// - Arguments aren't compared, so build the key from those that identify the job. A duplicate
    ///   doesn't replace the existing job's arguments or time.
    /// - The key can be used again as soon as its job has completed, has failed permanently, or was
    ///   cancelled. Uniqueness has no period or TTL.
    ///
    /// # Passing the key to the next run
    ///
    /// A running job can enqueue its own next run with its own unique key and a
    /// [`delay`](Self::delay) or [`at`](Self::at). The key then passes to the new job. Do that
    /// last, because in a `Db` parameter it locks the running job's row. Without a delay, the call
    /// is dropped as a duplicate and logs a warning, since it could cause an endless loop. A task
    /// that the job spawns can't pass the key on.
    ///
    /// # Locks
    ///
    /// If two open transactions enqueue the same key, the second waits until the first ends. To
    /// avoid deadlocks, enqueue several keys in the same order in every transaction, as
    /// [`store_all`] does. MySQL and MariaDB take more locks:
    ///
    /// - A transaction whose job was dropped as a duplicate keeps the existing job locked until the
    ///   transaction ends.
    /// - Each key also gets a row in `doudou_keys`, which stays for up to two days. If the
    ///   transaction that creates this row rolls back, a transaction that was waiting for the row
    ///   can delay other new keys. Two transactions that were waiting for it can deadlock.
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn unique(self, key: impl fmt::Display) -> Self {
        Self { unique: Some(key.to_string()), is_debounced: false, ..self }
    }

    /// Runs the job after every change, but only once for a burst of changes. The key serves as the
    /// [`unique`](Self::unique) key and, unless you set another one, as the [`key`](Self::key).
    ///
    /// - If a job with this key is waiting, nothing is stored. That job keeps its arguments and its
    ///   time, but doesn't start before the caller's transaction ends, so it sees the change.
    /// - If a job with this key is running, it may have read the old data. So the new job is
    ///   stored, and starts after the running one.
    ///
    /// Transactions with the same key wait for each other, and lock the existing job. To avoid a
    /// deadlock with that job, enqueue after the transaction's other writes.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use doudou_jobs as jobs;
    /// # struct ChoresJobs;
    /// # impl ChoresJobs { fn reindex(id: u64) -> jobs::Job { jobs::Job::new("", &id) } }
    /// # async fn f(db: doudou_db::Db, book: u64) -> doudou_db::Result<()> {
    /// ChoresJobs::reindex(book).later(&db).debounce(book).delay(Duration::from_secs(5)).await?;
    /// # Ok(()) }
    /// ```
    pub fn debounce(self, key: impl fmt::Display) -> Self {
        let later = self.unique(key);
        Self { key: later.key.or_else(|| later.unique.clone()), is_debounced: true, ..later }
    }

    /// Gives the job a key, such as a customer. The jobs of a method with the same key run one at a
    /// time across all instances, in the order in which they were stored, and keys take turns.
    /// `#[job(per_key = 3)]` lets three run at once. All calls of an outbox share their keys.
    ///
    /// When a key's next job becomes eligible, it queues behind the method's other due jobs of the
    /// same priority. During a backlog, it becomes eligible up to 50 ms later. A delayed or retried
    /// job overtakes the jobs of up to 32 keys that flood the queue, but it waits while a query
    /// reads past those jobs. If running versions differ in `per_key`, the highest number is the
    /// limit.
    ///
    /// A key of more than 190 characters fails with `Error::Invalid`.
    ///
    /// # Ordering
    ///
    /// Different keys run in parallel. A key is compared exactly. Each method has its own keys, so
    /// jobs of two methods never wait for each other. In a transactional outbox, all calls share
    /// their keys, whichever method they call, but `unique` applies per method.
    ///
    /// - **Jobs run in the order in which they were inserted.** But a job whose transaction hasn't
    ///   committed yet doesn't hold back later jobs, so a job that commits earlier can overtake it.
    ///   If concurrent transactions need a strict order, have each lock the same row first, such as
    ///   the customer's.
    /// - **The next job of a key starts when the current one has completed, has failed permanently,
    ///   or was cancelled.** While the current job waits for a retry or is snoozed, the later jobs
    ///   of its key wait too.
    /// - **A delayed job enters its key's queue only when it becomes due**, at the end of that
    ///   queue. A failed job that you retry by hand also goes to the end.
    /// - **With `per_key` above 1**, that many jobs of a key run at the same time. They are
    ///   admitted in order, but can finish in any order.
    /// - **A frozen worker loses its job.** If the method has no `Db` parameter, its attempt is
    ///   stopped at the current `.await` when the process resumes. A request that it had already
    ///   sent to another system may still arrive there.
    ///
    /// To limit a method's concurrency across all instances, give all its jobs the same key, and
    /// set `per_key`. Failing jobs can then hold up the others.
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn key(self, key: impl fmt::Display) -> Self {
        Self { key: Some(key.to_string()), ..self }
    }

    /// Sets the priority among the due jobs of the method. A job waits for as long as jobs with a
    /// higher priority are due, so it can starve. It keeps its priority when it is retried.
    /// Priority doesn't change the order within a [`key`](Self::key).
    pub fn priority(self, priority: Priority) -> Self {
        Self { priority, ..self }
    }

    /// Returns the row to insert, or `None` if the job is known to be a duplicate.
    async fn into_row(self) -> Result<Option<NewJob>> {
        let Self { job, db, owner, due, mut unique, is_debounced, key, priority } = self;
        let (kind, payload) = job.call?;
        check_name("unique key", unique.as_deref(), &kind)?;
        check_name("key", key.as_deref(), &kind)?;

        // Version 0.1.8 stored the unique key without an inherited tenant, so a duplicate may hold
        // the key in that form.
        if owner.is_inherited
            && !is_debounced
            && let Some(name) = unique.as_deref()
        {
            let former_key = match &job.scope {
                Some(scope) => digest(&[&scope.name, name]),
                None => name.to_owned(),
            };
            let stored = Store::of(&db).unowned_payload(&kind, "unique_key", &former_key).await?;
            if stored.is_some_and(|stored| owner.recognises(name, &stored, &payload)) {
                return Ok(None);
            }
        }

        unique = unique.map(|unique| owner.qualify(&unique));
        if let (Some(unique), Some(Scope { name, contains })) = (&mut unique, job.scope) {
            // A job that was stored without a scope is a duplicate too, if it belongs to this one.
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

        let is_own_key = unique.as_deref().is_some_and(|key| is_key_of_running_job(&kind, key));
        let follows_running = is_debounced || (is_own_key && is_next_run(&kind, due));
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
/// `db`. One statement inserts up to 256 jobs, but a job with a [`unique`](Later::unique) key takes
/// statements of its own.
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
    let jobs: Vec<_> = jobs.into_iter().collect();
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

/// Whether the caller runs in a job of this kind that has the stored unique key `key`.
fn is_key_of_running_job(kind: &str, key: &str) -> bool {
    let Ok(Some((running_kind, running_key))) = OWN_UNIQUE_KEY.try_get() else { return false };
    running_kind == kind && running_key == key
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
/// retried. On a database with one writer, such as SQLite, this call waits for that transaction,
/// and returns `false` if the job has completed in it.
pub async fn cancel(db: &Db, id: &str) -> Result<bool> {
    let store = Store::of(db);
    match db.tenant_id() {
        Some(tenant) if !store.belongs_to(id, tenant).await? => Ok(false),
        _ => store.cancel(id).await,
    }
}
