//! Connection pool and proxy settings.

use std::net::IpAddr;
use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, Url};

/// Idle timeout of pooled connections. It is below the server's default of 60 s, because a request
/// sent while the server closes the connection is lost.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// HTTP/2 keep-alive interval and timeout.
const PING: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(5));

/// Returns the settings shared by all clients.
///
/// reqwest's redirect policy cannot see the method. Its retries would go to the same node and
/// bypass the budget. The client therefore does both itself.
fn settings(connect_timeout: Duration) -> ClientBuilder {
    reqwest::Client::builder()
        .connect_timeout(connect_timeout)
        .pool_idle_timeout(POOL_IDLE_TIMEOUT)
        .redirect(Policy::none())
        // With a limit of 0, reqwest does not clone the request.
        .retry(reqwest::retry::never().max_retries_per_request(0))
}

/// Builds the HTTP client for one base URL. Proxy variables apply unless the host is local.
pub(super) fn to_url(
    base_url: &str,
    connect_timeout: Duration,
) -> reqwest::Result<reqwest::Client> {
    let settings = settings(connect_timeout);
    if is_local(base_url) { settings.no_proxy() } else { settings }.build()
}

/// Builds the HTTP client for load balancing. It ignores proxy variables.
pub(super) fn to_nodes(connect_timeout: Duration, http2: bool) -> reqwest::Result<reqwest::Client> {
    let settings = settings(connect_timeout)
        .no_proxy()
        .http2_keep_alive_interval(PING.0)
        .http2_keep_alive_timeout(PING.1);
    if http2 { settings.http2_prior_knowledge() } else { settings }.build()
}

fn is_local(base_url: &str) -> bool {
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
