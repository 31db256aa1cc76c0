//! Providers that find the endpoints of a service.
//!
//! | provider | source | use |
//! |---|---|---|
//! | [`Registry`](super::Registry) | gossip | a cluster without extra infrastructure |
//! | [`StaticList`] | a list, or a variable like `USERSVC` | fixed addresses |
//! | [`Dns`] | A and AAAA records | headless services of Kubernetes |
//! | `Srv`, with the feature `srv` | SRV records | the same with ports and weights; Consul |
//! | `Etcd`, with the feature `etcd` | etcd | fleets that outgrow gossip or mix languages |
//! | `Nacos` and `Consul`, in the package doudou-registries | their HTTP APIs | a registry that other services already use |
//!
//! [`first_of`] and [`union`] combine two providers.
//! `union(a, b)` has the endpoints of both, and `first_of(a, b)` uses `b` only while `a` has no
//! endpoints.
//!
//! A call waits for the provider's first result. If the source fails later, the client keeps using
//! the last known endpoints, and the overview shows the cause.
//!
//! # Custom providers
//!
//! | to | implement |
//! |---|---|
//! | find endpoints with a query | [`Resolve`], and wrap it in [`Polled`] |
//! | find endpoints that a source pushes | [`Discover`] |
//! | list a server with requests and heartbeats | [`Register`] |
//! | list a server in any other way | [`Announce`] |
//!
//! Store `OwnEndpoint::callee` in the registry, and copy it into `Endpoint::callee`. Then a doudou
//! server that has taken the address of a crashed server refuses the calls for that server. Store
//! the weight, the zone and the root path in the same way if you use them.
//!
//! `Resolve` and `Register` come with retries, a grace period and reports of outages. For
//! `Discover`, keep one [`watch::Sender`] per service:
//!
//! ```
//! use std::collections::HashMap;
//! use std::net::SocketAddr;
//! use std::sync::Mutex;
//!
//! use doudou_rt::registry::{Discover, Endpoint, Endpoints};
//! use tokio::sync::watch;
//!
//! /// Receives pushed endpoints.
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
//! Rules for an implementation of `Discover`:
//!
//! - Publish [`Endpoints::Unknown`] until the first result; calls wait meanwhile. Then publish
//!   [`Endpoints::Known`], even if it is empty, so that calls fail immediately.
//! - Keep the last endpoints while the source is unavailable. Mark an endpoint that disappears
//!   without notice as [`EndpointState::Suspect`] for a while.
//! - Validate external data, as [`Endpoint::at`] does.
//! - Keep [`Endpoint::id`] stable for a process, and change it after a restart.
//! - Publish only changes: every client rebuilds its state on each update.
//! - Stop background work when [`watch::Sender::closed`] completes. Retry with backoff and jitter.
//! - Keep the `Debug` output short and free of secrets. Clients include it in errors.

#[cfg(feature = "srv")]
pub use doudou_cluster::discover::Srv;
pub use doudou_cluster::discover::{
    AccessDenied, Announce, Combined, Discover, Dns, InvalidEndpoint, ListError, NameError,
    OwnEndpoint, Polled, Register, Resolve, Resolved, first_of, union,
};
#[cfg(feature = "etcd")]
pub use doudou_cluster::discover::{EtcdError, Registration};
pub use doudou_cluster::{Endpoint, EndpointState, Endpoints};
#[cfg(doc)]
use tokio::sync::watch;

#[cfg(feature = "etcd")]
pub use super::etcd::Etcd;
pub use super::list::StaticList;
