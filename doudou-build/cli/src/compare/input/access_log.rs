//! Reads the GETs of an access log, one line at a time.

use std::io::{self, BufRead};
use std::sync::LazyLock;

use regex::bytes::{Captures, Regex};

use super::{Entry, Omission};
use crate::compare::request::Request;

/// nginx's `"$request"`, which every usual format has, also one in JSON.
static REQUEST_LINE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?-u)"([A-Z]+) ([^ ]+) HTTP/[0-9.]+""#).expect("the pattern is valid")
});

/// The form in which nginx logs a quote, a backslash, and a byte that isn't printable ASCII.
static ESCAPE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?-u)\\x([0-9A-Fa-f]{2})").expect("the pattern is valid"));

/// Whether a text has the line of a request.
pub(super) fn has_request(text: &str) -> bool {
    REQUEST_LINE.is_match(text.as_bytes())
}

pub(in crate::compare) struct AccessLog {
    reader: Box<dyn BufRead>,
    /// The number of bytes that have been read, and that of the file.
    offset: u64,
    size: Option<u64>,
}

impl AccessLog {
    pub(super) fn new(reader: Box<dyn BufRead>, size: Option<u64>) -> Self {
        Self { reader, offset: 0, size }
    }

    pub(super) fn next(&mut self) -> io::Result<Option<Entry>> {
        let mut line = Vec::new();
        while line.trim_ascii().is_empty() {
            line.clear();
            match self.reader.read_until(b'\n', &mut line)? {
                0 => return Ok(None),
                length => self.offset += length as u64,
            }
        }
        Ok(Some(request(&line).into()))
    }

    pub(super) fn percent_read(&self) -> Option<u64> {
        // A log may grow meanwhile.
        Some((100 * self.offset).checked_div(self.size?)?.min(100))
    }
}

fn request(line: &[u8]) -> Result<Request, Omission> {
    let found = REQUEST_LINE.captures(line).ok_or(Omission::Unreadable)?;
    if &found[1] != b"GET" {
        return Err(Omission::NotAGetInALog);
    }
    let url = ESCAPE.replace_all(&found[2], |escape: &Captures<'_>| [b"%", &escape[1]].concat());
    Request::new("GET", &url)
}
