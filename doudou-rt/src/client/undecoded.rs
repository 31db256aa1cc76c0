//! Says where a response couldn't be decoded, and keeps that response in the error.

use std::fmt;

use bytes::Bytes;
use doudou_text::serde_message;
use http::HeaderMap;
use serde::de::Error as _;

use super::identity::HeaderNames;
use crate::codec::pointer;

/// The response of a [`Decode`](super::ClientError::Decode) error. The default has no headers and
/// no body.
#[derive(Default)]
#[non_exhaustive]
pub struct Undecoded {
    /// The response headers.
    pub headers: HeaderMap,
    /// The response body; `None` if it is streamed.
    pub body: Option<Bytes>,
}

/// Omits header values and the body, which may contain session cookies or tokens.
impl fmt::Debug for Undecoded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Undecoded")
            .field("headers", &HeaderNames(&self.headers))
            .finish_non_exhaustive()
    }
}

/// Prefixes an error's message with the JSON pointer to the value in `json` that caused it.
///
/// The error keeps its category. It also keeps its position, which `custom` parses from the end of
/// the message.
pub(super) fn locate(error: serde_json::Error, json: &[u8]) -> serde_json::Error {
    if !error.is_data() {
        return error;
    }
    let message = error.to_string();
    // serde_json's position is before an unexpected list or object, but after any other value.
    let is_ahead = serde_message::is_unexpected_container(&message);
    let at = pointer::at_end(&json[..byte_offset(&error, json)], is_ahead);

    let located = pointer::prefix(&at, &serde_message::with_plain_date_error(&message));
    if located.starts_with("at `") {
        serde_json::Error::custom(format!("body {located}"))
    } else {
        serde_json::Error::custom(located)
    }
}

/// Converts the line and column of an error to an offset that is at most the length of `json`.
fn byte_offset(error: &serde_json::Error, json: &[u8]) -> usize {
    let lines = json.split_inclusive(|byte| *byte == b'\n');
    let line_start: usize = lines.take(error.line().saturating_sub(1)).map(<[u8]>::len).sum();
    (line_start + error.column()).min(json.len())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    #[derive(Debug, serde::Deserialize)]
    struct Job {
        #[expect(dead_code)]
        tries: u8,
    }

    #[test]
    fn an_error_names_the_value() {
        for (json, expected) in [
            (
                r#"{"a": [{"tries": 1}, {"x": "\"[", "tries": "2"}]}"#,
                "body at `/a/1/tries`: invalid type",
            ),
            (
                "{\"a/b\": [\n{\"tries\": 1},\n{\"tries\": 256}\n]}",
                "body at `/a~1b/1/tries`: invalid value",
            ),
            (r#"{"a": [{"tries": 1}, {}, {}]}"#, "body at `/a/1`: missing field `tries`"),
            (r#"{"a": [{"tries": []}]}"#, "body at `/a/0/tries`: invalid type: sequence"),
            (r#"{"a": [], "b": {}}"#, "body at `/b`: invalid type: map"),
            ("[]", "invalid type: sequence"),
            (r#"{"a": ["#, "EOF while parsing"),
        ] {
            let error = serde_json::from_str::<BTreeMap<String, Vec<Job>>>(json).unwrap_err();
            let facts =
                |error: &serde_json::Error| (error.classify(), error.line(), error.column());
            let before = facts(&error);
            let located = super::locate(error, json.as_bytes());
            assert_eq!(facts(&located), before, "{json}");
            let message = located.to_string();
            assert!(message.starts_with(expected), "{json}: {message}");
        }
    }
}
