//! Generates structs from tables, as new files or as edits of existing files.

mod attribute;
mod case;
mod describe;
mod fresh;
mod keys;
mod module;
mod names;
mod render;
mod types;
mod update;
mod values;

#[cfg(test)]
mod tests;

pub use fresh::{File, emit, emit_wide};
pub use update::{EmitError, FileEdit, update, update_understood, write};
