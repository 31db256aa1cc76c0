//! Formatting of durations and timestamps.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Displays a duration in its two largest units. Must match `cluster/live.js`, so it does not use
/// humantime.
pub(super) struct Span(pub(super) Duration);

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.as_secs();
        let units = [
            (seconds / 86_400, "day"),
            (seconds / 3_600 % 24, "hour"),
            (seconds / 60 % 60, "minute"),
            (seconds % 60, "second"),
        ];
        let first = units.iter().position(|(count, _)| *count > 0).unwrap_or(units.len() - 1);
        for (index, (count, unit)) in units.iter().enumerate().skip(first).take(2) {
            // The first unit is shown even if it is zero.
            if index == first || *count > 0 {
                let space = if index == first { "" } else { " " };
                let plural = if *count == 1 { "" } else { "s" };
                write!(f, "{space}{count} {unit}{plural}")?;
            }
        }
        Ok(())
    }
}

/// A moment in UTC: `2026-11-29 10:03:12`, and with `#` as `2026-11-29T10:03:12Z`.
pub(super) struct Utc(pub(super) SystemTime);

/// The last second of the year 9999. Timestamps from other nodes are clamped to it.
const LAST: u64 = 253_402_300_799;

impl fmt::Display for Utc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = UNIX_EPOCH + Duration::from_secs(seconds(self.0).min(LAST));
        let text = humantime::format_rfc3339_seconds(time).to_string();
        if f.alternate() {
            f.write_str(&text)
        } else {
            f.write_str(&text.trim_end_matches('Z').replace('T', " "))
        }
    }
}

/// Returns the seconds since 1970, or 0 for an earlier time.
pub(super) fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Returns the milliseconds since 1970, or 0 for an earlier time.
pub(super) fn millis(time: SystemTime) -> u64 {
    let millis = time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    u64::try_from(millis).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_formatted_with_their_two_largest_units() {
        for (seconds, expected) in [
            (0, "0 seconds"),
            (1, "1 second"),
            (61, "1 minute 1 second"),
            (3_600, "1 hour"),
            (3_659, "1 hour"),
            (90_061, "1 day 1 hour"),
            (200_000_000, "2314 days 19 hours"),
        ] {
            assert_eq!(Span(Duration::from_secs(seconds)).to_string(), expected);
        }
    }

    #[test]
    fn timestamps_are_formatted_as_utc_dates() {
        for (seconds, expected) in [
            (0, "1970-01-01 00:00:00"),
            (951_782_399, "2000-02-28 23:59:59"),
            (951_782_400, "2000-02-29 00:00:00"),
            (951_868_800, "2000-03-01 00:00:00"),
            (1_709_164_800, "2024-02-29 00:00:00"),
            (1_735_689_599, "2024-12-31 23:59:59"),
            (4_107_542_400, "2100-03-01 00:00:00"),
            (LAST, "9999-12-31 23:59:59"),
            (LAST + 1, "9999-12-31 23:59:59"),
        ] {
            assert_eq!(Utc(UNIX_EPOCH + Duration::from_secs(seconds)).to_string(), expected);
        }
        assert_eq!(format!("{:#}", Utc(UNIX_EPOCH)), "1970-01-01T00:00:00Z");
        assert_eq!(Utc(UNIX_EPOCH - Duration::from_secs(1)).to_string(), "1970-01-01 00:00:00");
    }
}
