//! Decodes dates and times in the two forms in which the server sends them.

use chrono::{NaiveDate, NaiveDateTime};
use sqlx::mysql::types::{MySqlTime, MySqlTimeSign};

use crate::error::BoxError;
use crate::value::{Content, UnexpectedNull};

/// The server can store a day that doesn't exist, such as `2026-00-05`.
pub(super) const INVALID_DATE: &str = "invalid date";

/// Reads a date of the binary protocol: a length, then the fields up to the last non-zero one.
pub(super) fn binary_date_time(bytes: &[u8]) -> Option<NaiveDateTime> {
    let mut padded = [0; 12];
    padded.get_mut(..bytes.len())?.copy_from_slice(bytes);
    let [_, low, high, month, day, hour, minute, second, micros @ ..] = padded;
    NaiveDate::from_ymd_opt(u16::from_le_bytes([low, high]).into(), month.into(), day.into())?
        .and_hms_micro_opt(hour.into(), minute.into(), second.into(), u32::from_le_bytes(micros))
}

/// Returns a `time` of the binary protocol in microseconds.
pub(super) fn binary_time(time: MySqlTime) -> i64 {
    let fields = TimeFields {
        hours: time.hours(),
        minutes: time.minutes().into(),
        seconds: time.seconds().into(),
        micros: time.microseconds(),
    };
    if time.sign() == MySqlTimeSign::Negative { -fields.in_micros() } else { fields.in_micros() }
}

/// Returns whether a text is `0000-00-00`, alone or at midnight.
#[inline]
pub(super) fn is_zero_date(text: &[u8]) -> bool {
    text.starts_with(b"0000-00-00") && b"0000-00-00 00:00:00.000000".starts_with(text)
}

/// Decodes `2026-01-31`, `2026-01-31 23:59:59.5` or `-838:59:59.5`. Another program's column may hold
/// any other text, which is left for the field to parse.
#[inline]
pub(super) fn from_text(text: &[u8]) -> Result<Content<'_>, BoxError> {
    let parsed = match text {
        _ if is_zero_date(text) => return Err(UnexpectedNull.into()),
        [_, _, _, _, b'-', _, _, b'-', _, _, rest @ ..] => {
            let date = parse_date(text).ok_or(INVALID_DATE)?;
            match rest {
                [] => Some(Content::Date(date)),
                [b' ', time @ ..] => TimeFields::parse(time).and_then(|time| time.on(date)),
                _ => None,
            }
        }
        [b'-', time @ ..] => TimeFields::parse(time).map(|time| Content::Signed(-time.in_micros())),
        time => TimeFields::parse(time).map(|time| Content::Signed(time.in_micros())),
    };
    Ok(parsed.unwrap_or(Content::Bytes(text)))
}

/// Parses the first ten bytes.
#[inline]
fn parse_date(text: &[u8]) -> Option<NaiveDate> {
    let year = number(&text[..4])?.cast_signed();
    NaiveDate::from_ymd_opt(year, number(&text[5..7])?, number(&text[8..10])?)
}

/// A time of day, or a duration without its sign.
struct TimeFields {
    hours: u32,
    minutes: u32,
    seconds: u32,
    micros: u32,
}

impl TimeFields {
    #[inline]
    fn parse(text: &[u8]) -> Option<Self> {
        let (hours, rest) = match text {
            [_, _, b':', rest @ ..] => (number(&text[..2])?, rest),
            [_, _, _, b':', rest @ ..] => (number(&text[..3])?, rest),
            _ => return None,
        };
        let [_, _, b':', _, _, fraction @ ..] = rest else { return None };
        let micros = match fraction {
            [] => 0,
            [b'.', digits @ ..] if (1..=6).contains(&digits.len()) => {
                number(digits)? * 10_u32.pow(6 - digits.len() as u32)
            }
            _ => return None,
        };
        Some(Self { hours, minutes: number(&rest[..2])?, seconds: number(&rest[3..5])?, micros })
    }

    #[inline]
    fn on(&self, date: NaiveDate) -> Option<Content<'static>> {
        let time = date.and_hms_micro_opt(self.hours, self.minutes, self.seconds, self.micros);
        time.map(Content::DateTime)
    }

    fn in_micros(&self) -> i64 {
        let minutes = i64::from(self.hours) * 60 + i64::from(self.minutes);
        let seconds = minutes * 60 + i64::from(self.seconds);
        seconds * 1_000_000 + i64::from(self.micros)
    }
}

/// Parses up to six decimal digits.
#[inline]
fn number(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0, |number, &digit| Some(number * 10 + char::from(digit).to_digit(10)?))
}
