//! Rejected requests and their responses.

use super::shorten;
use crate::service::RouteError;
use crate::{Problem, ProblemType, Response};
use futures_util::TryFutureExt;
use http::HeaderMap;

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
    /// Whether the runtime found the request invalid, as opposed to the service's own code.
    is_invalid_request: bool,
}

impl Rejection {
    /// Creates a rejection with additional response headers.
    pub(crate) fn with_headers(problem: Problem, headers: HeaderMap) -> Self {
        Self(Kind::Problem(Box::new(Refusal { problem, headers, is_invalid_request: false })))
    }

    #[cfg(feature = "grpc")]
    pub(crate) fn into_problem(self) -> Problem {
        match self.0 {
            Kind::Problem(refusal) => refusal.problem,
            Kind::RouteError(_) => RouteError::not_found(),
        }
    }

    /// Lets `change` edit each finding of an invalid request, and the problem's `detail`. The
    /// result of `change` is ignored; it is an `Option` only so that `change` can use `?`.
    pub(super) fn map_findings(
        self,
        mut change: impl FnMut(&mut serde_json::Value, &mut String) -> Option<()>,
    ) -> Self {
        let mut problem = match self.0 {
            Kind::Problem(refusal) if refusal.is_invalid_request => refusal.problem,
            _ => return self,
        };
        let mut sentence = problem.detail.take().unwrap_or_default();
        let findings = problem.extension_mut("errors").and_then(|errors| errors.as_array_mut());
        for finding in findings.into_iter().flatten() {
            change(finding, &mut sentence);
        }
        problem.with_detail(sentence).into()
    }

    /// Builds the response.
    pub fn into_response(self) -> Response {
        match self.0 {
            Kind::Problem(refusal) => {
                let Refusal { problem, headers, .. } = *refusal;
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
        let is_invalid_request = problem.status == 400;
        let problem = shorten::problem(problem);
        let refusal = Refusal { problem, headers: HeaderMap::new(), is_invalid_request };
        Self(Kind::Problem(Box::new(refusal)))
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

/// Replaces the 400 for an invalid request by the status of `#[invalid(…)]`.
pub fn with_invalid_status<F: Future<Output = Result<Response, Rejection>>>(
    status: u16,
    answer: F,
) -> impl Future<Output = F::Output> {
    answer.map_err(move |mut rejection| {
        if let Kind::Problem(refusal) = &mut rejection.0
            && refusal.is_invalid_request
        {
            let Problem { status, title, .. } = Problem::new(status);
            refusal.problem.status = status;
            refusal.problem.title = title;
        }
        rejection
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejection_is_small_enough_for_the_error_of_a_result() {
        assert!(size_of::<Rejection>() < 32);
    }
}
