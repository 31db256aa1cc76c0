//! The access log.

use std::fmt;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use http::{HeaderValue, Method, StatusCode};

use crate::Route;
use crate::context::TraceId;
use crate::path::RootPath;

/// The target of the access log.
pub(crate) const ACCESS: &str = "doudou_rt::access";

/// An access log entry. It is written on drop, when the response is complete or aborted.
#[derive(Debug)]
pub(in crate::server) struct Record {
    pub(super) start: Instant,
    pub(super) route: Option<&'static Route>,
    pub(super) root: RootPath,
    pub(super) method: Method,
    /// Path and query, already redacted.
    pub(super) target: String,
    pub(super) peer: SocketAddr,
    pub(super) request_id: Option<HeaderValue>,
    pub(super) trace_id: Option<TraceId>,
    pub(super) tenant: Option<std::sync::Arc<str>>,
    pub(super) user_agent: Option<HeaderValue>,
    pub(super) status: Option<StatusCode>,
    /// Number of body bytes written to the connection.
    pub(super) sent: AtomicU64,
    /// Size of the whole body in bytes, once it is known.
    pub(super) length: OnceLock<u64>,
}

impl Record {
    pub(in crate::server) fn add_sent(&self, count: usize) {
        self.sent.fetch_add(count as u64, Ordering::Relaxed);
    }
}

impl Drop for Record {
    fn drop(&mut self) {
        let bytes = *self.sent.get_mut();
        let is_complete = self.length.get().is_some_and(|&length| bytes >= length);
        // The entry of a complete response doesn't have this field.
        let aborted = if is_complete { None } else { Some(true) };
        tracing::info!(
            target: ACCESS,
            request_id = self.request_id.as_ref().and_then(text),
            trace_id = self.trace_id.map(tracing::field::display),
            tenant = self.tenant.as_deref(),
            peer = %Peer(self.peer),
            method = %self.method,
            route = self.route.map(|route| self.root.join(route.path)).as_deref(),
            operation = self.route.map(|route| route.name),
            path = self.target,
            status = self.status.map(|status| status.as_u16()),
            ms = self.start.elapsed().as_secs_f64() * 1_000.0,
            bytes,
            user_agent = self.user_agent.as_ref().and_then(text),
            aborted,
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
