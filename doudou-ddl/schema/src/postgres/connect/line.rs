//! A socket to the server that sqlx and the data layer use in turn.
//!
//! sqlx waits for the answer to each statement before it sends the next, and neither exposes nor
//! accepts a socket. So it connects to a local socket, and a task carries its messages to the
//! server. The owner of the [`Line`] writes to the server directly, without that task. The server's
//! messages go to the side that wrote last, and only whole.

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

/// The bytes of a message's type and length.
const HEADER: usize = 5;
/// The usual size of the buffer for received bytes.
const BUFFER: usize = 32 << 10;
/// The longest message that a server sends, in bytes.
const LONGEST: usize = (1 << 30) + HEADER;

/// The socket of a connection. Dropping it ends the connection, also for the driver.
///
/// Each side must have received all its answers before the other one sends.
pub struct Line {
    state: Arc<Mutex<State>>,
    task: AbortHandle,
}

struct State {
    server: Box<dyn Stream>,
    /// `buffer[start..end]` is received and not yet taken.
    buffer: Vec<u8>,
    start: usize,
    end: usize,
    is_driver_listening: bool,
    /// The answer to the driver's next ping, and the bytes of that ping which are still to come.
    replay: Vec<u8>,
    ping_left: usize,
    /// The error that ended the task. The driver sees only the end of its socket.
    failure: Option<io::Error>,
}

impl State {
    /// Takes the next message, if all of it has arrived.
    fn next_message(&mut self) -> io::Result<Option<&[u8]>> {
        let received = &self.buffer[self.start..self.end];
        let Some([_, length @ ..]) = received.first_chunk::<HEADER>() else { return Ok(None) };
        let length = (u32::from_be_bytes(*length) as usize).saturating_add(1);
        if !(HEADER..=LONGEST).contains(&length) {
            return Err(io::Error::other(
                "the answer is malformed; check that PostgreSQL listens on this port",
            ));
        }
        Ok(received.get(..length).inspect(|_| self.start += length))
    }

    fn poll_fill(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= mem::take(&mut self.start);
        }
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

    fn poll_send(&mut self, context: &mut Context<'_>, bytes: &mut &[u8]) -> Poll<io::Result<()>> {
        while !bytes.is_empty() {
            match ready!(Pin::new(&mut *self.server).poll_write(context, bytes))? {
                0 => return Poll::Ready(Err(ErrorKind::WriteZero.into())),
                written => *bytes = &bytes[written..],
            }
        }
        Pin::new(&mut *self.server).poll_flush(context)
    }

    /// Needs no waker while the driver isn't listening: the same task sees the driver's next write.
    fn poll_for_driver(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Vec<u8>>> {
        if self.ping_left == 0 && !self.replay.is_empty() {
            return Poll::Ready(Ok(mem::take(&mut self.replay)));
        }
        let mut messages = Vec::new();
        while self.is_driver_listening {
            match self.next_message()? {
                Some(message) => messages.extend_from_slice(message),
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

async fn carry(driver: Box<dyn Stream>, state: Arc<Mutex<State>>) {
    let (mut from_driver, mut to_driver) = tokio::io::split(driver);
    let requests = async {
        let mut buffer = vec![0; 8 << 10];
        while let count @ 1.. = from_driver.read(&mut buffer).await? {
            let mut bytes = &buffer[..count];
            poll_fn(|context| {
                let mut state = lock(&state);
                if state.ping_left > 0 {
                    state.ping_left = state.ping_left.saturating_sub(count);
                    return Poll::Ready(Ok(()));
                }
                state.is_driver_listening = true;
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
    let result: io::Result<()> = tokio::select! {
        biased;
        result = requests => result,
        result = answers => result,
    };
    lock(&state).failure = result.err();
}

impl Line {
    /// Joins the driver with a server that has got its startup message.
    pub(super) fn new(driver: Box<dyn Stream>, server: Box<dyn Stream>) -> Self {
        let state = Arc::new(Mutex::new(State {
            server,
            buffer: Vec::new(),
            start: 0,
            end: 0,
            is_driver_listening: true,
            replay: Vec::new(),
            ping_left: 0,
            failure: None,
        }));
        Self { task: tokio::spawn(carry(driver, Arc::clone(&state))).abort_handle(), state }
    }

    /// Replaces the driver's report that its socket has ended with the cause.
    pub(super) fn explain(&self, error: sqlx::Error) -> sqlx::Error {
        match (error, lock(&self.state).failure.take()) {
            (sqlx::Error::Io(_), Some(cause)) => cause.into(),
            (error, _) => error,
        }
    }

    /// Sends whole messages.
    ///
    /// # Errors
    /// Fails if the connection is lost.
    pub async fn send(&mut self, mut messages: &[u8]) -> io::Result<()> {
        poll_fn(|context| {
            let mut state = lock(&self.state);
            state.is_driver_listening = false;
            // A server whose answers are not read stops reading too.
            while state.poll_send(context, &mut messages)?.is_pending() {
                ready!(state.poll_fill(context))?;
            }
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Passes each message, with its header, to `take` until that returns `true`. Dropping the future
    /// loses no message.
    ///
    /// # Errors
    /// Fails if the connection is lost, and with the error of `take`.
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
            // The connection may now be idle for a long time.
            if state.buffer.len() > BUFFER {
                state.buffer = state.buffer[state.start..state.end].to_vec();
                state.end -= mem::take(&mut state.start);
            }
            Poll::Ready(Ok(()))
        })
        .await
    }

    /// Gives the idle driver some messages and the status of the transaction, without a round trip
    /// to the server. It logs the notices among them.
    ///
    /// # Errors
    /// Fails with the error among the messages, as the driver's type that only it can create.
    pub async fn replay(
        &mut self,
        driver: &mut PgConnection,
        messages: &[u8],
        status: u8,
    ) -> sqlx::Result<()> {
        driver.flush().await?;
        {
            let mut state = lock(&self.state);
            state.replay = [messages, b"Z\0\0\0\x05", &[status]].concat();
            state.ping_left = HEADER;
        }
        let result = driver.ping().await;
        // The driver stops reading at an error.
        driver.flush().await.and(result)
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        // The task may end much later, and the server must see the end at once.
        lock(&self.state).server = Box::new(tokio::io::empty());
        self.task.abort();
    }
}

impl fmt::Debug for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Line")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::connect::relay::framed;

    /// Receives `bytes` in pieces of at most `piece` bytes, up to the first error.
    async fn receive(bytes: Vec<u8>, piece: usize) -> (Vec<Vec<u8>>, io::Error) {
        let (socket, mut server) = tokio::io::duplex(piece);
        let (local, _driver) = tokio::io::duplex(1);
        let mut line = Line::new(Box::new(local), Box::new(socket));
        line.send(&[]).await.unwrap();
        tokio::spawn(async move { server.write_all(&bytes).await });
        let mut messages = Vec::new();
        let keep = |message: &[u8]| {
            messages.push(message.to_vec());
            Ok(false)
        };
        let error = line.receive(keep).await.unwrap_err();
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
    async fn an_idle_line_keeps_no_large_buffer() {
        let (socket, mut server) = tokio::io::duplex(16 * BUFFER);
        let (local, _driver) = tokio::io::duplex(1);
        let mut line = Line::new(Box::new(local), Box::new(socket));
        line.send(&[]).await.unwrap();
        let sent = [9 * BUFFER, 7].map(|size| [b"D", &*framed(&vec![9; size])].concat());
        server.write_all(&sent.concat()).await.unwrap();
        drop(server);
        for expected in sent {
            line.receive(|message| Ok(message == expected)).await.unwrap();
            assert!(lock(&line.state).buffer.capacity() <= BUFFER);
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
