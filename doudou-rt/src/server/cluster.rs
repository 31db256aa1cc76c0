//! The server's cluster node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use doudou_cluster::JoinState;
use doudou_cluster::node::Questions;
use http::HeaderValue;
use tokio::time::{Instant, sleep};

use super::ServeError;
use crate::config::Mode;
use crate::manage::Check;
use crate::registry::{
    About, ClusterMetrics, JoinError, Membership, Node, Ports, Registry, describe, node_config,
};
use crate::{Config, Description};

/// The default of `GDD_MEM_JOIN_WAIT` where calls fail until a node has joined or is registered.
pub(super) const JOIN_WAIT: Duration = Duration::from_secs(30);

/// Node metadata set by the program.
#[derive(Default)]
pub(super) struct NodeMetadata {
    /// Receives the node's view of the cluster.
    pub(super) registry: Option<Registry>,
    /// Application data, as JSON.
    pub(super) data: Option<serde_json::Result<String>>,
    pub(super) build_user: String,
    pub(super) build_time: String,
}

/// A node whose sockets are bound. It joins when the server starts serving.
pub(super) struct Cluster {
    node: Node,
    registry: Registry,
    /// The maximum time for which readiness waits for the first join.
    join_wait: Duration,
    /// Whether `join_wait` is the default, and not `GDD_MEM_JOIN_WAIT`.
    is_default_wait: bool,
}

impl Cluster {
    /// Binds the gossip sockets and prepares the node's record; `None` in standalone mode. Also
    /// returns the header values with which discovered calls name this server.
    pub(super) async fn bind(
        config: &Config,
        services: &[Description],
        metadata: NodeMetadata,
        address: SocketAddr,
        manage: Option<SocketAddr>,
    ) -> Result<(Option<Self>, Vec<HeaderValue>), ServeError> {
        let NodeMetadata { registry, data, build_user, build_time } = metadata;
        if config.mode == Mode::Mono && registry.is_none() {
            return Ok((None, Vec::new()));
        }
        config.check_registered_name()?;

        let mut settings = node_config(config, Some(address.ip())).map_err(JoinError::from)?;
        let manage_port = manage.unwrap_or(address).port();
        let listening = Ports {
            service: Some(address.port()),
            manage: if config.manage_enable { Some(manage_port) } else { None },
            // A port that the system picks isn't known yet.
            gossip: if config.mem_port == 0 { None } else { Some(config.mem_port) },
        };
        let ports = listening.published(config)?;
        settings.published_port = ports.gossip;

        let data = data.transpose().map_err(JoinError::Data)?.unwrap_or_default();
        let about = About { data, build_user, build_time };
        let record = describe(config, &settings, services, ports, about);
        let callees = settings.callees(&record).into_iter().map(Into::into).collect();

        match config.mode {
            Mode::Micro => {
                let registry = registry.unwrap_or_default();
                let needs_seeds = !config.mem_seed.is_empty() && registry.0.needs_peers(&record);
                let default_wait = if needs_seeds { JOIN_WAIT } else { Duration::ZERO };
                let given_wait = config.given_join_wait();
                let join_wait = given_wait.unwrap_or(default_wait);
                let is_default_wait = given_wait.is_none();
                let node = Node::bind(settings, record).await.map_err(JoinError::from)?;
                Ok((Some(Self { node, registry, join_wait, is_default_wait }), callees))
            }
            Mode::Mono => {
                if let Some(registry) = registry {
                    registry.stand_alone(&settings, record);
                }
                Ok((None, callees))
            }
        }
    }

    /// Returns a readiness check that fails until another node is joined or the wait has passed. A
    /// node without seeds needs none.
    pub(super) fn check(&self) -> Option<Check> {
        if self.join_wait.is_zero() || !self.node.has_seeds() {
            return None;
        }
        let registry = self.registry.0.clone();
        let wait = self.join_wait;
        let is_default_wait = self.is_default_wait;
        let start = Instant::now();
        let check = move || {
            let status = registry.join_status();
            // Stay ready after the first join, even if all other nodes are lost.
            let is_wait_over = status.has_joined || start.elapsed() >= wait;
            // The first node of a cluster has no other node to join.
            let is_first_node = is_default_wait && status.is_own_only_seed;
            let result = if is_wait_over || is_first_node {
                Ok(())
            } else if let JoinState::Failed(failure) = status.state {
                Err(format!("this node can't join: {failure}"))
            } else {
                Err("no node has been joined yet".to_owned())
            };
            std::future::ready(result)
        };
        let mut check = Check::new("cluster".to_owned(), check);
        // The result needn't be announced: once it could reach another node, this one has joined.
        check.is_for_probes = true;
        Some(check)
    }

    /// Returns the node's view of the cluster.
    pub(super) fn registry(&self) -> Registry {
        self.registry.clone()
    }

    /// Returns the means to ask other members, and to answer them.
    pub(super) fn questions(&self) -> Arc<Questions> {
        self.node.questions()
    }

    /// Returns the address of the gossip sockets.
    pub(super) fn local_addr(&self) -> SocketAddr {
        self.node.local_addr()
    }

    /// Returns the collector of the cluster metrics.
    pub(super) fn metrics(&self) -> Result<ClusterMetrics, ServeError> {
        Ok(self.node.metrics(self.registry.0.clone())?)
    }

    /// Starts the node and joins the cluster.
    pub(super) fn start(self, is_ready: bool) -> Membership {
        self.registry.0.set_ready(is_ready);
        Membership::start(self.node, self.registry)
    }
}

/// Announces draining, waits for the longer of `delay` and the drain time, then leaves the cluster.
pub(super) async fn leave(membership: Option<Membership>, delay: Duration) {
    let drain = match &membership {
        Some(membership) => membership.drain().await,
        None => Duration::ZERO,
    };
    let delay = delay.max(drain);
    if !delay.is_zero() {
        tracing::info!("not ready any more, still accepting for {delay:?}");
        sleep(delay).await;
    }
    if let Some(membership) = membership {
        membership.leave().await;
    }
}
