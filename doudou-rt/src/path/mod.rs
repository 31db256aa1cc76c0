//! URL paths: their canonical form, route templates and the prefix of a server.

mod canonical;
pub(crate) mod root;
pub(crate) mod template;

pub use canonical::canonical;
pub use root::{RootPath, RootPathError};
