//! Connects the etcd provider to the settings.

use std::fmt;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use doudou_cluster::discover::{self, Announce, EtcdError, OwnEndpoint, Registration};
use doudou_cluster::{Discover, Endpoint, Endpoints, EtcdFormat};
use tokio::sync::watch;

use crate::config::process::USES_ETCD;
use crate::config::{Config, Secret};

/// Discovers services in etcd v3, and registers [a server](crate::Server::announce) or [any
/// endpoint](Self::register) there.
///
/// Suits fleets that are too large for gossip or use several languages. Each node holds the key
/// `/doudou/<lower-case service>/<node name>` under a lease. A server's node name is `GDD_MEM_NAME`
/// or the host's name, followed by its port. The value is JSON:
///
/// ```json
/// { "host": "10.0.0.7", "port": 6060, "https": false, "root_path": "/api",
///   "weight": 1, "zone": "eu-1", "draining": false, "registered_at": 1764414366000 }
/// ```
///
/// `host` and `port` are required. `weight` defaults to 1 and the other fields to `false`, empty or
/// 0. An IPv6 address may be in brackets. Unknown fields are ignored. Invalid values are skipped,
/// logged and counted in `gdd_discover_failures_total`. While a readiness check of the node fails,
/// its value also has `"unready":true`. An announced server adds the number `callee`,
/// which clients send in the header `x-doudou-callee`, so that no other server answers them.
///
/// Requests go to the first etcd member that responds. If it fails, a request is retried on the
/// others for up to 5 s. The etcd client is not exposed for other keys.
///
/// The provider connects lazily and retries forever, with delays of up to 5 seconds. It keeps the
/// last endpoints during an outage. A node that is missing afterwards stays as a suspect for two
/// leases plus 5 seconds, which gives it time to register again.
///
/// ```no_run
/// use doudou_rt::registry::Etcd;
/// # use doudou_rt::{Body, Config, Description, Response, Server, Service, http};
/// # #[derive(Clone)] struct UsersvcServer;
/// # impl Service for UsersvcServer {
/// #     fn descriptions() -> impl Iterator<Item = Description> { std::iter::empty() }
/// #     fn route(_: &http::Method, _: &str) -> Option<usize> { None }
/// #     async fn call(self, _: http::Request<Body>) -> Response { Response::default() }
/// # }
///
/// #[tokio::main]
/// async fn main() -> Result<(), Box<dyn std::error::Error>> {
///     let etcd = Etcd::from_config(&Config::from_env()?)?;
///     // A client of another service: `Client::discover("Ordersvc", etcd.clone())`.
///     Server::new(UsersvcServer).announce(etcd).run().await?;
///     Ok(())
/// }
/// ```
///
/// The features `etcd` and `etcd-tls` need `protoc` at build time.
///
/// # Several environments
///
/// Give each environment its own `GDD_MEM_CLUSTER`. If a server of another environment or service
/// takes a crashed node's address, it then refuses that node's calls. go-doudou's format, DNS and
/// static lists lack this check. `with_prefix` gives an environment its own namespace.
///
/// # Share etcd with go-doudou
///
/// With `GDD_ETCD_FORMAT=go-doudou`, or `with_format(EtcdFormat::GoDoudou)` in code, doudou reads
/// and writes etcd records in the format of go-doudou 2 instead of its own. The key is
/// `<service>_rest/<host:port>`:
///
/// ```text
/// {"Op":0,"Addr":"10.0.0.7:6060","Metadata":{"weight":1,"rootPath":"/api"}}
/// ```
///
/// The service name in these keys is case-sensitive. So doudou registers and looks up each service
/// under two names: as written (`Usersvc`) and in lower case (`usersvc`). If the etcd provider is
/// wrapped in `first_of` or `union`, it looks up only the lower-case name.
///
/// go-doudou's clients can call these services only over plain HTTP. The format is taken from
/// go-doudou's source; go-doudou itself has never run beside doudou.
#[derive(Clone)]
pub struct Etcd(pub(crate) discover::Etcd);

impl Etcd {
    /// Creates a provider from etcd addresses: `http://host:port` or `host:port`. The default port
    /// is 2379. `https` needs the feature `etcd-tls` and a CA certificate (`with_authority`).
    ///
    /// # Errors
    ///
    /// Fails if the list is empty, an address is invalid, or HTTP and HTTPS are mixed.
    pub fn new<I>(endpoints: I) -> Result<Self, EtcdError>
    where
        I: IntoIterator<Item: AsRef<str>>,
    {
        discover::Etcd::new(endpoints).map(Self)
    }

    /// Creates a provider from `GDD_ETCD_ENDPOINTS`, `GDD_ETCD_USER`, `GDD_ETCD_PASS`,
    /// `GDD_ETCD_LEASE` and `GDD_ETCD_FORMAT`.
    ///
    /// # Errors
    ///
    /// Fails if `GDD_ETCD_ENDPOINTS` is unset, or a setting is invalid.
    pub fn from_config(config: &Config) -> Result<Self, EtcdError> {
        USES_ETCD.store(true, Relaxed);
        let etcd = discover::Etcd::from_variable("GDD_ETCD_ENDPOINTS", &config.etcd_endpoints)?;
        let etcd = Self(etcd).with_lease(config.etcd_lease).with_format(config.etcd_format);
        Ok(match config.etcd_user.as_str() {
            "" => etcd,
            user => etcd.with_user(user, config.etcd_pass.clone()),
        })
    }

    /// Authenticates with a user name and password.
    #[must_use]
    pub fn with_user(self, user: &str, password: impl Into<Secret>) -> Self {
        Self(self.0.with_user(user, password.into().expose()))
    }

    /// Sets the CA certificate (PEM) used to verify etcd. No other CA is trusted.
    #[cfg(feature = "etcd-tls")]
    #[must_use]
    pub fn with_authority(self, pem: &str) -> Self {
        Self(self.0.with_authority(pem))
    }

    /// Authenticates with a client certificate and key, both in PEM format.
    #[cfg(feature = "etcd-tls")]
    #[must_use]
    pub fn with_identity(self, certificate: &str, key: impl Into<Secret>) -> Self {
        Self(self.0.with_identity(certificate, key.into().expose()))
    }

    /// Sets the layout of keys and values. Default: [`EtcdFormat::Doudou`].
    #[must_use]
    pub fn with_format(self, format: EtcdFormat) -> Self {
        Self(self.0.with_format(format))
    }

    /// Sets the key prefix. Default: `/doudou`, or none with [`EtcdFormat::GoDoudou`].
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        Self(self.0.with_prefix(prefix))
    }

    /// Sets the lease duration, in whole seconds, from 1 s to a year. etcd may grant more.
    /// Default: 5 s.
    #[must_use]
    pub fn with_lease(self, lease: Duration) -> Self {
        Self(self.0.with_lease(lease))
    }

    /// Keeps a node registered in the background until the [`Registration`] is withdrawn or
    /// dropped. Registers it again if the lease is lost.
    ///
    /// `name` identifies the node within the service. The latest registration of a name wins, so a
    /// restarted node replaces its old entry immediately. The base URL, weight, zone and draining
    /// state come from `endpoint`.
    ///
    /// # Errors
    ///
    /// Fails if a name or the endpoint is invalid, or outside a tokio runtime.
    pub fn register(
        &self,
        service: &str,
        name: &str,
        endpoint: &Endpoint,
    ) -> Result<Registration, EtcdError> {
        self.0.register(service, name, endpoint)
    }
}

/// Watching needs a tokio runtime. Without one, it logs an error and reports no endpoints.
impl Discover for Etcd {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(service)
    }
}

impl Announce for Etcd {
    fn announce(
        &self,
        own: watch::Receiver<Vec<OwnEndpoint>>,
        has_registered: watch::Sender<bool>,
    ) -> impl Future<Output = ()> + Send {
        Announce::announce(&self.0, own, has_registered)
    }
}

impl fmt::Debug for Etcd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_a_server_name_an_etcd() {
        let read = |endpoints: &str| {
            let variables = [
                ("GDD_ETCD_ENDPOINTS", endpoints),
                ("GDD_ETCD_USER", "root"),
                ("GDD_ETCD_PASS", "hunter2"),
                ("GDD_ETCD_LEASE", "7s"),
            ];
            let value = |name: &str| {
                variables
                    .iter()
                    .find(|variable| variable.0 == name)
                    .map(|variable| variable.1.to_owned())
            };
            Etcd::from_config(&Config::from_lookup(value).unwrap())
        };
        assert_eq!(
            format!("{:?}", read("a, b:1").unwrap()),
            "Etcd(/doudou/ at http://a:2379, http://b:1)"
        );
        let etcd = read("a").unwrap().0;
        assert_eq!((etcd.user(), etcd.lease()), (Some("root"), Duration::from_secs(7)));
        assert_eq!(
            read("").unwrap_err().to_string(),
            "GDD_ETCD_ENDPOINTS isn't set, it should be the addresses of etcd, like \
             `etcd-0:2379,etcd-1:2379`"
        );
        assert_eq!(
            read("a/b").unwrap_err().to_string(),
            "GDD_ETCD_ENDPOINTS: the address `a/b` of etcd: it must not have a path"
        );
        assert_eq!(
            Etcd::from_config(&Config { etcd_endpoints: vec!["a".into()], ..Config::default() })
                .unwrap()
                .0
                .user(),
            None
        );
    }
}
