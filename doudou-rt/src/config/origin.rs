//! The origins that may call a service from a browser.

use http::{HeaderValue, Uri};

use super::parse;

/// The value of `GDD_CORS_ORIGINS`.
#[derive(Debug, PartialEq)]
pub(crate) enum Origins {
    Any,
    Listed(Vec<HeaderValue>),
}

/// Marks a request whose origin may send cookies, by `GDD_CORS_ORIGINS` and `GDD_CORS_CREDENTIALS`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AdmittedByCors;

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
