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
    let kubectl = Kubectl::new(destination);
    let query =
        ["get", "nodes", "-l", "kubernetes.io/os=linux", "--request-timeout=5s", "-o", "json"];
    let json = kubectl.context().and_then(|_| kubectl.capture(&query).ok()).unwrap_or_default();
    let list: Value = json.parse().unwrap_or_default();
    let nodes = items(&list["items"]);
    let mut found: BTreeSet<&str> =
        nodes.map(|node| text(&node["status"]["nodeInfo"]["architecture"])).collect();
    found.remove("");
    let own = match ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    let chosen = found.get(own).or(found.first());
    match chosen {
        None if own != "amd64" => output::note(format_args!(
            "the cluster's platform is unknown, so the image is built for this machine ({own}); most \
             clusters need --platform linux/amd64"
        )),
        Some(chosen) if found.len() > 1 => output::warning(format_args!(
            "the cluster has nodes of {}, and the image is built for {chosen}; give the pods \
             `nodeSelector: {{ kubernetes.io/arch: {chosen} }}`, and set DOUDOU_PLATFORM in the profile",
            output::list(&found)
        )),
        _ => {}
    }
    chosen.map(|architecture| format!("linux/{architecture}"))
}
