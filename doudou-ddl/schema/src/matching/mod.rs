//! Pairs declared tables and columns with the existing ones, by name and by `rename_from`.
//!
//! No history is kept, so the names decide: a rename is pending if its old name exists, and its new
//! name is unused or freed by another rename. Otherwise an object is paired with its namesake. A
//! `rename_from` can therefore stay in the code after it has been applied.

mod columns;
mod names;
mod scope;
mod tables;
#[cfg(test)]
mod tests;

pub use columns::Columns;
pub use names::{Name, Rename};
pub use scope::{Fate, Scope, is_listed};
pub use tables::Tables;
