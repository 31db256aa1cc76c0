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
        let scalar = match text.parse::<bool>() {
            Ok(boolean) => Ok(Value::Bool(boolean)),
            Err(_) => text.parse().map(Value::Number),
        };
        let Ok(value) = scalar.and_then(T::deserialize) else {
            return T::deserialize(Value::String(text)).map(Self).map_err(Error::custom);
        };

        // A variant that takes both a number and a string is a decimal. A long number may have been
        // rounded to an `f64`, while the string has all its digits.
        let may_be_rounded = text.len() > f64::DIGITS as usize;
        if may_be_rounded
            && let Ok(exact) = T::deserialize(Value::String(text))
            && discriminant(&exact) == discriminant(&value)
        {
            return Ok(Self(exact));
        }
        Ok(Self(value))
    }
}
