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

/// Returns the pointer to the last value in `start`, which is the beginning of a JSON text. With
/// `is_ahead`, returns the pointer to the value that would come next.
pub(crate) fn at_end(start: &[u8], is_ahead: bool) -> String {
    let mut start = start.trim_ascii_end();
    // A final comma would advance the path to the next value.
    if !is_ahead && let Some(without_comma) = start.strip_suffix(b",") {
        start = without_comma;
    }

    let mut pointer = String::new();
    for step in open_steps(start) {
        match step {
            Step::Index(index) => push(&mut pointer, &index.to_string()),
            Step::Key(Some(quoted)) => {
                if let Ok(key) = serde_json::from_slice::<String>(quoted) {
                    push(&mut pointer, &key);
                }
            }
            Step::Key(None) => {}
        }
    }
    pointer
}

/// The current position in an array or object that isn't closed yet.
enum Step<'a> {
    Index(usize),
    /// The key as JSON text, with its quotes; `None` until it has been read.
    Key(Option<&'a [u8]>),
}

/// Returns a step for each array and object that is open at the end of `json`, outermost first.
fn open_steps(json: &[u8]) -> Vec<Step<'_>> {
    let mut steps = Vec::new();
    let mut at = 0;
    while let Some(byte) = json.get(at) {
        match (byte, steps.last_mut()) {
            (b'[', _) => steps.push(Step::Index(0)),
            (b'{', _) => steps.push(Step::Key(None)),
            (b']' | b'}', _) => drop(steps.pop()),
            (b',', Some(Step::Index(index))) => *index += 1,
            (b',', Some(Step::Key(key))) => *key = None,
            (b'"', step) => {
                let end = closing_quote(json, at);
                // The first string of a member is its key.
                if let Some(Step::Key(key @ None)) = step {
                    *key = json.get(at..=end);
                }
                at = end;
            }
            _ => {}
        }
        at += 1;
    }
    steps
}

/// Returns the offset of the quote that ends the string at `opening_quote`. The offset lies outside
/// of `json` if the string is cut off.
fn closing_quote(json: &[u8], opening_quote: usize) -> usize {
    let mut at = opening_quote + 1;
    loop {
        match json.get(at) {
            Some(b'"') | None => return at,
            Some(b'\\') => at += 2,
            Some(_) => at += 1,
        }
    }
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
