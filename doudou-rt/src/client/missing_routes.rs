//! Tells the overview which nodes have lacked the route of a call.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use doudou_cluster::syntax::redact_url;
use tokio::time::Instant;

use super::metrics;

/// Time for which a missing route is reported. A client tries an avoided node again sooner.
const REPORT_TIME: Duration = Duration::from_mins(1);

/// Maximum number of nodes that are named.
const MAX_NODES: usize = 16;

/// The recent 404s and 405s of one client that came from a router.
#[derive(Default)]
pub(super) struct MissingRoutes(Mutex<Recent>);

#[derive(Default)]
struct Recent {
    /// The time of each node's last such response, by the node's name.
    nodes: BTreeMap<String, Instant>,
    /// The last call that got such a response.
    diverted: String,
    /// The last call for which no node had the route.
    failed: Option<FailedCall>,
}

struct FailedCall {
    call: String,
    at: Instant,
}

/// A service with nodes that have lacked a route in the last minute.
pub(crate) struct MissingRoute {
    pub(crate) service: String,
    pub(crate) nodes: Vec<String>,
    /// The HTTP method and the path of one call.
    pub(crate) call: String,
    /// Whether that call failed, because no other node had its route.
    pub(crate) has_failed: bool,
}

impl MissingRoutes {
    pub(super) fn note_node(&self, endpoint_id: &str, call: String) {
        // The id is a URL, or a node's name with its generation.
        let name = match endpoint_id.rsplit_once('#') {
            Some((name, _generation)) if !name.contains("://") => name.to_owned(),
            _ => redact_url(endpoint_id),
        };
        let mut recent = self.recent();
        if recent.nodes.len() < MAX_NODES || recent.nodes.contains_key(&name) {
            recent.nodes.insert(name, Instant::now());
        }
        recent.diverted = call;
    }

    pub(super) fn note_failure(&self, call: String) {
        self.recent().failed = Some(FailedCall { call, at: Instant::now() });
    }

    fn report(&self, service: &str) -> Option<MissingRoute> {
        let recent = self.recent();
        if recent.nodes.is_empty() {
            return None;
        }
        let call = recent.failed.as_ref().map_or(&recent.diverted, |failed| &failed.call);
        Some(MissingRoute {
            service: service.to_owned(),
            nodes: recent.nodes.keys().cloned().collect(),
            call: call.clone(),
            has_failed: recent.failed.is_some(),
        })
    }

    /// Locks the state, and drops what is too old.
    fn recent(&self) -> MutexGuard<'_, Recent> {
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        recent.nodes.retain(|_, at| at.elapsed() < REPORT_TIME);
        recent.failed.take_if(|failed| failed.at.elapsed() >= REPORT_TIME);
        recent
    }
}

/// Returns the missing routes of all clients of this process.
pub(crate) fn missing_routes() -> Vec<MissingRoute> {
    let clients = metrics::clients();
    clients.iter().filter_map(|nodes| nodes.missing_routes.report(&nodes.service)).collect()
}
