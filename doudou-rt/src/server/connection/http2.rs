//! The limits of HTTP/2, which suit a client that sends all its calls over one connection.

use std::error::Error as _;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use hyper::server::conn::http2::Builder;

use super::head::HeadLimit;

/// The most bytes of requests that a connection buffers before their handlers read them. One stream
/// may have 1 MiB of those, so a few handlers that wait don't stop the uploads of the others.
const CONNECTION_WINDOW: u32 = 16 << 20;

/// The lowest limit of resets, whatever the limit of streams is.
const FEWEST_RESETS: usize = 1024;

/// Minimum time between two warnings about the same limit.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

/// The HTTP/2 settings of a port.
pub(crate) struct Http2 {
    streams: u32,
    head: HeadLimit,
    stream_warning: Throttle,
    flood_warning: Throttle,
}

impl Http2 {
    /// `streams` is the most open requests of a connection.
    pub(super) fn new(streams: u32, head: HeadLimit) -> Self {
        Self {
            streams,
            head,
            stream_warning: Throttle::default(),
            flood_warning: Throttle::default(),
        }
    }

    /// Returns hyper's settings for one connection, whose requests `executor` starts.
    pub(crate) fn builder<E>(&self, executor: E) -> Builder<E> {
        // A client may cancel all its calls, and then their retries, while the server stalls. Only a
        // connection that resets more than that before they are read counts as a flood.
        let resets = (self.streams as usize).saturating_mul(2).max(FEWEST_RESETS);
        let mut builder = Builder::new(executor);
        builder
            .max_concurrent_streams(self.streams)
            .max_pending_accept_reset_streams(resets)
            .max_local_error_reset_streams(resets)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_header_list_size(self.head.for_h2());
        builder
    }

    /// Warns if a connection is at its limit. Its client then queues further calls silently.
    pub(crate) fn note_streams(&self, peer: SocketAddr, streams: u32) {
        if streams >= self.streams && self.stream_warning.allows() {
            tracing::warn!(
                %peer, streams,
                "an HTTP/2 connection has reached its limit of open requests, so further calls \
                 wait; raise GDD_HTTP2_STREAMS, or let the client open more connections"
            );
        }
    }

    /// Warns if h2 has closed a connection as a flood. Without h2 as a dependency, only the error's
    /// text shows `ENHANCE_YOUR_CALM`.
    pub(crate) fn note_error(&self, peer: SocketAddr, error: &hyper::Error) {
        let reason = error.source().map_or_default(ToString::to_string);
        if reason.contains("excessive load") && self.flood_warning.allows() {
            tracing::warn!(
                %peer, reason,
                "closed an HTTP/2 connection that sent too many resets or small frames; the limit \
                 of resets is twice GDD_HTTP2_STREAMS"
            );
        }
    }
}

/// The time of the last warning.
#[derive(Default)]
struct Throttle(Mutex<Option<Instant>>);

impl Throttle {
    fn allows(&self) -> bool {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = last.is_none_or(|last| last.elapsed() >= WARNING_INTERVAL);
        if is_due {
            *last = Some(Instant::now());
        }
        is_due
    }
}
