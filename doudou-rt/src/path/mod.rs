//! URL paths: their canonical form and the prefix of a server.

mod canonical;
pub(crate) mod root;

pub use canonical::canonical;
pub use root::{RootPath, RootPathError};
