//! The JSON object around the results and errors of an API, and its attribute.

use serde_json::Value;

#[derive(Clone)]
pub(super) struct Envelope {
    pub(super) keys: EnvelopeKeys,
    /// Whether doudou has written the document, which then states what must otherwise be guessed.
    pub(super) is_stated: bool,
    pub(super) success_code: Value,
    pub(super) success_message: Option<String>,
    pub(super) sends_errors_as_ok: bool,
    pub(super) kept_statuses: Vec<u64>,
    pub(super) defaults: Vec<ErrorDefault>,
    /// The value of `no_data`, unless it is the default.
    pub(super) no_data: Option<&'static str>,
    /// The status of invalid requests, unless it is 400.
    pub(super) invalid_status: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EnvelopeKeys {
    pub(super) code: String,
    pub(super) message: Option<String>,
    pub(super) data: String,
}

/// One `error(…)` of the attribute.
#[derive(Clone)]
pub(super) struct ErrorDefault {
    pub(super) status: Option<u64>,
    pub(super) code: Option<Value>,
    pub(super) message: Option<String>,
}

impl Envelope {
    /// Returns an envelope without options.
    pub(super) fn new(keys: EnvelopeKeys, success_code: Value) -> Self {
        Self {
            keys,
            is_stated: false,
            success_code,
            success_message: None,
            sends_errors_as_ok: false,
            kept_statuses: Vec::new(),
            defaults: Vec::new(),
            no_data: None,
            invalid_status: None,
        }
    }

    /// Returns the trait's attribute, without `#[…]`.
    pub(super) fn attribute(&self) -> String {
        let EnvelopeKeys { code, message, data } = &self.keys;
        let keys = [
            ("code", Some(format!("{code:?}"))),
            ("message", quoted(message.as_deref())),
            ("data", Some(format!("{data:?}"))),
        ];
        let success = [
            ("code", Some(code_literal(&self.success_code))),
            ("message", quoted(self.success_message.as_deref())),
        ];
        let mut arguments = vec![group("keys", &keys), group("success", &success)];
        arguments.extend(self.defaults.iter().map(ErrorDefault::argument));
        if self.sends_errors_as_ok {
            arguments.push("error_status = 200".to_owned());
        }
        if !self.kept_statuses.is_empty() {
            arguments.push(format!("keep_status({})", crate::output::list(&self.kept_statuses)));
        }
        if let Some(no_data) = self.no_data {
            arguments.push(format!("no_data = {no_data:?}"));
        }
        format!("envelope(\n    {}\n)", arguments.join(",\n    "))
    }
}

impl ErrorDefault {
    fn argument(&self) -> String {
        let parts = [
            ("status", self.status.map(|status| status.to_string())),
            ("code", self.code.as_ref().map(code_literal)),
            ("message", quoted(self.message.as_deref())),
        ];
        group("error", &parts)
    }
}

/// Whether a JSON value can be the code of an envelope.
pub(super) fn is_code(value: &Value) -> bool {
    value.is_i64() || value.is_string()
}

/// Returns a code as a Rust literal.
pub(super) fn code_literal(code: &Value) -> String {
    quoted(code.as_str()).unwrap_or_else(|| code.to_string())
}

fn quoted(text: Option<&str>) -> Option<String> {
    text.map(|text| format!("{text:?}"))
}

/// Returns `name(key = value, …)` for the keys that have a value.
fn group(name: &str, parts: &[(&str, Option<String>)]) -> String {
    let mut given = Vec::new();
    for (key, value) in parts {
        given.extend(value.as_ref().map(|value| format!("{key} = {value}")));
    }
    format!("{name}({})", given.join(", "))
}
