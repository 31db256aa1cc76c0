//! A serde `Serializer` that writes protobuf. It receives the same keys and values as a JSON
//! serializer, and looks up the protobuf field for each.

use std::mem;

use serde::ser::{self, Serialize, Serializer};

use super::encode::{Slot, Written, close, discard, open};
use super::error::{Error, Result};
use super::json::Parsed;
use super::wire::{WireType, decode_key, skip_field};
use super::{Field, Form, Kind, Label, Message};
use crate::codec::json::Writer;

/// A pseudo-field for the single bytes of a `Kind::Octets` value, which serde passes as a list of
/// numbers.
static OCTET: Field = Field::new(1, "byte", "", Label::Repeated, Kind::Octets);

impl<'a> Slot<'a> {
    /// Serializes a handler's result into this field. A result with a custom serializer is written
    /// as JSON first, and then converted.
    #[inline]
    pub(super) fn put<T: Serialize + ?Sized>(self, value: &T) -> Result<Written> {
        if !self.field.is_custom {
            return self.write(value);
        }
        let mut json = Writer::new(Vec::new());
        value.serialize(&mut json).map_err(Error::new)?;
        self.put_json(&json.buffer)
    }

    /// Parses JSON text, and writes its value into this field as protobuf.
    pub(super) fn put_json(self, json: &[u8]) -> Result<Written> {
        self.write(&Parsed(serde_json::from_slice(json).map_err(Error::new)?))
    }

    #[inline]
    fn write<T: Serialize + ?Sized>(self, value: &T) -> Result<Written> {
        match self.field.kind {
            Kind::Json | Kind::Message(Message(Form::Wrapper, _)) if !self.is_collection() => {
                self.write_enclosed(value)
            }
            _ => value.serialize(self),
        }
    }

    /// Writes a field that holds JSON text or a wrapper message. If the field is optional and the
    /// value turns out to be `null`, the bytes already written are removed again.
    #[inline(never)]
    fn write_enclosed<T: Serialize + ?Sized>(self, value: &T) -> Result<Written> {
        let start = open(self.out, self.field);
        let is_null = if let Kind::Message(Message(_, [inner])) = self.field.kind {
            Slot::new(self.out, inner).at(self.depth).write(value)? == Written::Null
        } else {
            let mut json = Writer::new(mem::take(self.out));
            value.serialize(&mut json).map_err(Error::new)?;
            *self.out = json.buffer;
            self.out[start..] == *b"null"
        };
        if is_null && self.is_optional() {
            discard(self.out, self.field, start);
            return self.null();
        }
        close(self.out, start);
        Ok(Written::Value)
    }

    fn list(self) -> Result<List<'a>> {
        let Self { field, .. } = self;
        let (items, has_length) = match field.kind {
            _ if field.label == Label::Map => return self.mismatch("a list"),
            kind if self.is_collection() => {
                let is_packed = kind.wire_type() != WireType::LengthDelimited;
                (Items::Of(field), is_packed)
            }
            Kind::Octets => (Items::Of(&OCTET), true),
            Kind::Message(Message(Form::Tuple, fields)) => (Items::Tuple(fields.iter()), true),
            _ => return self.mismatch("a list"),
        };
        let start = if has_length { Some(open(self.out, field)) } else { None };
        Ok(List { slot: self, items, start, enum_start: None })
    }

    #[inline]
    fn object(self) -> Result<Object<'a>> {
        let Kind::Message(message) = self.field.kind else { return self.mismatch("an object") };
        let map = if self.field.label == Label::Map { Some(self.field) } else { None };
        // A map has no enclosing message. `serialize_key` opens one for each entry.
        let start = if map.is_some() { 0 } else { open(self.out, self.field) };
        Ok(Object {
            depth: self.inner_depth()?,
            out: self.out,
            message,
            map,
            start,
            variant_start: None,
            next: 0,
            key: String::new(),
        })
    }
}

/// Serializes a map key or an enum's tag to a string.
fn name_of<T: Serialize + ?Sized>(value: &T) -> Result<String> {
    static NAME: Field = Field::new(1, "key", "", Label::Plain, Kind::String);
    let mut message = Vec::with_capacity(32);
    value.serialize(Slot::new(&mut message, &NAME))?;
    Ok(prost::Message::decode(&*message)?)
}

macro_rules! scalars {
    ($($method:ident($type:ty) => $write:ident,)*) => {$(
        #[inline]
        fn $method(self, value: $type) -> Result<Written> {
            self.$write(value.into())
        }
    )*};
}

type Name = &'static str;

impl<'a> Serializer for Slot<'a> {
    type Ok = Written;
    type Error = Error;
    type SerializeSeq = List<'a>;
    type SerializeTuple = List<'a>;
    type SerializeTupleStruct = List<'a>;
    type SerializeTupleVariant = List<'a>;
    type SerializeMap = Object<'a>;
    type SerializeStruct = Object<'a>;
    type SerializeStructVariant = Object<'a>;

    scalars! {
        serialize_bool(bool) => boolean,
        serialize_i8(i8) => integer,
        serialize_i16(i16) => integer,
        serialize_i32(i32) => integer,
        serialize_i64(i64) => integer,
        serialize_i128(i128) => integer,
        serialize_u8(u8) => integer,
        serialize_u16(u16) => integer,
        serialize_u32(u32) => integer,
        serialize_u64(u64) => integer,
        serialize_f32(f32) => float,
        serialize_f64(f64) => float,
        serialize_str(&str) => text,
    }

    fn serialize_u128(self, number: u128) -> Result<Written> {
        self.text(&number.to_string())
    }

    fn serialize_char(self, value: char) -> Result<Written> {
        self.text(value.encode_utf8(&mut [0; 4]))
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<Written> {
        self.collect_seq(bytes)
    }

    fn serialize_none(self) -> Result<Written> {
        self.null()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Written> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<Written> {
        self.null()
    }

    fn serialize_unit_struct(self, _: Name) -> Result<Written> {
        self.null()
    }

    fn serialize_unit_variant(self, _: Name, _: u32, variant: Name) -> Result<Written> {
        self.text(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: Name,
        value: &T,
    ) -> Result<Written> {
        match crate::codec::decimal::digits_in(name, value) {
            Some(digits) => self.serialize_f64(digits.parse().map_err(Error::new)?),
            None => value.serialize(self),
        }
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        variant: Name,
        value: &T,
    ) -> Result<Written> {
        let mut object = self.object()?;
        object.add(variant, value)?;
        object.finish()
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<List<'a>> {
        self.list()
    }

    fn serialize_tuple(self, _: usize) -> Result<List<'a>> {
        self.list()
    }

    fn serialize_tuple_struct(self, _: Name, _: usize) -> Result<List<'a>> {
        self.list()
    }

    fn serialize_tuple_variant(self, _: Name, _: u32, variant: Name, _: usize) -> Result<List<'a>> {
        let object = self.object()?;
        let (_, field) = object.message.find(variant)?;
        let items = Slot::new(object.out, field).at(object.depth).list()?;
        Ok(List { enum_start: Some(object.start), ..items })
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Object<'a>> {
        self.object()
    }

    #[inline]
    fn serialize_struct(self, _: Name, _: usize) -> Result<Object<'a>> {
        self.object()
    }

    fn serialize_struct_variant(
        self,
        _: Name,
        _: u32,
        variant: Name,
        _: usize,
    ) -> Result<Object<'a>> {
        let mut object = self.object()?;
        object.choose(variant)?;
        Ok(object)
    }
}

pub(super) struct List<'a> {
    slot: Slot<'a>,
    items: Items,
    /// The offset at which the content of the list's length-delimited field begins. It is `None` if
    /// each item is written with its own key and length.
    start: Option<usize>,
    /// For a tuple variant, the offset at which the content of its enum's message begins.
    enum_start: Option<usize>,
}

enum Items {
    Of(&'static Field),
    Tuple(std::slice::Iter<'static, Field>),
}

impl List<'_> {
    fn add<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        let (field, is_item) = match &mut self.items {
            Items::Of(field) => (*field, true),
            Items::Tuple(fields) => {
                let Some(field) = fields.next() else { return self.slot.mismatch("so many items") };
                (field, false)
            }
        };
        let depth = self.slot.inner_depth()?;
        Slot { out: self.slot.out, field, is_item, depth }.write(value).map(drop)
    }

    #[expect(clippy::unnecessary_wraps, reason = "`compound!` needs the signature of `Object`")]
    fn finish(self) -> Result<Written> {
        let Self { slot, items, start, enum_start } = self;
        // Protobuf omits an empty repeated field, and empty `bytes` with implicit presence.
        let omits_empty = slot.is_collection()
            || (slot.field.label == Label::Plain && matches!(items, Items::Of(_)));
        match start {
            Some(start) if start == slot.out.len() && omits_empty => {
                discard(slot.out, slot.field, start);
            }
            Some(start) => close(slot.out, start),
            None => {}
        }
        if let Some(start) = enum_start {
            close(slot.out, start);
        }
        Ok(Written::Value)
    }
}

pub(super) struct Object<'a> {
    out: &'a mut Vec<u8>,
    /// The message type in which the next key is looked up. For a map, it is the type of an entry.
    message: &'static Message,
    /// The map field whose entries are written, or `None` for a struct or an enum.
    map: Option<&'static Field>,
    /// The offset in `out` at which the message's content begins, for filling in its length at the
    /// end.
    start: usize,
    /// The offset at which the content of an enum variant's own message begins, once it is open.
    variant_start: Option<usize>,
    depth: u8,
    /// The index of the field that serde is expected to write next. Fields usually come in order,
    /// which saves a search.
    next: usize,
    /// The key from `serialize_key`, kept until `serialize_value` supplies its value.
    key: String,
}

impl Object<'_> {
    /// Writes one field of a struct. It is inlined so that the compiler can compare `key` as a
    /// constant.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn add<T: Serialize + ?Sized>(&mut self, key: &str, value: &T) -> Result<()> {
        match self.message.1.get(self.next) {
            Some(field) if matches!(self.message.0, Form::Struct) && field.key == key => {
                self.next += 1;
                Slot::new(self.out, field).at(self.depth).write(value).map(drop)
            }
            _ => self.add_unexpected(key, value),
        }
    }

    /// Writes a field that must be looked up. If `key` is an enum's tag, selects the variant.
    #[inline(never)]
    fn add_unexpected<T: Serialize + ?Sized>(&mut self, key: &str, value: &T) -> Result<()> {
        match self.field(key)? {
            Some(field) => Slot::new(self.out, field).at(self.depth).write(value).map(drop),
            None => self.choose(&name_of(value)?),
        }
    }

    /// Returns the protobuf field for a serde key, or `None` if the key is an enum's tag. It relies
    /// on serde writing the tag before the content.
    fn field(&mut self, key: &str) -> Result<Option<&'static Field>> {
        let (index, field) = match (self.message.0, self.message.1.get(self.next)) {
            (Form::Internal(tag) | Form::Adjacent(tag, _), _) if tag == key => return Ok(None),
            // `choose` has set `next` to the variant that the tag named.
            (Form::Adjacent(_, content), Some(variant)) if content == key => (self.next, variant),
            _ => self.message.find(key)?,
        };
        self.next = index + 1;
        Ok(Some(field))
    }

    /// Selects the enum variant `name`, so that the following keys are written as that variant's
    /// content.
    fn choose(&mut self, name: &str) -> Result<()> {
        let (index, variant) = self.message.find(name)?;
        match (self.message.0, variant.label, variant.kind) {
            (Form::Adjacent(..), Label::Variant, _) => self.next = index,
            (.., Kind::Message(fields)) => {
                self.variant_start = Some(open(self.out, variant));
                self.message = fields;
            }
            _ => return Slot::new(self.out, variant).mismatch("fields"),
        }
        Ok(())
    }

    /// Writes the default value of each field that serde has skipped. Those fields are found by
    /// scanning the output, because serde doesn't report the skipped fields of a flattened struct.
    #[inline(never)]
    fn add_defaults(&mut self) -> Result<()> {
        let mut written = Vec::new();
        let mut content = &self.out[self.variant_start.unwrap_or(self.start)..];
        while !content.is_empty() {
            let (number, wire_type) = decode_key(&mut content)?;
            skip_field(wire_type, number, &mut content)?;
            written.push(number);
        }
        for field in self.message.1 {
            if let Some(json) = field.default
                && !written.iter().any(|&number| field.has_number(number))
            {
                Slot::new(self.out, field).at(self.depth).put_json(json.as_bytes())?;
            }
        }
        Ok(())
    }

    #[inline]
    fn finish(mut self) -> Result<Written> {
        if matches!(self.message.0, Form::Sparse) {
            self.add_defaults()?;
        }
        if let Some(start) = self.variant_start {
            close(self.out, start);
        }
        if self.map.is_none() {
            close(self.out, self.start);
        }
        Ok(Written::Value)
    }
}

macro_rules! compound {
    ($($type:ident: $trait:ident::$method:ident($($key:ident)?),)*) => {$(
        impl ser::$trait for $type<'_> {
            type Ok = Written;
            type Error = Error;

            #[cfg_attr(not(debug_assertions), inline(always))]
            fn $method<T: Serialize + ?Sized>(&mut self, $($key: Name,)? value: &T) -> Result<()> {
                self.add($($key,)? value)
            }

            #[inline]
            fn end(self) -> Result<Written> {
                self.finish()
            }
        }
    )*};
}

compound! {
    List: SerializeSeq::serialize_element(),
    List: SerializeTuple::serialize_element(),
    List: SerializeTupleStruct::serialize_field(),
    List: SerializeTupleVariant::serialize_field(),
    Object: SerializeStruct::serialize_field(key),
    Object: SerializeStructVariant::serialize_field(key),
}

/// Serializes a map, or a struct with flattened fields, which serde also passes as a map.
impl ser::SerializeMap for Object<'_> {
    type Ok = Written;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<()> {
        let Some(map) = self.map else {
            self.key = name_of(key)?;
            return Ok(());
        };
        self.start = open(self.out, map);
        Slot::new(self.out, &self.message.1[0]).write(key).map(drop)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        if self.map.is_none() {
            let key = mem::take(&mut self.key);
            return self.add(&key, value);
        }
        Slot::new(self.out, &self.message.1[1]).at(self.depth).write(value)?;
        close(self.out, self.start);
        Ok(())
    }

    fn end(self) -> Result<Written> {
        self.finish()
    }
}
