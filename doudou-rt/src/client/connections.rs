//! Connection pool and proxy settings.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, Url};

/// Idle timeout of pooled connections. It is below the server's default of 60 s, because a request
/// sent while the server closes the connection is lost.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Interval of HTTP/2 keep-alive pings.
const PING_INTERVAL: Duration = Duration::from_secs(10);

/// Time for which a ping may stay unanswered.
const PING_TIMEOUT: Duration = Duration::from_secs(5);

/// The connection on which a request is sent.
#[derive(Debug, Clone, Copy)]
pub(super) enum Connection {
    /// An idle connection, if there is one.
    Pooled,
    /// A new connection. If one idle connection was stale, the others probably are too.
    New,
}

/// The HTTP clients that are used unless the user provides one.
pub(super) struct Connections {
    settings: Settings,
    pooled: reqwest::Client,
    /// The client for requests that need a new connection. It is built on first use, because
    /// loading CA certificates is slow.
    unpooled: OnceLock<reqwest::Client>,
}

#[derive(Default)]
struct Settings {
    connect_timeout: Duration,
    uses_proxy: bool,
    pings: bool,
    http2: bool,
    #[cfg(feature = "client-tls")]
    certificates: Certificates,
}

/// The parsed certificates of a client. The default trusts the system's, and shows none.
#[cfg(feature = "client-tls")]
#[derive(Default)]
struct Certificates {
    authorities: Option<Vec<reqwest::Certificate>>,
    identity: Option<reqwest::Identity>,
}

impl Connections {
    pub(super) fn http(&self, connection: Connection) -> &reqwest::Client {
        match connection {
            // HTTP/2 has one connection per node, which the pool replaces when it breaks.
            Connection::New if !self.settings.http2 => self.unpooled.get_or_init(|| {
                let http = self.settings.builder().pool_max_idle_per_host(0).build();
                http.unwrap_or_else(|_| self.pooled.clone())
            }),
            _ => &self.pooled,
        }
    }
}

impl Settings {
    fn of_url(base_url: &str, connect_timeout: Duration) -> Self {
        Self { uses_proxy: !is_local(base_url), connect_timeout, ..Self::default() }
    }

    /// Returns a reqwest builder without redirects and retries, which this crate handles itself.
    /// reqwest's redirect policy cannot see the method, and its retries would go to the same node
    /// and bypass the budget.
    fn builder(&self) -> ClientBuilder {
        let builder = reqwest::Client::builder()
            .user_agent(concat!("doudou/", env!("CARGO_PKG_VERSION")))
            .connect_timeout(self.connect_timeout)
            .pool_idle_timeout(POOL_IDLE_TIMEOUT)
            .http2_keep_alive_interval(self.pings.then_some(PING_INTERVAL))
            .http2_keep_alive_timeout(PING_TIMEOUT)
            .redirect(Policy::none())
            // With a limit of 0, reqwest does not clone the request.
            .retry(reqwest::retry::never().max_retries_per_request(0));
        #[cfg(feature = "client-tls")]
        let builder = self.certificates.add_to(builder);
        let builder = if self.uses_proxy { builder } else { builder.no_proxy() };
        if self.http2 { builder.http2_prior_knowledge() } else { builder }
    }

    fn build(self) -> reqwest::Result<Arc<Connections>> {
        let pooled = self.builder().build()?;
        Ok(Arc::new(Connections { settings: self, pooled, unpooled: OnceLock::new() }))
    }
}

#[cfg(feature = "client-tls")]
impl Certificates {
    fn add_to(&self, mut builder: ClientBuilder) -> ClientBuilder {
        if let Some(authorities) = &self.authorities {
            builder = builder.tls_certs_only(authorities.clone());
        }
        if let Some(identity) = &self.identity {
            builder = builder.identity(identity.clone());
        }
        builder
    }
}

/// Builds the HTTP clients for one base URL. Proxy variables apply unless the host is local.
pub(super) fn to_url(
    base_url: &str,
    connect_timeout: Duration,
) -> reqwest::Result<Arc<Connections>> {
    Settings::of_url(base_url, connect_timeout).build()
}

/// Like [`to_url`], with certificates in PEM.
#[cfg(feature = "client-tls")]
pub(super) fn with_certificates(
    base_url: &str,
    connect_timeout: Duration,
    authorities: Option<&[u8]>,
    identity: Option<&[u8]>,
) -> reqwest::Result<Arc<Connections>> {
    let certificates = Certificates {
        authorities: authorities.map(reqwest::Certificate::from_pem_bundle).transpose()?,
        identity: identity.map(reqwest::Identity::from_pem).transpose()?,
    };
    Settings { certificates, ..Settings::of_url(base_url, connect_timeout) }.build()
}

/// Builds the HTTP clients for load balancing. They ignore proxy variables.
pub(super) fn to_nodes(
    connect_timeout: Duration,
    http2: bool,
) -> reqwest::Result<Arc<Connections>> {
    Settings { connect_timeout, pings: true, http2, ..Settings::default() }.build()
}

pub(super) fn is_local(base_url: &str) -> bool {
    let Ok(url) = Url::parse(base_url) else { return false };
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']', '.']);
    match host.parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
        Err(_) => host == "localhost" || host.ends_with(".localhost"),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn local_hosts_are_recognized_in_every_spelling() {
        let is_local = |host| super::is_local(&format!("http://{host}:6060/api"));
        let local = "LocalHost localhost. a.localhost 127.8.0.1 0.0.0.0 [::1] [::ffff:127.0.0.1]";
        assert!(local.split(' ').all(is_local));
        assert!(!"localhost.example notlocalhost 192.0.2.1 [2001:db8::1]".split(' ').any(is_local));
    }
}
