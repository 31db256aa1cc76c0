//! Compares two OpenAPI documents and reports the changes that affect clients.
//!
//! The rule is: *requests must not narrow, responses must not widen.* The server must accept every
//! request that was valid before, and send only responses that were valid before. A schema is
//! therefore compared once for each direction in which it is used. Requests exclude `readOnly`
//! fields, and responses exclude `writeOnly` fields.
//!
//! | | in a request | in a response |
//! |---|---|---|
//! | a field is new | breaks when it is required | breaks when the object was closed |
//! | a field was removed | breaks when the object is closed, or a form | breaks |
//! | a field is required now, or no longer | required now breaks | no longer breaks |
//! | a type, a range, a length, a pattern, an enum, `null`, a variant | narrower breaks | wider breaks |
//! | unknown fields are refused now, or no longer | now breaks | no longer breaks |
//! | a pattern or a format changes | breaks | breaks |
//! | a content type was removed | breaks | breaks |
//!
//! A wider range breaks responses, because a client may store the number in a small type. Integer
//! formats count as ranges, so `int64` is wider than `int32`.
//!
//! These changes of an operation are breaking:
//!
//! - It is removed, or its path or method changes.
//! - A parameter is removed, renamed or moved, changes its style, or becomes required.
//! - A required parameter is added.
//! - The success status changes. `206` and `304` are exempt, because clients opt in to them.
//! - An error status or a response header is removed.
//! - It requires more credentials or roles (`x-roles`).
//!
//! The names of path parameters, operations and schemas are not on the wire and may change.
//!
//! Both OpenAPI versions are normalised to one form: `nullable` and `"type": [.., "null"]`, both
//! kinds of exclusive bounds, `const` and a single-value enum, `format: byte` and `contentEncoding:
//! base64`. The members of `allOf` are merged. Variants of `oneOf` and `anyOf` are matched by, in
//! this order: discriminator or constant field, schema name, single value or field, type, position.
//!
//! Unsupported keywords (`not`, `if`, `patternProperties`, …) break both directions if their JSON
//! differs. Callbacks, webhooks, links and servers aren't compared.

mod content;
mod document;
mod endpoint;
mod flatten;
mod limits;
mod locate;
mod operation;
mod parameters;
mod responses;
mod schema;
mod security;
mod shape;
mod union;
mod variants;
mod words;

use std::collections::{HashSet, VecDeque};
use std::fmt;

pub(crate) use locate::diagnostics;

use document::{Document, Node, Pointer};

/// The work limit of a comparison. Only pathological documents reach it.
const MAX_STEPS: usize = 500_000;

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
    /// A document isn't JSON.
    Json {
        /// The invalid document.
        side: Side,
        /// The parse error.
        source: serde_json::Error,
    },
    /// A document isn't OpenAPI 3.0 or 3.1.
    Version {
        /// The invalid document.
        side: Side,
        /// The version that it declares, if any.
        found: Option<String>,
    },
    /// The references between schemas exceed the work limit.
    Tangled,
}

impl fmt::Display for CompatError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Json { side, source } => write!(f, "the {side} document isn't JSON: {source}"),
            Self::Version { side, found: Some(found) } => write!(
                f,
                "the {side} document says it is OpenAPI {found:?}: write it as 3.0 or 3.1"
            ),
            Self::Version { side, found: None } => write!(
                f,
                "the {side} document has no member `openapi`: it must be OpenAPI 3.0 or 3.1"
            ),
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

/// Returns the breaking changes between two OpenAPI documents, sorted by their pointers in the new
/// one. Both must be JSON, of version 3.0 or 3.1.
///
/// Requests must not narrow and responses must not widen. The crate's README has examples.
///
/// # Errors
/// A text isn't an OpenAPI document in JSON, or its schemas exceed the work limit.
///
/// ```
/// let document = |path: &str| {
///     format!(
///         r#"{{ "openapi": "3.0.3", "info": {{ "title": "A", "version": "1" }},
///              "paths": {{ "{path}": {{ "get": {{ "operationId": "get_a",
///                  "responses": {{ "204": {{ "description": "" }} }} }} }} }} }}"#
///     )
/// };
/// let changes = doudou_build::compat(&document("/a"), &document("/b"))?;
/// assert_eq!(changes[0].kind, doudou_build::ChangeKind::RouteChanged);
/// assert_eq!(changes[0].message, "`get_a` is `GET /b` now, it was `GET /a`");
/// # Ok::<(), doudou_build::CompatError>(())
/// ```
pub fn compat(old: &str, new: &str) -> Result<Vec<Change>, CompatError> {
    let mut changes = compat_all(old, new)?;
    changes.retain(|change| change.impact == Impact::Breaking);
    Ok(changes)
}

/// Returns all changes between two OpenAPI documents: the breaking ones that [`compat`] returns,
/// and the compatible ones.
///
/// # Errors
/// See [`compat`].
pub fn compat_all(old: &str, new: &str) -> Result<Vec<Change>, CompatError> {
    let parse = |side, text| {
        serde_json::from_str(text).map_err(|source| CompatError::Json { side, source })
    };
    let (old, new) = (parse(Side::Old, old)?, parse(Side::New, new)?);
    let (old, new) = (Document::new(Side::Old, &old)?, Document::new(Side::New, &new)?);
    let mut comparison = Comparison::new(old, new);
    operation::compare(&mut comparison);
    schema::compare_queued(&mut comparison);
    if !comparison.spend(0) {
        return Err(CompatError::Tangled);
    }
    let mut changes = comparison.changes;
    changes.sort();
    Ok(changes)
}

/// The direction in which a value is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Direction {
    Request,
    Response,
}

impl Direction {
    fn senders(self) -> &'static str {
        match self {
            Self::Request => "requests",
            Self::Response => "responses",
        }
    }
}

/// The change in the set of valid values. A set can narrow and widen at once.
#[derive(Debug, Clone, Copy, Default)]
struct Effect {
    narrower: bool,
    wider: bool,
}

impl Effect {
    const NARROWER: Self = Self { narrower: true, wider: false };
    const WIDER: Self = Self { narrower: false, wider: true };
    const OTHER: Self = Self { narrower: true, wider: true };

    fn impact(self, direction: Direction) -> Impact {
        breaking_if(match direction {
            Direction::Request => self.narrower,
            Direction::Response => self.wider,
        })
    }
}

fn breaking_if(breaks: bool) -> Impact {
    if breaks { Impact::Breaking } else { Impact::Compatible }
}

/// A pending pair of schemas. Each side is the intersection of its nodes.
#[derive(Debug)]
struct Pair<'a> {
    old: Vec<Node<'a>>,
    new: Vec<Node<'a>>,
    direction: Direction,
    operation: Option<&'a str>,
}

/// The state of a comparison.
///
/// References are followed without recursion: pairs are queued, and each is compared once.
#[derive(Debug)]
struct Comparison<'a> {
    old: Document<'a>,
    new: Document<'a>,
    changes: Vec<Change>,
    reported: HashSet<(ChangeKind, String, String, String)>,
    steps: usize,
    queue: VecDeque<Pair<'a>>,
    seen: HashSet<(Vec<usize>, Vec<usize>, Direction)>,
    /// The current operation, or the first operation that uses the current schemas.
    operation: Option<&'a str>,
}

impl<'a> Comparison<'a> {
    fn new(old: Document<'a>, new: Document<'a>) -> Self {
        Self {
            old,
            new,
            changes: Vec::new(),
            reported: HashSet::new(),
            steps: 0,
            queue: VecDeque::new(),
            seen: HashSet::new(),
            operation: None,
        }
    }

    /// Whether both documents have the same OpenAPI version. If not, features of only one version
    /// aren't compared.
    fn same_version(&self) -> bool {
        self.old.lists_types == self.new.lists_types
    }

    /// Queues a pair of schemas, unless it was queued before.
    fn enqueue(&mut self, mut old: Vec<Node<'a>>, mut new: Vec<Node<'a>>, direction: Direction) {
        // Many references have the same target, so they are deduplicated by target.
        if let ([a], [b]) = (&mut old[..], &mut new[..])
            && a.reference().is_some_and(|name| b.reference() == Some(name))
            && let Some((found, other)) =
                self.old.resolve(a.clone()).zip(self.new.resolve(b.clone()))
        {
            (*a, *b) = (found, other);
        }
        let key = |nodes: &[Node<'a>]| {
            let mut ids: Vec<usize> = nodes.iter().map(Node::id).collect();
            ids.sort_unstable();
            ids.dedup();
            ids
        };
        if self.seen.insert((key(&old), key(&new), direction)) {
            let operation = self.operation;
            self.queue.push_back(Pair { old, new, direction, operation });
        }
    }

    /// Counts work steps. Returns `false` once the limit is exceeded.
    fn spend(&mut self, steps: usize) -> bool {
        self.steps = self.steps.saturating_add(steps);
        self.steps <= MAX_STEPS
    }

    /// Counts the work of a cheap pairwise comparison of two lists.
    fn spend_product(&mut self, some: usize, others: usize) -> bool {
        self.spend(some.saturating_mul(others) / 16)
    }

    /// Records a change with its location in both documents.
    fn push(
        &mut self,
        kind: ChangeKind,
        impact: Impact,
        at: (&Pointer, &Pointer),
        subject: &str,
        message: String,
    ) {
        self.push_with_help(kind, impact, at, (subject, message), words::help(kind));
    }

    /// Records a change unless it is a duplicate. `help` is kept only if the change is breaking.
    fn push_with_help(
        &mut self,
        kind: ChangeKind,
        impact: Impact,
        (old, new): (&Pointer, &Pointer),
        (subject, message): (&str, String),
        help: Option<&str>,
    ) {
        let (old, new) = (old.to_string(), new.to_string());
        // A change in a shared schema is reported once, for the first operation that uses it.
        if self.reported.insert((kind, old.clone(), new.clone(), message.clone())) {
            self.changes.push(Change {
                new,
                old,
                kind,
                impact,
                operation_id: self.operation.map(str::to_owned),
                subject: subject.to_owned(),
                message,
                help: help.filter(|_| impact == Impact::Breaking).map(str::to_owned),
            });
        }
    }
}
