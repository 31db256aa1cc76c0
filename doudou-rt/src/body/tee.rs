//! Logs the start of request and response bodies, with secrets redacted.

use std::sync::Arc;

use bytes::Bytes;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderValue};

use crate::context::redact::Redactor;

/// Log target of the body log.
pub(crate) const BODIES: &str = "doudou_rt::bodies";

/// Maximum number of bytes logged per body.
const MAX_LOGGED_BYTES: usize = 4096;

/// Copies the start of a body and logs it on drop.
pub(crate) struct Tee {
    direction: Direction,
    request_id: Option<HeaderValue>,
    headers: String,
    content: Content,
    redact: Arc<Redactor>,
    bytes: Vec<u8>,
    total: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    Request,
    Response,
}

/// The format of a body, which determines how it is redacted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Problem,
    /// An error in another format, any part of which may quote the request.
    Error,
    Form,
    Text,
    /// Not logged: binary, compressed, or in a format that cannot be redacted.
    Other,
}

impl Content {
    fn of(headers: &HeaderMap) -> Self {
        if headers.contains_key(CONTENT_ENCODING) {
            return Self::Other;
        }
        let value =
            headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let essence = value.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        match essence.as_str() {
            "application/problem+json" => Self::Problem,
            "application/x-www-form-urlencoded" => Self::Form,
            "application/json" => Self::Text,
            json if json.ends_with("+json") => Self::Text,
            // These formats have named values that the redactor cannot find.
            "text/xml" | "text/csv" | "text/yaml" => Self::Other,
            text if text.starts_with("text/") => Self::Text,
            _ => Self::Other,
        }
    }
}

impl Tee {
    pub(crate) fn new(
        direction: Direction,
        request_id: Option<HeaderValue>,
        headers: &HeaderMap,
        redact: Arc<Redactor>,
    ) -> Self {
        Self {
            direction,
            request_id,
            headers: redact.headers(headers),
            content: Content::of(headers),
            redact,
            bytes: Vec::new(),
            total: 0,
        }
    }

    /// Sets the status of a response.
    pub(crate) fn with_status(mut self, status: http::StatusCode) -> Self {
        if self.content == Content::Text && status.as_u16() >= 400 {
            self.content = Content::Error;
        }
        self
    }

    /// Counts `bytes` and copies them, up to the limit.
    pub(crate) fn pass(&mut self, bytes: &Bytes) {
        self.total += bytes.len() as u64;
        if self.content != Content::Other {
            let room = MAX_LOGGED_BYTES - self.bytes.len();
            self.bytes.extend_from_slice(&bytes[..bytes.len().min(room)]);
        }
    }

    /// Searches a request body for secrets once it is complete, before the handler can quote them.
    pub(crate) fn inspect(&self) {
        // The part that wasn't copied may have a secret too.
        if self.is_truncated() || self.redacted().as_bytes() != self.bytes {
            self.redact.values().mark_body_sensitive();
        }
    }

    fn is_truncated(&self) -> bool {
        self.total > self.bytes.len() as u64
    }

    /// Returns the copied text, with the values of secret fields hidden.
    fn redacted(&self) -> String {
        let text = String::from_utf8_lossy(&self.bytes);
        match self.content {
            Content::Problem => self.redact.text(&self.redact.problem(&text)),
            Content::Error => self.redact.error(&text),
            Content::Form => self.redact.pairs(&text),
            Content::Text | Content::Other => self.redact.text(&text),
        }
    }
}

impl Drop for Tee {
    fn drop(&mut self) {
        let message = match self.direction {
            Direction::Request => {
                self.inspect();
                "the body of a request"
            }
            Direction::Response => "the body of a response",
        };
        let values = self.redact.values();
        let body = if self.content == Content::Other {
            None
        } else {
            Some(values.hide(&self.redacted(), self.is_truncated()))
        };
        tracing::debug!(
            target: BODIES,
            request_id = self.request_id.as_ref().and_then(|id| id.to_str().ok()),
            headers = values.hide(&self.headers, false),
            bytes = self.total,
            body,
            "{message}"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::secrets::SecretNames;

    #[test]
    fn an_error_in_any_format_is_hidden_if_it_may_quote_a_secret() {
        for (status, body, is_shown) in [
            (400, r#"{"message":"`password` can't be hunter2"}"#, false),
            (400, r#"{"message":"`name` can't be hunter2"}"#, true),
            (200, r#"{"message":"`password` can't be hunter2"}"#, true),
        ] {
            let names = Arc::new(SecretNames::new(&crate::Config::default().log_redact, &[]));
            let headers =
                HeaderMap::from_iter([(CONTENT_TYPE, "application/json".parse().unwrap())]);
            let tee = Tee::new(Direction::Response, None, &headers, Arc::new(Redactor::new(names)));
            let mut tee = tee.with_status(http::StatusCode::from_u16(status).unwrap());
            tee.pass(&body.into());
            assert_eq!(tee.redacted().contains("hunter2"), is_shown, "{status} {body}");
        }
    }
}
