//! Decides whether an HTTP/1 connection outlives a request whose body hasn't been read.
//!
//! The next request begins where that body ends. hyper skips only the bytes that have arrived, and
//! otherwise closes the connection without telling the client, whose next request then fails. So the
//! server reads a small rest itself before it responds, and otherwise announces the close.
//!
//! Clients stop sending when they see that announcement. So a body that the service has accepted,
//! and may still read, is left alone.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http_body::Body as _;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;

/// The most bytes that are read only to keep a connection.
const MAX_REST: u64 = 64 * 1024;

/// The longest time for which a response waits for those bytes.
const REST_TIMEOUT: Duration = Duration::from_millis(500);

/// The state of the body of a connection's current HTTP/1 request.
#[derive(Default)]
pub(crate) struct RequestBody {
    /// Whether the body hasn't ended, and its response hasn't begun.
    is_open: AtomicBool,
    /// Whether the client waits for `100 Continue`, which hyper sends when the body is first read.
    awaits_continue: AtomicBool,
    rest: Mutex<Rest>,
}

/// The part of a body that hasn't been read.
#[derive(Default)]
pub(crate) enum Rest {
    /// The service still has it.
    #[default]
    Held,
    /// The service has dropped it, and it is worth reading.
    Small(Box<Incoming>),
    /// The service has dropped it, and it won't be read.
    Lost,
}

impl RequestBody {
    /// Notes a request that has a body.
    #[inline]
    pub(crate) fn begin(&self, awaits_continue: bool) {
        self.is_open.store(true, Relaxed);
        self.awaits_continue.store(awaits_continue, Relaxed);
    }

    /// Notes that the service has read the whole body.
    #[inline]
    pub(crate) fn end(&self) {
        self.is_open.store(false, Relaxed);
    }

    #[inline]
    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Relaxed)
    }

    /// Takes a body that the service drops before its end.
    pub(crate) fn leave(&self, body: Incoming) {
        let mut rest = self.rest();
        // Reading would invite the body of a request that is refused.
        let is_worth_reading =
            body.size_hint().lower() <= MAX_REST && !self.awaits_continue.load(Relaxed);
        if self.is_open() {
            *rest = if is_worth_reading { Rest::Small(Box::new(body)) } else { Rest::Lost };
        }
    }

    /// Notes that the response begins, and returns the rest of the body.
    pub(crate) fn take_rest(&self) -> Rest {
        // Under the lock, because another task may drop the body at any time.
        let mut rest = self.rest();
        self.end();
        std::mem::take(&mut rest)
    }

    fn rest(&self) -> MutexGuard<'_, Rest> {
        self.rest.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Discards the rest of a body. Returns whether it has ended within the limits.
pub(crate) async fn discard(mut rest: Box<Incoming>) -> bool {
    let read = async {
        let mut bytes = 0;
        while let Some(frame) = rest.frame().await {
            let Ok(frame) = frame else { return false };
            // A chunked body doesn't announce its size.
            bytes += frame.data_ref().map_or(0, |data| data.len() as u64);
            if bytes > MAX_REST {
                return false;
            }
        }
        true
    };
    tokio::time::timeout(REST_TIMEOUT, read).await.unwrap_or(false)
}
