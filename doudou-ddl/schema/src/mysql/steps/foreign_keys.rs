//! The foreign keys that a statement changes, and how the existing rows are shown to satisfy them.

use crate::mysql::model::{Action, ForeignKey, Table, same_name};
use crate::mysql::sql::identifier;
use crate::plan::{Edit, Object, Sign, Statement};

/// The proof that the existing rows satisfy the foreign keys of a statement.
#[derive(Debug, Clone)]
pub(crate) enum KeyChecks {
    /// The server checks them.
    On,
    /// No row can violate a key.
    Needless,
    /// These keys are validated once they hold for new writes.
    Afterwards(Vec<ForeignKey>),
}

impl KeyChecks {
    /// Chooses the proof. `is_locked` says that no row has changed since the old keys were dropped.
    pub(crate) fn choose(statement: &Statement, [old, new]: [&Table; 2], is_locked: bool) -> Self {
        let mut keys: Vec<_> = added_keys(statement, new).cloned().collect();
        if keys.is_empty() {
            // While they check keys, the servers refuse to copy a column of a key that becomes
            // required.
            let mut columns = new.foreign_keys.iter().flat_map(|key| &key.columns);
            let needs_checks_off =
                columns.any(|name| becomes_required(statement, [old, new], name));
            return if needs_checks_off { Self::Needless } else { Self::On };
        }
        if keys.iter().any(|key| sets_required_null(key, old)) {
            return Self::On;
        }

        // Keep only the keys that an existing row may violate.
        keys.retain(|key| {
            // A renamed key is dropped by the same statement, or else under the lock.
            let has_held = is_renamed(statement, key)
                || (is_locked
                    && old.foreign_keys.iter().any(|former| former.has_same_columns(key)));
            let is_null_in_all_rows = key.database.is_none()
                && key.columns.iter().any(|name| is_added_as_null(statement, new, name));
            !has_held && !is_null_in_all_rows
        });

        // Without its checks, the server also accepts a missing parent. A count has read the parent.
        let is_counted = statement.changes.iter().all(|change| match change.object() {
            Object::ForeignKey(_) => {
                change.sign() == Sign::Remove || change.at_stake.is_some() || change.follows_rename
            }
            _ => true,
        });
        if keys.is_empty() {
            Self::Needless
        } else if is_locked || !is_counted {
            Self::On
        } else {
            Self::Afterwards(keys)
        }
    }
}

fn has_column_change(statement: &Statement, sign: Sign, column: &str) -> bool {
    let mut changes = statement.changes.iter();
    changes.any(|change| change.sign() == sign && change.object() == Object::Column(column))
}

/// Whether a statement makes an optional column `NOT NULL`.
fn becomes_required(statement: &Statement, [old, new]: [&Table; 2], name: &str) -> bool {
    has_column_change(statement, Sign::Change, name)
        && old.column(name).is_some_and(|column| column.nullable)
        && new.column(name).is_some_and(|column| !column.nullable)
}

/// Whether a statement adds a column of the `new` table that is `NULL` in all existing rows.
fn is_added_as_null(statement: &Statement, new: &Table, name: &str) -> bool {
    has_column_change(statement, Sign::Add, name)
        && new.column(name).is_some_and(|column| {
            column.nullable && column.default.is_none() && column.generated.is_none()
        })
}

/// Whether a statement adds a key only because of a rename.
pub(super) fn is_renamed(statement: &Statement, key: &ForeignKey) -> bool {
    let mut changes = statement.changes.iter();
    changes.any(|change| change.follows_rename && change.object() == Object::ForeignKey(&*key.name))
}

/// Whether a key sets a column to `NULL` that an index of the old table has as required. Without a
/// copy, the servers test the action against that index, and reject it with error 1825.
fn sets_required_null(key: &ForeignKey, old: &Table) -> bool {
    let is_required = |name: &String| old.column(name).is_some_and(|column| !column.nullable);
    let is_indexed = old.primary_key.iter().chain(&old.indexes).any(|index| {
        let mut indexed = index.columns();
        key.columns.iter().all(|name| indexed.next().is_some_and(|own| same_name(own, name)))
    });
    [key.on_delete, key.on_update].contains(&Some(Action::SetNull))
        && is_indexed
        && key.columns.iter().any(is_required)
}

/// Returns the quoted name of the table that a key references.
pub(crate) fn parent(key: &ForeignKey) -> String {
    let parts = key.database.iter().chain([&key.table]).map(|part| identifier(part));
    parts.collect::<Vec<_>>().join(".")
}

/// Returns the name of each foreign key that a statement changes, and whether it drops that key.
pub(super) fn changed_keys(statement: &Statement) -> impl Iterator<Item = (&str, bool)> {
    statement.changes.iter().filter_map(|change| {
        let Object::ForeignKey(name) = change.object() else { return None };
        Some((name, matches!(change.edit, Edit::Drop(_) | Edit::Suspend(_))))
    })
}

/// Returns the foreign keys of `table` that an `ALTER TABLE` adds.
pub(crate) fn added_keys<'a>(
    statement: &'a Statement,
    table: &'a Table,
) -> impl Iterator<Item = &'a ForeignKey> {
    let added = changed_keys(statement).filter(|(_, is_dropped)| !is_dropped);
    added.filter_map(|(name, _)| table.foreign_key(name))
}
