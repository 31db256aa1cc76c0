//! Reads decimals without rounding.
//!
//! `serde_json` passes a number on as an `f64`, and `rust_decimal` rounds a text that has too many
//! digits. So a number is passed on as its text, and a text that doesn't fit is refused.

use std::any::type_name;

use serde::de::{Deserialize, Deserializer, Error, Unexpected, Visitor};
use serde_json::value::RawValue;

use super::mismatch::mismatch;

/// Maximum number of decimal places of a `Decimal`. Any number with this many digits fits.
const MAX_SCALE: usize = 28;

/// Maximum length and exponent of a `BigDecimal`, whose parsing and arithmetic take quadratic time.
const MAX_DIGITS: usize = 1000;

/// The name of the newtype in which `jackson::decimal` passes a `RawValue` with a JSON number.
pub(crate) const JSON_NUMBER: &str = "$doudou::JsonNumber";

/// Returns the digits in a newtype, if it is a [`JSON_NUMBER`]. Only JSON writers take it as it is.
pub(crate) fn digits_in<T: serde::Serialize + ?Sized>(newtype: &str, value: &T) -> Option<String> {
    if newtype == JSON_NUMBER { serde_json::to_string(value).ok() } else { None }
}

/// Returns whether a visitor is that of `BigDecimal` or of `Decimal`, or `None` for any other. The
/// runtime doesn't depend on their crates, so it can match only names.
#[inline]
pub(super) fn is_big<V>() -> Option<bool> {
    match type_name::<V>() {
        "rust_decimal::serde::DecimalVisitor" => Some(false),
        "bigdecimal::impl_serde::BigDecimalVisitor" => Some(true),
        _ => None,
    }
}

/// Returns what was expected if a number can't be held exactly. Other errors are left to its parser.
#[inline]
pub(super) fn check(text: &str, is_big: bool) -> Result<(), &'static str> {
    if is_short(text.as_bytes()) { Ok(()) } else { check_digits(text, is_big) }
}

/// Whether a text has few digits, and neither an exponent nor an escape.
#[inline]
pub(super) fn is_short(text: &[u8]) -> bool {
    text.len() <= MAX_SCALE && text.iter().all(|byte| *byte <= b'9')
}

#[cold]
fn check_digits(text: &str, is_big: bool) -> Result<(), &'static str> {
    let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let exponent: i128 = exponent.parse().unwrap_or_default();
    if exponent.unsigned_abs() > MAX_DIGITS as u128 || number.len() > MAX_DIGITS {
        return Err("a decimal whose length and exponent are at most 1000");
    }
    if is_big {
        return Ok(());
    }
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let fraction = fraction.trim_end_matches('0');
    let mut digits = whole.chars().chain(fraction.chars()).filter_map(|digit| digit.to_digit(10));
    let mantissa = digits.try_fold(0, |sum: u128, digit| {
        Some(sum * 10 + u128::from(digit)).filter(|sum| sum >> 96 == 0)
    });
    let fits =
        mantissa.is_some() && fraction.len() + exponent.min(0).unsigned_abs() as usize <= MAX_SCALE;
    if fits { Ok(()) } else { Err("a decimal of at most 28 digits") }
}

fn refusal<E: Error>(text: &str) -> impl FnOnce(&str) -> E {
    move |wanted| E::custom(mismatch(text, wanted))
}

/// Checks the text for a visitor that may be that of a decimal.
#[inline]
pub(crate) fn check_for<V, E: Error>(text: &str) -> Result<(), E> {
    is_big::<V>().map_or(Ok(()), |is_big| check(text, is_big).map_err(refusal(text)))
}

#[inline]
pub(super) fn visit<'de, V: Visitor<'de>, E: Error>(
    text: &str,
    is_big: bool,
    visitor: V,
) -> Result<V::Value, E> {
    check(text, is_big).map_err(refusal(text))?;
    visitor.visit_str(text)
}

/// Removes the final zeros of a JSON number's fraction, which state no scale.
pub(super) fn trimmed(number: &str) -> &str {
    let has_zeros = number.ends_with('0') && number.contains('.') && !number.contains(['e', 'E']);
    if has_zeros { number.trim_end_matches('0').trim_end_matches('.') } else { number }
}

/// Reads a JSON string or number.
#[inline]
pub(super) fn from_json<'de, D: Deserializer<'de>, V: Visitor<'de>>(
    deserializer: D,
    is_big: bool,
    visitor: V,
) -> Result<V::Value, D::Error> {
    let json = <&RawValue>::deserialize(deserializer)?.get();
    match json.as_bytes() {
        [b'"', text @ .., _] if is_short(text) => visitor.visit_str(&json[1..json.len() - 1]),
        [b'"', ..] => {
            visit(&serde_json::from_str::<String>(json).map_err(Error::custom)?, is_big, visitor)
        }
        [b'-' | b'0'..=b'9', ..] => visit(trimmed(json), is_big, visitor),
        _ => Err(Error::invalid_type(Unexpected::Other(json), &visitor)),
    }
}
