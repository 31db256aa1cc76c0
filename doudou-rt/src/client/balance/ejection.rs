//! Outlier ejection: a circuit breaker per node.
//!
//! When an ejection expires, one trial request at a time is allowed until one succeeds. At most
//! half of the nodes are ejected: widespread failures usually have another cause, and the remaining
//! nodes would be overloaded.

use std::collections::HashSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard, PoisonError};

use doudou_cluster::syntax::redact_url;

use super::Shared;
use super::environment::Environment;
use super::node::Node;
use super::snapshot::Snapshot;

/// A node is an outlier if its failure rate exceeds the others' mean by this much.
const OUTLIER: f64 = 0.25;
/// Pause after a comparison that found no outlier, in nanoseconds.
const COMPARISON_PAUSE: u64 = 100_000_000;

/// The reason for an ejection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    InARow,
    Unreachable,
    Rate,
    Trial,
}

impl Cause {
    fn as_str(self) -> &'static str {
        match self {
            Self::InARow => "it failed five times in a row",
            Self::Unreachable => "the connection failed",
            Self::Rate => "it fails more often than the others",
            Self::Trial => "the trial request failed",
        }
    }
}

impl<E: Environment> Shared<E> {
    /// Rebuilds the snapshot. While one thread does so, others use the old one unless it is empty.
    #[cold]
    pub(super) fn refresh(&self) {
        let _guard = match self.changes.try_lock() {
            Ok(guard) => guard,
            Err(_) if self.snapshot.load().nodes().next().is_some() => return,
            Err(_) => self.lock_changes(),
        };
        let before = self.snapshot.load();
        if !before.is_outdated() {
            return;
        }

        let after = Snapshot::after(&before, self);
        // Pending requests to a node that was removed or became a fallback must not eject it.
        let kept: HashSet<_> = after.nodes().map(|node| node.id).collect();
        for node in before.nodes() {
            if !kept.contains(&node.id) {
                node.end_epoch();
            }
        }
        self.enforce_budget(&after);
        self.recount(&after);
        self.snapshot.store(Arc::new(after));
    }

    /// Ejects a node, unless the budget is spent or the node was already ejected after `epoch`.
    pub(super) fn eject(&self, node: &Node<E>, epoch: u32, cause: Cause) {
        // A failed trial extends an ejection, which needs no budget.
        if cause != Cause::Trial && self.ejection_budget.load(Ordering::Relaxed) == 0 {
            return;
        }
        let _guard = self.lock_changes();
        let snapshot = self.snapshot.load();
        if node.epoch() != epoch || !snapshot.nodes().any(|other| other.id == node.id) {
            return;
        }
        if !node.is_ejected() && ejection_budget(&snapshot) == 0 {
            return;
        }
        let period = node.eject(self.env.now());
        self.recount(&snapshot);
        let node = redact_url(&node.base_url);
        let seconds = period.as_secs();
        if cause == Cause::Trial {
            tracing::info!(%node, seconds, "extended an ejection: {}", cause.as_str());
        } else {
            tracing::warn!(%node, seconds, "ejected a node: {}", cause.as_str());
        }
    }

    /// Restores an ejected node after a success in `epoch`.
    pub(super) fn restore(&self, node: &Node<E>, epoch: u32) {
        let _guard = self.lock_changes();
        if node.epoch() != epoch || !node.is_ejected() {
            return;
        }
        let now = self.env.now();
        let snapshot = self.snapshot.load();
        node.warm_up(now);
        node.restore(now);
        self.recount(&snapshot);
        let node = redact_url(&node.base_url);
        tracing::info!(%node, "restored an ejected node");
    }

    /// Returns whether a node's failure rate is well above that of the others.
    pub(super) fn is_outlier(&self, node: &Node<E>, now: u64) -> bool {
        let rate = node.failure_rate();
        if rate < OUTLIER
            || self.ejection_budget.load(Ordering::Relaxed) == 0
            || now < self.compare_at.load(Ordering::Relaxed)
        {
            return false;
        }
        let mut count = 0_u32;
        let mut sum = 0.0;
        for other in self.snapshot.load().nodes() {
            if other.id != node.id && !other.is_ejected() {
                count += 1;
                sum += other.failure_rate();
            }
        }
        let is_outlier = count > 0 && rate >= sum / f64::from(count) + OUTLIER;
        if !is_outlier {
            self.compare_at.store(now.saturating_add(COMPARISON_PAUSE), Ordering::Relaxed);
        }
        is_outlier
    }

    /// Restores nodes, earliest expiry first, until at most half are ejected.
    fn enforce_budget(&self, snapshot: &Snapshot<E>) {
        let mut ejected: Vec<&Node<E>> =
            snapshot.nodes().map(|node| &**node).filter(|node| node.is_ejected()).collect();
        let allowed = snapshot.nodes().count() / 2;
        if ejected.len() <= allowed {
            return;
        }
        ejected.sort_by_key(|node| node.ejected_until());
        let now = self.env.now();
        for node in &ejected[..ejected.len() - allowed] {
            node.restore(now);
        }
    }

    /// Updates the zone weights and the ejection budget.
    fn recount(&self, snapshot: &Snapshot<E>) {
        snapshot.weigh(self.env.now());
        self.ejection_budget.store(ejection_budget(snapshot), Ordering::Relaxed);
    }

    fn lock_changes(&self) -> MutexGuard<'_, ()> {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the number of further nodes that may be ejected.
fn ejection_budget<E: Environment>(snapshot: &Snapshot<E>) -> usize {
    let mut total = 0_usize;
    let mut ejected = 0_usize;
    for node in snapshot.nodes() {
        total += 1;
        ejected += usize::from(node.is_ejected());
    }
    (total / 2).saturating_sub(ejected)
}
