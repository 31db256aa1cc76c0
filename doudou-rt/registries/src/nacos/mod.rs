//! Nacos 2 and 3, through the HTTP API for clients.

mod api;
mod registration;
mod resolver;
mod server;
mod sessions;
mod settings;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use doudou_rt::registry::discover::{OwnEndpoint, Polled, Register};
use doudou_rt::registry::{Discover, Endpoints};
use doudou_rt::{BoxError, ConfigError};
use tokio::sync::watch;

use self::api::Api;
use self::resolver::Resolver;
use crate::selection::Selection;
use crate::source::Source;

/// The longest delay before a failed query is repeated, unless the polling interval is longer.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Finds services in Nacos, and lists a server there through
/// [`Server::announce`](doudou_rt::Server::announce). Clones share their connections and queries.
///
/// ```
/// use doudou_registries::Nacos;
///
/// let nacos = Nacos::from_values([
///     ("GDD_NACOS_SERVER_ADDR", "nacos-0:8848,nacos-1:8848"),
///     ("GDD_NACOS_NAMING", "spring"),
/// ])?;
/// # Ok::<(), doudou_rt::ConfigError>(())
/// ```
///
/// | Variable | Default | Meaning |
/// |---|---|---|
/// | `GDD_NACOS_SERVER_ADDR` | required | the servers, with commas: `host`, `host:8848` or `http://host:8848/nacos`; the default path is `/nacos` |
/// | `GDD_NACOS_NAMING` | `go-doudou` | `go-doudou` appends `_rest` to a name that lacks it; `spring` uses names as they are |
/// | `GDD_NACOS_NAMESPACE_ID` | `public` | the id of the namespace, not its name |
/// | `GDD_NACOS_GROUP_NAME` | `DEFAULT_GROUP` | the group of this service and of those that it calls |
/// | `GDD_NACOS_CLUSTER_NAME` | `DEFAULT` | the cluster in which this server is listed |
/// | `GDD_NACOS_USERNAME`, `GDD_NACOS_PASSWORD` | none | the login, if Nacos asks for one; `GDD_NACOS_PASSWORD_FILE` names a file instead, which each login reads again |
/// | `GDD_NACOS_TIMEOUT_MS` | 3000 | the time after which a request goes to the next server; a login has at least 15 s |
/// | `GDD_NACOS_POLL_INTERVAL` | `1s` | the pause between two queries of a service, up to `1m` |
/// | `GDD_NACOS_METADATA` | none | pairs that this server registers, like `version=v2,lane=blue` |
/// | `GDD_NACOS_CA_CERT` | the system's | the PEM file of the only CA that is trusted for https |
/// | `GDD_NACOS_CLIENT_CERT`, `GDD_NACOS_CLIENT_KEY` | none | the PEM files of a client certificate and its key |
///
/// A process begins with a random one of the servers, and stays with it until it fails.
///
/// # Names and permissions
///
/// - Names are case-sensitive: a caller must write `Stock` for `trait Stock`.
/// - A server with two names has two entries, which the console disables separately.
/// - go-doudou's gRPC clients don't find a doudou server, because it has no entry `NAME_grpc`.
/// - A server's user needs read and write permission for its namespace. A caller's user needs read
///   permission.
///
/// # Finding instances
///
/// - Clients use the instances of all clusters. An instance's cluster counts as its zone unless its
///   metadata has one. So `GDD_MEM_ZONE=hangzhou` with `GDD_PREFER_ZONE=on` prefers that cluster,
///   as far as it has the capacity.
/// - To call services of another group or namespace, create a second provider with
///   `Nacos::from_values`. It reads no variables, so repeat the address and the login.
/// - doudou uses the HTTP API, which can neither push changes nor list several services at once. So
///   each process sends one request per second for each service that it calls. The requests
///   reuse their sessions.
/// - A longer `GDD_NACOS_POLL_INTERVAL` saves requests, and delays each change by as much. Give the
///   called services a `GDD_SHUTDOWN_DELAY` that is 2 s longer, or a rollout may lose calls.
///
/// # Changes in the console
///
/// - Once you have edited an instance, Nacos keeps its weight and metadata until the address has
///   been unused for a minute.
/// - In Nacos 3, only a user with write permission can distinguish a disabled instance from a lost
///   one. Other callers keep the last instance of a service for 20 s after you disable it.
///
/// # Versions of the API
///
/// doudou uses the API v1, and v3 where v1 is missing, as in Nacos 3.2. A cluster of Nacos 3.0 to
/// 3.2.1 doesn't replicate the registrations of v3
/// (<https://github.com/alibaba/nacos/issues/14992>), so it needs v1 switched on, which is the
/// default before 3.2.
#[derive(Clone)]
pub struct Nacos(Polled<Resolver>);

impl Nacos {
    /// Reads the settings from the environment and the `.env` files. It doesn't connect yet.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_NACOS_SERVER_ADDR` is unset, or if a setting is invalid.
    pub fn from_env() -> Result<Self, ConfigError> {
        Self::read(&Source::Environment)
    }

    /// Reads the settings only from these names and values, as for a second namespace.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_NACOS_SERVER_ADDR` is missing, or if a setting is invalid.
    pub fn from_values<'a>(
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        Self::read(&Source::of_values(values))
    }

    /// Returns a provider that finds only the instances with this pair in their metadata, and with
    /// those of earlier calls. It doesn't change the metadata that a server registers.
    ///
    /// ```
    /// # let nacos = doudou_registries::Nacos::from_values([("GDD_NACOS_SERVER_ADDR", "nacos")])?;
    /// let canaries = nacos.having("version", "v2");
    /// # Ok::<(), doudou_rt::ConfigError>(())
    /// ```
    #[must_use]
    pub fn having(&self, key: &str, value: &str) -> Self {
        let mut resolver = self.0.source().clone();
        resolver.selection.require(key, value);
        Self::new(resolver)
    }

    fn read(source: &Source) -> Result<Self, ConfigError> {
        let api = Arc::new(Api::new(source)?);
        Ok(Self::new(Resolver { api, selection: Selection::default() }))
    }

    fn new(resolver: Resolver) -> Self {
        let longest_pause = resolver.api.poll_interval.max(MAX_RETRY_DELAY);
        Self(Polled::new(resolver).every(longest_pause))
    }

    fn api(&self) -> &Api {
        &self.0.source().api
    }
}

impl Discover for Nacos {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(service)
    }

    fn is_case_sensitive(&self) -> bool {
        true
    }
}

impl Register for Nacos {
    const PROVIDER: &'static str = api::PROVIDER;

    async fn register(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.api().register(own).await
    }

    async fn renew(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.api().renew(own).await
    }

    async fn deregister(&self, own: &OwnEndpoint) -> Result<(), BoxError> {
        self.api().deregister(own).await
    }

    async fn is_replaced(&self, own: &OwnEndpoint) -> bool {
        self.api().is_replaced(own).await
    }
}

impl fmt::Debug for Nacos {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
