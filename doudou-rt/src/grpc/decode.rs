//! Shows a message as the values of its JSON form, one level at a time.
//!
//! Fields may come in any order and several times: the last scalar counts, lists continue and
//! messages merge (protobuf.dev/programming-guides/encoding). So one pass collects the pieces of
//! each field, without copying them.

use std::borrow::Cow;
use std::cell::Cell;
use std::{iter, ptr};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use prost::Message as _;
use prost_reflect::prost_types::{Duration, Timestamp};
use serde_json::value::RawValue;

use super::encode::{MAX_DEPTH, check_range};
use super::error::{Error, Result, Step};
use super::wire::{WireType, decode_key, decode_varint, skip_field, take};
use super::{DURATION, Enum, Field, Form, Kind, Label, Message};

/// The limits of JSON bodies. Two bytes of protobuf can stand for a whole struct of zeros, so the
/// size of the message alone doesn't limit the memory.
#[derive(Clone, Copy)]
pub(super) struct Room<'a> {
    /// The bytes that the keys and separators of the JSON form may still take.
    bytes: &'a Cell<u64>,
    depth: u8,
}

impl<'a> Room<'a> {
    pub(super) fn new(bytes: &'a Cell<u64>) -> Self {
        Self { bytes, depth: MAX_DEPTH }
    }

    fn spend(self, bytes: usize) -> Result<()> {
        self.bytes.set(self.bytes.get().checked_sub(bytes as u64).ok_or_else(Error::too_large)?);
        Ok(())
    }

    fn deeper(self) -> Result<Self> {
        let depth = self.depth.checked_sub(1);
        Ok(Self { depth: depth.ok_or_else(|| Error::new("recursion limit exceeded"))?, ..self })
    }
}

/// The occurrences of a field, without their keys and lengths.
#[derive(Default, Clone)]
pub(super) struct Pieces<'a> {
    earlier: Vec<&'a [u8]>,
    pub(super) last: Option<&'a [u8]>,
    is_null: bool,
}

impl<'a> Pieces<'a> {
    pub(super) fn one(piece: &'a [u8]) -> Self {
        Self { last: Some(piece), ..Self::default() }
    }

    fn all(self) -> impl Iterator<Item = &'a [u8]> {
        self.earlier.into_iter().chain(self.last)
    }
}

/// A value. The content of a list or an object is read when it is needed.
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
    List(Children<'a>),
    Object(Children<'a>),
}

pub(super) type Children<'a> = Box<dyn Iterator<Item = Result<Child<'a>>> + 'a>;

/// An entry of an object, or an item of a list, whose key is `Null`.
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

/// Returns the pieces of each field. Unknown fields are skipped.
pub(super) fn split<'a>(message: &Message, pieces: Pieces<'a>) -> Result<Vec<Pieces<'a>>> {
    let Message(_, fields) = message;
    let mut found = Vec::from_iter(fields.iter().map(|_| Pieces::default()));
    let mut previous = 0;
    for mut input in pieces.all() {
        while !input.is_empty() {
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
            // The last member of a `oneof` counts.
            if matches!(field.label, Label::Variant | Label::UnitVariant) && index != previous {
                found[previous] = Pieces::default();
            }
            previous = index;
            let own = &mut found[index];
            if is_null {
                *own = Pieces::default();
            } else if let Some(earlier) = own.last.replace(piece) {
                own.earlier.push(earlier);
            }
            own.is_null = is_null;
        }
    }
    Ok(found)
}

/// Returns the value of a field, or `None` if its key is absent in JSON.
pub(super) fn field<'a>(
    field: &'static Field,
    pieces: Pieces<'a>,
    room: Room<'a>,
) -> Result<Option<Value<'a>>> {
    let has_zero = !matches!(
        field.kind,
        Kind::Message(_) | Kind::Timestamp | Kind::Enum(_) | Kind::Json | Kind::Digits
    );
    let value = match field.label {
        _ if !field.is_read => return Ok(None),
        Label::Repeated | Label::Map => room.deeper().map(|room| collection(field, pieces, room)),
        _ if pieces.last.is_some() => single(field.kind, pieces, room),
        Label::Plain if has_zero => single(field.kind, pieces, room),
        label => return Ok((pieces.is_null || label == Label::OrNull).then_some(Value::Null)),
    };
    value.map(Some).map_err(|error| error.within(Step::Field(field.name)))
}

/// Like [`field`], for a value that must be there.
pub(super) fn required<'a>(
    own: &'static Field,
    pieces: Pieces<'a>,
    room: Room<'a>,
) -> Result<Value<'a>> {
    field(own, pieces, room)?
        .ok_or_else(|| Error::new("it is missing").within(Step::Field(own.name)))
}

fn collection<'a>(field: &'static Field, pieces: Pieces<'a>, room: Room<'a>) -> Value<'a> {
    let wire_type = field.kind.wire_type();
    let mut runs = pieces.all();
    let mut run: &[u8] = &[];
    let items = iter::from_fn(move || {
        if wire_type == WireType::LengthDelimited {
            return runs.next().map(Ok);
        }
        // A number with a key of its own is a packed run of one.
        while run.is_empty() {
            run = runs.next()?;
        }
        Some(take(wire_type, &mut run))
    });
    let child = move |step, item: Result<&'a [u8]>| -> Result<Child<'a>> {
        room.spend("0,".len())?;
        let item = Pieces::one(item?);
        let (Label::Map, Kind::Message(entry)) = (field.label, field.kind) else {
            return Ok(Child { step, key: Value::Null, value: single(field.kind, item, room)? });
        };
        let mut halves = split(entry, item)?;
        let value = single(entry.1[1].kind, halves.remove(1), room)?;
        Ok(Child { step, key: single(entry.1[0].kind, halves.remove(0), room)?, value })
    };
    let items = (0..).map(Step::Index).zip(items);
    let children = Box::new(
        items.map(move |(step, item)| child(step, item).map_err(|error| error.within(step))),
    );
    if field.label == Label::Map { Value::Object(children) } else { Value::List(children) }
}

/// Reads one value, which is zero without any piece.
fn single<'a>(kind: Kind, pieces: Pieces<'a>, room: Room<'a>) -> Result<Value<'a>> {
    let bytes = pieces.last.unwrap_or_default();
    let varint = || if bytes.is_empty() { Ok(0) } else { decode_varint(&mut { bytes }) };
    let text = || str::from_utf8(bytes).map_err(|_| Error::new("it isn't UTF-8"));
    let not_finite = || Error::new("the number must be finite");
    Ok(match kind {
        Kind::Bool => Value::Bool(varint()? != 0),
        // A number that is too wide is left for serde to refuse.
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
            Value::List(Box::new(bytes.iter().enumerate().map(move |(index, byte)| {
                room.spend(1)?;
                let value = Value::Unsigned((*byte).into());
                Ok(Child { step: Step::Index(index), key: Value::Null, value })
            })))
        }
        Kind::Timestamp => {
            room.spend("2026-01-01T00:00:00Z".len())?;
            let mut time = Timestamp::default();
            pieces.all().try_for_each(|piece| time.merge(piece))?;
            Value::Text(check_range(time)?.to_string().into())
        }
        Kind::Enum(names) => variant_name(names, varint()?, room)?,
        Kind::Message(own) if ptr::eq(own, &DURATION) && !has_valid_nanos(&pieces) => {
            return Err(Error::new("`nanos` must be from 0 to 999,999,999"));
        }
        Kind::Message(own) => message(own, split(own, pieces)?, room)?,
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

fn variant_name<'a>(names: &Enum, number: u64, room: Room<'_>) -> Result<Value<'a>> {
    if number == 0 {
        return Err(Error::new("it is UNSPECIFIED; choose a value"));
    }
    let known = names.values.iter().find(|(own, _)| u64::from(*own) == number);
    match known.map(|(_, name)| *name).or(names.other) {
        Some(name) if names.is_numeric => Ok(integer(name)),
        Some(name) => room.spend(name.len()).map(|()| Value::Text(name.into())),
        None => Err(Error::new(format_args!("the enum has no value {}", number.cast_signed()))),
    }
}

fn message<'a>(
    &Message(form, fields): &Message,
    mut found: Vec<Pieces<'a>>,
    room: Room<'a>,
) -> Result<Value<'a>> {
    match form {
        Form::Unit => return Ok(Value::Null),
        Form::Wrapper => return required(&fields[0], found.remove(0), room),
        _ => {}
    }
    let inner = room.deeper()?;
    let mut members = fields.iter().zip(found);
    Ok(match form {
        Form::Struct => Value::Object(Box::new(members.filter_map(move |(own, pieces)| {
            let value = field(own, pieces, inner).transpose()?;
            let value = inner.spend(own.key.len() + r#""":0,"#.len()).and(value);
            Some(value.map(|value| Child::named(own, own.key, value)))
        }))),
        Form::Tuple => Value::List(Box::new(members.map(move |(own, pieces)| {
            inner.spend("0,".len())?;
            Ok(Child::named(own, own.key, required(own, pieces, inner)?))
        }))),
        _ => {
            let chosen = members.find(|(_, pieces)| pieces.last.is_some());
            let (variant, pieces) =
                chosen.ok_or_else(|| Error::new("no known field of the `oneof` is set"))?;
            let room = if matches!(form, Form::Internal(_)) { room } else { inner };
            room.spend(variant.key.len())?;
            tagged(form, variant, required(variant, pieces, room)?)
        }
    })
}

/// Adds the name of a variant to its value, as serde expects it.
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
