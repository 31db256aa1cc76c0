//! Converts protobuf's JSON mapping, which browser clients send, to the binary format.
//!
//! A request is converted while it is parsed (protobuf.dev/programming-guides/json). prost-reflect
//! isn't used for requests, because it would build a tree that takes sixty times the request's size
//! in memory.

use std::borrow::Cow;
use std::fmt;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine as _};
use prost::Message as _;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};
use serde::de::{
    Deserialize as _, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess,
    Unexpected, Visitor,
};
use serde_json::value::RawValue;

use super::encode::close;
use super::wire::{WireType, key, varint};
use crate::body::shape::without_bom;
use crate::codec::exact_integer;

/// Converts a JSON message to binary protobuf, and appends the fields whose numbers satisfy
/// `is_wanted` to `out`. After an error, `out` keeps the fields that were converted before it.
pub(super) fn to_binary(
    message: &MessageDescriptor,
    is_wanted: &dyn Fn(u32) -> bool,
    json: &[u8],
    out: &mut Vec<u8>,
) -> serde_json::Result<()> {
    let mut reader = serde_json::Deserializer::from_slice(without_bom(json));
    reader.deserialize_map(Members { out, message, is_wanted })?;
    reader.end()
}

/// A serde visitor that reads a JSON object, and writes its members as the fields of a binary
/// protobuf message.
struct Members<'a> {
    out: &'a mut Vec<u8>,
    message: &'a MessageDescriptor,
    /// Returns whether the field with this number is converted. Other fields are skipped.
    is_wanted: &'a dyn Fn(u32) -> bool,
}

impl<'de> Visitor<'de> for Members<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let Self { out, message, is_wanted } = self;
        let mut written = Vec::<FieldDescriptor>::new();
        while let Some(name) = map.next_key::<String>()? {
            // Unknown keys are normally ignored, because a client may have been generated from
            // another version of the `.proto` file.
            let field =
                message.get_field_by_json_name(&name).or_else(|| message.get_field_by_name(&name));
            if field.is_none()
                && let Some(only) = wrapped_field(message)
            {
                return Err(Error::custom(format_args!(
                    "`{name:.64}` is no field of `{}`; put the value into its field `{only}`",
                    message.name()
                )));
            }
            let Some(field) = field.filter(|field| is_wanted(field.number())) else {
                map.next_value::<IgnoredAny>()?;
                continue;
            };
            let start = out.len();
            map.next_value_seed(Node { out, field: &field, is_item: false })
                .inspect_err(|_| out.truncate(start))?;
            if out.len() > start {
                if let Some(other) = conflicting_field(&written, &field) {
                    return Err(Error::custom(format_args!(
                        "`{name}` can't be set beside `{}`",
                        other.json_name()
                    )));
                }
                written.push(field);
            }
        }
        Ok(())
    }
}

/// Returns the first of the `written` fields that is `field` itself, or a member of its `oneof`.
fn conflicting_field<'a>(
    written: &'a [FieldDescriptor],
    field: &FieldDescriptor,
) -> Option<&'a FieldDescriptor> {
    let oneof = field.containing_oneof();
    written
        .iter()
        .find(|&other| other == field || (oneof.is_some() && other.containing_oneof() == oneof))
}

/// If the generator created `message` only to wrap a map or an optional item, returns the name of
/// its single field.
///
/// Unknown keys in such a wrapper are an error. It never gains fields, and ignoring the keys would
/// silently turn JSON in the REST shape, without the wrapper, into an empty value.
fn wrapped_field(message: &MessageDescriptor) -> Option<&'static str> {
    let name = message.name();
    let field = if name.starts_with("MapOf") {
        "entries"
    } else if name.starts_with("Optional") {
        "value"
    } else {
        return None;
    };
    // A method's own messages can have such a prefix too.
    if name.ends_with("Request") || name.ends_with("Response") {
        return None;
    }
    let is_only_field = message.fields().len() == 1 && message.get_field_by_name(field).is_some();
    if is_only_field { Some(field) } else { None }
}

/// Parses the text of a JSON number as an integer.
fn parse_integer(text: &str) -> Option<i128> {
    if let Ok(integer) = text.parse::<i128>() {
        return Some(integer);
    }
    // An integer written with a fraction or an exponent, like `1e3`, is parsed as a float. Accept
    // it only if it is too small to have been rounded.
    let float = text.parse::<f64>().ok()?;
    exact_integer(float).map(i128::from)
}

/// A serde visitor that converts one JSON value to binary protobuf: a whole field, or one item of a
/// repeated field or map.
struct Node<'a> {
    out: &'a mut Vec<u8>,
    field: &'a FieldDescriptor,
    is_item: bool,
}

impl Node<'_> {
    fn is_list(&self) -> bool {
        self.field.is_list() && !self.is_item
    }

    /// Writes this field as a length-delimited one, whose content is appended by `write`.
    fn enclose<E>(&mut self, write: impl FnOnce(&mut Vec<u8>) -> Result<(), E>) -> Result<(), E> {
        key(self.out, self.field.number(), WireType::LengthDelimited);
        self.out.push(0);
        let start = self.out.len();
        write(self.out)?;
        close(self.out, start);
        Ok(())
    }

    /// Writes this field with a value of a fixed size, or with a length-delimited one.
    fn write_bytes(self, wire_type: WireType, bytes: &[u8]) {
        key(self.out, self.field.number(), wire_type);
        if wire_type == WireType::LengthDelimited {
            varint(self.out, bytes.len() as u64);
        }
        self.out.extend_from_slice(bytes);
    }

    fn write_varint(self, number: i128) {
        key(self.out, self.field.number(), WireType::Varint);
        varint(self.out, number as u64);
    }

    /// Writes a JSON scalar as this field. `text` is the JSON literal, or the content of the string
    /// if `is_string`. Returns `None` if the value is invalid for the field's type.
    fn scalar(self, text: &str, is_string: bool) -> Option<()> {
        let is_null = text == "null" && !is_string;
        match self.field.kind() {
            Kind::Enum(enumeration)
                if enumeration.full_name() == "google.protobuf.NullValue" && text == "null" =>
            {
                self.write_varint(0);
            }
            // `null` leaves a field unset, but is invalid as an item.
            _ if is_null && self.is_item => return None,
            _ if is_null => {}
            Kind::String if is_string => {
                self.write_bytes(WireType::LengthDelimited, text.as_bytes());
            }
            Kind::Bytes if is_string => {
                // The JSON mapping also allows URL-safe base64, and makes the padding optional.
                let standard = text.trim_end_matches('=').replace('-', "+").replace('_', "/");
                let bytes = BASE64_STANDARD_NO_PAD.decode(standard).ok()?;
                self.write_bytes(WireType::LengthDelimited, &bytes);
            }
            // Only a `Timestamp` and a `Duration` are read as scalars.
            Kind::Message(time) if is_string => {
                let time = DynamicMessage::deserialize(time, serde_json::Value::from(text)).ok()?;
                self.write_bytes(WireType::LengthDelimited, &time.encode_to_vec());
            }
            Kind::Float => {
                self.write_bytes(WireType::ThirtyTwoBit, &text.parse::<f32>().ok()?.to_le_bytes());
            }
            Kind::Double => {
                self.write_bytes(WireType::SixtyFourBit, &text.parse::<f64>().ok()?.to_le_bytes());
            }
            Kind::Bool if !is_string => self.write_varint(text.parse::<bool>().ok()?.into()),
            Kind::Enum(enumeration) if is_string => {
                self.write_varint(enumeration.get_value_by_name(text)?.number().into());
            }
            Kind::Int32 | Kind::Enum(_) => {
                self.write_varint(i32::try_from(parse_integer(text)?).ok()?.into());
            }
            Kind::Uint32 => self.write_varint(u32::try_from(parse_integer(text)?).ok()?.into()),
            Kind::Int64 => self.write_varint(i64::try_from(parse_integer(text)?).ok()?.into()),
            Kind::Uint64 => self.write_varint(u64::try_from(parse_integer(text)?).ok()?.into()),
            _ => return None,
        }
        Some(())
    }

    fn scalar_or_error<E: Error>(self, text: &str, is_string: bool) -> Result<(), E> {
        let field = self.field;
        self.scalar(text, is_string).ok_or_else(|| {
            let name = field.json_name();
            let kind = field.kind();
            E::custom(format_args!("`{name}`: `{text:.64}` isn't a valid {kind:?}"))
        })
    }
}

impl<'de> DeserializeSeed<'de> for Node<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        let is_object = |message: &MessageDescriptor| {
            !matches!(message.full_name(), "google.protobuf.Timestamp" | "google.protobuf.Duration")
        };
        if self.is_list() || self.field.kind().as_message().is_some_and(is_object) {
            return deserializer.deserialize_any(self);
        }
        let json = <&RawValue>::deserialize(deserializer)?.get();
        let is_string = json.starts_with('"');
        let text = if !is_string {
            Cow::Borrowed(json)
        } else if json.contains('\\') {
            Cow::Owned(serde_json::from_str::<String>(json).map_err(Error::custom)?)
        } else {
            Cow::Borrowed(&json[1..json.len() - 1])
        };
        self.scalar_or_error(&text, is_string)
    }
}

impl<'de> Visitor<'de> for Node<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let expected = if self.is_list() { "a list" } else { "an object" };
        write!(f, "{expected} for `{}`", self.field.json_name())
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        if self.is_item { Err(E::invalid_type(Unexpected::Unit, &self)) } else { Ok(()) }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        if !self.is_list() {
            return Err(Error::invalid_type(Unexpected::Seq, &self));
        }
        let Self { out, field, .. } = self;
        while items.next_element_seed(Node { out, field, is_item: true })?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        let message = match self.field.kind() {
            Kind::Message(message) if !self.is_list() => message,
            _ => return Err(Error::invalid_type(Unexpected::Map, &self)),
        };
        if !self.field.is_map() {
            return self.enclose(|out| {
                Members { out, message: &message, is_wanted: &|_| true }.visit_map(map)
            });
        }
        let keys = message.map_entry_key_field();
        let values = message.map_entry_value_field();
        // JSON quotes every key, but `scalar` accepts a boolean only as a literal.
        let is_string = keys.kind() != Kind::Bool;
        while let Some(name) = map.next_key::<String>()? {
            self.enclose(|out| {
                Node { out, field: &keys, is_item: true }
                    .scalar_or_error::<A::Error>(&name, is_string)?;
                map.next_value_seed(Node { out, field: &values, is_item: true })
            })?;
        }
        Ok(())
    }
}
