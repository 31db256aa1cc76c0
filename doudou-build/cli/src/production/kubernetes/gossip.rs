//! The key of a cluster, and the reasons why services might not find each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::kubectl::Kubectl;
use super::manifest::GOSSIP_SECRET;
use super::secret::Secret;
use crate::outcome::Result;
use crate::production::service::{Kind, Service, System};
use crate::production::settings::GOSSIP_KEY;
use crate::{files, output, random};

/// The origin of a node's key.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    None,
    Shared,
    Own(String),
}

/// Creates the shared key unless it exists. Returns the version of its secret.
pub(super) fn ensure_key(kubectl: &Kubectl) -> Result<String> {
    let mut secret = Secret::read(kubectl, GOSSIP_SECRET)?;
    if !secret.values.contains_key(GOSSIP_KEY) {
        secret.values.insert(GOSSIP_KEY.to_owned(), random::gossip_key()?);
    }
    secret.save(kubectl)
}

/// Warns if the deployed services won't form one encrypted cluster, as they form one under
/// `doudou run --all`.
pub(super) fn warn<'a>(system: &System<'a>, deployed: &[(&Service<'a>, Kind)]) -> Result<()> {
    let kind = |service: &Service<'_>| {
        let chosen = deployed.iter().find(|(other, _)| other.name == service.name);
        chosen.map_or_else(|| service.kind(), |(_, kind)| *kind)
    };
    let mut seen = BTreeSet::new();
    for (service, _) in deployed {
        for peer in system.cluster(service) {
            if peer.joins_cluster() && kind(peer) == Kind::Deployment && seen.insert(&peer.name) {
                let file = peer.package.folder().join(format!(".env.{}", system.profile));
                output::warning(format_args!(
                    "{} runs standalone, so it neither finds other services nor is found; set \
                     GDD_MODE=micro in {}, or GDD_MODE=mono to end this warning",
                    peer.name,
                    files::shown(&file)
                ));
            }
        }
        if kind(service) == Kind::StatefulSet && !seen.contains(&service.name) {
            let mut nodes = system.cluster(service);
            nodes.retain(|node| kind(node) == Kind::StatefulSet);
            seen.extend(nodes.iter().map(|node| &node.name));
            warn_of_cluster(&nodes)?;
        }
    }
    let nodes = system.services.iter().filter(|service| kind(service) == Kind::StatefulSet);
    let clusters = nodes.map(|node| (&node.settings.config.mem_cluster, &*node.name));
    if let Some(groups) = groups(clusters) {
        output::note(format_args!("GDD_MEM_CLUSTER keeps these services apart: {groups}"));
    }
    Ok(())
}

/// Warns if a new shared key is about to cut the deployed services off from running ones.
pub(super) fn warn_of_lost_key<'a>(
    system: &System<'a>,
    deployed: &[(&Service<'a>, Kind)],
) -> Result<()> {
    let Some((service, _)) = deployed.iter().find(|(_, kind)| *kind == Kind::StatefulSet) else {
        return Ok(());
    };
    let mut others = system.cluster(service);
    let kubectl = Kubectl::new(&service.settings.destination);
    others.retain(|other| deployed.iter().all(|(service, _)| service.name != other.name));
    if others.is_empty() || !Secret::read(&kubectl, GOSSIP_SECRET)?.is_missing() {
        return Ok(());
    }
    for other in others {
        if kubectl.get(Kind::StatefulSet.name(), &other.name)?.found().is_some() {
            output::warning(format_args!(
                "the secret {GOSSIP_SECRET} is missing and gets a new key, which the running pods \
                 of {} lack; run `doudou deploy --all` to give it to them",
                other.name
            ));
        }
    }
    Ok(())
}

/// Warns if the nodes of one cluster run in different places, or don't share a gossip key.
fn warn_of_cluster(nodes: &[&Service<'_>]) -> Result<()> {
    let places = nodes.iter().map(|node| {
        let destination = &node.settings.destination;
        ((&destination.context, &destination.namespace), &*node.name)
    });
    if let Some(groups) = groups(places) {
        output::warning(format_args!(
            "these services have different contexts or namespaces, and so share neither seeds nor \
             a key: {groups}. Set DOUDOU_CONTEXT and DOUDOU_NAMESPACE once, at the workspace's root"
        ));
        return Ok(());
    }
    let mut keys = Vec::new();
    for node in nodes {
        if let Some(key) = key(node)? {
            keys.push((key, &*node.name));
        }
    }
    let is_meant = |name: &str| {
        nodes.iter().any(|node| node.name == name && node.settings.config.mem_unencrypted)
    };
    let plain = keys.iter().filter(|(key, name)| *key == Key::None && !is_meant(name));
    let plain = output::list(plain.map(|(_, name)| name));
    if !plain.is_empty() {
        output::warning(format_args!(
            "the gossip of {plain} is not encrypted, so the new pods won't start: put `{{ secretRef: {{ name: {GOSSIP_SECRET} }} }}` \
             first in `envFrom` of each stateful set, and deploy all of them. To lose no call, first \
             deploy {GOSSIP_KEY} as `none,KEY` and then as `KEY,none`. In a trusted network, set \
             GDD_MEM_UNENCRYPTED=on instead"
        ));
    }
    if let Some(groups) = groups(keys.into_iter()) {
        output::warning(format_args!(
            "these services have different gossip keys, and won't find each other unless a key is \
             being rotated: {groups}. Give all the same {GOSSIP_KEY}, or none"
        ));
    }
    Ok(())
}

/// Returns the key of a service that has a manifest, if it can be known.
fn key(service: &Service<'_>) -> Result<Option<Key>> {
    let Ok(manifest) = fs::read_to_string(Kind::StatefulSet.path(service.package)) else {
        return Ok(None);
    };
    let code: String = manifest.lines().filter_map(|line| line.split(" #").next()).collect();
    let secret = Secret::read(&Kubectl::new(&service.settings.destination), &service.name)?;
    // Predict the secret after a deployment. As in `Secret::merge`, an entry in the service's files
    // replaces the stored value, and an empty entry removes it.
    let own_key = match service.settings.secret.get(GOSSIP_KEY) {
        Some(entry) => Some(&entry.value),
        None => secret.values.get(GOSSIP_KEY),
    };

    if code.contains(GOSSIP_KEY) {
        // The manifest sets the variable itself.
        return Ok(None);
    }
    // The service's secret is last in the generated `envFrom`, so its key overrides the shared one.
    if let Some(key) = own_key
        && !key.is_empty()
    {
        return Ok(Some(Key::Own(key.clone())));
    }
    if code.contains(GOSSIP_SECRET) {
        return Ok(Some(Key::Shared));
    }
    // A secret that this account can't read may have a key.
    if secret.is_unknown() { Ok(None) } else { Ok(Some(Key::None)) }
}

/// Lists names grouped by a value, unless all have the same.
fn groups<'a, T: Ord>(members: impl Iterator<Item = (T, &'a str)>) -> Option<String> {
    let mut groups: BTreeMap<T, Vec<&str>> = BTreeMap::new();
    for (value, name) in members {
        groups.entry(value).or_default().push(name);
    }
    if groups.len() <= 1 {
        return None;
    }
    let lists: Vec<String> = groups.into_values().map(output::list).collect();
    Some(lists.join(" / "))
}
