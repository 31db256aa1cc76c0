//! Handles servers on which `explicit_defaults_for_timestamp` is off.
//!
//! Such a server gives a required `timestamp` column a default, and the first one of a table also
//! `ON UPDATE CURRENT_TIMESTAMP`, which overwrites the stored time. The session turns the setting on,
//! so new columns are created as declared. Existing columns keep what the server has given them,
//! because programs may rely on it.

use std::borrow::Cow;

use crate::mysql::describe::after_renames;
use crate::mysql::model::{ColumnType, Schema, Server};
use crate::mysql::normalise::canonical;
use crate::mysql::session::Connection;

/// Returns the declared tables with the implicit defaults that their existing columns have.
pub(crate) fn keep_implicit<'a>(
    connection: &Connection,
    declared: &'a Schema,
    actual: &Schema,
) -> Cow<'a, Schema> {
    if !connection.session.overrides_timestamps {
        return Cow::Borrowed(declared);
    }

    // `legacy` is the server as other sessions see it, with the setting off.
    let server = connection.server();
    let legacy = Server { explicit_timestamps: false, ..server.clone() };
    let actual = after_renames(actual, declared, "", server);
    let existing = actual.matcher(server);

    let mut declared = declared.clone();
    for table in &mut declared.tables {
        let Some(old) = existing(table).map(|old| canonical(old, server)) else { continue };
        let implied = canonical(table, &legacy);
        for column in &mut table.columns {
            // Only a default that the server would add itself is kept. Any other is a difference.
            if matches!(column.ty, ColumnType::Timestamp(_))
                && column.default.is_none()
                && let Some(old) = old.column(&column.name)
                && let Some(implied) = implied.column(&column.name)
                && old.default == implied.default
                && old.on_update == implied.on_update
            {
                column.default = old.default.clone();
                column.on_update = old.on_update;
            }
        }
    }
    Cow::Owned(declared)
}
