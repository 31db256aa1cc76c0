//! Statement arguments, before they are encoded for a specific database.

use std::fmt::Display;

use chrono::{FixedOffset, NaiveDate, NaiveDateTime};
use doudou_connect::Zone;

/// A statement argument, independent of the database.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Bound {
    /// The SQL value `NULL`.
    Null,
    /// An integer within the range of `i64` or `u64`. A `bool` field is 0 or 1.
    Integer(i128),
    /// A boolean argument of raw SQL.
    Bool(bool),
    /// A finite floating-point number.
    Float(f64),
    /// An exact number in plain notation, such as `-12.50`.
    Decimal(String),
    /// A character string.
    Text(String),
    /// Binary data.
    Bytes(Vec<u8>),
    /// A calendar date.
    Date(NaiveDate),
    /// A date and time without a zone.
    DateTime(NaiveDateTime),
    /// An instant, in UTC.
    Timestamp(NaiveDateTime),
    /// A time of day or a duration, in microseconds.
    Time(i64),
    /// A UUID: 16 bytes in a binary column, text in any other.
    Uuid(uuid::Uuid),
    /// A value that cannot be stored, and why. Its statement fails with `Error::Invalid`.
    Invalid(String),
}

impl Bound {
    pub(crate) fn invalid(reason: impl Display) -> Self {
        Self::Invalid(reason.to_string())
    }

    /// Converts an instant to its local time, if there is a zone.
    #[inline]
    pub(crate) fn in_zone(self, zone: Option<&Zone>) -> Self {
        let (Self::Timestamp(time), Some(zone)) = (&self, zone) else { return self };
        let offset = FixedOffset::east_opt(zone.offset_at(time.and_utc().timestamp()));
        offset.and_then(|offset| time.checked_add_offset(offset)).map_or(self, Self::DateTime)
    }

    /// Returns a text that identifies the value: a type tag, then the content.
    pub(crate) fn to_tagged(&self) -> String {
        match self {
            Self::Null | Self::Invalid(_) => "n".to_owned(),
            Self::Integer(number) => format!("i{number}"),
            Self::Bool(flag) => format!("i{}", u8::from(*flag)),
            Self::Float(number) => format!("f{number}"),
            Self::Decimal(text) => format!("d{text}"),
            Self::Text(text) => format!("s{text}"),
            Self::Bytes(bytes) => {
                ['b'].into_iter().chain(bytes.iter().map(|b| char::from(*b))).collect()
            }
            Self::Date(date) => format!("D{date:?}"),
            Self::DateTime(time) => format!("T{time:?}"),
            Self::Timestamp(time) => format!("Z{time:?}"),
            Self::Time(micros) => format!("t{micros}"),
            Self::Uuid(uuid) => format!("u{uuid}"),
        }
    }

    /// Parses the text that [`Self::to_tagged`] returns.
    pub(crate) fn from_tagged(tagged: &str) -> Option<Self> {
        Some(match tagged.split_at_checked(1)? {
            ("n", "") => Self::Null,
            ("i", text) => Self::Integer(text.parse().ok()?),
            ("f", text) => Self::Float(text.parse().ok()?),
            ("d", text) => Self::Decimal(text.to_owned()),
            ("s", text) => Self::Text(text.to_owned()),
            ("b", text) => {
                Self::Bytes(text.chars().map(|c| c.try_into().ok()).collect::<Option<_>>()?)
            }
            ("D", text) => Self::Date(text.parse().ok()?),
            ("T", text) => Self::DateTime(text.parse().ok()?),
            ("Z", text) => Self::Timestamp(text.parse().ok()?),
            ("t", text) => Self::Time(text.parse().ok()?),
            ("u", text) => Self::Uuid(text.parse().ok()?),
            _ => return None,
        })
    }
}
