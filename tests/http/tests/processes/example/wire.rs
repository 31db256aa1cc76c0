//! A raw HTTP/1 client that can send malformed requests.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

use doudou_test_support::program::uninterrupted;
use serde_json::Value;

use crate::example::process::WAIT_TIMEOUT;

/// A raw connection.
#[derive(Debug)]
pub(crate) struct Wire {
    stream: TcpStream,
    buffer: Vec<u8>,
}

/// A parsed response.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    head: String,
    pub(crate) text: String,
}

impl Answer {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().skip(1).find_map(|line| {
            let (key, value) = line.split_once(':')?;
            key.eq_ignore_ascii_case(name).then(|| value.trim())
        })
    }

    /// The body, which must be JSON.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Asserts the status and returns the problem details.
    pub(crate) fn problem(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{self:?}");
        assert_eq!(self.header("content-type"), Some("application/problem+json"), "{self:?}");
        let problem = self.json();
        assert_eq!(problem["status"], status, "{self:?}");
        assert_eq!(problem["type"], "about:blank", "{self:?}");
        assert!(problem["title"].as_str().is_some_and(|title| !title.is_empty()), "{self:?}");
        problem
    }
}

impl Wire {
    pub(crate) fn connect(address: &str) -> Self {
        Self::try_connect(address).unwrap()
    }

    pub(crate) fn try_connect(address: &str) -> std::io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
        stream.set_write_timeout(Some(WAIT_TIMEOUT))?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, buffer: Vec::new() })
    }

    pub(crate) fn send(&mut self, bytes: impl AsRef<[u8]>) {
        self.stream.write_all(bytes.as_ref()).unwrap();
    }

    /// Sends a request, as in `ask("GET /user?id=1", "", "")`, and reads its answer.
    pub(crate) fn ask(&mut self, line: &str, content_type: &str, body: impl AsRef<[u8]>) -> Answer {
        self.send(request(line, content_type, body.as_ref()));
        self.answer().expect("there is an answer")
    }

    /// Sends a request and reads the response. Returns `None` if the connection closed.
    pub(crate) fn try_ask(&mut self, request: &[u8]) -> Option<Answer> {
        self.stream.write_all(request).ok()?;
        self.answer()
    }

    pub(crate) fn get(&mut self, path: &str) -> Answer {
        self.ask(&format!("GET {path}"), "", "")
    }

    pub(crate) fn json(&mut self, line: &str, body: impl AsRef<[u8]>) -> Answer {
        self.ask(line, "application/json", body)
    }

    /// Reads a response. Returns `None` if the connection closed before its first byte.
    pub(crate) fn answer(&mut self) -> Option<Answer> {
        let mut answer = self.head()?;
        let length = answer.header("content-length").map_or(0, |length| length.parse().unwrap());
        assert_eq!(answer.header("transfer-encoding"), None, "{answer:?}");
        while self.buffer.len() < length {
            assert!(self.read(), "the connection ended within the body of {answer:?}");
        }
        answer.text = String::from_utf8(self.buffer.drain(..length).collect()).unwrap();
        Some(answer)
    }

    /// Reads only the status line and headers, as needed after a HEAD request.
    pub(crate) fn head(&mut self) -> Option<Answer> {
        let end = loop {
            if let Some(at) = self.buffer.windows(4).position(|bytes| bytes == b"\r\n\r\n") {
                break at + 4;
            }
            if !self.read() {
                assert!(self.buffer.is_empty(), "the connection ended within a head");
                return None;
            }
        };
        let head = String::from_utf8(self.buffer.drain(..end).collect()).unwrap();
        Some(Answer { status: head[9..12].parse().unwrap(), head, text: String::new() })
    }

    /// Shuts down the write half of the connection.
    pub(crate) fn finish(&self) {
        self.stream.shutdown(Shutdown::Write).unwrap();
    }

    /// Whether the server ends the connection without another byte.
    pub(crate) fn ends(&mut self) -> bool {
        !self.read() && self.buffer.is_empty()
    }

    fn read(&mut self) -> bool {
        let mut bytes = [0; 16 * 1024];
        match uninterrupted(|| self.stream.read(&mut bytes)) {
            Ok(count) => {
                self.buffer.extend_from_slice(&bytes[..count]);
                count > 0
            }
            Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
                panic!("the server neither answers nor closes")
            }
            // Treat a reset as a closed connection.
            Err(_) => false,
        }
    }
}

/// Serializes a request. Omits `Content-Type` and `Content-Length` when they are not needed.
pub(crate) fn request(line: &str, content_type: &str, body: &[u8]) -> Vec<u8> {
    let mut bytes = format!("{line} HTTP/1.1\r\nHost: localhost\r\n");
    if !content_type.is_empty() {
        bytes += &format!("Content-Type: {content_type}\r\n");
    }
    if !body.is_empty() {
        bytes += &format!("Content-Length: {}\r\n", body.len());
    }
    bytes += "\r\n";
    [bytes.as_bytes(), body].concat()
}
