//! Decides which entries of a registry get calls. `docs/guides/registries.md` states the rule for users.

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use doudou_rt::registry::discover::{InvalidEndpoint, Resolved};
use doudou_rt::registry::{Endpoint, EndpointState};

use crate::metadata::Metadata;

/// An instance as a registry lists it.
pub(crate) struct Entry {
    pub(crate) endpoint: Endpoint,
    pub(crate) metadata: Metadata,
    /// Whether an operator has disabled it.
    pub(crate) is_disabled: bool,
    /// Whether its weight in the registry is 0.
    pub(crate) has_no_weight: bool,
}

impl Entry {
    fn is_healthy(&self) -> bool {
        !self.is_disabled && self.endpoint.state == EndpointState::Alive
    }

    /// Whether the registry's own clients would never call it. `GDD_WEIGHT=0` is the exception,
    /// because it asks for a fallback.
    fn is_withdrawn(&self) -> bool {
        let is_own_fallback = self.metadata.is_of_doudou() && self.metadata.is_fallback();
        self.is_disabled || (self.has_no_weight && !is_own_fallback)
    }
}

/// Facts about the healthy entries of a service, by which the unhealthy ones are judged.
struct Healthy {
    /// The base URLs of all healthy entries.
    urls: HashSet<Arc<str>>,
    /// Whether one of them has the metadata that the client requires.
    has_accepted: bool,
}

/// The pairs that a client requires in the metadata of an instance.
#[derive(Clone, Default)]
pub(crate) struct Selection(Vec<(String, String)>);

impl Selection {
    pub(crate) fn require(&mut self, key: &str, value: &str) {
        self.0.push((key.to_owned(), value.to_owned()));
    }

    /// Divides the entries of a service into those that get calls and the others.
    pub(crate) fn apply(&self, listed: Vec<Result<Entry, InvalidEndpoint>>) -> Resolved {
        let healthy_entries = || listed.iter().flatten().filter(|entry| entry.is_healthy());
        let healthy = Healthy {
            urls: healthy_entries().map(|entry| entry.endpoint.base_url.clone()).collect(),
            has_accepted: healthy_entries().any(|entry| self.accepts(entry)),
        };

        let mut called = Vec::new();
        let mut excluded = Vec::new();
        for entry in listed {
            match entry {
                Ok(entry) if self.gets_calls(&entry, &healthy) => called.push(Ok(entry.endpoint)),
                Ok(entry) => excluded.push(entry.endpoint),
                Err(invalid) => called.push(Err(invalid)),
            }
        }
        let mut resolved: Resolved = called.into_iter().collect();
        resolved.excluded = excluded;
        resolved
    }

    fn gets_calls(&self, entry: &Entry, healthy: &Healthy) -> bool {
        if !self.accepts(entry) || entry.is_withdrawn() {
            return false;
        }
        if entry.is_healthy() {
            return true;
        }
        // The healthy entry describes the process that is at this address now.
        if healthy.urls.contains(&entry.endpoint.base_url) {
            return false;
        }
        // Another service may have taken the address, and only a doudou server lets its callers
        // name the service that they mean.
        entry.metadata.is_of_doudou() || !healthy.has_accepted
    }

    fn accepts(&self, entry: &Entry) -> bool {
        self.0.iter().all(|(key, value)| entry.metadata.get(key) == Some(value))
    }
}

/// Writes a clause for the `Debug` output of a provider, or nothing.
impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (key, value)) in self.0.iter().enumerate() {
            let separator = if index == 0 { ", having" } else { " and" };
            write!(f, "{separator} {key}={value}")?;
        }
        Ok(())
    }
}
