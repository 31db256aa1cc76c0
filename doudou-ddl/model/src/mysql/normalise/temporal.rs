//! The canonical form of date and time literals.

use super::number;
use crate::mysql::model::Server;

/// Normalises a year: `24`, `2024`, or `0` for the zero year.
pub(super) fn year(text: &str) -> Option<String> {
    let year: u32 = text.parse().ok()?;
    let year = if year == 0 { 0 } else { full_year(year, text.len()) };
    Some(format!("{year:04}"))
}

/// Normalises a date: `2024-1-5`, `20240105`, `24-01-05`. A trailing time is dropped.
pub(super) fn date(text: &str) -> Option<String> {
    Some(split_datetime(text)?.0)
}

/// Normalises a date with an optional time, separated by a space or `T`, or written as digits only.
pub(super) fn datetime(text: &str, digits: u8, server: &Server) -> Option<String> {
    let (date, time) = split_datetime(text)?;
    let (time, fraction) = time.split_once('.').unwrap_or((&time, ""));

    // Missing parts at the end of the time are zero.
    let mut parts = time.split(':').filter(|part| !part.is_empty());
    let hour = parts.next().map_or(Some(0), whole)?;
    let minute = parts.next().map_or(Some(0), whole)?;
    let second = parts.next().map_or(Some(0), whole)?;
    if parts.next().is_some() {
        return None;
    }

    let fraction = padded(fraction, digits, server)?;
    Some(format!("{date} {hour:02}:{minute:02}:{second:02}{fraction}"))
}

/// Normalises a time: `10:00`, `1 02:03:04.5`, `-10:00:00` or `HHMMSS`.
pub(super) fn time(text: &str, digits: u8, server: &Server) -> Option<String> {
    let (sign, text) = text.strip_prefix('-').map_or(("", text), |text| ("-", text));
    let (text, fraction) = text.split_once('.').unwrap_or((text, ""));
    let (days, text) = match text.split_once(' ') {
        Some((days, text)) => (whole(days)?, text),
        None => (0, text),
    };
    let parts: Vec<u32> = text.split(':').map(whole).collect::<Option<_>>()?;
    let (hour, minute, second) = match *parts.as_slice() {
        [hour, minute, second] => (hour, minute, second),
        [hour, minute] => (hour, minute, 0),
        [hour] if days > 0 => (hour, 0, 0),
        [hhmmss] => (hhmmss / 10_000, hhmmss / 100 % 100, hhmmss % 100),
        _ => return None,
    };
    let hour = days.checked_mul(24)?.checked_add(hour)?;
    let fraction = padded(fraction, digits, server)?;
    Some(format!("{sign}{hour:02}:{minute:02}:{second:02}{fraction}"))
}

/// Splits a literal into its date, as `YYYY-MM-DD`, and its time, which may be partial or empty.
fn split_datetime(text: &str) -> Option<(String, String)> {
    if text == "0" {
        return Some(("0000-00-00".to_owned(), String::new()));
    }

    let (digits, fraction) = text.split_once('.').unwrap_or((text, ""));
    if matches!(digits.len(), 6 | 8 | 12 | 14) && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return split_packed_datetime(digits, fraction);
    }

    let (date, time) = text.split_once([' ', 'T']).unwrap_or((text, ""));
    let parts: Vec<&str> = date.split(['-', '/', '.']).collect();
    let [year, month, day] = parts[..] else { return None };
    Some((ymd(year, month, day)?, time.trim_start().to_owned()))
}

/// Like [`split_datetime`], for `YYMMDD` or `YYYYMMDD` with an optional `HHMMSS` after it.
fn split_packed_datetime(digits: &str, fraction: &str) -> Option<(String, String)> {
    let year_length = if matches!(digits.len(), 6 | 12) { 2 } else { 4 };
    let (year, rest) = digits.split_at_checked(year_length)?;
    let (month, rest) = rest.split_at_checked(2)?;
    let (day, rest) = rest.split_at_checked(2)?;
    // Without a time, these parts are empty.
    let (hour, rest) = rest.split_at_checked(2.min(rest.len()))?;
    let (minute, second) = rest.split_at_checked(2.min(rest.len()))?;
    Some((ymd(year, month, day)?, format!("{hour}:{minute}:{second}.{fraction}")))
}

/// Formats a date as `YYYY-MM-DD`.
fn ymd(year: &str, month: &str, day: &str) -> Option<String> {
    let year = full_year(whole(year)?, year.len());
    let month = whole(month)?;
    let day = whole(day)?;
    if month > 12 || day > 31 {
        return None;
    }
    Some(format!("{year:04}-{month:02}-{day:02}"))
}

/// Maps a two-digit year to 1970–2069.
fn full_year(year: u32, digits: usize) -> u32 {
    match year {
        0..70 if digits <= 2 => year + 2000,
        70..100 if digits <= 2 => year + 1900,
        year => year,
    }
}

/// Parses up to eight digits, without a sign.
fn whole(text: &str) -> Option<u32> {
    if text.len() > 8 || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

/// Formats fractional seconds with the decimal point. MariaDB truncates extra digits and MySQL
/// rounds. Returns `None` if rounding carries into the seconds.
fn padded(fraction: &str, digits: u8, server: &Server) -> Option<String> {
    let fraction = if server.is_mariadb() {
        fraction.get(..usize::from(digits)).unwrap_or(fraction)
    } else {
        fraction
    };
    let rounded = number::decimal(&format!("0.{fraction}"), digits)?;
    rounded.strip_prefix('0').map(str::to_owned)
}
