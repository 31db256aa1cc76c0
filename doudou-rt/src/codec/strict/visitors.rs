//! Visitor wrappers used by [`Strict`].

use super::{Strict, Trail, exact_integer};
use serde::de::value::{BorrowedStrDeserializer, StrDeserializer};
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error, Expected, IgnoredAny, MapAccess,
    SeqAccess, Unexpected, VariantAccess, Visitor,
};
use serde_json::value::RawValue;
use std::fmt;
use std::str::FromStr;

/// Forwards scalar values to the inner visitor.
macro_rules! pass_on {
    ($inner:tt; $($method:ident: $type:ty,)*) => {$(
        #[inline]
        fn $method<E: Error>(self, value: $type) -> Result<V::Value, E> {
            self.$inner.$method(value)
        }
    )*};
}

macro_rules! pass_on_expecting {
    ($inner:tt) => {
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            self.$inner.expecting(f)
        }
    };
}

/// Accepts a whole number as an integer, including `1.0` and `1e3`.
pub(super) struct Integer<V>(pub(super) V);

impl<'de, V: Visitor<'de>> Visitor<'de> for Integer<V> {
    type Value = V::Value;

    pass_on_expecting! { 0 }
    pass_on! { 0; visit_u64: u64, visit_i64: i64, }

    fn visit_f64<E: Error>(self, value: f64) -> Result<V::Value, E> {
        match exact_integer(value) {
            Some(integer @ 0..) => self.0.visit_u64(integer.unsigned_abs()),
            Some(integer) => self.0.visit_i64(integer),
            None => self.0.visit_f64(value),
        }
    }
}

/// Reads a 128-bit integer from its text, because `serde_json` would stop at the `.` of `1.0`.
pub(super) fn wide_integer<'de, N: FromStr + TryFrom<i64>, D: Deserializer<'de>>(
    deserializer: D,
    expected: &dyn Expected,
) -> Result<N, D::Error> {
    let text = <&RawValue>::deserialize(deserializer)?.get();
    if let Ok(integer) = text.parse::<N>() {
        return Ok(integer);
    }
    if let Ok(float) = text.parse::<f64>()
        && let Some(whole) = exact_integer(float)
        && let Ok(integer) = N::try_from(whole)
    {
        return Ok(integer);
    }
    Err(Error::invalid_value(Unexpected::Other(text), expected))
}

/// Applies [`Strict`] to nested values.
pub(super) struct Parts<'t, V, const RESPONSE: bool> {
    pub(super) visitor: V,
    pub(super) trail: &'t Trail<RESPONSE>,
}

impl<'de, V: Visitor<'de>, const RESPONSE: bool> Visitor<'de> for Parts<'_, V, RESPONSE> {
    type Value = V::Value;

    pass_on_expecting! { visitor }
    pass_on! {
        visitor;
        visit_bool: bool,
        visit_i64: i64,
        visit_u64: u64,
        visit_f64: f64,
        visit_str: &str,
        visit_borrowed_str: &'de str,
        visit_string: String,
        visit_bytes: &[u8],
        visit_borrowed_bytes: &'de [u8],
        visit_byte_buf: Vec<u8>,
    }

    #[inline]
    fn visit_unit<E: Error>(self) -> Result<V::Value, E> {
        self.visitor.visit_unit()
    }

    #[inline]
    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.visitor.visit_none()
    }

    #[inline]
    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.visitor.visit_some(Strict { inner, trail: self.trail })
    }

    #[inline]
    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.visitor.visit_newtype_struct(Strict { inner, trail: self.trail })
    }

    #[inline]
    fn visit_seq<A: SeqAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        self.visitor.visit_seq(Elements { inner, trail: self.trail, number: 0 })
    }

    #[inline]
    fn visit_map<A: MapAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        self.visitor.visit_map(Entries { inner, trail: self.trail, number: 0 })
    }
}

/// A seed that reads a nested value through [`Strict`].
struct Part<'t, S, const RESPONSE: bool> {
    seed: S,
    trail: &'t Trail<RESPONSE>,
}

impl<'de, S: DeserializeSeed<'de>, const RESPONSE: bool> DeserializeSeed<'de>
    for Part<'_, S, RESPONSE>
{
    type Value = S::Value;

    #[inline]
    fn deserialize<D: Deserializer<'de>>(self, inner: D) -> Result<S::Value, D::Error> {
        self.seed.deserialize(Strict { inner, trail: self.trail })
    }
}

/// Reads the items of an array through [`Strict`], and records the index of one that fails.
struct Elements<'t, A, const RESPONSE: bool> {
    inner: A,
    trail: &'t Trail<RESPONSE>,
    /// The index of the next item.
    number: usize,
}

impl<'de, A: SeqAccess<'de>, const RESPONSE: bool> SeqAccess<'de> for Elements<'_, A, RESPONSE> {
    type Error = A::Error;

    #[inline]
    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        match self.inner.next_element_seed(Part { seed, trail: self.trail }) {
            Ok(element) => {
                self.number += 1;
                Ok(element)
            }
            Err(error) => Err(self.trail.step(self.number, error)),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        self.inner.size_hint()
    }
}

/// Reads the members of an object through [`Strict`], and records the index of one that fails.
struct Entries<'t, A, const RESPONSE: bool> {
    inner: A,
    trail: &'t Trail<RESPONSE>,
    /// The index of the member whose value is read next.
    number: usize,
}

impl<'de, A: MapAccess<'de>, const RESPONSE: bool> MapAccess<'de> for Entries<'_, A, RESPONSE> {
    type Error = A::Error;

    /// Keys are always strings, so they need no wrapper.
    #[inline]
    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, A::Error> {
        match self.inner.next_key_seed(seed) {
            Ok(key) => Ok(key),
            Err(error) => Err(self.trail.step(self.number, error)),
        }
    }

    #[inline]
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        match self.inner.next_value_seed(Part { seed, trail: self.trail }) {
            Ok(value) => {
                self.number += 1;
                Ok(value)
            }
            Err(error) => Err(self.trail.step(self.number, error)),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        self.inner.size_hint()
    }
}

/// Reads an externally tagged enum: a string for a unit variant, otherwise an object with one
/// entry.
pub(super) struct Variants<'t, V, const RESPONSE: bool> {
    pub(super) visitor: V,
    pub(super) trail: &'t Trail<RESPONSE>,
}

impl<'de, V: Visitor<'de>, const RESPONSE: bool> Visitor<'de> for Variants<'_, V, RESPONSE> {
    type Value = V::Value;

    pass_on_expecting! { visitor }

    #[inline]
    fn visit_str<E: Error>(self, name: &str) -> Result<V::Value, E> {
        self.visitor.visit_enum(StrDeserializer::new(name))
    }

    #[inline]
    fn visit_borrowed_str<E: Error>(self, name: &'de str) -> Result<V::Value, E> {
        self.visitor.visit_enum(BorrowedStrDeserializer::new(name))
    }

    #[inline]
    fn visit_map<A: MapAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let mut entries = Entries { inner, trail: self.trail, number: 0 };
        let value = self.visitor.visit_enum(Variant(&mut entries))?;
        match entries.next_key::<IgnoredAny>()? {
            None => Ok(value),
            Some(IgnoredAny) => Err(A::Error::custom("expected one variant, found a second key")),
        }
    }
}

/// An enum variant with data, read from an object with a single entry.
struct Variant<'a, A>(&'a mut A);

impl<'de, A: MapAccess<'de>> EnumAccess<'de> for Variant<'_, A> {
    type Error = A::Error;
    type Variant = Self;

    #[inline]
    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), A::Error> {
        match self.0.next_key_seed(seed)? {
            Some(name) => Ok((name, self)),
            None => Err(A::Error::custom("no variant in an empty object")),
        }
    }
}

impl<'de, A: MapAccess<'de>> VariantAccess<'de> for Variant<'_, A> {
    type Error = A::Error;

    fn unit_variant(self) -> Result<(), A::Error> {
        Err(A::Error::invalid_type(Unexpected::Map, &"a string, as the variant has no values"))
    }

    #[inline]
    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(seed)
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, A::Error> {
        self.0.next_value_seed(List(visitor))
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(
        self,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, A::Error> {
        self.0.next_value_seed(Object(visitor))
    }
}

/// Reads the fields of a tuple variant from a JSON array.
struct List<V>(V);

impl<'de, V: Visitor<'de>> DeserializeSeed<'de> for List<V> {
    type Value = V::Value;

    #[inline]
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<V::Value, D::Error> {
        deserializer.deserialize_seq(self.0)
    }
}

/// Reads the fields of a struct variant from a JSON object.
struct Object<V>(V);

impl<'de, V: Visitor<'de>> DeserializeSeed<'de> for Object<V> {
    type Value = V::Value;

    #[inline]
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<V::Value, D::Error> {
        deserializer.deserialize_map(self.0)
    }
}
