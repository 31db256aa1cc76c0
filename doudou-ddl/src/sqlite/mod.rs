//! Creates and changes SQLite tables from the same structs as MySQL's.
//!
//! SQLite keeps the text of each `CREATE` statement, so a table is up to date if that text has the
//! tokens that this module would write. Any other table is rebuilt, following "Making Other Kinds
//! Of Table Schema Changes" in SQLite's manual. A whole run is one transaction.

mod catalog;
mod convert;
mod describe;
mod diff;
mod error;
mod open;
mod run;
mod tokens;
mod undeclared;
mod write;

pub use describe::describe;
pub use error::Error;
pub use open::{connect_options, open};
pub use run::{apply, definitions, plan};
