//! Lets an instant use an external table's column of local times.
//!
//! An own table gets a `timestamptz` for such a field. An external one can't be changed, and needs
//! no change: the ORM converts between the instant and the local time of the declared zone.

use super::Facts;
use crate::Connection;
use crate::capacity::Capacity;
use crate::declared::{Column, Table, Type};
use crate::release::Release;
use crate::storage::Storage as _;

const LOCAL: &str = " without time zone";

/// Whether a field is an instant, its column in `table` has local times, and a zone is declared.
pub(crate) fn is_local_instant(connection: &Connection, field: &Column, table: &Table) -> bool {
    if field.ty != Type::Instant || connection.writer_zone_settings().is_empty() {
        return false;
    }
    let Some(column) = table.column(&field.name) else { return false };
    let capacity = connection.kind().capacity(table, column);
    matches!(capacity, Capacity::Sized(name, _) if name == "timestamp")
}

impl Release {
    /// Gives each [such field](is_local_instant) of an external table the type of its column.
    pub(super) fn fit_local_times(&self, connection: &Connection, facts: &mut Facts) {
        let Facts { kind, naming, wanted, actual, .. } = facts;
        for own in wanted.iter_mut().filter(|table| self.is_external(naming, &naming.of(table))) {
            let Some(table) = naming.find(actual, &naming.of(own)) else { continue };
            for field in
                own.columns.iter_mut().filter(|field| is_local_instant(connection, field, table))
            {
                // For an instant, a plain `timestamp` is the portable name of `timestamptz`.
                let name = table.column(&field.name).map(|column| kind.sql_type(table, column));
                field.sql_type = name.map(|name| name.trim_end_matches(LOCAL).to_owned() + LOCAL);
            }
        }
    }
}
