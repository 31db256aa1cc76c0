//! JSON pointers (RFC 6901) for error messages.

use super::shorten;
use std::fmt;

/// Maximum size of a key in a pointer, in bytes.
const MAX_KEY: usize = 256;

/// Appends a key or an index to a pointer. A long key is shortened, because every finding below it
/// repeats it.
pub(crate) fn push(pointer: &mut String, segment: &str) {
    pointer.push('/');
    for letter in shorten::text(segment, MAX_KEY).chars() {
        match letter {
            '~' => pointer.push_str("~0"),
            '/' => pointer.push_str("~1"),
            letter => pointer.push(letter),
        }
    }
}

/// Returns the pointer for a path of keys and indexes.
pub(super) fn of(path: &[String]) -> String {
    let mut pointer = String::new();
    path.iter().for_each(|segment| push(&mut pointer, segment));
    pointer
}

/// Puts a pointer before a message. serde's errors are only text, so the message of a nested value
/// may start with a pointer already, which is then continued.
pub(crate) fn prefix(pointer: &str, message: &str) -> String {
    match message.strip_prefix("at `") {
        Some(rest) => format!("at `{pointer}{rest}"),
        None if pointer.is_empty() => message.to_owned(),
        None => format!("at `{pointer}`: {message}"),
    }
}

/// Removes the line and the column from a message of `serde_json`.
pub(super) fn without_position(message: &str) -> &str {
    message.rsplit_once(" at line ").map_or(message, |(start, _)| start)
}

/// Returns the pointer to the last value in the start of a JSON text, or to the value that follows.
pub(crate) fn at_end(start: &[u8], is_ahead: bool) -> String {
    enum Step<'a> {
        Index(usize),
        Key(Option<&'a [u8]>),
    }
    let start = start.trim_ascii_end();
    let start = start.strip_suffix(b",").filter(|_| !is_ahead).unwrap_or(start);
    let mut steps = Vec::new();
    let mut at = 0;
    while let Some(byte) = start.get(at) {
        match (byte, steps.last_mut()) {
            (b'[', _) => steps.push(Step::Index(0)),
            (b'{', _) => steps.push(Step::Key(None)),
            (b']' | b'}', _) => drop(steps.pop()),
            (b',', Some(Step::Index(index))) => *index += 1,
            (b',', Some(Step::Key(key))) => *key = None,
            (b'"', step) => {
                let first = at;
                at += 1;
                while start.get(at).is_some_and(|byte| *byte != b'"') {
                    at += if start[at] == b'\\' { 2 } else { 1 };
                }
                if let Some(Step::Key(key @ None)) = step {
                    *key = start.get(first..=at);
                }
            }
            _ => {}
        }
        at += 1;
    }
    let mut found = String::new();
    for step in steps {
        let segment = match step {
            Step::Index(index) => Some(index.to_string()),
            Step::Key(key) => key.and_then(|key| serde_json::from_slice(key).ok()),
        };
        segment.iter().for_each(|segment| push(&mut found, segment));
    }
    found
}

/// Formats a pointer as the prefix of a problem's `detail`.
pub(super) struct InBody<'a>(pub(super) &'a str);

impl fmt::Display for InBody<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            "" => f.write_str("body"),
            pointer => write!(f, "body at `{pointer}`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_pointer_segments_are_escaped() {
        let mut pointer = String::new();
        for segment in ["a", "~/~1", "", "0"] {
            push(&mut pointer, segment);
        }
        assert_eq!(pointer, "/a/~0~1~01//0");
        assert_eq!(InBody(&pointer).to_string(), "body at `/a/~0~1~01//0`");
        assert_eq!(InBody("").to_string(), "body");
    }
}
