//! Checks that a default value fits its column.

use super::Draft;
use super::columns::precision_mismatch;
use crate::declared::{Finding, Place};
use crate::mysql::model::{Column, ColumnType, DefaultValue, same_name};

pub(super) fn check(draft: &Draft<'_>, found: &mut Vec<Finding>) {
    for (column, place) in draft.columns() {
        let Some(default) = &column.default else { continue };
        let place = place.at("default");
        match default {
            DefaultValue::CurrentTimestamp(precision) => {
                if let ColumnType::DateTime(digits) | ColumnType::Timestamp(digits) = column.ty
                    && digits != *precision
                {
                    found.push(precision_mismatch(place, digits));
                }
            }
            DefaultValue::Expression(_) => {}
            literal => found.extend(check_literal(column, literal, place)),
        }
    }
}

/// Returns an error if the column can't hold a literal default.
fn check_literal(column: &Column, value: &DefaultValue, place: Place) -> Option<Finding> {
    use ColumnType::{Binary, Bit, Char, Decimal, Enum, Float, Integer, Set, Varbinary, Varchar};
    use DefaultValue::{Bytes, Literal};

    let name = &column.name;
    match (&column.ty, value) {
        (Integer { .. } | Decimal { .. } | Float { .. }, _) => check_number(column, value, place),
        (Bit(bits), _) => check_bits(name, *bits, value, place),
        (Char(limit) | Varchar(limit), Literal(text)) => {
            check_length(name, text.chars().count(), *limit, place)
        }
        (Binary(limit) | Varbinary(limit), Literal(text)) => {
            check_length(name, text.len(), *limit, place)
        }
        (Binary(limit) | Varbinary(limit), Bytes(bytes)) => {
            check_length(name, bytes.len(), *limit, place)
        }
        (Enum(members), Literal(text)) => check_member(name, members, text, place),
        (Set(members), Literal(text)) => {
            let mut elements = text.split(',').filter(|element| !element.is_empty());
            elements.find_map(|element| check_member(name, members, element, place))
        }
        (ty, Literal(text)) => check_temporal(ty, text, place),
        _ => None,
    }
}

/// Returns an error if the default of a numeric column is no number or out of range.
fn check_number(column: &Column, value: &DefaultValue, place: Place) -> Option<Finding> {
    let name = &column.name;
    let Some(number) = Number::of_default(value) else {
        return not_a_number(name, value, place);
    };

    let help = match &column.ty {
        ColumnType::Integer { kind, unsigned, zerofill, .. } => {
            let (min, max) = kind.range(*unsigned || *zerofill);
            if number.whole.is_some_and(|whole| (min..=max).contains(&whole)) {
                return None;
            }
            format!("the range is {min} to {max}")
        }
        ColumnType::Decimal { precision, scale, unsigned, .. } => {
            let max_digits = usize::from(precision.saturating_sub(*scale));
            let has_wrong_sign = *unsigned && number.negative;
            if number.digits <= max_digits && !has_wrong_sign {
                return None;
            }
            format!("it is `{}`", column.ty)
        }
        ColumnType::Float { unsigned: true, .. } if number.negative => "it is unsigned".to_owned(),
        _ => return None,
    };
    let message = format!("this default is out of the range of `{name}`");
    Some(Finding::error(place, message).help(help))
}

fn check_bits(name: &str, bits: u8, value: &DefaultValue, place: Place) -> Option<Finding> {
    let fits = match value {
        DefaultValue::Bytes(bytes) => bytes.len() * 8 <= usize::from(bits).next_multiple_of(8),
        _ => {
            let number = Number::of_default(value)?;
            number.whole.is_none_or(|whole| (0..1_i128 << bits).contains(&whole))
        }
    };
    if fits {
        return None;
    }
    let message = format!("this default has more bits than `{name}`");
    Some(Finding::error(place, message).help(format!("it has {bits}")))
}

fn check_member(name: &str, members: &[String], text: &str, place: Place) -> Option<Finding> {
    if members.iter().any(|member| same_name(member, text)) {
        return None;
    }
    let message = format!("`{text}` is not a member of `{name}`");
    Some(Finding::error(place, message).help(listed(members)))
}

/// Returns an error if `ty` is a date or time type, and the text is none of its values.
fn check_temporal(ty: &ColumnType, text: &str, place: Place) -> Option<Finding> {
    let (is_valid, help) = match ty {
        ColumnType::Date => (is_date_time(text), "write it as `'2024-01-31'`"),
        ColumnType::DateTime(_) | ColumnType::Timestamp(_) => {
            (is_date_time(text), "write it as `'2024-01-31 23:59:59'`")
        }
        ColumnType::Time(_) => (is_clock(text), "write it as `'23:59:59'`"),
        ColumnType::Year => (is_year(text), "it goes from 1901 to 2155"),
        _ => return None,
    };
    if is_valid {
        return None;
    }
    Some(Finding::error(place, format!("`{text}` is not a valid `{ty}`")).help(help))
}

fn listed(members: &[String]) -> String {
    let members: Vec<_> = members.iter().map(|member| format!("`'{member}'`")).collect();
    format!("it has {}", members.join(", "))
}

fn not_a_number(name: &str, value: &DefaultValue, place: Place) -> Option<Finding> {
    let DefaultValue::Literal(text) = value else { return None };
    let message = format!("`{text}` is not a number, but `{name}` is numeric");
    Some(Finding::error(place, message).help("write a number: `default = 0`"))
}

fn check_length(name: &str, length: usize, limit: u32, place: Place) -> Option<Finding> {
    if u32::try_from(length).is_ok_and(|length| length <= limit) {
        return None;
    }
    let message = format!("this default is longer than `{name}`: {length} of {limit}");
    Some(Finding::error(place, message).help("shorten it, or give the column a longer type"))
}

/// A parsed SQL number literal.
struct Number {
    negative: bool,
    /// Number of digits before the decimal point, without leading zeros.
    digits: usize,
    /// The integer part, if it fits an `i128`.
    whole: Option<i128>,
}

impl Number {
    fn of_default(value: &DefaultValue) -> Option<Self> {
        match value {
            DefaultValue::Literal(text) => Self::read(text),
            DefaultValue::Bits(bits) => Self::read(&bits.to_string()),
            _ => None,
        }
    }

    fn read(text: &str) -> Option<Self> {
        let text = text.trim();
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let negative = text.starts_with('-');
        let (mantissa, exponent) = match unsigned.split_once(['e', 'E']) {
            Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
            None => (unsigned, 0),
        };
        let (before, behind) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        if !all_digits(before) || !all_digits(behind) || (before.is_empty() && behind.is_empty()) {
            return None;
        }

        let digits = integer_digits(before, behind, exponent);
        let digits = digits.trim_start_matches('0');
        let whole = match digits {
            "" => Some(0),
            digits => digits.parse::<i128>().ok(),
        };
        let whole = whole.map(|whole| if negative { -whole } else { whole });
        Some(Self { negative, digits: digits.len(), whole })
    }
}

/// Returns the digits of the integer part of `<before>.<behind>e<exponent>`.
fn integer_digits(before: &str, behind: &str, exponent: i32) -> String {
    let mut digits = before.to_owned();
    if let Ok(shift_right) = usize::try_from(exponent) {
        // The cap bounds the text for a huge exponent. No type holds 400 digits.
        let zeros = shift_right.min(400).saturating_sub(behind.len());
        digits.extend(behind.chars().take(shift_right));
        digits.extend(std::iter::repeat_n('0', zeros));
    } else {
        let shift_left = usize::try_from(exponent.unsigned_abs()).unwrap_or(usize::MAX);
        digits.truncate(digits.len().saturating_sub(shift_left));
    }
    digits
}

fn is_year(text: &str) -> bool {
    matches!(text.trim().parse::<u16>(), Ok(0..=99 | 1901..=2155))
}

/// Accepts `2024-01-31`, `2024-01-31 23:59:59.5`, `20240131` and `20240131235959`, with any
/// punctuation.
fn is_date_time(text: &str) -> bool {
    let groups = groups(text);
    let [first, rest @ ..] = &groups[..] else { return false };
    // If the date has no punctuation, only a fraction of a second can follow.
    let is_packed = first.len() >= 6;
    if is_packed && rest.len() > 1 {
        return false;
    }

    let numbers = match first.len() {
        6 | 12 => unpack_date_time(first, 2),
        8 | 14 => unpack_date_time(first, 4),
        _ => groups.iter().map(|group| group.parse().ok()).collect(),
    };
    let Some([year, month, day, time @ ..]) = numbers.as_deref() else { return false };

    // The hour, the minute, the second and its fraction.
    let time_limits = [23, 59, 59, 999_999];
    is_date(*year, *month, *day)
        && time.len() <= time_limits.len()
        && time.iter().zip(time_limits).all(|(number, limit)| *number <= limit)
}

/// Splits digits such as `20240131` into the year and the two-digit numbers after it.
fn unpack_date_time(digits: &str, year_length: usize) -> Option<Vec<u32>> {
    let year: u32 = digits.get(..year_length)?.parse().ok()?;
    let mut numbers = vec![year];
    for start in (year_length..digits.len()).step_by(2) {
        numbers.push(digits.get(start..start + 2)?.parse().ok()?);
    }
    Some(numbers)
}

/// Splits the text into runs of digits. The result is empty if the text contains anything but
/// digits and punctuation.
fn groups(text: &str) -> Vec<&str> {
    let text = text.trim();
    let strange =
        |c: char| !c.is_ascii_digit() && !c.is_ascii_punctuation() && c != ' ' && c != 'T';
    if text.contains(strange) {
        Vec::new()
    } else {
        text.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect()
    }
}

/// Whether the date exists. Zero parts are accepted because old tables use them for unknown dates.
fn is_date(year: u32, month: u32, day: u32) -> bool {
    let leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    let most = match month {
        2 if leap => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    year <= 9999 && month <= 12 && day <= most
}

/// Accepts `[-]838:59:59.5`, `3 23:59:59` and `235959`.
fn is_clock(text: &str) -> bool {
    let text = text.trim();
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let whole_seconds = match unsigned.split_once('.') {
        Some((whole_seconds, _fraction)) => whole_seconds,
        None => unsigned.trim_start_matches('-'),
    };

    let groups = groups(whole_seconds);
    let numbers: Option<Vec<u32>> = groups.iter().map(|group| group.parse().ok()).collect();
    match numbers.as_deref() {
        Some([packed]) => packed / 10_000 <= 838 && packed / 100 % 100 < 60 && packed % 100 < 60,
        Some([hours, minutes]) => *hours <= 838 && *minutes < 60,
        Some([hours, minutes, seconds]) => *hours <= 838 && *minutes < 60 && *seconds < 60,
        Some([days, hours, minutes, seconds]) => {
            u64::from(*days) * 24 + u64::from(*hours) <= 838 && *minutes < 60 && *seconds < 60
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_times_are_those_that_servers_take() {
        for (text, fits) in [
            ("2024-01-31", true),
            ("2024-1-31", true),
            ("20240131", true),
            ("2024-02-30", false),
            ("0000-00-00", true),
            ("2024-00-00", true),
            ("2024-13-01", false),
            ("2024-01-31 00:00:00", true),
            ("2024-01-31T23:59:59.5", true),
            ("2024-01-31 24:00:00", false),
            ("tomorrow", false),
            ("", false),
            ("2023-02-29", false),
            ("240131", true),
            ("20240131235959", true),
            ("99999999999999999999", false),
        ] {
            assert_eq!(is_date_time(text), fits, "{text}");
        }
        for (text, fits) in [
            ("23:59:59", true),
            ("-838:59:59.5", true),
            ("900:00:00", false),
            ("12:60", false),
            ("235959", true),
            ("1 10:00:00", true),
            ("178956971 00:00:00", false),
            ("noon", false),
        ] {
            assert_eq!(is_clock(text), fits, "{text}");
        }
    }

    #[test]
    fn numbers_are_read_as_sql_has_them() {
        for (text, whole) in [
            ("1.5", Some(1)),
            ("-1", Some(-1)),
            (".5", Some(0)),
            ("1e3", Some(1000)),
            ("1.25e1", Some(12)),
            ("150e-1", Some(15)),
            ("12abc", None),
            ("", None),
            ("-", None),
            (".", None),
        ] {
            assert_eq!(Number::read(text).and_then(|number| number.whole), whole, "{text}");
        }
    }
}
