//! Follows the key `declarations`, by which a service names the package with its trait and its tables.
//!
//! doudou-build reads and checks the key, because the build must refuse the same mistakes.

use std::path::Path;

use doudou_build::syntax::{DeclarationsError, declarations_of, service_of};
use doudou_build::tooling::OtherPackage;

use super::{Package, Workspace};
use crate::files;
use crate::outcome::{Failure, Result, failure};

impl From<DeclarationsError> for Failure {
    fn from(error: DeclarationsError) -> Self {
        failure!("{}", error.message).help(error.help)
    }
}

/// Returns the package with the build script of the service in a folder. That folder may belong to
/// another revision, and so to no [`Workspace`].
pub(crate) fn declaring_package(folder: &Path) -> Result<OtherPackage> {
    let package = OtherPackage::read(folder)
        .ok_or_else(|| failure!("there is no package in {}", files::shown(folder)))?;
    Ok(package.declarations()?)
}

/// Whether the package in a folder has a service. A package of declarations has none of its own.
pub(crate) fn has_service(folder: &Path) -> bool {
    let declares = OtherPackage::read(folder).is_some_and(|package| package.declares_service());
    // An invalid key counts, so that the attempt to read the service reports it.
    let has_key = !matches!(declarations_of(folder), Ok(None));
    has_key || (declares && service_of(folder).is_none())
}

impl Workspace {
    /// Gives each service the member that it names as its declarations.
    pub(super) fn attach_declarations(&mut self) -> Result<()> {
        for index in 0..self.packages.len() {
            let service = &self.packages[index];
            let Some(folder) = declarations_of(service.folder())? else { continue };
            let Some(member) = self.packages.iter().find(|member| member.folder() == folder) else {
                let name = &service.name;
                let path = files::relative(&folder, &self.root);
                return Err(failure!("the declarations of {name} are no member of its workspace")
                    .help(format!(
                        "list {path:?} in `members` under `[workspace]` in the root Cargo.toml"
                    )));
            };
            self.packages[index].declarations = Some(Box::new(member.clone()));
        }
        Ok(())
    }

    /// Returns the service that names a package as its declarations, or else that package.
    pub(crate) fn service_for<'a>(&'a self, package: &'a Package) -> &'a Package {
        let service = self.packages.iter().find(|service| {
            service.separate_declarations().is_some_and(|named| named.id == package.id)
        });
        service.unwrap_or(package)
    }
}

impl Package {
    /// Returns the package that this one names as its `declarations`.
    pub(crate) fn separate_declarations(&self) -> Option<&Self> {
        self.declarations.as_deref()
    }

    /// Returns the package with the trait, the tables, the build script and doudou's settings. It is
    /// this one without the key `declarations`.
    pub(crate) fn declarations(&self) -> &Self {
        self.separate_declarations().unwrap_or(self)
    }

    /// Returns the name by which this package's code refers to its separate declarations.
    pub(crate) fn declarations_crate(&self) -> Option<String> {
        let declarations = self.separate_declarations()?;
        let dependency =
            self.dependencies.iter().find(|dependency| dependency.name == declarations.name)?;
        let library = declarations.targets_of("lib").next()?;
        Some(dependency.rename.as_ref().unwrap_or(&library.name).replace('-', "_"))
    }

    /// Whether this package or its declarations enable a feature of doudou-rt.
    pub(crate) fn has_feature(&self, name: &str) -> bool {
        let mut both = [self, self.declarations()].into_iter();
        both.any(|package| {
            OtherPackage::read(package.folder()).is_some_and(|source| source.has_feature(name))
        })
    }
}
