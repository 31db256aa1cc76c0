//! The time zone of a database, for handlers that convert its local times.

use std::fmt;

use chrono::{DateTime, FixedOffset, NaiveDateTime, Offset as _, TimeDelta, TimeZone, Utc};
use doudou_connect::Zone;

use super::{Db, Tenancy};

/// The zone of the times that a database stores without one; see [`Db::time_zone`].
///
/// `Display` gives its IANA name or its offset, as in `Asia/Shanghai` or `+08:00`.
///
#[doc = include_str!("time_zone.md")]
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DbTimeZone(Zone);

impl<S: Tenancy> Db<S> {
    /// Returns the zone of `DB_TIME_ZONE` or of the URL. Without one, and on SQLite, it is UTC.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
    /// # let db = Db::connect("sqlite::memory:").await?;
    /// let stored: chrono::NaiveDateTime = "2026-03-01T10:00:00".parse().unwrap();
    /// let time = db.time_zone().to_instant(stored).unwrap();
    /// assert_eq!(time.to_rfc3339(), "2026-03-01T10:00:00+00:00");
    /// assert_eq!(db.time_zone().to_local(&time), Some(stored));
    /// # Ok(()) }
    /// ```
    #[doc(alias("DB_TIME_ZONE", "timezone", "loc"))]
    pub fn time_zone(&self) -> DbTimeZone {
        DbTimeZone(S::plain(self).0.shared.options.target.zone().unwrap_or(Zone::UTC))
    }
}

impl DbTimeZone {
    /// Returns the instant of a stored local time, with the offset that the zone had then.
    ///
    /// As in the ORM, a time in a repeated hour is its first pass, and one in a skipped hour is an
    /// hour later. Returns `None` only beyond chrono's range of years.
    pub fn to_instant(&self, local: NaiveDateTime) -> Option<DateTime<FixedOffset>> {
        let offset = self.0.offset_of_local(local.and_utc().timestamp());
        let instant = local.checked_sub_signed(TimeDelta::seconds(offset.into()))?.and_utc();
        Some(instant.with_timezone(&self.offset_at(&instant)))
    }

    /// Returns the local time that is stored for an instant. Returns `None` only beyond chrono's
    /// range of years.
    pub fn to_local(&self, instant: &DateTime<impl TimeZone>) -> Option<NaiveDateTime> {
        instant.naive_utc().checked_add_offset(self.offset_at(instant))
    }

    fn offset_at(&self, instant: &DateTime<impl TimeZone>) -> FixedOffset {
        FixedOffset::east_opt(self.0.offset_at(instant.timestamp())).unwrap_or(Utc.fix())
    }
}

impl fmt::Display for DbTimeZone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
