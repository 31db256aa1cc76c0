//! A node's view of the cluster, and the handle of a running node.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use doudou_cluster::node::{self, Node, NodeConfig, RunningNode};
use doudou_cluster::{Discover, Endpoints, Event, Members, Record};
use tokio::sync::{broadcast, watch};

use super::{About, JoinError, Ports, describe, node_config};
use crate::config::process::USES_CLUSTER;
use crate::config::{Config, Mode};

/// A node's view of its cluster. Clones share the same state.
///
/// It can be read and passed to clients before the node starts. Their calls wait for the node.
///
/// # The address of a node
///
/// A node advertises `GDD_MEM_HOST`, or else `GDD_HOST` if that is a single address. With neither,
/// it prefers its local addresses in this order, within `GDD_MEM_CIDRS_ALLOWED`:
///
/// - An address that is listed as a seed.
/// - The address that leads to a peer on another machine.
/// - The address that leads to a seed. A standalone server uses `GDD_ETCD_ENDPOINTS` as its seeds.
/// - The address of the default route, or else of any interface.
///
/// The node checks this every second, so it follows a network that comes up late or changes.
///
/// A node can't use a link-local `GDD_HOST`, and warns of a link-local `GDD_MEM_HOST`. A node that
/// starts with an IPv4 address gossips over IPv4 only. To use IPv6 on machines that have both, list
/// IPv6 addresses in `GDD_MEM_SEED` on every node, including the first.
///
/// A name in `GDD_MEM_HOST` is resolved every minute, or every 3 s while it does not point to this
/// machine. While the name does not exist, the node advertises its address instead. Gossip also
/// uses that address if the name points to loopback, as a machine's own name does on Debian.
///
/// Behind NAT, the node can't know its outside address, so set `GDD_MEM_HOST`. The ports of
/// `GDD_PUBLISHED_PORTS` apply to gossip, to clients and to the records in etcd.
///
/// # The gossip port
///
/// Gossip uses the same port number for UDP and TCP.
///
/// A seed without a port means port 56199. Without `GDD_MEM_PORT`, a node takes that port if one of
/// its seeds uses it, or if it has no seeds and no setting names a loopback address. Otherwise, or
/// if the port is in use, it takes a free one. It also moves to a free port when `doudou seed`, or another node
/// with `GDD_MEM_PORT=56199`, starts on the same machine. Any local process can request that move;
/// set `GDD_MEM_PORT` to keep the port fixed.
#[derive(Clone, Default)]
#[doc(alias("service discovery"))]
pub struct Registry(pub(crate) node::Registry);

impl Registry {
    /// Creates an empty view for a node that has not started.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Joins a cluster as a client-only node. Uses the `GDD_MEM_*` settings regardless of
    /// `GDD_MODE`, and listens on `GDD_HOST` if that is an IP address. Without it, a debug build in
    /// development listens on loopback.
    ///
    /// Seeds need not be up yet. They are retried until one responds.
    ///
    /// ```no_run
    /// # async fn run() -> Result<(), Box<dyn std::error::Error>> {
    /// use doudou_rt::{Config, registry::Registry};
    ///
    /// let membership = Registry::join(&Config::from_env()?).await?;
    /// let registry = membership.registry().clone();
    /// // … give it to clients …
    /// membership.leave().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// Fails if the settings are invalid or the gossip port cannot be bound.
    pub async fn join(config: &Config) -> Result<Membership, JoinError> {
        USES_CLUSTER.store(true, Relaxed);
        let ip = if config.is_local_only() {
            Some(Ipv4Addr::LOCALHOST.into())
        } else {
            config.host.parse().ok()
        };
        let mut node = node_config(&Config { mode: Mode::Micro, ..config.clone() }, ip)?;
        // With port 0, the node chooses its port only when it binds.
        let gossip = if config.mem_port == 0 { None } else { Some(config.mem_port) };
        let ports = Ports { gossip, ..Ports::default() }.published(config)?;
        node.published_port = ports.gossip;
        let record = describe(config, &node, &[], ports, About::default());
        config.publish_zone();
        Ok(Membership::start(Node::bind(node, record).await?, Self::new()))
    }

    /// Returns the current members.
    ///
    /// `active()` of the result lists the nodes that are alive or suspect. On a member's `record`,
    /// `serves("Usersvc")` checks its service, and `base_url(member.address)` returns its URL.
    pub fn members(&self) -> Arc<Members> {
        self.0.members()
    }

    /// Returns a receiver for the current members and every later change.
    pub fn watch_members(&self) -> watch::Receiver<Arc<Members>> {
        self.0.watch_members()
    }

    /// Subscribes to future events. A subscriber that falls more than 256 events behind gets a
    /// `Lagged` error and should read [`members`](Self::members) again.
    pub fn subscribe(&self) -> broadcast::Receiver<Event> {
        self.0.subscribe()
    }

    /// Returns the last 256 events, oldest first.
    pub fn recent_events(&self) -> Vec<Event> {
        self.0.recent_events()
    }

    /// Publishes a standalone node as the only member, so that clients find its services.
    pub(crate) fn stand_alone(&self, node: &NodeConfig, record: Record) {
        self.0.stand_alone(node.clone(), record);
    }

    #[cfg(test)]
    pub(crate) fn publish(&self, members: Arc<Members>, events: impl IntoIterator<Item = Event>) {
        self.0.publish(members, events);
    }
}

impl Discover for Registry {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(service)
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A running cluster node.
///
/// Dropping it stops the node without notice, so peers declare it dead. Call [`leave`](Self::leave)
/// to depart gracefully.
pub struct Membership {
    registry: Registry,
    node: RunningNode,
}

impl Membership {
    pub(crate) fn start(node: Node, registry: Registry) -> Self {
        Self { node: node.start(registry.0.clone()), registry }
    }

    /// Returns the node's view of the cluster.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Returns the local gossip address, for UDP and TCP.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.node.local_addr()
    }

    /// Waits, without a timeout, until the cluster has a second active member.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect.
    pub async fn joined(&self) {
        self.node.joined().await;
    }

    /// Announces the departure and stops the node. Takes up to a second.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future stops the node immediately. Some peers may not have been notified.
    pub async fn leave(self) {
        self.node.leave().await;
    }

    /// See [`RunningNode::drain`].
    pub(crate) async fn drain(&self) -> Duration {
        self.node.drain().await
    }
}

impl fmt::Debug for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Membership")
            .field("registry", &self.registry)
            .field("local", &self.local_addr())
            .finish_non_exhaustive()
    }
}
