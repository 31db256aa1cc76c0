//! `doudou deploy`.

use std::path::{Path, PathBuf};

use super::choice::{self, Choice};
use super::identity::{Identities, Rotation};
use super::kubectl::Kubectl;
use super::loaded::Manifest;
use super::release::Release;
use super::rollout::{self, Rollout};
use super::workload;
use super::{documents, gossip, order, routes, switch};
use crate::arguments::production::{Deploy, ManifestChoice};
use crate::gateway::Table;
use crate::outcome::{Result, failure};
use crate::production::service::{self, Kind, Service, System};
use crate::production::{access, database};
use crate::{files, output, tools};

/// The part of a deployment that concerns one service.
enum Work {
    Release(Box<Release>),
    /// A manifest without a deployment or a stateful set, which is applied as it is.
    File(PathBuf, Kubectl),
}

pub(in crate::production) fn deploy(arguments: &Deploy) -> Result<()> {
    let timeout = rollout::timeout(&arguments.wait)?;
    let rollback_command =
        format!("doudou rollback{}", service::options(&arguments.manifest.scope));
    let at = chrono::Utc::now().timestamp_millis();
    let wait = |rollouts| rollout::wait(rollouts, &timeout, Some(&rollback_command));
    choice::with(&arguments.manifest, |choice| match choice {
        Choice::Services(system, services) => {
            // The running image doesn't depend on the source.
            if !arguments.keep_image {
                access::require_decided(system)?;
            }
            let keys = Identities::plan(system, Rotation::Keep)?;
            if !arguments.new_keys {
                return apply_services(arguments, at, system, services, keys, &wait);
            }
            keys.check_replaceable()?;
            // Keys may shift only once all pods have the present ones.
            apply_services(arguments, at, system, services, keys, &wait)?;
            output::note("if the next rollout doesn't finish, deploy again without --new-keys");
            let wait = |rollouts| rollout::wait(rollouts, &timeout, None);
            let shifted_keys = Identities::plan(system, Rotation::Shift)?;
            apply_services(arguments, at, system, services, shifted_keys, &wait)
        }
        Choice::File(path, _) if arguments.keep_image => Err(failure!(
            "--keep-image needs a manifest that `doudou push` maintains, unlike {}",
            files::shown(path)
        )),
        Choice::File(path, kubectl) => wait(apply_file(path, &kubectl)?),
    })
}

/// Checks all services before it changes any. `at` identifies the deployment.
fn apply_services<'a>(
    arguments: &Deploy,
    at: i64,
    system: &System<'a>,
    services: &[(&Service<'a>, Kind)],
    keys: Identities<'_, '_>,
    wait: &dyn Fn(Vec<Rollout>) -> Result<()>,
) -> Result<()> {
    let mut works = Vec::new();
    let table = crate::production::routes::table(system)?;
    for &(service, kind) in services {
        let Some(manifest) = Manifest::read(service, kind, &system.profile)? else {
            if table.of(&service.package.name).next().is_some() {
                output::warning(format_args!(
                    "{} has a workload of its own, so apply its public routes yourself: doudou \
                     routes --format kubernetes",
                    service.name
                ));
            }
            let kubectl = Kubectl::new(&service.settings.destination);
            works.push((service, Work::File(kind.path(service.package), kubectl)));
            continue;
        };
        let release = prepare_release(arguments, system, &table, service, kind, manifest)?;
        works.push((service, Work::Release(Box::new(release))));
    }
    gossip::warn(system, services)?;
    gossip::warn_of_lost_key(system, services)?;

    let versions = keys.save()?;
    for (service, work) in &mut works {
        if let (Work::Release(release), Some(version)) = (work, versions.get(&service.name)) {
            release.use_keys(service, version);
        }
    }

    let mut rollouts = Vec::new();
    for group in order::callees_first(works) {
        // The previous group must be ready first.
        wait(std::mem::take(&mut rollouts))?;
        for work in group {
            rollouts.extend(match work {
                Work::Release(release) => {
                    release.manifest.own_kubectl().create_namespace()?;
                    release.apply(at)?
                }
                Work::File(path, kubectl) => apply_file(&path, &kubectl)?,
            });
        }
    }
    wait(rollouts)
}

/// Checks the release of one service, and prints what it will deploy.
fn prepare_release<'a>(
    arguments: &Deploy,
    system: &System<'a>,
    table: &Table,
    service: &Service<'a>,
    kind: Kind,
    manifest: Manifest,
) -> Result<Release> {
    let place = manifest.own_kubectl().describe();
    let profile = &system.profile;
    output::bold(format_args!("Deploying {} to {place}, profile {profile}", service.name));
    database::announce(service.package, &service.settings)?;
    switch::check(table, service, kind, &manifest)?;

    let routes = routes::prepare(system, table, service, &manifest)?;
    let mut release = Release::prepare(system, service, kind, manifest, routes)?;
    if arguments.keep_image {
        release.keep_image();
    }
    let keep_command = format!("{} --keep-image", command(&arguments.manifest));
    release.check_image(&keep_command)?;

    let workload = release.manifest.workload();
    for image in workload::images(workload) {
        output::line(format_args!("  {image}"));
    }
    if let Some(other) = &release.manifest.live.other {
        let new = documents::id(workload);
        let old = documents::id(other);
        output::line(format_args!("  {new} replaces {old} once it is ready"));
    }
    Ok(release)
}

/// Returns the command line that deploys the same manifests.
fn command(choice: &ManifestChoice) -> String {
    let group = if choice.stateful { " svc" } else { "" };
    let mut command = format!("doudou{group} deploy{}", service::options(&choice.scope));
    if let Some(path) = &choice.k8sfile {
        command += &format!(" -k {}", tools::shell_word(&files::shown(path)));
    }
    command
}

/// Applies a manifest without settings and secrets.
fn apply_file(path: &Path, kubectl: &Kubectl) -> Result<Vec<Rollout>> {
    let mut documents = documents::read(path)?;
    let first = documents.iter().find(|document| workload::has_rollout(document));
    let place =
        first.map_or_else(|| kubectl.describe(), |document| kubectl.of(document).describe());
    output::bold(format_args!("Deploying to {place}"));
    let ids: Vec<String> = documents.iter().map(documents::id).collect();
    workload::follow_cluster(kubectl, &mut documents, |live, workload| {
        live.keep_scale(workload);
        if let Some(other) = &live.other
            && !ids.contains(&documents::id(other))
        {
            workload::warn_of_remaining(&kubectl.of(workload), other);
        }
    })?;
    kubectl.create_namespace()?;
    kubectl.apply(&path.to_string_lossy(), &documents)?;
    Ok(Rollout::all(kubectl, &documents, None))
}
