//! Rejected requests and their responses.

use super::shorten;
use crate::{Body, Problem, ProblemType, Response};
use http::header::{ALLOW, HeaderMap, HeaderValue};
use http::{Method, StatusCode};
use std::borrow::Cow;
use std::time::Duration;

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

    pub(crate) fn into_response(self) -> Response {
        match self {
            Self::NotFound => {
                Problem::new(404).with_detail("no route matches this path").into_response()
            }
            Self::Method { allow } => other_methods(false, allow.into()),
            Self::Options { allow } => other_methods(true, allow.into()),
        }
    }
}

/// Builds the response that lists the allowed methods: 204 for OPTIONS, otherwise 405.
pub(crate) fn other_methods(to_options: bool, allow: Cow<'static, str>) -> Response {
    let mut response = if to_options {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::NO_CONTENT;
        response
    } else {
        Problem::new(405).with_detail(format_args!("this path takes {allow}")).into_response()
    };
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

/// An error response: problem details or a routing error.
#[derive(Debug)]
pub struct Rejection(Kind);

#[derive(Debug)]
enum Kind {
    Problem(Box<Refusal>),
    RouteError(RouteError),
}

/// A problem with additional response headers.
#[derive(Debug)]
struct Refusal {
    problem: Problem,
    headers: HeaderMap,
}

impl Rejection {
    /// Creates a rejection with additional response headers.
    pub(crate) fn with_headers(problem: Problem, headers: HeaderMap) -> Self {
        Self(Kind::Problem(Box::new(Refusal { problem, headers })))
    }

    /// Builds the response.
    pub fn into_response(self) -> Response {
        match self.0 {
            Kind::Problem(refusal) => {
                let Refusal { problem, headers } = *refusal;
                let mut response = problem.into_response();
                response.headers_mut().extend(headers);
                response
            }
            Kind::RouteError(error) => error.into_response(),
        }
    }
}

#[cfg(test)]
impl Rejection {
    pub(super) fn problem(&self) -> Option<&Problem> {
        match &self.0 {
            Kind::Problem(refusal) => Some(&refusal.problem),
            Kind::RouteError(_) => None,
        }
    }
}

impl From<Problem> for Rejection {
    /// Shortens `detail` and `errors`, which may quote the request.
    fn from(problem: Problem) -> Self {
        Self::with_headers(shorten::problem(problem), HeaderMap::new())
    }
}

impl From<RouteError> for Rejection {
    fn from(error: RouteError) -> Self {
        Self(Kind::RouteError(error))
    }
}

/// Converts the error of a service method. Its problem is sent unchanged.
#[expect(clippy::needless_pass_by_value, reason = "generated code passes it to `map_err`")]
pub fn failed<E: ProblemType>(error: E) -> Rejection {
    Rejection::with_headers(error.to_problem(), HeaderMap::new())
}

/// A limit that was exceeded while reading a request body.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BodyError {
    /// The body exceeds the size limit: 413.
    #[error("the body is larger than the limit of {limit} bytes")]
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// The body took too long to arrive: 408.
    #[error("the body didn't arrive within {} s", .timeout.as_secs_f64())]
    TooSlow {
        /// The read timeout.
        timeout: Duration,
    },
}

impl From<&BodyError> for Problem {
    fn from(error: &BodyError) -> Self {
        let status = match error {
            BodyError::TooLarge { .. } => 413,
            BodyError::TooSlow { .. } => 408,
        };
        Self::new(status).with_detail(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejection_is_small_enough_for_the_error_of_a_result() {
        assert!(size_of::<Rejection>() < 32);
    }
}
