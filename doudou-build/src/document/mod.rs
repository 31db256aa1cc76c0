//! Reads OpenAPI documents: JSON or YAML, in UTF-8 or UTF-16. Swagger 2 becomes OpenAPI 3.0.

mod schemes;
mod sections;
mod swagger;
#[cfg(test)]
mod tests;
mod yaml;

use std::fmt;

use doudou_text::encoding;
use serde_json::Value;

pub(crate) use sections::percent_decoded;
pub use sections::schema_name;
pub use yaml::{yaml_documents, yaml_events};

/// The member of a converted operation that lists the places where the conversion had to choose a
/// meaning, or left something out.
pub const CORRECTIONS: &str = "x-corrections";

/// The reason why a text can't be read as an OpenAPI document.
#[derive(Debug)]
pub enum DocumentError {
    /// The text starts like JSON but is invalid.
    Json(serde_json::Error),
    /// The encoding or the YAML is invalid. The reason includes the line, if known.
    Unreadable(String),
    /// The document declares an unsupported version, or none.
    Version(Option<String>),
}

impl fmt::Display for DocumentError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SUPPORTED: &str = "only OpenAPI 3.0 to 3.2 and Swagger 2.0 are supported";
        match self {
            Self::Json(error) => write!(f, "invalid JSON: {error}"),
            Self::Unreadable(reason) => f.write_str(reason),
            Self::Version(Some(found)) => write!(f, "its version is {found}; {SUPPORTED}"),
            Self::Version(None) => write!(f, "it has no member `openapi`; {SUPPORTED}"),
        }
    }
}

impl std::error::Error for DocumentError {}

/// Parses a document and returns it as OpenAPI 3. `openapi` and `info.version` are strings
/// in the result. References to other files are not followed.
///
/// # Errors
/// The encoding or the syntax is invalid, or the version is unsupported.
pub fn read_document(bytes: &[u8]) -> Result<Value, DocumentError> {
    to_openapi(read_value(bytes)?)
}

/// Converts a parsed document as [`read_document`] does.
///
/// # Errors
/// The version is unsupported.
pub fn to_openapi(mut document: Value) -> Result<Value, DocumentError> {
    sections::inline(&mut document);
    // YAML reads an unquoted version as a number.
    for pointer in ["/openapi", "/swagger", "/info/version"] {
        if let Some(version) = document.pointer_mut(pointer)
            && version.is_number()
        {
            *version = version.to_string().into();
        }
    }

    match (document["openapi"].as_str(), document["swagger"].as_str()) {
        (Some(version), _) if is_supported_openapi(version) => {
            schemes::infer(&mut document);
            Ok(document)
        }
        (None, Some("2" | "2.0" | "2.0.0")) => Ok(swagger::convert(&document)),
        (openapi, swagger) => Err(DocumentError::Version(openapi.or(swagger).map(str::to_owned))),
    }
}

fn is_supported_openapi(version: &str) -> bool {
    let numbers: Vec<&str> = version.split('.').collect();
    matches!(numbers[..], ["3", "0" | "1" | "2", ..])
}

fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = encoding::decode(bytes)?;
    match text.split_once(encoding::INVALID) {
        None => Ok(text),
        Some((before, _)) => {
            let line = before.matches('\n').count() + 1;
            Err(format!("line {line} is not UTF-8; save the file as UTF-8"))
        }
    }
}

/// Parses JSON or YAML with any contents, such as a file that a document refers to.
///
/// # Errors
/// The encoding or the syntax is invalid.
pub fn read_value(bytes: &[u8]) -> Result<Value, DocumentError> {
    let text = decode(bytes).map_err(DocumentError::Unreadable)?;
    let text = text.trim_start_matches('\u{feff}');
    let Some(after_bracket) = text.trim_start().strip_prefix(['{', '[']) else {
        return first_yaml_document(text)
            .map_err(|error| DocumentError::Unreadable(format!("invalid YAML: {error}")));
    };
    let json_error = match serde_json::from_str(text) {
        Ok(value) => return Ok(value),
        Err(error) => error,
    };

    // YAML's flow style starts in the same way, but has no quotes around the first key.
    let is_quoted = after_bracket.trim_start().starts_with('"');
    if !is_quoted && let Ok(value) = first_yaml_document(text) {
        return Ok(value);
    }
    Err(DocumentError::Json(json_error))
}

/// Returns the first document of a YAML text that isn't empty, or else `null`.
fn first_yaml_document(text: &str) -> Result<Value, String> {
    let documents = yaml_documents(text)?;
    Ok(documents.into_iter().find(|document| !document.is_null()).unwrap_or_default())
}
