//! A work limit for JSON that serde would decode in more than linear time or memory.
//!
//! serde buffers an untagged enum or a flattened field and may read the buffer several times. In a
//! recursive type, this multiplies with each level. A deserializer can neither observe nor stop
//! that work. So the generator describes such types as [`Shape`]s, and the cost of a document is
//! estimated before serde sees it.

pub(crate) mod cost;
mod node;

use crate::Problem;
use serde::de::{DeserializeOwned, Error};

/// The structure of a type, for the work limit and for the check of requests.
#[non_exhaustive]
pub enum Shape {
    /// A type without nested values.
    Scalar,
    /// A type that reads any JSON value once.
    Any,
    /// An `Option`.
    Optional(&'static Self),
    /// A newtype.
    Newtype(&'static Self),
    /// A list of elements.
    List(&'static Self),
    /// A tuple struct.
    Tuple(&'static [&'static Self]),
    /// A map with values of this shape.
    Map(&'static Self),
    /// A struct: its named fields and its flattened fields.
    Struct(&'static [Member], &'static [&'static Self]),
    /// A struct variant of an untagged enum. Unlike a struct, it isn't read from an array.
    ObjectOnly(&'static Self),
    /// An externally tagged enum.
    External(&'static [Member]),
    /// An internally tagged enum: the key of the tag, and the variants.
    Internal(&'static str, &'static [Member]),
    /// An adjacently tagged enum: the keys of the tag and the content, and the variants.
    Adjacent(&'static str, &'static str, &'static [Member]),
    /// An untagged enum.
    Untagged(&'static [&'static Self]),
    /// A variant without values.
    Unit,
    /// A boolean.
    Bool,
    /// A string.
    Text,
    /// A string that is never empty, such as a date.
    Formatted,
    /// A time with the layout that its type reads, such as `0000-00-00T00:00:00`. A final `Z` stands
    /// for an offset.
    Time(&'static str),
    /// A `BigDecimal` if `true`, otherwise a `Decimal`.
    Decimal(bool),
    /// An `f32`.
    Float,
    /// An `f64`.
    Double,
    /// An integer with its minimum and maximum.
    Integer(i64, u64),
    /// An enum that is one of these numbers.
    Numbers(&'static [i128]),
    /// A list with exactly this many items.
    Length(usize, &'static Self),
    /// A struct or adjacently tagged enum that allows no other keys.
    Closed(&'static Self),
    /// A field or adjacent content that must be present.
    Required(&'static Self),
    /// A field that must not be `null`.
    NotNull(&'static Self),
    /// An integer whose range only its decoder knows.
    WideInteger,
}

/// A field or variant: its name and aliases, and its shape. Without names, it matches any name.
pub(crate) type Member = (&'static [&'static str], &'static Shape);

/// Returns the shape of the field or variant with this name.
pub(crate) fn find_member(members: &[Member], name: &[u8]) -> Option<&'static Shape> {
    let matches = |names: &[&str]| {
        names.is_empty() || names.iter().any(|candidate| candidate.as_bytes() == name)
    };
    members.iter().find(|(names, _)| matches(names)).map(|(_, shape)| *shape)
}

/// Removes a byte order mark, which a parser may ignore (RFC 8259, section 8.1).
#[inline]
pub(crate) fn without_bom(json: &[u8]) -> &[u8] {
    json.strip_prefix(b"\xef\xbb\xbf").unwrap_or(json)
}

impl Shape {
    /// Removes the restrictions, which don't affect the cost of decoding.
    pub(crate) fn unrestricted(&self) -> &Self {
        match self {
            Self::Length(_, inner)
            | Self::Closed(inner)
            | Self::Required(inner)
            | Self::NotNull(inner) => inner.unrestricted(),
            shape => shape,
        }
    }

    /// Fails if decoding `json` could exceed the work limit.
    ///
    /// Malformed JSON fails too, because serde would decode everything before the syntax error.
    pub(crate) fn check(&self, json: &[u8]) -> Result<(), serde_json::Error> {
        self.check_times(json, 1)
    }

    /// Like [`check`](Self::check), for a text that is decoded several times.
    pub(crate) fn check_times(&self, json: &[u8], times: u32) -> Result<(), serde_json::Error> {
        let document: node::Node<'_> = serde_json::from_slice(without_bom(json))?;
        cost::check(self, &document, json.len() as u64, times).map_err(Error::custom)
    }
}

impl std::fmt::Debug for Shape {
    /// Omits the content, which is usually cyclic.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Shape(..)")
    }
}

/// Decodes an extension member of a problem. Returns `None` if it isn't a `T` or would exceed the
/// work limit for decoding.
pub fn member_limited<T: DeserializeOwned>(
    problem: &Problem,
    name: &str,
    shape: &Shape,
) -> Option<T> {
    let value: serde_json::Value = problem.get(name)?;
    shape.check(value.to_string().as_bytes()).ok()?;
    T::deserialize(value).ok()
}
