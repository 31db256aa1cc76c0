//! `doudou rollback`.

use super::documents::set;
use super::history::History;
use super::release::Manifest;
use super::rollout::{self, Rollout};
use super::workload::{self, Live};
use crate::arguments::production::Rollback;
use crate::outcome::{Result, failure};
use crate::output;
use crate::production::service::System;
use crate::project::Workspace;

pub(in crate::production) fn rollback(arguments: &Rollback) -> Result<()> {
    let timeout = rollout::timeout(&arguments.wait)?;
    let workspace = Workspace::load()?;
    let system = System::of_scope(&workspace, &arguments.scope)?;
    let mut services = Vec::new();
    for service in system.chosen() {
        let kind = service.kind();
        // A new service may have no manifest yet.
        if arguments.scope.all && !kind.path(service.package).exists() {
            continue;
        }
        let Some(manifest) = Manifest::read(service, kind, &system.profile)? else { continue };
        let kubectl = manifest.own_kubectl();
        let history = History::read(&kubectl, &service.name, &manifest.live)?;
        services.push((&service.name, kubectl, history));
    }

    if services.is_empty() {
        return Err(failure!("no service has a manifest with a deployment or a stateful set")
            .help("`doudou push -r REGISTRY` writes the manifests"));
    }

    // The last deployment may have changed only some services.
    let time = |history: &History| history.records.last().map(|record| record.at);
    let latest = services.iter().map(|(.., history)| time(history)).max().flatten();
    services.retain(|(.., history)| time(history) == latest);
    if services.iter().all(|(.., history)| history.previous().is_none()) {
        let names = services.iter().map(|(name, it, _)| format!("{name} in {}", it.describe()));
        return Err(failure!("no earlier release is recorded for {}", output::list(names))
            .help("check out an earlier manifest and settings, and run `doudou deploy`"));
    }

    let mut rollouts = Vec::new();
    for (name, kubectl, mut history) in services {
        let Some(position) = history.previous() else {
            output::note(format_args!("{name} has no earlier release, and stays as it is"));
            continue;
        };
        history.records.truncate(position + 1);
        let mut record = history.records[position].clone();
        output::bold(format_args!("Rolling {name} back in {}", kubectl.describe()));
        for image in workload::images(&record.workload) {
            output::line(format_args!("  {image}"));
        }
        let live = Live::read(&kubectl, &record.workload)?;
        live.copy_scale(&mut record.workload);
        let profile = ["metadata", "annotations", workload::PROFILE];
        set(&mut record.workload, &profile, &*system.profile);
        let documents: Vec<_> = record.settings.into_iter().chain([record.workload]).collect();
        kubectl.apply(&format!("{name}-release.yaml"), &documents)?;
        history.save();
        let service = (documents.len() - 1, live, history);
        rollouts.extend(Rollout::all(&kubectl, &documents, Some(service)));
    }
    rollout::wait(rollouts, &timeout, None)?;
    output::note(
        "secrets, tables and your files are unchanged: `doudou deploy` goes forward again",
    );
    Ok(())
}
