//! Respells the scalars of a value, and then reads it as its type does.

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::Format;
use crate::codec::times::{self, WITH_OFFSET, WITHOUT_OFFSET};

pub(super) fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(
    format: Format,
    deserializer: D,
) -> Result<T, D::Error> {
    if format == Format::Decimal {
        // Decimals read numbers anyway, and a `Value` would round them.
        return T::deserialize(deserializer);
    }
    let sent = Value::deserialize(deserializer)?;
    let read = |respell: &dyn Fn(&Value) -> Result<Value, &'static str>| {
        let strict = each_scalar(&sent, respell).map_err(serde_json::Error::custom)?;
        T::deserialize(strict)
    };
    let value = if format == Format::LongAsString {
        read(&|scalar| Ok(integer(scalar)))
    } else {
        // Each of chrono's two types refuses the layout of the other.
        read(&|scalar| time(format, scalar, WITHOUT_OFFSET))
            .or_else(|_| read(&|scalar| time(format, scalar, WITH_OFFSET)))
    };
    value.map_err(Error::custom)
}

fn each_scalar(
    value: &Value,
    respell: &dyn Fn(&Value) -> Result<Value, &'static str>,
) -> Result<Value, &'static str> {
    match value {
        Value::Array(items) => items.iter().map(|item| each_scalar(item, respell)).collect(),
        // Jackson takes an empty input for `null`.
        Value::String(text) if text.trim().is_empty() => Ok(Value::Null),
        scalar => respell(scalar),
    }
}

/// Returns the number in a string. Any other value is left for the type to judge.
fn integer(sent: &Value) -> Value {
    let text = sent.as_str().unwrap_or_default().trim();
    let signed = text.parse::<i64>().map(Value::from);
    signed.or_else(|_| text.parse::<u64>().map(Value::from)).unwrap_or_else(|_| sent.clone())
}

fn time(format: Format, sent: &Value, layout: &str) -> Result<Value, &'static str> {
    // In this format, a number is known to count milliseconds, however small it is.
    let millis = sent.as_i64().filter(|_| format == Format::Timestamp);
    let json = millis.and_then(times::utc_json).unwrap_or_else(|| sent.to_string());
    let json = times::respelled_json(&json, layout).transpose()?.unwrap_or(json);
    serde_json::from_str(&json).or(Err("this is no time"))
}
