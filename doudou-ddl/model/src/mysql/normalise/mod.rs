//! Converts tables to a canonical form for comparison.
//!
//! A struct may declare `bool` and `DEFAULT 0` where the server shows `tinyint(1)` and `DEFAULT
//! '0'`. [`canonical`] maps equivalent definitions to the same value. [`unsupported`] lists the
//! features that a server lacks.

mod charset;
mod column;
mod default;
#[doc(hidden)]
pub mod implied;
mod keys;
mod number;
mod options;
mod table;
mod temporal;
mod types;
mod unsupported;
mod upgrade;

#[cfg(test)]
mod servers;
#[cfg(test)]
mod tests;

#[cfg(test)]
use super::model::{Charsets, Flavor, Server};
#[doc(hidden)]
pub use charset::effective_collation;
pub use table::canonical;
#[doc(hidden)]
pub use unsupported::partitioning_problems;
pub use unsupported::{Unsupported, unsupported};
#[doc(hidden)]
pub use upgrade::has_unstable_default;
#[doc(hidden)]
pub use upgrade::keep_former_collations;
#[doc(hidden)]
pub use {charset::as_utf8mb3, keys::ignores_foreign_keys};
