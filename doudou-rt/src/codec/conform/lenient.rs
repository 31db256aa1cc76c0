//! Rewrites the JSON for a `#[lenient]` service to the spelling that its types read.
//!
//! The result is decoded as in any other service, so a value that can't be rewritten is left for the
//! decoder to report. A deserializer can't do this work, because it doesn't reach into serde's buffers.
//!
//! Some bodies have two reasonable readings, and the edition selects one.

use std::mem;

use super::fault::{Fault, Mismatch};
use super::object::{Entry, Object, has_name};
use super::scalars::{converted, quoted};
use super::times;
use super::tokens::{REMOVED, Tokens};
use super::walk::accepts;
use crate::body::shape::Shape;
use crate::body::shape::cost::{MAX_DEPTH, TEXT_PER_STEP, steps_for};
use crate::codec::Decoder;

/// Returns the tokens to replace in a text of `size` bytes. Fails if it is ambiguous or too costly.
pub(super) fn edits(
    tokens: &Tokens<'_>,
    shape: &'static Shape,
    size: usize,
) -> Result<Vec<(usize, String)>, Mismatch> {
    let steps = steps_for(size as u64);
    let has_edition = Decoder::is_in_edition();
    let mut walk = Walk { tokens, has_edition, steps, depth: 0, reading: Reading::default() };
    walk.visit(shape, 0, None).ok_or(Mismatch { at: 0, fault: Fault::TooCostly })?;
    walk.reading.ambiguity.map_or(Ok(walk.reading.edits), Err)
}

/// The result of reading the document, or of trying one variant of an untagged enum.
#[derive(Default)]
struct Reading {
    edits: Vec<(usize, String)>,
    ambiguity: Option<Mismatch>,
    /// Number of members that no field takes. With the edition, `null` doesn't count.
    ignored: usize,
    /// The number that a trial has failed on, because it is out of range or has a fraction.
    misfit: Option<usize>,
    is_trial: bool,
    /// Whether the variant can't match. Only a trial uses it.
    is_unfit: bool,
}

struct Walk<'t> {
    tokens: &'t Tokens<'t>,
    has_edition: bool,
    /// The remaining work. The methods return `None` when it is spent.
    steps: u64,
    depth: u32,
    reading: Reading,
}

impl Walk<'_> {
    fn spend(&mut self, at: usize) -> Option<()> {
        let cost = 1 + self.tokens.raw(at).len() / TEXT_PER_STEP;
        self.steps = self.steps.checked_sub(cost as u64)?;
        (self.depth < MAX_DEPTH).then_some(())
    }

    fn refuse(&mut self, at: usize, reason: &'static str) {
        self.reading.ambiguity.get_or_insert(Mismatch { at, fault: Fault::Ambiguous(reason) });
    }

    /// Reads a value. `left` has the members of an object that an enclosing type didn't take.
    fn visit(
        &mut self,
        shape: &'static Shape,
        at: usize,
        left: Option<&[Entry<'_>]>,
    ) -> Option<()> {
        self.spend(at)?;
        self.depth += 1;
        let tokens = self.tokens;
        match (shape.unrestricted(), tokens.raw(at)[0]) {
            _ if self.reading.is_trial && self.reading.is_unfit => {}
            // Go writes an empty slice or map as `null`.
            (_, b'n') if at > 0 && empty(shape).is_some() => {
                self.reading.edits.extend(empty(shape).map(|json| (at, json.to_owned())));
            }
            (_, b'n') | (Shape::Any, _) => self.keep(shape, at),
            (Shape::Optional(inner), b'"') if is_blank(inner, tokens.raw(at)) => {
                self.reading.edits.push((at, "null".to_owned()));
            }
            (Shape::Time(layout), _) => match times::respelled(tokens, at, layout) {
                Some(Ok(json)) => self.reading.edits.push((at, json)),
                Some(Err(reason)) if !self.reading.is_trial => self.refuse(at, reason),
                _ => self.keep(shape, at),
            },
            (Shape::Optional(inner) | Shape::Newtype(inner), _) => self.visit(inner, at, left)?,
            (Shape::Untagged(variants), _) => self.untagged(variants, at, left)?,
            (Shape::List(item), b'[') => {
                tokens.children(at).try_for_each(|at| self.visit(item, at, None))?;
            }
            (Shape::Tuple(items), b'[') => {
                self.reading.is_unfit |=
                    tokens.children(at).take(items.len() + 1).count() != items.len();
                let mut pairs = items.iter().zip(tokens.children(at));
                pairs.try_for_each(|(item, at)| self.visit(item, at, None))?;
            }
            (_, b'{') => {
                let entries = left.map_or_else(|| tokens.entries(at).collect(), <[_]>::to_vec);
                self.object(shape, at, entries)?;
            }
            (scalar, _) => match converted(scalar, tokens, at) {
                Some(json) => self.reading.edits.push((at, json)),
                None => self.keep(shape, at),
            },
        }
        self.depth -= 1;
        Some(())
    }

    fn keep(&mut self, shape: &Shape, at: usize) {
        if self.reading.is_trial && !accepts(self.tokens, shape, at) {
            self.reading.is_unfit = true;
            let takes_numbers = matches!(
                shape.unrestricted(),
                Shape::Integer(..) | Shape::Numbers(_) | Shape::Float
            );
            let is_number = matches!(self.tokens.raw(at), [b'-' | b'0'..=b'9', ..]);
            self.reading.misfit = (takes_numbers && is_number).then_some(at);
        }
    }

    fn object(&mut self, shape: &'static Shape, at: usize, entries: Vec<Entry<'_>>) -> Option<()> {
        let object = Object::of(shape, self.tokens, &entries);
        let Object { ref fields, others, is_closed, is_unfit } = object;
        let mut values = vec![None; fields.len()];
        let mut left = Vec::new();
        for (key, value) in entries {
            self.spend(value - 1)?;
            let mut index = object.position(&key);
            // With the edition, a key in another letter case belongs to a flattened map.
            let is_for_map = self.has_edition && matches!(others, Some(Shape::Map(_) | Shape::Any));
            if index.is_none() && !is_for_map {
                let mut alike = (0..fields.len()).filter(|&field| has_name(fields[field].0, &key));
                index = alike.next();
                if alike.next().is_some() {
                    self.refuse(value, "several fields have this name; use the letter case of one");
                }
                self.reading
                    .edits
                    .extend(index.map(|field| (value - 1, quoted(fields[field].0[0]))));
            }
            match index.map(|field| values[field].replace(value)) {
                Some(Some(_)) => {
                    self.refuse(value, "another key names the same field; send it once");
                }
                Some(None) => {}
                None => left.push((key, value)),
            }
        }
        let is_required = |shape: &Shape| matches!(shape, Shape::Required(_));
        self.reading.is_unfit |= is_unfit
            || is_closed && !left.is_empty()
            || fields
                .iter()
                .zip(&values)
                .any(|(field, value)| value.is_none() && is_required(field.1));
        for ((_, shape), value) in fields.iter().zip(values) {
            let Some(value) = value else { continue };
            // With the edition, `null` empties a list or a map even if that has another default.
            let is_emptied = self.has_edition && empty(shape).is_some();
            let is_null = self.tokens.raw(value) == b"null" && !is_emptied;
            let is_omitted = is_null && !accepts(self.tokens, shape, value)
                || is_blank(shape, self.tokens.raw(value)) && !matches!(shape, Shape::Optional(_));
            if is_omitted && !is_required(shape) {
                self.reading.edits.push((value, REMOVED.to_owned()));
            } else {
                self.visit(shape, value, None)?;
            }
        }
        match others {
            Some(Shape::Map(item)) => {
                left.iter().try_for_each(|entry| self.visit(item, entry.1, None))?;
            }
            Some(shape) => self.visit(shape, at, Some(&left))?,
            None => {
                let counts =
                    |entry: &&Entry<'_>| !self.has_edition || self.tokens.raw(entry.1) != b"null";
                self.reading.ignored += left.iter().filter(counts).count();
            }
        }
        Some(())
    }

    /// Takes the reading that ignores the fewest members, and of those one that changes nothing.
    /// With the edition, a number that is invalid for one variant doesn't become a text for another.
    fn untagged(
        &mut self,
        variants: &[&'static Shape],
        at: usize,
        left: Option<&[Entry<'_>]>,
    ) -> Option<()> {
        let outer = mem::take(&mut self.reading);
        let mut fitting: Vec<Reading> = Vec::new();
        let mut misfits = Vec::new();
        let rank = |reading: &Reading| (reading.ignored, !reading.edits.is_empty());
        for shape in variants {
            self.reading.is_trial = true;
            self.visit(shape, at, left)?;
            self.reading.edits.sort_unstable();
            misfits.extend(self.reading.misfit.filter(|_| self.has_edition));
            fitting.extend(Some(mem::take(&mut self.reading)).filter(|reading| !reading.is_unfit));
            if fitting.last().map(rank) == Some((0, false)) {
                break;
            }
        }
        self.reading = outer;
        fitting.retain(|reading| {
            !reading.edits.iter().any(|(at, json)| json.starts_with('"') && misfits.contains(at))
        });
        self.reading.misfit = self.reading.misfit.or(misfits.pop().filter(|_| fitting.is_empty()));
        self.reading.is_unfit |= fitting.is_empty();
        fitting.sort_by_key(rank);
        let [best, others @ ..] = &mut fitting[..] else { return Some(()) };
        if others.iter().any(|other| rank(other) == rank(best) && other.edits != best.edits) {
            self.refuse(at, "several variants could be meant; use the names and types of one");
        }
        self.reading.ambiguity = self.reading.ambiguity.take().or(best.ambiguity.take());
        self.reading.ignored += best.ignored;
        self.reading.edits.append(&mut best.edits);
        Some(())
    }
}

/// Returns the JSON of an empty list or map, if the shape is one.
fn empty(shape: &Shape) -> Option<&'static str> {
    match shape {
        Shape::Newtype(inner) | Shape::Required(inner) => empty(inner),
        Shape::List(_) => Some("[]"),
        Shape::Map(_) => Some("{}"),
        _ => None,
    }
}

/// Whether a value is an empty string for a type that has none. Jackson reads that as `null`.
fn is_blank(shape: &Shape, raw: &[u8]) -> bool {
    use Shape::{Bool, Decimal, Double, Float, Integer, Numbers, Time, WideInteger};
    match shape.unrestricted() {
        Shape::Optional(inner) | Shape::Newtype(inner) => is_blank(inner, raw),
        // A space is a `char`.
        Shape::Formatted => raw == br#""""#,
        Bool | Decimal(_) | Double | Float | Integer(..) | Numbers(_) | Time(_) | WideInteger => {
            matches!(raw, [b'"', text @ .., b'"'] if text.trim_ascii().is_empty())
        }
        _ => false,
    }
}
