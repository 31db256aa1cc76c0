//! Computes an upper bound of serde's work by following its derived code through a document.
//!
//! A step is one visit to a value or one copy of it. The walk stops when the budget is spent, so
//! its own cost is within the limit too. The docs of `#[service]` state the numbers.

use super::node::{Entry, Node, Value};
use super::{Member, Shape};

/// Number of bytes at the start of a document that each add [`STEPS_PER_FIRST_BYTE`] to its budget.
const FIRST_BYTES: u64 = 4096;
const STEPS_PER_FIRST_BYTE: u64 = 1024;
const STEPS_PER_FURTHER_BYTE: u64 = 16;

/// Number of copied values that may exist at once, in addition to [`COPIES_PER_BYTE`].
const BASE_COPIES: u64 = 1 << 20;
const COPIES_PER_BYTE: u64 = 2;

/// Number of values that the result may have, in addition to [`RESULTS_PER_BYTE`]. It outgrows the
/// document if several flattened fields read the same key.
const BASE_RESULTS: u64 = 1024;
const RESULTS_PER_BYTE: u64 = 2;

/// Bytes of a string that cost a step. Each variant that rejects a string quotes it in an error.
pub(crate) const TEXT_PER_STEP: usize = 4;

/// Maximum nesting of shapes, which protects the stack: eight per level of JSON.
pub(crate) const MAX_DEPTH: u32 = 1024;

/// Position of the tag in a tagged enum that is written as an array.
const TAG_POSITION: usize = 0;
/// Position of the content in an adjacently tagged enum that is written as an array.
const CONTENT_POSITION: usize = 1;

#[derive(Debug, thiserror::Error)]
#[error(
    "untagged enums or flattened fields are nested too deeply to decode within the work limit; \
     send fewer levels"
)]
pub(crate) struct TooCostly;

/// Returns the number of steps that a document of `bytes` bytes may take.
pub(crate) fn steps_for(bytes: u64) -> u64 {
    let first = bytes.min(FIRST_BYTES);
    first * STEPS_PER_FIRST_BYTE + (bytes - first) * STEPS_PER_FURTHER_BYTE
}

/// Checks a document of `bytes` bytes against its budget, which `times` decodings share.
pub(super) fn check(
    shape: &Shape,
    node: &Node<'_>,
    bytes: u64,
    times: u32,
) -> Result<(), TooCostly> {
    let steps = steps_for(bytes) / u64::from(times);
    let copies = BASE_COPIES + bytes * COPIES_PER_BYTE;
    let results = BASE_RESULTS + bytes * RESULTS_PER_BYTE;
    let scope = Scope { access: Access::Owned, copies, depth: 0 };
    Budget { steps, results }.visit(shape, node, scope)?;
    Ok(())
}

/// State that a value inherits from the values around it.
#[derive(Clone, Copy)]
struct Scope {
    access: Access,
    /// Number of values that may still be copied.
    copies: u64,
    depth: u32,
}

/// The way in which serde reads a value.
#[derive(Clone, Copy)]
enum Access {
    /// serde consumes the value, so buffering it needs no copy.
    Owned,
    /// serde reads from a borrowed buffer, so buffering the value again makes a deep copy.
    Borrowed,
}

/// Whether a value can be decoded as a shape.
#[derive(Clone, Copy, PartialEq)]
enum Match {
    Possible,
    /// serde certainly fails here and skips the rest of the enclosing struct.
    Impossible,
}

type Outcome = Result<Match, TooCostly>;

struct Budget {
    /// Number of steps that are left.
    steps: u64,
    /// Number of values that the decoded result may still contain.
    results: u64,
}

impl Budget {
    fn spend(&mut self, steps: u64) -> Result<(), TooCostly> {
        self.steps = self.steps.checked_sub(steps).ok_or(TooCostly)?;
        Ok(())
    }

    /// Deducts `values` from the number of values that the decoded result may still contain.
    fn keep(&mut self, values: u64) -> Outcome {
        self.results = self.results.checked_sub(values).ok_or(TooCostly)?;
        Ok(Match::Possible)
    }

    /// Charges for reading the keys of an object, and returns its entries.
    fn scan<'n, 'j>(&mut self, node: &'n Node<'j>) -> Result<&'n [Entry<'j>], TooCostly> {
        self.spend(node.entries().iter().map(|(key, _)| key.size).sum())?;
        Ok(node.entries())
    }

    /// Charges for buffering a value. `access` is the way in which serde reads the new buffer.
    fn buffer(
        &mut self,
        node: &Node<'_>,
        scope: Scope,
        access: Access,
    ) -> Result<Scope, TooCostly> {
        let copied = match scope.access {
            Access::Owned => 0,
            Access::Borrowed => node.size,
        };
        self.spend(copied)?;
        let copies = scope.copies.checked_sub(copied).ok_or(TooCostly)?;
        Ok(Scope { access, copies, ..scope })
    }

    /// Charges for decoding `node` as `shape`.
    fn visit(&mut self, shape: &Shape, node: &Node<'_>, scope: Scope) -> Outcome {
        let text_steps = node.text().map_or(0, |text| text.len() / TEXT_PER_STEP);
        self.spend(1 + text_steps as u64)?;
        if scope.depth == MAX_DEPTH {
            return Err(TooCostly);
        }
        let scope = Scope { depth: scope.depth + 1, ..scope };
        match *shape.unrestricted() {
            Shape::Any => {
                self.spend(node.size)?;
                self.keep(node.size)
            }
            Shape::ObjectOnly(_) if node.entries().is_empty() => Ok(Match::Possible),
            Shape::Newtype(inner) | Shape::ObjectOnly(inner) => self.visit(inner, node, scope),
            Shape::Optional(inner) => self.all([(inner, node)], scope),
            Shape::List(inner) => {
                self.keep(node.items().len() as u64)?;
                self.all(node.items().iter().map(|item| (inner, item)), scope)
            }
            Shape::Tuple(items) => self.all(items.iter().copied().zip(node.items()), scope),
            Shape::Map(inner) => {
                let entries = self.scan(node)?;
                self.keep(entries.iter().map(|(key, _)| key.size).sum())?;
                self.all(entries.iter().map(|(_, value)| (inner, value)), scope)
            }
            Shape::Struct(fields, flattened) => self.fields(fields, flattened, node, scope),
            Shape::External(variants) => self.external(variants, node, scope),
            Shape::Internal(tag, variants) => self.internal(tag, variants, node, scope),
            Shape::Adjacent(tag, content, variants) => {
                self.adjacent(tag, content, variants, node, scope)
            }
            Shape::Untagged(variants) => {
                let scope = self.buffer(node, scope, Access::Borrowed)?;
                self.any(variants.iter().copied(), node, scope)
            }
            // Among the scalars, only a string adds to the size of the result.
            _ => self.keep(if node.text().is_some() { node.size } else { 0 }),
        }
    }

    /// Charges for decoding each value with its shape. Assumes the worst case, in which serde
    /// doesn't stop early at an error.
    fn all<'n, 'j: 'n>(
        &mut self,
        pairs: impl IntoIterator<Item = (&'static Shape, &'n Node<'j>)>,
        scope: Scope,
    ) -> Outcome {
        for (shape, node) in pairs {
            self.visit(shape, node, scope)?;
        }
        Ok(Match::Possible)
    }

    /// Visits every alternative. Only the result of one is kept, at worst the largest.
    fn any(
        &mut self,
        shapes: impl Iterator<Item = &'static Shape>,
        node: &Node<'_>,
        scope: Scope,
    ) -> Outcome {
        let before = self.results;
        let mut fewest_left = before;
        for shape in shapes {
            self.results = before;
            self.visit(shape, node, scope)?;
            fewest_left = fewest_left.min(self.results);
        }
        self.results = fewest_left;
        Ok(Match::Possible)
    }

    /// Charges for a struct with named and flattened fields.
    fn fields(
        &mut self,
        fields: &[Member],
        flattened: &[&Shape],
        node: &Node<'_>,
        scope: Scope,
    ) -> Outcome {
        if flattened.is_empty() {
            return self.named_fields(fields, node, scope);
        }

        // serde buffers the entries that belong to no named field, for the flattened fields.
        let mut rest = node.without(|key| find(fields, key).is_some());
        let buffer_scope = self.buffer(&rest, scope, Access::Borrowed)?;
        let named_scope = Scope { access: scope.access, ..buffer_scope };
        if self.named_fields(fields, node, named_scope)? == Match::Impossible {
            return Ok(Match::Impossible);
        }
        for shape in flattened {
            if let Shape::Struct(taken, []) = shape {
                // A plain struct moves its fields out of the buffer.
                self.visit(shape, &rest, Scope { access: Access::Owned, ..buffer_scope })?;
                rest = rest.without(|key| find(taken, key).is_some());
            } else {
                self.visit(shape, &rest, buffer_scope)?;
            }
        }
        Ok(Match::Possible)
    }

    fn named_fields(&mut self, fields: &[Member], node: &Node<'_>, scope: Scope) -> Outcome {
        for (key, value) in self.scan(node)? {
            let Some(shape) = find(fields, key) else { continue };
            self.keep(1)?;
            if self.visit(shape, value, scope)? == Match::Impossible {
                return Ok(Match::Impossible);
            }
        }
        // serde also reads a struct from an array of its fields.
        self.keep(node.items().len() as u64)?;
        self.all(fields.iter().map(|(_, shape)| *shape).zip(node.items()), scope)
    }

    /// Charges for an externally tagged enum.
    fn external(&mut self, variants: &[Member], node: &Node<'_>, scope: Scope) -> Outcome {
        if node.text().is_some() && find(variants, node).is_none() {
            return Ok(Match::Impossible);
        }
        self.keep(1)?;
        let entries = self.scan(node)?.iter();
        self.all(entries.filter_map(|(key, value)| Some((find(variants, key)?, value))), scope)
    }

    /// Charges for an internally tagged enum, whose content is all of `node` except the tag.
    fn internal(
        &mut self,
        tag: &str,
        variants: &[Member],
        node: &Node<'_>,
        scope: Scope,
    ) -> Outcome {
        self.scan(node)?;
        self.spend(node.items().len() as u64)?;
        let scope = self.buffer(node, scope, Access::Owned)?;
        let content = match node.items() {
            [_, rest @ ..] => Node::new(Value::Array(rest.into())),
            [] => node.without(|key| key.text() == Some(tag)),
        };
        self.variant(node.field(tag, TAG_POSITION), variants, &content, scope)
    }

    /// Charges for an adjacently tagged enum. `tag` and `content` are its two keys.
    fn adjacent(
        &mut self,
        tag: &str,
        content: &str,
        variants: &[Member],
        node: &Node<'_>,
        scope: Scope,
    ) -> Outcome {
        self.scan(node)?;
        // serde buffers the content if it precedes the tag.
        let scope = self.buffer(node, scope, scope.access)?;
        let Some(content) = node.field(content, CONTENT_POSITION) else {
            return Ok(Match::Possible);
        };
        self.variant(node.field(tag, TAG_POSITION), variants, content, scope)
    }

    /// Charges for decoding `content` as the variant that `tag` names.
    fn variant(
        &mut self,
        tag: Option<&Node<'_>>,
        variants: &[Member],
        content: &Node<'_>,
        scope: Scope,
    ) -> Outcome {
        self.keep(1)?;
        let Some(tag) = tag else { return Ok(Match::Impossible) };
        if tag.text().is_none() {
            // In a buffer, serde also accepts the index of a variant or `{"Name": null}`.
            return self.any(variants.iter().map(|(_, shape)| *shape), content, scope);
        }
        let Some(shape) = find(variants, tag) else { return Ok(Match::Impossible) };
        self.visit(shape, content, scope)
    }
}

fn find(members: &[Member], name: &Node<'_>) -> Option<&'static Shape> {
    super::find_member(members, name.text()?.as_bytes())
}
