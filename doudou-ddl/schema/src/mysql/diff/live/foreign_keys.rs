//! The servers' rules for foreign keys.

use doudou_connect::mysql::session::Policy;

use crate::mysql::limits::is_compatible;
use crate::mysql::model::{Action, ForeignKey, Index, IndexKind, Server, Table, same_name};
use crate::mysql::normalise::ignores_foreign_keys;
use crate::mysql::sql::identifier;

/// Whether an expression with quoted column names uses `column`.
pub(crate) fn uses(expression: &str, column: &str) -> bool {
    expression.to_lowercase().contains(&identifier(&column.to_lowercase()))
}

/// Whether an action of the key writes to its own columns.
fn writes_columns(key: &ForeignKey) -> bool {
    matches!(key.on_update, Some(Action::Cascade | Action::SetNull))
        || key.on_delete == Some(Action::SetNull)
}

pub(super) fn checked_column_problem(
    table: &Table,
    key: &ForeignKey,
    server: &Server,
) -> Option<String> {
    let is_forbidden = writes_columns(key) && (!server.is_mariadb() || server.mariadb(10, 11, 5));
    let is_checked =
        |name: &&String| table.checks.iter().any(|check| uses(&check.expression, name));
    let name = key.columns.iter().filter(|_| is_forbidden).find(is_checked)?;
    Some(format!("its action changes `{name}`, which a check uses: remove the action or the check"))
}

pub(super) fn generated_column_problem(
    table: &Table,
    key: &ForeignKey,
    server: &Server,
) -> Option<String> {
    let excludes_stored = if server.is_mariadb() {
        writes_columns(key) && server.mariadb(10, 11, 5)
    } else {
        writes_columns(key) || key.on_delete == Some(Action::Cascade)
    };
    table.columns.iter().find_map(|column| {
        let name = &column.name;
        let generated = column.generated.as_ref()?;
        let is_key = key.columns.iter().any(|column| same_name(column, name));
        if is_key && !generated.stored && !server.is_mariadb() {
            return Some(format!("`{name}` is a virtual column: add `stored`"));
        }
        let depends = generated.stored
            && key.columns.iter().any(|column| uses(&generated.expression, column));
        (is_key && writes_columns(key) || depends && excludes_stored)
            .then(|| format!("its action affects the generated column `{name}`: remove the action"))
    })
}

/// Returns the reason why an existing key prevents the change of its parent from `old` to `new`.
pub(super) fn lost_index_problem(
    key: &ForeignKey,
    old: &Table,
    new: &Table,
    policy: Policy,
) -> Option<String> {
    // The key of an undeclared table still has the old names of renamed columns.
    let mut renamed = new.columns.iter().filter_map(|column| column.renamed_from.as_ref());
    if renamed.any(|name| key.references.iter().any(|referenced| same_name(referenced, name))) {
        return None;
    }
    index_problem(key, new).filter(|_| index_problem(key, old).is_none()).or_else(|| {
        uniqueness_problem(key, new)
            .filter(|_| policy.unique_references && uniqueness_problem(key, old).is_none())
    })
}

/// Returns the reason why a table can't be on either side of a foreign key.
pub(super) fn storage_problem(table: &Table) -> Option<String> {
    let name = &table.name;
    let engine = table.options.engine.as_deref()?;
    if ignores_foreign_keys(engine) {
        return Some(format!("`{name}` uses {engine}, which has no foreign keys: use InnoDB"));
    }
    (engine == "InnoDB" && table.is_partitioned()).then(|| {
        format!(
            "`{name}` is partitioned, and partitioned tables support no foreign keys: remove the \
             key, or remove the partitions with `#[dd(partition_by = \"\")]`"
        )
    })
}

/// Returns the reason why the columns of two canonical tables can't form this foreign key.
pub(crate) fn column_problem(table: &Table, key: &ForeignKey, parent: &Table) -> Option<String> {
    let name = &parent.name;
    for (own, referenced) in key.columns.iter().zip(&key.references) {
        let Some(other) = parent.column(referenced) else {
            return Some(format!("`{name}` has no column `{referenced}`"));
        };
        let column = table.column(own)?;
        let (one, other) = match (&column.collation, &other.collation) {
            _ if !is_compatible(&column.ty, &other.ty) => {
                (column.ty.to_string(), other.ty.to_string())
            }
            (Some(one), Some(other)) if one != other => (one.clone(), other.clone()),
            _ => continue,
        };
        return Some(format!(
            "`{own}` is {one}, but `{name}`.`{referenced}` is {other}: make them equal"
        ));
    }
    index_problem(key, parent)
}

fn index_problem(key: &ForeignKey, parent: &Table) -> Option<String> {
    let name = &parent.name;
    let columns = key.references.join(", ");
    let indexed = leading_indexes(key, parent).next().is_some();
    (!indexed).then(|| format!("`{name}` has no index on ({columns}): add a unique index"))
}

pub(super) fn uniqueness_problem(key: &ForeignKey, parent: &Table) -> Option<String> {
    let unique = leading_indexes(key, parent).any(|index| {
        matches!(index.kind, IndexKind::Primary | IndexKind::Unique)
            && index.parts.len() == key.references.len()
    });
    (!unique).then(|| {
        format!(
            "since MySQL 8.4 a foreign key must reference a whole unique key: write \
             `#[dd(unique)]` on ({}) of `{}`, or turn off restrict_fk_on_non_standard_key",
            key.references.join(", "),
            parent.name
        )
    })
}

/// Returns the indexes that start with the whole referenced columns.
fn leading_indexes<'a>(key: &ForeignKey, parent: &'a Table) -> impl Iterator<Item = &'a Index> {
    parent.primary_key.iter().chain(&parent.indexes).filter(|index| {
        let mut columns = index.columns();
        !matches!(index.kind, IndexKind::Fulltext | IndexKind::Spatial)
            && index.parts.iter().take(key.references.len()).all(|part| part.prefix.is_none())
            && key
                .references
                .iter()
                .all(|name| columns.next().is_some_and(|column| same_name(column, name)))
    })
}
