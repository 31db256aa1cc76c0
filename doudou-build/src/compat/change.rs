//! The result of a comparison.

use std::fmt;

use super::words::Sentence;

/// One difference between two documents that a client can notice.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Change {
    /// The JSON pointer (RFC 6901) of the element in the new document, or of its parent if it was
    /// removed. References are followed.
    pub new: String,
    /// The JSON pointer of the corresponding element in the old document.
    pub old: String,
    /// The kind of change.
    pub kind: ChangeKind,
    /// Whether clients break.
    pub impact: Impact,
    /// The affected operation. For a schema, the first operation that uses it.
    pub operation_id: Option<String>,
    /// The name of the changed path, parameter, field, status or content type.
    pub subject: String,
    /// A one-line description.
    pub message: String,
    /// A suggestion for keeping compatibility.
    pub help: Option<String>,
    /// The parts of the message, if a schema has changed.
    pub(super) sentence: Option<Sentence>,
    /// Whether that schema allows values that it didn't allow before.
    pub(super) is_wider: bool,
    /// Whether a compatible change deserves a warning, because some clients notice it.
    pub(crate) is_risky: bool,
}

/// The effect of a change on clients of the old document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impact {
    /// Existing clients can fail.
    Breaking,
    /// Existing clients keep working.
    Compatible,
}

/// The kind of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ChangeKind {
    /// A path was removed with all its operations.
    PathRemoved,
    /// An operation was removed.
    OperationRemoved,
    /// An operation was added.
    OperationAdded,
    /// The path or the HTTP method of an operation changed.
    RouteChanged,
    /// A parameter was removed.
    ParameterRemoved,
    /// A parameter was renamed.
    ParameterRenamed,
    /// A parameter moved, for example from the query to a header.
    ParameterMoved,
    /// A parameter was added.
    ParameterAdded,
    /// A parameter became required or optional.
    ParameterRequired,
    /// The serialisation style of a parameter changed.
    ParameterStyle,
    /// A request body was added.
    BodyAdded,
    /// The request body was removed.
    BodyRemoved,
    /// The request body became required or optional.
    BodyRequired,
    /// A content type was removed.
    ContentRemoved,
    /// A content type was added.
    ContentAdded,
    /// The success status changed.
    SuccessChanged,
    /// A status was removed.
    StatusRemoved,
    /// A status was added.
    StatusAdded,
    /// A response header was removed.
    HeaderRemoved,
    /// A response header was added.
    HeaderAdded,
    /// A response header became required or optional.
    HeaderRequired,
    /// The required credentials changed.
    Security,
    /// The required roles changed.
    Roles,
    /// A field was removed.
    FieldRemoved,
    /// A field was added.
    FieldAdded,
    /// A field became required or optional.
    FieldRequired,
    /// Unknown fields became allowed or forbidden.
    UnknownFields,
    /// The type changed.
    Type,
    /// `null` became allowed or forbidden.
    Null,
    /// The values of an enum changed.
    Enum,
    /// A range, a length, a count of items or fields, or `multipleOf` changed.
    Bound,
    /// The pattern changed.
    Pattern,
    /// The format changed.
    Format,
    /// A variant was removed.
    VariantRemoved,
    /// A variant was added.
    VariantAdded,
    /// A keyword that is compared only for equality changed.
    Keyword,
    /// The default value of a parameter changed.
    ParameterDefault,
    /// An MCP tool was added, removed or renamed, or its arguments or result changed.
    Tool,
    /// A code of the envelope changed, or the status with which its errors travel.
    Envelope,
}

impl fmt::Display for ChangeKind {
    /// Formats the kind in kebab case, such as `field-removed`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, c) in format!("{self:?}").chars().enumerate() {
            if number > 0 && c.is_uppercase() {
                f.write_str("-")?;
            }
            write!(f, "{}", c.to_ascii_lowercase())?;
        }
        Ok(())
    }
}
