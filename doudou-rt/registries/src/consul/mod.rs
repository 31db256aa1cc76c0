//! Consul, through the HTTP API of one agent.

mod agent;
mod registration;
mod resolver;
mod settings;

use std::fmt;
use std::time::Duration;

use doudou_rt::registry::discover::{OwnEndpoint, Polled, Register};
use doudou_rt::registry::{Discover, Endpoints};
use doudou_rt::{BoxError, ConfigError};
use tokio::sync::watch;

use self::agent::Agent;
use crate::source::Source;

/// The longest delay before a failed query is repeated.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Finds services in Consul, and lists a server there through
/// [`Server::announce`](doudou_rt::Server::announce). Clones share their connections and queries.
///
/// ```
/// use doudou_registries::Consul;
///
/// let consul = Consul::from_values([("GDD_CONSUL_ADDR", "127.0.0.1:8500")])?;
/// // A provider of only those instances that have the tag.
/// let canaries = consul.tagged("canary");
/// # Ok::<(), doudou_rt::ConfigError>(())
/// ```
///
/// | Variable | Default | Meaning |
/// |---|---|---|
/// | `GDD_CONSUL_ADDR` | required | one agent, and no load balancer: `host`, `host:8500` or `https://host:8501` |
/// | `GDD_CONSUL_TOKEN` | none | the ACL token; `GDD_CONSUL_TOKEN_FILE` names a file instead, which is read again when Consul refuses the token |
/// | `GDD_CONSUL_TAGS` | none | the tags of this server, with commas |
/// | `GDD_CONSUL_METADATA` | none | pairs that this server registers, like `version=v2,lane=blue` |
/// | `GDD_CONSUL_CA_CERT` | the system's | the PEM file of the only CA that is trusted for https |
/// | `GDD_CONSUL_CLIENT_CERT`, `GDD_CONSUL_CLIENT_KEY` | none | the PEM files of a client certificate and its key |
///
/// Name one agent, and no load balancer, because an instance belongs to the agent that registered
/// it. A server has a TTL check of 15 s, which it updates itself. Clients follow changes with
/// blocking queries.
///
/// - Names are registered and looked up in lower case, so write them that way in a policy.
/// - Maintenance mode ends when the server shuts down, because its entry is removed.
/// - A server updates its own TTL check, so the agent never connects to it.
/// - The token needs `service:write` for the server's names. For the services that it calls, it
///   needs `service:read` and `node:read`; without them, Consul returns an empty list and no error.
/// - An instance with a check in the state `warning` is called with its warning weight, and not
///   at all if that is 0.
/// - Clients find only the services of the agent's datacenter.
#[derive(Clone)]
pub struct Consul(Polled<Agent>);

impl Consul {
    /// Reads the settings from the environment and the `.env` files. It doesn't connect yet.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_CONSUL_ADDR` is unset, or if a setting is invalid.
    pub fn from_env() -> Result<Self, ConfigError> {
        Agent::new(Source::Environment).map(Self::new)
    }

    /// Reads the settings only from these names and values.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_CONSUL_ADDR` is missing, or if a setting is invalid.
    pub fn from_values<'a>(
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        Agent::new(Source::of_values(values)).map(Self::new)
    }

    /// Returns a provider that finds only the instances with this tag, and with those of earlier
    /// calls. It doesn't change the tags that a server registers.
    #[must_use]
    pub fn tagged(&self, tag: &str) -> Self {
        let mut agent = self.0.source().clone();
        agent.required_tags.push(tag.to_owned());
        Self::new(agent)
    }

    /// Returns a provider that finds only the instances with this pair in their metadata, and with
    /// those of earlier calls. It doesn't change the metadata that a server registers.
    #[must_use]
    pub fn having(&self, key: &str, value: &str) -> Self {
        let mut agent = self.0.source().clone();
        agent.selection.require(key, value);
        Self::new(agent)
    }

    fn new(agent: Agent) -> Self {
        Self(Polled::new(agent).every(MAX_RETRY_DELAY))
    }
}

impl Discover for Consul {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        // Consul ignores the case of a name.
        self.0.watch(&service.to_ascii_lowercase())
    }
}

impl Register for Consul {
    const PROVIDER: &'static str = agent::PROVIDER;

    async fn register(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.0.source().register(own).await
    }

    async fn renew(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.0.source().renew(own).await
    }

    async fn deregister(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.0.source().deregister(own).await
    }

    async fn is_replaced(&self, own: &OwnEndpoint) -> bool {
        self.0.source().is_replaced(own).await
    }
}

impl fmt::Debug for Consul {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
