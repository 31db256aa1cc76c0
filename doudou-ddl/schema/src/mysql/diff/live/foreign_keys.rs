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

/// Returns the reason why the server rejects a key whose action writes a column that a check uses.
pub(super) fn checked_column_problem(
    table: &Table,
    key: &ForeignKey,
    server: &Server,
) -> Option<String> {
    let has_this_rule = !server.is_mariadb() || server.mariadb(10, 11, 5);
    if !has_this_rule || !writes_columns(key) {
        return None;
    }
    let is_checked =
        |name: &&String| table.checks.iter().any(|check| uses(&check.expression, name));
    let name = key.columns.iter().find(is_checked)?;
    Some(format!("its action changes `{name}`, which a check uses: remove the action or the check"))
}

/// Returns the reason why the server rejects a key on a generated column, or on the input of one.
pub(super) fn generated_column_problem(
    table: &Table,
    key: &ForeignKey,
    server: &Server,
) -> Option<String> {
    // Whether the key's actions are forbidden on the inputs of a stored column.
    let protects_inputs = if server.is_mariadb() {
        writes_columns(key) && server.mariadb(10, 11, 5)
    } else {
        writes_columns(key) || key.on_delete == Some(Action::Cascade)
    };

    for column in &table.columns {
        let Some(generated) = &column.generated else { continue };
        let name = &column.name;
        let is_in_key = key.columns.iter().any(|own| same_name(own, name));
        if is_in_key && !generated.stored && !server.is_mariadb() {
            return Some(format!("`{name}` is a virtual column: add `stored`"));
        }

        let has_input_in_key =
            generated.stored && key.columns.iter().any(|own| uses(&generated.expression, own));
        if (is_in_key && writes_columns(key)) || (has_input_in_key && protects_inputs) {
            return Some(format!(
                "its action affects the generated column `{name}`: remove the action"
            ));
        }
    }
    None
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

    // A problem that the old table has too isn't caused by the change.
    if let Some(problem) = index_problem(key, new)
        && index_problem(key, old).is_none()
    {
        return Some(problem);
    }
    if policy.unique_references && uniqueness_problem(key, old).is_none() {
        return uniqueness_problem(key, new);
    }
    None
}

/// Returns the reason why a table can't be on either side of a foreign key.
pub(super) fn storage_problem(table: &Table) -> Option<String> {
    let name = &table.name;
    let engine = table.options.engine.as_deref()?;
    if ignores_foreign_keys(engine) {
        return Some(format!("`{name}` uses {engine}, which has no foreign keys: use InnoDB"));
    }
    if engine == "InnoDB" && table.is_partitioned() {
        return Some(format!(
            "`{name}` is partitioned, and partitioned tables support no foreign keys: remove the \
             key, or remove the partitions with `#[dd(partition_by = \"\")]`"
        ));
    }
    None
}

/// Returns the reason why the columns of two canonical tables can't form this foreign key.
pub(crate) fn column_problem(table: &Table, key: &ForeignKey, parent: &Table) -> Option<String> {
    let name = &parent.name;
    for (own, referenced) in key.columns.iter().zip(&key.references) {
        let Some(other) = parent.column(referenced) else {
            return Some(format!("`{name}` has no column `{referenced}`"));
        };
        let column = table.column(own)?;

        // The message shows the two types, or else the two collations.
        let (one, other) = if !is_compatible(&column.ty, &other.ty) {
            (column.ty.to_string(), other.ty.to_string())
        } else if let (Some(one), Some(other)) = (&column.collation, &other.collation)
            && one != other
        {
            (one.clone(), other.clone())
        } else {
            continue;
        };
        return Some(format!(
            "`{own}` is {one}, but `{name}`.`{referenced}` is {other}: make them equal"
        ));
    }
    index_problem(key, parent)
}

/// Returns a message if `parent` has no index for the referenced columns.
fn index_problem(key: &ForeignKey, parent: &Table) -> Option<String> {
    if leading_indexes(key, parent).next().is_some() {
        return None;
    }
    let name = &parent.name;
    let columns = key.references.join(", ");
    Some(format!("`{name}` has no index on ({columns}): add a unique index"))
}

/// Returns a message if the referenced columns are not exactly those of a unique key of `parent`.
pub(super) fn uniqueness_problem(key: &ForeignKey, parent: &Table) -> Option<String> {
    let is_unique = leading_indexes(key, parent).any(|index| {
        matches!(index.kind, IndexKind::Primary | IndexKind::Unique)
            && index.parts.len() == key.references.len()
    });
    if is_unique {
        return None;
    }
    Some(format!(
        "since MySQL 8.4 a foreign key must reference a whole unique key: write \
         `#[dd(unique)]` on ({}) of `{}`, or turn off restrict_fk_on_non_standard_key",
        key.references.join(", "),
        parent.name
    ))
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
