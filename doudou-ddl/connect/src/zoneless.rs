//! The time zone of a program without a server's driver. Its times are all in UTC, so it compiles no
//! rules of zones.
#![allow(clippy::unused_self, reason = "the methods are those of the zone that has rules")]

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use crate::Error;

/// The name of a declared zone, which only causes a warning.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Zone(Cow<'static, str>);

impl FromStr for Zone {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Ok(Self(text.trim().to_owned().into()))
    }
}

impl Zone {
    /// The zone of a database that declares none.
    pub const UTC: Self = Self(Cow::Borrowed("UTC"));

    /// Returns the name.
    pub fn label(&self) -> String {
        self.to_string()
    }

    /// Returns the name.
    pub fn setting(&self) -> String {
        self.to_string()
    }

    /// Whether the name is this one.
    pub fn fits_label(&self, label: &str) -> bool {
        self.0 == label
    }

    /// Returns the offset of UTC.
    pub fn offset_at(&self, _time: i64) -> i32 {
        0
    }

    /// Returns the offset of UTC.
    pub fn offset_of_local(&self, _local: i64) -> i32 {
        0
    }

    /// Whether it is a usual name of UTC.
    pub fn is_utc(&self) -> bool {
        ["UTC", "GMT", "Z", "+00:00"].iter().any(|name| name.eq_ignore_ascii_case(&self.0))
    }

    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        self == other
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
