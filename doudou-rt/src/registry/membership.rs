//! A node's view of the cluster, and the handle of a running node.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use doudou_cluster::node::{self, Node, NodeConfig, RunningNode};
use doudou_cluster::{Discover, Endpoints, Event, Member, Members, Record};
use tokio::sync::{broadcast, watch};

use super::{About, JoinError, describe, node_config};
use crate::config::Config;

/// A node's view of its cluster; clones are the same view.
///
/// It can be asked, and given to clients, before the node has started: the clients wait.
#[derive(Clone, Default)]
pub struct Registry(pub(crate) node::Registry);

impl Registry {
    /// The view of a node that hasn't started.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Joins a cluster without serving anything: for programs that only call. The settings are
    /// those of `GDD_MEM_*`, whatever `GDD_MODE` is; the node listens for others where `GDD_HOST`
    /// is, if it is an address.
    ///
    /// No seed needs to be there: they are tried until one is.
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
    /// Wrong settings, or a port that can't be listened on.
    pub async fn join(config: &Config) -> Result<Membership, JoinError> {
        let node = node_config(config, config.host.parse().ok())?;
        let record = describe(config, &node, &[], 0, None, About::default());
        Ok(Membership::start(Node::bind(node, record).await?, Self::new()))
    }

    /// The members as the node knows them now.
    pub fn members(&self) -> Arc<Members> {
        self.0.members()
    }

    /// The members as they are now, and from then on whenever something changes.
    pub fn watch_members(&self) -> watch::Receiver<Arc<Members>> {
        self.0.watch_members()
    }

    /// What happens from now on. A subscriber that is 256 events late misses the oldest, is told
    /// so, and should look at [`members`](Self::members).
    pub fn subscribe(&self) -> broadcast::Receiver<Event> {
        self.0.subscribe()
    }

    /// The last 256 events, the oldest first.
    pub fn recent_events(&self) -> Vec<Event> {
        self.0.recent_events()
    }

    /// Publishes a standalone node as the only member, so that clients find its services.
    pub(crate) fn stand_alone(&self, node: &NodeConfig, record: Record) {
        let this = node.settings.name.clone();
        let address = SocketAddr::new(node.fallback, record.port);
        let all = vec![Member::new(&this, address, SystemTime::now(), record)];
        self.publish(Arc::new(Members { all, this }), []);
    }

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

/// A node that takes part in its cluster.
///
/// Dropping it ends it without a word: the others take it for dead. [`leave`](Self::leave) tells
/// them.
pub struct Membership {
    registry: Registry,
    node: RunningNode,
}

impl Membership {
    pub(crate) fn start(node: Node, registry: Registry) -> Self {
        Self { node: node.start(registry.0.clone()), registry }
    }

    /// What the node knows of its cluster.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Where the node listens for others, over UDP and TCP.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.node.local_addr()
    }

    /// Waits until another node is a member as well. Without one it waits for ever.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect.
    pub async fn joined(&self) {
        self.node.joined().await;
    }

    /// Tells the others that the node ends, and ends it: within a second.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the node at once; it may have told some of the others.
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
