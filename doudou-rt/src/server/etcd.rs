//! Registers a server in etcd for as long as it serves.

use tokio::task::JoinHandle;

use super::Handle;
use super::registration::{follow_checks, has_started};
use crate::registry::{Etcd, EtcdError, Registry};

impl Etcd {
    /// Registers a server as [`Server::announce`](crate::Server::announce) does, but withdraws it
    /// as soon as the shutdown begins, which doesn't wait for etcd. Pass the same `registry` as to
    /// [`Server::registry`](crate::Server::registry).
    ///
    /// Await the returned task to complete the withdrawal before exiting. Set `GDD_SHUTDOWN_DELAY`
    /// to give clients time to see it.
    ///
    /// # Errors
    ///
    /// Fails outside a tokio runtime.
    pub fn announce(
        &self,
        server: Handle,
        registry: Registry,
    ) -> Result<JoinHandle<()>, EtcdError> {
        let ready = has_started(server.clone(), registry.clone());
        self.0.announce(ready, follow_checks(server, registry.clone()), registry.0)
    }
}
