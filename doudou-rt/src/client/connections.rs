//! Connection pool and redirect settings.

use std::time::Duration;

use reqwest::redirect::{Action, Attempt, Policy};
use reqwest::{ClientBuilder, Url};

/// Idle timeout of pooled connections. It is below the server's default of 60 s, because a request
/// sent while the server closes the connection is lost.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// HTTP/2 keep-alive interval and timeout.
const PING: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(5));

/// Maximum redirects per request.
const MAX_REDIRECTS: usize = 10;

/// Returns the settings shared by all clients.
pub(super) fn settings(connect_timeout: Duration) -> ClientBuilder {
    reqwest::Client::builder()
        .connect_timeout(connect_timeout)
        .pool_idle_timeout(POOL_IDLE_TIMEOUT)
        .redirect(Policy::custom(same_origin))
}

/// Builds the HTTP client for load balancing. reqwest's retries are off because they would go to
/// the same node and bypass the budget.
pub(super) fn to_nodes(
    connect_timeout: Duration,
    http2: bool,
) -> Result<reqwest::Client, reqwest::Error> {
    let mut settings = settings(connect_timeout)
        // With a limit of 0, reqwest does not clone the request.
        .retry(reqwest::retry::never().max_retries_per_request(0))
        .http2_keep_alive_interval(PING.0)
        .http2_keep_alive_timeout(PING.1);
    if http2 {
        settings = settings.http2_prior_knowledge();
    }
    settings.build()
}

/// Follows only same-origin redirects, so that credentials do not leak. Others become the response.
fn same_origin(attempt: Attempt<'_>) -> Action {
    let first = attempt.previous().first().map(Url::origin);
    if attempt.previous().len() > MAX_REDIRECTS {
        attempt.error("too many redirects")
    } else if first.is_some_and(|first| first == attempt.url().origin()) {
        attempt.follow()
    } else {
        attempt.stop()
    }
}
