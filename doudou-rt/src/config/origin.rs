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
    if text.contains('*') {
        return None;
    }
    parse::list(text, canonical).map(Origins::Listed)
}

/// Returns an origin as browsers send it: in lower case, without a default port or a final slash.
pub(crate) fn canonical(text: &str) -> Option<HeaderValue> {
    let text = text.strip_suffix('/').unwrap_or(text).to_ascii_lowercase();
    let uri: Uri = text.parse().ok()?;
    let scheme = uri.scheme_str()?;
    let authority = uri.authority()?;
    // An origin has no path, query or credentials.
    if text != format!("{scheme}://{authority}") || text.contains('@') {
        return None;
    }

    let origin = match (scheme, authority.port_u16()) {
        ("http", Some(80)) | ("https", Some(443)) => format!("{scheme}://{}", authority.host()),
        _ => text,
    };
    HeaderValue::try_from(origin).ok()
}

/// Whether a request with credentials in a cookie needs protection against CSRF.
#[cfg(any(feature = "jwt", feature = "logins"))]
pub(crate) fn needs_check(request: &http::request::Parts) -> bool {
    // A WebSocket begins with a GET, and any page may open one.
    !request.method.is_safe() || request.headers.contains_key("upgrade")
}

/// Whether a request comes from the server's origin, from one of `origins`, or from no page at all.
#[cfg(any(feature = "jwt", feature = "logins"))]
pub(crate) fn is_trusted(uri: &Uri, headers: &http::HeaderMap, origins: &[String]) -> bool {
    let origin = header_text(headers, "origin");
    let is_local = match (header_text(headers, "sec-fetch-site"), origin) {
        (Some(site), _) => matches!(site, "same-origin" | "none"),
        (None, Some(origin)) => has_request_host(origin, uri, headers),
        // Without either header, the request comes from no page.
        (None, None) => true,
    };
    if is_local {
        return true;
    }

    let Some(origin) = origin else { return false };
    origins.iter().filter_map(|text| canonical(text)).any(|allowed| allowed == origin)
}

/// Whether `origin` has the host and port that the request was sent to. Its scheme is ignored.
#[cfg(any(feature = "jwt", feature = "logins"))]
fn has_request_host(origin: &str, uri: &Uri, headers: &http::HeaderMap) -> bool {
    let Some((_, origin_host)) = origin.split_once("://") else { return false };
    let request_host = header_text(headers, "host").or_else(|| Some(uri.authority()?.as_str()));
    request_host.is_some_and(|host| origin_host.eq_ignore_ascii_case(host))
}

/// Returns the value of a header. A value that isn't ASCII text counts as empty, not as absent.
#[cfg(any(feature = "jwt", feature = "logins"))]
fn header_text<'a>(headers: &'a http::HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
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
