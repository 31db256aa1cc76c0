//! The error of reading and writing text.

use std::fmt;

/// An error in converting between a value and its text form.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum TextError {
    /// A field of a struct is absent.
    Missing(String),
    /// A value is wrong.
    Invalid {
        /// The field that the value belongs to, when there is one.
        field: Option<String>,
        /// The error message.
        detail: String,
    },
}

impl TextError {
    pub(super) fn new(detail: impl Into<String>) -> Self {
        Self::Invalid { field: None, detail: detail.into() }
    }

    /// Attributes the error to a field, unless it already names one.
    pub(super) fn of(self, field: &str) -> Self {
        match self {
            Self::Invalid { field: None, detail } => {
                Self::Invalid { field: Some(field.to_owned()), detail }
            }
            named => named,
        }
    }
}

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing(field) => write!(f, "`{field}` is missing"),
            Self::Invalid { field: Some(field), detail } => write!(f, "`{field}`: {detail}"),
            Self::Invalid { field: None, detail } => f.write_str(detail),
        }
    }
}

impl std::error::Error for TextError {}

impl serde::de::Error for TextError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(message.to_string())
    }

    fn missing_field(field: &'static str) -> Self {
        Self::Missing(field.to_owned())
    }
}

impl serde::ser::Error for TextError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(message.to_string())
    }
}
