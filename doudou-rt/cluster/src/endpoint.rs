//! The addresses at which a service can be called.

use std::fmt;
use std::sync::Arc;

use crate::hash::hash;
use crate::syntax::redact_url;

/// The discovery result for a service.
#[derive(Debug, Clone, PartialEq, Default)]
pub enum Endpoints {
    /// The provider has no result yet. Calls wait.
    #[default]
    Unknown,
    /// The endpoints, without duplicates. Calls fail if the list is empty.
    Known(Arc<[Endpoint]>),
}

/// One instance of a service.
#[derive(Clone, PartialEq)]
#[non_exhaustive]
pub struct Endpoint {
    /// Identifies the instance and should change on restart. Clients keep latency and failure
    /// statistics per id.
    pub id: Arc<str>,
    /// `http://host:port` plus the root path, without a trailing slash.
    pub base_url: Arc<str>,
    /// Relative share of requests. An endpoint with weight 0 is only a fallback. Default: 1.
    pub weight: u32,
    /// Zone label chosen by the operator. Default: empty.
    pub zone: Arc<str>,
    /// State reported by the provider. Default: alive.
    pub state: EndpointState,
    /// Identifies the cluster and the service that have registered this address. Calls send it, so
    /// that another doudou server which has taken the address refuses them, and they go to the next
    /// node. Default: `None`, for a server that hasn't registered a value.
    pub callee: Option<u64>,
}

/// The state of an endpoint as reported by its provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum EndpointState {
    /// Available for requests.
    #[default]
    Alive,
    /// Possibly dead. Gets a tenth of its usual share.
    Suspect,
    /// Shutting down. Used only if no other endpoint is available.
    Draining,
    /// A readiness check fails. Used only if no ready endpoint is available.
    Unready,
}

impl Endpoint {
    /// Creates an endpoint whose id is its base URL.
    #[must_use]
    pub fn new(base_url: &str) -> Self {
        let base_url: Arc<str> = base_url.trim_end_matches('/').into();
        Self {
            id: base_url.clone(),
            base_url,
            weight: 1,
            zone: Arc::default(),
            state: EndpointState::Alive,
            callee: None,
        }
    }
}

/// Returns the value of [`Endpoint::callee`] for a service in the cluster with a fingerprint.
pub(crate) fn callee(cluster: u64, service: &str) -> u64 {
    cluster ^ hash(service.to_ascii_lowercase().as_bytes())
}

/// Omits credentials and queries from the URLs.
impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let base_url = redact_url(&self.base_url);
        // Other ids have the form `name#generation`.
        let id = if self.id.contains([':', '@', '?']) {
            redact_url(&self.id)
        } else {
            self.id.to_string()
        };
        f.debug_struct("Endpoint")
            .field("id", &id)
            .field("base_url", &base_url)
            .field("weight", &self.weight)
            .field("zone", &self.zone)
            .field("state", &self.state)
            .finish_non_exhaustive()
    }
}
