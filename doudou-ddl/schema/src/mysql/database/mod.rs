//! Reads and changes MySQL and MariaDB databases.
//!
//! [`inspect()`] reads the database of a [`Connection`], [`plan()`] compares it with the structs,
//! and [`apply()`] executes the plan. Queries are batched over the text protocol to keep the number
//! of round trips low.
//!
#![doc = include_str!("rules.md")]

pub use doudou_connect::mysql::session::STRICT;
pub use doudou_connect::mysql::{ConnectOptions, Tls};

pub use super::apply::lock::lock_status;
pub use super::apply::{apply, apply_without_lock};
pub use super::diff::live::trial::ask;
pub use super::diff::live::{Planned, plan};
pub use super::inspect::reverse::{describe_declared, inspect_for_structs, server_spelling};
pub use super::inspect::{Inspected, inspect};
pub use super::session::Connection;
pub use crate::plan::{
    Algorithm, ApplyOptions, Done, Error, Failed, Holder, Lock, Progress, Refusal, RefusedChange,
    Report, Stage,
};
