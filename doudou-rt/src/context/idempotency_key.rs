//! The syntax of the header `Idempotency-Key`: a string of RFC 9651, section 3.3.3.

use http::{HeaderName, HeaderValue};

pub(crate) const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

pub(crate) const RULE: &str = "an idempotency key must have 1 to 255 printable ASCII characters";

fn is_valid(key: &str) -> bool {
    (1..=255).contains(&key.len()) && key.bytes().all(|byte| matches!(byte, b' '..=b'~'))
}

/// Returns a new key with 128 random bits.
pub(crate) fn random() -> String {
    format!("{:016x}{:016x}", doudou_context::random(), doudou_context::random())
}

/// Quotes a key. Returns `None` if it is invalid.
pub(crate) fn encode(key: &str) -> Option<HeaderValue> {
    if !is_valid(key) {
        return None;
    }
    let escaped = key.replace('\\', "\\\\").replace('"', "\\\"");
    HeaderValue::try_from(format!("\"{escaped}\"")).ok()
}

/// Reads a key. Many clients send it without quotes, which is accepted if it has no space.
pub(crate) fn decode(value: &HeaderValue) -> Option<String> {
    let text = value.to_str().ok()?.trim();
    let Some(quoted) = text.strip_prefix('"') else {
        let is_accepted = is_valid(text) && !text.contains([' ', '"']);
        return if is_accepted { Some(text.to_owned()) } else { None };
    };
    let key = unescape(quoted.strip_suffix('"')?)?;
    if is_valid(&key) { Some(key) } else { None }
}

/// Decodes the text between the quotes. Returns `None` for a bare quote or an invalid escape.
fn unescape(text: &str) -> Option<String> {
    let mut characters = text.chars();
    let mut key = String::new();
    while let Some(character) = characters.next() {
        key.push(match character {
            '\\' => characters.next().filter(|escaped| matches!(escaped, '\\' | '"'))?,
            '"' => return None,
            other => other,
        });
    }
    Some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_with_and_without_quotes() {
        for key in ["a", "order 7", r#"a"b\c"#, &"k".repeat(255), &random()] {
            assert_eq!(decode(&encode(key).unwrap()).as_deref(), Some(key));
        }
        for key in ["", "ä", "a\tb", &"k".repeat(256)] {
            assert_eq!(encode(key), None, "{key}");
        }
        let read = |text| decode(&HeaderValue::from_static(text));
        assert_eq!(read("8e03-978e"), read("\"8e03-978e\""));
        for text in ["", "\"\"", "\"", "\"a", "a, b", r#""a", "b""#, r#""a\b""#, r#""a\""#] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
