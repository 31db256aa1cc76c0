//! `doudou rollback`.

use serde_json::Value;

use super::documents::{annotation, id, set};
use super::history::{History, Record};
use super::kubectl::Kubectl;
use super::loaded::Manifest;
use super::rollout::{self, Rollout};
use super::secret::{self, Secret};
use super::workload::{self, Live};
use super::{order, template};
use crate::arguments::production::Rollback;
use crate::outcome::{Result, failure};
use crate::output;
use crate::production::service::{Service, System};
use crate::project::Workspace;

/// A service that may be rolled back.
struct Candidate<'s, 'a> {
    service: &'s Service<'a>,
    manifest: Manifest,
    history: History,
}

impl Candidate<'_, '_> {
    /// Returns the start of the service's last deployment.
    fn last_deployed_at(&self) -> Option<i64> {
        self.history.records.last().map(|record| record.at)
    }
}

pub(in crate::production) fn rollback(arguments: &Rollback) -> Result<()> {
    let timeout = rollout::timeout(&arguments.wait)?;
    let workspace = Workspace::load()?;
    let system = System::of_scope(&workspace, &arguments.scope)?;
    let mut candidates = Vec::new();
    for service in system.chosen() {
        let kind = service.kind();
        // A new service may have no manifest yet.
        if arguments.scope.all && !kind.path(service.package).exists() {
            continue;
        }
        let Some(manifest) = Manifest::read(service, kind, &system.profile)? else { continue };
        let history = History::read(&manifest.own_kubectl(), &service.name, &manifest.live)?;
        candidates.push(Candidate { service, manifest, history });
    }

    if candidates.is_empty() {
        return Err(failure!("no service has a manifest with a deployment or a stateful set")
            .help("`doudou push -r REGISTRY` writes the manifests"));
    }

    // The last deployment may have changed only some services.
    let latest = candidates.iter().filter_map(Candidate::last_deployed_at).max();
    candidates.retain(|candidate| candidate.last_deployed_at() == latest);
    if candidates.iter().all(|candidate| candidate.history.previous().is_none()) {
        let names = candidates.iter().map(|Candidate { service, history, .. }| {
            format!("{} ({})", service.name, history.kubectl.describe())
        });
        return Err(failure!("no earlier release is recorded for {}", output::list(names))
            .help("check out an earlier manifest and settings, and run `doudou deploy`"));
    }

    if !arguments.scope.all {
        warn_of_remaining_callers(&system, &candidates);
    }

    let by_service = candidates.into_iter().map(|candidate| (candidate.service, candidate));
    let groups = order::callees_first(by_service.collect());
    // Callers go back first, because they may need the newer version of their callees.
    for group in groups.into_iter().rev() {
        let mut rollouts = Vec::new();
        for Candidate { service, manifest, history } in group {
            rollouts.extend(apply_previous(&service.name, &manifest, history, &system.profile)?);
        }
        rollout::wait(rollouts, &timeout, None)?;
    }
    output::note("tables and your files are unchanged: `doudou deploy` goes forward again");
    Ok(())
}

/// Warns of each service that stays as it is, but calls one that is rolled back.
fn warn_of_remaining_callers(system: &System<'_>, candidates: &[Candidate<'_, '_>]) {
    for caller in &system.services {
        if candidates.iter().any(|candidate| candidate.service.name == caller.name) {
            continue;
        }
        for callee in candidates.iter().filter(|callee| order::calls(caller, callee.service)) {
            let caller = &caller.name;
            let callee = &callee.service.name;
            output::warning(format_args!(
                "{caller} calls {callee}, and may need its newer version; if so, roll {caller} back too"
            ));
        }
    }
}

/// Applies the release before the latest one, if there is one.
fn apply_previous(
    name: &str,
    manifest: &Manifest,
    mut history: History,
    own_profile: &str,
) -> Result<Vec<Rollout>> {
    let Some(position) = history.previous() else {
        output::note(format_args!("{name} has no earlier release, and stays as it is"));
        return Ok(Vec::new());
    };
    let kubectl = &manifest.kubectl;
    let workload_kubectl = history.kubectl.clone();
    output::bold(format_args!("Rolling {name} back in {}", workload_kubectl.describe()));
    bypass_unreadable_secret(name, &mut history, position)?;
    let mut record = history.records[position].clone();
    for image in workload::images(&record.workload) {
        output::line(format_args!("  {image}"));
    }
    let live = Live::read(&workload_kubectl, &record.workload)?;
    set(&mut record.workload, &["metadata", "annotations", workload::PROFILE], own_profile);
    let documents = record.settings.iter().chain(record.others()).chain([&record.workload]);
    let mut documents: Vec<_> = documents.cloned().collect();

    // This notices another command. The latest record stays until the rollback is applied, so that
    // a refused rollback can be repeated.
    history.save()?;
    let undone = history.records.split_off(position + 1);
    // Older releases read the service's secret itself.
    history.publish_secret()?;
    warn_of_shared_secret(name, &workload_kubectl, &record)?;
    history.withdraw_routes(&record.routes)?;
    workload::follow_cluster(kubectl, &mut documents, Live::copy_scale)?;
    kubectl.apply(&format!("{name}-release.yaml"), &documents)?;
    history.save()?;
    remove_newer_workloads(manifest, &record, &undone)?;
    Ok(Rollout::all(kubectl, &documents, Some((live, history))))
}

/// Deletes the further workloads that the `undone` releases have and the `restored` one lacks. If
/// `restored` has no record of such documents, it only warns of the workloads in the manifest.
fn remove_newer_workloads(manifest: &Manifest, restored: &Record, undone: &[Record]) -> Result<()> {
    let is_newer_workload =
        |document: &Value| template::exists(document) && !restored.has(document);
    if restored.others.is_some() {
        for document in undone.iter().flat_map(Record::others) {
            if is_newer_workload(document) {
                workload::remove(&manifest.kubectl.of(document), document)?;
            }
        }
        return Ok(());
    }
    for document in &manifest.documents {
        if document != manifest.workload()
            && is_newer_workload(document)
            && document["kind"] != "Job"
        {
            let id = id(document);
            output::warning(format_args!("{id} has no earlier record, and stays as it is"));
        }
    }
    Ok(())
}

/// Makes the release at `position` read its own copy of the service's secret, if this account can't
/// restore that secret.
fn bypass_unreadable_secret(name: &str, history: &mut History, position: usize) -> Result<()> {
    let latest = history.records.last().and_then(Record::secret);
    let copy = history.records[position].secret().filter(|copy| Some(*copy) != latest);
    let Some(copy) = copy.map(str::to_owned) else { return Ok(()) };
    if Secret::read(&history.kubectl, &copy)?.is_unknown() {
        let Record { workload, others, .. } = &mut history.records[position];
        for document in others.iter_mut().flatten().chain([workload]) {
            if history.kubectl.of(document) == history.kubectl {
                template::rename(document, template::SECRET, name, &copy);
            }
        }
        output::warning(format_args!(
            "this account can't restore the secret {name}. The pods get the earlier values from \
             {copy}, but the next deployment takes those of {name}: have them checked first"
        ));
    }
    Ok(())
}

/// Warns if a release has no copy of the service's secret, and that secret has changed since.
fn warn_of_shared_secret(name: &str, kubectl: &Kubectl, record: &Record) -> Result<()> {
    if record.secret().is_none() && template::reads_secret(&record.workload, name) {
        let secret = Secret::read(kubectl, name)?;
        let versions = annotation(&record.workload["spec"]["template"], secret::VERSIONS);
        let mut versions = versions.unwrap_or_default().split(',');
        if !versions.any(|version| secret.version() == Some(version)) {
            output::warning(format_args!(
                "the secret {name} is not rolled back, and may have changed since this release. \
                 Check its values: every pod that starts from now on gets them"
            ));
        }
    }
    Ok(())
}
