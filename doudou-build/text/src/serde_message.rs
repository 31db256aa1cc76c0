//! Reads facts from the messages of serde's errors.
//!
//! serde gives a decoder's error no structure: its cause is only in its text. Everything that
//! doudou must learn from that text is here. Each phrase has a test against the real library, so a
//! release that rewords one fails in this file.

/// A JSON value that has others inside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Container {
    /// An array, which serde calls a sequence.
    List,
    /// An object.
    Map,
}

const MISSING_FIELD: &str = "missing field `";
const DUPLICATE_FIELD: &str = "duplicate field `";

/// Whether a value had another JSON type than the expected one.
pub fn is_invalid_type(message: &str) -> bool {
    message.contains("invalid type")
}

/// Whether the value of the wrong type was an array or an object.
pub fn is_unexpected_container(message: &str) -> bool {
    message.contains("type: map,") || message.contains("type: sequence,")
}

/// Returns the container that a collection expected. A struct or a tuple expects none.
pub fn expected_container(message: &str) -> Option<Container> {
    if message.contains("expected a sequence") {
        Some(Container::List)
    } else if message.contains("expected a map") {
        Some(Container::Map)
    } else {
        None
    }
}

/// Returns how the type describes what it accepts, such as `a formatted date string`.
pub fn expectation(message: &str) -> Option<&str> {
    let (_, expected) = message.split_once(", expected ")?;
    Some(expected)
}

/// Whether an object lacked a required field. Such a message quotes nothing of the input.
pub fn is_missing_field(message: &str) -> bool {
    message.starts_with(MISSING_FIELD)
}

/// Returns the field that an object lacked. `text` may have other words around the message.
pub fn missing_field_in(text: &str) -> Option<&str> {
    let (_, rest) = text.split_once(MISSING_FIELD)?;
    let (field, _) = rest.split_once('`')?;
    Some(field)
}

/// Returns the field that an object lacked or had twice.
pub fn missing_or_duplicate_field(message: &str) -> Option<&str> {
    let rest = message.strip_prefix(MISSING_FIELD).or(message.strip_prefix(DUPLICATE_FIELD))?;
    let (field, _) = rest.rsplit_once('`')?;
    Some(field)
}

/// Returns the first text in backticks, which is the rejected value if the message quotes it.
///
/// doudou's own decoders quote a value in the same way, because their errors pass through serde
/// too.
pub fn quoted_value(message: &str) -> Option<&str> {
    message.split('`').nth(1)
}

/// Removes the line and the column from a message of `serde_json`.
pub fn without_position(message: &str) -> &str {
    match message.rsplit_once(" at line ") {
        Some((cause, _)) => cause,
        None => message,
    }
}

/// Rewords chrono's message for a date-time without an offset, which reads like a broken
/// connection.
pub fn with_plain_date_error(message: &str) -> String {
    message.replace("premature end of input", "the date, time or offset is incomplete")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;
    use serde::de::DeserializeOwned;

    use super::*;

    #[derive(Debug, Deserialize)]
    struct Book {
        #[expect(dead_code)]
        title: String,
    }

    #[derive(Debug, Deserialize)]
    enum Color {
        Red,
    }

    fn message<T: DeserializeOwned + std::fmt::Debug>(json: &str) -> String {
        serde_json::from_str::<T>(json).unwrap_err().to_string()
    }

    #[test]
    fn a_wrong_type_differs_from_a_wrong_value() {
        assert!(is_invalid_type(&message::<u8>("true")));
        assert!(!is_invalid_type(&message::<u8>("256")));
    }

    #[test]
    fn an_unexpected_array_or_object_is_recognized() {
        assert!(is_unexpected_container(&message::<u8>("[]")));
        assert!(is_unexpected_container(&message::<u8>("{}")));
        assert!(!is_unexpected_container(&message::<Vec<u8>>("1")));
    }

    #[test]
    fn collections_expect_a_container() {
        assert_eq!(expected_container(&message::<Vec<u8>>("null")), Some(Container::List));
        let of_map = message::<BTreeMap<String, u8>>("null");
        assert_eq!(expected_container(&of_map), Some(Container::Map));
        assert_eq!(expected_container(&message::<Book>("null")), None);
    }

    #[test]
    fn a_type_says_what_it_expects() {
        let of_date = message::<chrono::NaiveDate>("[]");
        assert_eq!(expectation(without_position(&of_date)), Some("a formatted date string"));
        assert_eq!(expectation(&message::<Book>("{}")), None);
    }

    #[test]
    fn a_missing_field_is_named() {
        let missing = message::<Book>("{}");
        assert!(is_missing_field(&missing));
        assert_eq!(missing_or_duplicate_field(&missing), Some("title"));
        assert_eq!(missing_field_in(&format!("body at `/0`: {missing}")), Some("title"));
    }

    #[test]
    fn a_duplicate_field_is_named_but_is_not_missing() {
        let duplicate = message::<Book>(r#"{"title": "a", "title": "b"}"#);
        assert_eq!(missing_or_duplicate_field(&duplicate), Some("title"));
        assert!(!is_missing_field(&duplicate));
        assert_eq!(missing_field_in(&duplicate), None);
    }

    #[test]
    fn the_rejected_value_is_quoted_first() {
        assert_eq!(quoted_value(&message::<Color>(r#""Blue""#)), Some("Blue"));
        assert_eq!(quoted_value(&message::<u8>("256")), Some("256"));
        assert_eq!(quoted_value(&message::<u8>("[]")), None);
    }

    #[test]
    fn the_position_is_removed() {
        assert_eq!(without_position(&message::<Book>("{}")), "missing field `title`");
        assert_eq!(without_position("no position"), "no position");
    }

    #[test]
    fn a_time_without_an_offset_is_incomplete() {
        let original = message::<chrono::DateTime<chrono::Utc>>(r#""2020-01-02T03:04:05""#);
        let reworded = with_plain_date_error(without_position(&original));
        assert_eq!(reworded, "the date, time or offset is incomplete");
    }
}
