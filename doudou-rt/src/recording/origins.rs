//! Remembers which service a client has called at an address outside of the gossip cluster.
//!
//! A recorded call has only its address. Without the name, an attempt at a stopped node and its
//! retry at another would look like calls of two services, one of which is down.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

static SERVICES: Mutex<BTreeMap<String, Arc<str>>> = Mutex::new(BTreeMap::new());

fn services() -> MutexGuard<'static, BTreeMap<String, Arc<str>>> {
    SERVICES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Notes the service at the origin `SCHEME://HOST:PORT`.
#[cfg(feature = "client")]
pub(crate) fn note(origin: String, service: &Arc<str>) {
    /// At this number, all are forgotten. The next calls note the current ones again.
    const MAX_ORIGINS: usize = 10_000;

    let mut services = services();
    if services.len() == MAX_ORIGINS {
        services.clear();
    }
    services.insert(origin, service.clone());
}

pub(super) fn service_at(origin: &str) -> Option<String> {
    services().get(origin).map(ToString::to_string)
}
