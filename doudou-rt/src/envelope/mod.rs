//! The envelope of `#[envelope(…)]`, such as `{"code": 0, "msg": "ok", "data": …}`.
//!
//! An envelope is only a wire format. Methods, layers, metrics and logs see results and problems
//! with their real statuses:
//!
//! 1. The generated server wraps a result with [`wrap`], and a problem through
//!    [`ErrorFormat`](crate::error::ErrorFormat). Both happen inside the layers, which may compress.
//! 2. An error that is to travel with status 200 gets only the header `x-doudou-status` there.
//! 3. `hide_status` replaces its status last, when the response leaves the server.
//!
//! A client undoes this first, so its retries and its balancer see the real status too.

#[cfg(feature = "client")]
mod receive;
mod send;

use serde_json::Value;

#[cfg(feature = "client")]
pub(crate) use receive::{Members, real_status};
pub(crate) use send::{hide_status, keep_status};
pub use send::{scope, set_message, wrap};

/// The header with the real status of an error that travels with status 200.
const X_STATUS: http::HeaderName = http::HeaderName::from_static("x-doudou-status");

/// The extension of a request that stands for a call of gRPC or MCP. Those have no envelope.
#[derive(Clone, Copy)]
struct Bridged;

/// Keeps the envelope off the response to a request that stands for a call of gRPC or MCP.
#[cfg(any(feature = "grpc", feature = "mcp"))]
pub(crate) fn mark_bridged(head: &mut http::request::Parts) {
    // The extension costs an allocation, which a program without an envelope needn't pay.
    if crate::error::ErrorFormat::is_enabled() {
        head.extensions.insert(Bridged);
    }
}

/// The declaration of an envelope, with the codes of one error enum. Generated code builds it.
#[derive(Debug, Clone, Copy)]
pub struct Envelope {
    code_key: &'static str,
    message_key: Option<&'static str>,
    data_key: &'static str,
    success_code: Code,
    success_message: Option<&'static str>,
    no_data: NoData,
    /// The statuses that errors keep, if the others travel with status 200.
    kept_statuses: Option<&'static [u16]>,
    defaults: &'static [ErrorDefault],
    variants: &'static [VariantCode],
}

/// The value of an envelope's code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Code {
    /// A JSON number.
    Integer(i64),
    /// A JSON string.
    Text(&'static str),
}

/// The data of an answer that has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoData {
    /// `null`.
    Null,
    /// The key is left out.
    Absent,
    /// `{}`.
    EmptyObject,
}

/// The code and the message of the errors that have no code of their own.
#[derive(Debug, Clone, Copy)]
pub struct ErrorDefault {
    /// `None` stands for every status.
    status: Option<u16>,
    code: Option<Code>,
    message: Option<&'static str>,
}

impl ErrorDefault {
    /// Describes one `error(…)` of the declaration.
    pub const fn new(
        status: Option<u16>,
        code: Option<Code>,
        message: Option<&'static str>,
    ) -> Self {
        Self { status, code, message }
    }
}

/// The code of an error variant.
#[derive(Debug, Clone, Copy)]
pub struct VariantCode {
    /// The member `code` of the variant's problem details.
    name: &'static str,
    first_status: u16,
    last_status: u16,
    code: Code,
    /// The fields whose names are reserved in problem details. A problem has them with an
    /// underscore appended, and the envelope's data without.
    reserved_fields: &'static [&'static str],
}

impl VariantCode {
    /// Describes a variant with the statuses from `first_status` to `last_status`.
    pub const fn new(name: &'static str, first_status: u16, last_status: u16, code: Code) -> Self {
        Self { name, first_status, last_status, code, reserved_fields: &[] }
    }

    /// Names the variant's fields that problem details reserve, such as `status`.
    #[must_use]
    pub const fn with_reserved_fields(self, reserved_fields: &'static [&'static str]) -> Self {
        Self { reserved_fields, ..self }
    }

    fn has_status(&self, status: http::StatusCode) -> bool {
        (self.first_status..=self.last_status).contains(&status.as_u16())
    }
}

impl Envelope {
    /// Creates an envelope without a message, whose errors keep their statuses.
    pub const fn new(code_key: &'static str, data_key: &'static str, success_code: Code) -> Self {
        Self {
            code_key,
            message_key: None,
            data_key,
            success_code,
            success_message: None,
            no_data: NoData::Null,
            kept_statuses: None,
            defaults: &[],
            variants: &[],
        }
    }

    /// Adds a message under `key`. That of a result is `of_success`, or `null`.
    #[must_use]
    pub const fn with_message(self, key: &'static str, of_success: Option<&'static str>) -> Self {
        Self { message_key: Some(key), success_message: of_success, ..self }
    }

    /// Sets the data of answers that have none.
    #[must_use]
    pub const fn with_no_data(self, no_data: NoData) -> Self {
        Self { no_data, ..self }
    }

    /// Sets the codes and messages of errors that have no code of their own.
    #[must_use]
    pub const fn with_defaults(self, defaults: &'static [ErrorDefault]) -> Self {
        Self { defaults, ..self }
    }

    /// Sets the codes of the method's error enum.
    #[must_use]
    pub const fn with_variants(self, variants: &'static [VariantCode]) -> Self {
        Self { variants, ..self }
    }

    /// Makes errors travel with status 200, unless they have one of these statuses.
    #[must_use]
    pub const fn sending_errors_as_ok(self, kept_statuses: &'static [u16]) -> Self {
        Self { kept_statuses: Some(kept_statuses), ..self }
    }

    /// Returns the envelope, unless the request stands for a call of gRPC or MCP.
    pub fn unless_bridged(&'static self, head: &http::request::Parts) -> Option<&'static Self> {
        let is_bridged = head.extensions.get::<Bridged>().is_some();
        if is_bridged { None } else { Some(self) }
    }
}

impl Code {
    /// Whether a JSON value is this code. Some servers send `"0"` where they document `0`.
    fn matches(self, value: &Value) -> bool {
        code_text(&self.into()) == code_text(value)
    }
}

/// Returns a code without the quotes that a string has in JSON.
pub(crate) fn code_text(code: &Value) -> String {
    match code {
        Value::String(text) => text.clone(),
        _ => code.to_string(),
    }
}

impl From<Code> for Value {
    fn from(code: Code) -> Self {
        match code {
            Code::Integer(number) => number.into(),
            Code::Text(text) => text.into(),
        }
    }
}
