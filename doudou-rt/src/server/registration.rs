//! Lists a server in external registries for as long as it serves.

use std::time::Duration;

use doudou_cluster::discover::announce_until;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::cluster::JOIN_WAIT;
use super::{Handle, Server};
use crate::Config;
use crate::manage::Check;
use crate::registry::{Announce, Registry};
use crate::service::BoxFuture;

/// Time for which a stopping server keeps its entry. Clients learn meanwhile that it is draining,
/// and of the server that replaces it.
const DEREGISTRATION_DELAY: Duration = Duration::from_secs(2);

/// Maximum time for that notice and the deregistration together.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(4);

impl<S> Server<S> {
    /// Lists the server in a registry, such as Nacos, Consul or etcd. This method may be called
    /// several times.
    ///
    /// ```no_run
    /// # use doudou_rt::{ServeError, Server, Service, registry::Announce};
    /// # async fn serve(service: impl Service, nacos: impl Announce) -> Result<(), ServeError> {
    /// Server::new(service).announce(nacos).run().await
    /// # }
    /// ```
    ///
    /// The server is listed under the names of its traits and under `GDD_SERVICE_NAME`, or only
    /// under `GDD_REGISTER_AS`. `GDD_MEM_HOST`, `GDD_PUBLISHED_PORTS`, `GDD_WEIGHT` and
    /// `GDD_MEM_ZONE` also apply with `GDD_MODE=mono`.
    ///
    /// The entry follows the [readiness checks](Self::ready_check). The server serves at once, but
    /// its readiness probe fails until it is registered, for at most `GDD_MEM_JOIN_WAIT` (30 s).
    ///
    /// At shutdown, the server keeps its entry for 2 s, so that callers can find its replacement;
    /// Nacos and Consul list it as unhealthy meanwhile. It then deregisters, which may take 2 s
    /// more, and accepts requests until `GDD_MEM_DRAIN` after that.
    #[must_use]
    #[doc(alias("Nacos", "Consul", "service registration"))]
    pub fn announce(mut self, registry: impl Announce) -> Self {
        // The announcer reads the node's address and record from the server's local registry.
        self.options.metadata.registry.get_or_insert_default();
        self.options.announcers.push(Box::new(move |server, local_registry, has_registered| {
            Box::pin(async move {
                if has_started(server.clone(), local_registry.clone()).await {
                    let stopping = follow_checks(server, local_registry.clone());
                    announce_until(
                        &registry,
                        &local_registry.0,
                        has_registered,
                        stopping,
                        DEREGISTRATION_DELAY,
                    )
                    .await;
                }
            })
        }));
        self
    }
}

/// Lists a server in one external registry. It gets the server, the local registry in which its
/// node is published, and a sender that reports the first registration.
pub(super) type Announcer =
    Box<dyn FnOnce(Handle, Registry, watch::Sender<bool>) -> BoxFuture<()> + Send>;

/// Waits until the server serves and its readiness is known. Returns `false` if it stops first.
pub(super) async fn has_started(server: Handle, local_registry: Registry) -> bool {
    if server.ready().await
        && let Some(health) = server.health()
    {
        health.announce(&local_registry).await;
    }
    server.is_ready()
}

/// Publishes the result of the readiness checks until the shutdown begins.
pub(super) async fn follow_checks(server: Handle, local_registry: Registry) {
    let Some(health) = server.health() else { return };
    tokio::select! {
        () = server.stopping() => {}
        _ = health.keep_announcing(Some(&local_registry)) => {}
    }
}

/// The tasks of a server's announcers. Dropping it stops them without a deregistration.
pub(super) struct Registrations {
    tasks: JoinSet<()>,
    /// For each registry, whether it has ever listed the server.
    have_registered: Vec<watch::Receiver<bool>>,
}

impl Registrations {
    /// Spawns the tasks, which wait until the server serves.
    pub(super) fn start(
        announcers: Vec<Announcer>,
        server: &Handle,
        local_registry: Option<&Registry>,
    ) -> Self {
        let mut tasks = JoinSet::new();
        let mut have_registered = Vec::new();
        if let Some(local_registry) = local_registry {
            for announcer in announcers {
                let (sender, receiver) = watch::channel(false);
                have_registered.push(receiver);
                tasks.spawn(announcer(server.clone(), local_registry.clone(), sender));
            }
        }
        Self { tasks, have_registered }
    }

    /// Returns a readiness check that fails until the server is registered or the wait has passed.
    /// Otherwise a rollout would stop the old server while callers know no other.
    pub(super) fn check(&self, config: &Config) -> Option<Check> {
        if self.have_registered.is_empty() {
            return None;
        }
        let have_registered = self.have_registered.clone();
        let wait = config.given_join_wait().unwrap_or(JOIN_WAIT);
        let start = Instant::now();
        let check = move || {
            let is_listed = have_registered.iter().all(|registry| *registry.borrow());
            let result = if is_listed || start.elapsed() >= wait {
                Ok(())
            } else {
                Err("the server isn't registered yet")
            };
            std::future::ready(result)
        };
        let mut check = Check::new("registration".to_owned(), check);
        // The first entry must not say that the server is unready.
        check.is_for_probes = true;
        Some(check)
    }

    /// Waits until the server has left its registries, if it has any, and then for the time
    /// `drain`.
    pub(super) async fn leave(mut self, drain: Duration) {
        if self.tasks.is_empty() {
            return;
        }
        let all_left = async { while self.tasks.join_next().await.is_some() {} };
        if timeout(LEAVE_TIMEOUT, all_left).await.is_err() {
            tracing::warn!(
                "couldn't deregister the node in time; its entry stays until it expires"
            );
        }
        sleep(drain).await;
    }
}
