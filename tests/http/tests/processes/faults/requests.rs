//! The requests that these tests send over a raw connection.

use doudou_test_support::wire::Wire;

/// A request for `GET /ping`.
pub(crate) const PING: &str = "GET /ping HTTP/1.1\r\nHost: x\r\n\r\n";

pub(crate) trait Ping {
    /// Whether a ping is answered.
    fn ping(&mut self) -> bool;
}

impl Ping for Wire {
    fn ping(&mut self) -> bool {
        self.try_ask(PING).is_some_and(|answer| answer.status == 200 && answer.text() == "pong")
    }
}

/// Serializes a request with a body and valid shop credentials.
pub(crate) fn request(line: &str, content_type: &str, body: &[u8]) -> Vec<u8> {
    let head = format!(
        "{line} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer secret\r\n\
         Content-Type: {content_type}\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    [head.as_bytes(), body].concat()
}
