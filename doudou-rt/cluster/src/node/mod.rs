//! Runs the protocol on tokio: sockets, the node's task, startup and leave.

mod acceptor;
mod actor;
mod address;
mod config;
mod frame;
mod load;
mod log;
mod metrics;
mod metrics_snapshot;
mod outbox;
mod port;
mod questions;
mod registry;
mod routes;
mod snapshot;
mod sockets;
mod standalone;
#[cfg(test)]
#[cfg(feature = "test-util")]
mod tests;

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use acceptor::Acceptor;
use actor::Command;
pub use config::{Advertised, NodeConfig};
pub use metrics::ClusterMetrics;
use metrics_snapshot::MetricsSnapshot;
use port::Port;
#[doc(hidden)]
pub use questions::{Asker, Questions};
pub use registry::Registry;
pub use routes::{Routes, initial_ip};
pub(crate) use sockets::is_unknown_name;
pub use sockets::{Sockets, System};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::{Record, TARGET};

/// Capacity of the command queue.
const COMMANDS: usize = 8;

/// Delay before a failed node task restarts.
const RESTART_DELAY: Duration = Duration::from_secs(1);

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

/// A node whose sockets are bound but which has not started.
pub struct Node<S: Sockets = System> {
    config: NodeConfig,
    record: Record,
    sockets: S,
    /// The gossip sockets. They are replaced when another node claims the port.
    port: watch::Sender<Arc<Port<S>>>,
    /// The address of `port`, for handles that must not keep the sockets open.
    local: watch::Sender<SocketAddr>,
    /// Whether the UDP socket is IPv6.
    is_ipv6: bool,
    acceptor: Arc<Acceptor>,
    questions: Arc<Questions>,
    stats: Arc<MetricsSnapshot>,
    /// Origin of the protocol's monotonic clock.
    started: Instant,
}

impl<S: Sockets> fmt::Debug for Node<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("local", &self.local_addr()).finish_non_exhaustive()
    }
}

impl Node {
    /// Binds the node's sockets.
    ///
    /// # Errors
    ///
    /// Fails if the port is taken, or the name, address or record is invalid.
    pub async fn bind(config: NodeConfig, record: Record) -> Result<Self, StartError> {
        Self::bind_to(config, record, System::default()).await
    }
}

impl<S: Sockets> Node<S> {
    async fn bind_to(config: NodeConfig, record: Record, sockets: S) -> Result<Self, StartError> {
        let address = SocketAddr::new(config.ip, config.port);
        let failed = |source| StartError::Bind { address, source };
        let port = Port::first(&sockets, &config).await.map_err(failed)?;
        let local = port.local;
        let timing = &config.settings.timing;
        let acceptor = Arc::new(Acceptor::new(config.settings.allowed.clone(), timing.tcp_timeout));
        let node = Self {
            stats: Arc::new(MetricsSnapshot::new(acceptor.clone())?),
            questions: Arc::new(Questions::new(&config.settings, local.ip())),
            is_ipv6: local.is_ipv6(),
            port: watch::Sender::new(Arc::new(port)),
            local: watch::Sender::new(local),
            started: Instant::now(),
            config,
            record,
            sockets,
            acceptor,
        };
        // Validate the record now, while the error can still reach the caller.
        let fallback = SocketAddr::new(node.config.fallback, local.port());
        actor::core(&node, node.record.clone(), fallback)?;
        Ok(node)
    }

    /// Creates a collector for the node's counters and the members in `registry`.
    pub fn metrics(&self, registry: Registry) -> prometheus::Result<ClusterMetrics> {
        ClusterMetrics::new(registry, self.stats.clone())
    }

    /// Returns the address of the gossip sockets, with the actual port.
    pub fn local_addr(&self) -> SocketAddr {
        *self.local.borrow()
    }

    /// Returns the port at which peers reach the gossip sockets.
    fn advertised_port(&self) -> u16 {
        self.config.published_port.unwrap_or_else(|| self.local_addr().port())
    }

    /// Returns the handle that sends questions to other members and answers theirs.
    #[doc(hidden)]
    pub fn questions(&self) -> Arc<Questions> {
        self.questions.clone()
    }

    /// Returns whether seeds or a snapshot file are configured.
    pub fn has_seeds(&self) -> bool {
        !self.config.settings.seeds.is_empty() || self.config.snapshot.is_some()
    }

    /// Starts the node, which joins its seeds and publishes its view to `registry`.
    pub fn start(self, registry: Registry) -> RunningNode {
        log::start(&self);
        registry.set_cluster(&self.config);
        let (commands, queue) = mpsc::channel(COMMANDS);
        let local = self.local.subscribe();
        let drain = self.config.settings.timing.drain;
        let mut task = JoinSet::new();
        task.spawn(supervise(Arc::new(self), registry.clone(), queue));
        RunningNode { registry, local, drain, commands, task }
    }
}

/// Runs a node until it leaves, restarting it after an error or panic.
async fn supervise<S: Sockets>(
    node: Arc<Node<S>>,
    registry: Registry,
    commands: mpsc::Receiver<Command>,
) {
    let commands = Arc::new(Mutex::new(commands));
    loop {
        // A task of its own turns a panic into an error. The set aborts that task if this future
        // is dropped.
        let mut task = JoinSet::new();
        task.spawn({
            let node = node.clone();
            let registry = registry.clone();
            let commands = commands.clone();
            async move { actor::run(&node, &registry, &mut *commands.lock().await).await }
        });
        let error = match task.join_next().await {
            None | Some(Ok(Ok(()))) => return,
            Some(Ok(Err(error))) => error.to_string(),
            Some(Err(error)) => error.to_string(),
        };
        tracing::error!(
            target: TARGET,
            error,
            "the cluster node failed and restarts in {RESTART_DELAY:?}; the service keeps running"
        );

        sleep(RESTART_DELAY).await;
        // Don't restart a node that was told to leave meanwhile. Other commands are discarded.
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
    local: watch::Receiver<SocketAddr>,
    drain: Duration,
    commands: mpsc::Sender<Command>,
    /// The task that runs the node. It is aborted when the handle is dropped.
    task: JoinSet<()>,
}

impl RunningNode {
    /// Returns the node's view of the cluster.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Returns the local gossip address, for UDP and TCP.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        *self.local.borrow()
    }

    /// Waits until the cluster has a second active member.
    pub async fn joined(&self) {
        let mut members = self.registry.watch_members();
        // This cannot fail, because `self.registry` holds the sender.
        let _ = members.wait_for(|members| members.active().count() > 1).await;
    }

    /// Announces the departure and stops the node.
    pub async fn leave(mut self) {
        // Sending fails only if the node has already stopped.
        let _ = self.commands.send(Command::Leave).await;
        let _ = timeout(actor::LEAVE_TIMEOUT * 2, self.task.join_next()).await;
    }

    /// Announces that the node is draining. Returns the time to wait before leaving, which is zero
    /// without peers.
    pub async fn drain(&self) -> Duration {
        let _ = self.commands.send(Command::Drain).await;
        let others = self.registry.members().active().count().saturating_sub(1);
        if others > 0 { self.drain } else { Duration::ZERO }
    }
}
