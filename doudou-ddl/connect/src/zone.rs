//! The time zone of a database. Times are seconds since 1970, and offsets are seconds east of UTC.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};

use crate::Error;

/// Stands in a message for an IANA name that only the reader knows.
pub(crate) const UNKNOWN_NAME: &str = "Area/City";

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
        let rules = match &*upper {
            "Z" => Some(TimeZone::UTC),
            // Java's name, which is common in JDBC URLs.
            "CTT" => TimeZone::get("Asia/Shanghai").ok(),
            "LOCAL" => Some(zone_of_process()?),
            other => {
                let offset = other.strip_prefix("GMT").or(other.strip_prefix("UTC"));
                parse_offset(offset.unwrap_or(other)).or_else(|| TimeZone::get(text).ok())
            }
        };

        match rules {
            Some(rules) if !rules.is_unknown() => Ok(Self(rules)),
            _ => Err(Error::Options(format!(
                "`{text}` is not a time zone; write a name such as Asia/Shanghai, an offset such as \
                 +08:00, or Local"
            ))),
        }
    }
}

/// Returns the zone that `Local` stands for. Fails if the variable `TZ` is set, but names none.
fn zone_of_process() -> Result<TimeZone, Error> {
    match TimeZone::try_system() {
        Ok(zone) => Ok(zone),
        // A container image without zone files is in UTC.
        Err(_) if std::env::var_os("TZ").is_none() => Ok(TimeZone::UTC),
        Err(_) => {
            Err(Error::Options("`Local` stands for the variable TZ, which names no zone".into()))
        }
    }
}

/// Parses `+8`, `-03:30` or `+0800`.
fn parse_offset(text: &str) -> Option<TimeZone> {
    let digits = text.strip_prefix(['+', '-'])?;
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };

    let hours: u8 = hours.parse().ok()?;
    let minutes: u8 = minutes.parse().ok()?;
    if hours > 14 || minutes > 59 {
        return None;
    }

    let seconds = i32::from(hours) * 3600 + i32::from(minutes) * 60;
    let seconds = if text.starts_with('-') { -seconds } else { seconds };
    Offset::from_seconds(seconds).ok().map(TimeZone::fixed)
}

/// Writes an offset as `+08:00`.
pub(crate) fn offset_text(offset: i32) -> String {
    let sign = if offset < 0 { '-' } else { '+' };
    let minutes = offset.abs() / 60;
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Converts seconds to a timestamp. A time out of range becomes the nearest one in range.
fn timestamp(time: i64) -> Timestamp {
    Timestamp::from_second(time).unwrap_or(if time < 0 { Timestamp::MIN } else { Timestamp::MAX })
}

impl Zone {
    /// The zone of a database that declares none.
    pub const UTC: Self = Self(TimeZone::UTC);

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
        let will_change = self.0.following(now).next().is_some();
        if will_change { None } else { Some(self.0.to_offset(now)) }
    }

    /// Returns a name or an offset that means this zone on every machine, if there is one.
    pub fn name(&self) -> Option<String> {
        match self.0.iana_name() {
            Some(name) => Some(name.to_owned()),
            None => self.lasting_offset().map(|offset| offset_text(offset.seconds())),
        }
    }

    /// Returns the [name](Self::name) for a setting in a message, or else a placeholder.
    pub fn setting(&self) -> String {
        self.name().unwrap_or_else(|| UNKNOWN_NAME.to_owned())
    }

    /// Returns the [name](Self::name), or else the offsets of the coming year.
    pub fn label(&self) -> String {
        self.name().unwrap_or_else(|| self.offsets())
    }

    /// Whether the zone with this [label](Self::label) has the same offsets.
    pub fn fits_label(&self, label: &str) -> bool {
        match label.parse::<Self>() {
            Ok(other) => self.agrees_with(&other),
            // The label of a zone without a name is a list of offsets.
            Err(_) => label == self.offsets(),
        }
    }

    fn offsets(&self) -> String {
        offsets_text(coming_year().map(|time| self.offset_at(time)))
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
        f.write_str(self.name().as_deref().unwrap_or("Local"))
    }
}

/// Returns the present time, and one in each of the next 12 months.
pub(crate) fn coming_year() -> impl Iterator<Item = i64> {
    let now = Timestamp::now().as_second();
    (0..13).map(move |month| now + month * 30 * 86_400)
}

/// Lists the distinct offsets: `+01:00 or +02:00`.
pub(crate) fn offsets_text(offsets: impl IntoIterator<Item = i32>) -> String {
    let distinct: BTreeSet<i32> = offsets.into_iter().collect();
    let texts: Vec<String> = distinct.into_iter().map(offset_text).collect();
    texts.join(" or ")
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

    #[test]
    fn a_label_fits_the_zones_with_its_offsets() {
        let unnamed = Zone(TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap());
        assert_eq!(unnamed.label(), "+01:00 or +02:00");
        let labels = [&*unnamed.label(), "Europe/Paris", "+01:00", "Europe/London"];
        for zone in [&unnamed, &"Europe/Berlin".parse().unwrap()] {
            assert_eq!(labels.map(|label| zone.fits_label(label)), [true, true, false, false]);
        }
    }
}
