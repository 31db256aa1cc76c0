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
    let status = response.status();
    let allows_body = !matches!(status, StatusCode::NO_CONTENT | StatusCode::RESET_CONTENT);
    let Some(envelope) = envelope.filter(|_| status.is_success() && allows_body) else {
        return response;
    };
    let chosen = MESSAGE.try_with(RefCell::take).ok().flatten();
    let message = chosen.as_deref().or(envelope.success_message);
    let result = response.body_mut().take_bytes().unwrap_or_default();
    // Jackson leaves out every `null` if it leaves out one.
    let is_omitted = envelope.no_data == NoData::Absent && result == "null";
    let data = (!result.is_empty() && !is_omitted).then_some(&result[..]);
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
        let own_message = problem.detail.as_deref().unwrap_or(&problem.title);
        let body = if let Some(code) = self.own_code(problem) {
            self.body(&code, Some(own_message), fields(problem).as_deref())
        } else {
            let code = self.default_for(problem.status, |default| default.code);
            let code = code.map_or_else(|| self.status_as_code(problem.status), Value::from);
            let message = self.default_for(problem.status, |default| default.message);
            if message.is_some() {
                log_replaced_message(problem.status, own_message);
            }
            self.body(&code, Some(message.unwrap_or(own_message)), None)
        };
        let mut response = Response::new(body.into());
        *response.status_mut() = problem.status;
        response.headers_mut().insert(CONTENT_TYPE, JSON);
        if self.kept_statuses.is_some_and(|kept| !kept.contains(&problem.status.as_u16())) {
            response.headers_mut().insert(X_STATUS, problem.status.as_u16().into());
        }
        response
    }

    /// Returns the code that the method has given the problem, or that of its variant.
    fn own_code(&self, problem: &Problem) -> Option<Value> {
        if let Some(code) = problem.envelope_code() {
            // Callers would take the error for a result.
            let is_success = self.success_code.matches(code);
            return (!is_success).then(|| code.clone());
        }
        Some(self.variant_of(problem)?.code.into())
    }

    /// Returns the variant that a problem stands for: the one that it was made from, or else the
    /// method's variant of its name.
    fn variant_of<'a>(&'a self, problem: &'a Problem) -> Option<&'a VariantCode> {
        let name = problem.code()?;
        // The variant may be one of a service with another envelope.
        let origin = problem.variant().filter(|origin| self.can_mean_failure(origin.code));
        let variant = origin.into_iter().chain(self.variants).find(|known| known.name == name)?;
        // A layer may have changed the status.
        variant.has_status(problem.status).then_some(variant)
    }

    fn can_mean_failure(&self, code: Code) -> bool {
        discriminant(&code) == discriminant(&self.success_code) && code != self.success_code
    }

    /// Returns a part of the default for this status, or else of the default for all.
    fn default_for<T>(
        &self,
        status: StatusCode,
        part: fn(&ErrorDefault) -> Option<T>,
    ) -> Option<T> {
        let find = |status| self.defaults.iter().find(|default| default.status == status);
        find(Some(status.as_u16())).and_then(part).or_else(|| find(None).and_then(part))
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

/// Returns the further members of a problem as a JSON object, if it has any.
fn fields(problem: &Problem) -> Option<Vec<u8>> {
    let reserved = problem.variant().map_or(&[][..], |variant| variant.reserved_fields);
    let mut fields = Map::new();
    for (member, value) in problem.extensions() {
        if member == "code" || member == ENVELOPE_CODE {
            continue;
        }
        let field = member.strip_suffix('_').filter(|name| reserved.contains(name));
        fields.insert(field.unwrap_or(member).to_owned(), value.clone());
    }
    if fields.is_empty() {
        return None;
    }
    Some(Value::Object(fields).to_string().into_bytes())
}

fn push_key(object: &mut Vec<u8>, key: &str) {
    object.push(if object.is_empty() { b'{' } else { b',' });
    push_json(object, &key);
    object.push(b':');
}

fn push_json(object: &mut Vec<u8>, value: &impl Serialize) {
    // Texts and JSON values always serialise into memory.
    let _ = serde_json::to_writer(object, value);
}
