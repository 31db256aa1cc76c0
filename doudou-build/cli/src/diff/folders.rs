//! The source folders of a service on one side of a comparison.

use std::path::{Path, PathBuf};

use crate::outcome::Result;
use crate::project::declaring_package;

pub(super) struct Folders {
    service: PathBuf,
    /// The package with the build script. It may be the service's own.
    pub(super) declarations: PathBuf,
}

impl Folders {
    pub(super) fn of(service: &Path) -> Result<Self> {
        let declarations = declaring_package(service)?.folder().to_owned();
        Ok(Self { service: service.to_owned(), declarations })
    }

    /// Returns each of the folders once.
    pub(super) fn distinct(&self) -> Vec<&Path> {
        let mut folders = vec![&*self.service, &*self.declarations];
        folders.dedup();
        folders
    }
}
