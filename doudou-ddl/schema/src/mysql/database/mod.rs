//! Inspects, plans and applies in MySQL's model, on one session.
//!
//! These functions know nothing of protection, running versions or the checks of a sync. Programs
//! reach them through [`Release`](crate::release::Release).

pub use doudou_connect::mysql::{ConnectOptions, Tls};

pub use super::apply::apply;
pub(super) use super::apply::apply_without_lock;
pub use super::apply::lock::lock_status;
pub use super::diff::live::trial::ask;
pub use super::diff::live::{Planned, plan};
pub(super) use super::inspect::reverse::describe_declared;
pub use super::inspect::{Inspected, inspect};
pub use super::session::Connection;
pub use crate::plan::{
    Algorithm, ApplyOptions, Done, Error, Failed, Holder, Lock, Progress, Refusal, RefusedChange,
    Report, Stage,
};
