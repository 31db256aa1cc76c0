//! The declaration of `#[envelope(…)]`.

use std::collections::{BTreeSet, HashSet};
use std::fmt;

use serde_json::Value;

use super::{Method, Service};

/// The members of problem details: those of RFC 9457 §3.1, and doudou's `code` and `errors`. Only in
/// an envelope's data can a field of an error have such a name.
pub(crate) const PROBLEM_MEMBERS: [&str; 7] =
    ["type", "title", "status", "detail", "instance", "code", "errors"];

/// The JSON object around every result and error of a service.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Envelope {
    pub(crate) code_key: String,
    pub(crate) message_key: Option<String>,
    pub(crate) data_key: String,
    pub(crate) success_code: EnvelopeCode,
    /// The message of a result; `None` is sent as `null`.
    pub(crate) success_message: Option<String>,
    pub(crate) no_data: NoData,
    /// Whether it has `error_status = 200`.
    pub(crate) sends_errors_as_ok: bool,
    /// The statuses of `keep_status(…)`, which errors keep despite `error_status = 200`.
    pub(crate) kept_statuses: BTreeSet<u16>,
    /// The entries `error(…)`.
    pub(crate) defaults: Vec<ErrorDefault>,
}

/// The value of an envelope's code.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum EnvelopeCode {
    Integer(i64),
    Text(String),
}

/// The data of an answer that has none.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) enum NoData {
    #[default]
    Null,
    Absent,
    EmptyObject,
}

/// The code and the message of the errors that have no code of their own.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct ErrorDefault {
    /// `None` stands for every status.
    pub(crate) status: Option<u16>,
    pub(crate) code: Option<EnvelopeCode>,
    pub(crate) message: Option<String>,
}

impl Envelope {
    /// The statuses that the runtime never hides behind a 200, because they ask for another attempt.
    const RETRY_STATUSES: [u16; 5] = [408, 421, 425, 429, 503];

    /// Whether an error with this status travels with status 200.
    pub(crate) fn hides(&self, status: u16) -> bool {
        self.sends_errors_as_ok
            && !self.kept_statuses.contains(&status)
            && !Self::RETRY_STATUSES.contains(&status)
    }

    /// Returns the code that the runtime sends for an error without one of its own.
    pub(crate) fn default_code(&self, status: u16) -> EnvelopeCode {
        let declared = self.declared_code(Some(status)).or_else(|| self.declared_code(None));
        declared.unwrap_or_else(|| self.code(status.into()))
    }

    /// Returns the code of the entry `error(…)` for one status, or of that for every status.
    fn declared_code(&self, status: Option<u16>) -> Option<EnvelopeCode> {
        self.defaults.iter().find(|default| default.status == status)?.code.clone()
    }

    /// Returns a number in the type that this envelope's codes have.
    fn code(&self, number: i64) -> EnvelopeCode {
        match self.success_code {
            EnvelopeCode::Integer(_) => EnvelopeCode::Integer(number),
            EnvelopeCode::Text(_) => EnvelopeCode::Text(number.to_string()),
        }
    }

    /// Returns the reason why an error can't have this code, if there is one.
    pub(crate) fn refusal_of(&self, code: &EnvelopeCode) -> Option<&'static str> {
        if std::mem::discriminant(code) != std::mem::discriminant(&self.success_code) {
            return Some("the codes of an envelope must be all numbers or all strings");
        }
        if *code == self.success_code {
            return Some("an error can't have the code of success");
        }
        None
    }
}

impl EnvelopeCode {
    pub(crate) fn to_json(&self) -> Value {
        match self {
            Self::Integer(number) => Value::from(*number),
            Self::Text(text) => Value::from(text.as_str()),
        }
    }
}

/// Formats the code as JSON.
impl fmt::Display for EnvelopeCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_json().fmt(f)
    }
}

/// Hands out the codes that neither a service's envelope nor its error variants have.
pub(crate) struct UnusedCodes<'a> {
    envelope: &'a Envelope,
    taken: HashSet<EnvelopeCode>,
}

impl<'a> UnusedCodes<'a> {
    pub(crate) fn new(service: &Service, envelope: &'a Envelope) -> Self {
        let mut taken = HashSet::from([envelope.success_code.clone()]);
        taken.extend(envelope.defaults.iter().filter_map(|default| default.code.clone()));
        for error in &service.errors {
            taken.extend(error.variants.iter().filter_map(|variant| variant.envelope_code.clone()));
        }
        Self { envelope, taken }
    }

    /// Returns the next code for a variant with this status: 40401, 40402 and so on for a 404.
    pub(crate) fn take(&mut self, status: u16) -> EnvelopeCode {
        let mut number = i64::from(status) * 100 + 1;
        while !self.taken.insert(self.envelope.code(number)) {
            number += 1;
        }
        self.envelope.code(number)
    }
}

impl Service {
    /// Returns the envelope around the answers of a method, if they have one.
    pub(crate) fn envelope_of(&self, method: &Method) -> Option<&Envelope> {
        if method.has_envelope { self.envelope.as_ref() } else { None }
    }
}
