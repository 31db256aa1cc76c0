//! Chooses a node of a service for each request.

mod bench;
mod context;
mod diversion;
mod ejection;
mod environment;
mod latency;
mod missing_route;
mod node;
mod p2c;
mod pick;
mod pool;
mod ring;
mod round_robin;
mod snapshot;

use std::fmt;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use tokio::sync::watch;

use crate::registry::{EndpointState, Endpoints};
pub use bench::Balanced;
use context::PickContext;
use environment::{Environment, System};
use latency::Routes;
pub(crate) use missing_route::Coverage;
pub(crate) use node::NodeId;
pub(crate) use pick::{Outcome, Pick};
use snapshot::Snapshot;

/// The load-balancing strategy of a client.
///
/// ```
/// use doudou_rt::client::{Balance, Client};
/// use doudou_rt::registry::StaticList;
///
/// // The second node is a canary, which gets one call in 21.
/// let nodes = StaticList::new(["http://localhost:6060;weight=20", "http://localhost:6061"])?;
/// let users = Client::builder("Usersvc").discover(nodes);
/// assert!(users.balance(Balance::WeightedRoundRobin).build().is_ok());
/// # Ok::<(), doudou_rt::registry::ListError>(())
/// ```
///
/// With every strategy, a node that the gossip cluster suspects gets a tenth of its share, and new
/// nodes have a [slow start](super::ClientBuilder::slow_start). Some nodes get calls only if no
/// other is available: first those with weight 0, then unready ones, and then draining ones.
///
/// `LeastLatency` compares nodes per method, for up to 64 methods; further ones share their
/// statistics. It avoids a node for 250 ms after a failure, or for its `Retry-After` up to 5 s. A
/// fast error, even a 4xx response, doesn't raise a node's share. A node that looks slow gets a
/// probe after at most 2 s and eight skipped turns, and one fast response restores its share.
///
/// # Canary releases
///
/// If the old nodes have the weight 20 and a new node has the weight 1, `LeastLatency` gives the
/// new node at most about one call in 21, unless the old nodes fail or are twenty times as slow.
/// `WeightedRoundRobin` gives it exactly that share. A client can't route by version or by a
/// request header.
///
/// # Circuit breaker
///
/// Every strategy has the breaker. You can't disable it or change its thresholds.
///
/// A node is ejected after a failed connection, after five failures in a row, or when it fails much
/// more often than the others. The ejection lasts 1 s and doubles up to 32 s. One trial call then
/// decides whether the node is used again. At most half of the nodes are ejected. A response with
/// `x-overloaded` doesn't count, because the other nodes would then get that node's load too.
///
/// Failures are also counted per method, including shed calls, timeouts and cancelled calls. If a
/// node has five more recent failures of a method than another node, it keeps only about one in 32
/// of its usual calls of that method, until one succeeds. A call that hangs counts only when it
/// times out or is cancelled; until then, only `LeastLatency` avoids its node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[non_exhaustive]
pub enum Balance {
    /// Samples two nodes by weight and picks the one with the lower latency and load. Latency is
    /// compared per method. A node is avoided briefly after a failure, and a slow one is probed. A
    /// node with a twentieth of another's weight takes its calls only if it is twenty times as fast.
    #[default]
    LeastLatency,
    /// Uses the nodes in turn, ignoring weights.
    RoundRobin,
    /// Uses the nodes in turn, in proportion to their weights and evenly interleaved.
    WeightedRoundRobin,
    /// Sends calls with the same key to the same node unless it is overloaded. When a node
    /// joins or leaves, only its own keys move.
    ///
    /// Calls also go to another node if their node keeps failing them.
    ConsistentHash,
}

/// Balancer settings.
#[derive(Debug, Clone, Default)]
pub(crate) struct BalanceOptions {
    pub(crate) balance: Balance,
    /// The client's zone, whose nodes are preferred. Empty disables the preference.
    pub(crate) zone: Arc<str>,
    /// Whether `Config::prefer_zone` replaces `zone`, once a node of this process has started.
    pub(crate) follows_config: bool,
    /// Maximum in-flight requests of the client.
    pub(crate) limit: Option<u32>,
    /// Maximum in-flight requests per node.
    pub(crate) node_limit: Option<u32>,
    /// Time for a new or restored node to reach its full share. Default: 10 s.
    pub(crate) slow_start: Option<Duration>,
}

impl BalanceOptions {
    fn slow_start_nanos(&self) -> u64 {
        let time = self.slow_start.unwrap_or(Duration::from_secs(10));
        u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
    }
}

/// The inputs for picking a node.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct PickRequest<'a> {
    /// The key for [`Balance::ConsistentHash`].
    pub(crate) key: Option<u64>,
    /// A hash that identifies the service method.
    pub(crate) route: u64,
    /// Whether the request backs up an overdue one. It may then exceed the client's limit.
    pub(crate) is_backup: bool,
    /// Whether an attempt has failed, so that an unready node is better than a tried one.
    pub(crate) is_desperate: bool,
    /// Nodes already tried for this request. They are used only as a last resort.
    pub(crate) avoid: &'a [NodeId],
    /// The current time, if the caller has it. Reading the clock is a large part of a pick's cost.
    pub(crate) now: Option<Instant>,
}

/// The reason no node was picked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NoNode {
    /// The endpoint list is empty or not yet known.
    None,
    /// The limits of the client or of all nodes are reached.
    Busy,
}

/// The load balancer of one service. Clones share their state.
pub(crate) struct Balancer<E: Environment = System>(Arc<Shared<E>>);

struct Shared<E: Environment> {
    snapshot: ArcSwap<Snapshot<E>>,
    options: BalanceOptions,
    env: E,
    routes: Routes,
    /// In-flight requests. Tracked only with a client limit or consistent hashing.
    total: Arc<AtomicU64>,
    /// Number of further nodes that may be ejected.
    ejection_budget: AtomicUsize,
    /// Earliest time for the next outlier comparison.
    compare_at: AtomicU64,
    /// Serializes ejections, restorations and snapshot rebuilds.
    changes: Mutex<()>,
    /// Back reference that is given to new nodes.
    this: Weak<Self>,
}

impl Balancer {
    /// Creates a balancer that follows a provider's endpoints.
    pub(crate) fn new(endpoints: watch::Receiver<Endpoints>, options: BalanceOptions) -> Self {
        Self::within(endpoints, options, System::default())
    }
}

impl<E: Environment> Balancer<E> {
    fn within(endpoints: watch::Receiver<Endpoints>, options: BalanceOptions, env: E) -> Self {
        let shared = Arc::new_cyclic(|this| Shared {
            snapshot: ArcSwap::from_pointee(Snapshot::first(endpoints)),
            options,
            env,
            routes: Routes::new(),
            total: Arc::default(),
            ejection_budget: AtomicUsize::new(0),
            compare_at: AtomicU64::new(0),
            changes: Mutex::new(()),
            this: this.clone(),
        });
        shared.refresh();
        Self(shared)
    }

    /// Waits for the provider's first result. Cancel safe.
    pub(crate) async fn known(&self) {
        let mut endpoints = {
            let snapshot = self.0.snapshot.load();
            if snapshot.is_known() {
                return;
            }
            snapshot.endpoints().clone()
        };
        // Stop waiting if the provider is dropped.
        let _ = endpoints.wait_for(|endpoints| *endpoints != Endpoints::Unknown).await;
    }

    /// Waits until the provider drops a node that wasn't draining, as it does with a dead one.
    pub(crate) fn loss_of(&self, endpoint_id: Arc<str>) -> impl Future<Output = ()> + use<E> {
        let mut changes = self.0.snapshot.load().endpoints().clone();
        async move {
            let mut was_draining = false;
            let is_gone = |endpoints: &Endpoints| {
                let Endpoints::Known(listed) = endpoints else { return true };
                let Some(endpoint) = listed.iter().find(|endpoint| endpoint.id == endpoint_id)
                else {
                    return true;
                };
                was_draining = endpoint.state == EndpointState::Draining;
                false
            };
            let is_removed = changes.wait_for(is_gone).await.is_ok();
            // Neither case is a loss: a dropped provider says nothing about the node, and a node
            // that was draining still finishes its requests.
            if !is_removed || was_draining {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Returns the total and the ejected number of nodes.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let snapshot = self.0.snapshot.load();
        let ejected = snapshot.nodes().filter(|node| node.is_ejected()).count();
        (snapshot.nodes().count(), ejected)
    }

    /// Returns whether a node can be called without TLS.
    pub(crate) fn has_plain_node(&self) -> bool {
        self.0.snapshot.load().nodes().any(|node| node.base_url.starts_with("http:"))
    }

    /// Returns whether in-flight requests are limited, in total or per node.
    pub(crate) fn has_limit(&self) -> bool {
        self.0.options.limit.is_some() || self.0.options.node_limit.is_some()
    }

    /// Picks a node without waiting.
    ///
    /// # Errors
    ///
    /// Fails if no node is known or a concurrency limit is reached.
    pub(crate) fn pick(&self, request: &PickRequest<'_>) -> Result<Pick<E>, NoNode> {
        let shared = &*self.0;
        let mut snapshot = shared.snapshot.load();
        if snapshot.is_outdated() {
            shared.refresh();
            snapshot = shared.snapshot.load();
        }
        let is_counted = shared.enter(request.is_backup)?;
        let picked = shared.pick(&snapshot, request, is_counted);
        if picked.is_err() && is_counted {
            shared.total.fetch_sub(1, Ordering::Relaxed);
        }
        picked
    }
}

impl<E: Environment> Shared<E> {
    /// Counts an in-flight request if tracking is needed. Returns whether it was counted.
    fn enter(&self, is_backup: bool) -> Result<bool, NoNode> {
        let limit = self.options.limit.map_or(u64::MAX, u64::from);
        if limit == u64::MAX && self.options.balance != Balance::ConsistentHash {
            return Ok(false);
        }
        if self.total.fetch_add(1, Ordering::Relaxed) >= limit && !is_backup {
            self.total.fetch_sub(1, Ordering::Relaxed);
            return Err(NoNode::Busy);
        }
        Ok(true)
    }

    fn pick(
        &self,
        snapshot: &Snapshot<E>,
        request: &PickRequest<'_>,
        is_counted: bool,
    ) -> Result<Pick<E>, NoNode> {
        /// Maximum picks per request. Another thread may take the picked node's last free slot.
        const ATTEMPTS: usize = 4;
        let context = PickContext::new(request, self);
        for _ in 0..ATTEMPTS {
            let preferred = snapshot.choose(&context)?;
            let chosen = diversion::divert(preferred, snapshot, &context);
            if chosen.node.enter(self.options.node_limit) {
                let tracks_latency = self.options.balance == Balance::LeastLatency;
                let since = if tracks_latency { context.now() } else { 0 };
                return Ok(Pick::new(&chosen, &context, since, is_counted));
            }
            if chosen.is_trial {
                chosen.node.end_trial();
            }
        }
        Err(NoNode::Busy)
    }
}

impl<E: Environment> Clone for Balancer<E> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<E: Environment> fmt::Debug for Balancer<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = self.0.snapshot.load().nodes().count();
        f.debug_struct("Balancer")
            .field("options", &self.0.options)
            .field("nodes", &nodes)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
