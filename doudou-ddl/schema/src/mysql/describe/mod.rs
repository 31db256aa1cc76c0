//! Describes existing tables as declared tables, from which structs are written.

#[cfg(feature = "mysql")]
mod case;
pub(crate) mod fresh;
pub(crate) mod renames;
#[cfg(feature = "mysql")]
pub(super) mod rows;
pub(crate) mod spelling;
#[cfg(feature = "mysql")]
mod structs;
mod types;
mod values;

#[cfg(feature = "mysql")]
pub(super) use structs::after_renames;
#[cfg(feature = "mysql")]
pub use structs::{Structs, describe};
