//! Reads an untagged enum of scalars from the text of a parameter.

use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error};
use serde_json::Value;
use std::mem::discriminant;

/// An untagged enum that is tried as a number or a boolean, and then as a string.
///
/// Serde gives the deserializer no type hint for such enums, so all text would arrive as a string.
#[derive(Debug)]
pub struct Untagged<T>(pub T);

impl<'de, T: DeserializeOwned> Deserialize<'de> for Untagged<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let typed = text.parse().map(Value::Bool).or_else(|_| text.parse().map(Value::Number));
        let may_round = text.len() > f64::DIGITS as usize;
        let as_text = || T::deserialize(Value::String(text));
        let value = match typed.and_then(T::deserialize) {
            // A variant that takes both is a decimal, which only the text gives all its digits.
            Ok(value) if may_round => Ok(as_text()
                .ok()
                .filter(|exact| discriminant(exact) == discriminant(&value))
                .unwrap_or(value)),
            value => value.or_else(|_| as_text()),
        };
        value.map(Self).map_err(Error::custom)
    }
}
