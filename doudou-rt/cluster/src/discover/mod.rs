//! Service discovery: the [`Discover`] trait and its providers.

mod backoff;
mod base_url;
mod combine;
mod dns;
#[cfg(feature = "etcd")]
mod etcd;
mod failures;
mod list;
mod poll;
#[cfg(feature = "srv")]
mod srv;
mod watched;

use std::fmt;
use std::sync::Arc;

use tokio::sync::watch;

use crate::{Endpoint, Endpoints, Registry};
pub use combine::{Combined, first_of, union};
pub use dns::{Dns, NameError};
#[cfg(feature = "etcd")]
pub use etcd::{Etcd, EtcdError, Registration};
pub use failures::failure_counter;
pub use list::{ListError, StaticList};
#[cfg(feature = "srv")]
pub use srv::Srv;

/// Whoever knows where services are served: a cluster, a list, DNS, etcd.
///
/// A client takes any of them, and so it can be given one that isn't here.
pub trait Discover: Send + Sync + fmt::Debug + 'static {
    /// The endpoints of a service: those of now, and from then on all changes.
    ///
    /// A client calls it once for each service and keeps the receiver as long as it lives. A
    /// provider that works in the background for a service stops when nobody has a receiver of it
    /// any more. When the provider is gone, what it said last stays.
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints>;
}

impl<D: Discover + ?Sized> Discover for Arc<D> {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        (**self).watch(service)
    }
}

impl Discover for Registry {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.watch_service(service)
    }
}
