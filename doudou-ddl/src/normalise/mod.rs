//! Converts tables to a canonical form for comparison.
//!
//! A struct may declare `bool` and `DEFAULT 0` where the server shows `tinyint(1)` and `DEFAULT
//! '0'`. [`canonical`] maps equivalent definitions to the same value. [`unsupported`] lists the
//! features that a server lacks.

mod charset;
mod column;
mod default;
mod keys;
mod temporal;
mod number;
mod options;
mod table;
mod types;
mod unsupported;

#[cfg(test)]
pub(crate) mod servers;
#[cfg(test)]
mod tests;

pub use table::canonical;
pub use unsupported::{Unsupported, unsupported};
