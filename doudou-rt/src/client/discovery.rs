//! Requests to an OpenID Connect provider, which is known by its issuer URL.

use std::path::PathBuf;
use std::time::Duration;

use http::StatusCode;
use http::header::ACCEPT;
use reqwest::{RequestBuilder, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::connections::is_local;
use crate::config::notice;
use crate::error::Chain;

/// The path of the metadata below the issuer URL.
const WELL_KNOWN: &str = "/.well-known/openid-configuration";

const JSON: &str = "application/json";

/// Timeout of one request, including its response body.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum size of a response, in bytes.
const LIMIT: usize = 1 << 20;

/// The parts of a provider's metadata that are in use (OpenID Connect Discovery, section 3).
#[derive(Deserialize)]
#[cfg_attr(not(feature = "jwt"), allow(dead_code))]
pub(crate) struct Metadata {
    pub(crate) issuer: String,
    pub(crate) jwks_uri: Option<String>,
    pub(crate) authorization_endpoint: Option<String>,
    pub(crate) token_endpoint: Option<String>,
    pub(crate) token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

/// A provider's address and an HTTP client for it. Errors are texts for the log.
#[derive(Clone)]
pub(crate) struct Discovery {
    /// The issuer URL, without a trailing slash.
    pub(crate) url: String,
    /// The query of the metadata's URL, with its `?`.
    query: String,
    /// A file with the bearer token that the provider requires for its metadata and keys.
    pub(crate) token_file: Option<PathBuf>,
    http: reqwest::Client,
}

impl Discovery {
    /// Accepts the issuer URL or the URL of its metadata. The error is the end of a sentence, which
    /// the caller begins with the name of the setting.
    pub(crate) fn new(issuer: &str) -> Result<Self, &'static str> {
        let mut url = match Url::parse(issuer.trim()) {
            Ok(url) if is_issuer_url(&url) => url,
            _ => return Err("must be an issuer URL such as https://id.example.com"),
        };
        let query = url.query().map_or_default(|query| format!("?{query}"));
        url.set_query(None);

        let is_https = url.scheme() == "https";
        let is_local = is_local(url.as_str());
        if is_https && !cfg!(feature = "client-tls") {
            return Err("has https, which needs the feature `client-tls` of doudou-rt");
        }
        if !is_https && !is_local {
            notice(format_args!("{url} has no https, so the network to it must be trusted"));
        }

        let http = http_client(is_local)
            .map_err(|_| "can't be called without the system's CA certificates")?;
        let url = url.as_str().trim_end_matches('/').trim_end_matches(WELL_KNOWN).to_owned();
        Ok(Self { url, query, token_file: None, http })
    }

    /// Whether `issuer` is the provider's URL, apart from a trailing slash.
    #[cfg(feature = "jwt")]
    pub(crate) fn is_issuer(&self, issuer: &str) -> bool {
        Url::parse(issuer).is_ok_and(|url| url.as_str().trim_end_matches('/') == self.url)
    }

    pub(crate) async fn metadata(&self) -> Result<Metadata, String> {
        let url = Url::parse(&format!("{}{WELL_KNOWN}{}", self.url, self.query));
        self.get(url.map_err(|error| error.to_string())?, JSON).await
    }

    /// Parses the URL that the metadata has under `name`. It must have https, unless the issuer URL
    /// has plain http too.
    pub(crate) fn endpoint(&self, name: &str, url: Option<&str>) -> Result<Url, String> {
        let allows_http = self.url.starts_with("http:");
        if let Some(url) = url
            && let Ok(url) = Url::parse(url)
            && (url.scheme() == "https" || (allows_http && url.scheme() == "http"))
        {
            return Ok(url);
        }
        Err(format!("{}{WELL_KNOWN} has no https URL in `{name}`", self.url))
    }

    pub(super) fn post(&self, url: Url) -> RequestBuilder {
        self.http.post(url).header(ACCEPT, JSON)
    }

    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        url: Url,
        accept: &str,
    ) -> Result<T, String> {
        let mut request = self.http.get(url.clone()).header(ACCEPT, accept);
        // The metadata may name URLs of other servers, which must not get the token.
        let has_issuer_origin =
            Url::parse(&self.url).is_ok_and(|issuer| issuer.origin() == url.origin());
        if has_issuer_origin && let Some(path) = &self.token_file {
            // The file is read each time, because Kubernetes replaces the token.
            let token = std::fs::read_to_string(path);
            let token = token.map_err(|error| format!("{}: {error}", path.display()))?;
            request = request.bearer_auth(token.trim_start_matches('\u{feff}').trim());
        }
        let (status, body) = send(request).await?;
        if !status.is_success() {
            return Err(format!("{url} answered {status}"));
        }
        let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&body);
        serde_json::from_slice(body).map_err(|error| format!("{url} is not as expected: {error}"))
    }
}

/// Whether `url` is an http or https URL without credentials and without a fragment.
fn is_issuer_url(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https")
        && url.username().is_empty()
        && url.password().is_none()
        && url.fragment().is_none()
}

/// Builds the HTTP client for a provider. Proxy variables apply unless the provider is local.
fn http_client(is_local: bool) -> reqwest::Result<reqwest::Client> {
    let mut builder = reqwest::Client::builder()
        // A redirect could downgrade the connection, or pass a secret on.
        .redirect(reqwest::redirect::Policy::none())
        .timeout(REQUEST_TIMEOUT)
        // Requests are rare, and an idle connection may have been closed meanwhile.
        .pool_max_idle_per_host(0)
        .user_agent(concat!("doudou/", env!("CARGO_PKG_VERSION")));
    if is_local {
        builder = builder.no_proxy();
    }
    builder.build()
}

/// Returns the status and the body of the response.
pub(super) async fn send(request: RequestBuilder) -> Result<(StatusCode, Vec<u8>), String> {
    let failed = |error: reqwest::Error| Chain(&error).to_string();
    let mut response = request.send().await.map_err(failed)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        body.extend_from_slice(&chunk);
        if body.len() > LIMIT {
            return Err(format!("{} sent more than 1 MiB", response.url()));
        }
    }
    Ok((response.status(), body))
}
