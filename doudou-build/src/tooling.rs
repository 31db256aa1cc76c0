//! Internals that the `doudou` command needs. Not part of the public API.

use crate::compat::Change;
pub use crate::compat::summarise;
use crate::diagnostics::Diagnostic;
pub use crate::document::{DocumentError, read_document, read_value, yaml_documents, yaml_events};
use crate::model::Service;
pub use crate::model::formats::{FORMAT_ALIASES, FORMAT_TYPES};
use crate::parse::modules::{ItemId, ModuleId, Modules};

/// Returns the path of a module, such as `["crate", "svc"]`.
pub fn module_path(modules: &Modules, module: ModuleId) -> &[String] {
    modules.path(module)
}

/// Removes the option `typescript` from a builder and returns its path.
pub fn take_typescript_path(builder: &mut crate::Builder) -> Option<std::path::PathBuf> {
    builder.settings.typescript.take()
}

/// Returns the TypeScript client of a service, for writing to `path`.
///
/// # Errors
/// The path isn't that of a TypeScript module, or the file exists and was not generated.
pub fn typescript(service: &Service, path: &std::path::Path) -> Result<String, crate::Error> {
    crate::generate::typescript::previous(path)?;
    Ok(crate::emit::typescript::emit(service))
}

/// Returns a path to an item that is valid in the whole crate, or `None` for a private item.
pub fn item_path(modules: &mut Modules, item: ItemId) -> Option<String> {
    modules.reach(item)
}

/// Maps changes of the OpenAPI document to the source spans that caused them.
pub fn locate_changes(service: &Service, changes: &[Change]) -> Vec<Diagnostic> {
    crate::compat::diagnostics(service, changes, "")
}
