//! Values on their way from the database.

use std::borrow::Cow;

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime, TimeDelta};
use doudou_connect::Zone;

use crate::error::BoxError;

/// One value of a result row. It is never `NULL`.
///
/// Each accessor fails if the value is of another kind.
#[derive(Debug, Clone, Copy)]
pub struct Cell<'a>(pub(crate) Content<'a>, Option<&'a Zone>);

#[derive(Debug, Clone, Copy)]
pub(crate) enum Content<'a> {
    Signed(i64),
    Unsigned(u64),
    Float(f64),
    /// Text, binary data or a decimal number.
    Bytes(&'a [u8]),
    Uuid(&'a [u8; 16]),
    Date(NaiveDate),
    DateTime(NaiveDateTime),
}

impl<'a> Cell<'a> {
    /// Returns a value whose time, if it is one, is in UTC.
    #[inline]
    pub(crate) fn new(content: Content<'a>) -> Self {
        Self(content, None)
    }

    /// Sets the zone of a time without an offset.
    #[inline]
    pub(crate) fn in_zone(self, zone: Option<&'a Zone>) -> Self {
        Self(self.0, zone)
    }

    /// Returns binary data, or the bytes of a text.
    pub fn bytes(self) -> Result<&'a [u8], BoxError> {
        match self.0 {
            Content::Bytes(bytes) => Ok(bytes),
            Content::Uuid(bytes) => Ok(bytes),
            Content::Date(_) | Content::DateTime(_) => Err("the value is a date".into()),
            _ => Err("the value is a number".into()),
        }
    }

    /// Returns a text.
    pub fn text(self) -> Result<&'a str, BoxError> {
        Ok(str::from_utf8(self.bytes()?)?)
    }

    /// Returns an integer.
    #[inline]
    pub fn integer(self) -> Result<i128, BoxError> {
        match self.0 {
            Content::Signed(number) => Ok(number.into()),
            Content::Unsigned(number) => Ok(number.into()),
            _ => self.whole(),
        }
    }

    #[inline]
    pub(super) fn float(self) -> Result<f64, BoxError> {
        match self.0 {
            Content::Float(number) => Ok(number),
            _ => Ok(self.string()?.parse()?),
        }
    }

    /// Reads an integer from another kind of number, such as the decimal `5.00`.
    #[cold]
    fn whole(self) -> Result<i128, BoxError> {
        let text = self.string()?;
        let digits = match text.split_once('.') {
            Some((whole, fraction)) if fraction.bytes().all(|digit| digit == b'0') => whole,
            _ => &*text,
        };
        Ok(digits.parse()?)
    }

    /// Returns any value as text.
    #[inline]
    pub(crate) fn string(self) -> Result<Cow<'a, str>, BoxError> {
        match self.0 {
            Content::Bytes(bytes) => Ok(str::from_utf8(bytes)?.into()),
            _ => self.formatted(),
        }
    }

    fn formatted(self) -> Result<Cow<'a, str>, BoxError> {
        Ok(match self.0 {
            Content::Signed(number) => number.to_string().into(),
            Content::Unsigned(number) => number.to_string().into(),
            Content::Float(number) => number.to_string().into(),
            Content::Date(date) => date.to_string().into(),
            Content::DateTime(time) => time.to_string().into(),
            Content::Uuid(bytes) => uuid::Uuid::from_bytes_ref(bytes).to_string().into(),
            Content::Bytes(_) => self.text()?.into(),
        })
    }

    pub(super) fn date_time(self) -> Result<NaiveDateTime, BoxError> {
        match self.0 {
            Content::Date(date) => Ok(date.into()),
            Content::DateTime(time) => Ok(time),
            _ => Ok(parse_date_time(self.text()?)?),
        }
    }

    /// Returns a time in UTC.
    pub(super) fn instant(self) -> Result<NaiveDateTime, BoxError> {
        let time = self.date_time()?;
        let Self(_, Some(zone)) = self else { return Ok(time) };
        if self.has_offset() {
            // Parsing has converted it to UTC already.
            return Ok(time);
        }
        let offset = TimeDelta::seconds(zone.offset_of_local(time.and_utc().timestamp()).into());
        Ok(time.checked_sub_signed(offset).ok_or("the time is out of range")?)
    }

    /// Whether the value is a text with an offset after its date, such as `+01:00`, `Z` or `UTC`.
    fn has_offset(self) -> bool {
        let Content::Bytes(text) = self.0 else { return false };
        text.iter().skip("2026-01-31".len()).any(|byte| b"+-ZzUu".contains(byte))
    }
}

/// Parses a date, with or without a time and an offset, in the forms that common tools write. The
/// result is in UTC.
pub(crate) fn parse_date_time(text: &str) -> chrono::ParseResult<NaiveDateTime> {
    // The first parser is the fastest, but it needs an offset. So a `Z` is added to the form that
    // the ORM writes, in which six fractional digits follow the seconds.
    let after_seconds = text.as_bytes().get("2026-01-31 23:59:59".len()..);
    let is_orm_form = matches!(after_seconds, Some([b'.', _, _, _, _, _, b'0'..=b'9']));
    let zoned = if is_orm_form { Cow::Owned([text, "Z"].concat()) } else { text.into() };
    DateTime::parse_from_rfc3339(&zoned)
        .map(|time| time.naive_utc())
        .or_else(|_| text.parse())
        .or_else(|_| text.parse::<NaiveDate>().map(Into::into))
        .or_else(|_| text.parse::<DateTime<FixedOffset>>().map(|time| time.naive_utc()))
        .or_else(|_| NaiveDateTime::parse_from_str(&text.replacen('T', " ", 1), "%F %R"))
        .or_else(|_| NaiveDateTime::parse_from_str(text, "%F %T%.f"))
}

#[cfg(test)]
mod tests {
    use super::parse_date_time;

    #[test]
    fn times_as_long_as_the_stored_form_keep_their_meaning() {
        for (text, expected) in [
            ("2020-01-02T03:04:05.000006", Some("2020-01-02 03:04:05.000006")),
            ("2020-01-02 03:04:05.000006", Some("2020-01-02 03:04:05.000006")),
            ("2020-01-02T03:04:05.00006Z", Some("2020-01-02 03:04:05.000060")),
            ("2020-01-02T03:04:05.6+0100", Some("2020-01-02 02:04:05.600")),
            ("2020-02-30T03:04:05.000006", None),
        ] {
            let parsed = parse_date_time(text).ok().map(|time| time.to_string());
            assert_eq!(parsed.as_deref(), expected, "{text}");
        }
    }
}
