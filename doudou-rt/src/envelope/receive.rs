//! Takes the results and errors that a client receives out of their envelope.

use std::collections::HashMap;

use http::{HeaderMap, StatusCode};
use serde_json::Value;
use serde_json::value::RawValue;

use super::{Envelope, VariantCode, X_STATUS, code_text};
use crate::Problem;

/// The members of a JSON object that may be an envelope.
pub(crate) type Members<'a> = HashMap<String, &'a RawValue>;

/// Returns the status of a response, or the one that its server has hidden behind a 200.
#[inline]
pub(crate) fn real_status(status: StatusCode, headers: &HeaderMap) -> StatusCode {
    if status == StatusCode::OK
        && let Some(value) = headers.get(X_STATUS)
        && let Ok(hidden) = StatusCode::from_bytes(value.as_bytes())
        && hidden.as_u16() >= 400
    {
        return hidden;
    }
    status
}

impl Envelope {
    pub(crate) fn code_key(&self) -> &'static str {
        self.code_key
    }

    #[cfg(feature = "jobs")]
    pub(crate) fn success_code(&self) -> Value {
        self.success_code.into()
    }

    /// Returns the code among the members, or `None` if they are no envelope.
    pub(crate) fn code(&self, members: &Members<'_>) -> Option<Value> {
        member(members, self.code_key).filter(|code| code.is_number() || code.is_string())
    }

    pub(crate) fn is_success(&self, code: &Value) -> bool {
        self.success_code.matches(code)
    }

    /// Returns the JSON of the data, unless its key is absent.
    pub(crate) fn data<'a>(&self, members: &Members<'a>) -> Option<&'a str> {
        members.get(self.data_key).map(|data| data.get())
    }

    /// Restores the problem in an envelope. `status` is `None` for a 2xx that hides no status,
    /// which comes from another kind of server.
    pub(crate) fn problem(
        &self,
        status: Option<StatusCode>,
        code: Value,
        members: &Members<'_>,
    ) -> Problem {
        let variant = self.variant(status, &code);
        let status = match (status, variant) {
            (Some(status), _) => status.as_u16(),
            (None, Some(variant)) => variant.first_status,
            (None, None) => self.status_of(&code),
        };

        let mut problem = Problem::new(status);
        if let Some(Value::Object(fields)) = member(members, self.data_key) {
            for (name, value) in fields {
                problem = problem.with(&name, value);
            }
        }
        if let Some(Value::String(message)) = self.message_key.and_then(|key| member(members, key))
        {
            problem = problem.with_detail(message);
        }
        if let Some(variant) = variant {
            problem = problem.with_code(variant.name);
        }
        problem.with_envelope_code(code)
    }

    /// Returns the variant with this code and status, unless several have both.
    fn variant(&self, status: Option<StatusCode>, code: &Value) -> Option<&VariantCode> {
        let mut candidates = self.variants.iter().filter(|variant| {
            variant.code.matches(code) && status.is_none_or(|status| variant.has_status(status))
        });
        let first = candidates.next()?;
        let is_ambiguous = candidates.next().is_some();
        if is_ambiguous { None } else { Some(first) }
    }

    /// Returns the status for which the declaration would send this code. A code that stands for
    /// many statuses counts as a 400, so that a refusal isn't held against the server.
    fn status_of(&self, code: &Value) -> u16 {
        for default in self.defaults {
            if default.code.is_some_and(|declared| declared.matches(code)) {
                return default.status.unwrap_or(400);
            }
        }
        // An error without a declared code is sent with its status as the code.
        match code_text(code).parse::<u16>() {
            Ok(status) if (400..=599).contains(&status) => status,
            _ => 400,
        }
    }
}

fn member(members: &Members<'_>, key: &str) -> Option<Value> {
    serde_json::from_str(members.get(key)?.get()).ok()
}
