//! Turns the HTTP response of a method into the result of its tool.

use bytes::Bytes;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use serde_json::json;
use serde_json::value::RawValue;

use super::{Call, Endpoint, Location, Output, Tool};
use crate::body::BodyError;
use crate::{BoxError, Problem, Response};

/// The content of a tool's result.
enum Outcome {
    /// A success, with the text of a JSON object.
    Object(String),
    /// A success of a method that returns nothing.
    Empty,
    /// A failure, with the text for the model.
    Error(String),
}

impl Endpoint {
    /// Returns the reply to a call. It keeps the headers of the response, such as those of CORS.
    pub(crate) fn result(
        &self,
        call: &Call<'_>,
        response: http::Response<Result<Bytes, BoxError>>,
    ) -> Response {
        let (mut head, body) = response.into_parts();
        head.headers.remove(CONTENT_LENGTH);
        if needs_sign_in(&head) {
            // Clients of the earlier revisions replace their scopes with those of the challenge, and
            // would sign in again whenever they change tools.
            let scopes =
                if call.reply.is_current() { call.tool.route.scopes } else { &self.scopes() };
            self.extend_challenge(&mut head.headers, scopes);
            return Response::from_parts(head, body.unwrap_or_default().into());
        }

        let outcome = self.outcome(call.tool, head.status, body);
        let (text, object) = match &outcome {
            Outcome::Object(json) => (json.as_str(), Some(("structuredContent", json.as_str()))),
            Outcome::Empty => ("Done.", None),
            Outcome::Error(text) => (text.as_str(), None),
        };
        let texts = [text.to_owned()]
            .into_iter()
            .chain(status_note(&head))
            .chain(body_note(call.tool, head.status));
        let content: Vec<_> = texts.map(|text| json!({ "type": "text", "text": text })).collect();
        let is_error = matches!(outcome, Outcome::Error(_));
        let result = json!({ "content": content, "isError": is_error });

        head.status = StatusCode::OK;
        head.headers.remove(CONTENT_ENCODING);
        head.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        Response::from_parts(head, call.reply.encode(result, object).into())
    }

    /// Interprets the status and the body of a method's response.
    fn outcome(&self, tool: &Tool, status: StatusCode, body: Result<Bytes, BoxError>) -> Outcome {
        let error_text = match body {
            Ok(body) if status.is_success() => return structured(tool.output, &body),
            Ok(body) if body.is_empty() => json!(Problem::new(status.as_u16())).to_string(),
            Ok(body) => String::from_utf8_lossy(&body).into_owned(),
            Err(error) if matches!(error.downcast_ref(), Some(BodyError::TooLarge { .. })) => {
                format!(
                    "The call ended with {status}, but its result is larger than {} bytes \
                     (GDD_MCP_LIMIT). Ask for a smaller page, or use a filter. Don't repeat a call \
                     that changes data.",
                    self.limit
                )
            }
            Err(_) => format!("The call ended with {status}, but its result was cut off."),
        };
        Outcome::Error(error_text)
    }
}

/// Describes the status and `retry-after` of a failure. Its body may name neither.
fn status_note(head: &http::response::Parts) -> Option<String> {
    if head.status.is_success() {
        return None;
    }
    match head.headers.get(RETRY_AFTER).map(HeaderValue::to_str) {
        Some(Ok(pause)) => Some(format!("HTTP {}, Retry-After: {pause}", head.status)),
        _ => Some(format!("HTTP {}", head.status)),
    }
}

/// Tells the model which argument is meant if the route's refusal speaks of the body.
fn body_note(tool: &Tool, status: StatusCode) -> Option<String> {
    if !matches!(status.as_u16(), 400 | 413 | 422) {
        return None;
    }
    let (name, _) =
        tool.arguments.iter().find(|(_, location)| matches!(location, Location::Body { .. }))?;
    Some(format!("The request's body is the argument `{name}`."))
}

/// Whether a refusal is for the client, which can get another token, instead of for the model.
fn needs_sign_in(head: &http::response::Parts) -> bool {
    let mut challenges =
        head.headers.get_all(WWW_AUTHENTICATE).iter().flat_map(HeaderValue::to_str);
    match head.status {
        StatusCode::UNAUTHORIZED => challenges.next().is_some(),
        StatusCode::FORBIDDEN => {
            challenges.any(|challenge| challenge.contains("insufficient_scope"))
        }
        _ => false,
    }
}

/// Returns a successful body as a JSON object. The earlier revisions allow no other value.
fn structured(output: Output, body: &[u8]) -> Outcome {
    let json = || serde_json::from_slice(body).ok().map(RawValue::get);
    let object = match output {
        Output::Empty => return Outcome::Empty,
        Output::Object => json().filter(|json| json.starts_with('{')).map(str::to_owned),
        Output::Value => json().map(|json| format!(r#"{{"result":{json}}}"#)),
        Output::Text => str::from_utf8(body).ok().map(|text| json!({ "result": text }).to_string()),
    };
    let replaced = "A layer of the server replaced the result with one of another format.";
    match object {
        Some(object) => Outcome::Object(object),
        None => Outcome::Error(replaced.to_owned()),
    }
}
