//! A parser for server-sent events (WHATWG HTML §9.2.6).

use memchr::memchr2;
use std::collections::VecDeque;

/// Maximum size of an event, in bytes.
pub(super) const LARGEST_EVENT: usize = 16 * 1024 * 1024;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Event {
    /// The `event` field, or an empty string.
    pub(super) kind: String,
    /// `None` if the event only sets the id.
    pub(super) data: Option<String>,
    pub(super) id: Option<String>,
    /// The field that a topic adds for subscriptions.
    pub(super) origin: Option<String>,
}

impl Event {
    /// Applies a line of the form `name: value`. Unknown fields are ignored.
    fn set_field(&mut self, line: &str) {
        // A comment is a field without a name.
        let (name, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match name {
            "event" => value.clone_into(&mut self.kind),
            "data" => self.data.get_or_insert_default().extend([value, "\n"]),
            "id" => self.id = Some(value.to_owned()),
            "origin" => self.origin = Some(value.to_owned()),
            _ => {}
        }
    }
}

/// An incremental event parser.
#[derive(Debug, Default)]
pub(super) struct Parser {
    /// The events that are complete.
    pub(super) events: VecDeque<Event>,
    line: Vec<u8>,
    event: Event,
    /// The previous chunk ended with CR, so a leading LF belongs to the same line break.
    after_return: bool,
    /// The first line, which may begin with a byte order mark, has been read.
    begun: bool,
}

/// An event is larger than [`LARGEST_EVENT`].
#[derive(Debug, thiserror::Error)]
#[error("an event is larger than {LARGEST_EVENT} bytes")]
pub(super) struct TooLarge;

impl Parser {
    pub(super) fn feed(&mut self, mut bytes: &[u8]) -> Result<(), TooLarge> {
        // After an empty chunk, the LF may still follow.
        if self.after_return && !bytes.is_empty() {
            self.after_return = false;
            bytes = bytes.strip_prefix(b"\n").unwrap_or(bytes);
        }
        while let Some(at) = memchr2(b'\r', b'\n', bytes) {
            self.extend_line(&bytes[..at])?;
            self.end_line();
            let after = &bytes[at + 1..];
            if bytes[at] == b'\r' {
                self.after_return = after.is_empty();
                bytes = after.strip_prefix(b"\n").unwrap_or(after);
            } else {
                bytes = after;
            }
        }
        self.extend_line(bytes)
    }

    fn extend_line(&mut self, bytes: &[u8]) -> Result<(), TooLarge> {
        let data_length = self.event.data.as_ref().map_or(0, String::len);
        if data_length + self.line.len() + bytes.len() > LARGEST_EVENT {
            return Err(TooLarge);
        }
        self.line.extend_from_slice(bytes);
        Ok(())
    }

    fn end_line(&mut self) {
        let mut line = &*self.line;
        if !std::mem::replace(&mut self.begun, true) {
            line = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
        }
        let line = String::from_utf8_lossy(line);
        if line.is_empty() {
            // An empty line ends the event.
            let mut event = std::mem::take(&mut self.event);
            if let Some(data) = &mut event.data {
                // Remove the trailing line break.
                data.pop();
            }
            if event.data.is_some() || event.id.is_some() {
                self.events.push_back(event);
            }
        } else {
            self.event.set_field(&line);
        }
        self.line.clear();
    }
}
