//! Rewrites the JSON for a `#[lenient]` service to the spelling that its types read.
//!
//! The result is decoded as in any other service, so a value that can't be rewritten is left for the
//! decoder to report. A deserializer can't do this work, because it doesn't reach into serde's buffers.
//!
//! A body that a strict service accepts, and of which it uses every member, keeps its meaning.

use std::mem;

use super::fault::{Fault, Mismatch};
use super::object::{Entry, Field, Object, has_name};
use super::scalars::{converted, quoted};
use super::times;
use super::tokens::{Edit, REMOVED, Tokens};
use super::walk::accepts;
use crate::body::shape::Shape;
use crate::body::shape::cost::{MAX_DEPTH, TEXT_PER_STEP, steps_for};

/// Returns the tokens to replace in a text of `size` bytes. Fails if it is ambiguous or too costly.
pub(super) fn edits(
    tokens: &Tokens<'_>,
    shape: &'static Shape,
    size: usize,
) -> Result<Vec<Edit>, Mismatch> {
    let steps = steps_for(size as u64);
    let mut walk = Walk { tokens, steps, depth: 0, reading: Reading::default() };
    walk.visit(shape, 0, None).ok_or(Mismatch { at: 0, fault: Fault::TooCostly })?;
    match walk.reading.ambiguity {
        Some(mismatch) => Err(mismatch),
        None => Ok(walk.reading.edits),
    }
}

/// The result of reading the document, or of trying one variant of an untagged enum.
#[derive(Default)]
struct Reading {
    edits: Vec<Edit>,
    /// The first value that has several readings.
    ambiguity: Option<Mismatch>,
    /// Number of members that no field takes, except those that are `null`.
    ignored: usize,
    /// The number that a trial has failed on, because it is out of range or has a fraction.
    misfit: Option<usize>,
    /// Whether a variant is being tried.
    is_trial: bool,
    /// Whether the variant can't match. Only a trial uses it.
    is_unfit: bool,
}

impl Reading {
    fn rank(&self) -> Rank {
        Rank { ignored: self.ignored, has_edits: !self.edits.is_empty() }
    }
}

/// Orders the readings of an untagged enum. The least rank is the best.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    ignored: usize,
    has_edits: bool,
}

impl Rank {
    const BEST: Self = Self { ignored: 0, has_edits: false };
}

/// The members of an object, assigned to its fields.
struct Assignment<'e> {
    /// The token of each field's value, or `None` if the field wasn't sent.
    values: Vec<Option<usize>>,
    /// The members that no field takes.
    left: Vec<Entry<'e>>,
}

struct Walk<'t> {
    tokens: &'t Tokens<'t>,
    /// The remaining work. The methods return `None` when it is spent.
    steps: u64,
    depth: u32,
    reading: Reading,
}

impl Walk<'_> {
    /// Charges for reading a token. Returns `None` if the work or the depth exceeds its limit.
    fn spend(&mut self, at: usize) -> Option<()> {
        let cost = 1 + self.tokens.raw(at).len() / TEXT_PER_STEP;
        self.steps = self.steps.checked_sub(cost as u64)?;
        if self.depth < MAX_DEPTH { Some(()) } else { None }
    }

    /// Records that a value is ambiguous, unless an earlier one is.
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
            // The rest of a variant that has failed needn't be read.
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
                let length = tokens.children(at).take(items.len() + 1).count();
                self.reading.is_unfit |= length != items.len();
                let mut pairs = items.iter().zip(tokens.children(at));
                pairs.try_for_each(|(item, at)| self.visit(item, at, None))?;
            }
            (_, b'{') => {
                let entries = match left {
                    Some(left) => left.to_vec(),
                    None => tokens.entries(at).collect(),
                };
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

    /// Leaves a value as it is. In a trial, a value that doesn't match rules the variant out.
    fn keep(&mut self, shape: &Shape, at: usize) {
        if self.reading.is_trial && !accepts(self.tokens, shape, at) {
            self.reading.is_unfit = true;
            let takes_numbers = matches!(
                shape.unrestricted(),
                Shape::Integer(..) | Shape::Numbers(_) | Shape::Float
            );
            let is_number = matches!(self.tokens.raw(at), [b'-' | b'0'..=b'9', ..]);
            self.reading.misfit = if takes_numbers && is_number { Some(at) } else { None };
        }
    }

    /// Reads the `entries` of the object `at`.
    fn object(&mut self, shape: &'static Shape, at: usize, entries: Vec<Entry<'_>>) -> Option<()> {
        let object = Object::of(shape, self.tokens, &entries);
        let Assignment { values, left } = self.assign(&object, entries)?;

        let has_refused_key = object.is_closed && !left.is_empty();
        let mut fields = object.fields.iter().zip(&values);
        let lacks_field = fields.any(|((_, shape), value)| value.is_none() && is_required(shape));
        self.reading.is_unfit |= object.is_unfit || has_refused_key || lacks_field;

        for ((_, shape), value) in object.fields.iter().zip(values) {
            let Some(value) = value else { continue };
            if self.counts_as_omitted(shape, value) {
                self.reading.edits.push((value, REMOVED.to_owned()));
            } else {
                self.visit(shape, value, None)?;
            }
        }

        match object.others {
            Some(Shape::Map(item)) => {
                for (_, value) in &left {
                    self.visit(item, *value, None)?;
                }
            }
            Some(shape) => self.visit(shape, at, Some(&left))?,
            None => {
                let counts = |value: usize| self.tokens.raw(value) != b"null";
                self.reading.ignored += left.iter().filter(|(_, value)| counts(*value)).count();
            }
        }
        Some(())
    }

    /// Assigns the members of an object to its fields, and respells keys in another letter case.
    fn assign<'e>(
        &mut self,
        object: &Object<'_>,
        entries: Vec<Entry<'e>>,
    ) -> Option<Assignment<'e>> {
        // A key in another letter case belongs to a flattened map.
        let is_case_sensitive = matches!(object.others, Some(Shape::Map(_) | Shape::Any));
        let mut values = vec![None; object.fields.len()];
        let mut left = Vec::new();
        for (key, value) in entries {
            // The token before a value is its key.
            self.spend(value - 1)?;
            let mut field = object.position(&key);
            if field.is_none() && !is_case_sensitive {
                field = self.respell_key(&object.fields, &key, value);
            }
            let Some(field) = field else {
                left.push((key, value));
                continue;
            };

            if values[field].is_some() {
                self.refuse(value, "another key names the same field; send it once");
            }
            values[field] = Some(value);
        }
        Some(Assignment { values, left })
    }

    /// Replaces the `key` of the token `value` with the name of the field that has it in another
    /// letter case. Returns the index of that field, or `None` if there is none.
    fn respell_key(&mut self, fields: &[Field<'_>], key: &[u8], value: usize) -> Option<usize> {
        let mut alike = fields.iter().enumerate().filter(|(_, (names, _))| has_name(names, key));
        let (index, (names, _)) = alike.next()?;
        if alike.next().is_some() {
            self.refuse(value, "several fields have this name; use the letter case of one");
        }
        self.reading.edits.push((value - 1, quoted(names[0])));
        Some(index)
    }

    /// Whether the value `at` of a field is removed, as if it hadn't been sent. That applies to a
    /// `null` or a blank string that the field can't hold, unless the field is required.
    fn counts_as_omitted(&self, shape: &Shape, at: usize) -> bool {
        if is_required(shape) {
            return false;
        }
        let raw = self.tokens.raw(at);
        if raw == b"null" {
            // `null` empties a list or a map even if that has another default.
            let is_emptied = empty(shape).is_some();
            return !is_emptied && !accepts(self.tokens, shape, at);
        }
        is_blank(shape, raw) && !matches!(shape, Shape::Optional(_))
    }

    /// Takes the reading that ignores the fewest members, and of those one that changes nothing.
    /// A number that is invalid for one variant doesn't become a text for another.
    fn untagged(
        &mut self,
        variants: &[&'static Shape],
        at: usize,
        left: Option<&[Entry<'_>]>,
    ) -> Option<()> {
        let outer = mem::take(&mut self.reading);
        let mut fitting: Vec<Reading> = Vec::new();
        let mut misfits = Vec::new();
        for shape in variants {
            self.reading.is_trial = true;
            self.visit(shape, at, left)?;
            let mut trial = mem::take(&mut self.reading);
            misfits.extend(trial.misfit);
            if trial.is_unfit {
                continue;
            }
            // The edits of two readings are compared below.
            trial.edits.sort_unstable();
            let is_best = trial.rank() == Rank::BEST;
            fitting.push(trial);
            if is_best {
                break;
            }
        }
        self.reading = outer;

        let quotes_misfit = |(at, json): &Edit| json.starts_with('"') && misfits.contains(at);
        fitting.retain(|reading| !reading.edits.iter().any(quotes_misfit));
        fitting.sort_by_key(Reading::rank);
        let [best, others @ ..] = &mut fitting[..] else {
            self.reading.is_unfit = true;
            self.reading.misfit = self.reading.misfit.or(misfits.pop());
            return Some(());
        };

        if others.iter().any(|other| other.rank() == best.rank() && other.edits != best.edits) {
            self.refuse(at, "several variants could be meant; use the names and types of one");
        }
        if self.reading.ambiguity.is_none() {
            self.reading.ambiguity = best.ambiguity.take();
        }
        self.reading.ignored += best.ignored;
        self.reading.edits.append(&mut best.edits);
        Some(())
    }
}

fn is_required(shape: &Shape) -> bool {
    matches!(shape, Shape::Required(_))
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
