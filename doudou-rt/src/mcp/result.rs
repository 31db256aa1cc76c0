//! Turns the HTTP response of a method into the result of its tool.

use bytes::Bytes;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use serde_json::json;
use serde_json::value::RawValue;

use super::{Call, Endpoint, Location, Output, Tool};
use crate::body::BodyError;
use crate::{BoxError, Problem, Response};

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
        let status = head.status;
        let outcome = match body {
            Ok(body) if status.is_success() => structured(call.tool.output, &body),
            Ok(body) if body.is_empty() => Err(json!(Problem::new(status.as_u16())).to_string()),
            Ok(body) => Err(String::from_utf8_lossy(&body).into_owned()),
            Err(error) if matches!(error.downcast_ref(), Some(BodyError::TooLarge { .. })) => {
                Err(format!(
                    "The call ended with {status}, but its result is larger than {} bytes \
                 (GDD_MCP_LIMIT). Ask for a smaller page, or use a filter. Don't repeat a call \
                 that changes data.",
                    self.limit
                ))
            }
            Err(_) => Err(format!("The call ended with {status}, but its result was cut off.")),
        };
        let (text, object) = match &outcome {
            Ok(Some(object)) => (&**object, Some(("structuredContent", &**object))),
            Ok(None) => ("Done.", None),
            Err(text) => (&**text, None),
        };
        let texts = [text.to_owned()]
            .into_iter()
            .chain(status_note(&head))
            .chain(body_note(call.tool, status));
        let content: Vec<_> = texts.map(|text| json!({ "type": "text", "text": text })).collect();
        let result = json!({ "content": content, "isError": outcome.is_err() });
        head.status = StatusCode::OK;
        head.headers.remove(CONTENT_ENCODING);
        head.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        Response::from_parts(head, call.reply.encode(result, object).into())
    }
}

/// Describes the status and `retry-after` of a failure. Its body may name neither.
fn status_note(head: &http::response::Parts) -> Option<String> {
    let pause = head.headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok());
    let pause = pause.map(|pause| format!(", Retry-After: {pause}")).unwrap_or_default();
    (!head.status.is_success()).then(|| format!("HTTP {}{pause}", head.status))
}

/// Names the argument that the route's refusal calls the body.
fn body_note(tool: &Tool, status: StatusCode) -> Option<String> {
    let (name, _) =
        tool.arguments.iter().find(|(_, location)| matches!(location, Location::Body { .. }))?;
    matches!(status.as_u16(), 400 | 413 | 422)
        .then(|| format!("The request's body is the argument `{name}`."))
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
fn structured(output: Output, body: &[u8]) -> Result<Option<String>, String> {
    let json = || serde_json::from_slice(body).ok().map(RawValue::get);
    let object = match output {
        Output::Empty => return Ok(None),
        Output::Object => json().filter(|json| json.starts_with('{')).map(str::to_owned),
        Output::Value => json().map(|json| format!(r#"{{"result":{json}}}"#)),
        Output::Text => str::from_utf8(body).ok().map(|text| json!({ "result": text }).to_string()),
    };
    let replaced = "A layer of the server replaced the result with one of another format.";
    object.map(Some).ok_or_else(|| replaced.to_owned())
}
