//! Reads and changes MySQL and MariaDB databases.
//!
//! [`inspect()`] reads the database of a [`Connection`], [`plan()`] compares it with the structs,
//! and [`apply()`] executes the plan. Queries are batched over the text protocol to keep the number
//! of round trips low.

mod apply;
mod connection;
mod error;
mod expressions;
mod foreign_keys;
mod inspect;
pub(super) mod key_checks;
mod link;
mod literals;
mod lock;
mod login;
mod monitor;
mod online;
mod options;
mod plan;
mod preflight;
mod queries;
mod relay;
mod reverse;
mod rights;
mod scratch;
mod session;
mod statement;
mod steps;
mod trial;
mod unicode;
mod waits;
pub(super) mod zone;

pub use apply::{apply, apply_without_lock};
pub use connection::Connection;
pub use inspect::{Inspected, inspect};
pub use lock::lock_status;
#[doc(hidden)]
pub use login::connect_with_keepalives;
pub use options::{ConnectOptions, Tls};
pub use plan::{Planned, plan};
pub(super) use reverse::view_columns;
pub use reverse::{describe_declared, inspect_for_structs, server_spelling};
pub use session::STRICT;
pub use trial::ask;

pub use crate::plan::{
    Algorithm, ApplyOptions, Done, Error, Failed, Holder, Lock, Progress, Refusal, RefusedChange,
    Report, Stage,
};
