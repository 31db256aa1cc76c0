//! Remembers that a node has no route for a method, as an older release in a canary has.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use super::environment::Environment;
use super::{Balancer, Shared};

/// Time after which the node is tried again, in nanoseconds. A node of a fixed list keeps its id
/// when it is upgraded.
const AVOID_TIME: u64 = 30_000_000_000;

/// A route that a node is known to lack.
///
/// Concurrent updates may overwrite each other, which costs one more attempt.
#[derive(Default)]
pub(super) struct MissingRoute {
    /// The hash of the route, because several routes may share their statistics.
    route: AtomicU64,
    /// The end of the avoidance, or 0.
    until: AtomicU64,
}

impl MissingRoute {
    pub(super) fn set(&self, route: u64, now: u64) {
        self.route.store(route, Relaxed);
        self.until.store(now.saturating_add(AVOID_TIME), Relaxed);
    }

    fn clear(&self, route: u64) {
        if self.route.load(Relaxed) == route {
            self.until.store(0, Relaxed);
        }
    }

    /// Whether the node is known to lack the route. It rarely needs to read the clock.
    pub(super) fn applies(&self, route: u64, now: impl FnOnce() -> u64) -> bool {
        let until = self.until.load(Relaxed);
        until != 0 && self.route.load(Relaxed) == route && now() < until
    }
}

impl<E: Environment> Shared<E> {
    /// Ends the avoidance of all nodes for a route, because one that was thought to lack it has served
    /// it. The others may have been upgraded too, or a wrong value in a path had caused their 404s.
    #[cold]
    pub(super) fn forget_missing(&self, route: u64) {
        let index = self.routes.index(route);
        for node in self.snapshot.load().ready_nodes() {
            node.estimates[index].missing.clear(route);
        }
    }
}

/// The nodes of a service, divided by whether they lack a route.
#[derive(Default)]
pub(crate) struct Coverage {
    /// The endpoint ids of the nodes that are known to lack the route.
    pub(crate) lacking: Vec<Arc<str>>,
    /// Whether there is a node that may have the route.
    pub(crate) may_be_served: bool,
}

impl<E: Environment> Balancer<E> {
    /// Checks which of the nodes that aren't unready lack a route. `route` is the hash of a method.
    pub(crate) fn coverage(&self, route: u64) -> Coverage {
        let shared = &*self.0;
        shared.refresh();
        let index = shared.routes.index(route);
        let mut coverage = Coverage::default();
        for node in shared.snapshot.load().ready_nodes() {
            if node.estimates[index].missing.applies(route, || shared.env.now()) {
                coverage.lacking.push(node.endpoint_id.clone());
            } else {
                coverage.may_be_served = true;
            }
        }
        coverage
    }
}
