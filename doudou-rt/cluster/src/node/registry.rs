//! The published state of a node: members, events and endpoints.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{broadcast, watch};

use super::NodeConfig;
use crate::endpoint;
use crate::{
    Endpoint, EndpointState, Endpoints, Event, JoinStatus, Member, MemberState, Members, Record,
};

/// Number of events kept, and the maximum lag of a subscriber.
const EVENTS: usize = 256;

/// The members and events that a node has published. Clones share the same state.
#[derive(Clone)]
pub struct Registry(Arc<Shared>);

struct Shared {
    members: watch::Sender<Arc<Members>>,
    events: broadcast::Sender<Event>,
    recent: Mutex<VecDeque<Event>>,
    /// Whether the local node is to be announced as ready.
    is_ready: watch::Sender<bool>,
    /// Watched endpoint lists, by lower-case service name.
    watched: Mutex<HashMap<String, watch::Sender<Endpoints>>>,
    /// The fingerprint of the cluster, once the node has started.
    cluster: Mutex<Option<u64>>,
    join_status: Mutex<JoinStatus>,
    /// The services that some client can find only through this registry.
    required_services: Mutex<BTreeSet<String>>,
}

impl Registry {
    /// Creates an empty view for a node that has not started.
    #[must_use]
    pub fn new() -> Self {
        Self(Arc::new(Shared {
            members: watch::Sender::default(),
            events: broadcast::Sender::new(EVENTS),
            recent: Mutex::default(),
            is_ready: watch::Sender::new(true),
            watched: Mutex::default(),
            cluster: Mutex::default(),
            join_status: Mutex::default(),
            required_services: Mutex::default(),
        }))
    }

    pub(super) fn set_cluster(&self, config: &NodeConfig) {
        *lock(&self.0.cluster) = config.fingerprints().first().copied();
    }

    /// Returns the value of [`Endpoint::callee`] for a service of this cluster.
    pub(crate) fn callee(&self, service: &str) -> Option<u64> {
        lock(&self.0.cluster).map(|cluster| endpoint::callee(cluster, service))
    }

    /// Returns a function that yields the registry for as long as it has another owner.
    pub(super) fn downgrade(&self) -> impl Fn() -> Option<Self> + Send + use<> {
        let shared = Arc::downgrade(&self.0);
        move || shared.upgrade().map(Self)
    }

    /// Sets the readiness that gossip and registries announce for the local node. Default: ready.
    pub fn set_ready(&self, is_ready: bool) {
        self.0.is_ready.send_if_modified(|known| std::mem::replace(known, is_ready) != is_ready);
    }

    pub(crate) fn watch_ready(&self) -> watch::Receiver<bool> {
        self.0.is_ready.subscribe()
    }

    /// Returns whether the local node has joined its cluster, and why not.
    #[must_use]
    pub fn join_status(&self) -> JoinStatus {
        lock(&self.0.join_status).clone()
    }

    pub(super) fn set_join_status(&self, status: JoinStatus) {
        *lock(&self.0.join_status) = status;
    }

    /// Notes that a client can find a service only through this registry.
    pub fn require(&self, service: &str) {
        lock(&self.0.required_services).insert(service.to_ascii_lowercase());
    }

    /// Returns whether a client [requires](Self::require) a service that the local node lacks.
    #[must_use]
    pub fn needs_peers(&self, own: &Record) -> bool {
        lock(&self.0.required_services).iter().any(|service| !own.serves(service))
    }

    /// Returns the current members.
    pub fn members(&self) -> Arc<Members> {
        self.0.members.borrow().clone()
    }

    /// Watches the member list.
    pub fn watch_members(&self) -> watch::Receiver<Arc<Members>> {
        self.0.members.subscribe()
    }

    /// Subscribes to future events.
    pub fn subscribe(&self) -> broadcast::Receiver<Event> {
        self.0.events.subscribe()
    }

    /// Returns the last 256 events, oldest first.
    pub fn recent_events(&self) -> Vec<Event> {
        lock(&self.0.recent).iter().cloned().collect()
    }

    /// Replaces the member list and broadcasts the events that led to it.
    pub fn publish(&self, members: Arc<Members>, events: impl IntoIterator<Item = Event>) {
        // Hold the lock until the members are stored, so that a new watcher cannot miss the update.
        let mut watched = lock(&self.0.watched);
        watched.retain(|service, endpoints| {
            if endpoints.is_closed() {
                return false;
            }
            let current = endpoints_of(&members, service, self.callee(service));
            endpoints.send_if_modified(|known| {
                let is_new = *known != current;
                *known = current;
                is_new
            });
            true
        });
        self.0.members.send_replace(members);
        drop(watched);

        let mut recent = lock(&self.0.recent);
        for event in events {
            if recent.len() == EVENTS {
                recent.pop_front();
            }
            recent.push_back(event.clone());
            // Having no subscribers is not an error.
            let _ = self.0.events.send(event);
        }
    }

    /// Watches the endpoints of a service. The name is case-insensitive.
    pub(crate) fn watch_service(&self, service: &str) -> watch::Receiver<Endpoints> {
        let service = service.to_ascii_lowercase();
        let mut watched = lock(&self.0.watched);
        let members = self.members();
        let sender = watched.entry(service).or_insert_with_key(|service| {
            watch::Sender::new(endpoints_of(&members, service, self.callee(service)))
        });
        sender.subscribe()
    }
}

/// Returns the endpoints of a service. They are `Unknown` before the node starts, and while none is
/// found but an active member's record is still missing.
fn endpoints_of(members: &Members, service: &str, callee: Option<u64>) -> Endpoints {
    let has_started = !members.this.is_empty();
    if !has_started {
        return Endpoints::Unknown;
    }

    let endpoints: Arc<[Endpoint]> =
        members.active().filter_map(|member| endpoint_of(member, service, callee)).collect();
    if endpoints.is_empty() && members.active().any(|member| member.record.is_none()) {
        return Endpoints::Unknown;
    }
    Endpoints::Known(endpoints)
}

fn endpoint_of(member: &Member, service: &str, callee: Option<u64>) -> Option<Endpoint> {
    let record = member.record.as_ref().filter(|record| record.serves(service))?;
    let state = if record.draining {
        EndpointState::Draining
    } else if record.unready {
        EndpointState::Unready
    } else if member.state == MemberState::Suspect {
        EndpointState::Suspect
    } else {
        EndpointState::Alive
    };
    Some(Endpoint {
        id: format!("{}#{}", member.name, member.generation).into(),
        weight: record.weight,
        zone: record.zone.as_str().into(),
        state,
        callee: if record.checks_callee { callee } else { None },
        ..Endpoint::new(&record.base_url(member.address)?)
    })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Default for Registry {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let members = self.members();
        f.debug_struct("Registry")
            .field("this", &members.this)
            .field("members", &members.all.len())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::{EventKind, ServedService};

    fn record(services: &[&str]) -> Record {
        let served =
            |name: &&str| ServedService { name: (*name).to_owned(), version: String::new() };
        Record {
            service: "shop".to_owned(),
            services: services.iter().map(served).collect(),
            https: false,
            host: None,
            port: 6060,
            manage_port: None,
            root_path: String::new(),
            weight: 1,
            zone: String::new(),
            draining: false,
            unready: false,
            checks_callee: false,
            registered_at: 0,
            doudou_version: String::new(),
            rust_version: String::new(),
            build_user: String::new(),
            build_time: String::new(),
            data: String::new(),
        }
    }

    fn member(name: &str, state: MemberState, record: Option<Record>) -> Member {
        Member {
            name: name.into(),
            address: "10.0.0.1:7946".parse().unwrap(),
            generation: 7,
            state,
            since: SystemTime::UNIX_EPOCH,
            record: record.map(Arc::new),
        }
    }

    fn users(name: &str) -> Member {
        member(name, MemberState::Alive, Some(record(&["Usersvc"])))
    }

    fn members(all: impl IntoIterator<Item = Member>) -> Arc<Members> {
        let mut all: Vec<Member> = all.into_iter().collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        Arc::new(Members { all, this: "this".into() })
    }

    fn known(receiver: &watch::Receiver<Endpoints>) -> Vec<Endpoint> {
        match &*receiver.borrow() {
            Endpoints::Known(endpoints) => endpoints.to_vec(),
            Endpoints::Unknown => panic!("nothing is known"),
        }
    }

    #[test]
    fn nothing_is_known_before_the_node_has_started() {
        let registry = Registry::new();
        let mut receiver = registry.watch_service("Usersvc");
        assert_eq!(*receiver.borrow_and_update(), Endpoints::Unknown);
        registry.publish(Arc::default(), []);
        assert!(!receiver.has_changed().unwrap());
        registry.publish(members([]), []);
        assert!(receiver.has_changed().unwrap());
        assert_eq!(known(&receiver), []);
    }

    #[test]
    fn endpoints_combine_the_record_and_the_gossip_address() {
        let registry = Registry::new();
        let mut named = record(&["Usersvc"]);
        named.https = true;
        named.host = Some("users.example".to_owned());
        named.root_path = "/api".to_owned();
        named.weight = 3;
        named.zone = "eu-1".to_owned();
        let mut v6 = users("b");
        v6.address = "[2001:db8::1]:7946".parse().unwrap();
        let a = member("a", MemberState::Alive, Some(named));
        registry.publish(members([a, v6, users("c")]), []);
        let found = known(&registry.watch_service("usersvc"));
        let expected = [
            Endpoint {
                id: "a#7".into(),
                weight: 3,
                zone: "eu-1".into(),
                ..Endpoint::new("https://users.example:6060/api")
            },
            Endpoint { id: "b#7".into(), ..Endpoint::new("http://[2001:db8::1]:6060") },
            Endpoint { id: "c#7".into(), ..Endpoint::new("http://10.0.0.1:6060") },
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn only_a_node_that_checks_the_callee_is_told_it() {
        for checks_callee in [false, true] {
            let sent = Record { checks_callee, ..record(&["Usersvc"]) }.encode().unwrap();
            let node = member("a", MemberState::Alive, Some(Record::decode(&sent).unwrap()));
            let endpoint = endpoint_of(&node, "usersvc", Some(7)).unwrap();
            assert_eq!(endpoint.callee, checks_callee.then_some(7));
        }
    }

    #[test]
    fn endpoint_states_follow_member_states() {
        let registry = Registry::new();
        let draining = Record { draining: true, ..record(&["Usersvc"]) };
        let users = record(&["Usersvc"]);
        registry.publish(
            members([
                member("alive", MemberState::Alive, Some(users.clone())),
                member("suspect", MemberState::Suspect, Some(users.clone())),
                member("draining", MemberState::Alive, Some(draining.clone())),
                member("both", MemberState::Suspect, Some(draining)),
                member("left", MemberState::Left, Some(users.clone())),
                member("dead", MemberState::Dead, Some(users)),
                member("unknown", MemberState::Alive, None),
                member("other", MemberState::Alive, Some(record(&["Ordersvc"]))),
            ]),
            [],
        );
        let found = known(&registry.watch_service("Usersvc"));
        let states: Vec<_> = found.iter().map(|endpoint| (&*endpoint.id, endpoint.state)).collect();
        let expected = [
            ("alive#7", EndpointState::Alive),
            ("both#7", EndpointState::Draining),
            ("draining#7", EndpointState::Draining),
            ("suspect#7", EndpointState::Suspect),
        ];
        assert_eq!(states, expected);
    }

    #[test]
    fn endpoints_are_unknown_while_a_member_record_is_pending() {
        let registry = Registry::new();
        let found = registry.watch_service("Usersvc");
        let silent = || member("b", MemberState::Alive, None);
        registry
            .publish(members([member("a", MemberState::Alive, Some(record(&[]))), silent()]), []);
        assert_eq!(*found.borrow(), Endpoints::Unknown);
        registry.publish(members([users("a"), silent()]), []);
        assert_eq!(known(&found).len(), 1);
        let dead = member("b", MemberState::Dead, None);
        registry.publish(members([member("a", MemberState::Alive, Some(record(&[]))), dead]), []);
        assert_eq!(known(&found), []);
    }

    #[test]
    fn a_service_is_found_by_any_of_its_names_whatever_their_case() {
        let registry = Registry::new();
        registry.publish(members([users("a")]), []);
        for name in ["Usersvc", "USERSVC", "usersvc", "Shop"] {
            assert_eq!(known(&registry.watch_service(name)).len(), 1, "{name}");
        }
        assert_eq!(known(&registry.watch_service("Users")), []);
        assert_eq!(known(&registry.watch_service("")), []);
    }

    #[test]
    fn watchers_are_notified_only_about_their_service() {
        let registry = Registry::new();
        registry.publish(members([users("a")]), []);
        let mut receiver = registry.watch_service("Usersvc");
        receiver.mark_unchanged();
        let queue = member("b", MemberState::Alive, Some(record(&["Ordersvc"])));
        registry.publish(members([users("a"), queue.clone()]), []);
        assert!(!receiver.has_changed().unwrap());
        let again = Member { generation: 8, ..users("a") };
        registry.publish(members([again, queue]), []);
        assert!(receiver.has_changed().unwrap());
        assert_eq!(&*known(&receiver)[0].id, "a#8");
    }

    #[test]
    fn unwatched_services_are_removed() {
        let registry = Registry::new();
        for round in 0..100 {
            drop(registry.watch_service(&format!("service-{round}")));
        }
        let _watched = registry.watch_service("Usersvc");
        registry.publish(members([]), []);
        assert_eq!(lock(&registry.0.watched).len(), 1);
    }

    #[test]
    fn events_are_broadcast_and_the_last_256_are_kept() {
        let registry = Registry::new();
        let mut events = registry.subscribe();
        let event = |number: usize| Event {
            at: SystemTime::UNIX_EPOCH,
            member: number.to_string().into(),
            kind: EventKind::Joined,
        };
        registry.publish(members([]), (0..200).map(event));
        assert_eq!(events.try_recv().unwrap(), event(0));
        registry.publish(members([]), (200..300).map(event));
        let recent = registry.recent_events();
        assert_eq!(recent.len(), 256);
        assert_eq!((&recent[0], &recent[255]), (&event(44), &event(299)));
        // 43 were missed.
        assert!(matches!(events.try_recv(), Err(broadcast::error::TryRecvError::Lagged(43))));
        assert_eq!(events.try_recv().unwrap(), event(44));
    }
}
