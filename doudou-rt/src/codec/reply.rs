//! Encodes the results of methods as responses.

use super::json::Writer;
use super::{Rejection, failed};
use crate::body::buffer;
use crate::{Body, Problem, ProblemType, Response};
use http::StatusCode;
use http::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use serde::Serialize;

/// Encodes the result of a method as JSON. The response reuses the allocation of the request's
/// header map, which is left empty.
///
/// # Errors
///
/// The error of the method, and those of [`reply`].
pub fn answer<T: Serialize, E: ProblemType>(
    status: u16,
    result: Result<T, E>,
    request: &mut HeaderMap,
) -> Result<Response, Rejection> {
    match result {
        Ok(value) => {
            let mut body = Writer::new(buffer::take());
            let written = value.serialize(&mut body);
            json(status, request, body, written)
        }
        Err(error) => Err(failed(error)),
    }
}

/// Encodes the result of a method that returns `()`.
///
/// # Errors
///
/// The error of the method, or 500 for an invalid status code.
pub fn answer_empty<E: ProblemType>(
    status: u16,
    result: Result<(), E>,
) -> Result<Response, Rejection> {
    match result {
        Ok(()) => empty(status),
        Err(error) => Err(failed(error)),
    }
}

/// Builds a response with a JSON body.
///
/// # Errors
///
/// A value that doesn't serialise is a 500; the log has the reason.
pub fn reply<T: Serialize + ?Sized>(status: u16, value: &T) -> Result<Response, Rejection> {
    let mut body = Writer::new(buffer::take());
    let written = value.serialize(&mut body);
    json(status, &mut HeaderMap::new(), body, written)
}

fn json(
    status: u16,
    headers: &mut HeaderMap,
    body: Writer,
    written: Result<(), serde_json::Error>,
) -> Result<Response, Rejection> {
    if let Err(error) = written {
        return Err(Problem::internal(&error).into());
    }
    let status = StatusCode::from_u16(status).map_err(|error| Problem::internal(&error))?;
    headers.clear();
    headers.insert(CONTENT_TYPE, const { HeaderValue::from_static("application/json") });
    let mut response = Response::new(Body::from_buffer(body.buffer));
    *response.status_mut() = status;
    std::mem::swap(response.headers_mut(), headers);
    Ok(response)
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
    let status = StatusCode::from_u16(status).map_err(|error| Problem::internal(&error))?;
    let mut response = Response::new(body);
    *response.status_mut() = status;
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;
    use buffer::{Buffer, MAX_REUSED};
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
    async fn only_small_buffers_are_reused_and_without_their_content() {
        reply(200, &("partial", HashMap::from([(vec![1], 1)]))).unwrap_err();
        for length in [5000, 1, MAX_REUSED, 6000] {
            let text = "x".repeat(length);
            let body = reply(200, &text).unwrap().into_body().collect().await.unwrap();
            assert_eq!(body.to_bytes(), format!("{text:?}"));
            let kept = Buffer(buffer::take());
            assert_eq!(kept.0.capacity() >= 5000, length < MAX_REUSED);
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
