//! The endpoints of the local node, for registries that list it.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::{EndpointState, Members, Registry};

/// A registry in which a server can be listed, such as etcd, Nacos or Consul.
///
/// Pass it to `Server::announce`. Most registries only need to implement
/// [`Register`](super::Register), which provides this trait.
pub trait Announce: Send + Sync + 'static {
    /// Keeps the server's endpoints registered, and follows their changes.
    ///
    /// This is called when the server begins to serve. Set `has_registered` after the first
    /// registration: the readiness probe fails until then, for at most `GDD_MEM_JOIN_WAIT` (30 s).
    ///
    /// When the shutdown begins, the endpoints become [`Draining`](EndpointState::Draining), and
    /// `own` closes 2 s later. Then deregister them and return. The server accepts requests until
    /// then, but waits for at most 2 s more.
    fn announce(
        &self,
        own: watch::Receiver<Vec<OwnEndpoint>>,
        has_registered: watch::Sender<bool>,
    ) -> impl Future<Output = ()> + Send;
}

/// The address and the state of this server, under one of its service names.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct OwnEndpoint {
    /// The name of a trait, `GDD_SERVICE_NAME` or `GDD_REGISTER_AS`, in lower case.
    pub service: String,
    /// That name as it was written, for a registry with case-sensitive names. There are two if
    /// `GDD_SERVICE_NAME` differs from a trait's name only in case.
    pub spellings: BTreeSet<String>,
    /// `GDD_MEM_NAME`, or the host's name. Several processes may share it.
    pub node: String,
    /// `http` or `https`.
    pub scheme: &'static str,
    /// A host name or an IP address, without brackets.
    pub host: String,
    /// The port at which clients reach the server.
    pub port: u16,
    /// `GDD_ROUTE_ROOT_PATH`, such as `/api`. Empty if it is not set.
    pub root_path: String,
    /// Relative share of requests. 0 makes the server a fallback.
    pub weight: u32,
    /// `GDD_MEM_ZONE`. Empty if it is not set.
    pub zone: String,
    /// [`Unready`](EndpointState::Unready) while a readiness check fails,
    /// [`Draining`](EndpointState::Draining) during the shutdown, and otherwise alive.
    pub state: EndpointState,
    /// The value that clients need in [`Endpoint::callee`](crate::Endpoint::callee).
    pub callee: Option<u64>,
    /// The server's start time in Unix milliseconds, by which clients recognise a restart.
    pub started_at: u64,
}

/// Gives `announcer` the local node of `registry`. After `stopping`, the node is draining for the
/// time `notice`, and then the channel closes.
#[doc(hidden)]
pub async fn announce_until(
    announcer: &impl Announce,
    registry: &Registry,
    has_registered: watch::Sender<bool>,
    stopping: impl Future<Output = ()>,
    notice: Duration,
) {
    let mut members = registry.watch_members();
    let mut is_ready = registry.watch_ready();
    let (sender, receiver) = watch::channel(current_endpoints(registry));
    let follow = async move {
        let mut stopping = pin!(stopping);
        loop {
            // The receivers can't fail, because `registry` holds their senders.
            tokio::select! {
                biased;
                () = &mut stopping => break,
                _ = members.changed() => {}
                _ = is_ready.changed() => {}
            }
            let endpoints = current_endpoints(registry);
            if *sender.borrow() != endpoints {
                sender.send_replace(endpoints);
            }
        }

        if !notice.is_zero() {
            sender.send_modify(|endpoints| {
                for own in endpoints {
                    own.state = EndpointState::Draining;
                }
            });
            sleep(notice).await;
        }
        // Dropping `sender` here closes the channel, which tells the announcer to deregister.
    };
    tokio::join!(announcer.announce(receiver, has_registered), follow);
}

/// Returns the endpoints of the local node, with its current readiness.
fn current_endpoints(registry: &Registry) -> Vec<OwnEndpoint> {
    let is_ready = *registry.watch_ready().borrow();
    let state = if is_ready { EndpointState::Alive } else { EndpointState::Unready };
    own_endpoints(&registry.members(), state, |service| registry.callee(service))
}

/// Returns one endpoint per name of the local node, or none if it hasn't started or has no service.
fn own_endpoints(
    members: &Members,
    state: EndpointState,
    callee_of: impl Fn(&str) -> Option<u64>,
) -> Vec<OwnEndpoint> {
    let Some(node) = members.get(&members.this) else { return Vec::new() };
    let Some(record) = node.record.as_ref().filter(|record| record.port != 0) else {
        return Vec::new();
    };

    let mut spellings_by_service = BTreeMap::<String, BTreeSet<String>>::new();
    // Without GDD_SERVICE_NAME, the record's own name is a comma-separated list of the traits'
    // names, which is not a name to register.
    for name in record.names().filter(|name| !name.is_empty() && !name.contains(',')) {
        spellings_by_service.entry(name.to_ascii_lowercase()).or_default().insert(name.to_owned());
    }

    let endpoints = spellings_by_service.into_iter().map(|(service, spellings)| OwnEndpoint {
        callee: callee_of(&service),
        service,
        spellings,
        node: node.name.to_string(),
        scheme: if record.https { "https" } else { "http" },
        host: record.host.clone().unwrap_or_else(|| node.address.ip().to_string()),
        port: record.port,
        root_path: record.root_path.clone(),
        weight: record.weight,
        zone: record.zone.clone(),
        state,
        started_at: record.registered_at,
    });
    endpoints.collect()
}

#[cfg(test)]
pub(super) mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::{Member, Record, ServedService};

    /// Returns the endpoints of a node with two traits, whose record has this `service`.
    pub(in crate::discover) fn endpoints_of(service: &str) -> Vec<OwnEndpoint> {
        let record = Record {
            service: service.to_owned(),
            services: ["Usersvc", "Ordersvc"].map(|name| ServedService::new(name, "")).into(),
            port: 6060,
            root_path: "/api".to_owned(),
            weight: 3,
            zone: "eu-1".to_owned(),
            ..Record::default()
        };
        let node = Member::new("host", ([10, 0, 0, 7], 7946).into(), SystemTime::now(), record);
        let members = Members { all: vec![node], this: "host".into() };
        own_endpoints(&members, EndpointState::Alive, |_| None)
    }

    #[test]
    fn a_node_has_the_names_of_its_traits_and_its_own() {
        let spellings = |service| -> Vec<Vec<String>> {
            let endpoints = endpoints_of(service).into_iter();
            endpoints.map(|own| own.spellings.into_iter().collect()).collect()
        };
        assert_eq!(spellings("Usersvc, Ordersvc"), [["Ordersvc"], ["Usersvc"]]);
        assert_eq!(spellings("usersvc"), [&["Ordersvc"][..], &["Usersvc", "usersvc"]]);
        assert_eq!(spellings("Shop"), [["Ordersvc"], ["Shop"], ["Usersvc"]]);

        let own = &endpoints_of("Shop")[1];
        assert_eq!((&*own.service, &*own.node), ("shop", "host"));
        assert_eq!((&*own.host, own.port, &*own.root_path), ("10.0.0.7", 6060, "/api"));
        assert_eq!((own.weight, &*own.zone), (3, "eu-1"));
    }

    #[test]
    fn a_node_that_has_not_started_has_no_endpoints() {
        assert_eq!(own_endpoints(&Members::default(), EndpointState::Alive, |_| None), []);
    }
}
