//! `doudou manifests`: writes the documents that `deploy` would apply, for Argo CD, Flux or kubectl.
//!
//! A Kustomize overlay can't replace these files. It may not read a file above its folder, and
//! Kustomize reads `.env` files with another syntax.

use std::fs;
use std::path::PathBuf;

use doudou_text::yaml::Node;

use super::documents::{self, set};
use super::loaded::Manifest;
use super::{identity, profile, routes, switch, template, workload};
use crate::arguments::production::Manifests;
use crate::gateway::Table;
use crate::keys::{self, OWN_KEY};
use crate::outcome::{Result, failure};
use crate::production::service::{Service, System};
use crate::project::Workspace;
use crate::{files, output};

const HEADER: &str = "# Written by `doudou manifests`.";
const FLUX_PRUNE: &str = "kustomize.toolkit.fluxcd.io/prune";

pub(in crate::production) fn manifests(arguments: &Manifests) -> Result<()> {
    let workspace = Workspace::load()?;
    let system = System::of_scope(&workspace, &arguments.scope)?;
    crate::production::access::require_decided(&system)?;
    let table = crate::production::routes::table(&system)?;
    system.chosen().try_for_each(|service| write(&system, &table, service))
}

fn path(system: &System<'_>, service: &Service<'_>) -> PathBuf {
    let folder = system.workspace.root.join("kubernetes").join(&system.profile);
    folder.join(format!("{}.yaml", service.name))
}

/// Whether this module has written a file for a service in the system's profile.
pub(in crate::production) fn is_used(system: &System<'_>, service: &Service<'_>) -> bool {
    fs::read_to_string(path(system, service)).is_ok_and(|text| text.starts_with(HEADER))
}

/// Writes the file of a service.
pub(in crate::production) fn write<'a>(
    system: &System<'a>,
    table: &Table,
    service: &Service<'a>,
) -> Result<()> {
    let path = path(system, service);
    let kind = service.kind();
    let name = &service.name;
    if path.exists() && !is_used(system, service) {
        return Err(failure!("{} exists, and this command didn't write it", files::shown(&path))
            .help("move it to another name"));
    }
    let source = kind.path(service.package);
    let mut manifest = Manifest::offline(service, kind)?.ok_or_else(|| {
        failure!("{} has no deployment or stateful set", files::shown(&source))
            .help("let your GitOps tool apply that file itself")
    })?;
    let routes = routes::of_manifest(system, table, service, &manifest)?;
    if path.exists() {
        let written = documents::read(&path)?;
        if let Some(position) = workload::position(&written, name) {
            let old_workload = &written[position];
            if old_workload["kind"] != manifest.workload()["kind"] {
                switch::check_edits(table, service, kind, &manifest)?;
            }
            if let Some(old) = template::own_image(old_workload, name)
                && let Some(new) = template::own_image(manifest.workload(), name)
                && old != new
            {
                let profile = &system.profile;
                output::note(format_args!("{name} in `{profile}` moves from {old} to {new}"));
            }
        }
    }

    let adapted = profile::adapt(system, service, kind, &mut manifest, &routes)?;
    if adapted.settings.is_some() {
        // Flux prunes before the new pods are ready, and an old pod needs its settings to restart.
        set(&mut manifest.documents[0], &["metadata", "annotations", FLUX_PRUNE], "disabled");
    }
    let has_own_key =
        service.settings.value(OWN_KEY).is_some() || identity::sets_key(manifest.workload());
    if keys::are_used(system.workspace) && !has_own_key {
        identity::refer(service, &mut manifest.documents[manifest.position]);
    }

    let profile = &system.profile;
    let mut text = format!(
        "{HEADER} Edit {} or .env.{profile} instead, and run it again.\n",
        files::relative(&source, &system.workspace.root)
    );
    for mut document in manifest.documents.into_iter().chain(routes) {
        if let Some(namespace) = manifest.kubectl.of(&document).namespace()
            && document["kind"] != "Namespace"
        {
            set(&mut document, &["metadata", "namespace"], namespace);
        }
        text.extend(["---\n", &Node::from(document).to_yaml()]);
    }
    files::write(&path, &text)?;
    output::line(format_args!("Wrote {}", files::shown(&path)));
    let confidential = output::list(service.settings.confidential());
    if !confidential.is_empty() {
        output::warning(format_args!(
            "the file lacks these variables of .env.{profile}, which look confidential: \
             {confidential}. Put them into the secret `{name}`"
        ));
    }
    Ok(())
}
