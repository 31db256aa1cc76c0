//! Publishes a node that does not gossip as the only member of its registry.

use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::SystemTime;

use tokio::time::{Instant, sleep};

use super::address::{Advertiser, LOOKUP_INTERVAL, ROUTE_CHECK_INTERVAL};
use super::{NodeConfig, Registry, System};
use crate::{Member, Members, Record};

impl Registry {
    /// Publishes a standalone node. If it has seeds, such as etcd's members, a task follows the
    /// routes to them and updates the node's address, until the registry is dropped.
    ///
    /// # Panics
    ///
    /// Panics outside a tokio runtime if the node has seeds.
    pub fn stand_alone(&self, config: NodeConfig, mut record: Record) {
        self.set_cluster(&config);
        if config.settings.seeds.is_empty() {
            return self.publish_alone(&config, config.fallback, record);
        }

        // The task holds only a weak reference, so that it ends when the registry is dropped.
        let upgrade = self.downgrade();
        tokio::spawn(async move {
            let is_ipv6 = config.ip.is_ipv6();
            let mut advertiser = Advertiser::start(System::default(), &config, is_ipv6).await;
            let mut look_up = pin!(advertiser.next_look_up());
            let mut published = None;
            let mut seeds_resolved_at = Instant::now();
            while let Some(registry) = upgrade() {
                record.host = advertiser.host().map(str::to_owned);
                let current = Some((advertiser.ip(), record.host.clone()));
                if published != current {
                    published = current;
                    registry.publish_alone(&config, advertiser.ip(), record.clone());
                }

                tokio::select! {
                    found = &mut look_up => {
                        advertiser.follow_name(found);
                        look_up.set(advertiser.next_look_up());
                    }
                    () = sleep(ROUTE_CHECK_INTERVAL) => advertiser.review(),
                }
                if seeds_resolved_at.elapsed() >= LOOKUP_INTERVAL {
                    advertiser.resolve_seeds(&config).await;
                    seeds_resolved_at = Instant::now();
                }
            }
        });
    }

    fn publish_alone(&self, config: &NodeConfig, ip: IpAddr, record: Record) {
        let this = config.settings.name.clone();
        let address = SocketAddr::new(ip, record.port);
        let all = vec![Member::new(&this, address, SystemTime::now(), record)];
        self.publish(Arc::new(Members { all, this }), []);
    }
}
