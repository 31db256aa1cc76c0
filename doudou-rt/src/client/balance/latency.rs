//! Latency estimates per node and route, so that a slow method does not make its node look slow.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};

use super::diversion::Tally;
use super::missing_route::MissingRoute;

/// Number of estimates per node. Further routes share them.
pub(super) const ROUTES: usize = 64;
/// Weight of the old estimate when a faster sample arrives.
const OLD_WEIGHT: f64 = 15.0 / 16.0;
/// An estimate is stale after this multiple of itself, so that slower nodes get fewer probes.
const LIFETIME: f64 = 20.0;
/// Minimum time until an estimate is stale, in nanoseconds.
const MIN_LIFETIME: f64 = 0.1e9;
/// Maximum time until an estimate is stale, in nanoseconds.
const MAX_LIFETIME: f64 = 2e9;
/// Minimum number of times a node is skipped between probes. It keeps probes rare at any call rate.
const MIN_SKIPS: u32 = 8;

/// Assigns each route hash an index below [`ROUTES`], by open addressing.
pub(super) struct Routes([AtomicU64; ROUTES]);

impl Routes {
    pub(super) fn new() -> Self {
        Self([const { AtomicU64::new(0) }; ROUTES])
    }

    /// Returns the index of a route. If all slots belong to other routes, it shares one of them.
    pub(super) fn index(&self, route: u64) -> usize {
        let home = route as usize % ROUTES;
        // 0 marks a free slot.
        let route = route.max(1);
        (home..ROUTES).chain(0..home).find(|&index| self.claim(index, route)).unwrap_or(home)
    }

    /// Gives the slot at `index` to `route` if it is free. Returns whether the route has the slot.
    fn claim(&self, index: usize, route: u64) -> bool {
        let slot = &self.0[index];
        match slot.load(Relaxed) {
            0 => slot.compare_exchange(0, route, Relaxed, Relaxed).is_ok(),
            owner => owner == route,
        }
    }
}

/// The peak EWMA of one route on one node. Concurrent samples may overwrite each other.
#[derive(Default)]
pub(super) struct Estimate {
    /// The estimated latency in nanoseconds, stored as `f64` bits.
    latency: AtomicU64,
    sampled_at: AtomicU64,
    probed_at: AtomicU64,
    /// Number of times another node was preferred since the last probe.
    skips: AtomicU32,
    pub(super) in_flight: AtomicU32,
    pub(super) tally: Tally,
    pub(super) missing: MissingRoute,
}

impl Estimate {
    /// Returns the expected latency in nanoseconds, or 0 if it is unknown.
    pub(super) fn latency(&self) -> f64 {
        f64::from_bits(self.latency.load(Relaxed))
    }

    pub(super) fn forget(&self) {
        self.latency.store(0, Relaxed);
    }

    /// Records a sample. It replaces an estimate that is lower or stale.
    pub(super) fn record(&self, nanos: u64, now: u64) {
        let sample = nanos.max(1) as f64;
        let before = self.latency();
        let replaces = sample >= before || self.has_expired(&self.sampled_at, now);
        let latency =
            if replaces { sample } else { before * OLD_WEIGHT + sample * (1.0 - OLD_WEIGHT) };
        self.latency.store(latency.to_bits(), Relaxed);
        self.sampled_at.store(now, Relaxed);
    }

    /// Records a lower bound of the latency, from a request that failed or was cancelled.
    pub(super) fn raise(&self, nanos: u64, now: u64) {
        if nanos as f64 > self.latency() {
            self.record(nanos, now);
        }
    }

    /// Records that another node was preferred. Returns whether this node gets the request anyway,
    /// as a probe.
    pub(super) fn claim_probe(&self, now: u64) -> bool {
        let skips = self.skips.load(Relaxed);
        if skips < MIN_SKIPS {
            self.skips.store(skips + 1, Relaxed);
            return false;
        }
        let is_due =
            self.has_expired(&self.sampled_at, now) && self.has_expired(&self.probed_at, now);
        if is_due {
            self.skips.store(0, Relaxed);
            self.probed_at.store(now, Relaxed);
        }
        is_due
    }

    fn has_expired(&self, since: &AtomicU64, now: u64) -> bool {
        let lifetime = (self.latency() * LIFETIME).clamp(MIN_LIFETIME, MAX_LIFETIME);
        now.saturating_sub(since.load(Relaxed)) as f64 >= lifetime
    }
}
