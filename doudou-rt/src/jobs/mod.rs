//! Background jobs and cron schedules, stored in the service's own database.
//!
//! ```no_run
//! use doudou_rt::Result;
//! use doudou_rt::db::Db;
//!
//! #[doudou_rt::jobs]
//! pub trait Chores {
//!     async fn send_welcome(&self, user_id: u64) -> Result<()>;
//!
//!     /// `db` is a transaction that commits together with the job's completion.
//!     #[schedule("0 3 * * *", zone = "Europe/Berlin")]
//!     async fn remove_old_sessions(&self, db: Db) -> Result<()>;
//! }
//!
//! # async fn run(db: Db, api: impl doudou_rt::Service, app: impl Chores) -> Result<()> {
//! // The job exists if and only if the transaction commits.
//! db.transaction(async |db| ChoresJobs::send_welcome(7).later(&db).await).await?;
//!
//! doudou_rt::Server::new(api).jobs(ChoresWorker::new(app), db).run().await?;
//! # Ok(())
//! # }
//! ```
//!
//! The guide `docs/guides/jobs.md` in the repository states each guarantee and its limit.
//!
//! # Warnings about cron schedules
//!
//! A warning is logged if a cron expression never matches in the future, if a step is larger than
//! the range of its field (`*/90`), or if the expression has a different meaning in Vixie cron
//! (`0 0 */2 * 1`) or Quartz (`0 0 12 ? * 2`).
//!
//! # Lost workers
//!
//! A job "loses its worker" when the process that runs it dies or stops renewing the job's lease.
//! The job itself may be the cause, so these rules apply:
//!
//! - A process runs only one job at a time among those that have lost two workers in a row.
//! - A job fails permanently when it has lost five workers in a row. If a fifth of its `attempts`
//!   is more than five, that number is the limit instead.
//! - A job also fails permanently if it loses a worker when it has already begun at least
//!   `attempts` + 3 attempts.
//!
//! # Compatibility with version 0.1.7
//!
//! A worker of 0.1.7 can share the tables, and keeps its guarantees for plain jobs. Use the
//! following features only when you will no longer roll back to 0.1.7.
//!
//! - Keys: a 0.1.7 worker runs a job that has already been admitted as the next one of its key, but
//!   it never admits one. After a pause, a database crash or a cancellation, its attempt can
//!   overlap the key's next job, and a cancelled attempt can still commit. A job that fails
//!   permanently on such a worker is retried outside its key's queue. The `--prune` of 0.1.7
//!   doesn't spare the table `doudou_turns`.
//! - High and low priority, and schedules created at run time: a 0.1.7 worker leaves them waiting.
//! - A pause, `keep` and `on_failure`: a 0.1.7 worker ignores them for the jobs that it runs. Its
//!   management page lists pauses, kept jobs and schedules as waiting jobs.
//! - Transactional outbox: as the caller, 0.1.7 takes any successful response as the method's
//!   result. As the callee, it replays a recorded rejection to every retry.
//! - `.unique` on outbox calls: 0.1.7 doesn't see the calls that a later version stored, so it can
//!   store a duplicate. A later version sees the calls of both.
//!
//! # The stored format
//!
//! Later versions of doudou will keep reading the stored rows, and a worker ignores rows whose
//! `format` it doesn't know. Times are milliseconds since 1970. `doudou_jobs` has these columns:
//!
//! - `id`, `kind`: a UUID, and the job's name.
//! - `format`: 1 for a job; 10 and 11 for a job with high and low priority; 12 for a job in the
//!   queue of its key, and 13 before it joins that queue; 14 for a schedule, 15 for an ended job,
//!   16 for a pause.
//! - `payload`: a JSON object with a member per argument.
//! - `context`: a JSON object with any of `request_id`, `traceparent`, `tracestate`, `tick`,
//!   `tick_of`, `key`, `unique`, `priority`, `failure`, `schedule`, `tally`, `failures`,
//!   `has_snoozed`, `tenant` and `is_shared`.
//! - `unique_key`: the unique key, or `NULL`; for an outbox call, a digest of its route and key.
//! - `created_at`: the time at which the job was stored.
//! - `due_at`: the time of the next attempt, or the end of the lease; `NULL` if the job has failed.
//! - `lease`: a random number while a worker holds the job, otherwise `NULL`.
//! - `attempts`: the number of attempts that have begun.
//! - `errors`: `NULL`, or a JSON array of objects with `attempt`, `at` and `error`.
//!
//! `doudou_turns` has a row per job in a key's queue. Workers remove the rows of deleted jobs.
//! `doudou_schedules` has a row per declared schedule: `kind`, `cron`, `zone` and `stored_until`. A
//! second row, whose `kind` begins with `current `, has the rule of the latest version.
//! A third, whose `kind` begins with `siblings `, has the job's name in `zone`, and the digests of
//! all job names of its trait in `cron`.
//!
//! `doudou_events` and `doudou_subscriptions` have the format version 1. An event has its `topic`,
//! its JSON as `payload`, and its key, tenant and trace as `context`. Its `place` is `NULL` until
//! it is numbered, and with its random `mark` forms its id. The last expired event of a topic stays
//! as an empty row, and so does each event of a deleted tenant, with the `line` `erased`.
//! Don't delete or change rows by hand. A subscription has the id of its
//! `last_event`.

mod arguments;
mod metrics;
mod outcome;
mod queue;

#[doc(hidden)]
pub use arguments::Arguments;
pub use doudou_jobs::{
    Attempt, Job, Later, Priority, Run, Schedule, TestWorker, Worker, cancel, store_all,
};
#[doc(hidden)]
pub use doudou_jobs::{Failure, Kind, Missed, Running, Store, prepare};
pub(crate) use metrics::gather;
#[doc(hidden)]
pub use outcome::outcome;
pub use outcome::{GiveUp, Snooze};
pub(crate) use queue::Queue;
