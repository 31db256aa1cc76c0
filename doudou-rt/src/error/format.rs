//! Replaces problem details with the error type of `#[errors(…)]`, or with an envelope.

use std::sync::atomic::{AtomicBool, Ordering};

use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue};

use super::{Message, PROBLEM_JSON, Problem};
use crate::Response;
use crate::context::{Current, X_REQUEST_ID};
use crate::envelope::Envelope;

/// Whether a service of this process has an error format. Other programs don't pay for
/// [`ProblemInBody`].
static ENABLED: AtomicBool = AtomicBool::new(false);

/// A response extension with the problem in the body, which a layer may have compressed.
#[derive(Clone)]
struct ProblemInBody(Problem);

/// Records that `problem` is the body of a response.
pub(super) fn mark(response: &mut Response, problem: Problem) {
    if ErrorFormat::is_enabled() {
        response.extensions_mut().insert(ProblemInBody(problem));
    }
}

/// The format in which a route sends its problems.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum ErrorFormat {
    /// The generated encoder for `#[errors(…)]` or `#[from_problem]`.
    Custom(fn(Problem) -> Response),
    /// `#[envelope(…)]`.
    Envelope(&'static Envelope),
}

impl ErrorFormat {
    /// Makes all later responses with problem details convertible.
    pub fn enable() {
        // Avoid writes to a cache line that all threads read.
        if !Self::is_enabled() {
            ENABLED.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) fn is_enabled() -> bool {
        ENABLED.load(Ordering::Relaxed)
    }

    /// Whether the format applies to a request with this envelope. A call of gRPC or MCP has none.
    pub fn allows(&self, envelope: Option<&Envelope>) -> bool {
        envelope.is_some() || !matches!(self, Self::Envelope(_))
    }

    /// Converts a response with problem details. Returns any other response unchanged.
    pub fn apply(self, mut response: Response) -> Response {
        if Self::applies_to(&response) {
            self.convert(&mut response, Current::get().id);
        }
        response
    }

    #[inline]
    pub(crate) fn applies_to(response: &Response) -> bool {
        if response.extensions().get::<ProblemInBody>().is_none() {
            return false;
        }
        // A layer that turns an error into a success may have given it a body of its own.
        let has_details = response
            .headers()
            .get(CONTENT_TYPE)
            .is_some_and(|content_type| content_type == PROBLEM_JSON);
        response.status().as_u16() >= 400 || response.status().is_success() && has_details
    }

    /// Replaces the problem details of a response, and the headers that describe them.
    ///
    /// An error status that a layer has set becomes the problem's. A success status stays on the
    /// response, while the problem keeps its own.
    #[cold]
    pub(crate) fn convert(self, response: &mut Response, request_id: Option<HeaderValue>) {
        let Some(ProblemInBody(mut problem)) = response.extensions_mut().remove() else { return };
        let is_sent_as_success = response.status().is_success();
        if !is_sent_as_success {
            problem.status = response.status();
        }
        for name in [CONTENT_TYPE, CONTENT_LENGTH, CONTENT_ENCODING] {
            response.headers_mut().remove(name);
        }
        let converted = match self {
            Self::Custom(encode) => {
                let mut headers = response.headers().clone();
                headers.extend(request_id.map(|id| (X_REQUEST_ID, id)));
                encode(problem.with_message(Message { headers, body: None, is_declared: false }))
            }
            Self::Envelope(envelope) => envelope.error(&problem),
        };
        let (parts, body) = converted.into_parts();
        response.headers_mut().extend(parts.headers);
        if !is_sent_as_success {
            *response.status_mut() = parts.status;
        }
        *response.body_mut() = body;
    }
}
