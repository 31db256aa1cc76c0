//! Finds the remembered tables that must be read again.

use std::collections::{BTreeSet, HashSet};

use crate::mysql::remembered::{KeyColumn, Remembered};
use crate::mysql::session::Connection;
use crate::mysql::{naming, sql};
use crate::naming::{Naming, TableKey};

/// Forgets the definitions that may be outdated. `existing` has all present tables.
pub(super) async fn forget(
    connection: &mut Connection,
    remembered: &mut Remembered,
    existing: &[String],
) {
    let naming = naming(connection.server());
    let Some(watched) = remembered.forget_watched(&naming, existing) else { return };
    match foreign_keys_to(connection, &naming, watched).await {
        Some(present) => remembered.forget_changed_children(&naming, &present),
        // A proxy may not know the catalogue's view.
        None => remembered.forget(),
    }
}

/// Reads the foreign keys that refer to these tables. Returns `None` if the query fails.
async fn foreign_keys_to(
    connection: &mut Connection,
    naming: &Naming,
    parents: &BTreeSet<TableKey>,
) -> Option<HashSet<KeyColumn>> {
    let parents: Vec<_> = parents.iter().map(|key| sql::string(key.as_str())).collect();
    let query = format!(
        "SELECT table_name, constraint_name, column_name, referenced_table_name, \
         referenced_column_name FROM information_schema.key_column_usage \
         WHERE table_schema = DATABASE() AND referenced_table_schema = DATABASE() \
         AND referenced_table_name IN ({})",
        parents.join(", ")
    );
    let sets = connection.query(query).await.complete("reading the foreign keys").ok()?;
    let columns = sets.iter().flatten().map(|row| KeyColumn {
        table: naming.key_in(None, &row.text(0)),
        key: row.text(1).to_lowercase(),
        column: row.text(2).to_lowercase(),
        parent: naming.key_in(None, &row.text(3)),
        referenced: row.text(4).to_lowercase(),
    });
    Some(columns.collect())
}
