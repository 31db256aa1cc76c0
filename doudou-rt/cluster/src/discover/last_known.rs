//! Keeps the nodes that a registry may have lost, until they have had time to register again.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::{Endpoint, EndpointState};

/// The known nodes of one service, each under a key that a restart doesn't change.
#[derive(Debug)]
pub(super) struct LastKnown {
    /// Time that a node has to register again.
    grace: Duration,
    nodes: BTreeMap<String, Endpoint>,
    suspects: BTreeMap<String, Suspect>,
}

/// A node that is missing from the registry, but may still be running.
#[derive(Debug)]
struct Suspect {
    endpoint: Endpoint,
    /// The end of its grace period.
    expires_at: Instant,
}

impl LastKnown {
    pub(super) fn new(grace: Duration) -> Self {
        Self { grace, nodes: BTreeMap::new(), suspects: BTreeMap::new() }
    }

    /// Applies a list that may be incomplete. A missing node becomes a suspect, unless it was
    /// draining.
    pub(super) fn replace(&mut self, nodes: BTreeMap<String, Endpoint>, now: Instant) {
        // Suspect all nodes first. `update` then clears those that are listed.
        for (key, endpoint) in std::mem::take(&mut self.nodes) {
            if endpoint.state != EndpointState::Draining {
                self.suspects.insert(key, Suspect { endpoint, expires_at: now + self.grace });
            }
        }
        self.update(nodes);
    }

    /// Applies a complete list, whose missing nodes have left. Earlier suspects that are still
    /// missing keep their grace period.
    pub(super) fn update(&mut self, nodes: BTreeMap<String, Endpoint>) {
        self.suspects.retain(|key, _| !nodes.contains_key(key));
        self.nodes = nodes;
    }

    /// Ends the grace period of a node that must get no calls.
    pub(super) fn dismiss(&mut self, key: &str) {
        self.suspects.remove(key);
    }

    /// Gives the suspects more time, for an outage in which they couldn't register.
    pub(super) fn extend_grace(&mut self, outage: Duration) {
        for suspect in self.suspects.values_mut() {
            suspect.expires_at += outage;
        }
    }

    /// Removes suspects whose grace period has ended.
    pub(super) fn expire(&mut self, now: Instant) {
        self.suspects.retain(|_, suspect| suspect.expires_at > now);
    }

    /// Returns the listed nodes, then the suspects. An unready suspect stays unready.
    pub(super) fn endpoints(&self) -> Vec<Endpoint> {
        let suspects =
            self.suspects.values().map(|Suspect { endpoint, .. }| match endpoint.state {
                EndpointState::Unready => endpoint.clone(),
                _ => Endpoint { state: EndpointState::Suspect, ..endpoint.clone() },
            });
        self.nodes.values().cloned().chain(suspects).collect()
    }
}

/// For a registry that pushes single changes.
#[cfg(feature = "etcd")]
impl LastKnown {
    pub(super) fn put(&mut self, key: String, endpoint: Endpoint) {
        self.suspects.remove(&key);
        self.nodes.insert(key, endpoint);
    }

    pub(super) fn remove(&mut self, key: &str) {
        self.suspects.remove(key);
        self.nodes.remove(key);
    }

    pub(super) fn next_expiry(&self) -> Option<Instant> {
        self.suspects.values().map(|suspect| suspect.expires_at).min()
    }
}

#[cfg(test)]
#[cfg(feature = "etcd")]
mod tests {
    use super::*;

    fn nodes(names: &[&str]) -> BTreeMap<String, Endpoint> {
        let node = |name: &&str| ((*name).to_owned(), Endpoint::new(&format!("http://{name}")));
        names.iter().map(node).collect()
    }

    fn seen(view: &LastKnown) -> Vec<String> {
        let mark = |endpoint: Endpoint| match endpoint.state {
            EndpointState::Suspect => format!("{}?", endpoint.base_url),
            _ => endpoint.base_url.to_string(),
        };
        view.endpoints().into_iter().map(mark).collect()
    }

    #[test]
    fn nodes_missing_after_a_resync_are_suspect_for_a_grace_period() {
        let start = Instant::now();
        let grace = Duration::from_secs(15);
        let mut view = LastKnown::new(grace);
        view.replace(nodes(&["a", "b", "c"]), start);
        assert_eq!(view.next_expiry(), None);
        view.replace(nodes(&["a", "d"]), start);
        assert_eq!(seen(&view), ["http://a", "http://d", "http://b?", "http://c?"]);
        // Registering again clears the suspicion. A deletion takes effect immediately.
        view.put("b".to_owned(), Endpoint::new("http://b"));
        view.remove("a");
        assert_eq!(seen(&view), ["http://b", "http://d", "http://c?"]);
        // A second outage does not extend the grace period.
        view.replace(nodes(&["d"]), start + grace / 2);
        assert_eq!(seen(&view), ["http://d", "http://b?", "http://c?"]);
        assert_eq!(view.next_expiry(), Some(start + grace));
        view.expire(start + grace);
        assert_eq!(seen(&view), ["http://d", "http://b?"]);
        view.expire(start + grace * 2);
        assert_eq!(seen(&view), ["http://d"]);
        assert_eq!(view.next_expiry(), None);
    }
}
