//! Keeps the local node registered in etcd.

use std::collections::BTreeSet;
use std::pin::pin;

use tokio::sync::watch;
use tokio::sync::watch::error::RecvError;
use tokio::task::JoinSet;

use super::{Etcd, EtcdError, Registration};
use crate::discover::{Announce, OwnEndpoint};
use crate::{Endpoint, EndpointState, TARGET};

impl Announce for Etcd {
    async fn announce(
        &self,
        mut own: watch::Receiver<Vec<OwnEndpoint>>,
        has_registered: watch::Sender<bool>,
    ) {
        let mut until_closed = own.clone();
        let mut stopping = pin!(async { while until_closed.changed().await.is_ok() {} });
        let mut registrations = Vec::new();
        // Dropping a registration withdraws it, so the previous ones are kept until the new ones
        // are written.
        let mut replaced;
        loop {
            replaced = std::mem::take(&mut registrations);
            for endpoint in own.borrow_and_update().iter() {
                registrations.extend(self.register_own(endpoint));
            }

            let changed = async {
                // Finish each change before the next, or an old value could be written last.
                for registration in &registrations {
                    registration.registered().await;
                }
                has_registered.send_replace(true);
                replaced.clear();

                own.changed().await?;
                // A draining node writes no new value, because a successor may have taken over the
                // key. Withdrawing is safe, because it only revokes this node's lease.
                if own.borrow().iter().any(|endpoint| endpoint.state == EndpointState::Draining) {
                    std::future::pending::<()>().await;
                }
                Ok::<(), RecvError>(())
            };
            tokio::select! {
                () = &mut stopping => break,
                Ok(()) = changed => {}
            }
        }

        let mut withdrawals = JoinSet::new();
        for registration in registrations.into_iter().chain(replaced) {
            withdrawals.spawn(registration.withdraw());
        }
        // Failed withdrawals are already logged.
        withdrawals.join_all().await;
    }
}

impl Etcd {
    /// Registers an endpoint under its name in lower case, and also as written if the format
    /// distinguishes that.
    fn register_own(&self, own: &OwnEndpoint) -> Vec<Registration> {
        let format = self.settings.format;
        let mut names: BTreeSet<_> =
            own.spellings.iter().map(|name| format.spelling(name)).collect();
        names.insert(own.service.clone());
        // Several processes on a host may use the host name.
        let node = format!("{}-{}", own.node, own.port);

        let mut registrations = Vec::new();
        for service in &names {
            match self.register_as(service, &node, own) {
                Ok(registration) => registrations.push(registration),
                Err(EtcdError(error)) => {
                    tracing::error!(
                        target: TARGET, service, error,
                        "the node can't be registered in etcd"
                    );
                }
            }
        }
        registrations
    }

    /// Registers an endpoint under one spelling of its service's name.
    fn register_as(
        &self,
        service: &str,
        node: &str,
        own: &OwnEndpoint,
    ) -> Result<Registration, EtcdError> {
        let address = Endpoint::at(own.scheme, &own.host, own.port, &own.root_path)
            .map_err(|error| EtcdError(error.to_string()))?;
        let endpoint = Endpoint {
            weight: own.weight,
            zone: own.zone.as_str().into(),
            state: own.state,
            callee: own.callee,
            ..address
        };
        self.register_since(service, node, &endpoint, own.started_at)
    }
}
