//! Reads an untagged enum of scalars from the text of a parameter.

use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error};
use serde_json::Value;

/// An untagged enum that is tried as a number or a boolean, and then as a string.
///
/// Serde gives the deserializer no type hint for such enums, so all text would arrive as a string.
#[derive(Debug)]
pub struct Untagged<T>(pub T);

impl<'de, T: DeserializeOwned> Deserialize<'de> for Untagged<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let typed = text.parse().map(Value::Bool).or_else(|_| text.parse().map(Value::Number));
        let value = typed.and_then(T::deserialize).or_else(|_| T::deserialize(Value::String(text)));
        value.map(Self).map_err(Error::custom)
    }
}
