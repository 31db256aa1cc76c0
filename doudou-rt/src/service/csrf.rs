//! Protects the credentials in cookies against cross-site request forgery. `SameSite` alone would
//! admit other subdomains and ports.

use http::{HeaderMap, Uri};

use crate::config::origin::{AdmittedByCors, canonical};
use crate::{Caller, KeyPlace, Problem, Result, Scheme};

/// The other origins whose pages may use a cookie, besides those that CORS admits with credentials.
#[derive(Clone, Copy)]
pub(crate) struct Trusted<'a> {
    pub(crate) origins: &'a [String],
    /// The place where the user lists them.
    pub(crate) list: &'static str,
}

impl Trusted<'_> {
    /// Like [`check`](Self::check), if the caller has sent a cookie and may change data.
    pub(crate) fn check_caller(self, caller: &Caller<'_>) -> Result<()> {
        let request = caller.parts;
        let is_cookie = matches!(caller.scheme, Scheme::ApiKey { place: KeyPlace::Cookie, .. });
        // A WebSocket begins with a GET, and any page may open one.
        let may_change_data = !request.method.is_safe() || request.headers.contains_key("upgrade");
        if !is_cookie || !may_change_data {
            return Ok(());
        }
        self.check(&request.uri, &request.headers, request.extensions.get().copied())
    }

    /// Fails with a 403 unless a request comes from the server's origin, from a trusted one, or from
    /// no page at all.
    pub(crate) fn check(
        self,
        uri: &Uri,
        headers: &HeaderMap,
        cors: Option<AdmittedByCors>,
    ) -> Result<()> {
        let origin = header_text(headers, "origin");
        let is_local = match (header_text(headers, "sec-fetch-site"), origin) {
            (Some(site), _) => matches!(site, "same-origin" | "none"),
            (None, Some(origin)) => has_request_host(origin, uri, headers),
            // Without either header, the request comes from no page.
            (None, None) => true,
        };
        let is_listed = |origin: &str| {
            self.origins.iter().filter_map(|text| canonical(text)).any(|listed| listed == origin)
        };
        if is_local || cors.is_some() || origin.is_some_and(is_listed) {
            return Ok(());
        }
        let detail = format!(
            "the request comes from another origin, which neither {} lists nor CORS admits with credentials",
            self.list
        );
        Err(Problem::new(403).with_code("CrossOrigin").with_detail(detail).into())
    }
}

/// Whether `origin` has the host and port that the request was sent to. Its scheme is ignored.
fn has_request_host(origin: &str, uri: &Uri, headers: &HeaderMap) -> bool {
    let Some((_, origin_host)) = origin.split_once("://") else { return false };
    let request_host = header_text(headers, "host").or_else(|| Some(uri.authority()?.as_str()));
    request_host.is_some_and(|host| origin_host.eq_ignore_ascii_case(host))
}

/// Returns the value of a header. A value that isn't ASCII text counts as empty, not as absent.
fn header_text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}
