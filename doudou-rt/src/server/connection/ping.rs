//! Pings the HTTP/2 connections that have open requests.
//!
//! A quiet gRPC stream has no message that every client would ignore. A PING restarts the read
//! timeout of a proxy such as nginx, and its answer shows that the client still exists.
//!
//! hyper's own pings take a lock and read the time several times per request. So the server's tick
//! asks for a ping, and the stream below hyper writes it between two frames.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, Bytes};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::Connection;

/// The index of the type in a frame (RFC 9113 §4.1).
const TYPE: usize = 3;

/// A frame type for experiments, which h2 ignores.
const IGNORED: u8 = 0xff;

/// The frame type of a PING, and the flag of its acknowledgement (RFC 9113 §6.7).
const PING: u8 = 6;
const ACK: u8 = 1;

/// The frames of all pings. Their payload is random, so that no other data equals them.
static FRAMES: LazyLock<Frames> = LazyLock::new(|| {
    let payload = doudou_context::random().to_be_bytes();
    Frames { ping: ping_frame(0, payload), acknowledgement: ping_frame(ACK, payload) }
});

struct Frames {
    ping: Vec<u8>,
    acknowledgement: Vec<u8>,
}

fn ping_frame(flags: u8, payload: [u8; 8]) -> Vec<u8> {
    // The payload's length in three bytes, the type, the flags, and stream 0 in four bytes.
    let header = [0, 0, 8, PING, flags, 0, 0, 0, 0];
    [header.as_slice(), payload.as_slice()].concat()
}

/// The state of a connection's pings.
#[derive(Debug, Default)]
pub(super) struct Pings {
    /// The tick of the last ping, or the last tick at which no request was open.
    pub(super) since: AtomicU32,
    /// Set from the request for a ping until the stream begins to write it.
    pub(super) is_requested: AtomicBool,
    /// Set from the request for a ping until the client sends anything.
    pub(super) is_unanswered: AtomicBool,
}

/// The stream between hyper's HTTP/2 and TLS or the socket.
pub(crate) struct Pinging<T> {
    stream: T,
    connection: Arc<Connection>,
    /// Input that was read before the protocol was known.
    received: Bytes,
    /// The rest of a ping, which must precede all other output.
    unsent: &'static [u8],
    /// The number of pings whose acknowledgements are yet to come.
    outstanding: u32,
}

impl<T> Pinging<T> {
    pub(crate) fn new(stream: T, received: Bytes, connection: Arc<Connection>) -> Self {
        Self { stream, connection, received, unsent: &[], outstanding: 0 }
    }

    /// Notes that the client is alive, and hides its acknowledgements, about which h2 would warn.
    #[cold]
    fn note_answer(&mut self, input: &mut [u8]) {
        self.connection.activity.pings.is_unanswered.store(false, Relaxed);
        while let Some(start) = memchr::memmem::find(input, &FRAMES.acknowledgement) {
            input[start + TYPE] = IGNORED;
            self.outstanding = self.outstanding.saturating_sub(1);
        }
    }
}

impl<T: AsyncWrite + Unpin> Pinging<T> {
    /// Writes the rest of the current ping, if there is one.
    #[inline]
    fn poll_ping(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.unsent.is_empty() {
            match ready!(Pin::new(&mut self.stream).poll_write(context, self.unsent))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                count => self.unsent.advance(count),
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Pinging<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.received.is_empty() {
            let count = self.received.len().min(buffer.remaining());
            buffer.put_slice(&self.received.split_to(count));
            return Poll::Ready(Ok(()));
        }
        if self.outstanding == 0 {
            return Pin::new(&mut self.stream).poll_read(context, buffer);
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        self.note_answer(&mut buffer.filled_mut()[before..]);
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Pinging<T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_ping(context))?;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_ping(context))?;
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    /// h2 flushes whenever it is polled, and only after it has written whole frames and headers.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let is_requested = &self.connection.activity.pings.is_requested;
        if is_requested.load(Relaxed) && self.unsent.is_empty() {
            is_requested.store(false, Relaxed);
            self.unsent = &FRAMES.ping;
            self.outstanding = self.outstanding.saturating_add(1);
        }
        ready!(self.poll_ping(context))?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
