//! Checks the rules that a trial with temporary tables can't: foreign keys and server policies.

use std::collections::{BTreeMap, BTreeSet};

use super::inspect::Inspected;
use super::session::Policy;
use crate::diff::Conflict;
use crate::model::{ForeignKey, Index, IndexKind, Schema, Server, Table, same_name};
use crate::normalise::{canonical, ignores_foreign_keys};
use crate::parse::is_compatible;
use crate::plan::{Plan, Sign};

/// Returns the reasons why the server would reject a statement of the plan.
pub(super) fn check(
    plan: &Plan,
    declared: &Schema,
    inspected: &Inspected,
    server: &Server,
    policy: Policy,
) -> Vec<Conflict> {
    let tables = resulting_tables(plan, declared, &inspected.schema, server);
    // The tables that the plan changes, with the objects that it adds or modifies in each.
    let mut changed: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for statement in &plan.statements {
        let objects = changed.entry(server.table_key(&statement.table)).or_default();
        let renames = statement.sql.starts_with("RENAME");
        let changes = statement.changes.iter().filter(|it| it.sign != Sign::Remove && !renames);
        objects.extend(changes.map(|change| &*change.object));
    }
    let changes =
        |table: &str, object: &str| changed.get(table).is_some_and(|it| it.contains(object));
    let changes_storage = |table: &str| changes(table, "engine") || changes(table, "partitions");
    let is_unreadable =
        |name: &str| inspected.inexpressible.iter().any(|it| server.table_key(&it.table) == name);

    let owners = key_owners(&tables, server);

    let mut conflicts = Vec::new();
    for (name, table) in &tables {
        let mut report = |message| conflicts.push(Conflict { table: name.clone(), message });
        let is_new = changes(name, "table");
        if let Some(variable) = policy.primary_key
            && is_new
            && lacks_primary_key(table, server)
        {
            report(format!("the server requires a primary key ({variable}): add `#[dd(pk)]`"));
        }
        for key in &table.foreign_keys {
            let object = format!("foreign key `{}`", key.name);
            let is_added = is_new || changes(name, &object);
            let problem = match tables.get(&key.table) {
                _ if !is_added && !changes_storage(&key.table) => None,
                _ if key.database.is_some() || is_unreadable(&key.table) => storage_problem(table),
                None => Some(format!(
                    "the table `{}` does not exist: create it, or remove the key",
                    key.table
                )),
                Some(parent) if !is_added => storage_problem(parent),
                Some(parent) => storage_problem(table)
                    .or_else(|| storage_problem(parent))
                    .or_else(|| column_problem(table, key, parent))
                    .or_else(|| {
                        uniqueness_problem(key, parent).filter(|_| policy.unique_references)
                    }),
            };
            let problem = problem.or_else(|| {
                let owners = owners.get(&key.name.to_lowercase()).filter(|_| is_added)?;
                let other = owners.iter().find(|other| **other != name)?;
                Some(format!("`{other}` has a foreign key with this name: choose another name"))
            });
            if let Some(problem) = problem {
                report(format!("{object}: {problem}"));
            }
        }
    }
    conflicts
}

/// Returns the canonical tables of the database after the plan has run, by name.
fn resulting_tables(
    plan: &Plan,
    declared: &Schema,
    actual: &Schema,
    server: &Server,
) -> BTreeMap<String, Table> {
    let by_name = |table: &Table| (server.table_key(&table.name), canonical(table, server));
    let mut tables: BTreeMap<_, _> = actual.tables.iter().map(by_name).collect();
    for statement in plan.statements.iter().filter(|it| it.sql.starts_with("DROP TABLE")) {
        tables.remove(&statement.table);
    }
    let mut declared: Vec<_> = declared.tables.iter().map(by_name).collect();
    for (name, table) in &mut declared {
        let old = tables.remove(name).or_else(|| tables.remove(table.renamed_from.as_ref()?));
        table.partitioning = table.partitioning.take().or_else(|| old?.partitioning);
    }
    tables.extend(declared);
    tables
}

/// Maps foreign key names to their tables. Empty on MariaDB 12.1+, where the names need not be
/// unique in the database.
fn key_owners<'a>(
    tables: &'a BTreeMap<String, Table>,
    server: &Server,
) -> BTreeMap<String, Vec<&'a String>> {
    let mut owners: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (name, table) in tables.iter().filter(|_| !server.mariadb(12, 1, 0)) {
        for key in &table.foreign_keys {
            owners.entry(key.name.to_lowercase()).or_default().push(name);
        }
    }
    owners
}

fn lacks_primary_key(table: &Table, server: &Server) -> bool {
    let is_required = |name| table.column(name).is_some_and(|column| !column.nullable);
    // MariaDB's rule applies to InnoDB only, and accepts a unique index without NULLs.
    let exempt = table.options.engine.as_deref() != Some("InnoDB")
        || table
            .indexes
            .iter()
            .any(|index| index.kind == IndexKind::Unique && index.columns().all(is_required));
    table.primary_key.is_none() && !(server.is_mariadb() && exempt)
}

/// Returns the reason why a table can't be on either side of a foreign key.
fn storage_problem(table: &Table) -> Option<String> {
    let (name, engine) = (&table.name, table.options.engine.as_deref()?);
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
pub(super) fn column_problem(table: &Table, key: &ForeignKey, parent: &Table) -> Option<String> {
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
    let columns = key.references.join(", ");
    let indexed = leading_indexes(key, parent).next().is_some();
    (!indexed).then(|| format!("`{name}` has no index on ({columns}): add a unique index"))
}

fn uniqueness_problem(key: &ForeignKey, parent: &Table) -> Option<String> {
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
                .all(|name| columns.next().is_some_and(|it| same_name(it, name)))
    })
}
