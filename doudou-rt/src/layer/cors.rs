//! Cross-origin resource sharing (CORS).

use std::time::Duration;

use http::header::{
    CONTENT_DISPOSITION, CONTENT_LENGTH, ETAG, HeaderName, HeaderValue, LOCATION, RETRY_AFTER,
};
use http::{Method, Uri};
pub use tower_http::cors::CorsLayer;
use tower_http::cors::{AllowHeaders, AllowOrigin, Any};

use crate::context::X_REQUEST_ID;

/// Time for which a browser may cache a preflight response.
const MAX_AGE: Duration = Duration::from_secs(600);

/// Response headers that scripts may read in addition to the safelisted ones.
const EXPOSED: [HeaderName; 6] =
    [X_REQUEST_ID, CONTENT_DISPOSITION, CONTENT_LENGTH, ETAG, LOCATION, RETRY_AFTER];

/// Lets scripts of these origins call the service: `https://app.example.org`, or `*` alone for all
/// ([CORS](https://fetch.spec.whatwg.org/#http-cors-protocol)).
///
/// Allows all request headers and all methods that a service can have, and exposes common response
/// headers. Browsers cache the preflight for ten minutes. Cookies and HTTP authentication need
/// `.allow_credentials(true)`, which can't be combined with `*`.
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
        .expose_headers(EXPOSED)
        .max_age(MAX_AGE);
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
    let wrong = || OriginError { text: text.to_owned() };
    let uri: Uri = text.parse().map_err(|_| wrong())?;
    let (Some(scheme), Some(authority)) = (uri.scheme_str(), uri.authority()) else {
        return Err(wrong());
    };
    let needless =
        matches!((scheme, authority.port_u16()), ("http", Some(80)) | ("https", Some(443)));
    let is_origin = text == format!("{scheme}://{authority}")
        && text == text.to_ascii_lowercase()
        && !authority.as_str().contains('@')
        && !needless;
    if is_origin { HeaderValue::from_str(text).map_err(|_| wrong()) } else { Err(wrong()) }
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
