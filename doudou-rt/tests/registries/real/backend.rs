//! One interface to the three registries, with the faults that each can have.

use doudou_registries::{Consul, Nacos};
use doudou_rt::registry::discover::OwnEndpoint;
use doudou_rt::registry::{Announce, Discover, Endpoints, Etcd};
use tokio::sync::watch;

use super::consul::Agent;
use super::nacos::Group;
use crate::etcd::process::{Process, Proxy};

pub(super) enum Registry {
    Etcd(Process),
    Consul(Agent),
    Nacos(Group),
}

/// A registry behind a proxy that can cut its connections.
pub(super) struct Backend {
    registry: Registry,
    pub(super) proxy: Proxy,
}

#[derive(Debug, Clone)]
pub(super) enum Provider {
    Etcd(Etcd),
    Consul(Consul),
    Nacos(Nacos),
}

impl Backend {
    pub(super) async fn new(registry: Registry) -> Self {
        let proxy = Proxy::to(registry.address()).await;
        Self { registry, proxy }
    }

    /// Returns a provider with connections of its own, as another process would have.
    pub(super) fn provider(&self) -> Provider {
        self.registry.provider_at(self.proxy.address)
    }

    /// Returns a provider that bypasses the proxy.
    pub(super) fn direct_provider(&self) -> Provider {
        self.registry.provider_at(self.registry.address())
    }

    /// Makes the registry lose all instances of a service. The proxy must be cut.
    pub(super) async fn restart_empty(&mut self, service: &str) {
        match &mut self.registry {
            Registry::Etcd(process) => {
                process.kill();
                process.forget();
                process.run().await;
            }
            Registry::Consul(agent) => agent.restart().await,
            // The suite can't restart a server that it hasn't started.
            Registry::Nacos(group) => group.forget(service).await,
        }
    }
}

impl Registry {
    fn address(&self) -> std::net::SocketAddr {
        match self {
            Self::Etcd(process) => process.address,
            Self::Consul(agent) => agent.address,
            Self::Nacos(group) => group.address,
        }
    }

    fn provider_at(&self, address: std::net::SocketAddr) -> Provider {
        match self {
            Self::Etcd(_) => Provider::Etcd(crate::etcd::etcd(&address)),
            Self::Consul(_) => Provider::Consul(Agent::provider_at(address, &[])),
            Self::Nacos(group) => Provider::Nacos(group.provider_at(&[address], &[])),
        }
    }
}

impl Discover for Provider {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        match self {
            Self::Etcd(etcd) => etcd.watch(service),
            Self::Consul(consul) => consul.watch(service),
            Self::Nacos(nacos) => nacos.watch(service),
        }
    }
}

impl Announce for Provider {
    async fn announce(
        &self,
        own: watch::Receiver<Vec<OwnEndpoint>>,
        has_registered: watch::Sender<bool>,
    ) {
        match self {
            Self::Etcd(etcd) => Announce::announce(etcd, own, has_registered).await,
            Self::Consul(consul) => consul.announce(own, has_registered).await,
            Self::Nacos(nacos) => nacos.announce(own, has_registered).await,
        }
    }
}
