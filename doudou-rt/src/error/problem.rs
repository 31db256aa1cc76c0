//! Problem details for HTTP APIs (RFC 9457).

use std::borrow::Cow;
use std::fmt;

use doudou_context::overload::{Resource, Ticket};
use http::header::{CONTENT_TYPE, HeaderValue};
use http::{Response as HttpResponse, StatusCode};
use serde::de::DeserializeOwned;
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use super::message::Attached;
use super::{Chain, format};
use crate::context::{Current, input};
use crate::{Body, Response};

/// The default problem type, which adds no meaning to the status.
const BLANK: &str = "about:blank";

/// The media type of problem details.
pub(crate) const PROBLEM_JSON: &str = "application/problem+json";

/// The member with the code for an envelope.
pub(crate) const ENVELOPE_CODE: &str = "envelopeCode";

/// Reserved member names. An extension with such a name gets an underscore appended.
const RESERVED: [&str; 6] = ["type", "title", "status", "detail", "instance", "code"];

/// An error as it is sent: problem details (RFC 9457), with the content type
/// `application/problem+json`.
///
/// A problem can have any number of extension members. The extension `code` identifies the error
/// within its service; clients use it to restore the typed error.
///
/// ```
/// use doudou_rt::Problem;
///
/// let problem = Problem::new(404).with_code("NotFound").with_detail("no user 7").with("id", 7);
/// assert_eq!(
///     serde_json::to_string(&problem).unwrap(),
///     r#"{"type":"about:blank","title":"Not Found","status":404,"detail":"no user 7","code":"NotFound","id":7}"#
/// );
/// ```
///
/// Reading is lenient, as the RFC asks: a member of the wrong type counts as absent. A problem
/// without a status is a 500.
#[derive(Debug, Clone, PartialEq)]
#[doc(alias("problem details", "RFC 9457"))]
pub struct Problem {
    /// The HTTP status of the response.
    pub status: StatusCode,
    /// A URI that names the type of the problem; `about:blank` by default.
    pub r#type: Cow<'static, str>,
    /// A short summary of the type; the reason phrase of the status by default.
    pub title: Cow<'static, str>,
    /// An explanation of this occurrence.
    pub detail: Option<String>,
    /// A URI that names this occurrence.
    pub instance: Option<String>,
    /// The extension members, boxed to keep a `Result` with a problem small.
    extensions: Option<Box<Map<String, Value>>>,
    pub(super) message: Attached,
}

impl Problem {
    /// The start of the detail of a shed request.
    pub(crate) const OVERLOADED: &str = "the service is overloaded";

    /// A problem with a status, and the status's reason phrase as its title.
    ///
    /// A status outside 100 to 999 becomes 500.
    pub fn new(status: u16) -> Self {
        let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        Self {
            status,
            r#type: Cow::Borrowed(BLANK),
            title: Cow::Borrowed(reason(status)),
            detail: None,
            instance: None,
            extensions: None,
            message: Attached::default(),
        }
    }

    /// Logs the error with its causes and returns a 500 that reveals none of them.
    pub fn internal(error: &dyn std::error::Error) -> Self {
        // If a callee was overloaded, the server sheds this request too. It logs the shedding
        // itself, without a line for each request.
        let ticket = Ticket::get();
        if matches!(ticket.overload, Some((Resource::Callee, _)))
            && ticket.sheds
            && !ticket.has_effect()
            && Chain(error).to_string().contains(Self::OVERLOADED)
        {
            return Self::logged();
        }
        let request = Current::get();
        let text = input::loggable(Chain(error));
        crate::context::blame::error(&text);
        tracing::error!(
            request_id = request.request_id(),
            trace_id = request.trace_id(),
            error = %text,
            "a request failed"
        );
        Self::logged()
    }

    /// Returns the 500 for a failure that is logged elsewhere.
    pub(crate) fn logged() -> Self {
        Self::new(500).with_detail("the service failed; its log has the cause")
    }

    /// Sets the explanation of this occurrence.
    #[must_use]
    pub fn with_detail(mut self, detail: impl fmt::Display) -> Self {
        self.detail = Some(detail.to_string());
        self
    }

    /// Sets the member `code`, which identifies the error within its service.
    #[must_use]
    pub fn with_code(mut self, code: &str) -> Self {
        self.insert("code".to_owned(), Value::from(code));
        self
    }

    /// Sets the code, a number or a text, that a trait with `#[envelope(…)]` sends for this problem.
    /// The code of success is ignored. Without an envelope, it is the member `envelopeCode`.
    ///
    /// The members that [`with`](Self::with) adds become the envelope's data.
    ///
    /// ```
    /// # use doudou_rt::Problem;
    /// let problem = Problem::new(409).with_envelope_code(1001).with_detail("sold out");
    /// assert_eq!(problem.envelope_code().unwrap(), 1001);
    /// ```
    #[must_use]
    pub fn with_envelope_code(mut self, code: impl Into<Value>) -> Self {
        self.insert(ENVELOPE_CODE.to_owned(), code.into());
        self
    }

    /// Returns the code of the envelope in which a client received this problem, or the one that
    /// [`with_envelope_code`](Self::with_envelope_code) has set.
    pub fn envelope_code(&self) -> Option<&Value> {
        self.extensions.as_ref()?.get(ENVELOPE_CODE)
    }

    /// Adds a member.
    ///
    /// A name that has a meaning in problem details (`type`, `title`, `status`, `detail`,
    /// `instance`, `code`) gets an underscore appended; [`get`](Self::get) does the same. A value
    /// that isn't JSON, such as a map with keys that aren't strings, becomes null.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Serialize) -> Self {
        self.insert(member(name).into_owned(), serde_json::to_value(value).unwrap_or_default());
        self
    }

    /// Returns an extension member if it is a `T`. An absent member is read as null, so an `Option`
    /// becomes `None`.
    pub fn get<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        let value = self.extensions.as_ref().and_then(|members| members.get(&*member(name)));
        T::deserialize(value.unwrap_or(&Value::Null)).ok()
    }

    /// Returns the member `code`, which identifies the error within its service.
    pub fn code(&self) -> Option<&str> {
        self.extensions.as_ref()?.get("code")?.as_str()
    }

    /// Returns the field and the message of each item in the member `errors` of an invalid request.
    ///
    /// A field is a parameter's name, or a path with dots such as `items.0.price`. A violation
    /// without a field has its location instead, such as `body` or `query`.
    pub fn violations(&self) -> Vec<(String, String)> {
        let items = self.get::<Vec<Value>>("errors").unwrap_or_default();
        let mut violations = Vec::new();
        for item in &items {
            let Some(message) = item["detail"].as_str() else { continue };
            let pointer = item["pointer"].as_str().unwrap_or_default();
            let mut field = Self::field_name(item["parameter"].as_str(), pointer);
            if field.is_empty() {
                field.push_str(item["in"].as_str().unwrap_or("body"));
            }
            violations.push((field, message.to_owned()));
        }
        violations
    }

    /// Joins the name of a parameter and the keys of a JSON pointer with dots.
    pub(crate) fn field_name(parameter: Option<&str>, pointer: &str) -> String {
        let mut parts = Vec::new();
        if let Some(parameter) = parameter {
            parts.push(parameter.to_owned());
        }
        for key in pointer.split('/').skip(1) {
            // A pointer escapes these two characters in its keys (RFC 6901).
            parts.push(key.replace("~1", "/").replace("~0", "~"));
        }
        parts.join(".")
    }

    /// Iterates over the extension members.
    pub fn extensions(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.extensions
            .iter()
            .flat_map(|members| members.iter())
            .map(|(name, value)| (&**name, value))
    }

    /// Builds the `application/problem+json` response. The problem of an error variant has the
    /// variant's headers, and its body if it declares one.
    pub fn into_response(self) -> Response {
        if self.status.is_server_error()
            && let Some(detail) = &self.detail
        {
            crate::context::blame::error(detail);
        }
        #[cfg(feature = "quotas")]
        if self.status == StatusCode::TOO_MANY_REQUESTS {
            crate::context::charges::refund();
        }

        let mut response = HttpResponse::new(Body::empty());
        *response.status_mut() = self.status;
        if let Some(message) = self.message.declared() {
            *response.headers_mut() = message.headers.clone();
            if let Some(body) = &message.body {
                *response.body_mut() = body.clone().into();
                return response;
            }
        }

        // A map of strings and values always serialises.
        *response.body_mut() = serde_json::to_vec(&self).unwrap_or_default().into();
        let content_type = HeaderValue::from_static(PROBLEM_JSON);
        response.headers_mut().insert(CONTENT_TYPE, content_type);
        format::mark(&mut response, self);
        response
    }

    pub(crate) fn extension_mut(&mut self, name: &str) -> Option<&mut Value> {
        self.extensions.as_mut()?.get_mut(name)
    }

    fn insert(&mut self, name: String, value: Value) {
        self.extensions.get_or_insert_default().insert(name, value);
    }

    fn from_members(mut members: Map<String, Value>) -> Self {
        let status = members.remove("status").as_ref().and_then(Value::as_u64);
        let status = status.and_then(|status| u16::try_from(status).ok());
        let mut problem = Self::new(status.unwrap_or(500));

        if let Some(uri) = take_string(&mut members, "type") {
            problem.r#type = Cow::Owned(uri);
        }
        if let Some(title) = take_string(&mut members, "title") {
            problem.title = Cow::Owned(title);
        }
        problem.detail = take_string(&mut members, "detail");
        problem.instance = take_string(&mut members, "instance");
        if !members.is_empty() {
            problem.extensions = Some(Box::new(members));
        }
        problem
    }
}

/// Removes a member of any type, and returns it if it is a string.
fn take_string(members: &mut Map<String, Value>, name: &str) -> Option<String> {
    match members.remove(name) {
        Some(Value::String(text)) => Some(text),
        _ => None,
    }
}

fn reason(status: StatusCode) -> &'static str {
    status.canonical_reason().unwrap_or("Unknown Status")
}

/// Returns the name under which an extension is stored. See [`RESERVED`].
fn member(name: &str) -> Cow<'_, str> {
    if RESERVED.contains(&name) { Cow::Owned(format!("{name}_")) } else { Cow::Borrowed(name) }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.status.as_str(), self.title)?;
        match &self.detail {
            Some(detail) => write!(f, ": {detail}"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for Problem {}

impl Serialize for Problem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("type", &self.r#type)?;
        map.serialize_entry("title", &self.title)?;
        map.serialize_entry("status", &self.status.as_u16())?;
        if let Some(detail) = &self.detail {
            map.serialize_entry("detail", detail)?;
        }
        if let Some(instance) = &self.instance {
            map.serialize_entry("instance", instance)?;
        }
        for (name, value) in self.extensions() {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}

impl<'de> Deserialize<'de> for Problem {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Map::deserialize(deserializer).map(Self::from_members)
    }
}

/// An error that converts to a [`Problem`] on the server and back on the client.
///
/// The build script implements it for the error enums of `svc.rs`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't be sent as the error of a service",
    label = "no conversion to problem details",
    note = "declare the enum in svc.rs (or a module of it) and derive `doudou_rt::Problem`, or \
            return `doudou_rt::Result<T>`"
)]
pub trait ProblemType: Sized {
    /// Converts the error to the problem that is sent.
    fn to_problem(&self) -> Problem;

    /// Restores the error from a received problem.
    ///
    /// # Errors
    ///
    /// Returns the problem if it doesn't represent an error of this type.
    fn from_problem(problem: Problem) -> Result<Self, Problem>;
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;

    use super::*;

    #[test]
    fn a_problem_survives_the_wire() {
        let mut problem = Problem::new(409).with_code("NameTaken").with_detail("taken");
        problem.instance = Some("/users/7".to_owned());
        problem.r#type = Cow::Borrowed("https://example.org/taken");
        let problem = problem.with("name", "jack").with("tries", [1, 2]);
        let sent = serde_json::to_vec(&problem).unwrap();
        assert_eq!(serde_json::from_slice::<Problem>(&sent).unwrap(), problem);
    }

    #[test]
    fn members_of_the_wrong_type_count_as_absent() {
        let text = r#"{"type":1,"title":null,"status":"404","detail":{},"instance":[],"code":5}"#;
        let problem: Problem = serde_json::from_str(text).unwrap();
        assert_eq!(problem.status, 500);
        assert_eq!(problem.r#type, BLANK);
        assert_eq!(problem.title, "Internal Server Error");
        assert_eq!((problem.detail.as_deref(), problem.code()), (None, None));
        assert!(serde_json::from_str::<Problem>("[]").is_err());
    }

    #[test]
    fn extension_members_do_not_overwrite_standard_members() {
        let problem = Problem::new(404).with_code("Gone").with("status", 7).with("code", "x");
        assert_eq!(problem.get::<u8>("status"), Some(7));
        assert_eq!(problem.get::<String>("code").as_deref(), Some("x"));
        assert_eq!(problem.code(), Some("Gone"));
        let sent = serde_json::to_value(&problem).unwrap();
        assert_eq!((&sent["status"], &sent["status_"]), (&Value::from(404), &Value::from(7)));
    }

    #[test]
    fn an_absent_member_is_null() {
        let problem = Problem::new(404);
        assert_eq!(problem.get::<Option<u8>>("id"), Some(None));
        assert_eq!(problem.get::<u8>("id"), None);
    }

    #[tokio::test]
    async fn the_answer_has_the_status_and_the_content_type() {
        let response = Problem::new(404).into_response();
        assert_eq!(response.status(), 404);
        assert_eq!(response.headers()[CONTENT_TYPE], "application/problem+json");
        let body = response.into_body().collect().await.unwrap().to_bytes();
        assert_eq!(body, r#"{"type":"about:blank","title":"Not Found","status":404}"#);
    }

    #[test]
    fn a_problem_is_small_enough_for_the_error_of_a_result() {
        assert!(size_of::<Problem>() < 128);
    }

    #[test]
    fn an_invalid_status_code_becomes_500() {
        assert_eq!(Problem::new(7).status, 500);
    }
}
