//! The header with which a server says that it has no route for a request, so that nothing ran.
//!
//! A client then tries another node, even with a POST. So the mark must never count on a handler's
//! own 404. Nor may it count after a redirect, or if a proxy has copied it from the response to
//! another request. Its value therefore identifies the request's method and path.

use doudou_cluster::hash::fnv1a;
use http::{HeaderName, HeaderValue, Method, StatusCode};

pub(crate) const X_NO_ROUTE: HeaderName = HeaderName::from_static("x-doudou-no-route");

/// The extension of the router's own 404 or 405. Unlike a header, it can't come from the network.
#[derive(Clone, Copy)]
pub(crate) struct NoRoute;

/// Returns the header's value. It is a hash, because a path may be long or secret.
pub(crate) fn mark(method: &Method, path: &str) -> HeaderValue {
    fnv1a(format!("{method} {path}").as_bytes()).into()
}

/// Whether a response with this status may have the mark.
#[inline]
pub(crate) fn has_status(status: StatusCode) -> bool {
    matches!(status, StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED)
}

/// Gives the header to the router's own response, and removes it from any other.
#[cold]
pub(crate) fn update_mark<B>(response: &mut http::Response<B>, method: &Method, path: &str) {
    if response.extensions().get::<NoRoute>().is_some() {
        // Fails only if the header map is full.
        let _ = response.headers_mut().try_insert(X_NO_ROUTE, mark(method, path));
    } else {
        response.headers_mut().remove(X_NO_ROUTE);
    }
}

/// Returns the mark of a response, which may be that of another request.
#[cfg(feature = "client")]
#[inline]
pub(crate) fn mark_of(response: &reqwest::Response) -> Option<&HeaderValue> {
    if has_status(response.status()) { response.headers().get(X_NO_ROUTE) } else { None }
}
