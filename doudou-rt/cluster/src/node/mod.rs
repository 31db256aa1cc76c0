//! A node on the network: its sockets, its task, its start and its leave.

mod actor;
mod address;
mod config;
mod door;
mod frame;
mod load;
mod log;
mod metrics;
mod outbox;
mod registry;
mod seen;
mod snapshot;
mod sockets;
#[cfg(test)]
#[cfg(feature = "test-util")]
mod tests;

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use actor::Command;
pub use config::{Advertised, NodeConfig};
use door::Door;
pub use metrics::ClusterMetrics;
pub use registry::Registry;
use seen::Seen;
pub use sockets::{Sockets, System};
use tokio::sync::{Mutex, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::Record;

/// What the cluster logs under.
pub const TARGET: &str = "doudou_rt::registry";

/// How many commands may wait for a node.
const COMMANDS: usize = 8;

/// How long a node that has failed rests before it begins anew.
const REST: Duration = Duration::from_secs(1);

/// An error from starting a node.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The gossip port could not be bound.
    #[error("couldn't listen on {address}")]
    Bind {
        /// The requested address.
        address: SocketAddr,
        /// The operating system error.
        source: io::Error,
    },
    /// The node's name, address or record is invalid.
    #[error("{0}")]
    Node(String),
    /// The random number generator could not be seeded.
    #[error("the system's random number generator is unavailable")]
    Random,
    /// The metrics could not be created.
    #[error(transparent)]
    Metrics(#[from] prometheus::Error),
}

/// A node that listens, and hasn't said a word yet.
pub struct Node<S: Sockets = System> {
    config: NodeConfig,
    record: Record,
    sockets: S,
    udp: Arc<S::Udp>,
    listener: S::Listener,
    local: SocketAddr,
    /// Datagrams go out of a socket of IPv6.
    is_wide: bool,
    door: Arc<Door>,
    seen: Arc<Seen>,
    /// Where its time begins.
    born: Instant,
}

impl<S: Sockets> fmt::Debug for Node<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("local", &self.local).finish_non_exhaustive()
    }
}

impl Node {
    /// A node that listens as planned, with what it will say of itself.
    ///
    /// # Errors
    ///
    /// The port is taken, or what it will say can't be said.
    pub async fn bind(config: NodeConfig, record: Record) -> Result<Self, StartError> {
        Self::bind_to(config, record, System::default()).await
    }
}

impl<S: Sockets> Node<S> {
    async fn bind_to(config: NodeConfig, record: Record, sockets: S) -> Result<Self, StartError> {
        let address = SocketAddr::new(config.ip, config.port);
        let failed = |source| StartError::Bind { address, source };
        let (udp, listener) = sockets.bind(config.ip, config.port).await.map_err(failed)?;
        let local = S::local_addr(&udp).map_err(failed)?;
        let timing = &config.settings.timing;
        let door = Arc::new(Door::new(config.settings.allowed.clone(), timing.tcp_timeout));
        let node = Self {
            seen: Arc::new(Seen::new(door.clone())?),
            is_wide: local.is_ipv6(),
            udp: Arc::new(udp),
            born: Instant::now(),
            config,
            record,
            sockets,
            listener,
            local,
            door,
        };
        // Whether the core takes the record shows here, where somebody hears of it.
        let fallback = SocketAddr::new(node.config.fallback, local.port());
        actor::core(&node, node.record.clone(), fallback)?;
        Ok(node)
    }

    /// What the node will have counted, for Prometheus, with what it tells `registry`.
    pub fn metrics(&self, registry: Registry) -> prometheus::Result<ClusterMetrics> {
        ClusterMetrics::new(registry, self.seen.clone())
    }

    /// Whether it knows of others to join.
    pub fn has_seeds(&self) -> bool {
        !self.config.settings.seeds.is_empty() || self.config.snapshot.is_some()
    }

    /// Lets the node join, and tell what it learns to `registry`.
    pub fn start(self, registry: Registry) -> RunningNode {
        log::start(&self);
        let (commands, orders) = mpsc::channel(COMMANDS);
        let (local, drain) = (self.local, self.config.settings.timing.drain);
        let mut task = JoinSet::new();
        task.spawn(supervise(Arc::new(self), registry.clone(), orders));
        RunningNode { registry, local, drain, commands, task }
    }
}

/// Runs a node until it has left, again and again if it fails: the program goes on.
async fn supervise<S: Sockets>(
    node: Arc<Node<S>>,
    registry: Registry,
    commands: mpsc::Receiver<Command>,
) {
    let commands = Arc::new(Mutex::new(commands));
    loop {
        let mut work = JoinSet::new();
        let (its_node, its_registry, its_commands) =
            (node.clone(), registry.clone(), commands.clone());
        work.spawn(async move {
            actor::run(&its_node, &its_registry, &mut *its_commands.lock().await).await
        });
        let error = match work.join_next().await {
            None | Some(Ok(Ok(()))) => return,
            Some(Ok(Err(error))) => error.to_string(),
            Some(Err(error)) => error.to_string(),
        };
        tracing::error!(
            target: TARGET,
            error,
            "this node of the cluster failed and begins anew in {REST:?}; the service goes on"
        );
        sleep(REST).await;
        while let Ok(command) = commands.lock().await.try_recv() {
            if command == Command::Leave {
                return;
            }
        }
    }
}

/// The handle of a started node. Dropping it stops the node without notifying its peers.
#[derive(Debug)]
pub struct RunningNode {
    registry: Registry,
    local: SocketAddr,
    drain: Duration,
    commands: mpsc::Sender<Command>,
    /// Dropped, it is aborted.
    task: JoinSet<()>,
}

impl RunningNode {
    /// What the node knows of its cluster.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Where the node listens for others, over UDP and TCP.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Waits until the cluster has a second active member.
    pub async fn joined(&self) {
        let mut members = self.registry.watch_members();
        // The sender is in `self`.
        let _ = members.wait_for(|members| members.active().count() > 1).await;
    }

    /// Announces the departure and stops the node.
    pub async fn leave(mut self) {
        // A node that doesn't take the command has ended already.
        let _ = self.commands.send(Command::Leave).await;
        let _ = timeout(actor::LEAVE * 2, self.task.join_next()).await;
    }

    /// Tells the others that nothing new should be begun with this node. The time that this takes
    /// is up to the caller; zero if there is nobody to tell.
    pub async fn drain(&self) -> Duration {
        let _ = self.commands.send(Command::Drain).await;
        let others = self.registry.members().active().count().saturating_sub(1);
        if others > 0 { self.drain } else { Duration::ZERO }
    }
}
