//! Registers a server in etcd for as long as it serves.

use tokio::task::JoinHandle;

use super::Handle;
use crate::registry::{Etcd, EtcdError, Registry};

impl Etcd {
    /// Registers a server under each of its service names and under `GDD_SERVICE_NAME`, or only
    /// under `GDD_REGISTER_AS`. Pass the same `registry` as to
    /// [`Server::registry`](crate::Server::registry). `GDD_MEM_HOST`, `GDD_MEM_NAME` and
    /// `GDD_PUBLISHED_PORTS` also apply with `GDD_MODE=mono`. The node name in etcd is
    /// `<name>-<port>`.
    ///
    /// The registration starts when the server does, follows its readiness, and ends when it
    /// drains or stops. Await the returned task to complete the withdrawal before exiting. Set
    /// `GDD_SHUTDOWN_DELAY` to give clients time to see it.
    ///
    /// # Errors
    ///
    /// Fails outside a tokio runtime.
    pub fn announce(
        &self,
        server: Handle,
        registry: Registry,
    ) -> Result<JoinHandle<()>, EtcdError> {
        let (starting, first, later) = (server.clone(), registry.clone(), registry.clone());
        let ready = async move {
            if let (true, Some(health)) = (starting.ready().await, starting.health()) {
                health.announce(&first).await;
            }
            starting.is_ready()
        };
        let stopping = async move {
            let Some(health) = server.health() else { return };
            tokio::select! {
                () = server.stopping() => {}
                _ = health.keep_announcing(Some(&later)) => {}
            }
        };
        self.0.announce(ready, stopping, registry.0)
    }
}
