//! Values that are stored as JSON.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::bound::Bound;
use super::cell::Cell;
use super::field::FieldKind;
use super::finite;
use super::traits::Value;
use crate::error::BoxError;

/// `serde_json` refuses to read more levels than this.
const MAX_DEPTH: usize = 127;

/// A value that is stored as JSON. It is also the column type of a field with `#[sqlx(json)]`.
///
/// A value that cannot be read back, such as one with a NaN, is an `Error::Invalid`.
///
/// With `#[sqlx(json)]`, a field can have any type that serde can serialize and deserialize: a
/// struct, a `HashMap`, a `Vec` of structs, or an enum with data. That needs no dependency on sqlx.
/// You can also declare the field as `db::Json<T>`. That creates the same column, but a struct with
/// such a field can't be used in an API.
///
/// # Comparisons and numbers
///
/// - **Equality ignores formatting.** Two JSON values are equal even if their whitespace or the
///   order of their members differs. MariaDB has two exceptions. It compares escape sequences as
///   they are written, so `"\u00e9"` differs from `"é"`. Before version 10.7, it compares the whole
///   JSON text.
/// - **JSON values can't be ordered.** Sorting by a JSON column, or using `lt` or `min` on it,
///   fails with `Error::Unsupported`.
/// - **Reading a row fails with `Error::Decode` if a number in its JSON would be rounded.**
///   Otherwise a later `update` of that row would store the rounded number. `serde_json::Value`
///   holds only 64-bit integers and `f64`. For longer numbers, declare the field as a `String` and
///   give it the JSON column type with `#[dd(type = "…")]`. A query that reads just that column
///   with `select` doesn't fail; it returns the rounded number.
/// - **Trailing zeros of a number are lost.** `19.90` becomes `19.9`, also inside a list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Json<T>(pub T);

/// A [`Value`] that is a JSON document, so that filters can test its members.
pub trait Document: Value {}

impl<T: Serialize + DeserializeOwned> Document for Json<T> {}
impl Document for serde_json::Value {}

impl Bound {
    /// Serializes a value as JSON text. A NaN or an infinity in it makes it invalid.
    pub fn json(value: &impl Serialize) -> Self {
        let text = serde_json::to_string(value).and_then(|text| {
            // serde_json writes these numbers as `null`.
            if text.contains("null") {
                finite::check(value)?;
            }
            Ok(text)
        });
        text.map_or_else(Self::invalid, Self::Text)
    }

    /// Like [`Self::json`], and also invalid if `T` cannot read the text.
    #[doc(hidden)]
    pub fn readable_json<T: Serialize + DeserializeOwned>(value: &T) -> Self {
        Self::json(value).read_as::<T>()
    }

    pub(super) fn read_as<T: DeserializeOwned>(self) -> Self {
        let Self::Text(text) = &self else { return self };
        match serde_json::from_str::<T>(text) {
            Ok(_) => self,
            Err(error) => Self::Invalid(format!("its JSON could not be read back: {error}")),
        }
    }
}

impl<T: Serialize + DeserializeOwned> Value for Json<T> {
    const KIND: FieldKind = FieldKind::Json;

    fn to_bound(&self) -> Bound {
        Bound::readable_json(&self.0)
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        Ok(serde_json::from_slice(cell.string()?.as_bytes())?)
    }
}

impl Value for serde_json::Value {
    const KIND: FieldKind = FieldKind::Json;

    fn to_bound(&self) -> Bound {
        let text = self.to_string();
        let may_be_too_deep = text.matches(['[', '{']).nth(MAX_DEPTH).is_some();
        if may_be_too_deep { Bound::Text(text).read_as::<Self>() } else { Bound::Text(text) }
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        Json::from_cell(cell).map(|json| json.0)
    }
}
