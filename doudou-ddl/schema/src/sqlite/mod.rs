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

mod alter;
mod catalog;
mod changes;
mod connection;
mod convert;
mod definition;
mod dependents;
mod describe;
mod dialect;
mod diff;
mod error;
mod impact;
mod indexes;
mod lock;
mod renames;
mod run;
mod script;
mod search;
mod undeclared;
mod verify;
mod violations;
mod work;
mod write;

pub use connection::open;
#[doc(hidden)]
pub use connection::{Connection, Lender};
#[doc(hidden)]
pub use describe::declared::describe as describe_declared;
pub use describe::describe;
pub use doudou_model::sqlite::tokens::SYNTAX;
use doudou_model::sqlite::{ambiguous, tokens};
pub use error::Error;
pub use run::{apply, definitions, plan};
