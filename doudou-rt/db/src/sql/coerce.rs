//! Converts a value to the type of a column, so that no database converts it by its own rules.
//!
//! Where a column can't compare as its field does, its `Form` has an expression that can.

use chrono::{Datelike as _, NaiveDateTime, Timelike as _};

use super::decimal;
use crate::table::{Column, Type};
use crate::value::Bound;

const MISFIT: &str =
    "the column's type cannot hold it; change the field's type or its `#[dd(type = \"…\")]`";

/// Whether a value is encoded to be stored or compared. Only a stored value is reduced to the
/// precision of its column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Store,
    Compare,
}

/// Converts a value to `ty`, or only checks it if the type is unknown. The error is a reason.
pub(crate) fn coerce(value: Bound, ty: Option<&Type>, purpose: Purpose) -> Result<Bound, String> {
    use Bound::{Bytes, Date, DateTime, Float, Integer, Text, Time, Timestamp, Uuid};
    let year = match &value {
        Date(date) => date.year(),
        DateTime(time) | Timestamp(time) => time.year(),
        _ => 0,
    };
    if !(0..=9999).contains(&year) {
        return Err("the year is not between 0 and 9999".into());
    }
    Ok(match (value, ty) {
        (Bound::Invalid(reason), _) => return Err(reason),
        (Bound::Bool(flag), _) => return coerce(Integer(flag.into()), ty, purpose),
        (Float(number), _) if !number.is_finite() => return Err("it is not finite".into()),
        (Uuid(uuid), Some(Type::Native)) => Text(uuid.to_string()),
        (value @ Bound::Null, _)
        | (value, None | Some(Type::Native))
        | (value @ Integer(_), Some(Type::Integer { .. }))
        | (value @ Integer(0 | 1), Some(Type::Bool))
        | (value @ (Uuid(_) | Text(_)), Some(Type::Uuid))
        | (value @ Text(_), Some(Type::Date | Type::DateTime { .. })) => value,
        (value, Some(Type::Integer { .. })) => to_integer(value, purpose)?,
        (value, Some(Type::Decimal { scale, .. })) => to_decimal(value, *scale, purpose)?,
        (value, Some(Type::Numeric)) => {
            let text = number_text(value)?;
            let scale = text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
            Bound::Decimal(decimal::rescale(&text, scale).ok_or("it is not a decimal number")?)
        }
        // Adding zero turns -0 into 0, which an index can tell apart.
        (Float(number), Some(Type::Float { .. })) => Float(number + 0.0),
        (value, Some(Type::Float { .. })) => {
            let number =
                number_text(value)?.parse::<f64>().ok().filter(|number| number.is_finite());
            Float(number.ok_or("it is not a number")? + 0.0)
        }
        (Date(date), Some(Type::Date | Type::DateTime { .. })) => DateTime(date.into()),
        (DateTime(time) | Timestamp(time), Some(Type::Date)) if purpose == Purpose::Store => {
            DateTime(time.date().into())
        }
        (DateTime(time) | Timestamp(time), Some(Type::Date)) => DateTime(time),
        // Cutting here gives one result everywhere: some servers would round.
        (DateTime(time) | Timestamp(time), Some(Type::DateTime { digits, .. })) => {
            let nanos = truncate_micros(micros(time), *digits, purpose) * 1000;
            DateTime(time.with_nanosecond(nanos as u32).unwrap_or(time))
        }
        (Time(micros), Some(Type::Time(digits))) => Time(truncate_micros(micros, *digits, purpose)),
        // A field reads a time as its microseconds.
        (Integer(number), Some(Type::Time(_))) => {
            return coerce(Time(number.try_into().map_err(|_| MISFIT)?), ty, purpose);
        }
        (Text(text), Some(Type::Time(_))) => match text.parse() {
            Ok(micros) => return coerce(Time(micros), ty, purpose),
            Err(_) => Text(text),
        },
        (Bytes(bytes), Some(Type::Uuid)) => {
            Uuid(uuid::Uuid::from_slice(&bytes).map_err(|_| MISFIT)?)
        }
        (_, Some(Type::Date | Type::DateTime { .. } | Type::Time(_) | Type::Bool | Type::Uuid)) => {
            return Err(MISFIT.into());
        }
        // The remaining types hold characters or bytes.
        (value @ (Date(_) | DateTime(_) | Timestamp(_)), _)
        | (value @ Bytes(_), Some(Type::Binary { .. })) => value,
        (Uuid(uuid), Some(Type::Binary { .. })) => Bytes(uuid.as_bytes().into()),
        // A UUID with hyphens has 36 characters.
        (Uuid(uuid), Some(Type::Text { length: Some(..36), .. })) => {
            Text(uuid.simple().to_string())
        }
        (value, Some(ty)) => {
            let text = match value {
                Bytes(bytes) => String::from_utf8(bytes).map_err(|_| "it is not UTF-8 text")?,
                Uuid(uuid) => uuid.to_string(),
                Float(number) => format!("{number:?}"),
                value => number_text(value)?,
            };
            if matches!(ty, Type::Binary { .. }) { Bytes(text.into()) } else { Text(text) }
        }
    })
}

/// Like [`coerce`], for a value that `column` stores as `ty`. A decimal is rounded only if the program
/// has chosen the column's scale.
pub(crate) fn coerce_stored(value: Bound, column: &Column, ty: &Type) -> Result<Bound, String> {
    if let (Bound::Decimal(text), Type::Decimal { scale, .. }) = (&value, ty)
        && !column.may_round
        && decimal::scale(text) > usize::from(*scale)
    {
        return Err(format!("it has more than {scale} decimal places; round it"));
    }
    coerce(value, Some(ty), Purpose::Store)
}

/// Converts a value for an integer column. A number with a fraction is rounded only if it is stored.
/// Otherwise it stays a decimal, and so does a number that exceeds `i128`.
fn to_integer(value: Bound, purpose: Purpose) -> Result<Bound, String> {
    let is_text = matches!(value, Bound::Text(_));
    let text = number_text(value)?;
    let rounded = decimal::rescale(&text, 0).ok_or("it is not a number")?;
    // A text is a name rather than an amount, and rounded it would name another row.
    if is_text && purpose == Purpose::Store && decimal::scale(&text) > 0 {
        return Err("it is not a whole number".into());
    }
    Ok(match rounded.parse::<i128>() {
        Ok(number) if purpose == Purpose::Store || decimal::scale(&text) == 0 => {
            Bound::Integer(number)
        }
        _ => Bound::Decimal(text),
    })
}

/// Converts a value for a decimal column. A compared value keeps its further decimal places.
fn to_decimal(value: Bound, column_scale: u8, purpose: Purpose) -> Result<Bound, String> {
    let text = number_text(value)?;
    let scale = match purpose {
        Purpose::Store => usize::from(column_scale),
        Purpose::Compare => decimal::scale(&text).max(usize::from(column_scale)),
    };
    Ok(Bound::Decimal(decimal::rescale(&text, scale).ok_or("it is not a decimal number")?))
}

/// Truncates microseconds to a column's fractional `digits`, if they are stored.
fn truncate_micros(micros: i64, digits: u8, purpose: Purpose) -> i64 {
    match purpose {
        Purpose::Store => micros - micros % 10_i64.pow(6_u32.saturating_sub(digits.into())),
        Purpose::Compare => micros,
    }
}

/// Fails unless a column of this type can hold a point in time.
pub(crate) fn coerce_now(ty: &Type) -> Result<(), String> {
    coerce(Bound::DateTime(NaiveDateTime::default()), Some(ty), Purpose::Store).map(drop)
}

/// Returns a number in plain notation, or a text as it is.
fn number_text(value: Bound) -> Result<String, &'static str> {
    match value {
        Bound::Integer(number) => Ok(number.to_string()),
        Bound::Time(micros) => Ok(micros.to_string()),
        Bound::Float(number) => Ok(number.to_string()),
        Bound::Decimal(text) | Bound::Text(text) => Ok(text),
        _ => Err(MISFIT),
    }
}

/// Returns the fraction of a second. A leap second counts as the last microsecond before it.
fn micros(time: NaiveDateTime) -> i64 {
    (time.nanosecond() / 1000).min(999_999).into()
}

/// Writes a time with as many digits as `ty` has, and returns whether that omits any but zeros.
pub(crate) fn date_text(time: NaiveDateTime, separator: char, ty: &Type) -> (String, bool) {
    let date = time.date();
    let hour = time.hour();
    let minute = time.minute();
    let second = time.second();
    let mut text =
        format!("{date}{separator}{hour:02}:{minute:02}:{second:02}.{:06}", micros(time));
    let length = match ty {
        Type::Date => 10,
        Type::DateTime { digits: 0, .. } => 19,
        Type::DateTime { digits, .. } => 20 + usize::from(*digits),
        _ => text.len(),
    };
    let is_finer = text.bytes().skip(length).any(|byte| matches!(byte, b'1'..=b'9'));
    text.truncate(length);
    (text, is_finer)
}

/// Writes a duration as `[-]hh:mm:ss.ffffff`.
pub(crate) fn clock_text(micros: i64) -> String {
    let sign = if micros < 0 { "-" } else { "" };
    let seconds = micros.unsigned_abs() / 1_000_000;
    let micros = micros.unsigned_abs() % 1_000_000;
    let hours = seconds / 3600;
    let minutes = seconds / 60 % 60;
    let seconds = seconds % 60;
    format!("{sign}{hours:02}:{minutes:02}:{seconds:02}.{micros:06}")
}
