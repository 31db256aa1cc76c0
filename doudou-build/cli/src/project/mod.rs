//! The user's project: its packages, and the services that their build scripts declare.

mod build_script;
pub(crate) mod membership;
mod service;
mod workspace;

pub(crate) use service::{Declared, enter_build_environment};
pub(crate) use workspace::{Dependency, Package, Workspace};
