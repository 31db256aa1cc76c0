//! A socket to the server that sqlx and the ORM's pipeline use in turn.
//!
//! sqlx waits for the response to each statement before it sends the next, and it neither exposes
//! its socket nor accepts an existing one. So sqlx (the "driver") connects to a local socket, and a
//! relay task forwards its messages to the server. The owner of the [`SharedSocket`] writes to the
//! server directly, bypassing that task. The server's messages are delivered to whichever side
//! wrote last, and always as complete messages.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::{fmt, mem};

use sqlx::{Connection as _, PgConnection};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, ReadBuf};
use tokio::task::AbortHandle;

use crate::relay::Stream;

/// Size in bytes of a protocol message's header: one for the type, and four for the length.
const HEADER: usize = 5;
/// Default size of the receive buffer, in bytes. The buffer grows temporarily for a larger message.
const BUFFER: usize = 32 << 10;
/// Maximum size in bytes of a message from the server, including its header.
const LONGEST: usize = (1 << 30) + HEADER;

/// The socket of a connection, shared between sqlx and the pipeline. Dropping it closes the
/// connection, also for sqlx.
///
/// Each of the two must have received all its responses before the other one sends.
pub struct SharedSocket {
    state: Arc<Mutex<State>>,
    task: AbortHandle,
}

struct State {
    server: Box<dyn Stream>,
    /// The receive buffer. `buffer[start..end]` holds the bytes that were received but not yet
    /// consumed.
    buffer: Vec<u8>,
    start: usize,
    end: usize,
    /// Whether sqlx wrote last, and so gets the server's messages.
    is_driver_listening: bool,
    /// Whether sqlx has written to the server since the last `ReadyForQuery` was forwarded to it.
    is_driver_waiting: bool,
    /// `replay` is the fake response that sqlx gets for its next `ping`. `ping_left` counts the
    /// bytes of that ping which must still be discarded instead of being sent to the server.
    replay: Vec<u8>,
    ping_left: usize,
    /// The I/O error that ended the relay task. It is kept because sqlx only sees its local socket
    /// being closed, and not the cause.
    failure: Option<io::Error>,
    /// The body of the login's `BackendKeyData`.
    cancel_key: Option<Vec<u8>>,
}

impl State {
    /// Consumes and returns the next message of the receive buffer, or `None` if it is still
    /// incomplete.
    fn next_message(&mut self) -> io::Result<Option<&[u8]>> {
        let received = &self.buffer[self.start..self.end];
        let Some([_, length @ ..]) = received.first_chunk::<HEADER>() else { return Ok(None) };
        // The length in the header doesn't count the byte of the type.
        let length = (u32::from_be_bytes(*length) as usize).saturating_add(1);
        if !(HEADER..=LONGEST).contains(&length) {
            return Err(io::Error::other(
                "the response is malformed; check that PostgreSQL listens on this port",
            ));
        }

        let Some(message) = received.get(..length) else { return Ok(None) };
        self.start += length;
        Ok(Some(message))
    }

    /// Reads from the server into the receive buffer. Fails if the server has closed the connection.
    fn poll_fill(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        // Move the unconsumed bytes to the front.
        if self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= mem::take(&mut self.start);
        }

        // Grow a buffer that is full or below its default size. Shrink a large one once it is empty.
        if self.end == self.buffer.len() || self.buffer.len() < BUFFER {
            self.buffer.resize(BUFFER.max(self.end * 2), 0);
        } else if self.end == 0 && self.buffer.len() > BUFFER {
            self.buffer = vec![0; BUFFER];
        }

        let mut free = ReadBuf::new(&mut self.buffer[self.end..]);
        ready!(Pin::new(&mut *self.server).poll_read(context, &mut free))?;
        self.end += free.filled().len();
        Poll::Ready(match free.filled() {
            [] => Err(io::Error::new(ErrorKind::UnexpectedEof, "the server closed it")),
            _ => Ok(()),
        })
    }

    /// Writes and flushes `bytes`. It advances the slice past the written part, so that the next
    /// poll continues there.
    fn poll_send(&mut self, context: &mut Context<'_>, bytes: &mut &[u8]) -> Poll<io::Result<()>> {
        while !bytes.is_empty() {
            match ready!(Pin::new(&mut *self.server).poll_write(context, bytes))? {
                0 => return Poll::Ready(Err(ErrorKind::WriteZero.into())),
                written => *bytes = &bytes[written..],
            }
        }
        Pin::new(&mut *self.server).poll_flush(context)
    }

    /// Polls for the next bytes to forward to sqlx: a replayed response, or complete server
    /// messages.
    ///
    /// While the pipeline owns the socket, this returns `Pending` without registering a waker. That
    /// is safe, because sqlx's next write wakes the same task.
    fn poll_for_driver(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Vec<u8>>> {
        // The fake response is due once sqlx has written its whole ping.
        if self.ping_left == 0 && !self.replay.is_empty() {
            return Poll::Ready(Ok(mem::take(&mut self.replay)));
        }

        let mut messages = Vec::new();
        while self.is_driver_listening {
            match self.next_message()? {
                Some(message) => {
                    messages.extend_from_slice(message);
                    // `Z` is `ReadyForQuery`, and `K` is `BackendKeyData`.
                    if message.starts_with(b"Z") {
                        self.is_driver_waiting = false;
                    } else if message.starts_with(b"K") {
                        self.cancel_key = Some(message[HEADER..].to_vec());
                    }
                }
                None if messages.is_empty() => ready!(self.poll_fill(context))?,
                None => return Poll::Ready(Ok(messages)),
            }
        }
        Poll::Pending
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The relay task: carries sqlx's requests to the server, and their answers back, until sqlx closes
/// its socket or either direction fails.
async fn carry(driver: Box<dyn Stream>, state: Arc<Mutex<State>>) {
    let (mut from_driver, mut to_driver) = tokio::io::split(driver);

    let requests = async {
        let mut buffer = vec![0; 8 << 10];
        while let count @ 1.. = from_driver.read(&mut buffer).await? {
            let mut bytes = &buffer[..count];
            poll_fn(|context| {
                let mut state = lock(&state);
                // The ping of a replay never reaches the server.
                if state.ping_left > 0 {
                    state.ping_left = state.ping_left.saturating_sub(count);
                    return Poll::Ready(Ok(()));
                }
                state.is_driver_listening = true;
                state.is_driver_waiting = true;
                state.poll_send(context, &mut bytes)
            })
            .await?;
        }
        Ok(())
    };
    let answers = async {
        loop {
            let messages = poll_fn(|context| lock(&state).poll_for_driver(context)).await?;
            to_driver.write_all(&messages).await?;
        }
    };

    // A request may make sqlx the listener or complete a ping, and neither wakes `answers`. So
    // `answers` must be polled after `requests` each time.
    let result: io::Result<()> = tokio::select! {
        biased;
        result = requests => result,
        result = answers => result,
    };
    lock(&state).failure = result.err();
}

impl SharedSocket {
    /// Starts the relay task between sqlx's local socket and the server. The `StartupMessage` must
    /// already have been sent to the server.
    pub(super) fn new(driver: Box<dyn Stream>, server: Box<dyn Stream>) -> Self {
        let state = Arc::new(Mutex::new(State {
            server,
            buffer: Vec::new(),
            start: 0,
            end: 0,
            is_driver_listening: true,
            is_driver_waiting: true,
            replay: Vec::new(),
            ping_left: 0,
            failure: None,
            cancel_key: None,
        }));
        Self { task: tokio::spawn(carry(driver, Arc::clone(&state))).abort_handle(), state }
    }

    pub(super) fn cancel_key(&self) -> Option<Vec<u8>> {
        lock(&self.state).cancel_key.clone()
    }

    /// Replaces an I/O error of sqlx, which only says that its local socket was closed, with the
    /// error that ended the relay task, if there is one.
    pub(super) fn explain(&self, error: sqlx::Error) -> sqlx::Error {
        match (error, lock(&self.state).failure.take()) {
            (sqlx::Error::Io(_), Some(cause)) => cause.into(),
            (error, _) => error,
        }
    }

    /// Waits until the whole response to sqlx's last request has left the server's socket.
    ///
    /// sqlx returns an error before it has the `ReadyForQuery` that follows. If that message is
    /// still outstanding, a `ping` waits for it. Otherwise nothing is sent.
    ///
    /// sqlx's last call must have returned, and it must have nothing queued, such as the rollback
    /// of a dropped transaction. After application code has used sqlx, run a query through it first.
    ///
    /// # Errors
    /// Fails if the connection is lost, or if sqlx reads another error.
    pub async fn drain(&mut self, driver: &mut PgConnection) -> sqlx::Result<()> {
        let is_waiting = lock(&self.state).is_driver_waiting;
        if is_waiting { driver.ping().await } else { Ok(()) }
    }

    /// Sends complete protocol messages directly to the server. The responses then go to `receive`
    /// instead of sqlx.
    ///
    /// # Errors
    /// Fails if the connection is lost.
    pub async fn send(&mut self, mut messages: &[u8]) -> io::Result<()> {
        poll_fn(|context| {
            let mut state = lock(&self.state);
            state.is_driver_listening = false;
            // Keep reading while the write is blocked. A server whose responses aren't read stops
            // reading too, which would be a deadlock.
            while state.poll_send(context, &mut messages)?.is_pending() {
                ready!(state.poll_fill(context))?;
            }
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Passes each server message, including its header, to `take` until that returns `true`. This
    /// is cancel-safe: dropping the future loses no message.
    ///
    /// # Errors
    /// Fails if the connection is lost, or if `take` returns an error.
    pub async fn receive(
        &mut self,
        mut take: impl FnMut(&[u8]) -> io::Result<bool>,
    ) -> io::Result<()> {
        poll_fn(|context| {
            let mut state = lock(&self.state);
            loop {
                match state.next_message()? {
                    Some(message) if take(message)? => break,
                    Some(_) => {}
                    None => ready!(state.poll_fill(context))?,
                }
            }
            // Shrink a buffer that has grown, because the connection may now be idle for a long
            // time.
            if state.buffer.len() > BUFFER {
                state.buffer = state.buffer[state.start..state.end].to_vec();
                state.end -= mem::take(&mut state.start);
            }
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Feeds server messages and a transaction status to sqlx, as the fake response to a `ping`.
    ///
    /// This begins with [`Self::drain`], and sends nothing else to the server. sqlx logs the notices
    /// among the messages.
    ///
    /// # Errors
    /// If the messages include an `ErrorResponse`, fails with it as a `sqlx::Error`. Only sqlx can
    /// construct that error.
    pub async fn replay(
        &mut self,
        driver: &mut PgConnection,
        messages: &[u8],
        status: u8,
    ) -> sqlx::Result<()> {
        self.drain(driver).await?;
        {
            let mut state = lock(&self.state);
            // The response ends with a `ReadyForQuery`. The ping is a `Sync`, which has no body.
            state.replay = [messages, b"Z\0\0\0\x05", &[status]].concat();
            state.ping_left = HEADER;
        }
        // After an `ErrorResponse`, the `ReadyForQuery` stays on the local socket. sqlx reads it at
        // the start of its next call.
        driver.ping().await
    }
}

impl Drop for SharedSocket {
    fn drop(&mut self) {
        // Close the server's socket now. The aborted task, which shares it, may be dropped much
        // later.
        lock(&self.state).server = Box::new(tokio::io::empty());
        self.task.abort();
    }
}

impl fmt::Debug for SharedSocket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedSocket")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::relay::framed;

    /// Sends `bytes` in chunks of at most `piece` bytes. Returns the messages that were received,
    /// and the first error.
    async fn receive(bytes: Vec<u8>, piece: usize) -> (Vec<Vec<u8>>, io::Error) {
        let (socket, mut server) = tokio::io::duplex(piece);
        let (local, _driver) = tokio::io::duplex(1);
        let mut shared_socket = SharedSocket::new(Box::new(local), Box::new(socket));
        shared_socket.send(&[]).await.unwrap();
        tokio::spawn(async move { server.write_all(&bytes).await });
        let mut messages = Vec::new();
        let keep = |message: &[u8]| {
            messages.push(message.to_vec());
            Ok(false)
        };
        let error = shared_socket.receive(keep).await.unwrap_err();
        (messages, error)
    }

    #[tokio::test]
    async fn messages_arrive_whole_however_the_network_splits_them() {
        let sent = [0, 1, BUFFER + 1, 0, 7].map(|size| [b"D", &*framed(&vec![9; size])].concat());
        for piece in [1, 3, HEADER, 1000, 4 * BUFFER] {
            let (received, error) =
                receive([&*sent.concat(), b"D\0\0\0\x09x"].concat(), piece).await;
            assert_eq!(received, sent);
            assert_eq!(error.kind(), ErrorKind::UnexpectedEof);
        }
    }

    #[tokio::test]
    async fn an_idle_socket_keeps_no_large_buffer() {
        let (socket, mut server) = tokio::io::duplex(16 * BUFFER);
        let (local, _driver) = tokio::io::duplex(1);
        let mut shared_socket = SharedSocket::new(Box::new(local), Box::new(socket));
        shared_socket.send(&[]).await.unwrap();
        let sent = [9 * BUFFER, 7].map(|size| [b"D", &*framed(&vec![9; size])].concat());
        server.write_all(&sent.concat()).await.unwrap();
        drop(server);
        for expected in sent {
            shared_socket.receive(|message| Ok(message == expected)).await.unwrap();
            assert!(lock(&shared_socket.state).buffer.capacity() <= BUFFER);
        }
    }

    #[tokio::test]
    async fn an_impossible_length_is_refused() {
        for bytes in [&b"D\0\0\0\x03"[..], b"HTTP/1.1 400"] {
            let (received, error) = receive(bytes.to_vec(), 64).await;
            assert!(received.is_empty() && error.to_string().contains("malformed"), "{error}");
        }
    }
}
