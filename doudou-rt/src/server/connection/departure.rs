//! Notices that the HTTP/1 client of a queued write has disconnected.
//!
//! hyper doesn't read while a handler runs, but it flushes the socket after each poll. The socket
//! uses that flush to check its readiness, if the request has asked for that.

use std::pin::Pin;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Waker};
use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::time::{Sleep, sleep};

/// The interval of checks while unread bytes keep the socket readable, so that no event wakes it.
const DISCONNECT_CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// A request's question whether its client has left, and the socket's answer.
#[derive(Debug, Default)]
pub(super) struct Departure {
    is_asked: AtomicBool,
    has_left: AtomicBool,
    /// The waker of the queued write. It is woken once the client has left.
    waiter: Mutex<Option<Waker>>,
}

impl Departure {
    /// Returns whether the client has left, and otherwise asks for one check.
    pub(super) fn ask(&self, waiter: Option<Waker>) -> bool {
        let has_left = self.has_left.load(Relaxed);
        self.is_asked.store(!has_left, Relaxed);

        let mut stored = self.waiter.lock().unwrap_or_else(PoisonError::into_inner);
        if waiter.is_some() {
            *stored = waiter;
        }
        if has_left && let Some(waiter) = stored.take() {
            waiter.wake();
        }
        has_left
    }

    pub(super) fn is_asked(&self) -> bool {
        self.is_asked.load(Relaxed)
    }

    /// Wakes the task if or when the client has left. The caller must keep the returned timer.
    #[cold]
    pub(super) fn check(
        &self,
        stream: &TcpStream,
        context: &mut Context<'_>,
    ) -> Option<Pin<Box<Sleep>>> {
        self.is_asked.store(false, Relaxed);
        if stream.poll_read_ready(context).is_pending() {
            return None;
        }
        let readiness = stream.ready(Interest::READABLE).now_or_never();
        let has_left = matches!(readiness, Some(Ok(ready)) if ready.is_read_closed());
        self.has_left.store(has_left, Relaxed);
        let mut timer = Box::pin(sleep(DISCONNECT_CHECK_INTERVAL));
        if has_left || timer.poll_unpin(context).is_ready() {
            context.waker().wake_by_ref();
        }
        Some(timer)
    }
}
