//! Where a service is served, and who knows.
//!
//! | provider | what it asks | for |
//! |---|---|---|
//! | [`Registry`](super::Registry) | the other nodes, by gossip | a cluster that needs nothing else |
//! | [`StaticList`] | a list, or a variable like `USERSVC` | what doesn't move |
//! | [`Dns`] | A and AAAA records | headless services of Kubernetes |
//! | `Srv`, with the feature `srv` | SRV records | the same with ports and weights; Consul |
//! | `Etcd`, with the feature `etcd` | etcd | fleets that outgrow gossip or mix languages |
//!
//! [`first_of`] and [`union`] make one provider of two.
//!
//! # A provider of one's own
//!
//! [`Discover`] is all that a client asks for, so that Nacos, Consul's catalogue, or a file can be
//! another provider. It keeps a [`watch::Sender`] for each service:
//!
//! ```
//! use std::collections::HashMap;
//! use std::net::SocketAddr;
//! use std::sync::Mutex;
//!
//! use doudou_rt::registry::{Discover, Endpoint, Endpoints};
//! use tokio::sync::watch;
//!
//! /// Endpoints that are pushed, as the client of Nacos does to its listeners.
//! #[derive(Debug, Default)]
//! struct Pushed(Mutex<HashMap<String, watch::Sender<Endpoints>>>);
//!
//! impl Pushed {
//!     fn sender(&self, service: &str) -> watch::Sender<Endpoints> {
//!         let mut services = self.0.lock().unwrap();
//!         services.entry(service.to_ascii_lowercase()).or_default().clone()
//!     }
//!
//!     fn push(&self, service: &str, instances: &[(SocketAddr, u32)]) {
//!         let endpoint = |(address, weight): &(SocketAddr, u32)| {
//!             let mut endpoint = Endpoint::new(&format!("http://{address}"));
//!             endpoint.weight = *weight;
//!             endpoint
//!         };
//!         let endpoints = Endpoints::Known(instances.iter().map(endpoint).collect());
//!         self.sender(service).send_if_modified(|known| {
//!             let is_new = *known != endpoints;
//!             *known = endpoints;
//!             is_new
//!         });
//!     }
//! }
//!
//! impl Discover for Pushed {
//!     fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
//!         self.sender(service).subscribe()
//!     }
//! }
//!
//! let pushed = Pushed::default();
//! let users = pushed.watch("Usersvc");
//! assert_eq!(*users.borrow(), Endpoints::Unknown);
//! pushed.push("usersvc", &[(([10, 0, 0, 7], 6060).into(), 1)]);
//! assert!(matches!(&*users.borrow(), Endpoints::Known(known) if known.len() == 1));
//! ```
//!
//! What clients count on:
//!
//! - [`Endpoints::Unknown`] until there is a first answer, since calls wait for it; then
//!   [`Endpoints::Known`], even if it is empty, since without an endpoint calls fail at once.
//! - What was known stays as long as whoever is asked doesn't answer. An endpoint that is gone
//!   without having said so is better kept as a [`EndpointState::Suspect`] for a while.
//! - Whatever comes from outside is checked: a base URL is made of a host, a port and a path that
//!   were, rather than taken over.
//! - [`Endpoint::id`] stays as long as it is the same process, and is another for one that was
//!   started anew.
//! - Publishing what hasn't changed costs every client; the sender can tell.
//! - A task for a service ends when [`watch::Sender::closed`] does, and waits longer and longer
//!   after failures, each time a little different.
//! - Clients show a provider by its `Debug`, in errors: it is short and holds no secret.

#[cfg(feature = "srv")]
pub use doudou_cluster::discover::Srv;
pub use doudou_cluster::discover::{
    Combined, Discover, Dns, ListError, NameError, first_of, union,
};
#[cfg(feature = "etcd")]
pub use doudou_cluster::discover::{EtcdError, Registration};
pub use doudou_cluster::{Endpoint, EndpointState, Endpoints};
#[cfg(doc)]
use tokio::sync::watch;

#[cfg(feature = "etcd")]
pub use super::etcd::Etcd;
pub use super::list::StaticList;
