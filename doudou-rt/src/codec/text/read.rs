//! Deserialises a scalar from text.

use super::TextError;
use crate::codec::decimal;
use crate::codec::fields::values::boolean;
use crate::codec::formats::WithExample;
use crate::codec::mismatch::mismatch;
use serde::de::{DeserializeOwned, Deserializer, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;
use std::borrow::Cow;
use std::fmt;
use std::num::IntErrorKind;

/// Deserialises one scalar value from its text form.
pub(crate) fn read<T: DeserializeOwned>(text: Cow<'_, str>) -> Result<T, TextError> {
    T::deserialize(Text(text))
}

/// Reads an HTTP date as a type that expects RFC 3339, with an offset or without.
#[cold]
pub(crate) fn read_http_date<T: DeserializeOwned>(text: &str) -> Option<T> {
    let time = httpdate::parse_http_date(text).ok()?;
    let with_offset = humantime::format_rfc3339_seconds(time).to_string();
    let without_offset = with_offset.trim_end_matches('Z');
    [with_offset.as_str(), without_offset].into_iter().find_map(|text| read(text.into()).ok())
}

/// A deserializer for one scalar.
pub(super) struct Text<'de>(pub(super) Cow<'de, str>);

fn wrong(text: &str, wanted: &str) -> TextError {
    TextError::new(mismatch(text, wanted))
}

/// Parses a float. Rust's parser also returns NaN and infinity, which no schema allows.
fn finite<F: std::str::FromStr + Into<f64> + Copy>(text: &str) -> Result<F, TextError> {
    let number: F = text.parse().map_err(|_| wrong(text, "a number"))?;
    if number.into().is_finite() { Ok(number) } else { Err(wrong(text, "a number in range")) }
}

fn not_one_value(what: &str) -> TextError {
    TextError::new(format!("a single parameter can't be read as {what}"))
}

macro_rules! integers {
    ($($method:ident $visit:ident $type:ident $wanted:literal)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
            match self.0.parse::<$type>() {
                Ok(value) => visitor.$visit(value),
                Err(error) => Err(not_an_integer(
                    &self.0, error.kind(), $wanted, &$type::MIN, &$type::MAX,
                )),
            }
        }
    )*};
}

fn not_an_integer(
    text: &str,
    kind: &IntErrorKind,
    wanted: &str,
    min: &dyn fmt::Display,
    max: &dyn fmt::Display,
) -> TextError {
    match kind {
        IntErrorKind::PosOverflow => TextError::new(format!("`{text}` is more than {max}")),
        IntErrorKind::NegOverflow => TextError::new(format!("`{text}` is less than {min}")),
        _ => wrong(text, wanted),
    }
}

impl<'de> Deserializer<'de> for Text<'de> {
    type Error = TextError;

    integers! {
        deserialize_u8 visit_u8 u8 "an unsigned integer"
        deserialize_u16 visit_u16 u16 "an unsigned integer"
        deserialize_u32 visit_u32 u32 "an unsigned integer"
        deserialize_u64 visit_u64 u64 "an unsigned integer"
        deserialize_u128 visit_u128 u128 "an unsigned integer"
        deserialize_i8 visit_i8 i8 "an integer"
        deserialize_i16 visit_i16 i16 "an integer"
        deserialize_i32 visit_i32 i32 "an integer"
        deserialize_i64 visit_i64 i64 "an integer"
        deserialize_i128 visit_i128 i128 "an integer"
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_f32(finite(&self.0)?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_f64(finite(&self.0)?)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_bool(boolean(&self.0).ok_or_else(|| wrong(&self.0, "`true` or `false`"))?)
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_char(self.0.parse().map_err(|_| wrong(&self.0, "one character"))?)
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        match self.0 {
            text if let Some(is_big) = decimal::is_big::<V>() => {
                decimal::visit(&text, is_big, visitor)
            }
            Cow::Borrowed(text) => visitor.visit_borrowed_str(text),
            Cow::Owned(text) => visitor.visit_string(text),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        self.deserialize_any(WithExample(visitor))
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
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TextError> {
        visitor.visit_enum(self.0.into_deserializer())
    }

    fn deserialize_seq<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, TextError> {
        Err(not_one_value("a list"))
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        _length: usize,
        _visitor: V,
    ) -> Result<V::Value, TextError> {
        Err(not_one_value("a list"))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _length: usize,
        _visitor: V,
    ) -> Result<V::Value, TextError> {
        Err(not_one_value("a list"))
    }

    fn deserialize_map<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, TextError> {
        Err(not_one_value("a map"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _fields: &'static [&'static str],
        _visitor: V,
    ) -> Result<V::Value, TextError> {
        Err(not_one_value("a struct"))
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TextError> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! { string bytes byte_buf identifier unit unit_struct }
}

impl<'de> IntoDeserializer<'de, TextError> for Text<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
