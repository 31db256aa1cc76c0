//! Asks the cluster for the platform of its nodes.

use std::collections::BTreeSet;
use std::env::consts::ARCH;

use serde_json::Value;

use super::documents::{items, text};
use super::kubectl::Kubectl;
use crate::output;
use crate::production::settings::Destination;

/// Returns the platform of the nodes, such as `linux/amd64`. Among several, that of this machine is
/// preferred, because it builds without emulation.
pub(in crate::production) fn platform(destination: &Destination) -> Option<String> {
    let list = list_nodes(&Kubectl::new(destination)).unwrap_or_default();
    let nodes = items(&list["items"]);
    let mut architectures: BTreeSet<&str> =
        nodes.map(|node| text(&node["status"]["nodeInfo"]["architecture"])).collect();
    architectures.remove("");
    let local = match ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    let chosen = architectures.get(local).or(architectures.first());
    match chosen {
        None if local != "amd64" => output::note(format_args!(
            "the cluster's platform is unknown, so the image is built for this machine ({local}); most \
             clusters need --platform linux/amd64"
        )),
        Some(chosen) if architectures.len() > 1 => output::warning(format_args!(
            "the cluster has nodes of {}, and the image is built for {chosen}; give the pods \
             `nodeSelector: {{ kubernetes.io/arch: {chosen} }}`, and set DOUDOU_PLATFORM in the profile",
            output::list(&architectures)
        )),
        _ => {}
    }
    chosen.map(|architecture| format!("linux/{architecture}"))
}

/// Returns kubectl's list of the Linux nodes, or `None` without a context or after a failure.
fn list_nodes(kubectl: &Kubectl) -> Option<Value> {
    kubectl.context()?;
    let query =
        ["get", "nodes", "-l", "kubernetes.io/os=linux", "--request-timeout=5s", "-o", "json"];
    kubectl.capture(&query).ok()?.parse().ok()
}
