//! Responses to requests that match no route.

use std::borrow::Cow;

use http::header::{ALLOW, HeaderValue};
use http::{Method, StatusCode};

use crate::context::no_route::NoRoute;
use crate::{Body, Problem, Response};

/// The reason why no route matches a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RouteError {
    /// No route has the path: 404.
    NotFound,
    /// The path has no route for the method: 405.
    Method {
        /// The methods that the path has, as the `allow` header lists them.
        allow: &'static str,
    },
    /// A request with the method OPTIONS: 204.
    Options {
        /// The methods that the path has, as the `allow` header lists them.
        allow: &'static str,
    },
}

impl RouteError {
    /// Returns the error for a path that has routes, but none for this method.
    pub fn method(method: &Method, allow: &'static str) -> Self {
        if *method == Method::OPTIONS { Self::Options { allow } } else { Self::Method { allow } }
    }

    pub(crate) fn not_found() -> Problem {
        Problem::new(404).with_detail("no route matches this path")
    }

    pub(crate) fn into_response(self) -> Response {
        match self {
            Self::NotFound => unrouted(Self::not_found()),
            Self::Method { allow } => method_not_allowed(allow.into()),
            Self::Options { allow } => options_response(allow.into()),
        }
    }
}

fn unrouted(problem: Problem) -> Response {
    let mut response = problem.into_response();
    response.extensions_mut().insert(NoRoute);
    response
}

/// Builds the 204 that answers OPTIONS with the allowed methods.
pub(super) fn options_response(allow: Cow<'static, str>) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    with_allow_header(response, allow)
}

/// Builds the 405 that lists the allowed methods.
pub(super) fn method_not_allowed(allow: Cow<'static, str>) -> Response {
    let problem = Problem::new(405).with_detail(format_args!("this path takes {allow}"));
    with_allow_header(unrouted(problem), allow)
}

fn with_allow_header(mut response: Response, allow: Cow<'static, str>) -> Response {
    let allow = match allow {
        Cow::Borrowed(text) => Ok(HeaderValue::from_static(text)),
        Cow::Owned(text) => HeaderValue::try_from(text),
    };
    // Method names are always valid in a header.
    if let Ok(allow) = allow {
        response.headers_mut().insert(ALLOW, allow);
    }
    response
}
