//! Keeps the local node registered in etcd.

use std::collections::BTreeSet;
use std::pin::pin;

use tokio::task::JoinSet;

use super::{Etcd, EtcdError, EtcdFormat, Registration};
use crate::{Endpoint, EndpointState, Members, Registry};

const TARGET: &str = "doudou_rt::registry::discover::etcd::announce";

/// Registers the local node of `registry` from `ready` until `stopping`.
pub(super) async fn announce(
    etcd: Etcd,
    ready: impl Future<Output = bool>,
    stopping: impl Future<Output = ()>,
    registry: Registry,
) {
    if !ready.await {
        return;
    }
    let mut stopping = pin!(stopping);
    let mut members = registry.watch_members();
    let mut is_ready = registry.watch_ready();
    let mut announced = None;
    let mut registrations = Vec::new();
    let mut replaced = Vec::new();
    loop {
        let mut announcement = Announcement::of(&members.borrow_and_update(), etcd.settings.format);
        if let (Some(announcement), false) = (&mut announcement, *is_ready.borrow_and_update()) {
            announcement.endpoint.state = EndpointState::Unready;
        }
        if announcement != announced {
            replaced = std::mem::take(&mut registrations);
            registrations =
                announcement.as_ref().map_or_else(Vec::new, |it| it.register(&etcd, &registry));
            announced = announcement;
        }
        let changed = async {
            // Finish each change before the next, or an old value could be written last.
            for registration in &registrations {
                registration.registered().await;
            }
            replaced.clear();
            // Cannot fail: `registry` holds the senders.
            tokio::select! {
                _ = members.changed() => {}
                _ = is_ready.changed() => {}
            }
        };
        tokio::select! {
            () = &mut stopping => break,
            () = changed => {}
        }
    }
    let mut withdrawals = JoinSet::new();
    for registration in registrations.into_iter().chain(replaced) {
        withdrawals.spawn(registration.withdraw());
    }
    // Failed withdrawals are already logged.
    withdrawals.join_all().await;
}

/// The data registered for a node.
#[derive(Debug, PartialEq)]
struct Announcement {
    /// Service names in lower case, and also as written if the keys are case-sensitive.
    services: BTreeSet<String>,
    node: String,
    endpoint: Endpoint,
    registered_at: u64,
}

impl Announcement {
    /// Builds the announcement of the local node. Returns `None` if the node has not started, is
    /// draining or has no services.
    fn of(members: &Members, format: EtcdFormat) -> Option<Self> {
        let node = members.get(&members.this)?;
        let record = node.record.as_ref().filter(|record| !record.draining)?;
        let names = record.services.iter().map(|service| service.name.as_str());
        // Without GDD_SERVICE_NAME, this field only lists the service names.
        let own = Some(record.service.as_str()).filter(|name| !name.contains(','));
        let mut endpoint = Endpoint::new(&record.base_url(node.address)?);
        endpoint.weight = record.weight;
        endpoint.zone = record.zone.as_str().into();
        endpoint.state = EndpointState::Alive;
        Some(Self {
            services: names
                .chain(own)
                .flat_map(|name| [name.to_ascii_lowercase(), format.spelling(name)])
                .collect(),
            // Several processes on a host may use the host name.
            node: format!("{}-{}", node.name, record.port),
            endpoint,
            registered_at: record.registered_at,
        })
    }

    fn register(&self, etcd: &Etcd, registry: &Registry) -> Vec<Registration> {
        let register = |service: &String| {
            let Self { node, endpoint, registered_at, .. } = self;
            let endpoint = Endpoint { callee: registry.callee(service), ..endpoint.clone() };
            etcd.register_since(service, node, &endpoint, *registered_at)
                .inspect_err(|EtcdError(error)| {
                    tracing::error!(
                        target: TARGET, service, error,
                        "the node can't be registered in etcd"
                    );
                })
                .ok()
        };
        self.services.iter().filter(|name| !name.is_empty()).filter_map(register).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::SystemTime;

    use super::*;
    use crate::{Member, MemberState, Record, ServedService};

    fn members(change: impl FnOnce(&mut Record)) -> Members {
        let served = |name: &str| ServedService { name: name.to_owned(), version: String::new() };
        let mut record = Record {
            service: "Usersvc, Ordersvc".to_owned(),
            services: vec![served("Usersvc"), served("Ordersvc")],
            https: false,
            host: None,
            port: 6060,
            manage_port: None,
            root_path: "/api".to_owned(),
            weight: 3,
            zone: "eu-1".to_owned(),
            draining: false,
            unready: false,
            checks_callee: true,
            registered_at: 9,
            doudou_version: String::new(),
            rust_version: String::new(),
            build_user: String::new(),
            build_time: String::new(),
            data: String::new(),
        };
        change(&mut record);
        let node = Member {
            name: "host".into(),
            address: "10.0.0.7:7946".parse().unwrap(),
            generation: 9,
            state: MemberState::Alive,
            since: SystemTime::UNIX_EPOCH,
            record: Some(Arc::new(record)),
        };
        Members { all: vec![node], this: "host".into() }
    }

    #[test]
    fn a_node_is_announced_under_the_names_of_its_services_and_its_own() {
        let announcement = Announcement::of(&members(|_| {}), EtcdFormat::Doudou).unwrap();
        let names = |it: &Announcement| it.services.iter().cloned().collect::<Vec<_>>();
        assert_eq!(names(&announcement), ["ordersvc", "usersvc"]);
        assert_eq!(announcement.node, "host-6060");
        assert_eq!(&*announcement.endpoint.base_url, "http://10.0.0.7:6060/api");
        assert_eq!((announcement.endpoint.weight, &*announcement.endpoint.zone), (3, "eu-1"));
        let named = members(|record| record.service = "Shop".to_owned());
        assert_eq!(
            names(&Announcement::of(&named, EtcdFormat::Doudou).unwrap()),
            ["ordersvc", "shop", "usersvc"]
        );
        let both = names(&Announcement::of(&named, EtcdFormat::GoDoudou).unwrap());
        assert_eq!(both, ["Ordersvc", "Shop", "Usersvc", "ordersvc", "shop", "usersvc"]);
    }

    #[test]
    fn draining_or_absent_nodes_are_not_announced() {
        assert_eq!(
            Announcement::of(&members(|record| record.draining = true), EtcdFormat::Doudou),
            None
        );
        assert_eq!(Announcement::of(&Members::default(), EtcdFormat::Doudou), None);
    }
}
