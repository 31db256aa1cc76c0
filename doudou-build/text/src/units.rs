//! Durations and sizes in settings, attributes and annotations.

use std::time::Duration;

/// Parses a duration like `500ms`, `1.5s` or `1m30s`. A whole number without a unit is seconds.
///
/// Returns `None` for any other text and on overflow.
pub fn parse_duration(text: &str) -> Option<Duration> {
    match text.parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        // humantime reads `5M` as five months, which is an easy typo for five minutes.
        Err(_) if text.contains('M') => None,
        Err(_) => go_duration(text).or_else(|| humantime::parse_duration(text).ok()),
    }
}

/// Parses a non-negative duration in the syntax of Go's `time.ParseDuration`. humantime rejects
/// some of them, such as `.5s` and `+1s`.
fn go_duration(text: &str) -> Option<Duration> {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let mut rest = text.strip_prefix('+').unwrap_or(text);
    let mut nanos = 0_u64;
    loop {
        let unit_start = rest.find(|c| !is_numeric(c))?;
        let (number, after) = rest.split_at(unit_start);
        let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
        nanos = nanos.checked_add(nanoseconds(number, unit)?)?;
        if after.is_empty() {
            return Some(Duration::from_nanos(nanos));
        }
        rest = after;
    }
}

/// Converts a decimal number with one of Go's units to nanoseconds, rounding down.
fn nanoseconds(number: &str, unit: &str) -> Option<u64> {
    let nanos_per_unit: u128 = match unit {
        "ns" => 1,
        "us" | "\u{b5}s" | "\u{3bc}s" => 1_000,
        "ms" => 1_000_000,
        "s" => 1_000_000_000,
        "m" => 60_000_000_000,
        "h" => 3_600_000_000_000,
        _ => return None,
    };

    // `1.25` is computed as 125 / 100.
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let numerator: u128 = [whole, fraction].concat().parse().ok()?;
    let decimal_places = u32::try_from(fraction.len()).ok()?;
    let denominator = 10_u128.checked_pow(decimal_places)?;
    let nanos = numerator.checked_mul(nanos_per_unit)? / denominator;
    u64::try_from(nanos).ok()
}

/// Parses a whole number with an optional unit (B, KiB, MiB, GiB, kB, MB or GB, in any case).
///
/// Returns the number of bytes, or `None` for any other text and on overflow.
// A table of seven units does not justify another dependency of every build script.
pub fn parse_size(text: &str) -> Option<u64> {
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let bytes = match unit.trim().to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "kib" => 1 << 10,
        "mib" => 1 << 20,
        "gib" => 1 << 30,
        "kb" => 1_000,
        "mb" => 1_000_000,
        "gb" => 1_000_000_000,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(bytes)
}

/// Expresses `bytes` in the largest of GiB, MiB and KiB that gives a whole number above zero.
pub fn binary_unit(bytes: u64) -> Option<(u64, &'static str)> {
    for (size, unit) in [(1_u64 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")] {
        if bytes > 0 && bytes.is_multiple_of(size) {
            return Some((bytes / size, unit));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_units_or_are_seconds() {
        for (text, millis) in [
            ("0", 0),
            ("0s", 0),
            ("+20", 20_000),
            ("015s", 15_000),
            ("500ms500ms", 1_000),
            ("30s1h1m", 3_690_000),
            ("1.5s", 1_500),
            (".5s", 500),
            ("+5.s", 5_000),
            ("0.001h0.5m", 33_600),
            ("100us400\u{b5}s499\u{3bc}s1000.5ns", 1),
            ("2 min", 120_000),
            ("1d", 86_400_000),
        ] {
            assert_eq!(parse_duration(text), Some(Duration::from_millis(millis)), "{text}");
        }
        for wrong in ["", "s", ".s", "1.2.3s", "-1s", "15x", "1s2", "5M", "99999999999999999999s"] {
            assert_eq!(parse_duration(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn sizes_have_units_or_are_bytes() {
        for (text, bytes) in [
            ("42", 42),
            ("7B", 7),
            ("10mib", 10 << 20),
            ("512 KiB ", 512 << 10),
            ("3KB", 3_000),
            ("1gb", 1_000_000_000),
        ] {
            assert_eq!(parse_size(text), Some(bytes), "{text}");
        }
        for wrong in ["", "MiB", "-1", "1.5MiB", "1 apple", "99999999999GiB"] {
            assert_eq!(parse_size(wrong), None, "{wrong}");
        }
    }
}
