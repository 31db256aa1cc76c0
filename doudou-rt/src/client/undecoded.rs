//! Says where a response couldn't be decoded, and keeps that response in the error.

use std::error::Error;
use std::{fmt, io};

use bytes::Bytes;
use http::HeaderMap;
use serde::de::Error as _;

use crate::codec::pointer;

/// The response of a [`Decode`](super::ClientError::Decode) error.
#[derive(thiserror::Error)]
#[error("{message}")]
pub(super) struct Undecoded {
    pub(super) message: String,
    pub(super) headers: HeaderMap,
    /// `None` for a streamed body.
    pub(super) body: Option<Bytes>,
}

impl Undecoded {
    /// Returns an error that carries the response. The variant `Decode` can't get another field, and
    /// only an I/O error of `serde_json` has room for a value. That has no category and position,
    /// which released programs read, so a call must ask for it.
    pub(super) fn into_error(self) -> serde_json::Error {
        serde_json::Error::io(io::Error::new(io::ErrorKind::InvalidData, Carrier(self)))
    }

    pub(super) fn of(error: &serde_json::Error) -> Option<&Self> {
        error.source()?.downcast_ref()
    }
}

/// Shows only the message, because the response may have secrets.
impl fmt::Debug for Undecoded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.message)
    }
}

/// `serde_json` exposes only the source of an I/O error's value, so the response is that source.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Carrier(#[source] Undecoded);

/// Puts the pointer to the value that an error in `json` concerns before its message.
///
/// The error keeps its category, and its position, which `custom` reads from the end of the message.
pub(super) fn locate(error: serde_json::Error, json: &[u8]) -> serde_json::Error {
    if !error.is_data() {
        return error;
    }
    let message = error.to_string();
    let lines = json.split_inclusive(|byte| *byte == b'\n').take(error.line().saturating_sub(1));
    let end = lines.map(<[u8]>::len).sum::<usize>() + error.column();
    // serde_json reports an unwanted list or object before it, and all else after the value.
    let is_ahead =
        ["map", "sequence"].iter().any(|kind| message.contains(&format!("type: {kind},")));
    let at = pointer::at_end(&json[..end.min(json.len())], is_ahead);
    // chrono's text for a date-time without an offset reads like a broken connection.
    let message =
        message.replace("premature end of input", "the date, time or offset is incomplete");
    serde_json::Error::custom(match pointer::prefix(&at, &message) {
        located if located.starts_with("at `") => format!("body {located}"),
        message => message,
    })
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
