//! Sends refused requests through the layers, but not to the service.

use http::Request;
use http::header::VARY;

use crate::body::Incoming;
use crate::codec::Rejection;
use crate::{Problem, Response};

/// A request extension with the response to a refused request.
#[derive(Clone)]
struct Refused(Problem);

/// Marks both the head and the body as refused, because a layer may replace either.
#[cold]
pub(crate) fn mark(request: &mut Request<Incoming>, problem: &Problem) {
    request.extensions_mut().insert(Refused(problem.clone()));
    request.body_mut().refuse(problem.clone());
}

/// Returns the problem of a refused request.
#[inline]
pub(crate) fn of(request: &Request<Incoming>) -> Option<&Problem> {
    request.body().refusal().or_else(|| Some(&request.extensions().get::<Refused>()?.0))
}

/// Replaces the response of a layer that answered a refused request itself. Keeps the CORS headers.
#[cold]
pub(crate) fn enforce(response: &mut Response, problem: Problem) {
    if response.status() == problem.status {
        return;
    }
    let cors_headers = response
        .headers()
        .iter()
        .filter(|(name, _)| *name == VARY || name.as_str().starts_with("access-control-"))
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    *response = Rejection::with_headers(problem, cors_headers).into_response();
}
