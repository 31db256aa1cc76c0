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
    Budget { steps, results }
        .visit(shape, node, Scope { borrowed: false, copies, depth: 0 })
        .map(drop)
}

/// State that a value inherits from the values around it.
#[derive(Clone, Copy)]
struct Scope {
    /// Whether serde reads from a borrowed buffer, so that buffering again makes a deep copy.
    borrowed: bool,
    /// Number of values that may still be copied.
    copies: u64,
    depth: u32,
}

#[derive(Clone, Copy, PartialEq)]
enum Match {
    Possible,
    /// serde certainly fails here and skips the rest of the enclosing struct.
    Impossible,
}

type Outcome = Result<Match, TooCostly>;

struct Budget {
    steps: u64,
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

    /// Charges for buffering a value. `borrowed` is the way in which serde reads the new buffer.
    fn buffer(
        &mut self,
        node: &Node<'_>,
        scope: Scope,
        borrowed: bool,
    ) -> Result<Scope, TooCostly> {
        let size = if scope.borrowed { node.size } else { 0 };
        self.spend(size)?;
        Ok(Scope { borrowed, copies: scope.copies.checked_sub(size).ok_or(TooCostly)?, ..scope })
    }

    fn visit(&mut self, shape: &Shape, node: &Node<'_>, scope: Scope) -> Outcome {
        self.spend(1 + node.text().map_or(0, |text| text.len() / TEXT_PER_STEP) as u64)?;
        if scope.depth == MAX_DEPTH {
            return Err(TooCostly);
        }
        let scope = Scope { depth: scope.depth + 1, ..scope };
        match *shape.unrestricted() {
            Shape::Any => self.spend(node.size).and_then(|()| self.keep(node.size)),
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
                let scope = self.buffer(node, scope, true)?;
                self.any(variants.iter().copied(), node, scope)
            }
            // The scalars.
            _ => self.keep(node.text().map_or(0, |_| node.size)),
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
        for shape in shapes {
            let least = std::mem::replace(&mut self.results, before);
            self.visit(shape, node, scope)?;
            self.results = self.results.min(least);
        }
        Ok(Match::Possible)
    }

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
        let mut rest = node.without(|key| find(fields, key).is_some());
        let inner = self.buffer(&rest, scope, true)?;
        let outer = Scope { borrowed: scope.borrowed, ..inner };
        if self.named_fields(fields, node, outer)? == Match::Impossible {
            return Ok(Match::Impossible);
        }
        for shape in flattened {
            if let Shape::Struct(taken, []) = shape {
                // A plain struct moves its fields out of the buffer.
                self.visit(shape, &rest, Scope { borrowed: false, ..inner })?;
                rest = rest.without(|key| find(taken, key).is_some());
            } else {
                self.visit(shape, &rest, inner)?;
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

    fn external(&mut self, variants: &[Member], node: &Node<'_>, scope: Scope) -> Outcome {
        if node.text().is_some() && find(variants, node).is_none() {
            return Ok(Match::Impossible);
        }
        self.keep(1)?;
        let entries = self.scan(node)?.iter();
        self.all(entries.filter_map(|(key, value)| Some((find(variants, key)?, value))), scope)
    }

    fn internal(
        &mut self,
        tag: &str,
        variants: &[Member],
        node: &Node<'_>,
        scope: Scope,
    ) -> Outcome {
        self.scan(node)?;
        self.spend(node.items().len() as u64)?;
        let scope = self.buffer(node, scope, false)?;
        let content = match node.items() {
            [_, rest @ ..] => Node::new(Value::Array(rest.into())),
            [] => node.without(|key| key.text() == Some(tag)),
        };
        self.variant(node.field(tag, 0), variants, &content, scope)
    }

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
        let scope = self.buffer(node, scope, scope.borrowed)?;
        let Some(content) = node.field(content, 1) else { return Ok(Match::Possible) };
        self.variant(node.field(tag, 0), variants, content, scope)
    }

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
        find(variants, tag).map_or(Ok(Match::Impossible), |shape| self.visit(shape, content, scope))
    }
}

fn find(members: &[Member], name: &Node<'_>) -> Option<&'static Shape> {
    super::find_member(members, name.text()?.as_bytes())
}
