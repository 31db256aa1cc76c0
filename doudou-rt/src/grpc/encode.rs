//! Encodes values of JSON's data model as protobuf fields, in a single pass.
//!
//! The length of a nested message isn't known in advance. One byte is reserved for it, and the
//! content is shifted if the length needs more. No function here is generic over the value's type,
//! so a service compiles this code only once.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use prost::Message as _;
use prost_reflect::prost_types::Timestamp;

use super::error::{Error, Result};
use super::wire::{WireType, key, key_length, varint};
use super::{Field, Form, Kind, Label, Message};
use crate::codec::exact_integer;

/// The maximum nesting depth of lists and objects, the same as in `serde_json`.
pub(super) const MAX_DEPTH: u8 = 127;

impl Kind {
    pub(super) fn wire_type(self) -> WireType {
        match self {
            Self::Bool
            | Self::Int32
            | Self::Int64
            | Self::Uint32
            | Self::Uint64
            | Self::Enum(_) => WireType::Varint,
            Self::Float => WireType::ThirtyTwoBit,
            Self::Double => WireType::SixtyFourBit,
            _ => WireType::LengthDelimited,
        }
    }
}

impl Field {
    /// Returns whether `number` is this field's number, or that of the field which stands for its
    /// `null`.
    #[inline]
    pub(super) fn has_number(&self, number: u32) -> bool {
        self.number == number || self.label == Label::Nullable(number)
    }
}

impl Message {
    /// Returns the index and the definition of the field whose serde name is `key`. Fails if there
    /// is none.
    pub(super) fn find(&self, key: &str) -> Result<(usize, &'static Field)> {
        let found = self.1.iter().enumerate().find(|(_, field)| field.key == key);
        found.ok_or_else(|| Error::new(format_args!("`{key}` isn't in the declared type")))
    }
}

/// Fails for a timestamp outside the range that `timestamp.proto` allows, the years 1 to 9999.
pub(super) fn check_range(time: Timestamp) -> Result<Timestamp> {
    let is_valid = (-62_135_596_800..=253_402_300_799).contains(&time.seconds)
        && (0..1_000_000_000).contains(&time.nanos);
    if is_valid { Ok(time) } else { Err(Error::new("it isn't a time in the years 1 to 9999")) }
}

/// Returns an enum value's number as it is encoded in a varint. A negative number is sign-extended
/// to 64 bits.
pub(super) fn enum_bits(number: u32) -> u64 {
    i64::from(number.cast_signed()).cast_unsigned()
}

/// Begins a length-delimited field: writes its key and a one-byte placeholder for the length.
/// Returns the offset of the content, to pass to [`close`].
#[inline]
pub(super) fn open(out: &mut Vec<u8>, field: &Field) -> usize {
    key(out, field.number, WireType::LengthDelimited);
    out.push(0);
    out.len()
}

/// Ends a length-delimited field whose content began at `start`, by filling in its length. Shifts
/// the content if the length needs more than one byte.
pub(super) fn close(out: &mut Vec<u8>, start: usize) {
    let end = out.len();
    let length = (end - start) as u64;
    out[start - 1] = length as u8;
    if length >= 0x80 {
        // The placeholder keeps the varint's lowest seven bits. Append its other bytes, and rotate
        // them to the front of the content.
        out[start - 1] |= 0x80;
        varint(out, length >> 7);
        let added = out.len() - end;
        out[start..].rotate_right(added);
    }
}

/// Removes the unfinished field whose content begins at `start` from the output, including its key
/// and length.
pub(super) fn discard(out: &mut Vec<u8>, field: &Field, start: usize) {
    out.truncate(start - 1 - key_length(field.number));
}

#[derive(PartialEq, Eq)]
pub(super) enum Written {
    Value,
    Null,
}

/// The destination for encoding one value: the output buffer, and the protobuf field to write it
/// as.
pub(super) struct Slot<'a> {
    pub(super) out: &'a mut Vec<u8>,
    pub(super) field: &'static Field,
    /// Whether the value is one item of a repeated field, and not the whole field.
    pub(super) is_item: bool,
    /// The remaining nesting depth. Encoding fails if the value nests deeper.
    pub(super) depth: u8,
}

impl<'a> Slot<'a> {
    pub(super) fn new(out: &'a mut Vec<u8>, field: &'static Field) -> Self {
        Self { out, field, is_item: false, depth: MAX_DEPTH }
    }

    pub(super) fn at(self, depth: u8) -> Self {
        Self { depth, ..self }
    }

    #[inline]
    pub(super) fn inner_depth(&self) -> Result<u8> {
        self.depth.checked_sub(1).ok_or_else(|| Error::new("it is nested too deeply"))
    }

    /// Returns whether this slot takes a whole repeated field or map, and not a single value.
    pub(super) fn is_collection(&self) -> bool {
        !self.is_item && matches!(self.field.label, Label::Repeated | Label::Map)
    }

    pub(super) fn is_optional(&self) -> bool {
        matches!(self.field.label, Label::Optional | Label::OrNull | Label::Nullable(_))
    }

    /// Returns the error for a value that doesn't match the field's protobuf type. The cause is a
    /// custom `Serialize` or a `#[schema]` attribute that disagrees with the declared type.
    #[cold]
    pub(super) fn mismatch<T>(&self, found: &str) -> Result<T> {
        Err(Error::new(format_args!("the type of `{}` can't hold {found}", self.field.name)))
    }

    pub(super) fn null(self) -> Result<Written> {
        match (self.field.label, self.field.kind) {
            (Label::Nullable(number), _) => {
                key(self.out, number, WireType::Varint);
                varint(self.out, 0);
            }
            _ if self.is_optional() || self.is_collection() => {}
            (_, Kind::Message(Message(Form::Unit, _))) => _ = open(self.out, self.field),
            _ => return self.mismatch("null"),
        }
        Ok(Written::Null)
    }

    /// Writes a numeric value. The items of a repeated field are packed, so they get no key. A zero
    /// is omitted if the field has implicit presence.
    #[inline]
    fn bits(self, wire_type: WireType, bits: u64) -> Written {
        if bits != 0 || self.field.label != Label::Plain {
            if !self.is_item {
                key(self.out, self.field.number, wire_type);
            }
            match wire_type {
                WireType::Varint => varint(self.out, bits),
                WireType::ThirtyTwoBit => self.out.extend_from_slice(&bits.to_le_bytes()[..4]),
                _ => self.out.extend_from_slice(&bits.to_le_bytes()),
            }
        }
        Written::Value
    }

    #[inline]
    pub(super) fn bytes(self, bytes: &[u8]) -> Written {
        if !bytes.is_empty() || self.field.label != Label::Plain {
            key(self.out, self.field.number, WireType::LengthDelimited);
            varint(self.out, bytes.len() as u64);
            self.out.extend_from_slice(bytes);
        }
        Written::Value
    }

    pub(super) fn boolean(self, value: bool) -> Result<Written> {
        match self.field.kind {
            Kind::Bool => Ok(self.bits(WireType::Varint, value.into())),
            _ => self.mismatch("a boolean"),
        }
    }

    #[inline]
    pub(super) fn integer(self, number: i128) -> Result<Written> {
        // Once this is inlined, the width of the Rust type decides most of these tests.
        let fits = match self.field.kind {
            Kind::Int32 => i32::try_from(number).is_ok(),
            Kind::Int64 => i64::try_from(number).is_ok(),
            Kind::Uint32 => u32::try_from(number).is_ok(),
            Kind::Uint64 => u64::try_from(number).is_ok(),
            _ => false,
        };
        if fits {
            Ok(self.bits(WireType::Varint, number as u64))
        } else {
            self.converted_integer(number)
        }
    }

    /// Writes an integer into a field of another type, or fails if it is out of range.
    #[inline(never)]
    fn converted_integer(self, number: i128) -> Result<Written> {
        match self.field.kind {
            Kind::Octets
                if self.is_item
                    && let Ok(byte) = u8::try_from(number) =>
            {
                self.out.push(byte);
                Ok(Written::Value)
            }
            Kind::Float | Kind::Double => self.float(number as f64),
            Kind::String | Kind::Digits | Kind::Enum(_) => self.text(&number.to_string()),
            _ => self.mismatch("this number"),
        }
    }

    pub(super) fn float(self, number: f64) -> Result<Written> {
        match self.field.kind {
            // In an optional field, NaN and infinity become `null`, as they do in a JSON response.
            _ if !number.is_finite() && self.is_optional() => self.null(),
            _ if !number.is_finite() => self.mismatch("NaN or infinity; use an `Option`"),
            Kind::Float => Ok(self.bits(WireType::ThirtyTwoBit, (number as f32).to_bits().into())),
            Kind::Double => Ok(self.bits(WireType::SixtyFourBit, number.to_bits())),
            Kind::String => self.text(&number.to_string()),
            _ if let Some(whole) = exact_integer(number) => self.integer(whole.into()),
            _ => self.mismatch("a fraction"),
        }
    }

    #[inline]
    pub(super) fn text(self, text: &str) -> Result<Written> {
        match self.field.kind {
            Kind::String | Kind::Digits => Ok(self.bytes(text.as_bytes())),
            _ => self.parsed(text),
        }
    }

    /// Writes a value that is a string in JSON but has another type in protobuf, such as base64
    /// bytes, a timestamp or an enum variant.
    #[inline(never)]
    fn parsed(self, text: &str) -> Result<Written> {
        match self.field.kind {
            Kind::Base64 => Ok(self.bytes(&BASE64_STANDARD.decode(text).map_err(Error::new)?)),
            Kind::Timestamp => {
                let time = check_range(text.parse().map_err(Error::new)?)?;
                key(self.out, self.field.number, WireType::LengthDelimited);
                time.encode_length_delimited(self.out).map_err(Error::new)?;
                Ok(Written::Value)
            }
            Kind::Enum(names) => match names.values.iter().find(|(_, name)| *name == text) {
                Some((number, _)) => Ok(self.bits(WireType::Varint, enum_bits(*number))),
                None => self.mismatch("this variant"),
            },
            Kind::Message(variants @ Message(Form::External, _)) => {
                let start = open(self.out, self.field);
                let (_, unit_variant) = variants.find(text)?;
                Slot::new(self.out, unit_variant).null()?;
                close(self.out, start);
                Ok(Written::Value)
            }
            // In JSON, the keys of a map are strings, even if their type is a boolean or an
            // integer.
            _ if let Ok(value) = text.parse::<bool>() => self.boolean(value),
            _ if let Ok(number) = text.parse::<i128>() => self.integer(number),
            _ => self.mismatch("a string"),
        }
    }
}
