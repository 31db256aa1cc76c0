//! Jobs, schedules and topics, stored in the database of the service.
//!
//! This crate is an implementation detail of doudou-rt. Use `doudou_rt::jobs`: the other items
//! here change without notice.

mod context;
mod cron;
mod job;
mod kind;
mod metrics;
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
pub use schedule::Schedule;
pub use store::{Action, Count, Filter, Listed, Note, State, Store, prepare};
pub use testing::{Run, TestWorker};
pub use worker::{Redact, Running, Worker};
