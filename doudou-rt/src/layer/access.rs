//! The access log, and the log of bodies.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderValue};
use http::{Method, StatusCode};

use super::redact::Redactor;
use super::trace::TraceId;
use crate::Route;
use crate::config::RootPath;

/// The target of the access log.
pub(super) const ACCESS: &str = "doudou_rt::access";

/// The target of the log of bodies.
pub(super) const BODIES: &str = "doudou_rt::bodies";

/// Maximum number of bytes logged per body.
const MAX_LOGGED_BYTES: usize = 4096;

/// An access log entry. It is written on drop, when the response is complete or aborted.
#[derive(Debug)]
pub(crate) struct Record {
    pub(super) start: Instant,
    pub(super) route: Option<&'static Route>,
    pub(super) root: RootPath,
    pub(super) method: Method,
    /// Path and query, already redacted.
    pub(super) target: String,
    pub(super) peer: SocketAddr,
    pub(super) request_id: Option<HeaderValue>,
    pub(super) trace_id: Option<TraceId>,
    pub(super) user_agent: Option<HeaderValue>,
    pub(super) status: Option<StatusCode>,
    pub(super) bytes: u64,
    /// Whether the whole response was passed to the connection.
    pub(super) is_whole: bool,
}

impl Drop for Record {
    fn drop(&mut self) {
        tracing::info!(
            target: ACCESS,
            request_id = self.request_id.as_ref().and_then(text),
            trace_id = self.trace_id.map(tracing::field::display),
            peer = %Peer(self.peer),
            method = %self.method,
            route = self.route.map(|route| self.root.join(route.path)).as_deref(),
            operation = self.route.map(|route| route.name),
            path = self.target,
            status = self.status.map(|status| status.as_u16()),
            ms = self.start.elapsed().as_secs_f64() * 1_000.0,
            bytes = self.bytes,
            user_agent = self.user_agent.as_ref().and_then(text),
            aborted = (!self.is_whole).then_some(true),
        );
    }
}

fn text(value: &HeaderValue) -> Option<&str> {
    value.to_str().ok()
}

/// An address, with its port if that is known.
struct Peer(SocketAddr);

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.port() {
            0 => self.0.ip().fmt(f),
            _ => self.0.fmt(f),
        }
    }
}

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
pub(super) enum Direction {
    Request,
    Response,
}

/// The format of a body, which determines how it is redacted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Problem,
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
        let value = headers.get(CONTENT_TYPE).and_then(text).unwrap_or_default();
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
    pub(super) fn new(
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
        if self.is_truncated() || self.redacted().as_bytes() != self.bytes {
            self.redact.values().mark_body_sensitive();
        }
    }

    fn is_truncated(&self) -> bool {
        self.total > self.bytes.len() as u64
    }

    /// Returns the copied text, redacted by name.
    fn redacted(&self) -> String {
        let text = String::from_utf8_lossy(&self.bytes);
        match self.content {
            Content::Problem => self.redact.text(&self.redact.problem(&text)),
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
        let body = (self.content != Content::Other)
            .then(|| values.hide(&self.redacted(), self.is_truncated()));
        tracing::debug!(
            target: BODIES,
            request_id = self.request_id.as_ref().and_then(text),
            headers = values.hide(&self.headers, false),
            bytes = self.total,
            body,
            "{message}"
        );
    }
}
