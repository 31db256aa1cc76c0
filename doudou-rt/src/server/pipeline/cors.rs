//! Cross-origin resource sharing as `GDD_CORS_ORIGINS` configures it.
//!
//! tower-http's layer isn't used, because a layer is part of the server's type and would cost every
//! request even without the setting.

use http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE,
    ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN, SET_COOKIE, VARY,
};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};

use crate::config::origin::Origins;
use crate::layer::{EXPOSED_HEADERS, PREFLIGHT_MAX_AGE};
use crate::{Config, ConfigError, Problem, Response};

/// The CORS settings of a server.
pub(crate) struct Cors {
    origins: Origins,
    credentials: bool,
}

/// The CORS decision for one request, kept until its response is ready.
pub(crate) struct Grant {
    /// The value of `access-control-allow-origin`; `None` if the origin isn't allowed.
    origin: Option<HeaderValue>,
    credentials: bool,
}

impl Cors {
    /// Reads the settings; `None` if no origin is set.
    pub(crate) fn new(config: &Config) -> Result<Option<Self>, ConfigError> {
        let credentials = config.cors_credentials;
        Ok(config.allowed_origins()?.map(|origins| Self { origins, credentials }))
    }

    /// Decides whether the origin of a request may read the response.
    pub(crate) fn grant(&self, headers: &HeaderMap) -> Grant {
        let origin = match &self.origins {
            Origins::Any => Some(HeaderValue::from_static("*")),
            Origins::Listed(listed) => headers
                .get(ORIGIN)
                .and_then(|sent| listed.iter().find(|origin| *origin == sent))
                .cloned(),
        };
        Grant { origin, credentials: self.credentials }
    }
}

impl Grant {
    /// Whether the request's origin may send cookies.
    pub(crate) fn admits_credentials(&self) -> bool {
        self.credentials && self.origin.is_some()
    }

    /// Returns the response to a preflight request; `None` for any other request.
    pub(crate) fn preflight(&self, method: &Method, request: &HeaderMap) -> Option<Response> {
        if method != Method::OPTIONS || !request.contains_key(ORIGIN) {
            return None;
        }
        let requested = request.get(ACCESS_CONTROL_REQUEST_METHOD)?;
        if self.origin.is_none() {
            let detail = "this origin is not listed in GDD_CORS_ORIGINS";
            return Some(Problem::new(403).with_detail(detail).into_response());
        }
        let mut response = Response::default();
        *response.status_mut() = StatusCode::NO_CONTENT;
        let headers = response.headers_mut();
        headers.insert(ACCESS_CONTROL_ALLOW_METHODS, requested.clone());
        headers.insert(ACCESS_CONTROL_MAX_AGE, PREFLIGHT_MAX_AGE.as_secs().into());
        let vary = "access-control-request-method, access-control-request-headers";
        headers.insert(VARY, HeaderValue::from_static(vary));
        for names in request.get_all(ACCESS_CONTROL_REQUEST_HEADERS) {
            headers.append(ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
        }
        Some(response)
    }

    /// Adds the CORS headers to a response.
    pub(crate) fn apply(self, headers: &mut HeaderMap) {
        // These calls fail only if the header map is full.
        if self.origin.as_ref().is_none_or(|origin| origin != "*") {
            let _ = headers.try_append(VARY, HeaderValue::from_static("origin"));
        }
        let Some(origin) = self.origin else { return };
        expose_all(headers);
        let _ = headers.try_insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        if self.credentials {
            let yes = HeaderValue::from_static("true");
            let _ = headers.try_insert(ACCESS_CONTROL_ALLOW_CREDENTIALS, yes);
        }
    }
}

/// Extends the default list of `layer::cors` by the response's own headers.
/// A list that the application has chosen stays as it is.
#[inline]
pub(crate) fn extend_default_list(headers: &mut HeaderMap) {
    if cfg!(feature = "cors")
        && headers.get(ACCESS_CONTROL_EXPOSE_HEADERS).is_some_and(|list| list == EXPOSED_HEADERS)
    {
        expose_all(headers);
    }
}

/// Lets scripts read all headers of a response. `*` would have no effect with credentials.
fn expose_all(headers: &mut HeaderMap) {
    let mut list = EXPOSED_HEADERS.to_owned();
    for name in headers.keys().filter(|name| **name != SET_COOKIE).map(HeaderName::as_str) {
        if !name.starts_with("access-control-")
            && !EXPOSED_HEADERS.split(',').any(|exposed| exposed == name)
        {
            list.extend([",", name]);
        }
    }
    if let Ok(list) = HeaderValue::try_from(list) {
        let _ = headers.try_insert(ACCESS_CONTROL_EXPOSE_HEADERS, list);
    }
}
