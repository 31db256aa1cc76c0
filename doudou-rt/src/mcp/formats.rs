//! Tests texts against the string formats of JSON Schema.
//!
//! serde tries the next variant of an untagged enum if a text doesn't parse, so the check of
//! arguments must know that too. The runtime doesn't depend on the crates of these types.

use std::net::{Ipv4Addr, Ipv6Addr};

/// The approximate bound of a `Decimal`, which has 96 bits.
const MAX_DECIMAL: f64 = 7.92e28;

/// Whether a text has a format. An unknown format allows every text.
pub(super) fn has_format(text: &str, format: &str) -> bool {
    match format {
        "date" => is_date(text),
        "time-local" => is_time(text),
        "date-time-local" => {
            text.split_once('T').is_some_and(|(date, time)| is_date(date) && has_seconds(time))
        }
        "date-time" => is_date_time(text),
        "uuid" => is_uuid(text),
        "decimal" => text.parse::<f64>().is_ok_and(|number| number.abs() < MAX_DECIMAL),
        "char" => text.chars().count() == 1,
        "ipv4" => text.parse::<Ipv4Addr>().is_ok(),
        "ipv6" => text.parse::<Ipv6Addr>().is_ok(),
        _ => true,
    }
}

fn is_uuid(text: &str) -> bool {
    let group_lengths: Vec<_> = text.split('-').map(str::len).collect();
    matches!(group_lengths[..], [32] | [8, 4, 4, 4, 12])
        && text.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}

/// Whether a text is a date and a time with seconds and an offset, as in RFC 3339.
fn is_date_time(text: &str) -> bool {
    let Some((date, time)) = text.split_once(['T', 't', ' ']) else { return false };
    is_date(date) && strip_offset(time).is_some_and(has_seconds)
}

/// Removes the `Z` or an offset such as `+02:00` from a time. Returns `None` if it has neither.
fn strip_offset(time: &str) -> Option<&str> {
    if let Some(local) = time.strip_suffix(['Z', 'z']) {
        return Some(local);
    }
    let (local, offset) = time.rsplit_once(['+', '-'])?;
    if offset.len() == "00:00".len() && is_time(offset) { Some(local) } else { None }
}

/// Reads numbers of up to `digits` digits between separators.
fn numbers(text: &str, separator: char, digits: usize) -> Option<Vec<u16>> {
    let mut numbers = Vec::new();
    for part in text.split(separator) {
        // `parse` would accept a plus sign.
        if part.len() > digits || part.starts_with('+') {
            return None;
        }
        numbers.push(part.parse().ok()?);
    }
    Some(numbers)
}

fn is_date(text: &str) -> bool {
    let Some(&[year, month, day]) = numbers(text, '-', 4).as_deref() else { return false };
    let days = match month {
        2 if year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        1..=12 => 31,
        _ => 0,
    };
    (1..=days).contains(&day)
}

fn is_time(text: &str) -> bool {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_valid = match numbers(whole, ':', 2).as_deref() {
        // Only seconds can have a fraction.
        Some([0..24, 0..60]) => whole == text,
        Some([0..24, 0..60, 0..=60]) => true,
        _ => false,
    };
    is_valid && !fraction.is_empty() && fraction.bytes().all(|byte| byte.is_ascii_digit())
}

fn has_seconds(time: &str) -> bool {
    is_time(time) && time.matches(':').count() == 2
}

#[cfg(test)]
mod tests {
    use super::has_format;

    #[test]
    fn texts_that_their_types_cannot_parse_lack_the_format() {
        for (format, valid, invalid) in [
            (
                "date",
                "2024-02-29 2000-2-29",
                "2023-02-29 1900-02-29 2024-13-01 2024-01-31T00:00:00Z",
            ),
            ("time-local", "23:59 00:00:60.5", "24:00 12 12:00.5 12:00:00. 12:00Z"),
            ("date-time-local", "2024-01-31T08:00:00", "2024-01-31 2024-01-31T08:00:00Z"),
            (
                "date-time",
                "2024-01-31T08:00:00Z 2024-01-31t08:00:00.25-05:00",
                "2024-01-31 2024-01-31T08:00:00 2024-01-31T08:00Z 2024-01-31T08:00:00+25:00",
            ),
            (
                "uuid",
                "67e55044-10b1-426f-9247-bb680e5fe0c8",
                "abc 67e55044-10b1-426f-9247-bb680e5fe0cx",
            ),
            ("decimal", "-1.50", "1,5 NaN 1e30"),
        ] {
            assert!(valid.split(' ').all(|text| has_format(text, format)), "{format}");
            assert!(!invalid.split(' ').any(|text| has_format(text, format)), "{format}");
        }
    }
}
