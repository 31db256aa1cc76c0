//! Values on their way from the database.

use std::borrow::Cow;
use std::str::FromStr;

use chrono::{DateTime, NaiveDate, NaiveDateTime};
use sqlx::mysql::MySqlValueRef;
use sqlx::mysql::types::{MySqlTime, MySqlTimeSign};
use sqlx::sqlite::SqliteValueRef;
use sqlx::{Decode, MySql, Sqlite, Type, TypeInfo as _, ValueRef as _};

use crate::error::BoxError;

/// One value of a result row. It is never `NULL`.
///
/// Each accessor fails if the value is of another kind.
#[derive(Debug, Clone, Copy)]
pub struct Cell<'a>(Content<'a>);

#[derive(Debug, Clone, Copy)]
enum Content<'a> {
    Signed(i64),
    Unsigned(u64),
    Float(f64),
    /// Text, binary data or a decimal number.
    Bytes(&'a [u8]),
    DateTime(NaiveDateTime),
}

const NULL: &str = "the value is NULL or a zero date, but the type is not an `Option`";

impl<'a> Cell<'a> {
    pub(super) fn sqlite(value: SqliteValueRef<'a>) -> Result<Self, BoxError> {
        if value.is_null() {
            return Err(NULL.into());
        }
        let ty = value.type_info().into_owned();
        Ok(Self(match ty.name() {
            "INTEGER" => Content::Signed(Decode::<Sqlite>::decode(value)?),
            "REAL" => Content::Float(Decode::<Sqlite>::decode(value)?),
            _ => Content::Bytes(Decode::<Sqlite>::decode(value)?),
        }))
    }

    pub(super) fn mysql(value: MySqlValueRef<'a>) -> Result<Self, BoxError> {
        if value.is_null() {
            return Err(NULL.into());
        }
        let ty = value.type_info().into_owned();
        Ok(Self(if <[u8] as Type<MySql>>::compatible(&ty) {
            Content::Bytes(Decode::<MySql>::decode(value)?)
        } else if <u64 as Type<MySql>>::compatible(&ty) {
            Content::Unsigned(Decode::<MySql>::decode(value)?)
        } else if <i64 as Type<MySql>>::compatible(&ty) {
            Content::Signed(Decode::<MySql>::decode(value)?)
        } else {
            match ty.name() {
                "FLOAT" | "DOUBLE" => Content::Float(Decode::<MySql>::decode(value)?),
                "DATE" | "DATETIME" | "TIMESTAMP" => Content::DateTime(
                    binary_date_time(Decode::<MySql>::decode(value)?).ok_or("invalid date")?,
                ),
                "TIME" => Content::Signed(microseconds(MySqlTime::decode(value)?)),
                _ => Content::Bytes(Decode::<MySql>::decode(value)?),
            }
        }))
    }

    /// Returns binary data, or the bytes of a text.
    pub fn bytes(self) -> Result<&'a [u8], BoxError> {
        match self.0 {
            Content::Bytes(bytes) => Ok(bytes),
            Content::DateTime(_) => Err("the value is a date".into()),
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
            _ => self.parse(),
        }
    }

    #[inline]
    pub(super) fn float(self) -> Result<f64, BoxError> {
        match self.0 {
            Content::Float(number) => Ok(number),
            _ => self.parse(),
        }
    }

    #[cold]
    fn parse<N: FromStr<Err: Into<BoxError>>>(self) -> Result<N, BoxError> {
        self.number()?.parse::<N>().map_err(Into::into)
    }

    /// Returns any number as text.
    pub(super) fn number(self) -> Result<Cow<'a, str>, BoxError> {
        Ok(match self.0 {
            Content::Signed(number) => number.to_string().into(),
            Content::Unsigned(number) => number.to_string().into(),
            Content::Float(number) => number.to_string().into(),
            _ => self.text()?.into(),
        })
    }

    pub(super) fn date_time(self) -> Result<NaiveDateTime, BoxError> {
        if let Content::DateTime(time) = self.0 {
            return Ok(time);
        }
        let text = self.text()?;
        Ok(DateTime::parse_from_rfc3339(text)
            .map(|time| time.naive_utc())
            .or_else(|_| text.parse())
            .or_else(|_| text.parse::<NaiveDate>().map(Into::into))
            .or_else(|_| NaiveDateTime::parse_from_str(text, "%F %T%.f"))?)
    }
}

/// Reads a date of MySQL's binary protocol: a length, then the fields up to the last non-zero one.
fn binary_date_time(bytes: &[u8]) -> Option<NaiveDateTime> {
    let mut padded = [0; 12];
    padded.get_mut(..bytes.len())?.copy_from_slice(bytes);
    let [_, low, high, month, day, hour, minute, second, micros @ ..] = padded;
    NaiveDate::from_ymd_opt(u16::from_le_bytes([low, high]).into(), month.into(), day.into())?
        .and_hms_micro_opt(hour.into(), minute.into(), second.into(), u32::from_le_bytes(micros))
}

fn microseconds(time: MySqlTime) -> i64 {
    let minutes = i64::from(time.hours()) * 60 + i64::from(time.minutes());
    let micros =
        (minutes * 60 + i64::from(time.seconds())) * 1_000_000 + i64::from(time.microseconds());
    if time.sign() == MySqlTimeSign::Negative { -micros } else { micros }
}
