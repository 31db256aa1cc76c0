//! The user's project: the manifest, and the crate and module that a source file belongs to.

mod declarations;
pub(crate) mod files;
mod lints;
mod locate;
mod manifest;
mod script;
mod toml;

pub use declarations::{DeclarationsError, declarations_of, service_of};
pub use lints::Lints;
pub(crate) use locate::{Located, Locator};
pub(crate) use manifest::{Manifest, Targets};
pub use manifest::{dependency_features, dependency_names, package_settings};
