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

/// Number of bits in the mantissa of a `Decimal`.
const MANTISSA_BITS: u32 = 96;

/// The name of the newtype in which `jackson::decimal` passes a `RawValue` with a JSON number.
pub(crate) const JSON_NUMBER: &str = "$doudou::JsonNumber";

/// Returns the digits in a newtype, if it is a [`JSON_NUMBER`]. Only JSON writers take it as it is.
pub(crate) fn digits_in<T: serde::Serialize + ?Sized>(newtype: &str, value: &T) -> Option<String> {
    if newtype == JSON_NUMBER { serde_json::to_string(value).ok() } else { None }
}

/// Returns `Some(true)` for the visitor of `BigDecimal`, `Some(false)` for that of `Decimal`, and
/// `None` for any other. The runtime doesn't depend on their crates, so it can match only names.
#[inline]
pub(super) fn is_big<V>() -> Option<bool> {
    match type_name::<V>() {
        "rust_decimal::serde::DecimalVisitor" => Some(false),
        "bigdecimal::impl_serde::BigDecimalVisitor" => Some(true),
        _ => None,
    }
}

/// Fails if the decimal type can't hold a number exactly. The error describes the expected value.
/// Other errors are left to the type's parser.
#[inline]
pub(super) fn check(text: &str, is_big: bool) -> Result<(), &'static str> {
    if is_short(text.as_bytes()) { Ok(()) } else { check_digits(text, is_big) }
}

/// Whether a text has few digits, and neither an exponent nor an escape.
#[inline]
pub(super) fn is_short(text: &[u8]) -> bool {
    // In ASCII, the signs and the point come before `9`, while `e`, `E` and `\` come after it.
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
    // A negative exponent adds decimal places.
    let scale = fraction.len() + exponent.min(0).unsigned_abs() as usize;
    if scale <= MAX_SCALE && fits_mantissa(whole, fraction) {
        Ok(())
    } else {
        Err("a decimal of at most 28 digits")
    }
}

/// Whether the digits before and after the point, read as one integer, fit into a `Decimal`.
#[cold]
fn fits_mantissa(whole: &str, fraction: &str) -> bool {
    let digits = whole.chars().chain(fraction.chars()).filter_map(|digit| digit.to_digit(10));
    let mut mantissa: u128 = 0;
    for digit in digits {
        mantissa = mantissa * 10 + u128::from(digit);
        if mantissa >> MANTISSA_BITS != 0 {
            return false;
        }
    }
    true
}

/// Runs [`check`] if `V` is the visitor of a decimal type.
#[inline]
pub(crate) fn check_for<V, E: Error>(text: &str) -> Result<(), E> {
    let Some(is_big) = is_big::<V>() else { return Ok(()) };
    check(text, is_big).map_err(|wanted| E::custom(mismatch(text, wanted)))
}

/// Passes a number to the visitor of a decimal type, if that type can hold it exactly.
#[inline]
pub(super) fn visit<'de, V: Visitor<'de>, E: Error>(
    text: &str,
    is_big: bool,
    visitor: V,
) -> Result<V::Value, E> {
    check(text, is_big).map_err(|wanted| E::custom(mismatch(text, wanted)))?;
    visitor.visit_str(text)
}

/// Removes the trailing zeros of a JSON number's fraction, so that they don't set the scale.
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
        // A short string needs neither unescaping nor a check.
        [b'"', text @ .., _] if is_short(text) => visitor.visit_str(&json[1..json.len() - 1]),
        [b'"', ..] => {
            let text: String = serde_json::from_str(json).map_err(D::Error::custom)?;
            visit(&text, is_big, visitor)
        }
        [b'-' | b'0'..=b'9', ..] => visit(trimmed(json), is_big, visitor),
        _ => Err(Error::invalid_type(Unexpected::Other(json), &visitor)),
    }
}
