//! Converts between protobuf messages and the JSON that the method's HTTP route uses.
//!
//! Idempotency keys compare requests and store responses as JSON, so that a retry may use another
//! protocol, or order its map entries differently. The limit on a request's work and the redaction
//! of secrets in errors also read JSON.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde::ser::{Error as _, Serialize, Serializer};
use serde_json::value::RawValue;

use super::decode::{Children, Value};
use super::error::{Error, Result};

impl<'a> Value<'a> {
    /// Appends the decoded value to `out` as JSON text.
    pub(super) fn write_json(self, out: &mut Vec<u8>) -> Result<()> {
        let written = match self {
            Self::Null => serde_json::to_writer(out, &()),
            Self::Bool(value) => serde_json::to_writer(out, &value),
            Self::Signed(number) => serde_json::to_writer(out, &number),
            Self::Unsigned(number) => serde_json::to_writer(out, &number),
            Self::Digits(digits) => match digits.parse::<u128>() {
                Ok(number) => serde_json::to_writer(out, &number),
                Err(_) => serde_json::to_writer(out, &digits.parse::<i128>().map_err(Error::new)?),
            },
            Self::Float(number) => serde_json::to_writer(out, &number),
            Self::Double(number) => serde_json::to_writer(out, &number),
            Self::Text(text) => serde_json::to_writer(out, &text),
            Self::Json(json) => serde_json::to_writer(out, json),
            Self::List(items, _) => return write_list(items, out),
            Self::Object(entries) => return write_object(entries, out),
        };
        written.map_err(Error::new)
    }

    /// Returns a scalar as unquoted text, for use in a URL path, in a query string, or as a map
    /// key.
    pub(super) fn into_text(self) -> Result<Cow<'a, str>> {
        match self {
            Self::Text(text) => return Ok(text),
            // An untagged enum arrives as JSON text. Unquote a string, and reject a list, an object
            // or `null`.
            Self::Json(json) if json.get().starts_with(['"', '[', '{', 'n']) => {
                let text = serde_json::from_str::<String>(json.get());
                return text
                    .map(Cow::Owned)
                    .map_err(|_| Error::new("it must be the JSON of a scalar"));
            }
            _ => {}
        }
        // 24 bytes hold the text of any 64-bit number without a reallocation.
        let mut json = Vec::with_capacity(24);
        self.write_json(&mut json)?;
        String::from_utf8(json).map(Cow::Owned).map_err(Error::new)
    }
}

fn write_list(items: Children<'_>, out: &mut Vec<u8>) -> Result<()> {
    out.push(b'[');
    for (index, item) in items.enumerate() {
        let item = item?;
        if index > 0 {
            out.push(b',');
        }
        item.value.write_json(out).map_err(|error| error.within(item.step))?;
    }
    out.push(b']');
    Ok(())
}

fn write_object(entries: Children<'_>, out: &mut Vec<u8>) -> Result<()> {
    out.push(b'{');
    for (index, entry) in entries.enumerate() {
        let entry = entry?;
        if index > 0 {
            out.push(b',');
        }
        Value::Text(entry.key.into_text()?).write_json(out)?;
        out.push(b':');
        entry.value.write_json(out).map_err(|error| error.within(entry.step))?;
    }
    out.push(b'}');
    Ok(())
}

/// Wraps JSON text so that it serializes as the values it contains.
///
/// `serde_json::Value` isn't used, because it would round 128-bit integers, and reorder keys so
/// that an enum's tag no longer comes first.
pub(super) struct Parsed<'a>(pub(super) &'a RawValue);

impl Serialize for Parsed<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        let text = self.0.get();
        if text.starts_with('{') {
            serializer.collect_map(self.0.deserialize_map(Entries).map_err(S::Error::custom)?)
        } else if text.starts_with('[') {
            let items: Vec<_> = serde_json::from_str(text).map_err(S::Error::custom)?;
            serializer.collect_seq(items.into_iter().map(Parsed))
        } else if let Ok(number) = text.parse::<i128>() {
            serializer.serialize_i128(number)
        } else if let Ok(number) = text.parse::<u128>() {
            serializer.serialize_u128(number)
        } else {
            text.parse::<serde_json::Value>().map_err(S::Error::custom)?.serialize(serializer)
        }
    }
}

struct Entries;

impl<'a> Visitor<'a> for Entries {
    type Value = Vec<(String, Parsed<'a>)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> std::result::Result<Self::Value, A::Error> {
        let mut entries = Vec::new();
        while let Some((key, value)) = map.next_entry()? {
            entries.push((key, Parsed(value)));
        }
        Ok(entries)
    }
}
