//! Lets one sync read the tables that it leaves alone only once. Only MySQL and MariaDB need that:
//! they take a statement for each table.
#![cfg_attr(not(feature = "mysql"), allow(clippy::unused_self, reason = "only MySQL remembers"))]

use super::Connection;

impl Connection {
    /// Makes this connection remember the definitions of tables. Call it only if the connection serves
    /// a single sync, because it then misses another program's changes of unrelated tables.
    pub fn remember_tables(&mut self) {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            own.0.remembered.get_or_insert_default();
        }
    }

    /// Makes the next read see all tables as they are.
    pub(crate) fn forget_tables(&mut self) {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self {
            own.0.forget_tables();
        }
    }

    /// Returns the number of tables that are read each time, although the others are remembered.
    /// Planning a statement for a table adds it.
    pub(crate) fn watched_tables(&self) -> usize {
        #[cfg(feature = "mysql")]
        #[allow(irrefutable_let_patterns, reason = "MySQL may be the only database")]
        if let Self::MySql(own) = self
            && let Some(remembered) = &own.0.remembered
        {
            return remembered.watched_count();
        }
        0
    }
}
