//! Nacos 2 and 3, through the HTTP API for clients.

mod api;
mod registration;
mod resolver;
mod server;
mod settings;

use std::fmt;
use std::time::Duration;

use doudou_rt::registry::discover::{OwnEndpoint, Polled, Register};
use doudou_rt::registry::{Discover, Endpoints};
use doudou_rt::{BoxError, ConfigError, Settings};
use tokio::sync::watch;

use self::api::Api;
use self::settings::NacosSettings;

/// The longest delay before a failed query is repeated.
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
/// | `GDD_NACOS_SERVER_ADDR` | required | the servers, with commas: `host`, `host:8848` or `http://host:8848/nacos` |
/// | `GDD_NACOS_NAMING` | `go-doudou` | `go-doudou` appends `_rest` to the names of services; `spring` doesn't |
/// | `GDD_NACOS_NAMESPACE_ID` | `public` | the id of the namespace, not its name |
/// | `GDD_NACOS_GROUP_NAME` | `DEFAULT_GROUP` | the group of this service and of those that it calls |
/// | `GDD_NACOS_CLUSTER_NAME` | `DEFAULT` | the cluster in which this server is listed |
/// | `GDD_NACOS_USERNAME`, `GDD_NACOS_PASSWORD` | none | the login, if Nacos asks for one |
/// | `GDD_NACOS_TIMEOUT_MS` | 3000 | the time after which a request goes to the next server |
///
/// Names are case-sensitive in Nacos, so a service is registered and looked up exactly as written.
/// Each watched service is queried every second.
#[derive(Clone)]
pub struct Nacos(Polled<Api>);

impl Nacos {
    /// Reads the settings from the environment and the `.env` files. It doesn't connect yet.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_NACOS_SERVER_ADDR` is unset, or if a setting is invalid.
    pub fn from_env() -> Result<Self, ConfigError> {
        NacosSettings::from_env().map(Self::new)
    }

    /// Reads the settings only from these names and values, as for a second namespace.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_NACOS_SERVER_ADDR` is missing, or if a setting is invalid.
    pub fn from_values<'a>(
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        NacosSettings::from_values(values).map(Self::new)
    }

    fn new(settings: NacosSettings) -> Self {
        Self(Polled::new(Api::new(settings)).every(MAX_RETRY_DELAY))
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

impl fmt::Debug for Nacos {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
