//! The errors that prevent a comparison.

use std::fmt;

use crate::document::DocumentError;

/// One of the two compared documents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// The document that existing clients use.
    Old,
    /// The document that replaces it.
    New,
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Old => "old",
            Self::New => "new",
        })
    }
}

/// An error that prevents the comparison.
#[derive(Debug)]
#[non_exhaustive]
pub enum CompatError {
    /// A document starts like JSON but is invalid.
    Json {
        /// The invalid document.
        side: Side,
        /// The parse error.
        source: serde_json::Error,
    },
    /// A document isn't OpenAPI 3.0, 3.1 or Swagger 2.0.
    Version {
        /// The invalid document.
        side: Side,
        /// The version that it declares, if any.
        found: Option<String>,
    },
    /// The references between schemas exceed the work limit.
    Tangled,
    /// A document has an invalid encoding or is invalid YAML.
    Unreadable {
        /// The invalid document.
        side: Side,
        /// The cause, with its line if known.
        reason: String,
    },
}

impl fmt::Display for CompatError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Json { side, source } => write!(f, "the {side} document isn't JSON: {source}"),
            Self::Version { side, found: Some(found) } => write!(
                f,
                "the {side} document says it is OpenAPI {found:?}: write it as 3.0, 3.1 or 3.2"
            ),
            Self::Version { side, found: None } => write!(
                f,
                "the {side} document has no member `openapi`: it must be OpenAPI 3.0, 3.1 or Swagger 2.0"
            ),
            Self::Unreadable { side, reason } => write!(f, "can't read the {side} document: {reason}"),
            Self::Tangled => f.write_str(
                "the schemas refer to each other in too many ways to be compared: make their `allOf` and `oneOf` simpler",
            ),
        }
    }
}

impl std::error::Error for CompatError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Json { source, .. } => Some(source),
            _ => None,
        }
    }
}

impl CompatError {
    pub(super) fn of_document(side: Side, error: DocumentError) -> Self {
        match error {
            DocumentError::Json(source) => Self::Json { side, source },
            DocumentError::Unreadable(reason) => Self::Unreadable { side, reason },
            DocumentError::Version(found) => Self::Version { side, found },
        }
    }
}
