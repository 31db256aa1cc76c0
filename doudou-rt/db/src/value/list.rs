//! [`Value`] for `Vec`. A list travels as a JSON array, which a database with arrays converts.
//!
//! Equal elements have equal JSON, so that a list can be searched: decimals lose their trailing
//! zeros, and times are in UTC.

use chrono::{SubsecRound as _, Timelike as _};
use doudou_text::hex;
use serde_json::Value as Json;

use super::bound::{Bound, iso_text};
use super::cell::{Cell, Content};
use super::field::FieldKind;
use super::traits::{Field, Value};
use crate::error::BoxError;

/// A `Vec<u8>` is binary data. Any other is an array on PostgreSQL, and JSON on other databases.
impl<V: Value> Value for Vec<V> {
    const KIND: FieldKind = V::LIST_KIND;

    fn to_bound(&self) -> Bound {
        V::bind_list(self)
    }

    fn into_bound(self) -> Bound {
        V::bind_owned_list(self)
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        V::read_list(cell)
    }
}

impl<V: Value> Value for Vec<Option<V>> {
    const KIND: FieldKind = FieldKind::Json;

    fn to_bound(&self) -> Bound {
        bind(self)
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        let optional = |item| if item == Json::Null { Ok(None) } else { element(item).map(Some) };
        items(cell)?.into_iter().map(optional).collect()
    }
}

impl Bound {
    /// Returns the JSON text of this value as an element of a list with values of this kind.
    pub(crate) fn into_element(self, kind: FieldKind) -> Self {
        let quoted = |text: String| Json::from(text).to_string();
        Self::Text(match self {
            Self::Invalid(_) => return self,
            Self::Null => "null".to_owned(),
            Self::Bool(flag) => flag.to_string(),
            Self::Integer(flag) if kind == FieldKind::Bool => (flag != 0).to_string(),
            Self::Integer(number) => number.to_string(),
            Self::Time(micros) => micros.to_string(),
            Self::Float(number) if !number.is_finite() => return Self::invalid("it is not finite"),
            // Adding zero turns `-0.0` into `0.0`, so that the two have equal JSON.
            Self::Float(number) => Json::from(number + 0.0).to_string(),
            Self::Decimal(text) if text.contains('.') => {
                quoted(text.trim_end_matches('0').trim_end_matches('.').to_owned())
            }
            Self::Text(document) if kind == FieldKind::Json => document,
            Self::Text(text) | Self::Decimal(text) => quoted(text),
            Self::Bytes(bytes) if kind == FieldKind::Bytes => quoted(to_hex(&bytes)),
            // Reading could not tell these from a text.
            Self::Bytes(_) => return Self::invalid("binary data in a list must be a `Vec<u8>`"),
            Self::Uuid(uuid) => quoted(uuid.to_string()),
            Self::Date(date) => quoted(date.to_string()),
            Self::DateTime(time) | Self::Timestamp(time) => {
                // A leap second counts as the last microsecond before it.
                let time = time.with_nanosecond(time.nanosecond().min(999_999_999)).unwrap_or(time);
                quoted(iso_text(time.trunc_subsecs(6)))
            }
        })
    }
}

pub(super) fn bind<V: Field>(items: &[V]) -> Bound {
    let mut texts = Vec::with_capacity(items.len());
    for item in items {
        match item.bind().into_element(V::Plain::KIND) {
            Bound::Text(text) => texts.push(text),
            invalid => return invalid,
        }
    }
    let list = Bound::Text(format!("[{}]", texts.join(",")));
    // A document may be too deep for one more level.
    if V::Plain::KIND == FieldKind::Json { list.read_as::<Json>() } else { list }
}

pub(super) fn read<V: Value>(cell: Cell<'_>) -> Result<Vec<V>, BoxError> {
    items(cell)?.into_iter().map(element).collect()
}

fn items(cell: Cell<'_>) -> Result<Vec<Json>, BoxError> {
    Ok(serde_json::from_slice(cell.bytes()?)?)
}

fn element<V: Value>(item: Json) -> Result<V, BoxError> {
    let bytes = match item {
        _ if V::KIND == FieldKind::Json => item.to_string().into_bytes(),
        Json::Null => return Err("an element is NULL, but its type is not an `Option`".into()),
        Json::Bool(flag) => return V::from_cell(Cell::new(Content::Signed(flag.into()))),
        Json::String(text) if V::KIND == FieldKind::Bytes => {
            from_hex(&text).ok_or("an element is not binary data")?
        }
        Json::String(text) => text.into_bytes(),
        _ => item.to_string().into_bytes(),
    };
    V::from_cell(Cell::new(Content::Bytes(&bytes)))
}

/// Writes bytes as `\x00ff`.
pub(crate) fn to_hex(bytes: &[u8]) -> String {
    format!("\\x{}", hex::encode(bytes))
}

pub(crate) fn from_hex(text: &str) -> Option<Vec<u8>> {
    hex::decode(text.strip_prefix("\\x")?)
}
