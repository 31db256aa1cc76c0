//! Selects the manifests that `deploy` and `shutdown` work on.

use std::path::Path;

use super::kubectl::Kubectl;
use crate::arguments::production::ManifestChoice;
use crate::files;
use crate::outcome::Result;
use crate::production::service::{Kind, Service, System};
use crate::production::settings::PRODUCTION;
use crate::project::{Package, Workspace};

pub(super) enum Choice<'s, 'a> {
    /// The manifests that `push` maintains.
    Services(&'s System<'a>, &'s [(&'s Service<'a>, Kind)]),
    /// Another manifest, which needs no project.
    File(&'s Path, Kubectl),
}

/// Calls `work` with the selection of the options.
pub(super) fn with(
    options: &ManifestChoice,
    work: impl FnOnce(Choice<'_, '_>) -> Result<()>,
) -> Result<()> {
    let scope = &options.scope;
    let Some(path) = &options.k8sfile else {
        let workspace = Workspace::load()?;
        let system = System::of_scope(&workspace, scope)?;
        let kind = |service: &Service<'_>| {
            if options.stateful { Kind::StatefulSet } else { service.kind() }
        };
        let services: Vec<_> = system.chosen().map(|service| (service, kind(service))).collect();
        return work(Choice::Services(&system, &services));
    };

    // A file needs no workspace, so a failure to load it matters only with `--env`.
    let workspace = Workspace::load();
    let absolute = files::absolute(path)?;
    if let Ok(workspace) = &workspace
        && let Some((package, kind)) = owner_of(workspace, &absolute)
    {
        let profile = scope.profile.as_deref();
        let system = System::read(workspace, Some(package), profile, PRODUCTION)?;
        let services: Vec<_> = system.chosen().map(|service| (service, kind)).collect();
        return work(Choice::Services(&system, &services));
    }

    // For any other file, the profile only selects the context and the namespace.
    if scope.profile.is_none() {
        return work(Choice::File(path, Kubectl::default()));
    }
    let workspace = workspace?;
    let package = workspace.select(&scope.selection).ok();
    let system = System::read(&workspace, package, scope.profile.as_deref(), PRODUCTION)?;
    let kubectl = system.chosen().next().map(|service| Kubectl::new(&service.settings.destination));
    work(Choice::File(path, kubectl.unwrap_or_default()))
}

/// Returns the service and the kind of a manifest that `push` maintains. `path` is absolute.
fn owner_of<'a>(workspace: &'a Workspace, path: &Path) -> Option<(&'a Package, Kind)> {
    for package in workspace.services() {
        for kind in Kind::ALL {
            if kind.path(package) == path {
                return Some((package, kind));
            }
        }
    }
    None
}
