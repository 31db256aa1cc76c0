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
        if repeats.later.back().unwrap_or(&repeats.run).as_ptr_range().end != run.as_ptr_range().end
        {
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
    let mut found: Vec<_> = fields.iter().map(|_| Pieces::default()).collect();
    let mut previous = 0;
    for mut input in pieces.all() {
        while !input.is_empty() {
            let run = input;
            let (number, wire_type) = decode_key(&mut input)?;
            let has_number = |index: &usize| {
                fields[*index].number == number || fields[*index].label == Label::Nullable(number)
            };
            let Some(index) = (previous..fields.len()).chain(0..previous).find(has_number) else {
                skip_field(wire_type, number, &mut input)?;
                continue;
            };
            let field = &fields[index];
            let is_null = field.number != number;
            let expected = if is_null { WireType::Varint } else { field.kind.wire_type() };
            let is_list = field.label == Label::Repeated;
            if wire_type != expected && !(is_list && wire_type == WireType::LengthDelimited) {
                let reason = "it has another type; generate the client from the server's .proto";
                return Err(Error::new(reason).within(Step::Field(field.name)));
            }
            let piece = take(wire_type, &mut input)?;
            // If several members of a `oneof` are present, the last one wins, so discard the
            // earlier one.
            if matches!(field.label, Label::Variant | Label::UnitVariant) && index != previous {
                found[previous] = Pieces::default();
            }
            previous = index;
            let own = &mut found[index];
            if is_null {
                *own = Pieces::default();
            } else if let Some(earlier) = own.last.replace(piece) {
                own.repeat(number, earlier, run, share)?;
            }
            own.is_null = is_null;
        }
    }
    Ok(found)
}

/// Decodes a field from its occurrences. Returns `None` if the equivalent JSON would omit the
/// field's key.
pub(super) fn field<'a>(
    field: &'static Field,
    pieces: Pieces<'a>,
    share: BudgetShare<'a>,
) -> Result<Option<Value<'a>>> {
    let has_zero = || match field.kind {
        Kind::Message(_) | Kind::Timestamp | Kind::Json | Kind::Digits => false,
        Kind::Enum(names) => names.values.iter().any(|(number, _)| *number == 0),
        _ => true,
    };
    let value = match field.label {
        _ if !field.is_read => return Ok(None),
        Label::Repeated | Label::Map => {
            share.deeper().map(|share| collection(field, pieces, share))
        }
        _ if pieces.last.is_some() => single(field.kind, pieces, share),
        Label::Plain if has_zero() => single(field.kind, pieces, share),
        label => return Ok((pieces.is_null || label == Label::OrNull).then_some(Value::Null)),
    };
    value.map(Some).map_err(|error| error.within(Step::Field(field.name)))
}

/// Decodes a field like [`field`], but fails if it is missing.
pub(super) fn required<'a>(
    own: &'static Field,
    pieces: Pieces<'a>,
    share: BudgetShare<'a>,
) -> Result<Value<'a>> {
    field(own, pieces, share)?
        .ok_or_else(|| Error::new("it is missing").within(Step::Field(own.name)))
}

fn collection<'a>(field: &'static Field, pieces: Pieces<'a>, share: BudgetShare<'a>) -> Value<'a> {
    let wire_type = field.kind.wire_type();
    let mut runs = pieces.all();
    let mut run: &[u8] = &[];
    let items = iter::from_fn(move || {
        if wire_type == WireType::LengthDelimited {
            return runs.next().map(Ok);
        }
        // Numeric items may be packed or sent one by one. A single item is read as a packed run of
        // length one, so this handles both.
        while run.is_empty() {
            run = runs.next()?;
        }
        Some(take(wire_type, &mut run))
    });
    let child = move |step, item: Result<&'a [u8]>| -> Result<Child<'a>> {
        share.spend("0,".len())?;
        let item = Pieces::one(item?);
        let (Label::Map, Kind::Message(entry)) = (field.label, field.kind) else {
            return Ok(Child { step, key: Value::Null, value: single(field.kind, item, share)? });
        };
        let mut halves = split(entry, item, share)?;
        let value = single(entry.1[1].kind, halves.remove(1), share)?;
        Ok(Child { step, key: single(entry.1[0].kind, halves.remove(0), share)?, value })
    };
    let items = (0..).map(Step::Index).zip(items);
    let children = Box::new(
        items.map(move |(step, item)| child(step, item).map_err(|error| error.within(step))),
    );
    if field.label == Label::Map {
        Value::Object(children)
    } else {
        Value::List(children, share.budget)
    }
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
        Kind::Message(own) if ptr::eq(own, &DURATION) && !has_valid_nanos(&pieces) => {
            return Err(Error::new("`nanos` must be from 0 to 999,999,999"));
        }
        Kind::Message(own) => message(own, split(own, pieces, share)?, share)?,
    })
}

fn has_valid_nanos(pieces: &Pieces<'_>) -> bool {
    let is_valid = |duration: Duration| (0..1_000_000_000).contains(&duration.nanos);
    pieces.clone().all().all(|piece| Duration::decode(piece).is_ok_and(is_valid))
}

fn integer(digits: &str) -> Value<'_> {
    let narrow = digits.parse().map(Value::Unsigned).or_else(|_| digits.parse().map(Value::Signed));
    narrow.unwrap_or(Value::Digits(digits))
}

fn variant_name<'a>(names: &Enum, number: u64, share: BudgetShare<'_>) -> Result<Value<'a>> {
    let known = names.values.iter().find(|(own, _)| enum_bits(*own) == number);
    if number == 0 && known.is_none() {
        return Err(Error::new("it is UNSPECIFIED; choose a value"));
    }
    match known.map(|(_, name)| *name).or(names.other) {
        Some(name) if names.is_numeric => Ok(integer(name)),
        Some(name) => share.spend(name.len()).map(|()| Value::Text(name.into())),
        None => Err(Error::new(format_args!("the enum has no value {}", number.cast_signed()))),
    }
}

fn message<'a>(
    &Message(form, fields): &Message,
    mut found: Vec<Pieces<'a>>,
    share: BudgetShare<'a>,
) -> Result<Value<'a>> {
    match form {
        Form::Unit => return Ok(Value::Null),
        Form::Wrapper => return required(&fields[0], found.remove(0), share),
        _ => {}
    }
    let inner = share.deeper()?;
    let mut members = fields.iter().zip(found);
    Ok(match form {
        Form::Struct | Form::Sparse => {
            Value::Object(Box::new(members.filter_map(move |(own, pieces)| {
                let value = field(own, pieces, inner).transpose()?;
                let value = inner.spend(own.key.len() + r#""":0,"#.len()).and(value);
                Some(value.map(|value| Child::named(own, own.key, value)))
            })))
        }
        Form::Tuple => {
            let items = members.map(move |(own, pieces)| {
                inner.spend("0,".len())?;
                Ok(Child::named(own, own.key, required(own, pieces, inner)?))
            });
            Value::List(Box::new(items), share.budget)
        }
        _ => {
            let chosen = members.find(|(_, pieces)| pieces.last.is_some());
            let (variant, pieces) =
                chosen.ok_or_else(|| Error::new("no known field of the `oneof` is set"))?;
            let share = if matches!(form, Form::Internal(_)) { share } else { inner };
            share.spend(variant.key.len())?;
            tagged(form, variant, required(variant, pieces, share)?)
        }
    })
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
        _ => return name,
    })
}
