//! Service discovery: the traits [`Discover`] and [`Announce`], and their providers.

mod address;
mod backoff;
mod base_url;
mod combine;
mod dns;
#[cfg(feature = "etcd")]
mod etcd;
mod failures;
mod last_known;
mod list;
mod own;
mod poll;
mod register;
#[cfg(feature = "srv")]
mod srv;
mod watched;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use crate::{Endpoint, Endpoints, Registry};
pub use address::InvalidEndpoint;
pub use combine::{Combined, first_of, union};
pub use dns::{Dns, NameError};
#[cfg(feature = "etcd")]
pub use etcd::{Etcd, EtcdError, Registration};
pub use failures::{Outage, failure_counter, outages};
pub use list::{ListError, StaticList};
pub use own::{Announce, OwnEndpoint, announce_until};
pub use poll::{AccessDenied, Polled, Resolve, Resolved};
pub use register::Register;
#[cfg(feature = "srv")]
pub use srv::Srv;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Upper limit of intervals and leases, so that deadlines cannot overflow.
const MAX_INTERVAL: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// A source of service endpoints, such as a cluster, a list, DNS or etcd.
///
/// Implement it to connect clients to another discovery system.
pub trait Discover: Send + Sync + fmt::Debug + 'static {
    /// Returns a receiver for the current endpoints of a service and all later changes.
    ///
    /// A client calls this once and keeps the receiver. Background work for a service should stop
    /// when its last receiver is dropped. If the sender is dropped, clients keep the last value.
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints>;

    /// Returns whether [`first_of`] and [`union`] must pass service names on as they were written.
    /// By default they pass them in lower case.
    fn is_case_sensitive(&self) -> bool {
        false
    }
}

impl<D: Discover + ?Sized> Discover for Arc<D> {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        (**self).watch(service)
    }

    fn is_case_sensitive(&self) -> bool {
        (**self).is_case_sensitive()
    }
}

impl Discover for Registry {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.watch_service(service)
    }
}
