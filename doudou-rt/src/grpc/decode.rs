//! Decodes a protobuf message lazily, one nesting level at a time, into the values that the
//! equivalent JSON would have.
//!
//! Fields may appear in any order and more than once: the last value of a scalar wins, repeated
//! fields are concatenated, and messages are merged (protobuf.dev/programming-guides/encoding). So
//! a first pass finds where each field occurs, without copying it or collecting its items.

use std::borrow::Cow;
use std::cell::Cell;
use std::collections::VecDeque;
use std::{iter, ptr};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use prost::Message as _;
use prost_reflect::prost_types::{Duration, Timestamp};
use serde_json::value::RawValue;

use super::encode::{MAX_DEPTH, check_range, enum_bits};
use super::error::{Error, Result, Step};
use super::wire::{WireType, decode_key, decode_varint, skip_field, take};
use super::{DURATION, Enum, Field, Form, Kind, Label, Message};
use crate::codec::passed::{TOO_MANY, allowance};

/// The remaining size and memory limits for decoding one message.
///
/// Limiting the message's size isn't enough: two bytes of protobuf can decode to a large struct of
/// default values.
pub(super) struct Budget {
    /// The remaining bytes of the body size limit, charged for the keys and separators that the
    /// equivalent JSON would have.
    json: Cell<u64>,
    /// The remaining bytes of memory that the items of decoded lists may occupy.
    memory: Cell<u64>,
}

impl Budget {
    /// Creates the budget for decoding `message`, whose equivalent JSON may have at most `limit`
    /// bytes.
    pub(super) fn new(message: &[u8], limit: u64) -> Self {
        Self { json: Cell::new(limit), memory: Cell::new(allowance(message.len(), limit)) }
    }

    pub(super) fn share(&self) -> BudgetShare<'_> {
        BudgetShare { budget: self, depth: MAX_DEPTH }
    }

    pub(super) fn allocate(&self, bytes: usize) -> Result<()> {
        let left = self.memory.get().checked_sub(bytes as u64);
        self.memory.set(left.ok_or_else(|| Error::new(TOO_MANY).with_status(413))?);
        Ok(())
    }
}

/// The limits for decoding one value: a reference to the whole message's [`Budget`], and the
/// remaining nesting depth.
#[derive(Clone, Copy)]
pub(super) struct BudgetShare<'a> {
    budget: &'a Budget,
    depth: u8,
}

impl BudgetShare<'_> {
    fn spend(self, bytes: usize) -> Result<()> {
        let json = &self.budget.json;
        json.set(json.get().checked_sub(bytes as u64).ok_or_else(Error::too_large)?);
        Ok(())
    }

    fn deeper(self) -> Result<Self> {
        let depth = self.depth.checked_sub(1);
        Ok(Self { depth: depth.ok_or_else(|| Error::new("recursion limit exceeded"))?, ..self })
    }
}

/// The occurrences ("pieces") of one field in an encoded message. Each is the value's bytes,
/// without the key and the length prefix.
#[derive(Default, Clone)]
pub(super) struct Pieces<'a> {
    /// The data needed to find all occurrences. It is `None` unless the field occurs more than
    /// once.
    repeats: Option<Box<Repeats<'a>>>,
    pub(super) last: Option<&'a [u8]>,
    is_null: bool,
}

/// An iterator over the occurrences of a field that occurs several times. It stores the first one,
/// and finds the others by scanning the rest of the message again.
#[derive(Clone)]
struct Repeats<'a> {
    number: u32,
    first: Option<&'a [u8]>,
    /// The part of the message that remains to be scanned. It initially starts at the key of the
    /// field's second occurrence.
    run: &'a [u8],
    /// Further ranges to scan after `run`. They exist if the enclosing message was itself sent in
    /// several pieces, which protobuf merges.
    later: VecDeque<&'a [u8]>,
}

impl<'a> Repeats<'a> {
    fn next(&mut self) -> Option<&'a [u8]> {
        if self.first.is_some() {
            return self.first.take();
        }
        loop {
            if self.run.is_empty() {
                self.run = self.later.pop_front()?;
            }
            // Errors can't occur here, because `split` has already validated these bytes.
            let (number, wire_type) = decode_key(&mut self.run).ok()?;
            if number == self.number {
                return take(wire_type, &mut self.run).ok();
            }
            skip_field(wire_type, number, &mut self.run).ok()?;
        }
    }
}

impl<'a> Pieces<'a> {
    pub(super) fn one(piece: &'a [u8]) -> Self {
        Self { last: Some(piece), ..Self::default() }
    }

    /// Records that the field occurs again. `earlier` is its previous occurrence, and `run` is the
    /// rest of the input, starting at the key of the new one.
    fn repeat(
        &mut self,
        number: u32,
        earlier: &'a [u8],
        run: &'a [u8],
        share: BudgetShare<'_>,
    ) -> Result<()> {
        let repeats = self.repeats.get_or_insert_with(|| {
            Box::new(Repeats { number, first: Some(earlier), run, later: VecDeque::new() })
        });
        // Each run extends to the end of a piece of the enclosing message. So if the last run ends
        // where this one does, it already contains the new occurrence.
        let last_run = repeats.later.back().unwrap_or(&repeats.run);
        let is_in_last_run = last_run.as_ptr_range().end == run.as_ptr_range().end;
        if !is_in_last_run {
            // Charge twice the entry's size, because a `VecDeque` doubles its capacity when it
            // grows.
            share.budget.allocate(2 * size_of::<&[u8]>())?;
            repeats.later.push_back(run);
        }
        Ok(())
    }

    fn all(mut self) -> impl Iterator<Item = &'a [u8]> {
        iter::from_fn(move || match &mut self.repeats {
            Some(repeats) => repeats.next(),
            None => self.last.take(),
        })
    }
}

/// A decoded value, in JSON's data model. The children of a list or an object are decoded lazily,
/// during iteration.
pub(super) enum Value<'a> {
    Null,
    Bool(bool),
    Signed(i64),
    Unsigned(u64),
    Digits(&'a str),
    Float(f32),
    Double(f64),
    Text(Cow<'a, str>),
    Json(&'a RawValue),
    List(Children<'a>, &'a Budget),
    Object(Children<'a>),
}

pub(super) type Children<'a> = Box<dyn Iterator<Item = Result<Child<'a>>> + 'a>;

/// An entry of a decoded object, or an item of a decoded list. For a list item, `key` is `Null`.
pub(super) struct Child<'a> {
    pub(super) step: Step,
    pub(super) key: Value<'a>,
    pub(super) value: Value<'a>,
}

impl<'a> Child<'a> {
    fn named(field: &Field, key: &'static str, value: Value<'a>) -> Self {
        Self { step: Step::Field(field.name), key: Value::Text(key.into()), value }
    }
}

/// Scans an encoded message once, and returns the occurrences of each declared field. Unknown
/// fields are skipped.
pub(super) fn split<'a>(
    message: &Message,
    pieces: Pieces<'a>,
    share: BudgetShare<'_>,
) -> Result<Vec<Pieces<'a>>> {
    let Message(_, fields) = message;
    let mut pieces_by_field: Vec<_> = fields.iter().map(|_| Pieces::default()).collect();
    let mut previous = 0;
    for mut input in pieces.all() {
        while !input.is_empty() {
            let run = input;
            let (number, wire_type) = decode_key(&mut input)?;
            let Some(index) = find_field(fields, number, previous) else {
                skip_field(wire_type, number, &mut input)?;
                continue;
            };

            let field = &fields[index];
            // A nullable field has a second number, which stands for `null`.
            let is_null = field.number != number;
            let expected = if is_null { WireType::Varint } else { field.kind.wire_type() };
            let may_be_packed =
                field.label == Label::Repeated && wire_type == WireType::LengthDelimited;
            if wire_type != expected && !may_be_packed {
                let reason = "it has another type; generate the client from the server's .proto";
                return Err(Error::new(reason).within(Step::Field(field.name)));
            }
            let piece = take(wire_type, &mut input)?;

            // If several members of a `oneof` are present, the last one wins, so discard the
            // earlier one.
            if matches!(field.label, Label::Variant | Label::UnitVariant) && index != previous {
                pieces_by_field[previous] = Pieces::default();
            }
            previous = index;

            let occurrences = &mut pieces_by_field[index];
            if is_null {
                *occurrences = Pieces::default();
            } else if let Some(earlier) = occurrences.last.replace(piece) {
                occurrences.repeat(number, earlier, run, share)?;
            }
            occurrences.is_null = is_null;
        }
    }
    Ok(pieces_by_field)
}

/// Returns the index of the field with this number. Fields usually come in order, so the search
/// begins at the index of the `previous` one, and wraps around.
#[inline]
fn find_field(fields: &[Field], number: u32, previous: usize) -> Option<usize> {
    (previous..fields.len()).chain(0..previous).find(|&index| fields[index].has_number(number))
}

/// Decodes a field from its occurrences. Returns `None` if the equivalent JSON would omit the
/// field's key.
pub(super) fn field<'a>(
    field: &'static Field,
    pieces: Pieces<'a>,
    share: BudgetShare<'a>,
) -> Result<Option<Value<'a>>> {
    if !field.is_read {
        return Ok(None);
    }
    let value = if matches!(field.label, Label::Repeated | Label::Map) {
        share.deeper().map(|share| collection(field, pieces, share))
    } else if pieces.last.is_some() || (field.label == Label::Plain && has_zero_value(field.kind)) {
        single(field.kind, pieces, share)
    } else if pieces.is_null || field.label == Label::OrNull {
        Ok(Value::Null)
    } else {
        return Ok(None);
    };
    value.map(Some).map_err(|error| error.within(Step::Field(field.name)))
}

/// Returns whether a type has a zero value, which an absent field can stand for.
fn has_zero_value(kind: Kind) -> bool {
    match kind {
        Kind::Message(_) | Kind::Timestamp | Kind::Json | Kind::Digits => false,
        Kind::Enum(names) => names.values.iter().any(|(number, _)| *number == 0),
        _ => true,
    }
}

/// Decodes a field like [`field`], but fails if it is missing.
pub(super) fn required<'a>(
    definition: &'static Field,
    pieces: Pieces<'a>,
    share: BudgetShare<'a>,
) -> Result<Value<'a>> {
    field(definition, pieces, share)?
        .ok_or_else(|| Error::new("it is missing").within(Step::Field(definition.name)))
}

/// Returns a repeated field as a list, or a map as an object.
fn collection<'a>(field: &'static Field, pieces: Pieces<'a>, share: BudgetShare<'a>) -> Value<'a> {
    let items = encoded_items(field.kind.wire_type(), pieces);
    let children = Box::new(items.enumerate().map(move |(index, item)| {
        let step = Step::Index(index);
        collection_child(field, step, item, share).map_err(|error| error.within(step))
    }));
    if field.label == Label::Map {
        Value::Object(children)
    } else {
        Value::List(children, share.budget)
    }
}

/// Returns the bytes of each item of a repeated field, or of each entry of a map.
fn encoded_items(wire_type: WireType, pieces: Pieces<'_>) -> impl Iterator<Item = Result<&[u8]>> {
    let mut runs = pieces.all();
    let mut run: &[u8] = &[];
    iter::from_fn(move || {
        if wire_type == WireType::LengthDelimited {
            return runs.next().map(Ok);
        }
        // Numeric items may be packed or sent one by one. A single item is read as a packed run of
        // length one, so this handles both.
        while run.is_empty() {
            run = runs.next()?;
        }
        Some(take(wire_type, &mut run))
    })
}

/// Decodes one item of a repeated field, or one entry of a map.
#[inline]
fn collection_child<'a>(
    field: &Field,
    step: Step,
    item: Result<&'a [u8]>,
    share: BudgetShare<'a>,
) -> Result<Child<'a>> {
    share.spend("0,".len())?;
    let item = Pieces::one(item?);
    let (Label::Map, Kind::Message(entry)) = (field.label, field.kind) else {
        return Ok(Child { step, key: Value::Null, value: single(field.kind, item, share)? });
    };

    // A map entry is a message with two fields: the key, and then the value.
    let mut pieces_by_field = split(entry, item, share)?;
    let value = single(entry.1[1].kind, pieces_by_field.remove(1), share)?;
    let key = single(entry.1[0].kind, pieces_by_field.remove(0), share)?;
    Ok(Child { step, key, value })
}

/// Decodes a value that is neither a repeated field nor a map. If the field doesn't occur in the
/// message, the result is its type's zero value.
fn single<'a>(kind: Kind, pieces: Pieces<'a>, share: BudgetShare<'a>) -> Result<Value<'a>> {
    let bytes = pieces.last.unwrap_or_default();
    let varint = || if bytes.is_empty() { Ok(0) } else { decode_varint(&mut { bytes }) };
    let text = || str::from_utf8(bytes).map_err(|_| Error::new("it isn't UTF-8"));
    let not_finite = || Error::new("the number must be finite");
    Ok(match kind {
        Kind::Bool => Value::Bool(varint()? != 0),
        // There is no range check here. serde rejects a number that doesn't fit the Rust type.
        Kind::Int32 | Kind::Int64 => Value::Signed(varint()?.cast_signed()),
        Kind::Uint32 | Kind::Uint64 => Value::Unsigned(varint()?),
        Kind::Float => match f32::from_le_bytes(bytes.try_into().unwrap_or_default()) {
            number if number.is_finite() => Value::Float(number),
            _ => return Err(not_finite()),
        },
        Kind::Double => match f64::from_le_bytes(bytes.try_into().unwrap_or_default()) {
            number if number.is_finite() => Value::Double(number),
            _ => return Err(not_finite()),
        },
        Kind::String => Value::Text(text()?.into()),
        Kind::Digits => integer(text()?),
        Kind::Json => Value::Json(
            serde_json::from_str(text()?)
                .map_err(|error| Error::new(format_args!("it isn't JSON text: {error}")))?,
        ),
        Kind::Base64 => Value::Text(BASE64_STANDARD.encode(bytes).into()),
        Kind::Octets => {
            let items = bytes.iter().enumerate().map(move |(index, byte)| {
                share.spend(1)?;
                let value = Value::Unsigned((*byte).into());
                Ok(Child { step: Step::Index(index), key: Value::Null, value })
            });
            Value::List(Box::new(items), share.budget)
        }
        Kind::Timestamp => {
            share.spend("2026-01-01T00:00:00Z".len())?;
            let mut time = Timestamp::default();
            pieces.all().try_for_each(|piece| time.merge(piece))?;
            Value::Text(check_range(time)?.to_string().into())
        }
        Kind::Enum(names) => variant_name(names, varint()?, share)?,
        Kind::Message(definition)
            if ptr::eq(definition, &DURATION) && !has_valid_nanos(&pieces) =>
        {
            return Err(Error::new("`nanos` must be from 0 to 999,999,999"));
        }
        Kind::Message(definition) => message(definition, split(definition, pieces, share)?, share)?,
    })
}

fn has_valid_nanos(pieces: &Pieces<'_>) -> bool {
    let is_valid = |duration: Duration| (0..1_000_000_000).contains(&duration.nanos);
    pieces.clone().all().all(|piece| Duration::decode(piece).is_ok_and(is_valid))
}

/// Returns the text of an integer as a 64-bit number if it is one, and otherwise as `Digits`.
fn integer(digits: &str) -> Value<'_> {
    if let Ok(number) = digits.parse::<u64>() {
        Value::Unsigned(number)
    } else if let Ok(number) = digits.parse::<i64>() {
        Value::Signed(number)
    } else {
        Value::Digits(digits)
    }
}

/// Returns serde's name for the enum value with this number. An unknown number other than zero gets
/// the variant with `#[serde(other)]`, if there is one.
fn variant_name<'a>(names: &Enum, number: u64, share: BudgetShare<'_>) -> Result<Value<'a>> {
    let known = names.values.iter().find(|(declared, _)| enum_bits(*declared) == number);
    let name = match known {
        Some((_, name)) => *name,
        None if number == 0 => return Err(Error::new("it is UNSPECIFIED; choose a value")),
        None => names.other.ok_or_else(|| {
            Error::new(format_args!("the enum has no value {}", number.cast_signed()))
        })?,
    };
    if names.is_numeric {
        return Ok(integer(name));
    }
    share.spend(name.len())?;
    Ok(Value::Text(name.into()))
}

/// Decodes a message that [`split`] has scanned, as the kind of value that its form stands for.
fn message<'a>(
    &Message(form, fields): &Message,
    mut pieces_by_field: Vec<Pieces<'a>>,
    share: BudgetShare<'a>,
) -> Result<Value<'a>> {
    match form {
        Form::Unit => Ok(Value::Null),
        Form::Wrapper => required(&fields[0], pieces_by_field.remove(0), share),
        Form::Struct | Form::Sparse => {
            let inner = share.deeper()?;
            let members = fields.iter().zip(pieces_by_field);
            let entries = members.filter_map(move |(member, pieces)| {
                struct_entry(member, pieces, inner).transpose()
            });
            Ok(Value::Object(Box::new(entries)))
        }
        Form::Tuple => {
            let inner = share.deeper()?;
            let items = fields.iter().zip(pieces_by_field).map(move |(member, pieces)| {
                inner.spend("0,".len())?;
                Ok(Child::named(member, member.key, required(member, pieces, inner)?))
            });
            Ok(Value::List(Box::new(items), share.budget))
        }
        Form::External | Form::Internal(_) | Form::Adjacent(..) => {
            let inner = share.deeper()?;
            let mut variants = fields.iter().zip(pieces_by_field);
            let Some((variant, pieces)) = variants.find(|(_, pieces)| pieces.last.is_some()) else {
                return Err(Error::new("no known field of the `oneof` is set"));
            };
            // An internal tag is in the same object as the variant's fields, so it adds no level.
            let share = if matches!(form, Form::Internal(_)) { share } else { inner };
            share.spend(variant.key.len())?;
            Ok(tagged(form, variant, required(variant, pieces, share)?))
        }
    }
}

/// Decodes one field of a struct. Returns `None` if the equivalent JSON would omit its key.
#[inline]
fn struct_entry<'a>(
    member: &'static Field,
    pieces: Pieces<'a>,
    share: BudgetShare<'a>,
) -> Result<Option<Child<'a>>> {
    let Some(decoded) = field(member, pieces, share).transpose() else { return Ok(None) };
    share.spend(member.key.len() + r#""":0,"#.len())?;
    Ok(Some(Child::named(member, member.key, decoded?)))
}

/// Combines an enum variant's name and value in the representation that serde expects: externally,
/// internally or adjacently tagged.
fn tagged<'a>(form: Form, variant: &'static Field, value: Value<'a>) -> Value<'a> {
    let name = Value::Text(variant.key.into());
    let entry = |key, value| iter::once(Ok(Child::named(variant, key, value)));
    let has_value = variant.label == Label::Variant;
    Value::Object(match (form, value) {
        (Form::Internal(tag), Value::Object(fields)) => Box::new(entry(tag, name).chain(fields)),
        (Form::Adjacent(tag, content), value) if has_value => {
            Box::new(entry(tag, name).chain(entry(content, value)))
        }
        (Form::Internal(tag) | Form::Adjacent(tag, _), _) => Box::new(entry(tag, name)),
        (_, value) if has_value => Box::new(entry(variant.key, value)),
        // An externally tagged variant without a value is only its name.
        _ => return name,
    })
}
