//! Leads clients to the service's provider, with protected resource metadata (RFC 9728).

use std::collections::BTreeSet;

use http::header::WWW_AUTHENTICATE;
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use serde_json::json;

use super::Endpoint;
use super::access::wrong_method;
use super::message::json_response;
use crate::config::WrongValue;
#[cfg(feature = "jwt")]
use crate::jwt::resource::{is_audience, issuers};
use crate::service::auth::after_scheme;
use crate::{Body, ConfigError, Response};

/// The start of the metadata's path.
pub(super) const METADATA: &str = "/.well-known/oauth-protected-resource";

/// The public addresses of the endpoint.
pub(super) struct SignIn {
    /// The value of `GDD_MCP_URL`.
    resource: String,
    /// The path of the metadata.
    pub(super) path: String,
    /// The URL of the metadata.
    url: String,
}

impl SignIn {
    /// Fails if the service would refuse the tokens that clients get for `resource`.
    pub(super) fn new(resource: Option<Uri>) -> Result<Option<Self>, ConfigError> {
        let Some(uri) = resource else { return Ok(None) };
        let resource = uri.to_string();
        if !is_audience(&resource) {
            return Err(ConfigError::Values(vec![WrongValue {
                name: "GDD_MCP_URL",
                value: resource,
                accepts: "listed in JWT_AUDIENCE, because clients ask JWT_PROVIDER for tokens with \
                          this audience; without a `Jwt` that has a provider, leave it empty",
            }]));
        }
        let path = [METADATA, uri.path().trim_end_matches('/')].concat();
        let origin = resource.strip_suffix(uri.path()).unwrap_or(&resource);
        let url = [origin, &path].concat();
        Ok(Some(Self { resource, path, url }))
    }
}

impl Endpoint {
    /// Returns the scopes of all tools.
    pub(super) fn scopes(&self) -> Vec<&'static str> {
        let scopes = self.all_tools().flat_map(|tool| tool.route.scopes).copied();
        scopes.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Answers a request for the metadata.
    pub(crate) async fn metadata(&self, method: &Method) -> Response {
        if method != Method::GET && method != Method::HEAD {
            return wrong_method("GET, HEAD", "the metadata can only be read").into_response();
        }
        let resource = self.sign_in.as_ref().map_or("", |sign_in| &sign_in.resource);
        let issuers = issuers(resource).await;
        let mut metadata = json!({
            "resource": resource,
            "authorization_servers": issuers,
            "bearer_methods_supported": ["header"],
        });
        let scopes = self.scopes();
        if !scopes.is_empty() {
            metadata["scopes_supported"] = json!(scopes);
        }
        json_response(StatusCode::OK, metadata.to_string()).map(Body::from)
    }

    /// Adds the metadata's URL and the needed scopes to a bearer challenge. That challenge becomes
    /// the first, because clients read no other.
    pub(crate) fn extend_challenge(&self, headers: &mut HeaderMap, scopes: &[&str]) {
        let challenges = headers.get_all(WWW_AUTHENTICATE).iter().cloned();
        let (bearers, others): (Vec<_>, Vec<_>) =
            challenges.partition(|challenge| after_scheme(challenge, "bearer").is_some());
        let Some(Ok(bearer)) = bearers.first().map(HeaderValue::to_str) else { return };
        let mut challenge = bearer.to_owned();
        let url = self.sign_in.as_ref().map_or("", |sign_in| &sign_in.url);
        for (name, value) in [("resource_metadata=", url), ("scope=", &scopes.join(" "))] {
            if !value.is_empty() && !bearer.contains(name) {
                challenge.extend([", ", name, "\"", value, "\""]);
            }
        }
        let Ok(challenge) = HeaderValue::try_from(challenge.into_bytes()) else { return };
        headers.insert(WWW_AUTHENTICATE, challenge);
        headers.extend(others.into_iter().map(|other| (WWW_AUTHENTICATE, other)));
    }
}

#[cfg(not(feature = "jwt"))]
fn is_audience(_: &str) -> bool {
    false
}

#[cfg(not(feature = "jwt"))]
fn issuers(_: &str) -> impl Future<Output = Vec<String>> {
    std::future::ready(Vec::new())
}
