//! `doudou shutdown`.

use std::io::{self, IsTerminal};
use std::path::Path;

use serde_json::Value;

use super::choice::{self, Choice};
use super::documents::{self, SERVICE, id};
use super::kubectl::Kubectl;
use super::loaded::Manifest;
use super::routes;
use super::workload::Live;
use crate::arguments::production::Shutdown;
use crate::outcome::{Context, Result, failure};
use crate::{files, output};

/// The resources of one manifest.
struct Deletion {
    file: String,
    kubectl: Kubectl,
    documents: Vec<Value>,
    /// The documents that stay, because they may hold data.
    kept: Vec<Value>,
    /// The resources and their place, for the user.
    description: String,
    /// The service that the manifest belongs to.
    service: Option<DeployedService>,
}

/// A service, which has resources in the cluster that its manifest doesn't list.
struct DeployedService {
    name: String,
    /// The client for the namespace of its workload.
    kubectl: Kubectl,
    live: Live,
}

pub(in crate::production) fn shutdown(arguments: &Shutdown) -> Result<()> {
    choice::with(&arguments.manifest, |choice| {
        let deletions = plan(choice, arguments.manifest.scope.all)?;
        if !arguments.yes && io::stdin().is_terminal() && !deletions.is_empty() {
            confirm(&deletions)?;
        }
        deletions.iter().try_for_each(Deletion::run)
    })
}

fn plan(choice: Choice<'_, '_>, is_all: bool) -> Result<Vec<Deletion>> {
    let (system, services) = match choice {
        Choice::File(path, kubectl) => return Ok(vec![Deletion::of_file(path, kubectl)?]),
        Choice::Services(system, services) => (system, services),
    };
    let mut deletions = Vec::new();
    for &(service, kind) in services {
        let path = kind.path(service.package);
        if is_all && !path.exists() {
            output::note(format_args!("{} has no manifest, and is left out", service.name));
            continue;
        }
        deletions.push(match Manifest::read(service, kind, &system.profile)? {
            Some(manifest) => Deletion::of_service(&service.name, manifest)?,
            None => Deletion::of_file(&path, Kubectl::new(&service.settings.destination))?,
        });
    }
    Ok(deletions)
}

fn confirm(deletions: &[Deletion]) -> Result<()> {
    let descriptions: Vec<&str> = deletions.iter().map(|deletion| &*deletion.description).collect();
    output::diagnostic(format!("Delete {}? [y/N]", descriptions.join(",\nand ")));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("can't read the answer")?;
    if !["y", "yes"].contains(&&*answer.trim().to_lowercase()) {
        return Err(failure!("cancelled; nothing was deleted"));
    }
    Ok(())
}

impl Deletion {
    /// `live` are the service's workloads in the cluster, and `place` is their client.
    fn new(
        file: String,
        kubectl: Kubectl,
        place: &Kubectl,
        all: Vec<Value>,
        live: &Live,
    ) -> Result<Self> {
        let (kept, documents): (Vec<_>, Vec<_>) =
            all.into_iter().partition(documents::may_hold_data);
        for workload in documents.iter().chain(&live.same) {
            if workload["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] == "Delete" {
                return Err(failure!("deleting {} would delete its volume claims", id(workload)).help(
                    "set `persistentVolumeClaimRetentionPolicy.whenDeleted` to `Retain` and deploy \
                     that first, or delete it with kubectl",
                ));
            }
        }
        let resources = output::list(documents.iter().chain(&live.other).map(id));
        let description = format!("{resources} from {}", place.describe());
        Ok(Self { file, kubectl, documents, kept, description, service: None })
    }

    fn of_file(path: &Path, kubectl: Kubectl) -> Result<Self> {
        let documents = documents::read(path)?;
        let place = documents.last().map_or_else(|| kubectl.clone(), |last| kubectl.of(last));
        Self::new(files::shown(path), kubectl, &place, documents, &Live::default())
    }

    fn of_service(name: &str, manifest: Manifest) -> Result<Self> {
        let place = manifest.own_kubectl();
        let Manifest { file, kubectl, documents, live, .. } = manifest;
        let deletion = Self::new(file, kubectl, &place, documents, &live)?;
        let service = DeployedService { name: name.to_owned(), kubectl: place, live };
        Ok(Self { service: Some(service), ..deletion })
    }

    fn run(&self) -> Result<()> {
        if !self.documents.is_empty() {
            output::line(format_args!("Deleting {}", self.description));
            self.kubectl.delete(&self.file, &self.documents)?;
        }
        if !self.kept.is_empty() {
            let kept = output::list(self.kept.iter().map(id));
            output::note(format_args!("not deleted, because they may hold data: {kept}"));
        }

        let Some(DeployedService { name, kubectl, live }) = &self.service else { return Ok(()) };
        live.remove_other(kubectl)?;
        if routes::exist(kubectl, name) {
            routes::withdraw(kubectl, name, &[])?;
        }
        let selector = format!("{SERVICE}={name}");
        if let Err(failure) = kubectl.capture(&["delete", "configmaps,services", "-l", &selector]) {
            output::warning(format_args!("the settings of {name} stay: {}", failure.message));
        }
        output::line(format_args!("{name} is shut down; its secrets, volumes and database stay"));
        Ok(())
    }
}
