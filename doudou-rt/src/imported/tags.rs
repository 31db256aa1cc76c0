//! Internally tagged enums that keep the values of unknown tags.
//!
//! serde's own representation buffers the value in a form that loses the location of an error. So
//! the enum is derived as externally tagged, and these functions convert between the two forms.

use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serializer};
use serde_json::{Map, Value};

use super::{Tracked, decode};

type Read<T> = fn(Tracked<'_, '_, '_>) -> serde_json::Result<T>;

/// Reads an object whose member `tag` names the variant. A tag that isn't `known` gives `unknown`.
///
/// # Errors
/// The value is no object, has no tag, or doesn't fit the variant of a known tag.
pub fn read_tagged<'de, T, D: Deserializer<'de>>(
    from: D,
    tag: &'static str,
    known: &[&str],
    read: Read<T>,
    unknown: fn(Value) -> T,
) -> Result<T, D::Error> {
    from.deserialize_map(Tagged { tag, known, read, unknown })
}

/// Decodes within the visitor, so that `serde_json` gives an error the position of this object.
struct Tagged<'a, T> {
    tag: &'static str,
    known: &'a [&'a str],
    read: Read<T>,
    unknown: fn(Value) -> T,
}

impl<'de, T> Visitor<'de> for Tagged<'_, T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an object with `{}`", self.tag)
    }

    fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<T, A::Error> {
        let mut members = Map::deserialize(MapAccessDeserializer::new(members))?;
        let sent_name = members.get(self.tag).ok_or_else(|| Error::missing_field(self.tag))?;
        let Some(name) = self.known.iter().find(|known| sent_name == **known) else {
            return Ok((self.unknown)(members.into()));
        };
        members.remove(self.tag);

        // A variant without fields is read from its name alone.
        if let Ok(variant) = decode(&Value::from(*name), 0, self.read) {
            return Ok(variant);
        }
        // The input has no member with the variant's name, so an error's pointer skips that.
        let externally_tagged = Value::from_iter([(*name, members)]);
        decode(&externally_tagged, 1, self.read).map_err(Error::custom)
    }
}

/// Writes a variant as an object with the member `tag`. `write` gives its externally tagged form.
///
/// # Errors
/// The variant can't be written.
pub fn write_tagged<S: Serializer>(
    tag: &str,
    write: impl FnOnce(serde_json::value::Serializer) -> serde_json::Result<Value>,
    to: S,
) -> Result<S::Ok, S::Error> {
    let external = write(serde_json::value::Serializer).map_err(serde::ser::Error::custom)?;
    let (name, mut members) = match external {
        Value::Object(outer) => match outer.into_iter().next() {
            Some((name, Value::Object(members))) => (name.into(), members),
            _ => return Err(serde::ser::Error::custom("a tagged variant must be an object")),
        },
        // A variant without fields is written as its name alone.
        name => (name, Map::new()),
    };
    members.remove(tag);
    // Some servers need the tag first.
    let tagged =
        [(tag, &name)].into_iter().chain(members.iter().map(|(key, value)| (&**key, value)));
    to.collect_map(tagged)
}
