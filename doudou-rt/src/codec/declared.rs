//! Encodes and decodes the bodies and headers that results and errors declare.

use std::io;
use std::ops::RangeInclusive;

use http::header::{CONTENT_TYPE, HeaderValue};
use serde::de::DeserializeOwned;

use super::reply::with_status;
use super::{Rejection, Shape, text};
use crate::body::media_type;
use crate::error::{Message, PROBLEM_JSON};
use crate::{Body, Problem, Response};

/// Builds a response with a text or binary body.
///
/// # Errors
///
/// 500 for an invalid status code.
pub fn raw(status: u16, body: impl Into<Body>) -> Result<Response, Rejection> {
    with_status(status, body.into())
}

/// Sets the content type of a response. The generator has checked that it is a valid header value.
pub fn set_content_type(response: &mut Response, content_type: &'static str) {
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
}

/// Checks the value of a `#[status]` field.
///
/// # Errors
///
/// A status outside of `declared` is a 500. The reason is logged.
pub fn status_in(status: u16, declared: RangeInclusive<u16>) -> Result<u16, Rejection> {
    if declared.contains(&status) {
        return Ok(status);
    }
    let (first, last) = declared.into_inner();
    let reason = format!("the `#[status]` field is {status}, but must be from {first} to {last}");
    Err(Problem::internal(&io::Error::other(reason)).into())
}

/// The parts of a response that an error declares.
#[derive(Clone, Copy)]
enum Declared {
    HeadAndBody,
    Head,
}

/// The functions that generated implementations of `ProblemType` call.
#[doc(hidden)]
impl Problem {
    /// Makes the problem stand for the response that `encode` builds.
    #[must_use]
    pub fn with_response(self, encode: impl FnOnce() -> Result<Response, Rejection>) -> Self {
        self.declare(encode(), Declared::HeadAndBody)
    }

    /// Takes the status and headers from the response that `encode` builds.
    #[must_use]
    pub fn with_head(self, encode: impl FnOnce() -> Result<Response, Rejection>) -> Self {
        self.declare(encode(), Declared::Head)
    }

    fn declare(mut self, response: Result<Response, Rejection>, declared: Declared) -> Self {
        let Ok((parts, mut body)) = response.map(Response::into_parts) else {
            return Self::logged();
        };
        self.status = parts.status;
        self.title = Self::new(parts.status.as_u16()).title;
        let body = match declared {
            Declared::HeadAndBody => Some(body.take_bytes().unwrap_or_default()),
            Declared::Head => None,
        };
        self.with_message(Message { headers: parts.headers, body, is_declared: true })
    }

    /// Whether the response has one of the statuses and the `declared` media type.
    pub fn is(&self, statuses: RangeInclusive<u16>, declared: &str) -> bool {
        self.may_be(statuses, declared) && media_type::matches(declared, self.media_type())
    }

    /// Like [`is`](Self::is), but tolerates the wrong media types that many servers send.
    pub fn may_be(&self, statuses: RangeInclusive<u16>, declared: &str) -> bool {
        // The runtime's own errors must not be mistaken for a variant with the same status.
        self.fits(statuses, declared) && (declared == PROBLEM_JSON || !self.is_problem_details())
    }

    /// Whether the received response is labelled as problem details.
    pub(crate) fn is_problem_details(&self) -> bool {
        self.media_type().eq_ignore_ascii_case(PROBLEM_JSON)
    }

    /// Like [`may_be`](Self::may_be), but also accepts problem details. It is for responses that
    /// can't be the runtime's own errors, such as those of a foreign server.
    pub fn fits(&self, statuses: RangeInclusive<u16>, declared: &str) -> bool {
        let received = self.media_type().to_ascii_lowercase();
        let is_json_instead_of_text =
            received.ends_with("json") && declared.starts_with("text/") && received != declared;
        self.headers().is_some()
            && statuses.contains(&self.status.as_u16())
            && !is_json_instead_of_text
    }

    fn media_type(&self) -> &str {
        self.headers().map_or("", media_type::of)
    }

    /// Decodes a response header.
    pub fn header<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        let mut lines = Vec::new();
        if let Some(headers) = self.headers() {
            for line in headers.get_all(name) {
                lines.push(str::from_utf8(line.as_bytes()).ok()?);
            }
        }
        text::read_header(name, &lines).ok()
    }

    /// Decodes the body as text.
    pub fn text(&self) -> Option<String> {
        media_type::decode_text(self.headers()?, self.body()?)
    }

    /// Decodes the body as JSON, under the work limit.
    pub fn json_limited<T: DeserializeOwned>(&self, shape: &Shape) -> Option<T> {
        super::read_response(self.body()?, Some(shape)).ok()
    }
}
