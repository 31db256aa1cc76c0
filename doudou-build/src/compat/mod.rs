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
//! - A parameter is removed, renamed or moved, changes its style or default, or becomes required.
//! - A required parameter is added.
//! - The success status changes. `206` and `304` are exempt, because clients opt in to them.
//! - A response header is removed.
//! - An error status is removed or added, and its body doesn't fit the range or `default` that
//!   covers it in the other document.
//! - It requires more credentials, scopes (also `x-scopes`) or roles (`x-roles`).
//!
//! The names of path parameters, operations and schemas are not on the wire and may change.
//!
//! Schemas are compared in their [`normal`] form, so spelling doesn't matter. Unsupported keywords
//! (`not`, `if`, `patternProperties`, …) break if their JSON differs. Callbacks, webhooks, links
//! and servers aren't compared.
//!
//! Documents are compared instead of source code, because clients are built from documents.

mod change;
mod constraints;
mod content;
mod document;
mod endpoint;
mod envelope;
mod error;
mod fields;
mod graph;
mod locate;
mod normal;
mod operation;
mod pair;
mod parameters;
mod responses;
mod schema;
mod security;
mod style;
mod summary;
mod tools;
mod variant;
mod variants;
mod words;

use std::cell::Cell;
use std::collections::HashSet;

pub use change::{Change, ChangeKind, Impact};
use document::{Document, Node, Pointer};
pub use error::{CompatError, Side};
use graph::{Graph, PairId};
pub(crate) use locate::{diagnostics, warnings};
use pair::{Context, Finding, Medium, Pair, Usage};
pub use summary::{summarise, summarise_stored};
use words::Sentence;

use crate::document::read_document;

/// The work limit of a comparison is this many steps, plus one for each byte of the documents. Only
/// pathological documents reach it.
const FREE_STEPS: usize = 500_000;

/// Returns the breaking changes between two OpenAPI documents, sorted by their pointers in the new
/// one. Each is OpenAPI 3.0 to 3.2 or Swagger 2.0, in JSON or YAML. Pointers into Swagger 2.0 refer
/// to its OpenAPI 3.0 form.
///
/// Requests must not narrow and responses must not widen. The crate's README has examples.
///
/// # Errors
/// A text isn't an OpenAPI document, or its schemas exceed the work limit.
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
    compare_files(old.as_bytes(), new.as_bytes())
}

/// Returns all changes between the contents of two files, which may be UTF-8 or UTF-16.
pub(crate) fn compare_files(old: &[u8], new: &[u8]) -> Result<Vec<Change>, CompatError> {
    #[allow(clippy::redundant_closure_for_method_calls, reason = "it must take any lifetime")]
    compare_operations(old, new, |comparison| comparison.finish())
}

/// Returns the changes after which an operation admits a caller that it refused before.
///
/// # Errors
/// See [`compat`].
pub fn wider_access(old: &str, new: &str) -> Result<Vec<Change>, CompatError> {
    compare_operations(old.as_bytes(), new.as_bytes(), |comparison| comparison.widenings)
}

/// Reads two documents and compares their operations. `finish` then takes the result from the
/// comparison.
fn compare_operations(
    old: &[u8],
    new: &[u8],
    finish: fn(Comparison<'_>) -> Vec<Change>,
) -> Result<Vec<Change>, CompatError> {
    let budget = Cell::new(FREE_STEPS + old.len() + new.len());
    let read =
        |side, bytes| read_document(bytes).map_err(|error| CompatError::of_document(side, error));
    let old = read(Side::Old, old)?;
    let new = read(Side::New, new)?;
    let mut comparison =
        Comparison::new(Document::new(&old, &budget), Document::new(&new, &budget));
    operation::compare(&mut comparison);
    let changes = finish(comparison);
    if budget.get() == 0 { Err(CompatError::Tangled) } else { Ok(changes) }
}

/// The direction in which a value is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

impl Direction {
    /// Turns `[old, new]` into `[sender, receiver]`, or the reverse. Old clients send requests to
    /// the new server, and receive its responses.
    fn order<T>(self, [old, new]: [T; 2]) -> [T; 2] {
        match self {
            Self::Request => [old, new],
            Self::Response => [new, old],
        }
    }

    /// Returns the word for this direction in messages.
    fn plural(self) -> &'static str {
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
    const BOTH: Self = Self { narrower: true, wider: true };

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

/// The state of a comparison.
struct Comparison<'a> {
    old: Document<'a>,
    new: Document<'a>,
    changes: Vec<Change>,
    /// The result of [`wider_access`].
    widenings: Vec<Change>,
    graph: Graph<'a>,
    /// The queued schemas, which [`Self::finish`] compares.
    roots: Vec<Root<'a>>,
    /// The id of the current operation.
    operation: Option<&'a str>,
}

/// The old and new schema of a parameter, header or body.
struct Root<'a> {
    pair: PairId,
    /// The id of the operation that has it.
    operation: Option<&'a str>,
}

impl<'a> Comparison<'a> {
    fn new(old: Document<'a>, new: Document<'a>) -> Self {
        let graph = Graph::new(old.clone(), new.clone());
        Self {
            old,
            new,
            changes: Vec::new(),
            widenings: Vec::new(),
            graph,
            roots: Vec::new(),
            operation: None,
        }
    }

    /// Queues an old and a new schema for comparison.
    fn enqueue(&mut self, schemas: [Node<'a>; 2], direction: Direction, medium: Medium) {
        let context = Context { direction, medium, at: schemas.clone().map(|schema| schema.at) };
        let usages = schemas.map(|schema| Usage { nodes: vec![schema], values: Vec::new() });
        let pair = self.graph.add(Pair::Usages(usages), context);
        self.roots.push(Root { pair, operation: self.operation });
    }

    /// Whether `compare` finds a breaking change. Nothing is recorded.
    fn would_break(&mut self, compare: impl FnOnce(&mut Self)) -> bool {
        let changes_before = self.changes.len();
        let roots_before = self.roots.len();
        compare(self);
        let changes = self.changes.split_off(changes_before);
        let roots = self.roots.split_off(roots_before);
        changes.iter().any(|change| change.impact == Impact::Breaking)
            || roots.into_iter().any(|root| self.graph.breaks(root.pair))
    }

    /// Compares the queued schemas and returns all changes.
    fn finish(mut self) -> Vec<Change> {
        for root in std::mem::take(&mut self.roots) {
            self.operation = root.operation;
            for finding in self.graph.findings(root.pair) {
                self.push_finding(finding);
            }
        }

        // A change in a shared element is reported once, for the first operation that uses it.
        let mut seen = HashSet::new();
        self.changes.retain(|change| {
            seen.insert((change.impact == Impact::Breaking, change.message.clone()))
        });
        self.changes.sort();
        self.changes
    }

    /// Records a change of a schema, with the name of its element in the message.
    fn push_finding(&mut self, Finding { kind, impact, is_wider, context, text }: Finding) {
        let Context { direction, at: [old, new], .. } = context;
        let named = match kind {
            ChangeKind::FieldRemoved | ChangeKind::VariantRemoved => {
                words::schema(&self.old, &old, direction)
            }
            _ => words::schema(&self.new, &new, direction),
        };
        let sentence = Sentence { element: named.element, text };
        let message = sentence.to_string();
        let help = words::schema_help(kind, direction);
        let change = self.push_with_help(kind, impact, (&old, &new), &named.subject, message, help);
        change.sentence = Some(sentence);
        change.is_wider = is_wider;
    }

    /// Counts the work of a cheap pairwise comparison of two lists. Returns `false` once the work
    /// limit is reached.
    fn spend_product(&mut self, old_length: usize, new_length: usize) -> bool {
        self.old.spend(old_length.saturating_mul(new_length) / 16)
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
        self.push_with_help(kind, impact, at, subject, message, words::help(kind));
    }

    /// Notes that the latest change admits further callers.
    fn note_widening(&mut self) {
        self.widenings.extend(self.changes.last().cloned());
    }

    /// Records a change that admits further callers, and that no existing client notices. Only
    /// [`wider_access`] reports it.
    fn push_widening(&mut self, at: (&Pointer, &Pointer), message: String) {
        self.push(ChangeKind::Security, Impact::Compatible, at, "security", message);
        self.widenings.extend(self.changes.pop());
    }

    /// Records a change. `help` is kept only if the change is breaking.
    fn push_with_help(
        &mut self,
        kind: ChangeKind,
        impact: Impact,
        (old, new): (&Pointer, &Pointer),
        subject: &str,
        message: String,
        help: Option<&str>,
    ) -> &mut Change {
        self.changes.push_mut(Change {
            new: new.to_string(),
            old: old.to_string(),
            kind,
            impact,
            operation_id: self.operation.map(str::to_owned),
            subject: subject.to_owned(),
            message,
            help: if impact == Impact::Breaking { help.map(str::to_owned) } else { None },
            sentence: None,
            is_wider: false,
            is_risky: false,
        })
    }
}
