//! Sends the stream of a topic or of a gRPC method over HTTP/1 without hyper.
//!
//! hyper keeps 16 KiB of buffers per connection, and such a stream stays open for hours. So once its
//! head is sent, the body fails with an error that contains the body itself, and hyper returns the
//! socket. The connection closes with the stream.

use std::future::poll_fn;
use std::io::{self, Write as _};
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use bytes::{Buf as _, BufMut as _};
use http_body::Body as _;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, ReadBuf};

use super::outgoing::Outgoing;
use crate::BoxError;

/// Number of bytes after which no further event joins a write.
const BATCH_SIZE: usize = 16 * 1024;

/// The encoded data of one write.
struct Batch {
    bytes: Vec<u8>,
    /// Whether the body ends with these bytes.
    is_last: bool,
}

/// Sends a body whose head has been sent, and closes the connection.
pub(crate) async fn send(
    mut body: Outgoing,
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
) -> Result<(), BoxError> {
    loop {
        let next = poll_fn(|context| {
            if body.in_flight.connection.shared.cancel_on_disconnect
                || body.observers.as_ref().is_some_and(|observers| observers.is_silent)
            {
                check_open(&mut stream, context)?;
            }
            poll_ready_frames(&mut body, context)
        });
        let Batch { bytes, is_last } = next.await?;
        stream.write_all(&bytes).await?;
        stream.flush().await?;
        if is_last {
            drop(body);
            return Ok(stream.shutdown().await?);
        }
    }
}

/// Discards the client's input, and fails at its end.
fn check_open(stream: &mut (impl AsyncRead + Unpin), context: &mut Context<'_>) -> io::Result<()> {
    let mut bytes = [0; 1024];
    loop {
        let mut buffer = ReadBuf::new(&mut bytes);
        if Pin::new(&mut *stream).poll_read(context, &mut buffer)?.is_pending() {
            return Ok(());
        }
        if buffer.filled().is_empty() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

/// Encodes the data that is ready, as chunks (RFC 9112 §7.1) unless the client uses HTTP/1.0.
fn poll_ready_frames(
    body: &mut Outgoing,
    context: &mut Context<'_>,
) -> Poll<Result<Batch, BoxError>> {
    let is_chunked = !body.in_flight.connection.is_http_10.load(Ordering::Relaxed);
    let mut bytes = Vec::new();
    while bytes.len() < BATCH_SIZE
        && let Poll::Ready(frame) = Pin::new(&mut *body).poll_frame(context)?
    {
        match frame.map(http_body::Frame::into_data) {
            Some(Ok(data)) if is_chunked && data.has_remaining() => {
                write!(bytes, "{:X}\r\n", data.remaining())?;
                bytes.put(data.chain(&b"\r\n"[..]));
            }
            Some(Ok(data)) => bytes.put(data),
            // Trailers end the body too, and aren't sent.
            Some(Err(_)) | None => {
                if is_chunked {
                    bytes.extend(b"0\r\n\r\n");
                }
                return Poll::Ready(Ok(Batch { bytes, is_last: true }));
            }
        }
    }
    if bytes.is_empty() { Poll::Pending } else { Poll::Ready(Ok(Batch { bytes, is_last: false })) }
}
