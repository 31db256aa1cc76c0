//! The user's project: its packages, and the services that their build scripts declare.

mod declarations;
mod domain;
mod journal;
pub(crate) mod manifest;
pub(crate) mod membership;
mod proto;
mod revision;
mod service;
mod source;
mod workspace;

pub(crate) use declarations::{declaring_package, has_service};
pub(crate) use domain::{domain_path, domains, table_modules};
pub(crate) use journal::Journal;
pub(crate) use proto::ProtoFile;
pub(crate) use revision::Revision;
pub(crate) use service::{Declared, enter_build_environment};
pub(crate) use source::CrateSource;
pub(crate) use workspace::{Dependency, Package, Workspace};
