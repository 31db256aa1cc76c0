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
    let value: serde_json::Result<T> = if format == Format::LongAsString {
        read_respelled(&sent, &|scalar| Ok(integer(scalar)))
    } else {
        // Each of chrono's two types refuses the layout of the other.
        read_respelled(&sent, &|scalar| time(format, scalar, WITHOUT_OFFSET))
            .or_else(|_| read_respelled(&sent, &|scalar| time(format, scalar, WITH_OFFSET)))
    };
    value.map_err(Error::custom)
}

/// Reads a `T` from a copy of `sent` in which `respell` has replaced each scalar.
fn read_respelled<T: DeserializeOwned>(
    sent: &Value,
    respell: &dyn Fn(&Value) -> Result<Value, &'static str>,
) -> serde_json::Result<T> {
    let respelled = each_scalar(sent, respell).map_err(serde_json::Error::custom)?;
    T::deserialize(respelled)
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
    if let Ok(signed) = text.parse::<i64>() {
        return signed.into();
    }
    if let Ok(unsigned) = text.parse::<u64>() {
        return unsigned.into();
    }
    sent.clone()
}

/// Respells a time in `layout`.
fn time(format: Format, sent: &Value, layout: &str) -> Result<Value, &'static str> {
    // In this format, a number is known to count milliseconds, however small it is.
    let mut json = if format == Format::Timestamp
        && let Some(millis) = sent.as_i64()
        && let Some(utc) = times::utc_json(millis)
    {
        utc
    } else {
        sent.to_string()
    };
    if let Some(respelled) = times::respelled_json(&json, layout) {
        json = respelled?;
    }
    serde_json::from_str(&json).or(Err("this is no time"))
}
