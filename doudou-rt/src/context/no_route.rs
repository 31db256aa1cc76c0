//! The header with which a server says that it has no route for a request, so that nothing ran.
//!
//! A client then tries another node, even with a POST. So the mark must never be on a handler's own
//! 404, nor on one that a handler or a fallback has copied from another server.

use http::{HeaderName, HeaderValue, StatusCode};

const X_ROUTE: HeaderName = HeaderName::from_static("x-doudou-route");

/// The extension of the router's own 404 or 405. Unlike a header, it can't come from the network.
#[derive(Clone, Copy)]
pub(crate) struct NoRoute;

/// Whether a response with this status may have the mark.
#[inline]
pub(crate) fn has_status(status: StatusCode) -> bool {
    matches!(status, StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED)
}

/// Gives the header to the router's own response, and removes it from any other.
#[cold]
pub(crate) fn update_mark<B>(response: &mut http::Response<B>) {
    if response.extensions().get::<NoRoute>().is_some() {
        // Fails only if the header map is full.
        let _ = response.headers_mut().try_insert(X_ROUTE, HeaderValue::from_static("none"));
    } else {
        response.headers_mut().remove(X_ROUTE);
    }
}

#[cfg(feature = "client")]
#[inline]
pub(crate) fn is_marked(response: &reqwest::Response) -> bool {
    has_status(response.status()) && response.headers().contains_key(X_ROUTE)
}
