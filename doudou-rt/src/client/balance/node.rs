//! Latency, failure and ejection state of one node.
//!
//! A node is avoided for a while after a failure, or one that fails quickly would look fast and get
//! all requests. Its ejection doesn't wait for gossip to detect a death.

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use super::Shared;
use super::environment::Environment;
use super::latency::{Estimate, ROUTES};
use crate::registry::Endpoint;

/// Time for which a node is avoided after a failure, in nanoseconds.
pub(super) const PENALTY: u64 = 250_000_000;
/// Initial slow-start factor.
const FIRST_SHARE: f64 = 0.1;
/// Fixed-point value of a 100 % failure rate.
const FULL_RATE: u32 = 1 << 24;
/// Each request has a weight of 1/32 in the failure rate.
const RATE_SHIFT: u32 = 5;
/// A failure rate below this, about 0.1 %, is rounded to zero.
const NEGLIGIBLE_RATE: u32 = 1 << 14;
/// The level of the longest ejection, which lasts 32 s.
const MAX_LEVEL: u32 = 5;
/// Time after a restoration from which the next ejection starts at level 0, in nanoseconds.
const LEVEL_RESET_TIME: u64 = 32_000_000_000;

/// A node id that is unique within the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct NodeId(u64);

impl NodeId {
    fn next() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

/// Statistics of an endpoint, kept while its id and base URL stay the same.
///
/// Timestamps come from [`Environment::now`]; 0 means unset.
pub(super) struct Node<E: Environment> {
    in_flight: AtomicU32,
    /// Number of ejections and removals. Outcomes from an earlier epoch do not affect ejection.
    epoch: AtomicU32,
    pub(super) estimates: Box<[Estimate; ROUTES]>,
    /// End of the penalty for the last failure.
    penalized_until: AtomicU64,
    /// End of the ejection. After it, trial requests are allowed one at a time.
    ejected_until: AtomicU64,
    is_on_trial: AtomicBool,
    /// Start of the slow-start period.
    slow_start_since: AtomicU64,
    /// Length of the slow-start period, in nanoseconds.
    slow_start: u64,
    failures_in_a_row: AtomicU32,
    /// Moving average of the failure rate, where [`FULL_RATE`] is 100 %.
    failure_rate: AtomicU32,
    /// The next ejection lasts 2^level seconds.
    level: AtomicU32,
    restored_at: AtomicU64,
    pub(super) id: NodeId,
    pub(super) endpoint_id: Arc<str>,
    pub(super) base_url: Arc<str>,
    /// The cluster and the service that the provider has found at this address.
    pub(super) callee: Option<http::HeaderValue>,
    pub(super) env: E,
    pub(super) shared: Weak<Shared<E>>,
    /// The client's shared in-flight counter.
    pub(super) total: Arc<AtomicU64>,
}

impl<E: Environment> Node<E> {
    pub(super) fn new(endpoint: &Endpoint, shared: &Shared<E>) -> Self {
        Self {
            in_flight: AtomicU32::new(0),
            epoch: AtomicU32::new(0),
            estimates: Box::new(std::array::from_fn(|_| Estimate::default())),
            penalized_until: AtomicU64::new(0),
            slow_start: shared.options.slow_start_nanos(),
            ejected_until: AtomicU64::new(0),
            is_on_trial: AtomicBool::new(false),
            slow_start_since: AtomicU64::new(0),
            failures_in_a_row: AtomicU32::new(0),
            failure_rate: AtomicU32::new(0),
            level: AtomicU32::new(0),
            restored_at: AtomicU64::new(0),
            id: NodeId::next(),
            endpoint_id: endpoint.id.clone(),
            base_url: endpoint.base_url.clone(),
            callee: endpoint.callee.map(Into::into),
            env: shared.env.clone(),
            shared: shared.this.clone(),
            total: shared.total.clone(),
        }
    }

    pub(super) fn in_flight(&self) -> u32 {
        self.in_flight.load(Ordering::Relaxed)
    }

    /// Counts an in-flight request. Returns `false` if the node is at its limit.
    pub(super) fn enter(&self, limit: Option<u32>) -> bool {
        let before = self.in_flight.fetch_add(1, Ordering::Relaxed);
        let has_capacity = limit.is_none_or(|limit| before < limit);
        if !has_capacity {
            self.leave();
        }
        has_capacity
    }

    pub(super) fn leave(&self) {
        self.in_flight.fetch_sub(1, Ordering::Relaxed);
    }

    /// Returns the remaining penalty in units of [`PENALTY`], rounded up. Nodes that failed at
    /// about the same time are therefore still compared by latency and load.
    pub(super) fn penalty(&self, now: u64) -> u64 {
        self.penalized_until.load(Ordering::Relaxed).saturating_sub(now).div_ceil(PENALTY)
    }

    pub(super) fn penalize(&self, until: u64) {
        self.penalized_until.fetch_max(until, Ordering::Relaxed);
    }

    pub(super) fn note_success(&self) {
        if self.failures_in_a_row.load(Ordering::Relaxed) != 0 {
            self.failures_in_a_row.store(0, Ordering::Relaxed);
        }
        let rate = self.failure_rate.load(Ordering::Relaxed);
        if rate != 0 {
            // Round tiny rates to zero, so that healthy nodes skip the store.
            let rate = if rate < NEGLIGIBLE_RATE { 0 } else { rate - (rate >> RATE_SHIFT) };
            self.failure_rate.store(rate, Ordering::Relaxed);
        }
    }

    /// Records a failure and returns the number of consecutive failures.
    pub(super) fn note_failure(&self) -> u32 {
        let rate = self.failure_rate.load(Ordering::Relaxed);
        let step = FULL_RATE.saturating_sub(rate) >> RATE_SHIFT;
        self.failure_rate.store(rate + step, Ordering::Relaxed);
        self.failures_in_a_row.fetch_add(1, Ordering::Relaxed).saturating_add(1)
    }

    /// Returns the recent failure rate, from 0 to 1.
    pub(super) fn failure_rate(&self) -> f64 {
        f64::from(self.failure_rate.load(Ordering::Relaxed)) / f64::from(FULL_RATE)
    }

    pub(super) fn epoch(&self) -> u32 {
        self.epoch.load(Ordering::Acquire)
    }

    pub(super) fn end_epoch(&self) {
        self.epoch.fetch_add(1, Ordering::AcqRel);
    }

    /// Returns the end of the ejection, or 0 if the node is not ejected.
    pub(super) fn ejected_until(&self) -> u64 {
        self.ejected_until.load(Ordering::Acquire)
    }

    pub(super) fn is_ejected(&self) -> bool {
        self.ejected_until() != 0
    }

    pub(super) fn is_on_trial(&self) -> bool {
        self.is_on_trial.load(Ordering::Relaxed)
    }

    /// Takes the trial slot, if it is free and the given ejection is still current.
    pub(super) fn begin_trial(&self, ejected_until: u64) -> bool {
        let begun =
            self.is_on_trial.compare_exchange(false, true, Ordering::AcqRel, Ordering::Relaxed);
        if begun.is_err() {
            return false;
        }
        // Another trial may have ended since the caller looked.
        let is_same_ejection = self.ejected_until() == ejected_until;
        if !is_same_ejection {
            self.end_trial();
        }
        is_same_ejection
    }

    pub(super) fn end_trial(&self) {
        self.is_on_trial.store(false, Ordering::Release);
    }

    /// Ejects the node and returns the duration: 1 s, doubling up to 32 s. Needs the `changes`
    /// lock.
    pub(super) fn eject(&self, now: u64) -> Duration {
        let restored_at = self.restored_at.load(Ordering::Relaxed);
        let has_recovered =
            !self.is_ejected() && now.saturating_sub(restored_at) > LEVEL_RESET_TIME;
        let level = if has_recovered { 0 } else { self.level.load(Ordering::Relaxed) };
        self.level.store((level + 1).min(MAX_LEVEL), Ordering::Relaxed);
        let period = Duration::from_secs(1 << level.min(MAX_LEVEL));
        self.end_epoch();
        let until = now.saturating_add(u64::try_from(period.as_nanos()).unwrap_or(u64::MAX));
        self.ejected_until.store(until, Ordering::Release);
        period
    }

    /// Ends the ejection. Needs the `changes` lock.
    pub(super) fn restore(&self, now: u64) {
        self.failures_in_a_row.store(0, Ordering::Relaxed);
        self.failure_rate.store(0, Ordering::Relaxed);
        self.penalized_until.store(0, Ordering::Relaxed);
        self.estimates.iter().for_each(Estimate::forget);
        self.restored_at.store(now, Ordering::Relaxed);
        self.ejected_until.store(0, Ordering::Release);
    }

    /// Begins the slow-start period.
    pub(super) fn warm_up(&self, now: u64) {
        self.slow_start_since.store(now, Ordering::Relaxed);
    }

    /// Returns the fraction of its share that the node gets, or `None` after slow start.
    pub(super) fn slow_start_factor(&self, now: impl FnOnce() -> u64) -> Option<f64> {
        let since = self.slow_start_since.load(Ordering::Relaxed);
        if since == 0 {
            return None;
        }
        let age = now().saturating_sub(since);
        if age >= self.slow_start {
            self.slow_start_since.store(0, Ordering::Relaxed);
            return None;
        }
        Some((age as f64 / self.slow_start as f64).max(FIRST_SHARE))
    }
}
