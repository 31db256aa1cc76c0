//! SQL that reads a value of any type as a string, and compares it.

/// Returns any value as text in the session's charset.
pub(super) fn utf8(value: &str) -> String {
    format!("CONVERT({value} USING utf8mb4)")
}

/// Returns any value as a binary string.
pub(super) fn bytes(value: &str) -> String {
    format!("CAST({value} AS BINARY)")
}

/// Returns the condition under which two texts differ in any character, or only one is `NULL`.
pub(super) fn differ(one: &str, other: &str) -> String {
    format!("NOT ({} <=> {})", bytes(&utf8(one)), bytes(&utf8(other)))
}

/// Returns the condition under which a regular expression doesn't match all of a value.
pub(super) fn is_not_like(value: &str, pattern: &str) -> String {
    // Alone, `$` would also match before a final line break.
    format!("CONCAT({}, '!') NOT REGEXP '^({pattern})!$'", utf8(value))
}
