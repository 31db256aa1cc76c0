//! The time zone in which a migration computes values. It must be that of the service's own writes.

use super::Connection;
use crate::declared::TableName;

impl Connection {
    /// Returns a warning if the clock of other sessions or the newest rows contradict the time zone.
    /// The rows are those of `tables`, or of some tables of the database if that is `None`.
    #[doc(hidden)]
    #[cfg_attr(not(any(feature = "mysql", feature = "postgres")), allow(unused_variables))]
    pub async fn zone_mismatch(
        &mut self,
        tables: Option<&[TableName]>,
    ) -> Option<doudou_connect::ZoneMismatch> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql(own) => own.zone_mismatch(tables).await,
            #[cfg(feature = "postgres")]
            Self::Postgres(own) => own.zone_mismatch(tables).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(_) => None,
        }
    }

    /// Returns SQL with the clock of the declared time zone, if the server's is in another one.
    #[cfg_attr(not(feature = "mysql"), allow(clippy::unused_self))]
    pub(crate) fn with_clock(&self, sql: String) -> String {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.with_clock(sql);
        }
        sql
    }

    /// Describes a conversion in an expression that [`with_clock`](Self::with_clock) can't correct.
    #[cfg_attr(not(feature = "mysql"), allow(unused_variables, clippy::unused_self))]
    pub(crate) fn wrong_conversion(&self, sql: &str) -> Option<String> {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.wrong_conversion(sql);
        }
        None
    }

    /// Describes a conversion of the clock that [`with_clock`](Self::with_clock) replaces.
    #[cfg_attr(not(feature = "mysql"), allow(unused_variables, clippy::unused_self))]
    pub(crate) fn double_shift(&self, sql: &str) -> Option<String> {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.double_shift(sql);
        }
        None
    }

    /// Whether the server converts this session's times to another zone than UTC.
    #[cfg_attr(not(feature = "mysql"), allow(clippy::unused_self))]
    pub(crate) fn converts_times(&self) -> bool {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return !own.0.is_in_utc();
        }
        false
    }

    /// Whether a zone is declared, but a trigger computes a field's time in that of the writer.
    pub(crate) fn follows_writers_zone(&self, is_instant: bool) -> bool {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            return own.0.follows_writers_zone();
        }
        !is_instant && !self.writer_zone_settings().is_empty()
    }

    /// Returns the statements that make those after them compute values as the service's writes do.
    pub(crate) fn writer_zone_settings(&self) -> String {
        #[cfg(feature = "postgres")]
        #[allow(irrefutable_let_patterns, reason = "PostgreSQL may be the only database")]
        if let Self::Postgres(own) = self {
            return own.zone_of_writers();
        }
        String::new()
    }
}
