//! Rewrites the JSON for a `#[lenient]` service to the spelling that its types read.
//!
//! The result is decoded as in any other service, so a value that can't be rewritten is left for the
//! decoder to report. A deserializer can't do this work, because it doesn't reach into serde's buffers.

use std::borrow::Cow;
use std::{mem, ptr, slice};

use super::fault::{Fault, Mismatch};
use super::tokens::{REMOVED, Tokens};
use super::walk::{LONGEST_NUMBER, accepts};
use crate::body::shape::cost::{MAX_DEPTH, TEXT_PER_STEP, steps_for};
use crate::body::shape::{Member, Shape, find_member};

/// The key of an object's member, and the token of its value.
type Entry<'t> = (Cow<'t, [u8]>, usize);

/// Returns the tokens to replace in a text of `size` bytes. Fails if it is ambiguous or too costly.
pub(super) fn edits(
    tokens: &Tokens<'_>,
    shape: &'static Shape,
    size: usize,
) -> Result<Vec<(usize, String)>, Mismatch> {
    let steps = steps_for(size as u64);
    let mut walk = Walk { tokens, steps, depth: 0, reading: Reading::default() };
    walk.visit(shape, 0, None).ok_or(Mismatch { at: 0, fault: Fault::TooCostly })?;
    walk.reading.ambiguity.map_or(Ok(walk.reading.edits), Err)
}

/// The result of reading the document, or of trying one variant of an untagged enum.
#[derive(Default)]
struct Reading {
    edits: Vec<(usize, String)>,
    ambiguity: Option<Mismatch>,
    /// Number of members that no field takes.
    ignored: usize,
    is_trial: bool,
    /// Whether the variant can't match. Only a trial uses it.
    is_unfit: bool,
}

struct Walk<'t> {
    tokens: &'t Tokens<'t>,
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
        self.reading.is_unfit |= self.reading.is_trial && !accepts(self.tokens, shape, at);
    }

    fn object(&mut self, shape: &'static Shape, at: usize, entries: Vec<Entry<'_>>) -> Option<()> {
        let Object { fields, others, is_closed, is_unfit } =
            Object::of(shape, self.tokens, &entries);
        let mut values = vec![None; fields.len()];
        let mut left = Vec::new();
        for (key, value) in entries {
            self.spend(value - 1)?;
            let mut index = fields
                .iter()
                .position(|(names, _)| names.iter().any(|name| name.as_bytes() == &*key));
            if index.is_none() {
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
        for ((_, shape), value) in fields.into_iter().zip(values) {
            let Some(value) = value else { continue };
            let is_null = self.tokens.raw(value) == b"null";
            if is_null && !is_required(shape) && !accepts(self.tokens, shape, value) {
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
            None => self.reading.ignored += left.len(),
        }
        Some(())
    }

    /// Takes the reading that ignores the fewest members, and of those one that changes nothing.
    fn untagged(
        &mut self,
        variants: &[&'static Shape],
        at: usize,
        left: Option<&[Entry<'_>]>,
    ) -> Option<()> {
        let outer = mem::take(&mut self.reading);
        let mut fitting: Vec<Reading> = Vec::new();
        let rank = |reading: &Reading| (reading.ignored, !reading.edits.is_empty());
        for shape in variants {
            self.reading.is_trial = true;
            self.visit(shape, at, left)?;
            self.reading.edits.sort_unstable();
            fitting.extend(Some(mem::take(&mut self.reading)).filter(|reading| !reading.is_unfit));
            if fitting.last().map(rank) == Some((0, false)) {
                break;
            }
        }
        self.reading = outer;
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

/// The keys that an object may have: fields, flattened fields, tags, and the fields of tagged variants.
#[derive(Default)]
struct Object {
    fields: Vec<Member>,
    /// The type that takes all other keys.
    others: Option<&'static Shape>,
    is_closed: bool,
    is_unfit: bool,
}

impl Object {
    fn of(shape: &'static Shape, tokens: &Tokens<'_>, entries: &[Entry<'_>]) -> Self {
        let mut object = Self::default();
        let mut pending = vec![shape];
        let mut seen: Vec<&Shape> = Vec::new();
        while let Some(shape) = pending.pop() {
            match shape {
                _ if seen.iter().any(|other| ptr::eq(*other, shape)) => continue,
                Shape::Optional(inner)
                | Shape::Newtype(inner)
                | Shape::ObjectOnly(inner)
                | Shape::Closed(inner)
                | Shape::Required(inner)
                | Shape::NotNull(inner) => {
                    object.is_closed |= matches!(shape, Shape::Closed(_));
                    pending.push(inner);
                }
                Shape::Struct(fields, flattened) => {
                    object.fields.extend_from_slice(fields);
                    pending.extend_from_slice(flattened);
                }
                Shape::External(variants) => object.fields.extend_from_slice(variants),
                Shape::Internal(tag, variants) | Shape::Adjacent(tag, _, variants) => {
                    let names = slice::from_ref(tag);
                    let exact = entries.iter().find(|(key, _)| **key == *tag.as_bytes());
                    let sent =
                        exact.or_else(|| entries.iter().find(|(key, _)| has_name(names, key)));
                    let variant =
                        sent.and_then(|(_, at)| find_member(variants, &tokens.text(*at)?));
                    object.is_unfit |= variant.is_none();
                    object.fields.push((names, &Shape::Any));
                    if let Shape::Adjacent(_, content, _) = shape {
                        object
                            .fields
                            .extend(variant.map(|shape| (slice::from_ref(content), shape)));
                    } else {
                        pending.extend(variant.filter(|shape| !matches!(shape, Shape::Unit)));
                    }
                }
                Shape::Map(_) | Shape::Any | Shape::Untagged(_) => object.others = Some(shape),
                _ => object.is_unfit = true,
            }
            seen.extend((!pending.is_empty()).then_some(shape));
        }
        object
    }
}

/// Whether a key is one of the names in any letter case.
fn has_name(names: &[&str], key: &[u8]) -> bool {
    fn lower(text: &str) -> impl Iterator<Item = char> {
        text.chars().flat_map(char::to_lowercase)
    }
    str::from_utf8(key).is_ok_and(|key| names.iter().any(|name| lower(name).eq(lower(key))))
}

/// Returns the JSON of an empty list or map, if the shape is one.
fn empty(shape: &Shape) -> Option<&'static str> {
    let shape = match shape.unrestricted() {
        Shape::Newtype(inner) => inner.unrestricted(),
        shape => shape,
    };
    match shape {
        Shape::List(_) => Some("[]"),
        Shape::Map(_) => Some("{}"),
        _ => None,
    }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Returns the JSON of a scalar that was sent as another type, if that keeps its value.
fn converted(shape: &Shape, tokens: &Tokens<'_>, at: usize) -> Option<String> {
    let raw = Some(tokens.raw(at)).filter(|raw| raw.len() <= LONGEST_NUMBER)?;
    match (shape, raw) {
        (Shape::Text, [b'-' | b'0'..=b'9' | b't' | b'f', ..]) => {
            str::from_utf8(raw).ok().map(quoted)
        }
        (Shape::Bool, b"1" | br#""true""# | br#""True""# | br#""TRUE""#) => Some("true".into()),
        (Shape::Bool, b"0" | br#""false""# | br#""False""# | br#""FALSE""#) => Some("false".into()),
        (Shape::Integer(..) | Shape::Numbers(_) | Shape::WideInteger, _) => {
            let text = tokens.text(at)?;
            let text = str::from_utf8(&text).ok()?.trim_ascii();
            let signed = text.parse().map(|number: i128| number.to_string());
            signed.or_else(|_| text.parse().map(|number: u128| number.to_string())).ok()
        }
        (Shape::Float | Shape::Double, _) => {
            let text = tokens.text(at)?;
            let text = str::from_utf8(&text).ok()?.trim_ascii();
            // The digits stay as they are, unless JSON forbids their spelling, such as `.5`.
            let float = serde_json::Number::from_f64(text.parse().ok()?)?;
            Some(
                text.parse::<serde_json::Number>()
                    .map_or_else(|_| float.to_string(), |_| text.to_owned()),
            )
        }
        _ => None,
    }
}
