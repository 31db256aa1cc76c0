//! Serde functions for an `Option<Option<T>>` field: `None` is absent and `Some(None)` is `null`.
//!
//! Write `#[serde(default, with = "doudou_rt::patch", skip_serializing_if = "Option::is_none")]`
//! on the field. [`Maybe`](crate::Maybe) has the same three states, with names.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Serializes a field that is present.
///
/// # Errors
///
/// Fails for `None`, which the receiver would read as `null`.
pub fn serialize<T: Serialize, S: Serializer>(
    field: &Option<Option<T>>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    field.as_ref().ok_or_else(|| super::not_skipped("Option::is_none"))?.serialize(serializer)
}

/// Deserializes a field that is present.
///
/// # Errors
///
/// Fails if the value is neither `null` nor a `T`.
pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(deserializer).map(Some)
}
