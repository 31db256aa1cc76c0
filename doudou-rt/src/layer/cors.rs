//! Cross-origin resource sharing (CORS).

use http::{HeaderName, HeaderValue, Method};
pub use tower_http::cors::CorsLayer;
use tower_http::cors::{AllowHeaders, AllowOrigin, Any};

use super::{EXPOSED_HEADERS, PREFLIGHT_MAX_AGE};
use crate::config::origin::canonical;

/// Lets scripts of these origins call the service: `https://app.example.org`, or `*` alone for all
/// ([CORS](https://fetch.spec.whatwg.org/#http-cors-protocol)).
///
/// Allows all request headers and all methods that a service can have. Exposes common response
/// headers, and in a [`Server`](crate::Server) all others too, unless `.expose_headers(…)` replaces
/// the list. Browsers cache the preflight for ten minutes. Cookies and HTTP authentication need
/// `.allow_credentials(true)`, which can't be combined with `*`.
///
/// The setting `GDD_CORS_ORIGINS` does the same without code. Use the layer instead for a rule that
/// a list can't express, such as a wildcard for subdomains: its `allow_origin` accepts a function as
/// an `AllowOrigin::predicate`. Leave `GDD_CORS_CREDENTIALS` off in that case.
///
/// The layer answers preflight requests itself. Add it after layers that could reject them.
///
/// ```
/// let cors = doudou_rt::layer::cors(["https://app.example.org"])?.allow_credentials(true);
/// assert!(doudou_rt::layer::cors(["app.example.org"]).is_err());
/// # Ok::<(), doudou_rt::layer::OriginError>(())
/// ```
///
/// # Errors
///
/// Fails if an origin isn't in the form that browsers send, or if `*` is combined with other
/// origins.
pub fn cors<I>(origins: I) -> Result<CorsLayer, OriginError>
where
    I: IntoIterator<Item: AsRef<str>>,
{
    let origins: Vec<I::Item> = origins.into_iter().collect();
    let layer = CorsLayer::new()
        .allow_methods([
            Method::GET,
            Method::HEAD,
            Method::POST,
            Method::PUT,
            Method::PATCH,
            Method::DELETE,
        ])
        .allow_headers(AllowHeaders::mirror_request())
        .expose_headers(EXPOSED_HEADERS.split(',').map(HeaderName::from_static).collect::<Vec<_>>())
        .max_age(PREFLIGHT_MAX_AGE);
    if let [all] = origins.as_slice()
        && all.as_ref() == "*"
    {
        return Ok(layer.allow_origin(Any));
    }
    let origins: Vec<HeaderValue> =
        origins.iter().map(|text| origin(text.as_ref())).collect::<Result<_, _>>()?;
    Ok(layer.allow_origin(AllowOrigin::list(origins)))
}

/// Parses an origin in the form that browsers send: lower case, without a default port.
fn origin(text: &str) -> Result<HeaderValue, OriginError> {
    canonical(text)
        .filter(|origin| origin == text)
        .ok_or_else(|| OriginError { text: text.to_owned() })
}

/// An invalid origin passed to [`cors()`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the origin is `{text}`, but must be a scheme and a host as browsers send them, like \
     `https://app.example.org` or `http://localhost:8080`; `*` alone stands for all"
)]
pub struct OriginError {
    text: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_what_browsers_send() {
        for right in ["https://a.org", "http://localhost:8080", "https://[::1]:8443"] {
            assert_eq!(origin(right).unwrap(), right);
        }
        for wrong in [
            "",
            "*",
            "a.org",
            "//a.org",
            "https://a.org/",
            "https://a.org/x",
            "https://A.org",
            "https://a.org:443",
            "http://a.org:80",
            "https://me@a.org",
            "https://a.org?x",
            "null",
        ] {
            assert!(origin(wrong).is_err(), "{wrong}");
        }
        assert!(cors(["*"]).is_ok());
        assert!(cors(["https://a.org", "*"]).is_err());
    }
}
