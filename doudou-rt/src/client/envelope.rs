//! Opens the envelope of a response, before anything judges or decodes it.

use bytes::Bytes;
use http::StatusCode;

use super::{Answer, ClientError};
use crate::Problem;
use crate::body::shape::without_bom;
use crate::envelope::{Envelope, Members};
use crate::error::Message;

type Outcome = Result<Answer, ClientError<Problem>>;

/// Returns the data as the answer, or the error in the envelope.
#[inline]
pub(super) fn open(envelope: Option<&Envelope>, outcome: Outcome) -> Outcome {
    let Some(envelope) = envelope else { return outcome };
    match outcome {
        Ok(answer) => open_success(envelope, answer),
        Err(ClientError::Problem(received)) => {
            Err(ClientError::Problem(open_error(envelope, &received).unwrap_or(received)))
        }
        Err(other) => Err(other),
    }
}

/// Reads a response whose status means success, although its code may not.
fn open_success(envelope: &Envelope, answer: Answer) -> Outcome {
    let allows_body = !matches!(answer.status, StatusCode::NO_CONTENT | StatusCode::RESET_CONTENT);
    if !answer.status.is_success() || !allows_body {
        return Ok(answer);
    }
    let body = answer.whole_body();
    let members: Members<'_> = serde_json::from_slice(without_bom(&body)).unwrap_or_default();
    let Some(code) = envelope.code(&members) else {
        return Err(answer.without_envelope(envelope.code_key()));
    };
    if !envelope.is_success(&code) {
        let problem = envelope.problem(None, code, &members);
        let message = Message { headers: answer.headers, body: Some(body), is_declared: false };
        return Err(ClientError::Problem(problem.with_message(message)));
    }
    let data = envelope.data(&members);
    let data = data.map_or(Bytes::from_static(b"null"), |data| body.slice_ref(data.as_bytes()));
    Ok(answer.with_body(data))
}

/// Reads an error response. Returns `None` if it has no envelope, as that of a proxy.
fn open_error(envelope: &Envelope, received: &Problem) -> Option<Problem> {
    let body = received.body()?;
    let members: Members<'_> = serde_json::from_slice(without_bom(body)).ok()?;
    let code = envelope.code(&members)?;
    // Problem details have a member `code` too, but are no envelope.
    if received.is_problem_details() {
        return None;
    }

    let message = Message {
        headers: received.headers()?.clone(),
        body: Some(body.clone()),
        is_declared: false,
    };
    // The router's 404 must not become a declared error, even if its status and code match one.
    let envelope = if received.is_unrouted() { envelope.with_variants(&[]) } else { *envelope };
    Some(envelope.problem(Some(received.status), code, &members).with_message(message))
}
