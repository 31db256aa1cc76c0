//! The error message for a text that has the wrong format.

/// Builds the error message for a `text` that doesn't have the expected format `wanted`.
pub(super) fn mismatch(text: &str, wanted: &str) -> String {
    if text.is_empty() {
        format!("the value is empty, it should be {wanted}")
    } else {
        format!("`{text}` isn't {wanted}")
    }
}
