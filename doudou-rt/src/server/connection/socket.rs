//! A socket that tracks activity for the timeouts.
//!
//! It lies below TLS, so that the timeouts cover handshakes too.

use std::io::{self, IoSlice};
use std::mem::{self, MaybeUninit};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::Sleep;

use super::Connection;
use super::upgrade::granted;

/// The largest write on Windows, in bytes. That system accepts a write of any size while its buffer
/// has room, so a client that doesn't read would never reach the write timeout.
const WINDOWS_WRITE: usize = 256 << 10;

/// Linux's flag that makes a write to a closed connection fail without raising `SIGPIPE`.
const MSG_NOSIGNAL: i32 = 0x4000;

/// A TCP stream that reports reads and writes to its [`Connection`].
pub(crate) struct Socket {
    stream: TcpStream,
    connection: Arc<Connection>,
    /// Whether the server has closed its side.
    is_shut_down: bool,
    /// Whether the client has closed its side.
    is_at_end: bool,
    /// Whether bytes have been read since the last write.
    has_read: bool,
    /// Wakes the task for its next check of a disconnect.
    _recheck: Option<Pin<Box<Sleep>>>,
}

impl Socket {
    pub(crate) fn new(stream: TcpStream, connection: Arc<Connection>) -> Self {
        Self {
            stream,
            connection,
            is_shut_down: false,
            is_at_end: false,
            has_read: false,
            _recheck: None,
        }
    }

    /// Reports the result of a write to the connection's activity, and returns it.
    fn note(&self, written: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        match &written {
            Poll::Ready(Ok(count)) => self.connection.activity.sent(*count),
            Poll::Ready(Err(_)) => {}
            Poll::Pending => self.connection.activity.stuck(),
        }
        written
    }

    /// Discards input until the client closes.
    fn poll_discard(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let mut bytes = [MaybeUninit::uninit(); 4096];
        loop {
            let mut buffer = ReadBuf::uninit(&mut bytes);
            match ready!(Pin::new(&mut self.stream).poll_read(context, &mut buffer)) {
                Ok(()) if !buffer.filled().is_empty() => {}
                _ => return Poll::Ready(()),
            }
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if let Some(Some(upgrade)) = self.connection.upgrade.get() {
            upgrade.release();
        }
    }
}

impl AsyncRead for Socket {
    #[inline(always)]
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(upgrade) = self.connection.upgrade.get() {
            granted(upgrade.as_deref())?.check_read(context)?;
        }
        let before = buffer.remaining();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        if buffer.remaining() < before {
            self.has_read = true;
            self.connection.activity.received();
        } else {
            self.is_at_end = before > 0;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    #[inline]
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if let Some(upgrade) = self.connection.upgrade.get() {
            granted(upgrade.as_deref())?.check_write(context)?;
        }
        // After a read, a write rarely blocks, so tokio's readiness check is skipped. The read has
        // already charged the task's budget.
        if cfg!(target_os = "linux") && mem::take(&mut self.has_read) {
            match SockRef::from(&self.stream).send_with_flags(bytes, MSG_NOSIGNAL) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                written => return self.note(Poll::Ready(written)),
            }
        }
        let bytes = if cfg!(windows) { &bytes[..bytes.len().min(WINDOWS_WRITE)] } else { bytes };
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.note(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if cfg!(windows)
            && slices.iter().any(|slice| slice.len() > WINDOWS_WRITE)
            && let Some(first) = slices.iter().find(|slice| !slice.is_empty())
        {
            return self.poll_write(context, first);
        }
        if let Some(upgrade) = self.connection.upgrade.get() {
            granted(upgrade.as_deref())?.check_write(context)?;
        }
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.note(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let departure = &self.connection.activity.departure;
        if departure.is_asked() {
            self._recheck = departure.check(&self.stream, context);
        }
        Pin::new(&mut self.stream).poll_flush(context)
    }

    /// Shuts down the write side. If input was left unread, drains it until the client closes or
    /// the linger time ends. Closing earlier would send a reset, and the client could lose the
    /// error response.
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        // hyper drops the socket next, so a system call can be saved.
        if self.is_at_end && !self.connection.activity.is_responding() {
            return Poll::Ready(Ok(()));
        }
        if !self.is_shut_down {
            ready!(Pin::new(&mut self.stream).poll_shutdown(context))?;
            self.is_shut_down = true;
            // The rest of a rejected head must be drained too.
            if self.connection.activity.is_within_head() {
                self.connection.activity.leave_unread();
            }
            self.connection.activity.closing();
        }
        if self.connection.activity.has_unread() && self.connection.upgrade.get().is_none() {
            ready!(self.poll_discard(context));
        }
        Poll::Ready(Ok(()))
    }
}
