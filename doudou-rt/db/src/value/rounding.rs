//! Finds the numbers of a JSON document that reading and writing it would change.

use std::collections::HashSet;

use super::bound::Bound;
use super::cell::Cell;
use super::traits::Value;
use crate::error::BoxError;

const ROUNDED: &str = "its JSON has a number with more digits than the field keeps, which `update` \
                       would round; make the field a `String` with the column's `#[dd(type)]`, or \
                       read the column with `select`";

/// Reads a document, and fails if the value holds one of its numbers in a rounded form.
pub(super) fn read_exactly<V: Value>(cell: Cell<'_>) -> Result<V, BoxError> {
    let value = V::from_cell(cell)?;
    let stored = cell.string()?;
    let long_numbers: Vec<_> = numbers(&stored).filter(|number| !is_kept(number)).collect();
    if !long_numbers.is_empty()
        && let Bound::Text(written) = value.to_bound()
        && rounds_any(&written, &long_numbers)
    {
        return Err(ROUNDED.into());
    }
    Ok(value)
}

/// Whether the document `written` has one of the stored numbers only in a rounded form: as the same
/// double, but with other digits. The field may also hold such a number exactly, as a `u128` does,
/// or omit it.
fn rounds_any(written: &str, stored_numbers: &[&str]) -> bool {
    let as_double = |number: &str| number.parse().ok().map(f64::to_bits);
    let texts: HashSet<_> = numbers(written).collect();
    let doubles: HashSet<_> = numbers(written).map(as_double).collect();
    stored_numbers
        .iter()
        .any(|&number| !texts.contains(number) && doubles.contains(&as_double(number)))
}

/// Returns whether a number is an integer of 64 bits, or a double as programs print it.
fn is_kept(number: &str) -> bool {
    // A double keeps 15 significant digits.
    if number.len() <= 15 || number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok() {
        return true;
    }
    let Ok(double) = number.parse::<f64>() else { return false };
    let printed = [
        serde_json::Value::from(double).to_string(),
        format!("{double:e}"),
        format!("{double:.16e}"),
    ];
    printed.iter().any(|text| digits(text) == digits(number))
}

/// Returns the significant digits of a number.
fn digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    mantissa.trim_matches(['-', '0', '.']).replace('.', "")
}

/// Returns the numbers of a JSON text, without those inside its strings.
fn numbers(json: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let mut is_escaped = false;
    let is_separator = move |letter: char| {
        if letter == '"' && !is_escaped {
            is_quoted = !is_quoted;
        }
        is_escaped = letter == '\\' && !is_escaped;
        is_quoted || !matches!(letter, '0'..='9' | '-' | '+' | '.' | 'e' | 'E')
    };
    // A lone `e` is the last letter of `true` or `false`.
    json.split(is_separator).filter(|part| !matches!(*part, "" | "e"))
}
