//! Finds troubles with joining the cluster, and with what its members have registered.

use std::collections::{BTreeMap, BTreeSet};

use doudou_cluster::{JoinState, JoinStatus, MemberState, Members, Plaintext};

use super::report::Finding;

/// The service of a finding that concerns no single one.
const CLUSTER: &str = "cluster";

/// Returns the finding of a node that has no other member.
pub(super) fn own_join(status: &JoinStatus, name: &str, has_seeds: bool) -> Option<Finding> {
    let alone = Finding { note: true, ..Finding::new("alone", name, "is alone", "registry") };
    match &status.state {
        // The only seed may be this node itself, so this isn't necessarily a problem.
        JoinState::Alone if has_seeds => {
            Some(alone.advising("if others run, check GDD_MEM_SEED and GDD_MEM_SECRET_KEY"))
        }
        // The members that it has lost have findings of their own.
        JoinState::Failed(failure) if status.has_joined && !failure.is_rejection => {
            Some(Finding { cause: Some(failure.to_string()), ..alone })
        }
        JoinState::Failed(failure) => {
            let finding = Finding::new("unjoined", name, "can't join the cluster", "registry");
            Some(Finding { cause: Some(failure.cause.clone()), ..finding.advising(failure.advice) })
        }
        _ => None,
    }
}

/// Returns a finding for each node that the node `name` keeps out.
pub(super) fn rejected_joins(status: &JoinStatus, name: &str) -> impl Iterator<Item = Finding> {
    status.rejected.iter().map(move |rejected| {
        let subject = format!("A node at {}", rejected.from);
        let text = format!("can't join, because {name} rejects it");
        let finding = Finding::new("rejected", &subject, text, "registry")
            .advising(rejected.advice)
            .lasting(rejected.since.elapsed().unwrap_or_default());
        Finding { service: CLUSTER.to_owned(), cause: Some(rejected.cause.clone()), ..finding }
    })
}

/// Notes a node that is on its way to encrypted gossip. The next step must wait for all nodes.
pub(super) fn encryption_step(plaintext: Plaintext) -> Option<Finding> {
    let (text, advice) = match plaintext {
        Plaintext::Sent => (
            "is at step 1 of 3 towards encryption",
            "once all nodes are, set GDD_MEM_SECRET_KEY=KEY,none",
        ),
        Plaintext::Accepted => (
            "is at step 2 of 3 towards encryption",
            "once all nodes are, set GDD_MEM_SECRET_KEY=KEY",
        ),
        _ => return None,
    };
    let finding = Finding::new("plaintext", "Gossip", text, "config").variant(Some(text));
    Some(Finding { note: true, ..finding.advising(advice) })
}

/// Notes each name under which clients find deployments that are named differently.
pub(super) fn shared_names(members: &Members) -> Vec<Finding> {
    let mut deployments = BTreeMap::<String, BTreeSet<String>>::new();
    for record in members.active().filter_map(|member| member.record.as_ref()) {
        // A member without a port is only a client.
        if record.port == 0 {
            continue;
        }
        let traits = record.services.iter().map(|served| &served.name);
        for name in traits.chain([&record.service]) {
            let known = deployments.entry(name.to_ascii_lowercase()).or_default();
            known.insert(record.service.to_ascii_lowercase());
        }
    }
    deployments.retain(|_, deployments| deployments.len() > 1);
    let findings = deployments.into_iter().map(|(name, deployments)| {
        let listed: Vec<String> = deployments.into_iter().collect();
        let text = format!("go to differently named deployments: {}", listed.join(" and "));
        let finding = Finding::new("shared", &format!("Calls to {name}"), text, "registry");
        cluster_note(finding.advising("to keep one apart, set GDD_REGISTER_AS on it"))
    });
    findings.collect()
}

/// Notes the members that have registered the same address, as containers behind NAT do.
pub(super) fn shared_addresses(members: &Members) -> Vec<Finding> {
    let mut owners = BTreeMap::<String, Vec<&str>>::new();
    for member in members.all.iter().filter(|member| member.state == MemberState::Alive) {
        // A process that replaces another may inherit its socket.
        let record = member.record.as_ref().filter(|record| !record.draining);
        if let Some(url) = record.and_then(|record| record.base_url(member.address)) {
            owners.entry(url).or_default().push(&member.name);
        }
    }
    owners.retain(|_, names| names.len() > 1);
    let findings = owners.into_iter().map(|(url, names)| {
        let text = format!("is registered by several nodes: {}", names.join(" and "));
        let finding = Finding::new("address", &url, text, "registry");
        cluster_note(finding.advising("set GDD_MEM_HOST and GDD_PUBLISHED_PORTS on each"))
    });
    findings.collect()
}

fn cluster_note(finding: Finding) -> Finding {
    Finding { service: CLUSTER.to_owned(), note: true, ..finding }
}
