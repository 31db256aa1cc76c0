//! Encodes the results of methods as responses.
//!
//! A response takes over the header map of its request, which saves an allocation.

use super::json::Writer;
use super::{Rejection, failed};
use crate::body::buffer;
use crate::{Body, Problem, ProblemType, Response};
use http::StatusCode;
use http::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use serde::Serialize;
use std::mem;

/// The result of a method as a status and JSON text. It is cheaper to move than a response.
#[derive(Debug)]
pub struct Answer {
    status: StatusCode,
    /// Empty for a response without a body.
    json: Vec<u8>,
}

impl Answer {
    /// Encodes the result of a method.
    ///
    /// # Errors
    ///
    /// The error of the method, and those of [`reply`].
    pub fn json<T: Serialize, E: ProblemType>(
        status: u16,
        result: Result<T, E>,
    ) -> Result<Self, Rejection> {
        match result {
            Ok(value) => {
                let mut body = Writer::new(buffer::take());
                let written = value.serialize(&mut body);
                Self::new(status, body.buffer, written)
            }
            Err(error) => Err(failed(error)),
        }
    }

    /// Encodes the result of a method that returns `()`.
    ///
    /// # Errors
    ///
    /// The error of the method, or 500 for an invalid status code.
    pub fn empty<E: ProblemType>(status: u16, result: Result<(), E>) -> Result<Self, Rejection> {
        result.map_err(failed)?;
        Self::new(status, Vec::new(), Ok(()))
    }

    #[inline]
    fn new(status: u16, json: Vec<u8>, written: serde_json::Result<()>) -> Result<Self, Rejection> {
        written.map_err(internal)?;
        Ok(Self { status: StatusCode::from_u16(status).map_err(internal)?, json })
    }

    /// Builds the response in the memory of the request's headers, which it discards.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn into_response(self, mut headers: HeaderMap) -> Response {
        reset(&mut headers, !self.json.is_empty());
        let mut response = Response::new(Body::from_buffer(self.json));
        *response.status_mut() = self.status;
        // A new map owns no memory, but its destructor takes 60 instructions.
        mem::forget(mem::replace(response.headers_mut(), headers));
        response
    }
}

/// Leaves only the content type. Inlined, this would make the compiler copy the map field by field.
#[inline(never)]
fn reset(headers: &mut HeaderMap, is_json: bool) {
    headers.clear();
    if is_json {
        headers.insert(&CONTENT_TYPE, const { HeaderValue::from_static("application/json") });
    }
}

#[cold]
fn internal(error: impl std::error::Error + 'static) -> Rejection {
    Problem::internal(&error).into()
}

/// Builds a response with a JSON body.
///
/// # Errors
///
/// A value that doesn't serialise is a 500; the log has the reason.
pub fn reply<T: Serialize + ?Sized>(status: u16, value: &T) -> Result<Response, Rejection> {
    let mut body = Writer::new(buffer::take());
    let written = value.serialize(&mut body);
    written_reply(status, body, written)
}

/// The part of [`reply`] that isn't compiled for each type.
fn written_reply(
    status: u16,
    body: Writer,
    written: serde_json::Result<()>,
) -> Result<Response, Rejection> {
    Ok(Answer::new(status, body.buffer, written)?.into_response(HeaderMap::new()))
}

/// Builds a response without a body.
///
/// # Errors
///
/// 500 for an invalid status code.
pub fn empty(status: u16) -> Result<Response, Rejection> {
    with_status(status, Body::empty())
}

pub(super) fn with_status(status: u16, body: Body) -> Result<Response, Rejection> {
    let status = StatusCode::from_u16(status).map_err(internal)?;
    let mut response = Response::new(body);
    *response.status_mut() = status;
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;
    use buffer::{Buffer, SMALL};
    use http_body_util::BodyExt;
    use std::collections::HashMap;

    #[tokio::test]
    async fn a_value_is_sent_as_json() {
        let response = reply(201, &["a", "b"]).unwrap();
        assert_eq!(response.status(), 201);
        assert_eq!(response.headers()[CONTENT_TYPE], "application/json");
        let body = response.into_body().collect().await.unwrap().to_bytes();
        assert_eq!(body, r#"["a","b"]"#);
    }

    #[tokio::test]
    async fn buffers_are_reused_without_their_content() {
        reply(200, &("partial", HashMap::from([(vec![1], 1)]))).unwrap_err();
        for length in [5000, 1, SMALL, 6000] {
            let text = "x".repeat(length);
            let body = reply(200, &text).unwrap().into_body().collect().await.unwrap();
            assert_eq!(body.to_bytes(), format!("{text:?}"));
            let kept = Buffer(buffer::take());
            assert_eq!(kept.0.capacity() >= 5000, length < SMALL);
        }
    }

    #[test]
    fn a_value_that_is_not_json_is_a_500() {
        let response = reply(200, &HashMap::from([(vec![1], 1)])).unwrap_err().into_response();
        assert_eq!(response.status(), 500);
    }

    #[test]
    fn an_empty_response_has_no_headers() {
        let response = empty(204).unwrap();
        assert_eq!((response.status().as_u16(), response.headers().len()), (204, 0));
        assert_eq!(empty(1).unwrap_err().into_response().status(), 500);
    }
}
