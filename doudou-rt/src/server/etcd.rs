//! Registers a server in etcd for as long as it serves.

use tokio::task::JoinHandle;

use super::Handle;
use crate::registry::{Etcd, EtcdError, Registry};

impl Etcd {
    /// Registers a server under each of its service names and under `GDD_SERVICE_NAME`. Pass the
    /// same `registry` as to [`Server::registry`](crate::Server::registry). `GDD_MEM_HOST` and
    /// `GDD_MEM_NAME` also apply with `GDD_MODE=mono`. The node name in etcd is `<name>-<port>`.
    ///
    /// The registration starts when the server is ready, follows changes, and ends when the server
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
        let starting = server.clone();
        let ready = async move { starting.ready().await };
        self.0.announce(ready, async move { server.stopping().await }, registry.0)
    }
}
