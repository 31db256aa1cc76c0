//! Deserialises a struct from name-value pairs.

use super::read::{Text, read_http_date};
use super::{NOT_UTF8, TextError};
use crate::body::shape::{Member, Shape, find_member};
use crate::codec::decimal;
use serde::de::value::{SeqDeserializer, UnitDeserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, Visitor,
};
use serde::forward_to_deserialize_any;
use std::borrow::Cow;

/// A name and a value. The value is `None` if the field isn't UTF-8.
pub(crate) type Pair<'de> = (Cow<'de, str>, Option<Cow<'de, str>>);

/// Reads a struct or a map from name-value pairs. Those of one name must be adjacent, and `empty`
/// names the lists that were sent without items.
///
/// A field that is a list takes all values of its name and is empty without any; every other
/// field takes the last one.
///
/// serde buffers flattened fields without saying their types, so a struct with such fields needs
/// `members`: all its fields, in the order in which serde reads them.
pub(crate) fn read_fields<T: DeserializeOwned>(
    members: &[Member],
    pairs: &[Pair<'_>],
    empty: &[String],
) -> Result<T, TextError> {
    read_grouped(members, pairs, empty).map_err(|error| with_field::<T>(error, members, pairs))
}

/// Adds the field to an error that names none, because it comes from serde's buffer. Fields are
/// removed from the end until the error goes away; the last one removed has caused it.
fn with_field<T: DeserializeOwned>(
    error: TextError,
    members: &[Member],
    pairs: &[Pair<'_>],
) -> TextError {
    if !matches!(error, TextError::Invalid { field: None, .. }) {
        return error;
    }
    let mut suspects = members;
    while let [earlier @ .., ([name, ..], _)] = suspects {
        let mut kept = pairs.to_vec();
        kept.retain(|(sent, _)| find_member(earlier, sent.as_bytes()).is_some());
        if read_grouped::<T>(earlier, &kept, &[]).err().as_ref() != Some(&error) {
            return error.of(name);
        }
        suspects = earlier;
    }
    error
}

fn read_grouped<T: DeserializeOwned>(
    members: &[Member],
    pairs: &[Pair<'_>],
    empty: &[String],
) -> Result<T, TextError> {
    // An empty list has no pairs, so serde reports its field as missing. Retry with that field
    // present but without values, which only a list accepts.
    let mut absent = empty.to_vec();
    loop {
        let value = Values::without_shape(&[], "");
        match T::deserialize(Fields { members, pairs, absent: &absent, value }) {
            Err(TextError::Missing(field)) if !absent.contains(&field) => absent.push(field),
            result => return result,
        }
    }
}

/// Reads the lines of a header. A list gets the comma-separated elements of all lines. Only an
/// `Option`, a list or a unit accepts a missing header.
pub(crate) fn read_header<T: DeserializeOwned>(name: &str, lines: &[&str]) -> Result<T, TextError> {
    // Only a list can be read from zero values.
    let empty_list = T::deserialize(Values::without_shape(&[], name));
    if lines.is_empty() {
        return T::deserialize(UnitDeserializer::<TextError>::new()).or(empty_list);
    }
    let pair = |text| (Cow::Borrowed(name), Some(Cow::Borrowed(text)));
    let pairs: Vec<Pair<'_>> = if empty_list.is_ok() {
        let elements = lines.iter().flat_map(|line| super::header_list::items(name, line));
        elements.map(pair).collect()
    } else {
        lines.iter().copied().map(pair).collect()
    };
    T::deserialize(Values::without_shape(&pairs, name))
        .or_else(|error| read_http_date(lines[0]).ok_or(error))
}

/// The fields to deserialize: first `pairs`, grouped by name, then the `absent` names.
struct Fields<'de> {
    members: &'de [Member],
    pairs: &'de [Pair<'de>],
    absent: &'de [String],
    /// The values of the most recently returned key.
    value: Values<'de>,
}

impl<'de> Deserializer<'de> for Fields<'de> {
    type Error = TextError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_map(self)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_some(self)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, TextError> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, TextError> {
        visitor.visit_newtype_struct(self)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf seq
        tuple tuple_struct map struct enum identifier ignored_any
    }
}

impl<'de> MapAccess<'de> for Fields<'de> {
    type Error = TextError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, TextError> {
        let name: &'de str = if let Some((name, _)) = self.pairs.first() {
            let count = self.pairs.iter().take_while(|(other, _)| other == name).count();
            let (values, rest) = self.pairs.split_at(count);
            self.pairs = rest;
            let shape = find_member(self.members, name.as_bytes());
            self.value = Values { pairs: values, name, shape };
            name
        } else if let Some((name, rest)) = self.absent.split_first() {
            self.absent = rest;
            let shape = find_member(self.members, name.as_bytes());
            self.value = Values { pairs: &[], name, shape };
            name
        } else {
            return Ok(None);
        };
        seed.deserialize(Text(Cow::Borrowed(name))).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, TextError> {
        let name = self.value.name;
        seed.deserialize(self.value).map_err(|error| error.of(name))
    }
}

/// A deserializer for the values of one field.
#[derive(Clone, Copy)]
struct Values<'de> {
    /// The field's pairs, in input order.
    pairs: &'de [Pair<'de>],
    name: &'de str,
    /// The field's shape, if serde may buffer it.
    shape: Option<&'static Shape>,
}

impl<'de> IntoDeserializer<'de, TextError> for Values<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Values<'de> {
    fn without_shape(pairs: &'de [Pair<'de>], name: &'de str) -> Self {
        Self { pairs, name, shape: None }
    }

    fn last(self) -> Result<Text<'de>, TextError> {
        self.all()?.next_back().ok_or_else(|| TextError::Missing(self.name.to_owned()))
    }

    fn all(self) -> Result<impl DoubleEndedIterator<Item = Text<'de>>, TextError> {
        if self.pairs.iter().any(|(_, value)| value.is_none()) {
            return Err(TextError::new(NOT_UTF8));
        }
        Ok(self.pairs.iter().filter_map(|(_, value)| Some(Text(Cow::Borrowed(value.as_deref()?)))))
    }
}

macro_rules! last_value {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
            self.last()?.$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Values<'de> {
    type Error = TextError;

    last_value! {
        deserialize_bool deserialize_char deserialize_f32 deserialize_f64 deserialize_i8
        deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128 deserialize_u8
        deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128 deserialize_str
        deserialize_string deserialize_bytes deserialize_byte_buf deserialize_identifier
        deserialize_map
    }

    /// Chooses the type by the shape, because serde names none for a field that it buffers.
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        match self.shape {
            Some(Shape::List(item)) => {
                let items =
                    self.pairs.chunks(1).map(|pairs| Self { pairs, shape: Some(*item), ..self });
                visitor.visit_seq(SeqDeserializer::new(items))
            }
            Some(Shape::Required(shape)) => {
                Self { shape: Some(*shape), ..self }.deserialize_any(visitor)
            }
            Some(Shape::Decimal(is_big)) => decimal::visit(&self.last()?.0, *is_big, visitor),
            Some(Shape::Bool) => self.deserialize_bool(visitor),
            Some(Shape::Float) => self.deserialize_f32(visitor),
            Some(Shape::Double) => self.deserialize_f64(visitor),
            // A negative minimum means a signed type.
            Some(Shape::Integer(..0, _)) if self.last()?.0.parse::<u64>().is_err() => {
                self.deserialize_i64(visitor)
            }
            Some(Shape::Integer(..)) => self.deserialize_u64(visitor),
            None if self.pairs.len() > 1 => self.deserialize_seq(visitor),
            _ => self.last()?.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, TextError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TextError> {
        self.last()?.deserialize_enum(name, variants, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TextError> {
        self.last()?.deserialize_struct(name, fields, visitor)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        let mut list = SeqDeserializer::new(self.all()?);
        let value = visitor.visit_seq(&mut list)?;
        list.end()?;
        Ok(value)
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        _length: usize,
        visitor: V,
    ) -> Result<V::Value, TextError> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _length: usize,
        visitor: V,
    ) -> Result<V::Value, TextError> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! { unit unit_struct }
}
