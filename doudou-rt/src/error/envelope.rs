//! Replaces problem details with the error type of `#[errors(…)]`.

use std::sync::atomic::{AtomicBool, Ordering};

use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue};

use super::{Message, Problem};
use crate::Response;
use crate::context::{Current, X_REQUEST_ID};

/// Whether a service of this process has an envelope. Other programs don't pay for [`Source`].
static ENABLED: AtomicBool = AtomicBool::new(false);

/// A response extension with the problem in the body, which a layer may have compressed.
#[derive(Clone)]
struct Source(Problem);

/// Records that `problem` is the body of a response.
pub(super) fn mark(response: &mut Response, problem: Problem) {
    if ENABLED.load(Ordering::Relaxed) {
        response.extensions_mut().insert(Source(problem));
    }
}

/// The generated function that encodes a problem as the error type of a service.
#[derive(Debug, Clone, Copy)]
pub struct Envelope(pub fn(Problem) -> Response);

impl Envelope {
    /// Makes all later responses with problem details convertible.
    pub fn enable() {
        // Avoid writes to a cache line that all threads read.
        if !ENABLED.load(Ordering::Relaxed) {
            ENABLED.store(true, Ordering::Relaxed);
        }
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
        response.status().as_u16() >= 400 && response.extensions().get::<Source>().is_some()
    }

    /// Replaces the problem details of a response, and the headers that describe them.
    #[cold]
    pub(crate) fn convert(self, response: &mut Response, request_id: Option<HeaderValue>) {
        let Some(Source(mut problem)) = response.extensions_mut().remove() else { return };
        problem.status = response.status();
        for name in [CONTENT_TYPE, CONTENT_LENGTH, CONTENT_ENCODING] {
            response.headers_mut().remove(name);
        }
        let mut headers = response.headers().clone();
        headers.extend(request_id.map(|id| (X_REQUEST_ID, id)));
        let message = Message { headers, body: None, is_declared: false };
        let (parts, body) = self.0(problem.with_message(message)).into_parts();
        response.headers_mut().extend(parts.headers);
        *response.status_mut() = parts.status;
        *response.body_mut() = body;
    }
}
