//! Per-request state for picking a node.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use doudou_cluster::hash::mix;

use super::environment::Environment;
use super::node::Node;
use super::{PickRequest, Shared};

/// The context of one pick. Reads the clock lazily and at most once.
pub(super) struct PickContext<'a, E: Environment> {
    pub(super) request: &'a PickRequest<'a>,
    shared: &'a Shared<E>,
    now: Cell<u64>,
    /// The mixed hash of the request's key.
    key: u64,
    /// Index of the route's latency estimates.
    pub(super) route: usize,
    /// Whether the strategy has chosen a slow node for one of its rare probes.
    pub(super) is_probe: Cell<bool>,
}

/// The availability of a node for a request.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Availability {
    Ready,
    /// The node is in slow start and gets this fraction of its share of requests.
    SlowStart(f64),
    /// The ejection has expired and a trial request is due.
    Trial {
        ejected_until: u64,
    },
    /// The node is ejected, is at its concurrency limit, lacks the route, or was already tried for
    /// this request.
    Unavailable,
}

/// A selected node.
pub(super) struct Chosen<'a, E: Environment> {
    pub(super) node: &'a Arc<Node<E>>,
    /// Whether this request holds the node's trial slot.
    pub(super) is_trial: bool,
}

impl<'a, E: Environment> PickContext<'a, E> {
    pub(super) fn new(request: &'a PickRequest<'a>, shared: &'a Shared<E>) -> Self {
        let key = request.key.map_or(0, mix);
        let now = request.now.map_or(0, |now| shared.env.at(now));
        Self {
            request,
            shared,
            now: Cell::new(now),
            key,
            is_probe: Cell::new(false),
            route: shared.routes.index(request.route),
        }
    }

    pub(super) fn now(&self) -> u64 {
        if self.now.get() == 0 {
            self.now.set(self.shared.env.now());
        }
        self.now.get()
    }

    pub(super) fn random(&self) -> u64 {
        self.shared.env.random()
    }

    /// Returns the hashed key, or a random value for a request without a key.
    pub(super) fn key(&self) -> u64 {
        if self.request.key.is_some() { self.key } else { self.random() }
    }

    /// Returns a second hash of the key, or a random value for a request without a key.
    pub(super) fn draw(&self) -> u64 {
        if self.request.key.is_some() { mix(self.key) } else { self.random() }
    }

    /// Returns the client's in-flight requests, or 0 if they are not tracked.
    pub(super) fn total(&self) -> u64 {
        self.shared.total.load(Ordering::Relaxed)
    }

    pub(super) fn avoids(&self, node: &Node<E>) -> bool {
        self.request.avoid.contains(&node.id)
    }

    pub(super) fn lacks_route(&self, node: &Node<E>) -> bool {
        node.estimates[self.route].missing.applies(self.request.route, || self.now())
    }

    pub(super) fn has_capacity(&self, node: &Node<E>) -> bool {
        self.shared.options.node_limit.is_none_or(|limit| node.in_flight() < limit)
    }

    pub(super) fn availability(&self, node: &Node<E>) -> Availability {
        if self.avoids(node) || self.lacks_route(node) || !self.has_capacity(node) {
            return Availability::Unavailable;
        }
        self.health(node)
    }

    pub(super) fn health(&self, node: &Node<E>) -> Availability {
        let ejected_until = node.ejected_until();
        if ejected_until != 0 {
            let is_due = !node.is_on_trial() && self.now() >= ejected_until;
            return if is_due {
                Availability::Trial { ejected_until }
            } else {
                Availability::Unavailable
            };
        }
        node.slow_start_factor(|| self.now()).map_or(Availability::Ready, Availability::SlowStart)
    }
}

/// Maps random bits to the range `0.0..1.0`.
pub(super) fn unit(random: u64) -> f64 {
    (random >> 11) as f64 / (1_u64 << 53) as f64
}
