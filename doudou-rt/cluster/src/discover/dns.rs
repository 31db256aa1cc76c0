//! Discovery through DNS address records.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::net::lookup_host;
use tokio::sync::watch;

use super::base_url::{self, BaseUrl};
use super::poll::{Polled, Resolve, Resolved};
use super::{BoxError, Discover, Endpoint, Endpoints};
use crate::node::is_unknown_name;
use crate::syntax::redact_url;

/// Placeholder for the lower-case service name.
const SERVICE: &str = "{service}";

/// Makes an endpoint of each A and AAAA record of a name, such as a headless Kubernetes service.
///
/// Queries the system resolver when a client starts watching, then every 30 seconds. Failures are
/// retried with backoff, starting within a second, and the last endpoints are kept. An outage is
/// logged once; `gdd_discover_failures_total` counts every failure.
///
/// A name that does not exist or has no address means no endpoints, and is queried every 5 seconds.
/// So write the name in full, with a trailing dot. Otherwise the system also tries its search
/// domains, and may then report a lost response as a name that does not exist.
///
/// With HTTPS, the nodes need certificates for their IP addresses.
///
/// ```no_run
/// # mod doudou_rt { pub use doudou_cluster as registry; }
/// use doudou_rt::registry::Dns;
///
/// let users = Dns::new("http://users.default.svc.cluster.local.:6060/api")?;
/// let any = Dns::new("http://{service}.default.svc.cluster.local.:6060/api")?;
/// # Ok::<(), doudou_rt::registry::NameError>(())
/// ```
pub struct Dns(Polled<Addresses>);

impl Dns {
    /// Creates a provider that resolves the host of `base_url`.
    ///
    /// `{service}` in the host is replaced by the lower-case service name. Without it, all services
    /// get the same endpoints.
    ///
    /// # Errors
    ///
    /// Fails if the base URL is invalid or contains credentials.
    pub fn new(base_url: &str) -> Result<Self, NameError> {
        let template = Template::new(base_url)?;
        Ok(Self(Polled::new(Addresses { template })))
    }

    /// Sets the refresh interval. Default: 30 s. Range: 1 s to a year.
    #[must_use]
    pub fn every(self, interval: Duration) -> Self {
        Self(self.0.every(interval))
    }
}

/// Watching needs a tokio runtime. Without one, it logs an error and reports no endpoints.
impl Discover for Dns {
    fn watch(&self, service: &str) -> watch::Receiver<Endpoints> {
        self.0.watch(&service.to_ascii_lowercase())
    }
}

impl fmt::Debug for Dns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Dns").field(&self.0.source().template.text).finish()
    }
}

/// An invalid base URL for DNS discovery.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct NameError(pub(super) String);

/// A base URL whose host may contain `{service}`.
#[derive(Debug)]
pub(super) struct Template {
    /// The base URL as it was configured.
    pub(super) text: String,
    pub(super) base_url: BaseUrl,
    /// The parts of the host before and after the placeholder.
    affixes: Option<(String, String)>,
}

impl Template {
    pub(super) fn new(text: &str) -> Result<Self, NameError> {
        let refuse = |reason: &str| NameError(format!("base URL `{}`: {reason}", redact_url(text)));
        // The placeholder is not valid in a host, so parse the URL with a stand-in for it.
        let stand_in = unused_label(text);
        let filled = text.replacen(SERVICE, &stand_in, 1);
        if filled.contains(SERVICE) {
            return Err(refuse("`{service}` may appear only once"));
        }

        let base_url = base_url::parse(&filled).map_err(|reason| refuse(&reason))?;
        if base_url.user.is_some() {
            return Err(refuse("it must not contain a user or password"));
        }
        if base_url.root_path.contains(&stand_in) {
            return Err(refuse("`{service}` should be in its host"));
        }

        let affixes = base_url.host.split_once(&stand_in);
        let affixes = affixes.map(|(before, after)| (before.to_owned(), after.to_owned()));
        Ok(Self { text: text.to_owned(), base_url, affixes })
    }

    /// Returns the host name to resolve for a service.
    pub(super) fn host(&self, service: &str) -> Result<String, String> {
        let Some((before, after)) = &self.affixes else { return Ok(self.base_url.host.clone()) };
        let host = format!("{before}{service}{after}");
        if base_url::is_host(&host) {
            Ok(host)
        } else {
            Err(format!("`{host}` is not a valid host name"))
        }
    }
}

/// Returns a valid DNS label that occurs nowhere in `url`, ignoring case.
fn unused_label(url: &str) -> String {
    let url = url.to_ascii_lowercase();
    let mut labels = (0..).map(|number| format!("s{number}"));
    labels.find(|label| !url.contains(label)).unwrap_or_default()
}

/// Queries the system resolver.
#[derive(Debug)]
struct Addresses {
    template: Template,
}

impl Resolve for Addresses {
    const PROVIDER: &'static str = "dns";
    // A name server keeps its records through a restart.
    const GRACE_PERIOD: Duration = Duration::ZERO;
    type State = ();

    async fn resolve(&self, service: &str, (): &mut ()) -> Result<Resolved, BoxError> {
        let host = self.template.host(service)?;
        let name = host.trim_start_matches('[').trim_end_matches(']');
        let base_url = &self.template.base_url;
        let port = base_url.port.unwrap_or_else(|| base_url.default_port());
        let found = match lookup_host((name, port)).await {
            Ok(found) => found,
            Err(error) if is_unknown_name(&error) => return Ok(Resolved::unknown_name()),
            Err(error) => return Err(format!("the lookup of `{name}` failed: {error}").into()),
        };
        // The resolver may repeat an address for each socket type.
        let addresses: BTreeSet<IpAddr> =
            found.map(|address| address.ip().to_canonical()).collect();
        let endpoint = |address| {
            let address = SocketAddr::new(address, port);
            Endpoint::new(&format!("{}://{address}{}", base_url.scheme(), base_url.root_path))
        };
        Ok(addresses.into_iter().map(endpoint).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn found(base_url: &str) -> Vec<String> {
        let dns = Dns::new(base_url).unwrap();
        let mut receiver = dns.watch("Localhost");
        let known = receiver.wait_for(|endpoints| *endpoints != Endpoints::Unknown).await.unwrap();
        let Endpoints::Known(endpoints) = &*known else { unreachable!() };
        endpoints.iter().map(|endpoint| endpoint.base_url.to_string()).collect()
    }

    #[tokio::test]
    async fn every_address_of_a_name_is_an_endpoint_with_scheme_port_and_root_path() {
        assert_eq!(found("http://127.0.0.7:6060/api/").await, ["http://127.0.0.7:6060/api"]);
        assert_eq!(found("https://[::1]").await, ["https://[::1]:443"]);
        for template in ["http://localhost:6060", "http://{service}:6060"] {
            let found = found(template).await;
            assert!(found.contains(&"http://127.0.0.1:6060".to_owned()), "{found:?}");
        }
    }

    #[test]
    fn debug_output_shows_only_the_url_template() {
        let dns = Dns::new("http://{service}.svc:6060").unwrap();
        assert_eq!(format!("{dns:?}"), r#"Dns("http://{service}.svc:6060")"#);
    }

    #[test]
    fn the_name_of_the_service_has_one_place_in_the_host() {
        let template = Template::new("http://s0{service}.Default.svc:1/x").unwrap();
        assert_eq!(template.host("users").unwrap(), "s0users.default.svc");
        assert!(template.host("a/b").is_err());
        assert!(Template::new("http://{service}.svc").unwrap().host("").is_err());
        assert!(template.host(&"a".repeat(64)).is_err());
        for (wrong, message) in [
            ("users:1", "base URL `users:1`: it should begin with http:// or https://"),
            (
                "http://{service}.{service}",
                "base URL `http://{service}.{service}`: `{service}` may appear only once",
            ),
            (
                "http://a/{service}",
                "base URL `http://a/{service}`: `{service}` should be in its host",
            ),
            ("http://u:hunter2@a", "base URL `http://a`: it must not contain a user or password"),
        ] {
            assert_eq!(Dns::new(wrong).unwrap_err().to_string(), message);
        }
    }
}
