//! The header with which a discovered call names its cluster and its service.
//!
//! Discovery needs seconds to notice a dead node. By then, a node of another cluster or service may
//! have its address, and would answer its calls.

use http::{HeaderMap, HeaderName, HeaderValue};

use crate::Problem;
use crate::error::Message;

/// In a request, the intended callee. In a response, the mark of a refusal.
pub(crate) const X_CALLEE: HeaderName = HeaderName::from_static("x-doudou-callee");

/// Returns the response to a call that was meant for another node.
#[cold]
pub(crate) fn refusal() -> Box<Problem> {
    let problem =
        Problem::new(421).with_detail("this call was meant for another cluster or service");
    let headers = HeaderMap::from_iter([(X_CALLEE, HeaderValue::from_static("other"))]);
    Box::new(problem.with_message(Message { headers, body: None, is_declared: true }))
}

/// Whether a response is that of [`refusal`]. A handler's own 421 may follow a side effect.
#[cfg(feature = "client")]
#[inline]
pub(crate) fn is_refusal(response: &reqwest::Response) -> bool {
    response.status() == http::StatusCode::MISDIRECTED_REQUEST
        && response.headers().contains_key(X_CALLEE)
}
