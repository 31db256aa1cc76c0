//! Collations that compare texts by the values that they spell.

use std::borrow::Cow;
use std::cmp::Ordering;

use chrono::{SubsecRound as _, Timelike as _};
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
    let [left, right] =
        [left, right].map(|text| match text.contains('e').then(|| text.parse::<f64>()) {
            Some(Ok(number)) => Cow::Owned(number.to_string()),
            _ => Cow::Borrowed(text),
        });
    decimal::compare(&left, &right)
}

/// Like [`decimals`], but other texts come last and keep their order. A collation spreads to the
/// whole expression around it, such as a `CASE` that returns names.
fn numbers(left: &str, right: &str) -> Ordering {
    match [left, right].map(|text| text.parse::<f64>().is_ok_and(f64::is_finite)) {
        [true, true] => decimals(left, right),
        [one, other] => other.cmp(&one).then_with(|| left.cmp(right)),
    }
}

/// Compares by the microsecond. Another text, such as `2026-01`, is compared with the ISO form of
/// a time.
fn times(left: &str, right: &str) -> Ordering {
    let read = |text| {
        let time = parse_date_time(text).map_err(|_| text)?.trunc_subsecs(6);
        Ok::<_, &str>(time.with_nanosecond(time.nanosecond().min(999_999_000)))
    };
    match (read(left), read(right)) {
        (Ok(Some(time)), Err(text)) => format!("{time:?}").as_str().cmp(text),
        (Err(text), Ok(Some(time))) => text.cmp(format!("{time:?}").as_str()),
        (one, other) => one.cmp(&other),
    }
}

/// Makes JSON documents equal if they differ only in spelling and in the order of their members.
fn documents(left: &str, right: &str) -> Ordering {
    let read = |text| {
        let mut value: Value = serde_json::from_str(text).map_err(|_| text)?;
        value.sort_all_objects();
        normalize_numbers(&mut value);
        Ok::<_, &str>(value.to_string())
    };
    if left == right { Ordering::Equal } else { read(left).cmp(&read(right)) }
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
