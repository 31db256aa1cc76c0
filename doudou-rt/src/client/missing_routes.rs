//! Tells the overview which nodes lack the route of a recent call.

use std::sync::{Mutex, MutexGuard, PoisonError};

use doudou_cluster::syntax::redact_url;

use super::metrics;
use super::nodes::Nodes;

/// The calls of one client that a router has last answered with 404 or 405. The balancer knows
/// whether their routes are still missing.
#[derive(Default)]
pub(super) struct UnroutedCalls(Mutex<Latest>);

#[derive(Clone, Default)]
struct Latest {
    /// The last call that reached a node without its route, even if a retry succeeded.
    any: Option<UnroutedCall>,
    /// The last call that failed because no other node had the route either.
    failed: Option<UnroutedCall>,
}

#[derive(Clone)]
pub(super) struct UnroutedCall {
    /// The hash that identifies its method.
    pub(super) route: u64,
    /// Its HTTP method and path.
    pub(super) summary: String,
}

/// A route that some nodes of a service lack.
pub(crate) struct MissingRoute {
    pub(crate) service: String,
    /// The HTTP method and the path of one call.
    pub(crate) call: String,
    /// The names or URLs of the nodes that lack it.
    pub(crate) nodes: Vec<String>,
    /// Whether these are all nodes, so that the calls fail.
    pub(crate) is_everywhere: bool,
}

impl UnroutedCalls {
    pub(super) fn note_attempt(&self, call: UnroutedCall) {
        self.latest().any = Some(call);
    }

    pub(super) fn note_failure(&self, call: UnroutedCall) {
        self.latest().failed = Some(call);
    }

    fn latest(&self) -> MutexGuard<'_, Latest> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MissingRoute {
    /// Returns `None` if no node is known to lack the route any longer.
    fn of(client: &Nodes, call: UnroutedCall) -> Option<Self> {
        let coverage = client.coverage(call.route);
        if coverage.lacking.is_empty() {
            return None;
        }
        Some(Self {
            service: client.service.to_string(),
            call: call.summary,
            nodes: coverage.lacking.iter().map(|id| node_name(id)).collect(),
            is_everywhere: !coverage.may_be_served,
        })
    }
}

/// An endpoint's id is a URL, or a node's name with its generation.
fn node_name(endpoint_id: &str) -> String {
    match endpoint_id.rsplit_once('#') {
        Some((name, _generation)) if !name.contains("://") => name.to_owned(),
        _ => redact_url(endpoint_id),
    }
}

/// Returns one missing route for each client of this process that has any, preferring a failing one.
pub(crate) fn missing_routes() -> Vec<MissingRoute> {
    let mut missing = Vec::new();
    for client in metrics::clients() {
        let Latest { any, failed } = client.unrouted_calls.latest().clone();
        let calls = failed.into_iter().chain(any);
        let routes = calls.filter_map(|call| MissingRoute::of(&client, call));
        missing.extend(routes.max_by_key(|route| route.is_everywhere));
    }
    missing
}
