//! Writes a value as its type does, and then respells its scalars.

use serde::ser::Error;
use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;

use super::Format;
use crate::codec::{decimal, times};

pub(super) fn serialize<T: Serialize, S: Serializer>(
    format: Format,
    value: &T,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let value = serde_json::to_value(value).map_err(Error::custom)?;
    Formatted { format, value: &value }.serialize(serializer)
}

struct Formatted<'a> {
    format: Format,
    value: &'a Value,
}

impl Serialize for Formatted<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { format, value } = *self;
        let unfit = || Error::custom(format_args!("{value} can't be written in Jackson's format"));
        match (value, format) {
            (Value::Null, _) => serializer.serialize_none(),
            (Value::Array(items), _) => {
                serializer.collect_seq(items.iter().map(|value| Self { format, value }))
            }
            (Value::Number(number), Format::LongAsString) => serializer.collect_str(number),
            // A feature of `rust_decimal` makes it write numbers.
            (Value::Number(number), Format::Decimal) => number.serialize(serializer),
            (Value::String(digits), Format::Decimal) => write_number(digits, serializer),
            (Value::String(time), Format::Timestamp) => {
                serializer.serialize_i64(times::to_millis(time).ok_or_else(unfit)?)
            }
            (Value::String(time), Format::DateTime) => {
                let json = times::local_json(time).ok_or_else(unfit)?;
                serializer.serialize_str(json.trim_matches('"'))
            }
            (Value::String(time), Format::IsoUtc) => {
                let json = times::to_millis(time).and_then(times::utc_json).ok_or_else(unfit)?;
                serializer.serialize_str(json.trim_matches('"'))
            }
            _ => Err(unfit()),
        }
    }
}

/// serde's data model has no decimals, but JSON writers take a `RawValue` as it is.
fn write_number<S: Serializer>(digits: &str, serializer: S) -> Result<S::Ok, S::Error> {
    let number: &RawValue = serde_json::from_str(digits).map_err(Error::custom)?;
    serializer.serialize_newtype_struct(decimal::JSON_NUMBER, number)
}
