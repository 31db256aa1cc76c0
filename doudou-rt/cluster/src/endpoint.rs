//! The addresses at which a service can be called.

use std::fmt;
use std::sync::Arc;

use crate::syntax::redact_url;

/// What is known of the endpoints of a service.
#[derive(Debug, Clone, PartialEq, Default)]
pub enum Endpoints {
    /// Nothing yet: the provider hasn't found out. Calls wait for it.
    #[default]
    Unknown,
    /// These, each once. Without one, calls fail.
    Known(Arc<[Endpoint]>),
}

/// A place where a service is served.
#[derive(Clone, PartialEq)]
#[non_exhaustive]
pub struct Endpoint {
    /// What tells it from others, and from what was there before it was started anew: what a
    /// client has learned of an endpoint counts as long as this stays.
    pub id: Arc<str>,
    /// `http://host:port`, with the root path, without a slash at its end.
    pub base_url: Arc<str>,
    /// Its share of the requests in relation to that of others. With 0 it gets none, unless
    /// nobody has more. Default: 1.
    pub weight: u32,
    /// Where it is, in the words of whoever runs it. Default: empty, unknown.
    pub zone: Arc<str>,
    /// What the provider thinks of it. Default: alive.
    pub state: EndpointState,
}

/// What a provider thinks of an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum EndpointState {
    /// Nothing speaks against it.
    #[default]
    Alive,
    /// It may be dead. It is asked when the others are worse.
    Suspect,
    /// It is about to end and is asked only when there is no other.
    Draining,
}

impl Endpoint {
    /// An endpoint at a base URL, which is also its id.
    #[must_use]
    pub fn new(base_url: &str) -> Self {
        let base_url: Arc<str> = base_url.trim_end_matches('/').into();
        Self {
            id: base_url.clone(),
            base_url,
            weight: 1,
            zone: Arc::default(),
            state: EndpointState::Alive,
        }
    }
}

/// A user and a password in the base URL aren't shown.
impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let base_url = redact_url(&self.base_url);
        let id = if self.id.contains("://") { redact_url(&self.id) } else { self.id.to_string() };
        f.debug_struct("Endpoint")
            .field("id", &id)
            .field("base_url", &base_url)
            .field("weight", &self.weight)
            .field("zone", &self.zone)
            .field("state", &self.state)
            .finish()
    }
}
