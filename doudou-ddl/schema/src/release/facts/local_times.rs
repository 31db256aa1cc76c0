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

impl Release {
    /// Gives each such field the type of its column, if a zone is declared.
    pub(super) fn fit_local_times(&self, connection: &Connection, facts: &mut Facts) {
        if self.external_tables.is_empty() || connection.like_writers().is_empty() {
            return;
        }
        let Facts { kind, wanted, actual, .. } = facts;
        let is = |table: &Table, column: &Column, name: &str| matches!(kind.capacity(table, column), Capacity::Sized(family, _) if family == name);
        for own in wanted.iter_mut().filter(|it| self.is_external(&it.full_name().to_string())) {
            let Some(table) = actual.iter().find(|it| it.full_name() == own.full_name()) else {
                continue;
            };
            for field in own.columns.iter_mut().filter(|field| field.ty == Type::Instant) {
                if let Some(column) = table.column(&field.name)
                    && is(table, column, "timestamp")
                {
                    // For an instant, a plain `timestamp` is the portable name of `timestamptz`.
                    let name = kind.sql_type(table, column);
                    field.sql_type = Some(name.trim_end_matches(LOCAL).to_owned() + LOCAL);
                }
            }
        }
    }
}
