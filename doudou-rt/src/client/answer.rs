//! Reads response bodies and converts error responses to problems.

use super::{ClientError, redirect};
use crate::Problem;
pub(super) use crate::body::media_type::of as media_type;
use crate::envelope::real_status;
use crate::error::{Message, PROBLEM_JSON};
use bytes::{Bytes, BytesMut};
use http::{HeaderMap, StatusCode};
use reqwest::Response;
use serde::Deserialize;
use serde_json::{Map, Value};

/// Maximum bytes read from the body of an error response.
const PROBLEM_LIMIT: usize = 64 * 1024;

/// Maximum bytes preallocated from `Content-Length`.
const MAX_PREALLOCATION: u64 = 256 * 1024;

/// Maximum bytes of a plain error body used as the problem's detail.
const DETAIL_LIMIT: usize = 1024;

/// Reads the whole body, without copying if it arrives in one chunk.
pub(super) async fn body(response: &mut Response) -> reqwest::Result<Bytes> {
    let Some(first) = response.chunk().await? else { return Ok(Bytes::new()) };
    let Some(second) = response.chunk().await? else { return Ok(first) };
    let rest = response.content_length().unwrap_or_default().min(MAX_PREALLOCATION);
    let mut body = BytesMut::with_capacity(first.len() + second.len() + rest as usize);
    body.extend_from_slice(&first);
    body.extend_from_slice(&second);
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

/// Converts an unsuccessful response to an error.
pub(super) async fn refusal(mut response: Response) -> ClientError<Problem> {
    let redirect = redirect::describe(&response);
    let headers = std::mem::take(response.headers_mut());
    let status = real_status(response.status(), &headers);
    let ErrorBody { bytes, is_complete } = read_error_body(response).await;
    let problem = problem(status, &headers, &bytes, redirect);
    let body = if is_complete { Some(bytes.into()) } else { None };
    ClientError::Problem(problem.with_message(Message { headers, body, is_declared: false }))
}

/// The start of the body of an error response.
struct ErrorBody {
    bytes: Vec<u8>,
    /// `false` if the body is longer than [`PROBLEM_LIMIT`], or if reading it failed.
    is_complete: bool,
}

async fn read_error_body(mut response: Response) -> ErrorBody {
    let mut bytes = Vec::new();
    while let Ok(chunk) = response.chunk().await {
        let Some(chunk) = chunk else { return ErrorBody { bytes, is_complete: true } };
        let room = PROBLEM_LIMIT - bytes.len();
        bytes.extend_from_slice(&chunk[..chunk.len().min(room)]);
        if chunk.len() > room {
            break;
        }
    }
    ErrorBody { bytes, is_complete: false }
}

/// Parses the problem details in `body`. Without those, the detail is the description of a
/// `redirect` that ended the call, or else the start of the body.
fn problem(
    status: StatusCode,
    headers: &HeaderMap,
    body: &[u8],
    redirect: Option<String>,
) -> Problem {
    if media_type(headers).eq_ignore_ascii_case(PROBLEM_JSON)
        && let Ok(mut members) = serde_json::from_slice::<Map<String, Value>>(body)
    {
        // The HTTP status is authoritative; the JSON member may be absent or stale.
        members.insert("status".to_owned(), Value::from(status.as_u16()));
        if let Ok(problem) = Problem::deserialize(Value::Object(members)) {
            return problem;
        }
    }
    let text = String::from_utf8_lossy(body);
    let text = text[..text.floor_char_boundary(DETAIL_LIMIT)].trim();
    let problem = Problem::new(status.as_u16());
    match redirect {
        Some(redirect) => problem.with_detail(redirect),
        None if text.is_empty() => problem,
        None => problem.with_detail(text),
    }
}

/// Returns whether the content type is HTML.
pub(super) fn has_html_type(headers: &HeaderMap) -> bool {
    let actual = media_type(headers);
    actual.eq_ignore_ascii_case("text/html") || actual.eq_ignore_ascii_case("application/xhtml+xml")
}
