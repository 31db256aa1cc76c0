//! The endpoints of a service, arranged for lock-free selection.
//!
//! A client has no background task: the first call that sees a new list builds the next snapshot. A
//! restarted node has a new id, so it doesn't inherit the old statistics.

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

use super::context::{Availability, Chosen, PickContext};
use super::environment::Environment;
use super::node::Node;
use super::pool::Pool;
use super::{Balance, NoNode, Shared};
use crate::config::process::published_zone;
use crate::registry::{Endpoint, EndpointState, Endpoints};

/// Weight factor of a suspect node.
const SUSPECT: f64 = 0.1;
/// Nodes found within this time after the first one skip slow start, in nanoseconds. They are
/// probably not new, but only discovered late.
const INITIAL_DISCOVERY: u64 = 10_000_000_000;
/// Fixed-point value of a 100 % probability.
const ALL: u64 = 1 << 32;
/// The ranks of nodes that aren't ready.
const UNREADY: Range<u8> = 2..4;

/// One version of the endpoint list. Only its statistics change.
pub(super) struct Snapshot<E: Environment> {
    /// A receiver that has seen this version of the list, so `has_changed` detects a newer one.
    endpoints: watch::Receiver<Endpoints>,
    /// Whether the provider is gone, so that no newer version can arrive.
    is_final: bool,
    is_known: bool,
    /// Time at which the first node was discovered, or 0.
    since: u64,
    /// Nodes in the client's zone, or all nodes if the zone has none.
    near: Pool<E>,
    /// Nodes in other zones.
    far: Pool<E>,
    /// Fallback nodes with their ranks.
    reserve: Box<[(u8, Arc<Node<E>>)]>,
    /// Number of zones that have nodes.
    zones: f64,
    /// Probability that a request stays in the zone, scaled to [`ALL`].
    stay: AtomicU64,
}

/// A node of a pool.
pub(super) struct Entry<E: Environment> {
    pub(super) node: Arc<Node<E>>,
    /// Relative weight.
    pub(super) weight: f64,
    /// Cost of one in-flight request: the mean weight divided by this node's weight.
    pub(super) request_cost: f64,
}

/// The order in which a full scan prefers nodes. Lower values win, and earlier fields count first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ScanOrder {
    lacks_route: bool,
    was_tried: bool,
    is_ejected: bool,
    rank: u8,
    ejected_until: u64,
    in_flight: u32,
    /// Distance from a random node, which breaks ties.
    distance: usize,
}

/// Returns the fallback tier of an endpoint. Lower ranks are preferred.
///
/// A ready node has rank 0 and an unready one has 2, or one more if its weight is 0. A draining
/// node has rank 4.
fn rank(endpoint: &Endpoint) -> u8 {
    let spare = u8::from(endpoint.weight == 0);
    match endpoint.state {
        EndpointState::Draining => UNREADY.end,
        EndpointState::Unready => UNREADY.start + spare,
        _ => spare,
    }
}

fn weight(endpoint: &Endpoint, balance: Balance) -> f64 {
    let weight = match balance {
        Balance::RoundRobin => 1.0,
        _ => f64::from(endpoint.weight.max(1)),
    };
    if endpoint.state == EndpointState::Suspect { weight * SUSPECT } else { weight }
}

impl<E: Environment> Snapshot<E> {
    /// Creates an empty snapshot.
    pub(super) fn first(mut endpoints: watch::Receiver<Endpoints>) -> Self {
        // Force the first refresh.
        endpoints.mark_changed();
        Self {
            endpoints,
            is_final: false,
            is_known: false,
            since: 0,
            near: Pool::default(),
            far: Pool::default(),
            reserve: Box::default(),
            zones: 1.0,
            stay: AtomicU64::new(ALL),
        }
    }

    /// Builds the next snapshot, keeping the statistics of unchanged nodes.
    pub(super) fn after(before: &Self, shared: &Shared<E>) -> Self {
        let mut endpoints = before.endpoints.clone();
        // Check for closure before reading, so that the last value is not missed.
        let is_final = endpoints.has_changed().is_err();
        let latest = endpoints.borrow_and_update().clone();
        let is_known = latest != Endpoints::Unknown;
        let listed: &[Endpoint] = match &latest {
            Endpoints::Known(listed) => listed,
            Endpoints::Unknown => &[],
        };
        let now = shared.env.now();
        let since = if before.since == 0 && !listed.is_empty() { now } else { before.since };
        let nodes = nodes(before, listed, shared, now);

        // Only the best available tier gets regular traffic.
        let best_rank = listed.iter().map(rank).min().unwrap_or(0);
        let balance = shared.options.balance;
        let configured = if shared.options.follows_config { published_zone() } else { None };
        let zone = configured.as_deref().unwrap_or(&shared.options.zone);
        let in_zone = |endpoint: &Endpoint| !zone.is_empty() && *endpoint.zone == *zone;
        let regular = listed.iter().filter(|endpoint| rank(endpoint) == best_rank);
        let has_near = regular.clone().any(in_zone);
        let zones: HashSet<&str> = regular.map(|endpoint| &*endpoint.zone).collect();

        let mut near = Vec::new();
        let mut far = Vec::new();
        let mut reserve = Vec::new();
        for (endpoint, node) in listed.iter().zip(nodes) {
            if rank(endpoint) != best_rank {
                reserve.push((rank(endpoint), node));
                continue;
            }
            let entry = Entry { node, weight: weight(endpoint, balance), request_cost: 1.0 };
            if !has_near || in_zone(endpoint) { near.push(entry) } else { far.push(entry) }
        }
        Self {
            endpoints,
            is_final,
            is_known,
            since,
            near: Pool::new(near, balance),
            far: Pool::new(far, balance),
            reserve: reserve.into(),
            zones: if has_near { zones.len() as f64 } else { 1.0 },
            stay: AtomicU64::new(ALL),
        }
    }

    pub(super) fn is_known(&self) -> bool {
        self.is_known
    }

    pub(super) fn is_outdated(&self) -> bool {
        // A closed channel may still hold an unseen value.
        self.endpoints.has_changed().unwrap_or(!self.is_final)
    }

    pub(super) fn endpoints(&self) -> &watch::Receiver<Endpoints> {
        &self.endpoints
    }

    /// Returns the regular nodes, without fallbacks.
    pub(super) fn nodes(&self) -> impl Iterator<Item = &Arc<Node<E>>> {
        self.entries().map(|entry| &entry.node)
    }

    /// Returns the regular nodes, and the fallbacks that aren't unready.
    pub(super) fn ready_nodes(&self) -> impl Iterator<Item = &Arc<Node<E>>> {
        self.all().filter(|(rank, _)| !UNREADY.contains(rank)).map(|(_, node)| node)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = &Entry<E>> + Clone {
        self.near.entries().iter().chain(self.far.entries())
    }

    /// Returns all nodes with their ranks. Regular nodes count as rank 0, whatever their state.
    fn all(&self) -> impl Iterator<Item = (u8, &Arc<Node<E>>)> {
        let reserve = self.reserve.iter().map(|(rank, node)| (*rank, node));
        self.nodes().map(|node| (0, node)).chain(reserve)
    }

    /// Recomputes the share of requests that stay in the zone.
    ///
    /// Assumes that clients are spread evenly over the zones. A zone with less than average
    /// capacity sends the excess to the other zones.
    pub(super) fn weigh(&self, now: u64) {
        let near = self.near.weigh(now);
        let all = near + self.far.weigh(now);
        let stays = if near >= all { 1.0 } else { (near * self.zones / all).min(1.0) };
        self.stay.store((stays * ALL as f64) as u64, Ordering::Relaxed);
    }

    /// Picks a zone, then a node.
    pub(super) fn choose(&self, context: &PickContext<'_, E>) -> Result<Chosen<'_, E>, NoNode> {
        if !self.far.entries().is_empty()
            && let Some(trial) = self.near.revive(context).or_else(|| self.far.revive(context))
        {
            return Ok(trial);
        }
        let stay = self.stay.load(Ordering::Relaxed);
        let (pool, portion) = if stay == ALL {
            (&self.near, 1.0)
        } else if context.draw() >> 32 < stay {
            (&self.near, stay as f64 / ALL as f64)
        } else {
            (&self.far, (ALL - stay) as f64 / ALL as f64)
        };
        match pool.choose(context, portion) {
            Some(chosen) => Ok(chosen),
            None => self.scan(context),
        }
    }

    /// Scans all nodes after sampling found none available.
    ///
    /// Draining and ejected nodes are preferred over nodes that this request has already tried.
    /// Nodes that lack the route are picked last.
    #[cold]
    fn scan(&self, context: &PickContext<'_, E>) -> Result<Chosen<'_, E>, NoNode> {
        let count = self.all().count();
        if count == 0 {
            return Err(NoNode::None);
        }

        let start = (context.random() % count as u64) as usize;
        let mut best: Option<(ScanOrder, &Arc<Node<E>>)> = None;
        for (index, (rank, node)) in self.all().enumerate() {
            let is_eligible = context.request.is_desperate || !UNREADY.contains(&rank);
            if !is_eligible || !context.has_capacity(node) {
                continue;
            }
            let ejected_until = node.ejected_until();
            let order = ScanOrder {
                lacks_route: context.lacks_route(node),
                was_tried: context.avoids(node),
                is_ejected: ejected_until != 0,
                rank,
                ejected_until,
                in_flight: node.in_flight(),
                distance: (index + count - start) % count,
            };
            if best.as_ref().is_none_or(|(best_order, _)| order < *best_order) {
                best = Some((order, node));
            }
        }

        let Some((_, node)) = best else { return Err(NoNode::Busy) };
        let is_trial = match context.health(node) {
            Availability::Trial { ejected_until } => node.begin_trial(ejected_until),
            _ => false,
        };
        Ok(Chosen { node, is_trial })
    }
}

/// Maps endpoints to nodes, reusing existing ones.
fn nodes<E: Environment>(
    before: &Snapshot<E>,
    listed: &[Endpoint],
    shared: &Shared<E>,
    now: u64,
) -> Vec<Arc<Node<E>>> {
    let known: HashMap<_, _> = before
        .all()
        .map(|(rank, node)| ((&*node.endpoint_id, &*node.base_url), (rank, node)))
        .collect();
    let uses_slow_start = before.since != 0 && now.saturating_sub(before.since) > INITIAL_DISCOVERY;

    let mut nodes = Vec::with_capacity(listed.len());
    for endpoint in listed {
        if let Some(&(old_rank, node)) = known.get(&(&*endpoint.id, &*endpoint.base_url)) {
            // A node that was unready has had no regular traffic, so it starts like a new one.
            if uses_slow_start && UNREADY.contains(&old_rank) {
                node.warm_up(now);
            }
            nodes.push(node.clone());
        } else {
            let node = Node::new(endpoint, shared);
            if uses_slow_start {
                node.warm_up(now);
            }
            nodes.push(Arc::new(node));
        }
    }
    nodes
}
