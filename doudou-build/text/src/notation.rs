//! The notation of values in records, saved plans and cursors.
//!
//! Other releases compare these texts and their hashes, so they must never change. They look like
//! the output of `Debug`, which must not be used for them: it changes with the name of a variant.

use std::fmt::Display;

/// Returns a text in double quotes, with Rust's escapes.
pub fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        if character == '\'' {
            quoted.push(character);
        } else {
            quoted.extend(character.escape_debug());
        }
    }
    quoted.push('"');
    quoted
}

/// Returns `Some(value)` or `None`.
pub fn optional(value: Option<impl Display>) -> String {
    match value {
        Some(value) => format!("Some({value})"),
        None => "None".to_owned(),
    }
}

/// Returns `Some("text")` or `None`.
pub fn optional_text(text: Option<&str>) -> String {
    optional(text.map(quoted))
}

/// Returns `[one, two]`.
pub fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    format!("[{}]", items.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_text_stays_the_same() {
        let text = "it's \"a\\b\"\t\r\n\0\u{1b}\u{7f} 价格 é e\u{301} \u{a0}\u{200b}😀";
        let stored = r#""it's \"a\\b\"\t\r\n\0\u{1b}\u{7f} 价格 é e\u{301} \u{a0}\u{200b}😀""#;
        assert_eq!(quoted(text), stored);
    }
}
