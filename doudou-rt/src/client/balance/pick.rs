//! An in-flight request and its outcome.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use doudou_cluster::syntax::redact_url;

use super::context::{Chosen, PickContext};
use super::ejection::Cause;
use super::environment::{Environment, System};
use super::latency::Estimate;
use super::node::{Node, NodeId, PENALTY};

/// Upper limit for the penalty from `Retry-After`.
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(5);
/// The latency that a shed request counts as, in nanoseconds, so that a quick refusal attracts no
/// calls.
const BUSY_LATENCY: u64 = 500_000_000;
/// Consecutive failures that cause an ejection.
const FAILURES_IN_A_ROW: u32 = 5;

/// The outcome of a request, as it affects the node's health.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The node responded.
    Success,
    /// The node responded with a client error.
    Rejected,
    /// A server error, a broken response or a timeout.
    Failed {
        /// The `Retry-After` value of the response.
        retry_after: Option<Duration>,
    },
    /// The connection failed before anything was sent.
    Unreachable,
    /// The node has shed the request. It gets fewer calls of the route, but isn't ejected.
    Busy,
    /// The node has no route for the request. It is avoided for that route only.
    NoRoute,
}

/// A picked node. The request counts as in flight until this is dropped.
///
/// Dropping it without [`finish`](Self::finish) ejects no node. It still raises the latency
/// estimate and may count as a miss, so that a hanging node is noticed when callers cancel.
#[must_use]
pub(crate) struct Pick<E: Environment = System> {
    node: Arc<Node<E>>,
    /// Index of the route's latency estimate.
    route: usize,
    /// The hash of the route, from [`PickRequest::route`](super::PickRequest::route).
    route_hash: u64,
    /// Time of the pick, or 0 if latency is not tracked.
    since: u64,
    /// The node's epoch at the time of the pick.
    epoch: u32,
    /// Whether this request holds the node's trial slot.
    is_trial: bool,
    /// Whether this request is counted in the client's total of in-flight requests.
    is_counted: bool,
    is_finished: bool,
    /// Whether the node should have responded by the time that this is dropped.
    pub(crate) is_expected: bool,
}

impl<E: Environment> Pick<E> {
    /// Creates a pick. The caller must already have counted the request and taken any trial slot.
    pub(super) fn new(
        chosen: &Chosen<'_, E>,
        context: &PickContext<'_, E>,
        since: u64,
        is_counted: bool,
    ) -> Self {
        let node = chosen.node.clone();
        let route = context.route;
        if since != 0 {
            node.estimates[route].in_flight.fetch_add(1, Ordering::Relaxed);
        }
        Self {
            epoch: node.epoch(),
            node,
            route,
            route_hash: context.request.route,
            since,
            is_trial: chosen.is_trial,
            is_counted,
            is_finished: false,
            is_expected: false,
        }
    }

    /// Returns the node's base URL, without a trailing slash.
    pub(crate) fn base_url(&self) -> &Arc<str> {
        &self.node.base_url
    }

    /// Returns the header value that names the node's cluster and service, if they are known.
    pub(crate) fn callee(&self) -> Option<http::HeaderValue> {
        self.node.callee.clone()
    }

    /// Returns the id for [`PickRequest::avoid`](super::PickRequest::avoid).
    pub(crate) fn node(&self) -> NodeId {
        self.node.id
    }

    /// Returns the id that the provider has given the node.
    pub(crate) fn endpoint_id(&self) -> &Arc<str> {
        &self.node.endpoint_id
    }

    /// Returns whether the node is known to lack the route. It is picked only if all nodes do.
    pub(crate) fn lacks_route(&self) -> bool {
        self.node.estimates[self.route].missing.applies(self.route_hash, || self.node.env.now())
    }

    /// Returns whether the node was ejected, removed or made a fallback after this pick.
    pub(crate) fn is_outdated(&self) -> bool {
        self.epoch != self.node.epoch()
    }

    /// Records the outcome and releases the node.
    pub(crate) fn finish(mut self, outcome: Outcome) {
        self.report(outcome);
    }

    /// Records the outcome. The request stays in flight.
    pub(crate) fn report(&mut self, outcome: Outcome) {
        self.is_finished = true;
        self.update_route(outcome);
        match outcome {
            Outcome::Success | Outcome::Rejected => self.succeeded(),
            Outcome::Failed { retry_after } => self.failed(outcome, penalty_for(retry_after)),
            Outcome::Unreachable => self.failed(outcome, PENALTY),
            Outcome::Busy => {
                self.node.estimates[self.route].raise(BUSY_LATENCY, self.node.env.now());
            }
            Outcome::NoRoute => {}
        }
        if std::mem::take(&mut self.is_trial) {
            self.node.end_trial();
        }
    }

    /// Records whether the node has the route, and whether this call of it was a miss.
    fn update_route(&self, outcome: Outcome) {
        let Estimate { tally, missing, .. } = &self.node.estimates[self.route];
        match outcome {
            Outcome::Success | Outcome::Rejected => {
                tally.note_response(outcome == Outcome::Rejected);
                if self.lacks_route()
                    && let Some(shared) = self.node.shared.upgrade()
                {
                    shared.forget_missing(self.route_hash);
                }
            }
            Outcome::NoRoute => missing.set(self.route_hash, self.node.env.now()),
            _ if self.is_outdated() => {}
            _ => tally.note_miss(),
        }
    }

    fn succeeded(&self) {
        let node = &*self.node;
        if self.since != 0 {
            let now = node.env.now();
            node.estimates[self.route].record(now.saturating_sub(self.since), now);
        }
        node.note_success();
        if node.is_ejected()
            && let Some(shared) = node.shared.upgrade()
        {
            shared.restore(node, self.epoch);
        }
    }

    /// Records a failure, and ejects the node if there is a cause. If latency is tracked, the node
    /// is also avoided for `penalty` nanoseconds.
    fn failed(&self, outcome: Outcome, penalty: u64) {
        let node = &*self.node;
        let now = node.env.now();
        if self.since != 0 {
            node.estimates[self.route].raise(now.saturating_sub(self.since), now);
            node.penalize(now.saturating_add(penalty));
        }
        if self.is_outdated() {
            return;
        }
        let in_a_row = node.note_failure();
        let Some(shared) = node.shared.upgrade() else { return };
        if self.is_trial {
            shared.eject(node, self.epoch, Cause::Trial);
        } else if node.is_ejected() {
            // The node was a last resort and is already ejected.
        } else if outcome == Outcome::Unreachable {
            // Eject immediately, since the next connection would fail too.
            shared.eject(node, self.epoch, Cause::Unreachable);
        } else if in_a_row >= FAILURES_IN_A_ROW {
            shared.eject(node, self.epoch, Cause::InARow);
        } else if shared.is_outlier(node, now) {
            shared.eject(node, self.epoch, Cause::Rate);
        }
    }
}

/// Returns the time for which a node is avoided after a failed request, in nanoseconds.
fn penalty_for(retry_after: Option<Duration>) -> u64 {
    let Some(retry_after) = retry_after else { return PENALTY };
    let requested = u64::try_from(retry_after.min(LONGEST_RETRY_AFTER).as_nanos()).unwrap_or(0);
    PENALTY.max(requested)
}

impl<E: Environment> Drop for Pick<E> {
    fn drop(&mut self) {
        if self.is_expected && !self.is_finished && !self.is_outdated() {
            self.node.estimates[self.route].tally.note_miss();
        }
        if self.since != 0 {
            let estimate = &self.node.estimates[self.route];
            estimate.in_flight.fetch_sub(1, Ordering::Relaxed);
            if !self.is_finished {
                let now = self.node.env.now();
                estimate.raise(now.saturating_sub(self.since), now);
            }
        }
        if self.is_trial {
            self.node.end_trial();
        }
        if self.is_counted {
            self.node.total.fetch_sub(1, Ordering::Relaxed);
        }
        self.node.leave();
    }
}

impl<E: Environment> fmt::Debug for Pick<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pick")
            .field("base_url", &redact_url(&self.node.base_url))
            .field("is_trial", &self.is_trial)
            .finish_non_exhaustive()
    }
}
