//! Reads and writes `TimeZone`.

use jiff::tz::TimeZone;

use super::Options;
use crate::Error;
use crate::zone::{Zone, offset_text};

/// Returns the rules of a value of `TimeZone`, if they are known. As in POSIX, the server takes
/// `UTC+8` and `+08:00` for zones west of Greenwich, but the plain number `8` for one in the east.
pub(super) fn rules(text: &str) -> Option<Zone> {
    // A value that is no name is read as a POSIX rule, which counts its offset westwards.
    let posix = match text.parse::<f64>() {
        Ok(hours) => format!("UTC{}", offset_text((hours * -3600.0) as i32)),
        Err(_) if text.starts_with(['+', '-']) => format!("UTC{text}"),
        Err(_) => text.to_owned(),
    };
    TimeZone::get(text).or_else(|_| TimeZone::posix(&posix)).ok().map(Zone)
}

impl Options {
    /// Returns the rules of `TimeZone`, if they are known.
    pub fn zone(&self) -> Option<Zone> {
        rules(self.time_zone.as_deref()?)
    }

    /// Sets `TimeZone`.
    pub(crate) fn set_zone(&mut self, zone: &Zone) -> Result<(), Error> {
        self.time_zone = Some(match (zone.0.iana_name(), zone.lasting_offset()) {
            (Some(name), _) => name.to_owned(),
            // The server takes a plain number for hours east of UTC, but `+08:00` for a zone in the west.
            (None, Some(offset)) => (f64::from(offset.seconds()) / 3600.0).to_string(),
            (None, None) => {
                let cure = "PostgreSQL needs the name of the local zone, such as Europe/Berlin";
                return Err(Error::Options(cure.into()));
            }
        });
        Ok(())
    }
}
