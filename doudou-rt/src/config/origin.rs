//! The origins that may call a service from a browser.

use http::{HeaderValue, Uri};

use super::parse;

/// The value of `GDD_CORS_ORIGINS`.
#[derive(Debug, PartialEq)]
pub(crate) enum Origins {
    Any,
    Listed(Vec<HeaderValue>),
}

/// Parses `*` or comma-separated origins.
pub(super) fn origins(text: &str) -> Option<Origins> {
    if text == "*" {
        return Some(Origins::Any);
    }
    // Browsers never send a wildcard, so it would match nothing.
    parse::list(text, |item| canonical(item).filter(|_| !item.contains('*'))).map(Origins::Listed)
}

/// Returns an origin as browsers send it: in lower case, without a default port or a final slash.
pub(crate) fn canonical(text: &str) -> Option<HeaderValue> {
    let text = text.strip_suffix('/').unwrap_or(text).to_ascii_lowercase();
    let uri: Uri = text.parse().ok()?;
    let scheme = uri.scheme_str()?;
    let authority = uri.authority()?;
    if text != format!("{scheme}://{authority}") || text.contains('@') {
        return None;
    }
    match (scheme, authority.port_u16()) {
        ("http", Some(80)) | ("https", Some(443)) => format!("{scheme}://{}", authority.host()),
        _ => text,
    }
    .try_into()
    .ok()
}

/// Whether a request with credentials in a cookie needs protection against CSRF.
#[cfg(any(feature = "jwt", feature = "logins"))]
pub(crate) fn needs_check(request: &http::request::Parts) -> bool {
    // A WebSocket begins with a GET, and any page may open one.
    !request.method.is_safe() || request.headers.contains_key("upgrade")
}

/// Whether a request comes from the own origin, from one of `origins`, or from no page at all.
#[cfg(any(feature = "jwt", feature = "logins"))]
pub(crate) fn is_trusted(uri: &Uri, headers: &http::HeaderMap, origins: &[String]) -> bool {
    let header = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let origin = header("origin");
    let is_own = match header("sec-fetch-site") {
        Some(site) => matches!(site, "same-origin" | "none"),
        None => origin.is_none_or(|origin| {
            let own = header("host").or_else(|| Some(uri.authority()?.as_str()));
            let hosts = origin.split_once("://").zip(own);
            hosts.is_some_and(|((_, host), own)| host.eq_ignore_ascii_case(own))
        }),
    };
    let mut listed = origins.iter().filter_map(|text| canonical(text));
    is_own || origin.is_some_and(|origin| listed.any(|allowed| allowed == origin))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_normalised_or_refused() {
        let expected = ["https://a.org", "http://[::1]", "tauri://localhost", "http://b:443"];
        assert_eq!(
            origins("HTTPS://A.org:443/, http://[::1]:80,tauri://localhost ,http://b:443"),
            Some(Origins::Listed(expected.map(HeaderValue::from_static).into()))
        );
        for wrong in
            ["a.org", "localhost:80", "https://*.a.org", "*,http://a", "http://a/x", "null"]
        {
            assert_eq!(origins(wrong), None, "{wrong}");
        }
    }
}
