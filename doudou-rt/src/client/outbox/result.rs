//! Distinguishes a method's result from a response that a proxy generated.
//!
//! The process that delivers a call doesn't know the Rust type of its result. So the call is stored
//! with an outline of that. Later releases must still read this format.

use std::collections::BTreeMap;

use doudou_text::serde_message;
use http::{HeaderMap, StatusCode};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::Problem;
use crate::body::media_type;
use crate::client::Answer;
use crate::client::call::Reads;
use crate::client::exchange::ReadMode;
use crate::envelope::{Envelope, code_text};

/// Decodes a response as the method's result, and returns the error.
pub(in crate::client) type Decode<'a> = &'a dyn Fn(Answer) -> Option<String>;

/// One of the types of JSON.
struct JsonType {
    name: &'static str,
    sample: &'static str,
    /// The characters with which a value can begin.
    starts: &'static str,
}

const TYPES: [JsonType; 6] = [
    JsonType { name: "null", sample: "null", starts: "n" },
    JsonType { name: "boolean", sample: "true", starts: "tf" },
    JsonType { name: "number", sample: "1", starts: "-0123456789" },
    JsonType { name: "string", sample: "\"\"", starts: "\"" },
    JsonType { name: "array", sample: "[]", starts: "[" },
    JsonType { name: "object", sample: "{}", starts: "{" },
];

/// The responses that can be a method's result. By default, that is any but an HTML page.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Outline {
    /// The first status, last status and media type of each declared response.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    responses: Vec<(u16, u16, String)>,
    /// The types that a result in JSON can have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    types: Vec<String>,
    /// A member that an object must have.
    #[serde(skip_serializing_if = "Option::is_none")]
    member: Option<String>,
    /// Whether the method has no result.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_empty: bool,
    /// The key of the code in the result's envelope, and the code of success.
    #[serde(skip_serializing_if = "Option::is_none")]
    envelope: Option<(String, Value)>,
}

impl Outline {
    /// Learns the outline of a result in JSON by decoding a sample of each type.
    pub(super) fn new(mode: ReadMode, reads: Reads, decode: Decode<'_>) -> Self {
        let mut outline = Self { is_empty: matches!(reads, Reads::Nothing), ..Self::default() };
        if let ReadMode::Declared(expected) = mode {
            outline.responses.extend(expected.variants.iter().map(|variant| {
                (*variant.statuses.start(), *variant.statuses.end(), variant.media_type.to_owned())
            }));
        }
        if !matches!(reads, Reads::Json) {
            return outline;
        }
        for JsonType { name, sample, .. } in TYPES {
            let sample = Answer::whole(StatusCode::OK, HeaderMap::new(), sample.into());
            let error = decode(sample).unwrap_or_default();
            if !serde_message::is_invalid_type(&error) {
                outline.types.push(name.to_owned());
            }
            if let Some(member) = serde_message::missing_field_in(&error) {
                outline.member = Some(member.to_owned());
            }
        }
        outline
    }

    /// Returns the outline of a result in an envelope. Only the envelope's code is checked.
    pub(super) fn enveloped(envelope: &Envelope) -> Self {
        let success = (envelope.code_key().to_owned(), envelope.success_code());
        Self { envelope: Some(success), ..Self::default() }
    }

    /// Fails with the reason if a response can't be the method's result.
    ///
    /// Other callees may send a body that the method ignores, so only a method that `has_key` must
    /// answer without one.
    pub(super) fn check(&self, answer: &Answer, has_key: bool) -> Result<(), String> {
        if let Some((key, success)) = &self.envelope {
            return check_code(answer, key, success);
        }
        // A replayed response was recorded by the callee, so no proxy generated it.
        if answer.headers.contains_key(crate::idempotency::REPLAYED) {
            return Ok(());
        }
        if self.is_empty && has_key && !answer.text::<Problem>().is_ok_and(|text| text.is_empty()) {
            return Err("it has a body".to_owned());
        }

        if !self.types.is_empty() {
            return self.check_json(read_json(answer)?.get());
        }
        if self.responses.is_empty() {
            return check_not_html(answer);
        }
        self.check_declared(answer)
    }

    /// Fails unless a response fits one of those that are declared for its status. The reason is
    /// that of the last one.
    fn check_declared(&self, answer: &Answer) -> Result<(), String> {
        let received = media_type::of(&answer.headers);
        let mut result = Err(format!("the method doesn't declare the status {}", answer.status));
        for (first, last, declared) in &self.responses {
            if !(*first..=*last).contains(&answer.status.as_u16()) {
                continue;
            }
            result = match &**declared {
                "" => check_not_html(answer),
                declared if declared.ends_with("json") => read_json(answer).map(drop),
                declared if media_type::matches(declared, received) => Ok(()),
                _ => check_not_html(answer),
            };
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// Fails if the result can't have the type of `json`, or an object lacks the required member.
    fn check_json(&self, json: &str) -> Result<(), String> {
        let received = type_name(json);
        if !self.types.iter().any(|name| name == received) {
            return Err(format!("it is a JSON {received}"));
        }
        if let Some(member) = &self.member
            && let Ok(members) = serde_json::from_str::<BTreeMap<String, IgnoredAny>>(json)
            && !members.contains_key(member)
        {
            return Err(format!("it lacks the member `{member}`"));
        }
        Ok(())
    }
}

/// Returns the name of a JSON value's type, which its first character tells.
fn type_name(json: &str) -> &'static str {
    for JsonType { name, starts, .. } in TYPES {
        if json.starts_with(|first: char| starts.contains(first)) {
            return name;
        }
    }
    ""
}

fn read_json(answer: &Answer) -> Result<Box<RawValue>, String> {
    answer.json::<Box<RawValue>, Problem>().map_err(|error| error.to_string())
}

fn check_not_html(answer: &Answer) -> Result<(), String> {
    answer.reject_html::<Problem>().map_err(|error| error.to_string())
}

/// Fails unless an envelope has the code of success, or the response can't have a body.
fn check_code(answer: &Answer, key: &str, success: &Value) -> Result<(), String> {
    if !answer.status.is_success() || matches!(answer.status.as_u16(), 204 | 205) {
        return Ok(());
    }
    let body = answer.json::<Value, Problem>().map_err(|error| error.to_string())?;
    match body.get(key) {
        Some(code) if code_text(code) == code_text(success) => Ok(()),
        Some(code) => Err(format!("its `{key}` is {code}")),
        None => Err(format!("it lacks the member `{key}`")),
    }
}
