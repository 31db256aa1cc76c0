//! The decoders that imported code uses. They accept what real servers send: `null` for an empty
//! list, and values and variants that are newer than the document.

mod empty;
mod tags;
mod unions;

pub use empty::{Optional, OrEmpty, Plain, Reads, read};
pub use serde;
pub use serde_json::Value;
pub use tags::{read_tagged, write_tagged};
pub use unions::{absent, choose, is_counting_typed, write_unknown};

use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error};
use serde_path_to_error::Segment;

use crate::Response;
use crate::codec::{Rejection, pointer};

/// Runs a method of a `#[lenient]` service, which may call [`set_status`](crate::set_status).
pub fn with_chosen_status(
    answer: impl Future<Output = Result<Response, Rejection>>,
) -> impl Future<Output = Result<Response, Rejection>> {
    crate::context::status::scope(answer)
}

/// Reads a boolean that must be `VALUE`, so that it selects the variant of a union.
///
/// # Errors
/// The value is anything else.
pub fn constant<'de, const VALUE: bool, D: Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
    match bool::deserialize(from)? {
        found if found == VALUE => Ok(found),
        _ => Err(Error::custom(format_args!("expected `{VALUE}`"))),
    }
}

/// Returns the start of an error response's body as one line, after a colon.
pub fn explanation(body: &[u8]) -> String {
    match body.trim_ascii() {
        [] => String::new(),
        body => {
            let text = String::from_utf8_lossy(&body[..body.len().min(1024)]);
            format!(": {}", doudou_text::escape::OneLine(text))
        }
    }
}

/// Checks that an enum with `known` values may take another one. Inside a union, an enum with one
/// value selects the variant.
///
/// # Errors
/// The value would select a wrong variant.
pub fn allow_unknown<E: Error>(known: usize) -> Result<(), E> {
    if known == 1 && unions::is_choosing() {
        Err(E::custom("the value belongs to another variant"))
    } else {
        Ok(())
    }
}

/// Decodes a buffered value. The error has the pointer, without its first `skipped` segments.
fn decode<'v, T>(
    value: &'v Value,
    skipped: usize,
    read: fn(Tracked<'_, '_, 'v>) -> serde_json::Result<T>,
) -> Result<T, String> {
    let mut track = serde_path_to_error::Track::new();
    read(Tracked::new(value, &mut track)).map_err(|error| {
        let mut at = String::new();
        for segment in track.path().iter().skip(skipped) {
            match segment {
                Segment::Seq { index } => pointer::push(&mut at, &index.to_string()),
                Segment::Map { key } => pointer::push(&mut at, key),
                Segment::Enum { .. } | Segment::Unknown => {}
            }
        }
        pointer::prefix(&at, &error.to_string())
    })
}

/// The deserializer of buffered values. There is one, so that each type is compiled once for it.
pub type Tracked<'a, 'b, 'v> = serde_path_to_error::Deserializer<'a, 'b, &'v Value>;

/// Decodes the value of one variant of an untagged enum.
pub fn variant<T: DeserializeOwned>(value: &Value) -> Option<T> {
    decode(value, 0, |from| T::deserialize(from)).ok()
}

/// Implements serde's traits for an enum of strings or integers with a variant for other values.
#[doc(hidden)]
#[macro_export]
macro_rules! __imported_values {
    ($name:ident, $unknown:ident($wire:ty), $($variant:ident = $value:literal),*) => {
        const _: () = {
            use $crate::imported::serde;
            impl serde::Serialize for $name {
                fn serialize<__S: serde::Serializer>(&self, to: __S) -> ::core::result::Result<__S::Ok, __S::Error> {
                    match self {
                        $(Self::$variant => serde::Serialize::serialize(&$value, to),)*
                        Self::$unknown(value) if $crate::imported::is_counting_typed(value) => {
                            to.serialize_unit()
                        }
                        Self::$unknown(value) => serde::Serialize::serialize(value, to),
                    }
                }
            }
            impl<'de> serde::Deserialize<'de> for $name {
                fn deserialize<__D: serde::Deserializer<'de>>(from: __D) -> ::core::result::Result<Self, __D::Error> {
                    let value: $wire = serde::Deserialize::deserialize(from)?;
                    $(if value == $value { return Ok(Self::$variant); })*
                    $crate::imported::allow_unknown::<__D::Error>([$(stringify!($variant)),*].len())?;
                    Ok(Self::$unknown(value))
                }
            }
        };
    };
}

/// Implements serde's traits for an internally tagged enum with a variant for other tags. The enum
/// derives them with `remote = "Self"`, as if it were externally tagged.
#[doc(hidden)]
#[macro_export]
macro_rules! __imported_tagged {
    ($name:ident, $unknown:ident, $tag:literal, $known:expr) => {
        const _: () = {
            use $crate::imported::serde;
            impl serde::Serialize for $name {
                fn serialize<__S: serde::Serializer>(
                    &self,
                    to: __S,
                ) -> ::core::result::Result<__S::Ok, __S::Error> {
                    match self {
                        Self::$unknown(value) => $crate::imported::write_unknown(value, to),
                        _ => $crate::imported::write_tagged(
                            $tag,
                            |to| $name::serialize(self, to),
                            to,
                        ),
                    }
                }
            }
            impl<'de> serde::Deserialize<'de> for $name {
                fn deserialize<__D: serde::Deserializer<'de>>(
                    from: __D,
                ) -> ::core::result::Result<Self, __D::Error> {
                    let known = &$known;
                    $crate::imported::read_tagged(
                        from,
                        $tag,
                        known,
                        |value| $name::deserialize(value),
                        Self::$unknown,
                    )
                }
            }
        };
    };
}

/// Implements `Deserialize` for an untagged enum with a variant for other values.
#[doc(hidden)]
#[macro_export]
macro_rules! __imported_untagged {
    ($name:ident, $unknown:ident, $($variant:ident),*) => {
        const _: () = {
            use $crate::imported::serde;
            impl<'de> serde::Deserialize<'de> for $name {
                fn deserialize<__D: serde::Deserializer<'de>>(from: __D) -> ::core::result::Result<Self, __D::Error> {
                    let value = serde::Deserialize::deserialize(from)?;
                    let chosen = $crate::imported::choose(
                        &value,
                        &[$(|value| $crate::imported::variant(value).map(Self::$variant)),*],
                    );
                    Ok(chosen.unwrap_or(Self::$unknown(value)))
                }
            }
        };
    };
}

pub use {
    __imported_tagged as tagged, __imported_untagged as untagged, __imported_values as values,
};
