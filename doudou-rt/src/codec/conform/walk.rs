//! Compares JSON with a shape. The walk follows serde's derived code and stops no later than the
//! work limit's estimate does, so that limit bounds it too.

use super::fault::{Fault, Mismatch};
use super::tokens::{Edit, Tokens};
use crate::body::shape::{Member, Shape, find_member};
use crate::codec::decimal;
use crate::codec::strict::exact_integer;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::str::FromStr;

/// Maximum length of a number with bounds, in bytes. The work limit counts a number as one step.
pub(super) const LONGEST_NUMBER: usize = 256;

/// The replacement of a decimal that can't be kept. It isn't a mismatch at once, because serde would
/// still choose its variant.
const ROUNDED: &str = "";

/// The result of checking a document that matches its shape.
pub(super) struct Checked {
    /// The replacements of the numbers that serde would misread.
    pub(super) edits: Vec<Edit>,
    /// Whether serde may ignore a key.
    pub(super) may_ignore: bool,
}

/// Checks a whole document.
pub(super) fn check(tokens: &Tokens<'_>, shape: &Shape) -> Result<Checked, Mismatch> {
    let mut walk = Walk::new(tokens, None);
    walk.visit(shape, Value::at(0))?;
    Ok(Checked { edits: unless_rounded(walk.numbers)?, may_ignore: walk.may_ignore })
}

/// Returns the replacements of the numbers that serde would misread, or none if the document doesn't
/// match its shape.
pub(super) fn exact_numbers(tokens: &Tokens<'_>, shape: &Shape) -> Result<Vec<Edit>, Mismatch> {
    let mut walk = Walk::new(tokens, None);
    match walk.visit(shape, Value::at(0)) {
        Ok(()) => unless_rounded(walk.numbers),
        Err(_) => Ok(Vec::new()),
    }
}

/// Fails if one of the replacements is [`ROUNDED`].
fn unless_rounded(numbers: Vec<Edit>) -> Result<Vec<Edit>, Mismatch> {
    let Some(&(at, _)) = numbers.iter().find(|(_, text)| text == ROUNDED) else {
        return Ok(numbers);
    };
    let fault = Fault::Expected("a string with no more digits than the decimal holds");
    Err(Mismatch { at, fault })
}

/// Whether one value matches a shape.
pub(super) fn accepts(tokens: &Tokens<'_>, shape: &Shape, at: usize) -> bool {
    Walk::new(tokens, None).visit(shape, Value::at(at)).is_ok()
}

/// Receives each shape and the token of its value, in the order in which serde reads them.
type Observer<'t> = &'t mut dyn FnMut(&Shape, usize);

pub(super) fn observe<'t>(tokens: &'t Tokens<'t>, shape: &Shape, observer: Observer<'t>) {
    let _ = Walk::new(tokens, Some(observer)).visit(shape, Value::at(0));
}

/// A JSON value, without the keys that enclosing types have taken from it.
#[derive(Clone, Copy)]
struct Value<'v> {
    at: usize,
    is_taken: &'v dyn Fn(&[u8]) -> bool,
}

impl Value<'_> {
    fn at(at: usize) -> Self {
        Self { at, is_taken: &|_| false }
    }

    fn mismatch(self, fault: Fault) -> Mismatch {
        Mismatch { at: self.at, fault }
    }

    fn require(self, holds: bool, fault: Fault) -> Outcome {
        if holds { Ok(()) } else { Err(self.mismatch(fault)) }
    }
}

type Outcome = Result<(), Mismatch>;

struct Walk<'t> {
    tokens: &'t Tokens<'t>,
    /// The replacements of the numbers that serde would misread.
    numbers: Vec<Edit>,
    observer: Option<Observer<'t>>,
    /// The tokens that were read as floats or decimals, while variants are compared.
    floats: Option<Vec<usize>>,
    /// Number of members that fields and maps have taken.
    taken: usize,
    /// Whether serde may ignore a key.
    may_ignore: bool,
}

/// The state of a [`Walk`] before an untagged enum. The trial of each variant starts from it.
#[derive(Clone, Copy)]
struct Checkpoint {
    numbers_len: usize,
    floats_len: usize,
    taken: usize,
}

impl<'t> Walk<'t> {
    fn new(tokens: &'t Tokens<'t>, observer: Option<Observer<'t>>) -> Self {
        Self { tokens, numbers: Vec::new(), observer, floats: None, taken: 0, may_ignore: false }
    }

    fn visit(&mut self, shape: &Shape, value: Value<'_>) -> Outcome {
        if let Some(observer) = &mut self.observer {
            observer(shape, value.at);
        }
        let tokens = self.tokens;
        let first = tokens.raw(value.at)[0];
        if let Some(floats) = &mut self.floats
            && matches!(shape, Shape::Float | Shape::Double | Shape::Decimal(_))
        {
            floats.push(value.at);
        }
        let expect = |holds, what| value.require(holds, Fault::Expected(what));
        match *shape {
            Shape::Any | Shape::Scalar => Ok(()),
            Shape::Optional(_) if first == b'n' => Ok(()),
            Shape::NotNull(_) if first == b'n' => expect(false, "a value or no such field"),
            Shape::Optional(inner)
            | Shape::NotNull(inner)
            | Shape::Required(inner)
            | Shape::Newtype(inner)
            | Shape::ObjectOnly(inner) => self.visit(inner, value),
            Shape::Unit => expect(first == b'n', "`null`"),
            Shape::Bool => expect(matches!(first, b't' | b'f'), "`true` or `false`"),
            Shape::Text | Shape::Formatted | Shape::Time(_) => expect(first == b'"', "a string"),
            Shape::Decimal(is_big) => self.decimal(value, is_big),
            Shape::Double | Shape::WideInteger => {
                expect(matches!(first, b'-' | b'0'..=b'9'), "a number")
            }
            Shape::Float => {
                let is_finite = self.number(value.at).is_some_and(f32::is_finite);
                expect(is_finite, "a number that fits 32 bits")
            }
            Shape::Integer(min, max) => {
                let fits = |integer| (i128::from(min)..=i128::from(max)).contains(&integer);
                value.require(self.integer(value.at).is_some_and(fits), Fault::Range(min, max))
            }
            Shape::Numbers(numbers) => {
                let is_known =
                    self.integer(value.at).is_some_and(|integer| numbers.contains(&integer));
                value.require(is_known, Fault::Number(numbers))
            }
            Shape::List(item) => {
                expect(first == b'[', "an array")?;
                tokens.children(value.at).try_for_each(|at| self.visit(item, Value::at(at)))
            }
            Shape::Tuple(items) => {
                expect(first == b'[', "an array")?;
                let length = items.len();
                value
                    .require(tokens.children(value.at).count() == length, Fault::Length(length))?;
                let mut pairs = items.iter().zip(tokens.children(value.at));
                pairs.try_for_each(|(item, at)| self.visit(item, Value::at(at)))
            }
            Shape::Length(length, list) => {
                self.visit(list, value)?;
                value.require(tokens.children(value.at).count() == length, Fault::Length(length))
            }
            Shape::Untagged(variants) => self.untagged(variants, value),
            Shape::External(variants) => self.external(variants, value),
            // All remaining shapes are objects.
            _ if first != b'{' => expect(false, "an object"),
            Shape::Map(item) => self.entries(value).try_for_each(|(_, at)| {
                self.taken += 1;
                self.visit(item, Value::at(at))
            }),
            Shape::Closed(inner) => {
                self.visit(inner, value)?;
                match self.entries(value).find(|(key, _)| !takes(inner, key)) {
                    Some((_, at)) => Err(Mismatch { at, fault: Fault::UnknownField }),
                    None => Ok(()),
                }
            }
            Shape::Struct(fields, flattened) => {
                let has_other_keys = self.fields(fields, value)?;
                self.may_ignore |= has_other_keys && flattened.is_empty();
                self.flattened(flattened, value, shape)
            }
            Shape::Internal(tag, variants) => self.internal(tag, variants, value),
            Shape::Adjacent(tag, content, variants) => {
                let variant = self.variant(tag, variants, value)?;
                match self.field(content, value) {
                    Ok(content) => self.visit(variant, content),
                    Err(missing) if matches!(variant, Shape::Required(_)) => Err(missing),
                    Err(_) => Ok(()),
                }
            }
        }
    }

    fn number<N: FromStr>(&self, at: usize) -> Option<N> {
        let raw = self.tokens.raw(at);
        if raw.len() > LONGEST_NUMBER {
            return None;
        }
        str::from_utf8(raw).ok()?.parse().ok()
    }

    /// Reads an integer, and records it if serde would see a float, as in `1.0` and `-0`.
    fn integer(&mut self, at: usize) -> Option<i128> {
        if let Some(integer) = self.number::<i128>(at)
            && self.tokens.raw(at) != b"-0"
        {
            return Some(integer);
        }
        let integer = exact_integer(self.number(at)?)?;
        self.numbers.push((at, integer.to_string()));
        Some(integer.into())
    }

    /// Records a decimal that would be rounded: as a string if that keeps it, or else as [`ROUNDED`].
    fn decimal(&mut self, value: Value<'_>, is_big: bool) -> Outcome {
        let raw = self.tokens.raw(value.at);
        let is_string = raw[0] == b'"';
        let may_pass_as_float = !is_big && raw.len() <= f64::DIGITS as usize;
        if decimal::is_short(raw) && (is_string || may_pass_as_float) {
            return Ok(());
        }
        let is_number = matches!(raw[0], b'-' | b'0'..=b'9');
        if is_number && raw.len() > LONGEST_NUMBER {
            self.numbers.push((value.at, ROUNDED.to_owned()));
            return Ok(());
        }

        let text = self.tokens.text(value.at).unwrap_or(raw.into());
        let text = String::from_utf8_lossy(&text);
        let is_numeric = text.bytes().all(|byte| b"0123456789+-._eE".contains(&byte));
        // The digits of a `Decimal` are stored in 96 bits.
        let overflows =
            !is_big && text.parse().is_ok_and(|float: f64| float.abs() > 2_f64.powi(96));
        value.require(is_numeric && !overflows, Fault::Expected("a decimal"))?;

        if decimal::check(&text, is_big).is_err() {
            self.numbers.push((value.at, ROUNDED.to_owned()));
        } else if is_number && !is_read_exactly(&text, is_big) {
            let number = decimal::trimmed(&text);
            self.numbers.push((value.at, format!("\"{number}\"")));
        }
        Ok(())
    }

    /// Lists the members of an object that no enclosing type has taken.
    fn entries<'v>(
        &self,
        object: Value<'v>,
    ) -> impl Iterator<Item = (Cow<'t, [u8]>, usize)> + use<'t, 'v> {
        self.tokens.entries(object.at).filter(move |(key, _)| !(object.is_taken)(key))
    }

    fn field(&self, name: &'static str, object: Value<'_>) -> Result<Value<'static>, Mismatch> {
        let entry = self.entries(object).find(|(key, _)| **key == *name.as_bytes());
        entry.map(|(_, at)| Value::at(at)).ok_or(object.mismatch(Fault::Missing(name)))
    }

    /// Checks the named fields of an object, and returns whether it has other keys.
    fn fields(&mut self, fields: &'static [Member], object: Value<'_>) -> Result<bool, Mismatch> {
        let is_required = |shape: &Shape| matches!(shape, Shape::Required(_));
        let mut required_present = 0;
        let mut has_others = false;
        for (key, at) in self.entries(object) {
            let Some(shape) = find_member(fields, &key) else {
                has_others = true;
                continue;
            };
            self.taken += 1;
            required_present += usize::from(is_required(shape));
            self.visit(shape, Value::at(at))?;
        }
        // A repeated key may hide a missing one, but serde rejects the repetition.
        let required = fields.iter().filter(|(_, shape)| is_required(shape));
        if required_present < required.clone().count() {
            for (names, _) in required {
                let is_there = names.iter().any(|name| self.field(name, object).is_ok());
                object.require(is_there, Fault::Missing(names[0]))?;
            }
        }
        Ok(has_others)
    }

    /// Checks flattened fields against the keys that `previous` has left.
    fn flattened(&mut self, shapes: &[&Shape], object: Value<'_>, previous: &Shape) -> Outcome {
        let [shape, later @ ..] = shapes else { return Ok(()) };
        let is_taken = |key: &[u8]| takes(previous, key) || (object.is_taken)(key);
        let rest = Value { at: object.at, is_taken: &is_taken };
        let recorded = self.numbers.len();
        match (self.visit(shape, rest), shape) {
            // serde reads a flattened `Option` that doesn't match as `None`.
            (Err(_), Shape::Optional(_)) => self.numbers.truncate(recorded),
            (outcome, _) => outcome?,
        }

        let current = match *shape {
            Shape::Optional(inner) => *inner,
            other => other,
        };
        // A struct with flattened fields of its own reads keys without taking them.
        let leaves_keys = matches!(current, Shape::Struct(_, [_, ..]));
        let previous = if leaves_keys { &Shape::Any } else { current };
        self.flattened(later, rest, previous)
    }

    /// Returns the variant that the field `tag` names.
    fn variant(
        &self,
        tag: &'static str,
        variants: &'static [Member],
        object: Value<'_>,
    ) -> Result<&'static Shape, Mismatch> {
        let tag = self.field(tag, object)?;
        let variant = self.tokens.text(tag.at).and_then(|name| find_member(variants, &name));
        variant.ok_or(tag.mismatch(Fault::Variant(variants)))
    }

    fn internal(
        &mut self,
        tag: &'static str,
        variants: &'static [Member],
        object: Value<'_>,
    ) -> Outcome {
        let is_taken = |key: &[u8]| key == tag.as_bytes() || (object.is_taken)(key);
        match self.variant(tag, variants, object)? {
            Shape::Unit => Ok(()),
            shape => self.visit(shape, Value { at: object.at, is_taken: &is_taken }),
        }
    }

    /// Checks an externally tagged enum: a string for a unit variant, otherwise an object with one
    /// member.
    fn external(&mut self, variants: &'static [Member], value: Value<'_>) -> Outcome {
        let unknown = || value.mismatch(Fault::Variant(variants));
        if let Some(name) = self.tokens.text(value.at) {
            let is_unit = matches!(find_member(variants, &name).ok_or_else(unknown)?, Shape::Unit);
            return value.require(is_unit, Fault::Expected("an object, as the variant has values"));
        }
        value.require(self.tokens.raw(value.at) == b"{", Fault::Variant(variants))?;
        let mut entries = self.entries(value);
        let (Some((name, at)), None) = (entries.next(), entries.next()) else {
            return Err(value.mismatch(Fault::Expected("exactly one variant")));
        };
        match find_member(variants, &name).ok_or_else(unknown)? {
            Shape::Unit => Err(value.mismatch(Fault::Expected("the variant's name as a string"))),
            shape => self.visit(shape, Value::at(at)),
        }
    }

    /// Takes the first variant that matches, so that `1.0` selects the same one as `1`. For the
    /// exception, see [`choose_integer_or_float`](Self::choose_integer_or_float).
    fn untagged(&mut self, variants: &[&Shape], value: Value<'_>) -> Outcome {
        let start = Checkpoint {
            numbers_len: self.numbers.len(),
            floats_len: self.floats.as_ref().map_or(0, Vec::len),
            taken: self.taken,
        };
        let Some(first) = variants.iter().position(|shape| self.try_variant(shape, value, start))
        else {
            let fault = Fault::Expected("a value that matches one of the variants");
            return Err(value.mismatch(fault));
        };

        let respelled = self.numbers.split_off(start.numbers_len);
        // A replacement that is no integer belongs to a decimal. As a string, that could select
        // another variant.
        if let Some((at, _)) = respelled.iter().find(|(_, text)| text.parse::<i64>().is_err()) {
            self.numbers.push((*at, ROUNDED.to_owned()));
        } else if !respelled.is_empty() {
            self.choose_integer_or_float(respelled, &variants[first + 1..], value, start);
        }
        Ok(())
    }

    /// Returns to `start`, and checks whether a value matches the variant `shape`.
    fn try_variant(&mut self, shape: &Shape, value: Value<'_>, start: Checkpoint) -> bool {
        self.numbers.truncate(start.numbers_len);
        if let Some(floats) = &mut self.floats {
            floats.truncate(start.floats_len);
        }
        self.taken = start.taken;
        self.visit(shape, value).is_ok()
    }

    /// Chooses between the variant that has just matched, for which numbers such as `1.0` must be
    /// `respelled`, and the first of the `later` variants that takes them as they are written.
    ///
    /// The later variant wins if it declares a float for each of these numbers and loses no member.
    fn choose_integer_or_float(
        &mut self,
        respelled: Vec<Edit>,
        later: &[&Shape],
        value: Value<'_>,
        start: Checkpoint,
    ) {
        // Put the results of the first variant aside, and start to record floats.
        let was_recording_floats = self.floats.is_some();
        let floats_of_first = self.floats.get_or_insert_default().split_off(start.floats_len);
        let taken_by_first = self.taken;

        // Only the first such variant counts, because serde would select it.
        let is_taken_as_written = later.iter().any(|shape| {
            self.try_variant(shape, value, start) && self.numbers.len() == start.numbers_len
        });
        let loses_no_member = self.taken >= taken_by_first;
        let later_wins =
            is_taken_as_written && loses_no_member && self.are_floats(&respelled, start);

        if !later_wins {
            self.numbers.splice(start.numbers_len.., respelled);
            self.floats.get_or_insert_default().splice(start.floats_len.., floats_of_first);
            self.taken = taken_by_first;
        }
        if !was_recording_floats {
            self.floats = None;
        }
    }

    /// Whether all of `numbers` have been read as floats or decimals since `start`.
    fn are_floats(&self, numbers: &[Edit], start: Checkpoint) -> bool {
        // A set keeps the work linear.
        let floats: BTreeSet<_> =
            self.floats.iter().flat_map(|floats| &floats[start.floats_len..]).collect();
        numbers.iter().all(|(at, _)| floats.contains(at))
    }
}

/// Whether a JSON number reaches its decimal unchanged, although serde buffers it as an integer or
/// an `f64`.
fn is_read_exactly(number: &str, is_big: bool) -> bool {
    if number.parse::<i64>().is_ok() {
        return true;
    }
    if is_big {
        return false;
    }
    let Ok(float) = number.parse::<f64>() else { return false };
    significant_digits(&format!("{float:e}")) == significant_digits(decimal::trimmed(number))
}

/// Returns the digits of a number without its exponent and its outer zeros: `12` for `-0.120e5`.
fn significant_digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    mantissa.replace(['.', '-'], "").trim_matches('0').to_owned()
}

/// Whether a key is one of a shape's named fields.
fn takes(shape: &Shape, key: &[u8]) -> bool {
    match shape {
        Shape::Struct(fields, _) => find_member(fields, key).is_some(),
        Shape::Adjacent(tag, content, _) => key == tag.as_bytes() || key == content.as_bytes(),
        _ => false,
    }
}
