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
        let changes = |sign, object: Object<&str>| {
            let mut changes = statement.changes.iter();
            changes.any(|change| change.sign() == sign && change.object() == object)
        };
        let mut keys: Vec<_> = added_keys(statement, new).cloned().collect();
        if keys.is_empty() {
            // While they check keys, the servers refuse to copy such a column.
            let becomes_required = |name: &String| {
                changes(Sign::Change, Object::Column(name))
                    && old.column(name).is_some_and(|column| column.nullable)
                    && new.column(name).is_some_and(|column| !column.nullable)
            };
            let mut columns = new.foreign_keys.iter().flat_map(|key| &key.columns);
            return if columns.any(becomes_required) { Self::Needless } else { Self::On };
        }
        if keys.iter().any(|key| sets_required_null(key, old)) {
            return Self::On;
        }
        // Without its checks, the server also accepts a missing parent. A count has read the parent.
        let is_counted = statement.changes.iter().all(|change| match change.object() {
            Object::ForeignKey(_) => {
                change.sign() == Sign::Remove || change.at_stake.is_some() || change.follows_rename
            }
            _ => true,
        });
        let is_null = |name: &String| {
            changes(Sign::Add, Object::Column(name))
                && new.column(name).is_some_and(|column| {
                    column.nullable && column.default.is_none() && column.generated.is_none()
                })
        };
        // A renamed key is dropped by the same statement, or else under the lock.
        let has_held = |key: &ForeignKey| {
            let mut former = old.foreign_keys.iter();
            is_renamed(statement, key) || is_locked && former.any(|old| old.has_same_columns(key))
        };
        keys.retain(|key| {
            !(has_held(key) || key.database.is_none() && key.columns.iter().any(is_null))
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
