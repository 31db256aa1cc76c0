//! Puts the results and problems of a server into an envelope.

use std::cell::RefCell;
use std::mem::discriminant;

use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use serde::Serialize;
use serde_json::{Map, Value};

use super::{Code, Envelope, ErrorDefault, NoData, VariantCode, X_STATUS};
use crate::context::{Current, input};
use crate::error::ENVELOPE_CODE;
use crate::{Problem, Response};

/// The statuses that ask for another attempt. Proxies and clients act on them, so they are never
/// hidden. A 404 or 405 of the router keeps its status too, because no method declares otherwise.
const RETRY_STATUSES: [u16; 5] = [408, 421, 425, 429, 503];

const JSON: HeaderValue = HeaderValue::from_static("application/json");

tokio::task_local! {
    static MESSAGE: RefCell<Option<String>>;
}

/// Replaces the message in the envelope of the running method's result. An error keeps its own.
///
/// The trait needs `#[envelope(…)]`, and the call must be in the method's own task. Otherwise it
/// only logs an error.
pub fn set_message(message: impl Into<String>) {
    if MESSAGE.try_with(|chosen| chosen.replace(Some(message.into()))).is_err() {
        tracing::error!(
            "`set_message` is ignored: it needs a method of a trait with `#[envelope]`"
        );
    }
}

/// Runs a method that may call [`set_message`].
pub fn scope<F: Future>(answer: F) -> impl Future<Output = F::Output> {
    MESSAGE.scope(RefCell::new(None), answer)
}

/// Puts a result, whose body is JSON or empty, into the envelope. A redirect stays as it is, and so
/// does a status that allows no body.
pub fn wrap(envelope: Option<&Envelope>, mut response: Response) -> Response {
    let Some(envelope) = envelope else { return response };
    let status = response.status();
    let allows_body = !matches!(status, StatusCode::NO_CONTENT | StatusCode::RESET_CONTENT);
    if !status.is_success() || !allows_body {
        return response;
    }

    let chosen = MESSAGE.try_with(RefCell::take).ok().flatten();
    let message = chosen.as_deref().or(envelope.success_message);
    let result = response.body_mut().take_bytes().unwrap_or_default();
    // A `null` result is omitted too, because Jackson omits either every `null` or none.
    let is_omitted = envelope.no_data == NoData::Absent && result == "null";
    let data = if result.is_empty() || is_omitted { None } else { Some(&result[..]) };

    *response.body_mut() = envelope.body(&envelope.success_code.into(), message, data).into();
    response.headers_mut().entry(CONTENT_TYPE).or_insert(JSON);
    response
}

/// Gives status 200 to an error that is declared to travel so. Call it after everything that counts
/// or logs the response.
#[inline]
pub(crate) fn hide_status(response: &mut Response) {
    if response.status().as_u16() >= 400 && response.headers().contains_key(X_STATUS) {
        move_status_to_header(response);
    }
}

/// Makes an error travel with its own status, whatever its method declares.
pub(crate) fn keep_status(response: &mut Response) {
    response.headers_mut().remove(X_STATUS);
}

#[cold]
fn move_status_to_header(response: &mut Response) {
    let status = response.status().as_u16();
    let headers = response.headers_mut();
    if RETRY_STATUSES.contains(&status) || headers.contains_key(RETRY_AFTER) {
        headers.remove(X_STATUS);
        return;
    }
    // A layer may have changed the status since the header was set.
    headers.insert(X_STATUS, status.into());
    // A cache would take the error for a result. This fails only if the header map is full.
    let _ = headers.try_insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    *response.status_mut() = StatusCode::OK;
}

impl Envelope {
    /// Encodes a problem. The response still has the problem's status.
    pub(crate) fn error(&self, problem: &Problem) -> Response {
        let message = problem.detail.as_deref().unwrap_or(&problem.title);
        let body = match self.specific_code(problem) {
            Some(code) => self.body(&code, Some(message), fields(problem).as_deref()),
            None => self.default_error_body(problem.status, message),
        };

        let mut response = Response::new(body.into());
        *response.status_mut() = problem.status;
        response.headers_mut().insert(CONTENT_TYPE, JSON);
        let travels_as_ok =
            self.kept_statuses.is_some_and(|kept| !kept.contains(&problem.status.as_u16()));
        if travels_as_ok {
            response.headers_mut().insert(X_STATUS, problem.status.as_u16().into());
        }
        response
    }

    /// Encodes an error that has no specific code. A declared default may replace its `message`.
    fn default_error_body(&self, status: StatusCode, message: &str) -> Vec<u8> {
        let code = match self.default_for(status, |default| default.code) {
            Some(code) => Value::from(code),
            None => self.status_as_code(status),
        };
        let replacement = self.default_for(status, |default| default.message);
        if replacement.is_some() {
            log_replaced_message(status, message);
        }
        self.body(&code, Some(replacement.unwrap_or(message)), None)
    }

    /// Returns the code that the method has given the problem, or that of its variant.
    fn specific_code(&self, problem: &Problem) -> Option<Value> {
        if let Some(code) = problem.envelope_code() {
            // With the code of success, callers would take the error for a result.
            return if self.success_code.matches(code) { None } else { Some(code.clone()) };
        }
        Some(self.variant_of(problem)?.code.into())
    }

    /// Returns the variant that a problem stands for: the one that it was made from, or else the
    /// method's variant of its name.
    fn variant_of<'a>(&'a self, problem: &'a Problem) -> Option<&'a VariantCode> {
        let name = problem.code()?;
        let variant = match problem.variant() {
            // Its code is checked because it may belong to a service with another envelope.
            Some(origin) if origin.name == name && self.can_mean_failure(origin.code) => origin,
            _ => self.variants.iter().find(|variant| variant.name == name)?,
        };
        // A layer may have changed the status.
        if variant.has_status(problem.status) { Some(variant) } else { None }
    }

    /// Whether `code` has the same JSON type as the code of success, but another value.
    fn can_mean_failure(&self, code: Code) -> bool {
        discriminant(&code) == discriminant(&self.success_code) && code != self.success_code
    }

    /// Returns a part of the default for this status, or else of the default for all.
    fn default_for<T>(
        &self,
        status: StatusCode,
        part: fn(&ErrorDefault) -> Option<T>,
    ) -> Option<T> {
        let for_status =
            self.defaults.iter().find(|default| default.status == Some(status.as_u16()));
        if let Some(value) = for_status.and_then(part) {
            return Some(value);
        }
        let for_all = self.defaults.iter().find(|default| default.status.is_none());
        for_all.and_then(part)
    }

    fn status_as_code(&self, status: StatusCode) -> Value {
        match self.success_code {
            Code::Integer(_) => status.as_u16().into(),
            Code::Text(_) => status.as_str().into(),
        }
    }

    /// Writes the JSON of an envelope around `data`, which is JSON already.
    fn body(&self, code: &Value, message: Option<&str>, data: Option<&[u8]>) -> Vec<u8> {
        let data = data.or(match self.no_data {
            NoData::Null => Some(b"null"),
            NoData::Absent => None,
            NoData::EmptyObject => Some(b"{}"),
        });
        let mut body = Vec::with_capacity(data.map_or(0, <[u8]>::len) + 128);
        push_key(&mut body, self.code_key);
        push_json(&mut body, code);
        if let Some(key) = self.message_key {
            push_key(&mut body, key);
            push_json(&mut body, &message);
        }
        if let Some(data) = data {
            push_key(&mut body, self.data_key);
            body.extend_from_slice(data);
        }
        body.push(b'}');
        body
    }
}

/// Logs the message of an error, because its caller gets another one.
fn log_replaced_message(status: StatusCode, message: &str) {
    const TEXT: &str = "the envelope replaces an error's message";
    let request = Current::get();
    let cause = input::loggable(message);
    let status = status.as_u16();
    // An overloaded service sends many of these, and counts them instead.
    if RETRY_STATUSES.contains(&status) {
        tracing::debug!(request_id = request.request_id(), status, cause, "{TEXT}");
    } else {
        tracing::info!(request_id = request.request_id(), status, cause, "{TEXT}");
    }
}

/// Returns the extension members of a problem, except its codes, as a JSON object if it has any.
fn fields(problem: &Problem) -> Option<Vec<u8>> {
    let reserved = problem.variant().map_or(&[][..], |variant| variant.reserved_fields);
    let mut fields = Map::new();
    for (member, value) in problem.extensions() {
        if member == "code" || member == ENVELOPE_CODE {
            continue;
        }
        // Remove the underscore that a problem appends to a reserved name.
        let field = member.strip_suffix('_').filter(|name| reserved.contains(name));
        fields.insert(field.unwrap_or(member).to_owned(), value.clone());
    }
    if fields.is_empty() {
        return None;
    }
    Some(Value::Object(fields).to_string().into_bytes())
}

/// Begins a member of a JSON object. The first member also opens the object.
fn push_key(object: &mut Vec<u8>, key: &str) {
    object.push(if object.is_empty() { b'{' } else { b',' });
    push_json(object, &key);
    object.push(b':');
}

fn push_json(object: &mut Vec<u8>, value: &impl Serialize) {
    // Texts and JSON values always serialise into memory.
    let _ = serde_json::to_writer(object, value);
}
