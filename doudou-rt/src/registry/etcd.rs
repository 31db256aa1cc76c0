//! Connects the etcd provider to the settings and to the lifecycle of a server.

use std::fmt;
use std::time::Duration;

use doudou_cluster::discover::{self, EtcdError, Registration};
use doudou_cluster::{Discover, Endpoint, Endpoints};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::Registry;
use crate::config::{Config, Secret};
use crate::server::Handle;

/// Finds services in etcd (version 3), and registers nodes there: [that of a server](Self::announce)
/// or [any other](Self::register).
///
/// It is for fleets that outgrow gossip or mix languages. A node of a service is a key
/// `/doudou/<service in lower case>/<name of the node>` under a lease that the node keeps alive;
/// the value is JSON that any language can write and read:
///
/// ```json
/// { "host": "10.0.0.7", "port": 6060, "https": false, "root_path": "/api",
///   "weight": 1, "zone": "eu-1", "draining": false, "registered_at": 1764414366000 }
/// ```
///
/// Host and port are needed; the others default to `false`, empty, 1 and 0. An IPv6 address may
/// stand in brackets. Members that aren't known are ignored, so that it may be more. What isn't
/// such a value is skipped, logged, and counted in `gdd_discover_failures_total`.
///
/// Nothing here fails because etcd is away: it connects when it is needed, and tries again for
/// ever, after waits of up to 5 seconds. In the meantime what was known stays. What is missing
/// when etcd is back is a suspect for two leases and 5 seconds: it may have lost its lease with
/// etcd, and is about to register anew.
///
/// ```no_run
/// use doudou_rt::registry::{Etcd, Registry};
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
///     let config = Config::from_env()?;
///     let etcd = Etcd::from_config(&config)?;
///     let registry = Registry::new();
///     let server = Server::new(UsersvcServer).config(config).registry(registry.clone());
///     let announced = etcd.announce(server.handle(), registry)?;
///     // A client of another service: `Client::discover("Ordersvc", etcd)`.
///     server.run().await?;
///     announced.await?;
///     Ok(())
/// }
/// ```
#[derive(Clone)]
pub struct Etcd(discover::Etcd);

impl Etcd {
    /// An etcd with these members: `http://host:port`, or `host:port`; the port is 2379 unless it
    /// is said. `https` needs the feature `etcd-tls`, and the authority that signs for etcd
    /// (`with_authority`).
    ///
    /// # Errors
    ///
    /// What is wrong with an address, or that there is none.
    pub fn new<I>(endpoints: I) -> Result<Self, EtcdError>
    where
        I: IntoIterator<Item: AsRef<str>>,
    {
        discover::Etcd::new(endpoints).map(Self)
    }

    /// The etcd that the settings name: `GDD_ETCD_ENDPOINTS`, `GDD_ETCD_USER`, `GDD_ETCD_PASS` and
    /// `GDD_ETCD_LEASE`.
    ///
    /// # Errors
    ///
    /// That `GDD_ETCD_ENDPOINTS` isn't set, or what is wrong with an address.
    pub fn from_config(config: &Config) -> Result<Self, EtcdError> {
        let etcd = discover::Etcd::from_variable("GDD_ETCD_ENDPOINTS", &config.etcd_endpoints)?;
        let etcd = Self(etcd).with_lease(config.etcd_lease);
        Ok(match config.etcd_user.as_str() {
            "" => etcd,
            user => etcd.with_user(user, config.etcd_pass.clone()),
        })
    }

    /// Identifies itself to etcd.
    #[must_use]
    pub fn with_user(self, user: &str, password: impl Into<Secret>) -> Self {
        Self(self.0.with_user(user, password.into().expose()))
    }

    /// Whose signature the certificates of etcd have, in PEM. Nothing is trusted but this.
    #[cfg(feature = "etcd-tls")]
    #[must_use]
    pub fn with_authority(self, pem: &str) -> Self {
        Self(self.0.with_authority(pem))
    }

    /// Identifies itself to etcd by a certificate; both in PEM.
    #[cfg(feature = "etcd-tls")]
    #[must_use]
    pub fn with_identity(self, certificate: &str, key: impl Into<Secret>) -> Self {
        Self(self.0.with_identity(certificate, key.into().expose()))
    }

    /// Where the keys begin. Default: `/doudou`.
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        Self(self.0.with_prefix(prefix))
    }

    /// How long a node stays registered after it was last heard of, in whole seconds, at least
    /// one; etcd may choose more. Default: 5 s.
    #[must_use]
    pub fn with_lease(self, lease: Duration) -> Self {
        Self(self.0.with_lease(lease))
    }

    /// Registers the node of a server under the names of its services, and under
    /// `GDD_SERVICE_NAME`: where `registry` says that it is, which is that of
    /// [`Server::registry`](crate::Server::registry). `GDD_MEM_HOST` and `GDD_MEM_NAME` count with
    /// `GDD_MODE=mono`, too; in etcd, the name is followed by the port.
    ///
    /// It is registered from when the server is ready until it is told to stop or drains, anew
    /// when something changes. The task that is returned is over when it is withdrawn: a program
    /// that waits for it leaves nothing behind. Give the server a `GDD_SHUTDOWN_DELAY` in which
    /// the clients learn of it.
    ///
    /// # Errors
    ///
    /// That this isn't called within a tokio runtime.
    pub fn announce(
        &self,
        server: Handle,
        registry: Registry,
    ) -> Result<JoinHandle<()>, EtcdError> {
        let starting = server.clone();
        let ready = async move { starting.ready().await };
        self.0.announce(ready, async move { server.stopping().await }, registry.0)
    }

    /// Registers a node of a service, in the background, until the [`Registration`] is withdrawn
    /// or dropped. When the lease is lost, because etcd was away for too long or has lost its
    /// data, the node is registered anew.
    ///
    /// The name tells the nodes of a service from each other. Of two that have the same, the last
    /// that registers is known; that way a node that was started anew takes its place at once.
    /// Base URL, weight, zone and whether it is draining are taken over from the endpoint.
    ///
    /// # Errors
    ///
    /// What is wrong with a name or the endpoint; that this isn't called within a tokio runtime.
    pub fn register(
        &self,
        service: &str,
        name: &str,
        endpoint: &Endpoint,
    ) -> Result<Registration, EtcdError> {
        self.0.register(service, name, endpoint)
    }
}

/// Is to be called within a tokio runtime: what is new is listened for there. Outside no endpoint
/// is found, and an error logged.
impl Discover for Etcd {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(service)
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
            let value =
                |name: &str| variables.iter().find(|it| it.0 == name).map(|it| it.1.to_owned());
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
            "GDD_ETCD_ENDPOINTS: the address `a/b` of etcd: it should be without a path"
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
