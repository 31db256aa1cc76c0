//! Creates and changes SQLite tables from the same structs as MySQL's.
//!
//! SQLite keeps the text of each `CREATE` statement, so a table is up to date if that text has the
//! tokens that this module would write. A table that only lacks plain columns gets them added. Any
//! other table is rebuilt, following "Making Other Kinds Of Table Schema Changes" in SQLite's
//! manual. A whole run is one transaction.
//!
//! A rebuild keeps the constraints, collations, defaults and indexes that were written by hand or by
//! another tool. One that cannot be kept needs [`Allow::Drop`](crate::plan::Allow::Drop), and
//! [`Options::prune`](crate::plan::Options::prune) drops them all. A change that would break a view, a
//! trigger, a full-text index or another table's foreign key is refused.
//!
#![doc = include_str!("rules.md")]

mod apply;
mod connection;
mod describe;
mod dialect;
mod diff;
mod error;
mod inspect;

pub use apply::{apply, definitions, plan};
pub use connection::open;
#[doc(hidden)]
pub use connection::{Connection, Lender};
#[doc(hidden)]
pub use describe::declared::describe as describe_declared;
pub use describe::describe;
use doudou_model::sqlite::{ambiguous, tokens};
pub use error::Error;
pub use tokens::SYNTAX;

/// The rules for the names of tables.
const NAMING: crate::naming::Naming =
    crate::naming::Naming::flat(crate::naming::Case::AsciiInsensitive);
