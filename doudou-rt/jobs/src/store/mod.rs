//! The job store: all SQL for background jobs, cron schedules and pub/sub topics.
//!
//! The queue is the table `doudou_jobs`. Workers have no leader, and coordinate only through the
//! database. Times are milliseconds since 1970, by the database's clock.
//!
//! # Design
//!
//! The state of an ordinary job follows from two columns:
//!
//! | `due_at` | `lease` | state |
//! |---|---|---|
//! | the earliest time to run it | `NULL` | waiting |
//! | the time at which the lease expires | a random token | running |
//! | `NULL` | `NULL` | failed permanently |
//!
//! A worker *claims* a due job: it writes a new token to `lease`, and moves `due_at` to the end of
//! the lease. If the worker dies, the job becomes due again like any other, so one index serves
//! every claim. Each later write for the attempt requires the token, so a worker that has lost its
//! lease can't change the job. A completed job is deleted, at once or after its retention time.
//!
//! # Example
//!
//! One job with a lease of 30 seconds. Times are in seconds here.
//!
//! ```text
//! time  event                                      due_at  lease  attempts
//! 0     a request enqueues the job                 0       NULL   0
//! 1     worker A claims it                         31      71     1
//! 11    A renews the lease, and then hangs         41      71     1
//! 41    the job is due, so worker B claims it      71      95     2
//! 42    A reports success with the token 71        (no change: the token is stale)
//! 43    B's attempt fails; retry in 10 seconds     53      NULL   2
//! 53    B claims it again                          83      28     3
//! 54    the attempt succeeds                       (the row is deleted)
//! ```
//!
//! # Terms
//!
//! - *Kind*: the name of a job type, which has one handler.
//! - *Format*: the column that gives a row's type and priority. The module `format` lists its
//!   values.
//! - *Key*: a concurrency key. Jobs of one kind with the same key start in order, and only a
//!   limited number run at once.
//! - *Line*: the queue of one key, with a row (a *turn*) per job in `doudou_turns`. A job that may
//!   run holds one of the line's *slots*. See `turns`.
//! - *Unique key*: a deduplication key. No second job of the kind is stored while one holds the
//!   key.
//! - *Suspect*: a job whose worker died twice in a row, so the job itself may cause the crashes.
//! - *Tick*: one time at which a cron schedule fires. Each tick becomes a job.
//! - *Rule*: a schedule's cron expression and time zone.
//! - *Place*: an event's sequence number in its topic. An event's *line* is the digest of its
//!   topic, key and tenant. See `events`.
//!
//! Start reading at `insert`, `claims` and `results`, which follow a job through its life.

mod actions;
mod batch;
mod causes;
mod claims;
mod dialect;
#[cfg(feature = "topics")]
pub(crate) mod events;
mod expiry;
mod format;
mod id;
mod insert;
mod joining;
mod outlook;
mod recurring;
mod results;
mod schedules;
#[cfg(feature = "topics")]
pub(crate) mod subscriptions;
mod survey;
mod turns;
mod unique;

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use doudou_db::{Bound, BoxError, Cell, Db, Isolation, Result, Transaction, Value};
use doudou_model::declared::names::{EVENTS, JOBS, KEYS, LOGINS, SCHEDULES, TURNS};
use doudou_model::own_tables::Feature;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use self::dialect::Dialect;
use crate::signals::Signals;

pub use self::actions::{Action, Filter};
pub use self::causes::Cause;
pub(crate) use self::claims::{ClaimCursor, ClaimOutcome, ClaimRequest, Claimed, Lease};
pub(crate) use self::insert::{Due, NewJob};
pub(crate) use self::outlook::NextDue;
pub(crate) use self::results::{Change, Record};
pub use self::survey::{Count, Listed, State};
pub(crate) use self::turns::AdmissionState;

/// The size of a worker's own connection pool: one connection each for claiming jobs, writing
/// results and maintenance.
const WORKER_CONNECTIONS: u32 = 3;

/// The maximum length, in characters, of a job kind's name and of a unique key.
pub(crate) const LONGEST_NAME: usize = 190;

/// The upper limit for times and durations, in milliseconds: about 8,000 years. The sum of a time
/// and a duration therefore can't overflow.
const FOREVER: i64 = 250_000_000_000_000;

pub(crate) fn millis(time: Duration) -> i64 {
    time.as_nanos().div_ceil(1_000_000).try_into().unwrap_or(FOREVER).min(FOREVER)
}

pub(crate) fn since_1970(time: SystemTime) -> i64 {
    millis(time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default())
}

/// Converts milliseconds to a `Duration`. A negative number gives zero.
pub(crate) fn duration(millis: i64) -> Duration {
    Duration::from_millis(millis.try_into().unwrap_or(0))
}

/// Returns a hash of `parts` as 32 hex digits. Such hashes are stored in the database, so the
/// algorithm must never change.
pub(crate) fn digest(parts: &[&str]) -> String {
    let bytes = Sha256::digest(parts.join("\0"));
    format!("{:032x}", bytes[..16].iter().fold(0, |all, byte| all << 8 | u128::from(*byte)))
}

/// Whether an error may have been caused by a single row, so that the rest of a batch could succeed
/// without that row.
fn may_be_one_row(error: &doudou_db::Error) -> bool {
    use doudou_db::Error::{Connection, Deadlock, PoolTimeout, ReadOnly, Unconfirmed};
    !matches!(error, Connection(_) | Deadlock | PoolTimeout | ReadOnly | Unconfirmed)
}

/// Creates the job tables. If `DB_SYNC` forbids schema changes, it only checks that they exist.
pub async fn prepare(db: &Db) -> Result<()> {
    db.prepare_for(Feature::Jobs).await
}

/// The error of one failed attempt, as stored in the job's column `errors`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Note {
    /// The number of the failed attempt, counted from 1.
    pub attempt: u32,
    /// The time at which a worker claimed the attempt, in milliseconds since 1970.
    pub at: i64,
    /// The error, with secrets redacted.
    pub error: String,
}

impl Note {
    /// The maximum number of errors stored per job. The first error and the most recent ones are
    /// kept.
    const KEPT: usize = 10;

    /// Appends this error to a job's earlier ones, and returns the new JSON value of the column
    /// `errors`.
    pub(crate) fn append(self, notes: &mut Vec<Self>) -> String {
        notes.push(self);
        let excess = notes.len().saturating_sub(Self::KEPT);
        notes.drain(1..1 + excess);
        crate::context::ascii_json(notes)
    }

    fn read(column: Option<Text>) -> Vec<Self> {
        column.and_then(|text| serde_json::from_str(&text.0).ok()).unwrap_or_default()
    }
}

/// A text column whose decoding never fails: an invalid value becomes an empty string. One damaged
/// row therefore doesn't fail a whole batch.
struct Text(String);

impl Value for Text {
    fn to_bound(&self) -> Bound {
        self.0.to_bound()
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        Ok(Self(cell.text().unwrap_or_default().to_owned()))
    }
}

/// Whether a worker's transaction must survive a crash of the database server.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Durability {
    /// The server's default applies.
    Normal,
    /// The commit need not wait for the disk, so a crash can undo it.
    MayBeLost,
}

/// The state shared by all `Store` values that use the same connection pool.
#[derive(Default)]
struct Shared {
    signals: Arc<Signals>,
    /// A fixed time that a test has set, which is used instead of the database's clock.
    frozen: Mutex<Option<i64>>,
    /// When the deletion of expired rows was last started, by table.
    expired: Mutex<HashMap<&'static str, Instant>>,
    /// The state that pub/sub topics keep for this connection pool. See [`Store::topic_state`].
    #[cfg(feature = "topics")]
    topics: std::sync::OnceLock<Arc<dyn std::any::Any + Send + Sync>>,
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Access to the job tables, through a connection pool or inside a transaction.
#[derive(Clone)]
pub struct Store {
    pub(crate) db: Db,
    dialect: &'static Dialect,
    shared: Arc<Shared>,
}

impl Store {
    /// Returns the job store of the database `db`.
    pub fn of(db: &Db) -> Self {
        Self { db: db.internal(), dialect: dialect::of(db.kind()), shared: db.job_state() }
    }

    /// Returns a store with its own connection pool, so that requests can't take all of a worker's
    /// connections.
    ///
    /// A database with a single writer keeps the shared pool, because a second pool would only
    /// bypass the queue in which writers wait.
    pub(crate) async fn for_worker(&self) -> Self {
        if !self.dialect.has_one_writer {
            match self.db.side_pool(WORKER_CONNECTIONS).await {
                Ok(db) => return Self { db, ..self.clone() },
                Err(error) => tracing::warn!(
                    "the worker has no connection pool of its own, and shares the one for requests: {error}"
                ),
            }
        }
        self.clone()
    }

    /// Whether both stores use the same connection pool.
    pub fn shares_pool_with(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// Whether an open transaction blocks all other writers.
    pub fn has_one_writer(&self) -> bool {
        self.dialect.has_one_writer
    }

    /// Returns the quoted name of a table or index, including the configured table prefix.
    pub fn table(&self, name: &str) -> String {
        let quote = self.dialect.quote;
        let prefix = self.db.options().prefix.replace(quote, &quote.repeat(2));
        format!("{quote}{prefix}{name}{quote}")
    }

    fn jobs(&self) -> String {
        self.table(JOBS)
    }

    /// Returns a `FORCE INDEX` hint for the table's index whose name ends in `suffix`, or for its
    /// primary key if `suffix` is `None`. It is empty on databases that need no hints.
    fn hint(&self, table: &str, suffix: Option<&str>) -> String {
        if !self.dialect.forces_indexes {
            return String::new();
        }
        match suffix {
            Some(suffix) => format!(" FORCE INDEX ({})", self.table(&format!("{table}_{suffix}"))),
            None => " FORCE INDEX (PRIMARY)".to_owned(),
        }
    }

    /// Returns a table's quoted name, followed by the hint to use its index whose name ends in
    /// `suffix`.
    fn by(&self, table: &str, suffix: &str) -> String {
        self.table(table) + &self.hint(table, Some(suffix))
    }

    /// Returns a table's quoted name, followed by the hint to use its primary key.
    pub fn by_id(&self, table: &str) -> String {
        self.table(table) + &self.hint(table, None)
    }

    /// Returns the beginning of a `DELETE` statement, to which the caller appends a condition on
    /// `id`.
    fn delete(&self, table: &str) -> String {
        let target = self.table(table);
        if !self.dialect.forces_indexes {
            return format!("DELETE FROM {target} WHERE");
        }
        // Add an always-true condition on a column outside the primary key. If a statement uses
        // only primary key columns, InnoDB may scan the whole key despite the hint, and then wait
        // for rows that open transactions have locked.
        let always = match table {
            KEYS => "fingerprint <> '-'",
            LOGINS => "kind <> '-'",
            EVENTS => "mark >= 0",
            _ => "format >= 0",
        };
        format!("DELETE {target} FROM {} WHERE {always} AND", self.by_id(table))
    }

    /// Returns an SQL expression for the current time, in milliseconds since 1970.
    pub fn now(&self) -> String {
        match *lock(&self.shared.frozen) {
            // Write the time as a difference of two large numbers, so that the database treats it
            // as a 64-bit integer even if it is small.
            Some(time) => format!("({} - {FOREVER})", time + FOREVER),
            None => self.dialect.now.to_owned(),
        }
    }

    /// Returns the suffix that makes an `INSERT` lock and update an existing row with the same
    /// `id`. The caller appends the assignments.
    pub fn or_update(&self) -> &'static str {
        self.dialect.or_update
    }

    /// Returns SQL for the later of a column and the current time.
    pub fn not_before_now(&self, column: &str) -> String {
        self.or_now(column, ">", "greatest")
    }

    /// Returns SQL for the earlier of a column and the current time. If the column is `NULL`, the
    /// result is the current time.
    fn not_after_now(&self, column: &str) -> String {
        self.or_now(column, "<", "least")
    }

    fn or_now(&self, column: &str, operator: &str, function: &str) -> String {
        let now = self.now();
        // Use `greatest` or `least` on PostgreSQL, because Citus rejects an `UPDATE` that reads the
        // current time inside `CASE`.
        if self.dialect.has_least {
            return format!("{function}({column}, {now})");
        }
        format!("CASE WHEN {column} {operator} {now} THEN {column} ELSE {now} END")
    }

    /// Queries the database's current time, in milliseconds since 1970.
    pub async fn time(&self) -> Result<i64> {
        Ok(self.db.query(&format!("SELECT {}", self.now()), ()).await?.pop().unwrap_or_default())
    }

    /// Fixes the time that all job statements of this connection pool use, for tests.
    pub(crate) fn freeze(&self, time: i64) {
        *lock(&self.shared.frozen) = Some(time);
    }

    pub(crate) fn signals(&self) -> &Arc<Signals> {
        &self.shared.signals
    }

    /// Returns the state that pub/sub topics keep for this connection pool, and creates it on first
    /// use. That state must not hold a database handle, because the pool owns it and would never be
    /// freed.
    #[cfg(feature = "topics")]
    pub(crate) fn topic_state<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        let state = self.shared.topics.get_or_init(|| Arc::new(T::default()));
        Arc::clone(state).downcast().expect("the state has only one type")
    }

    /// Returns the maximum number of running jobs that may hold a database transaction at the same
    /// time.
    pub(crate) fn transactions(&self) -> usize {
        if self.dialect.has_one_writer { 1 } else { self.db.background_share() as usize }
    }

    /// Applies the worker's session settings to the current transaction.
    async fn tune(&self, durability: Durability) -> Result<()> {
        let may_be_lost = durability == Durability::MayBeLost;
        match self.dialect.tune {
            Some(sql) => self.db.execute(sql, (may_be_lost,)).await.map(drop),
            None => Ok(()),
        }
    }

    /// Runs `work` atomically: in a savepoint if the caller has a transaction, and otherwise in a
    /// new transaction that is retried after a conflict such as a deadlock.
    async fn atomically<T, F>(&self, work: impl FnOnce(Self) -> F + Clone) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let work = move |db| work(Self { db, ..self.clone() });
        self.db.repeat(move || self.db.transaction(work.clone())).await
    }

    /// Runs `work` in a [`Self::transaction`], and retries it after a conflict such as a deadlock.
    async fn repeated<T, F>(&self, work: impl FnOnce(Self) -> F + Clone) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        self.db.repeat(move || self.transaction(work.clone())).await
    }

    /// Runs `work` in a `READ COMMITTED` transaction, so that its writes see the latest committed
    /// rows and take no gap locks.
    pub(crate) async fn transaction<T, E, F>(&self, work: impl FnOnce(Self) -> F) -> Result<T, E>
    where
        F: Future<Output = Result<T, E>>,
        E: From<doudou_db::Error>,
    {
        let settings = Transaction::new().isolation(Isolation::ReadCommitted);
        // `transaction_with` takes an `FnMut`, but without retries it calls that only once.
        let mut work = Some(work);
        let once = move |db| work.take().expect("it has no retries")(Self { db, ..self.clone() });
        self.db.transaction_with(settings, once).await
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Store").field(&self.db).finish()
    }
}
