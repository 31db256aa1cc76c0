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
use std::time::Duration;

use tokio::sync::watch;

use crate::{Endpoint, Endpoints, Registry};
pub use combine::{Combined, first_of, union};
pub use dns::{Dns, NameError};
#[cfg(feature = "etcd")]
pub use etcd::{Etcd, EtcdError, EtcdFormat, Registration};
pub use failures::failure_counter;
pub use list::{ListError, StaticList};
#[cfg(feature = "srv")]
pub use srv::Srv;

/// Upper limit of intervals and leases, so that deadlines cannot overflow.
const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// A source of service endpoints, such as a cluster, a list, DNS or etcd.
///
/// Implement it to connect clients to another discovery system.
pub trait Discover: Send + Sync + fmt::Debug + 'static {
    /// Returns a receiver for the current endpoints of a service and all later changes.
    ///
    /// A client calls this once and keeps the receiver. Background work for a service should stop
    /// when its last receiver is dropped. If the sender is dropped, clients keep the last value.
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
