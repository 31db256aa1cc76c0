//! Statement arguments, before they are encoded for a specific database.

use std::fmt::Display;

use chrono::{FixedOffset, NaiveDate, NaiveDateTime};
use doudou_connect::Zone;
use doudou_text::notation::{list, quoted};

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

    /// Returns a text that identifies the value: a type tag, then the content. Cursors have it, so
    /// it must never change.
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
            Self::Date(date) => format!("D{date}"),
            Self::DateTime(time) => format!("T{}", iso_text(*time)),
            Self::Timestamp(time) => format!("Z{}", iso_text(*time)),
            Self::Time(micros) => format!("t{micros}"),
            Self::Uuid(uuid) => format!("u{uuid}"),
        }
    }

    /// Returns the value for [`Sql::identity`](crate::Sql::identity).
    pub(crate) fn identity(&self) -> String {
        match self {
            Self::Null => "Null".to_owned(),
            Self::Integer(number) => format!("Integer({number})"),
            Self::Bool(flag) => format!("Bool({flag})"),
            Self::Float(number) if number.fract() == 0.0 => format!("Float({number}.0)"),
            Self::Float(number) => format!("Float({number})"),
            Self::Decimal(text) => format!("Decimal({})", quoted(text)),
            Self::Text(text) => format!("Text({})", quoted(text)),
            Self::Bytes(bytes) => format!("Bytes({})", list(bytes)),
            Self::Date(date) => format!("Date({date})"),
            Self::DateTime(time) => format!("DateTime({})", iso_text(*time)),
            Self::Timestamp(time) => format!("Timestamp({})", iso_text(*time)),
            Self::Time(micros) => format!("Time({micros})"),
            Self::Uuid(uuid) => format!("Uuid({uuid})"),
            Self::Invalid(reason) => format!("Invalid({})", quoted(reason)),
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

/// Returns a time as `2026-03-01T10:00:00`, with 3, 6 or 9 further digits if it has a fraction.
pub(crate) fn iso_text(time: NaiveDateTime) -> String {
    format!("{}T{}", time.date(), time.time())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_texts_in_cursors_and_records_stay_the_same() {
        let time = |text: &str| text.parse::<NaiveDateTime>().unwrap();
        let whole = time("2026-03-01T10:00:00");
        let uuid = "00000000-0000-0000-0000-0000000000ff";
        for (value, tagged, identity) in [
            (Bound::Null, "n", "Null"),
            (Bound::Integer(-7), "i-7", "Integer(-7)"),
            (Bound::Bool(true), "i1", "Bool(true)"),
            (Bound::Float(2.0), "f2", "Float(2.0)"),
            (Bound::Float(2.5), "f2.5", "Float(2.5)"),
            (Bound::Decimal("1.50".into()), "d1.50", r#"Decimal("1.50")"#),
            (Bound::Text("a\"'".into()), "sa\"'", r#"Text("a\"'")"#),
            (Bound::Bytes(vec![65, 255]), "bAÿ", "Bytes([65, 255])"),
            (Bound::Date(whole.date()), "D2026-03-01", "Date(2026-03-01)"),
            (Bound::DateTime(whole), "T2026-03-01T10:00:00", "DateTime(2026-03-01T10:00:00)"),
            (
                Bound::Timestamp(time("0999-03-01T10:00:00.5")),
                "Z0999-03-01T10:00:00.500",
                "Timestamp(0999-03-01T10:00:00.500)",
            ),
            (Bound::Time(5), "t5", "Time(5)"),
            (Bound::Uuid(uuid.parse().unwrap()), &format!("u{uuid}"), &format!("Uuid({uuid})")),
        ] {
            assert_eq!((&*value.to_tagged(), &*value.identity()), (tagged, identity));
        }

        let sql = crate::Sql { text: "`a` = ?".into(), arguments: vec![Bound::Null, Bound::Null] };
        assert_eq!(sql.identity(), r#"Sql { text: "`a` = ?", arguments: [Null, Null] }"#);
    }
}
