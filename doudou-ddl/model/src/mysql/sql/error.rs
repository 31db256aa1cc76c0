/// An error while parsing SQL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message} at byte {offset}, before {text:?}")]
pub struct SqlError {
    /// A description of the invalid or unsupported syntax.
    pub message: String,
    /// Byte offset of the error.
    pub offset: usize,
    /// Up to 40 characters of the text at the offset.
    pub text: String,
}

impl SqlError {
    pub(super) fn new(message: impl Into<String>, text: &str, offset: usize) -> Self {
        let rest = text.get(offset..).unwrap_or_default();
        Self { message: message.into(), offset, text: rest.chars().take(40).collect() }
    }
}
