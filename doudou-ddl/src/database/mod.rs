//! Reads and changes MySQL and MariaDB databases.
//!
//! [`inspect()`] reads the database of a [`Connection`], [`plan()`] compares it with the structs,
//! and [`apply()`] executes the plan. Queries are batched over the text protocol to keep the number
//! of round trips low.

mod apply;
mod ask;
mod connection;
mod error;
mod inspect;
mod lock;
mod options;
mod plan;

pub use apply::{
    Algorithm, ApplyOptions, Done, Failed, Lock, Progress, RefusedChange, Report, apply,
};
pub use ask::{Refusal, ask};
pub use connection::{Connection, STRICT};
pub use error::Error;
pub use inspect::{Inspected, inspect};
pub use lock::{Holder, lock_status};
pub use options::{ConnectOptions, Tls};
pub use plan::{Planned, plan};
