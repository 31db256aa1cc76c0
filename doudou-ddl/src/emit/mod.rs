//! Generates structs from tables, as new files or as edits of existing files.

mod attribute;
mod describe;
mod fresh;
mod keys;
mod module;
mod mysql;
mod names;
mod naming;
mod package;
mod render;
mod types;
mod update;

#[cfg(test)]
mod tests;

pub use fresh::File;
#[doc(hidden)]
pub use fresh::emit_declared;
pub use mysql::{emit, emit_wide, update, update_understood};
#[doc(hidden)]
pub use types::type_path;
pub use update::{EmitError, FileEdit, write};
#[doc(hidden)]
pub use update::{update_declared, update_for_rows};
