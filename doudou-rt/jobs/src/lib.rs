//! Background jobs, cron schedules and pub/sub topics, stored in the database of the service.
//!
//! This crate is an implementation detail of doudou-rt. Use `doudou_rt::jobs`: the other items
//! here change without notice.

// Existing engines don't fit. River 0.5 has no MySQL or MariaDB. Its schedules run on an elected
// leader and begin anew with each term, so ticks are lost at a restart, and that leader discards
// stuck jobs of kinds that it doesn't know. apalis 1.0 writes results in batches after the handlers
// have returned, so a job's work can't commit with its completion. It has a crate and a schema per
// database, and that for MySQL is a release candidate. Both take sqlx's connections, which our pool
// doesn't hand out, and bring their own migrations.

mod context;
mod cron;
mod job;
mod kind;
mod metrics;
mod owner;
mod schedule;
mod signals;
mod store;
mod testing;
#[cfg(feature = "topics")]
pub mod topics;
mod worker;

pub use context::Priority;
pub use cron::Missed;
pub use job::{Job, Later, Scope, cancel, store_all};
pub use kind::{Attempt, Failure, Kind};
pub use metrics::gather;
pub use owner::qualified;
pub use schedule::Schedule;
pub use store::{Action, Cause, Count, Filter, Listed, Note, State, Store, prepare};
pub use testing::{Run, TestWorker};
pub use worker::{Redact, Running, Worker};
