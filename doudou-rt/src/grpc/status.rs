//! Converts an HTTP error (problem details) into a gRPC status, with details from
//! `google/rpc/error_details.proto`.
//!
//! A status is sent in metadata, which most clients limit to 8 KiB. So its message and details are
//! truncated to fit.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine as _};
use connectrpc::error::ErrorDetail;
use connectrpc::{ConnectError, ErrorCode};
use http::response::Parts;
use prost::Message;
use serde_json::Value;

use super::{Field, Form, Kind, Label, Rpc};
use crate::Problem;
use crate::body::media_type;

/// Maximum size in bytes of a status message. It is small because the message is sent twice: in the
/// details, and in `grpc-message`, where percent-encoding can triple its size.
const MAX_MESSAGE: usize = 512;

/// Maximum encoded size in bytes of each error detail (`ErrorInfo` and `BadRequest`).
const MAX_DETAIL: usize = 1536;

#[derive(Message)]
struct ErrorInfo {
    #[prost(string, tag = "1")]
    reason: String,
    #[prost(btree_map = "string, string", tag = "3")]
    metadata: BTreeMap<String, String>,
}

#[derive(Message)]
struct BadRequest {
    #[prost(message, repeated, tag = "1")]
    field_violations: Vec<FieldViolation>,
}

impl BadRequest {
    /// Adds a violation, unless it would make this detail too large.
    fn add_if_it_fits(&mut self, violation: FieldViolation) {
        if self.encoded_len() + violation.encoded_len() < MAX_DETAIL {
            self.field_violations.push(violation);
        }
    }
}

#[derive(Message)]
struct FieldViolation {
    #[prost(string, tag = "1")]
    field: String,
    #[prost(string, tag = "2")]
    description: String,
    #[prost(string, tag = "3")]
    reason: String,
}

pub(super) fn shutdown() -> ConnectError {
    ConnectError::unavailable("the server is shutting down; call again")
}

/// Converts an HTTP error response, or any other that isn't a declared result of the method, to a
/// gRPC status.
#[cold]
pub(crate) fn of_response(rpc: Option<&Rpc>, head: &Parts, body: &[u8]) -> ConnectError {
    let is_problem = media_type::of(&head.headers) == "application/problem+json";
    if is_problem && let Ok(problem) = serde_json::from_slice(body) {
        return of_problem(rpc, &problem);
    }
    // The error has a custom body instead of problem details. Pass on only its status and that
    // body: it may hide the name of its enum variant on purpose.
    let mut problem = Problem::new(head.status.as_u16());
    if let Ok(text) = str::from_utf8(body)
        && !text.is_empty()
    {
        problem = problem.with("body", text);
    }
    of_problem(rpc, &problem)
}

pub(crate) fn of_problem(rpc: Option<&Rpc>, problem: &Problem) -> ConnectError {
    let message = problem.detail.as_deref().unwrap_or(&problem.title);
    let mut error = ConnectError::new(code(problem), cut(message));
    let mut request = BadRequest::default();
    let mut info = ErrorInfo::default();
    for (name, value) in problem.extensions() {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if name == "code" {
            info.reason = cut(&text);
        } else if name == "errors"
            && problem.code().is_none()
            && let Some(findings) = value.as_array()
        {
            for finding in findings {
                request.add_if_it_fits(violation(rpc, finding));
            }
        } else if info.encoded_len() + name.len() + text.len() < MAX_DETAIL {
            info.metadata.insert(name.to_owned(), text);
        }
    }
    add_detail(&mut error, "ErrorInfo", &info.encode_to_vec());
    add_detail(&mut error, "BadRequest", &request.encode_to_vec());
    error
}

/// Adds an encoded message of the type `google.rpc.{name}` to an error, unless it is empty.
fn add_detail(error: &mut ConnectError, name: &str, detail: &[u8]) {
    if !detail.is_empty() {
        error.details.push(ErrorDetail {
            type_url: format!("google.rpc.{name}"),
            value: Some(BASE64_STANDARD_NO_PAD.encode(detail)),
            debug: None,
        });
    }
}

/// Truncates a text to at most [`MAX_MESSAGE`] bytes.
fn cut(text: &str) -> String {
    text[..text.floor_char_boundary(MAX_MESSAGE)].to_owned()
}

/// Returns the gRPC status code for an HTTP error, following the mapping in
/// `google/rpc/code.proto`.
fn code(problem: &Problem) -> ErrorCode {
    match (problem.status.as_u16(), problem.code()) {
        (400 | 415 | 422, _) => ErrorCode::InvalidArgument,
        (401, _) => ErrorCode::Unauthenticated,
        (403, _) => ErrorCode::PermissionDenied,
        (404, _) => ErrorCode::NotFound,
        (408 | 504, _) => ErrorCode::DeadlineExceeded,
        (409, Some("Duplicate" | "AlreadyExists")) => ErrorCode::AlreadyExists,
        (409, Some("idempotency_key_in_use" | "Aborted")) => ErrorCode::Aborted,
        (413 | 414 | 429 | 431, _) => ErrorCode::ResourceExhausted,
        (416, _) => ErrorCode::OutOfRange,
        (400..500, _) => ErrorCode::FailedPrecondition,
        (501, _) => ErrorCode::Unimplemented,
        (502 | 503, _) => ErrorCode::Unavailable,
        (500.., _) => ErrorCode::Internal,
        _ => ErrorCode::Unknown,
    }
}

/// Converts one item of a problem's `errors`.
fn violation(rpc: Option<&Rpc>, finding: &Value) -> FieldViolation {
    let text = |name: &str| finding[name].as_str().unwrap_or_default();
    let field = match rpc.and_then(|rpc| invalid_argument(rpc, finding)) {
        Some(argument) => field_path(argument, text("pointer")),
        None => [text("field"), text("parameter")].concat(),
    };
    FieldViolation {
        field: cut(&field),
        description: cut(text("detail")),
        reason: cut(text("rule")),
    }
}

/// Returns the request field that a finding is about: the body if the finding has a JSON pointer,
/// and otherwise the parameter that it names.
fn invalid_argument(rpc: &Rpc, finding: &Value) -> Option<&'static Field> {
    if finding["pointer"].is_string() {
        return rpc.request.1.get(rpc.body_index()?);
    }
    let parameter = finding["parameter"].as_str().unwrap_or_default();
    let (_, field) = rpc.request.find(parameter).ok()?;
    Some(field)
}

/// Translates a JSON pointer into a field path with the names of the `.proto` file, such as
/// `book.tags[0]`. It stops at the first segment that it can't resolve.
fn field_path(mut field: &'static Field, pointer: &str) -> String {
    let mut path = field.name.to_owned();
    let mut keys = pointer.split('/').skip(1).map(|key| key.replace("~1", "/").replace("~0", "~"));
    loop {
        // Step into an item of a list, or into a value of a map.
        match (field.label, field.kind) {
            (Label::Repeated, _) => {
                let Some(index) = keys.next() else { break };
                path += &format!("[{index}]");
            }
            (Label::Map, Kind::Message(entry)) => {
                let Some(key) = keys.next() else { break };
                path += &format!("[{key:?}]");
                field = &entry.1[1];
            }
            _ => {}
        }

        // Step into a field of a message. A wrapper doesn't exist in JSON, so it has no key.
        let Kind::Message(message) = field.kind else { break };
        if message.0 == Form::Wrapper {
            field = &message.1[0];
        } else if let Some(key) = keys.next()
            && let Ok((_, member)) = message.find(&key)
        {
            field = member;
        } else {
            break;
        }
        path.extend([".", field.name]);
    }
    path
}
