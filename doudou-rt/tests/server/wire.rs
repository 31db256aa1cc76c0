//! A raw HTTP/1 connection for tests whose server runs on the same thread, so that they can't block.

use std::time::Duration;

pub(crate) use doudou_test_support::program::WAIT_TIMEOUT;
pub(crate) use doudou_test_support::wire::Answer;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// A timeout that a prompt client does not reach, even on a busy machine.
pub(crate) const LONG_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Wire {
    pub(crate) stream: TcpStream,
    buffer: Vec<u8>,
}

impl From<TcpStream> for Wire {
    fn from(stream: TcpStream) -> Self {
        Self { stream, buffer: Vec::new() }
    }
}

impl Wire {
    pub(crate) async fn connect(address: &str) -> Self {
        let stream = timeout(WAIT_TIMEOUT, TcpStream::connect(address)).await.unwrap().unwrap();
        Self::from(stream)
    }

    pub(crate) async fn send(&mut self, bytes: impl AsRef<[u8]>) {
        timeout(WAIT_TIMEOUT, self.stream.write_all(bytes.as_ref())).await.unwrap().unwrap();
    }

    /// Starts a request and waits until its handler runs. It stays open until `release`.
    pub(crate) async fn hold(&mut self) {
        self.request("POST", "/echo", "Expect: 100-continue\r\nContent-Length: 4\r\n").await;
        assert_eq!(self.answer().await.unwrap().status, 100);
    }

    /// Completes the request of `hold`. The response body is `late`.
    pub(crate) async fn release(&mut self) -> Answer {
        self.send("late").await;
        self.answer().await.unwrap()
    }

    /// Sends a request without a body.
    pub(crate) async fn request(&mut self, method: &str, path: &str, headers: &str) {
        self.send(format!("{method} {path} HTTP/1.1\r\nHost: test\r\n{headers}\r\n")).await;
    }

    pub(crate) async fn get(&mut self, path: &str) -> Answer {
        self.request("GET", path, "").await;
        self.answer().await.unwrap()
    }

    /// Reads a response. Returns `None` if the connection closed instead.
    pub(crate) async fn answer(&mut self) -> Option<Answer> {
        let mut answer = loop {
            if let Some(answer) = Answer::take_head(&mut self.buffer) {
                break answer;
            }
            self.read().await?;
        };
        while !answer.take_body(&mut self.buffer) {
            self.read().await?;
        }
        Some(answer)
    }

    /// Whether the server ends the connection without another byte.
    pub(crate) async fn ends(&mut self) -> bool {
        self.read().await.is_none() && self.buffer.is_empty()
    }

    async fn read(&mut self) -> Option<()> {
        let read = timeout(WAIT_TIMEOUT, self.stream.read_buf(&mut self.buffer)).await;
        // Treat a reset as a closed connection.
        let count = read.expect("the server neither answers nor closes").unwrap_or(0);
        (count > 0).then_some(())
    }
}
