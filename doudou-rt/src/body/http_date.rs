//! Times in HTTP's date format.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The last second of the year 9999, since 1970.
const MAX_SINCE_EPOCH: Duration = Duration::from_secs(253_402_300_799);

/// A time in the format of `Last-Modified`, `Expires` and HTTP's other date headers (RFC 9110,
/// section 5.6.7). It has whole seconds, and is also read from RFC 3339 in UTC.
///
/// ```
/// let date = doudou_rt::HttpDate::new(std::time::UNIX_EPOCH);
/// assert_eq!(date.to_string(), "Thu, 01 Jan 1970 00:00:00 GMT");
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HttpDate(SystemTime);

impl HttpDate {
    /// Converts a `SystemTime`, chrono's `DateTime` or an `OffsetDateTime`. Fractions of a second are
    /// cut off, and a time outside the years 1970 to 9999 becomes the nearest one inside.
    pub fn new(time: impl Into<SystemTime>) -> Self {
        let elapsed =
            time.into().duration_since(UNIX_EPOCH).unwrap_or_default().min(MAX_SINCE_EPOCH);
        Self(UNIX_EPOCH + Duration::from_secs(elapsed.as_secs()))
    }
}

impl From<HttpDate> for SystemTime {
    fn from(date: HttpDate) -> Self {
        date.0
    }
}

impl fmt::Display for HttpDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        httpdate::HttpDate::from(self.0).fmt(f)
    }
}

impl Serialize for HttpDate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for HttpDate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        // Servers send these in `Expires` for a time in the past (RFC 9111, section 5.3).
        if text == "0" || text == "-1" {
            return Ok(Self(UNIX_EPOCH));
        }
        let time = httpdate::parse_http_date(&text).or_else(|_| humantime::parse_rfc3339(&text));
        let wanted = "a date like `Mon, 05 Jan 2026 09:00:00 GMT`";
        time.map(Self::new).map_err(|_| Error::custom(format_args!("`{text}` isn't {wanted}")))
    }
}
