//! Remembers that a node has no route for a method, as an older release in a canary has.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// Time after which the node is tried again, in nanoseconds. A node of a fixed list keeps its id
/// when it is upgraded.
const AVOID_TIME: u64 = 30_000_000_000;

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

    /// Ends the avoidance, because the node has served the route.
    pub(super) fn clear(&self, route: u64) {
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
