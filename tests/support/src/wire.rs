//! A raw HTTP/1 client that can send slow and malformed requests.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};

use serde_json::Value;

use crate::program::{WAIT_TIMEOUT, uninterrupted};

/// A parsed response.
pub struct Answer {
    pub status: u16,
    /// The status line and the headers.
    pub head: String,
    pub body: Vec<u8>,
}

impl Answer {
    /// Removes a head from the start of the received bytes, if all of it has arrived.
    pub fn take_head(received: &mut Vec<u8>) -> Option<Self> {
        let end = received.windows(4).position(|bytes| bytes == b"\r\n\r\n")? + 4;
        let head = String::from_utf8(received.drain(..end).collect()).unwrap();
        Some(Self { status: head[9..12].parse().unwrap(), head, body: Vec::new() })
    }

    /// Moves the body out of the received bytes. Returns `false` if a part hasn't arrived yet.
    pub fn take_body(&mut self, received: &mut Vec<u8>) -> bool {
        let length = self.header("content-length").map_or(0, |length| length.parse().unwrap());
        if received.len() < length {
            return false;
        }
        self.body = received.drain(..length).collect();
        true
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        let mut headers = self.head.lines().skip(1).filter_map(|line| line.split_once(':'));
        let (_, value) = headers.find(|(key, _)| key.eq_ignore_ascii_case(name))?;
        Some(value.trim())
    }

    pub fn text(&self) -> &str {
        str::from_utf8(&self.body).unwrap()
    }

    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Asserts the status and the media type of problem details.
    #[track_caller]
    pub fn assert_problem(&self, status: u16) {
        assert_eq!(self.status, status, "{self:?}");
        assert_eq!(self.header("content-type"), Some("application/problem+json"), "{self:?}");
    }

    /// Asserts the status and the standard members, and returns the problem details.
    #[track_caller]
    pub fn problem(&self, status: u16) -> Value {
        self.assert_problem(status);
        let problem = self.json();
        assert_eq!(problem["status"], status, "{self:?}");
        assert_eq!(problem["type"], "about:blank", "{self:?}");
        assert!(problem["title"].as_str().is_some_and(|title| !title.is_empty()), "{self:?}");
        problem
    }
}

impl std::fmt::Debug for Answer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}{}", self.head, String::from_utf8_lossy(&self.body))
    }
}

/// A blocking connection.
#[derive(Debug)]
pub struct Wire {
    pub stream: TcpStream,
    received: Vec<u8>,
}

impl Wire {
    pub fn connect(address: &str) -> Self {
        Self::try_connect(address).unwrap()
    }

    pub fn try_connect(address: &str) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
        stream.set_write_timeout(Some(WAIT_TIMEOUT))?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, received: Vec::new() })
    }

    #[track_caller]
    pub fn send(&mut self, bytes: impl AsRef<[u8]>) {
        self.try_send(bytes).unwrap();
    }

    /// Sends bytes. Fails if the server no longer accepts data.
    pub fn try_send(&mut self, bytes: impl AsRef<[u8]>) -> io::Result<()> {
        self.stream.write_all(bytes.as_ref())
    }

    /// Sends a request, as in `ask("GET /user?id=1", "", "")`, and reads its answer.
    pub fn ask(&mut self, line: &str, content_type: &str, body: impl AsRef<[u8]>) -> Answer {
        self.send(request(line, content_type, body.as_ref()));
        self.answer().expect("there is an answer")
    }

    /// Sends a request and reads the response. Returns `None` if the connection closed.
    pub fn try_ask(&mut self, request: impl AsRef<[u8]>) -> Option<Answer> {
        self.try_send(request).ok()?;
        self.answer()
    }

    pub fn get(&mut self, path: &str) -> Answer {
        self.ask(&format!("GET {path}"), "", "")
    }

    pub fn json(&mut self, line: &str, body: impl AsRef<[u8]>) -> Answer {
        self.ask(line, "application/json", body)
    }

    /// Reads a response. Returns `None` if the connection closed before its first byte.
    pub fn answer(&mut self) -> Option<Answer> {
        let mut answer = self.head()?;
        assert_eq!(answer.header("transfer-encoding"), None, "{answer:?}");
        while !answer.take_body(&mut self.received) {
            assert!(self.read() > 0, "the connection ended within the body of {answer:?}");
        }
        Some(answer)
    }

    /// Reads only the status line and the headers, as needed after a HEAD request.
    pub fn head(&mut self) -> Option<Answer> {
        loop {
            if let Some(answer) = Answer::take_head(&mut self.received) {
                return Some(answer);
            }
            if self.read() == 0 {
                assert!(self.received.is_empty(), "the connection ended within a head");
                return None;
            }
        }
    }

    /// Shuts down the write half of the connection.
    pub fn finish(&self) {
        // The server may have closed the connection.
        let _ = self.stream.shutdown(Shutdown::Write);
    }

    /// Whether the server ends the connection without another byte.
    pub fn ends(&mut self) -> bool {
        self.read() == 0 && self.received.is_empty()
    }

    /// Reads some bytes and returns their count, or 0 after a close or a reset.
    pub fn read(&mut self) -> usize {
        let mut bytes = [0; 16 * 1024];
        match uninterrupted(|| self.stream.read(&mut bytes)) {
            Ok(count) => {
                self.received.extend_from_slice(&bytes[..count]);
                count
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                panic!("the server neither answers nor closes")
            }
            Err(_) => 0,
        }
    }
}

/// Serializes a request. Omits `Content-Type` and `Content-Length` when they are not needed.
pub fn request(line: &str, content_type: &str, body: &[u8]) -> Vec<u8> {
    let mut head = format!("{line} HTTP/1.1\r\nHost: localhost\r\n");
    if !content_type.is_empty() {
        head += &format!("Content-Type: {content_type}\r\n");
    }
    if !body.is_empty() {
        head += &format!("Content-Length: {}\r\n", body.len());
    }
    head += "\r\n";
    [head.as_bytes(), body].concat()
}
