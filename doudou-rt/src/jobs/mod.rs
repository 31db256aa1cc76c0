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
//! A *job* is one stored call of a method. An *attempt* is one run of a job. A *worker* is the part
//! of a process that runs jobs. In the repository, `docs/guides/jobs.md` is the guide. The
//! attribute `#[doudou_rt::jobs]` describes the methods and their options.
//!
//! # Enqueueing options
//!
//! The methods of [`Later`] decide whether and when a job runs:
//!
//! ```
//! # use doudou_rt::{Result, db::{Db, Tables}};
//! # use std::time::Duration;
//! use doudou_rt::jobs::{self, Priority, TestWorker};
//!
//! #[doudou_rt::jobs]
//! trait Search {
//!     async fn reindex(&self, book: u64) -> Result<()>;
//! }
//! # struct App;
//! # impl Search for App { async fn reindex(&self, _: u64) -> Result<()> { Ok(()) } }
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> doudou_rt::Result<()> {
//! # let db = Db::test_on("sqlite::memory:", Tables::new(&[]).with_jobs()).await;
//! let worker = TestWorker::new(SearchWorker::new(App), &db).await;
//! let reindex = |book| SearchJobs::reindex(book).later(&db);
//!
//! // Three changes within the delay cause one run.
//! for _ in 0..3 {
//!     reindex(7).debounce(7).delay(Duration::from_secs(5)).await?;
//! }
//! assert_eq!(worker.advance(Duration::from_secs(5)).await.len(), 1);
//!
//! let id = reindex(7).unique(7).await?.unwrap();
//! assert_eq!(reindex(7).unique(7).await?, None);
//! assert!(jobs::cancel(&db, &id).await?);
//!
//! let ids = jobs::store_all([reindex(8), reindex(9).priority(Priority::High)]).await?;
//! assert_eq!(Some(&worker.run_due().await[0].id), ids[1].as_ref());
//! # Ok(()) }
//! ```
//!
//! # Storage format
//!
//! Later releases of doudou will keep reading rows in this format. Times are milliseconds since
//! 1970. `doudou_jobs` has these columns:
//!
//! | Column | Contents |
//! |---|---|
//! | `id`, `kind` | A UUID, and the job's name. |
//! | `format` | The type of the row; see the next table. A worker ignores rows whose `format` it doesn't know. |
//! | `payload` | A JSON object with one member per argument. |
//! | `context` | A JSON object with any of `request_id`, `traceparent`, `tracestate`, `tick`, `tick_of`, `key`, `unique`, `priority`, `failure`, `schedule`, `tally`, `failures`, `has_snoozed`, `tenant` and `is_shared`. |
//! | `unique_key` | The unique key, or `NULL`. For an outbox call, it is a hash of the call's route and unique key. |
//! | `created_at` | The time at which the job was enqueued. |
//! | `due_at` | For a waiting job, the time of its next attempt. For a running job, the end of its lease. For a failed job, `NULL`. |
//! | `lease` | A random number while a worker is running the job, otherwise `NULL`. |
//! | `attempts` | The number of attempts that have started. |
//! | `errors` | `NULL`, or a JSON array of objects with `attempt`, `at` and `error`. |
//!
//! | `format` | The row is |
//! |---|---|
//! | 1, 10, 11 | a job with normal, high or low priority |
//! | 12 | a job that waits in the queue of its key |
//! | 13 | a delayed or failed job with a key, which isn't in that key's queue yet |
//! | 14 | a schedule that was created at run time |
//! | 15 | a completed job that is kept, or a cancelled job whose attempt is still running |
//! | 16 | the marker of a paused method |
//!
//! - `doudou_turns` has one row for each job in a key's queue. Workers remove the rows of deleted
//!   jobs.
//! - `doudou_schedules` has one row for each `#[schedule]`, with `kind`, `cron`, `zone` and
//!   `stored_until`. A second row, whose `kind` begins with `current `, has the expression and zone
//!   of the latest version. A third, whose `kind` begins with `siblings `, has the job's name in
//!   `zone`, and digests of all job names of its trait in `cron`.
//! - `doudou_events` has one row per event, in format version 1. `topic` is the topic's name,
//!   `payload` the event's JSON, and `context` its key, tenant and trace. `place` is its position
//!   in the topic, or `NULL` until it gets one. The event's id consists of `place` and the random
//!   number `mark`.
//! - Two kinds of event stay in `doudou_events` as rows without content: the last expired event of
//!   each topic, and the events of a deleted tenant. The latter have `erased` in the column `line`.
//! - `doudou_subscriptions`, also in format version 1, has one row per subscription. `last_event`
//!   is the id of the last event that it has received.
//!
#![doc = include_str!("jobs.md")]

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
