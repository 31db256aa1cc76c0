//! Finds the outages of registries and name servers.

use std::collections::BTreeMap;
use std::sync::Arc;

use doudou_cluster::discover::{Outage, outages};

use super::report::Finding;
use crate::context::blame::Dependency;

/// Returns one finding per provider whose requests fail in this process.
pub(super) fn findings() -> impl Iterator<Item = Finding> {
    let mut by_provider = BTreeMap::<_, Vec<_>>::new();
    for outage in outages() {
        by_provider.entry(outage.provider).or_default().push(outage);
    }
    by_provider.into_values().filter_map(|outages| finding(&outages))
}

fn finding(outages: &[Arc<Outage>]) -> Option<Finding> {
    let oldest = outages.iter().min_by_key(|outage| outage.since)?;
    let services: Vec<&str> =
        outages.iter().filter_map(|outage| outage.service.as_deref()).collect();
    let text = if services.is_empty() {
        "fails, so callers may not find this node"
    } else if services.len() == outages.len() {
        "fails, so clients learn of no changes"
    } else {
        "fails, so clients learn of no changes, and callers may not find this node"
    };
    let subject = format!("Service discovery through {}", oldest.provider);
    let finding = Finding::new("discovery", &subject, text, "config")
        .variant(Some(text))
        .lasting(oldest.since.elapsed())
        .blaming(services.into_iter().map(Dependency::service));
    Some(Finding { cause: Some(oldest.cause.clone()), ..finding })
}
