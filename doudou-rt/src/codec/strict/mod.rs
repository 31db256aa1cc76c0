//! Reads JSON as its schema describes it, and locates errors.
//!
//! `serde_json` accepts input that the schema forbids: an array for a struct, `{"A":null}` for a
//! unit variant. It also rejects `1.0` as an integer, which the schema allows. [`Strict`] wraps
//! `serde_json` to correct both. It can't affect values that serde buffers; those are checked
//! by [`conform`](super::conform).
//!
//! No path is tracked while reading succeeds. As an error propagates, each list and object records
//! the index of the failed element. [`Trail::pointer`] then rereads the text to find the keys.

mod visitors;

use super::formats::WithExample;
use super::{decimal, pointer};
use crate::body::shape::{Shape, without_bom};
use doudou_text::serde_message;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor,
};
use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::fmt;
use visitors::{Integer, Parts, Variants, wide_integer};

/// Reads a `T`.
///
/// # Errors
///
/// Returns the error of `serde_json` and its location as a JSON pointer.
pub(super) fn read<T: DeserializeOwned>(json: &[u8]) -> Result<T, (serde_json::Error, String)> {
    Reader::new(json, |_, error, pointer| (error, pointer)).read()
}

/// Decodes JSON that a client has received, and keeps all digits of its decimals.
///
/// With a `shape`, the work limit applies, and the decimals that serde buffers are exact too.
pub(crate) fn read_response<T: DeserializeOwned>(
    json: &[u8],
    shape: Option<&Shape>,
) -> serde_json::Result<T> {
    let json = prepare_response(json, shape)?;
    let mut inner = serde_json::Deserializer::from_slice(without_bom(&json));
    let value = T::deserialize(Strict { inner: &mut inner, trail: &Trail::<true>::default() })?;
    inner.end()?;
    Ok(value)
}

/// The part of [`read_response`] that isn't compiled for each type.
fn prepare_response<'j>(
    json: &'j [u8],
    shape: Option<&Shape>,
) -> serde_json::Result<Cow<'j, [u8]>> {
    let Some(shape) = shape else { return Ok(json.into()) };
    shape.check(json)?;
    super::conform::keep_decimals(json, shape)
}

/// Converts an error, given the JSON text and the pointer to its location.
type Convert<E> = fn(&[u8], serde_json::Error, String) -> E;

/// Reads one JSON text. Only [`read`](Self::read) is compiled for each type, so it is kept short.
pub(super) struct Reader<'j, E> {
    json: &'j [u8],
    inner: serde_json::Deserializer<serde_json::de::SliceRead<'j>>,
    trail: Trail<false>,
    convert: Convert<E>,
}

impl<'j, E> Reader<'j, E> {
    pub(super) fn new(json: &'j [u8], convert: Convert<E>) -> Self {
        let inner = serde_json::Deserializer::from_slice(without_bom(json));
        Self { json, inner, trail: Trail::default(), convert }
    }

    pub(super) fn read<T: DeserializeOwned>(&mut self) -> Result<T, E> {
        let error = match T::deserialize(Strict { inner: &mut self.inner, trail: &self.trail }) {
            Ok(value) => match self.end() {
                Ok(()) => return Ok(value),
                Err(error) => error,
            },
            Err(error) => error,
        };
        Err(self.fail(error))
    }

    fn end(&mut self) -> serde_json::Result<()> {
        self.inner.end()?;
        if self.has_skipped() {
            super::conform::report_skipped(without_bom(self.json));
        }
        Ok(())
    }

    /// Whether the text had a member that its type doesn't know.
    pub(super) fn has_skipped(&self) -> bool {
        self.trail.has_skipped.get()
    }

    #[cold]
    fn fail(&mut self, error: serde_json::Error) -> E {
        let (error, pointer) =
            locate(error, std::mem::take(&mut self.trail), without_bom(self.json));
        (self.convert)(self.json, error, pointer)
    }
}

#[cold]
fn locate(
    error: serde_json::Error,
    trail: Trail<false>,
    json: &[u8],
) -> (serde_json::Error, String) {
    let message = error.to_string();
    let mut at = trail.pointer(json);
    // serde reports these at the object, and names the field only in the message.
    if let Some(field) = serde_message::missing_or_duplicate_field(&message) {
        pointer::push(&mut at, field);
    }
    (error, at)
}

/// Converts a whole number below 2^53. A larger one may have been rounded when it was parsed.
pub(crate) fn exact_integer(number: f64) -> Option<i64> {
    let is_exact = number.fract() == 0.0 && number.abs() < 9_007_199_254_740_992.0;
    if is_exact { Some(number as i64) } else { None }
}

/// The notes that are taken while reading a request, or else a `RESPONSE`.
#[derive(Debug, Default)]
struct Trail<const RESPONSE: bool> {
    /// Indexes of the elements that enclose an error, innermost first.
    steps: RefCell<Vec<usize>>,
    has_skipped: Cell<bool>,
}

impl<const RESPONSE: bool> Trail<RESPONSE> {
    /// Records that `error` is in the element with this index, and returns it.
    #[cold]
    fn step<E>(&self, number: usize, error: E) -> E {
        self.steps.borrow_mut().push(number);
        error
    }

    /// Returns the JSON pointer of the error.
    fn pointer(self, json: &[u8]) -> String {
        let mut walk = Walk { numbers: self.steps.into_inner(), pointer: String::new() };
        // The walk stops mid-document, so its own error is expected.
        let _ = walk.deserialize(&mut serde_json::Deserializer::from_slice(json));
        walk.pointer
    }
}

/// Converts the indexes of a [`Trail`] to a pointer by rereading the JSON text.
struct Walk {
    /// The indexes that are still to be followed, innermost first.
    numbers: Vec<usize>,
    pointer: String,
}

impl<'de> DeserializeSeed<'de> for &mut Walk {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        match self.numbers.pop() {
            Some(number) => deserializer.deserialize_any(Step { walk: self, number }),
            None => Ok(()),
        }
    }
}

/// Descends into the element with this index.
struct Step<'w> {
    walk: &'w mut Walk,
    number: usize,
}

impl<'de> Visitor<'de> for Step<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list or an object")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        pointer::push(&mut self.walk.pointer, &self.number.to_string());
        for _ in 0..self.number {
            elements.next_element::<IgnoredAny>()?;
        }
        elements.next_element_seed(self.walk).map(drop)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        for _ in 0..self.number {
            entries.next_entry::<IgnoredAny, IgnoredAny>()?;
        }
        let Some(key) = entries.next_key::<String>()? else { return Ok(()) };
        pointer::push(&mut self.walk.pointer, &key);
        entries.next_value_seed(self.walk)
    }
}

/// Wraps a `serde_json` deserializer to follow the JSON schema's rules and to locate errors.
struct Strict<'t, D, const RESPONSE: bool> {
    inner: D,
    trail: &'t Trail<RESPONSE>,
}

/// Forwards methods to `serde_json` with a wrapped visitor.
macro_rules! forward {
    (|$visitor:ident, $trail:pat_param| $wrapped:expr; $($method:ident)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, $visitor: V) -> Result<V::Value, D::Error> {
            let Self { inner, trail: $trail } = self;
            inner.$method($wrapped)
        }
    )*};
}

impl<'de, D: Deserializer<'de>, const RESPONSE: bool> Deserializer<'de>
    for Strict<'_, D, RESPONSE>
{
    type Error = D::Error;

    // For these scalars, `serde_json` already agrees with the schema.
    forward! {
        |visitor, _| visitor;
        deserialize_bool deserialize_f32 deserialize_f64 deserialize_char
        deserialize_string deserialize_unit deserialize_identifier
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.trail.has_skipped.set(true);
        self.inner.deserialize_ignored_any(visitor)
    }

    forward! { |visitor, _| WithExample(visitor); deserialize_str }

    forward! {
        |visitor, _| Integer(visitor);
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
    }

    forward! {
        |visitor, trail| Parts { visitor, trail };
        deserialize_bytes deserialize_byte_buf deserialize_option
        deserialize_seq deserialize_map
    }

    #[inline]
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        match decimal::is_big::<V>() {
            Some(is_big) => decimal::from_json(self.inner, is_big, visitor),
            None => self.inner.deserialize_any(Parts { visitor, trail: self.trail }),
        }
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        let integer = wide_integer(self.inner, &visitor)?;
        visitor.visit_i128(integer)
    }

    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        let integer = wide_integer(self.inner, &visitor)?;
        visitor.visit_u128(integer)
    }

    #[inline]
    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.inner.deserialize_unit_struct(name, visitor)
    }

    /// Forwards the name, by which `serde_json` recognises `RawValue`.
    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.inner.deserialize_newtype_struct(name, Parts { visitor, trail: self.trail })
    }

    #[inline]
    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.deserialize_seq(visitor)
    }

    #[inline]
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.deserialize_seq(visitor)
    }

    /// Reads the struct of a request as a map, because `serde_json` would also accept an array. A
    /// response may have one: PHP writes `[]` for an empty object.
    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let visitor = Parts { visitor, trail: self.trail };
        if RESPONSE {
            self.inner.deserialize_struct(name, fields, visitor)
        } else {
            self.inner.deserialize_map(visitor)
        }
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.inner.deserialize_any(Variants { visitor, trail: self.trail })
    }
}

#[cfg(test)]
mod tests;
