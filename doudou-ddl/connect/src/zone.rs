//! The time zone of a database. Times are seconds since 1970, and offsets are seconds east of UTC.

use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};

use crate::Error;

/// The rules of a time zone. `Display` gives its IANA name, its offset, or `Local`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Zone(pub(crate) TimeZone);

impl FromStr for Zone {
    type Err = Error;

    /// Parses an IANA name, an offset such as `+08:00` or Java's `GMT+8`, or `Local` for the zone of
    /// this process. Ignores letter case, and the quotes that Go's driver needs.
    fn from_str(text: &str) -> Result<Self, Error> {
        let text = text.trim().trim_matches(['\'', '"']);
        let upper = text.to_ascii_uppercase();
        let offset = ["GMT", "UTC", ""].into_iter().find_map(|start| upper.strip_prefix(start));
        let rules = match &*upper {
            "Z" => Some(TimeZone::UTC),
            // Java's name, which is common in JDBC URLs.
            "CTT" => TimeZone::get("Asia/Shanghai").ok(),
            // An image without zone files is in UTC.
            "LOCAL" if std::env::var_os("TZ").is_none() => {
                Some(TimeZone::try_system().unwrap_or(TimeZone::UTC))
            }
            "LOCAL" => Some(TimeZone::try_system().map_err(|_| {
                Error::Options("`Local` stands for the variable TZ, which names no zone".into())
            })?),
            _ => offset.and_then(parse_offset).or_else(|| TimeZone::get(text).ok()),
        };
        rules.filter(|rules| !rules.is_unknown()).map(Self).ok_or_else(|| {
            Error::Options(format!(
                "`{text}` is not a time zone; write a name such as Asia/Shanghai, an offset such as \
                 +08:00, or Local"
            ))
        })
    }
}

/// Parses `+8`, `-03:30` or `+0800`.
fn parse_offset(text: &str) -> Option<TimeZone> {
    let digits = text.strip_prefix(['+', '-'])?;
    let joined = digits.split_at_checked(2).filter(|_| digits.len() == 4);
    let (hours, minutes) = digits.split_once(':').or(joined).unwrap_or((digits, "0"));
    let number = |text: &str, most| text.parse::<u8>().ok().filter(|it| *it <= most).map(i32::from);
    let seconds = number(hours, 14)? * 3600 + number(minutes, 59)? * 60;
    let seconds = if text.starts_with('-') { -seconds } else { seconds };
    Offset::from_seconds(seconds).ok().map(TimeZone::fixed)
}

/// Writes an offset as `+08:00`.
pub(crate) fn offset_text(offset: i32) -> String {
    let (sign, minutes) = (if offset < 0 { '-' } else { '+' }, offset.abs() / 60);
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

fn timestamp(time: i64) -> Timestamp {
    Timestamp::from_second(time).unwrap_or(if time < 0 { Timestamp::MIN } else { Timestamp::MAX })
}

impl Zone {
    /// Returns the offset at an instant.
    pub fn offset_at(&self, time: i64) -> i32 {
        self.0.to_offset(timestamp(time)).seconds()
    }

    /// Returns the offset of a local time, which is counted as if it were in UTC. A repeated or a
    /// skipped time gets the offset from before the change of the clocks.
    pub fn offset_of_local(&self, local: i64) -> i32 {
        match self.0.to_ambiguous_timestamp(Offset::UTC.to_datetime(timestamp(local))).offset() {
            AmbiguousOffset::Unambiguous { offset }
            | AmbiguousOffset::Gap { before: offset, .. }
            | AmbiguousOffset::Fold { before: offset, .. } => offset.seconds(),
        }
    }

    /// Returns the offset unless it will change, as it does with summer time.
    pub(crate) fn lasting_offset(&self) -> Option<Offset> {
        let now = Timestamp::now();
        self.0.following(now).next().is_none().then(|| self.0.to_offset(now))
    }

    /// Whether the offset is always 0.
    pub fn is_utc(&self) -> bool {
        self.0.following(Timestamp::UNIX_EPOCH).next().is_none() && self.offset_at(0) == 0
    }

    /// Whether two zones have the same offsets for a year from now.
    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        coming_year().all(|time| self.offset_at(time) == other.offset_at(time))
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.0.iana_name(), self.lasting_offset()) {
            (Some(name), _) => f.write_str(name),
            (None, Some(offset)) => f.write_str(&offset_text(offset.seconds())),
            (None, None) => f.write_str("Local"),
        }
    }
}

/// Returns the present time, and one in each of the next 12 months.
pub(crate) fn coming_year() -> impl Iterator<Item = i64> {
    let now = Timestamp::now().as_second();
    (0..13).map(move |month| now + month * 30 * 86_400)
}

/// A regular expression for the names of the columns that record a write, and so hold no future time.
pub(crate) const STAMPS: &str = "^(gmt_)?(creat|updat|modif|insert)";

/// Describes the first of some columns whose newest time is ahead of UTC by as many minutes as a zone
/// can be.
pub(crate) fn column_ahead(columns: impl IntoIterator<Item = (String, i64)>) -> Option<String> {
    let (column, minutes) = columns.into_iter().find(|it| (20..=14 * 60 + 5).contains(&it.1))?;
    Some(format!(
        "the newest time in `{column}` is {} ahead of UTC",
        &offset_text(minutes as i32 * 60)[1..]
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_spellings_of_drivers_are_read() {
        for (text, shown) in [
            ("asia/shanghai", "Asia/Shanghai"),
            ("'+08:00'", "+08:00"),
            ("GMT+8", "+08:00"),
            ("utc-0330", "-03:30"),
            ("Etc/GMT-8", "Etc/GMT-8"),
            ("Z", "UTC"),
        ] {
            assert_eq!(text.parse::<Zone>().unwrap().to_string(), shown);
        }
        for text in ["", "8", "+15:00", "+08:60", "+-8", "Shanghai", "Etc/Unknown", "+é8"] {
            assert!(text.parse::<Zone>().is_err(), "{text}");
        }
        let is_utc = |text: &str| text.parse::<Zone>().unwrap().is_utc();
        assert_eq!(
            ["UTC", "GMT", "+00:00", "Europe/London"].map(is_utc),
            [true, true, true, false]
        );
    }
}
