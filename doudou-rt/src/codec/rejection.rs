//! Rejected requests and their responses.

use super::finding::{Finding, InvalidRequest, More};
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
    /// Findings that aren't rendered yet.
    Findings(Box<InvalidRequest>),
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

impl Refusal {
    /// Shortens the problem's `detail` and `errors`, which may quote the request.
    fn new(problem: Problem) -> Box<Self> {
        let is_invalid_request = problem.status == 400;
        let problem = shorten::problem(problem);
        Box::new(Self { problem, headers: HeaderMap::new(), is_invalid_request })
    }
}

impl Rejection {
    /// Creates a rejection with additional response headers.
    pub(crate) fn with_headers(problem: Problem, headers: HeaderMap) -> Self {
        Self(Kind::Problem(Box::new(Refusal { problem, headers, is_invalid_request: false })))
    }

    /// Creates the 400 for a request with one finding.
    pub(super) fn of_finding(finding: Finding) -> Self {
        Self::of_invalid_request(InvalidRequest { findings: vec![finding], more: More::Exactly(0) })
    }

    pub(super) fn of_invalid_request(request: InvalidRequest) -> Self {
        Self(Kind::Findings(Box::new(request)))
    }

    /// Returns the findings of an invalid request. Other rejections have none.
    pub(super) fn findings_mut(&mut self) -> &mut [Finding] {
        match &mut self.0 {
            Kind::Findings(request) => &mut request.findings,
            Kind::Problem(_) | Kind::RouteError(_) => &mut [],
        }
    }

    /// Renders the findings, if there are any. A routing error has no problem.
    fn into_refusal(self) -> Result<Box<Refusal>, RouteError> {
        match self.0 {
            Kind::Findings(request) => Ok(Refusal::new(request.to_problem())),
            Kind::Problem(refusal) => Ok(refusal),
            Kind::RouteError(error) => Err(error),
        }
    }

    #[cfg(feature = "grpc")]
    pub(crate) fn into_problem(self) -> Problem {
        match self.into_refusal() {
            Ok(refusal) => refusal.problem,
            Err(_) => RouteError::not_found(),
        }
    }

    /// Replaces the status of an invalid request.
    fn with_invalid_status(self, status: u16) -> Self {
        let mut refusal = match self.into_refusal() {
            Ok(refusal) => refusal,
            Err(error) => return error.into(),
        };
        if refusal.is_invalid_request {
            let Problem { status, title, .. } = Problem::new(status);
            refusal.problem.status = status;
            refusal.problem.title = title;
        }
        Self(Kind::Problem(refusal))
    }

    /// Builds the response.
    pub fn into_response(self) -> Response {
        match self.into_refusal() {
            Ok(refusal) => {
                let Refusal { problem, headers, .. } = *refusal;
                let mut response = problem.into_response();
                response.headers_mut().extend(headers);
                response
            }
            Err(error) => error.into_response(),
        }
    }
}

#[cfg(test)]
impl Rejection {
    pub(super) fn problem(&self) -> Option<Problem> {
        match &self.0 {
            Kind::Findings(request) => Some(Refusal::new(request.to_problem()).problem),
            Kind::Problem(refusal) => Some(refusal.problem.clone()),
            Kind::RouteError(_) => None,
        }
    }
}

impl From<Problem> for Rejection {
    /// Shortens `detail` and `errors`, which may quote the request.
    fn from(problem: Problem) -> Self {
        Self(Kind::Problem(Refusal::new(problem)))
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
    answer.map_err(move |rejection| rejection.with_invalid_status(status))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejection_is_small_enough_for_the_error_of_a_result() {
        assert!(size_of::<Rejection>() < 32);
    }
}
