//! Collations that compare texts by the values that they spell.

use std::borrow::Cow;
use std::cmp::Ordering;

use chrono::{NaiveDateTime, SubsecRound as _, Timelike as _};
use serde_json::Value;

use crate::sql::decimal;
use crate::value::parse_date_time;

type Compare = fn(&str, &str) -> Ordering;

pub(super) const ALL: [(&str, Compare); 5] = [
    ("decimal", decimals),
    ("doudou_number", numbers),
    ("doudou_time", times),
    ("doudou_json", documents),
    ("doudou_phrase", super::search::has_phrase),
];

/// Also reads the exponent with which SQLite writes a large or small float.
fn decimals(left: &str, right: &str) -> Ordering {
    decimal::compare(&without_exponent(left), &without_exponent(right))
}

fn without_exponent(text: &str) -> Cow<'_, str> {
    if text.contains('e')
        && let Ok(number) = text.parse::<f64>()
    {
        return Cow::Owned(number.to_string());
    }
    Cow::Borrowed(text)
}

/// Like [`decimals`], but other texts come last and keep their order. A collation spreads to the
/// whole expression around it, such as a `CASE` that returns names.
fn numbers(left: &str, right: &str) -> Ordering {
    let is_number = |text: &str| text.parse::<f64>().is_ok_and(f64::is_finite);
    match (is_number(left), is_number(right)) {
        (true, true) => decimals(left, right),
        (true, false) => Ordering::Less,
        (false, true) => Ordering::Greater,
        (false, false) => left.cmp(right),
    }
}

/// Compares by the microsecond. Another text, such as `2026-01`, is compared with the ISO form of
/// a time.
fn times(left: &str, right: &str) -> Ordering {
    match (read_time(left), read_time(right)) {
        (Some(left), Some(right)) => left.cmp(&right),
        (Some(time), None) => format!("{time:?}").as_str().cmp(right),
        (None, Some(time)) => left.cmp(format!("{time:?}").as_str()),
        (None, None) => left.cmp(right),
    }
}

/// Parses a time to the microsecond. A leap second becomes the last microsecond before it.
fn read_time(text: &str) -> Option<NaiveDateTime> {
    let time = parse_date_time(text).ok()?.trunc_subsecs(6);
    time.with_nanosecond(time.nanosecond().min(999_999_000))
}

/// Makes JSON documents equal if they differ only in spelling and in the order of their members.
fn documents(left: &str, right: &str) -> Ordering {
    if left == right { Ordering::Equal } else { canonical_json(left).cmp(&canonical_json(right)) }
}

/// Returns the canonical form of a document. Any other text is the error, and so sorts last.
fn canonical_json(text: &str) -> Result<String, &str> {
    let mut value: Value = serde_json::from_str(text).map_err(|_| text)?;
    value.sort_all_objects();
    normalize_numbers(&mut value);
    Ok(value.to_string())
}

/// Turns `1.0` into `1`.
fn normalize_numbers(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(normalize_numbers),
        Value::Object(members) => members.values_mut().for_each(normalize_numbers),
        Value::Number(number) if number.is_f64() => {
            if let Some(whole) =
                number.as_f64().filter(|number| number.fract() == 0.0 && number.abs() < 9e15)
            {
                *value = (whole as i64).into();
            }
        }
        _ => {}
    }
}
