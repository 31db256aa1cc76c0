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

/// Puts a pointer before a message. serde's errors are only text, so the message of a nested value
/// may start with a pointer already, which is then continued.
pub(crate) fn prefix(pointer: &str, message: &str) -> String {
    match message.strip_prefix("at `") {
        Some(rest) => format!("at `{pointer}{rest}"),
        None if pointer.is_empty() => message.to_owned(),
        None => format!("at `{pointer}`: {message}"),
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
