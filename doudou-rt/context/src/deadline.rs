//! The header that propagates a caller's deadline.

// The deadline ends the calls that a handler makes, but not the handler itself.

use std::time::{Duration, Instant};

use http::header::{HeaderMap, HeaderName};

/// The caller's remaining time, in whole milliseconds. A duration needs no synchronized clocks, but
/// ignores the network delay.
pub const X_REQUEST_TIMEOUT: HeaderName = HeaderName::from_static("x-request-timeout");

/// Upper limit for the header's value.
const MAX_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);

/// Returns the deadline of a request that has just arrived, at most one day ahead. `None` unless
/// there is exactly one header, consisting of digits.
#[cold]
pub fn of(headers: &HeaderMap) -> Option<Instant> {
    let mut lines = headers.get_all(X_REQUEST_TIMEOUT).iter();
    let line = lines.next()?;
    if lines.next().is_some() {
        return None;
    }
    let digits = line.as_bytes();
    if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }

    // Unlike `parse`, this accepts a number of any length.
    let mut millis = 0_u64;
    for digit in digits {
        millis = millis.saturating_mul(10).saturating_add(u64::from(digit - b'0'));
    }
    Some(Instant::now() + Duration::from_millis(millis).min(MAX_TIMEOUT))
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;

    fn left(values: &[&str]) -> Option<Duration> {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(X_REQUEST_TIMEOUT, HeaderValue::from_str(value).unwrap());
        }
        let start = Instant::now();
        Some(of(&headers)?.duration_since(start))
    }

    #[test]
    fn the_time_that_is_left_counts_from_now_and_is_bounded() {
        let slack = Duration::from_secs(60);
        for (text, time) in [
            ("0", 0),
            ("250", 250),
            ("0000000000000000000000007", 7),
            ("86400001", 86_400_000),
            ("99999999999999999999999999999", 86_400_000),
        ] {
            let left = left(&[text]).unwrap();
            let time = Duration::from_millis(time);
            assert!(left >= time && left < time + slack, "{text}: {left:?}");
        }
    }

    #[test]
    fn invalid_timeout_headers_are_ignored() {
        for values in [&[][..], &[""], &["-1"], &["1.5"], &["2s"], &[" 1 2"], &["1", "1"]] {
            assert_eq!(left(values), None, "{values:?}");
        }
    }
}
