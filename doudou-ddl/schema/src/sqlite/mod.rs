//! Reads and changes the tables of SQLite, in MySQL's model.
//!
//! [`plan()`] and [`apply()`] know nothing of protection, running versions or the checks of a sync.
//! Programs reach them through [`Release`](crate::release::Release). The rules of a rebuild are in
//! [`library::sqlite`](crate::library::sqlite).

mod apply;
mod connection;
mod describe;
mod dialect;
mod diff;
mod error;
mod inspect;

pub use apply::{apply, definitions, plan};
pub use connection::{Connection, Lender, open};
pub use describe::declared::describe as describe_declared;
pub use describe::describe;
use doudou_model::sqlite::{ambiguous, tokens};
pub use error::Error;

/// The rules for the names of tables.
const NAMING: crate::naming::Naming =
    crate::naming::Naming::flat(crate::naming::Case::AsciiInsensitive);
