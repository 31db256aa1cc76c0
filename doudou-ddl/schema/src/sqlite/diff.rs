//! Compares declared tables with the catalog.

use std::collections::{BTreeMap, BTreeSet};

use super::alter::alter;
use super::catalog::{Actual, Catalog};
use super::changes::{change, removal, rows_where, statement};
use super::dependents::Dependents;
use super::error::{Error, conflict};
use super::tokens::identifier;
use super::write;
use crate::mysql::diff::renames::in_cycles;
use crate::mysql::diff::undeclared::is_dropped;
use crate::mysql::model::{IndexKind, Schema, Table};
use crate::plan::{Change, Kept, Options, Plan, Risk, Sign, Statement};

/// Returns a pending rename: one whose old name exists and whose new name is unused.
pub(super) fn next_rename(desired: &Schema, catalog: &Catalog) -> Result<Option<Statement>, Error> {
    let find = |name: &str| catalog.get(&name.to_ascii_lowercase());
    let pending = desired.tables.iter().find_map(|table| {
        let name = identifier(&table.name);
        let rename = |sql: String, object: String, old: &str, allowed: Result<(), Error>| {
            let change = change(Sign::Change, object, format!("renamed from `{old}`"), Risk::Safe);
            Some(allowed.map(|()| statement(&table.name, &[sql], vec![change])))
        };
        let Some(actual) = find(&table.name) else {
            let old = &find(table.renamed_from.as_ref()?)?.name;
            let sql = format!("ALTER TABLE {} RENAME TO {name}", identifier(old));
            return rename(
                sql,
                "table".to_owned(),
                old,
                Dependents::new(catalog).check_rename(old, None),
            );
        };
        let mut missing = table.columns.iter().filter(|it| actual.position(&it.name).is_none());
        missing.find_map(|column| {
            let old = column.renamed_from.as_ref().filter(|old| actual.position(old).is_some())?;
            let (from, to) = (identifier(old), identifier(&column.name));
            let sql = format!("ALTER TABLE {name} RENAME COLUMN {from} TO {to}");
            let allowed = Dependents::new(catalog).check_rename(&table.name, Some(old));
            rename(sql, format!("column `{}`", column.name), old, allowed)
        })
    });
    pending.transpose()
}

/// Rejects names that trade places: the database does not show whether the trade has happened.
pub(super) fn reject_rename_cycles(desired: &Schema) -> Result<(), Error> {
    fn cycle<'a>(names: impl Iterator<Item = (&'a String, &'a Option<String>)>) -> Option<String> {
        let renames = names.filter_map(|(new, old)| {
            Some((new.to_ascii_lowercase(), old.as_ref()?.to_ascii_lowercase()))
        });
        in_cycles(renames.filter(|(new, old)| new != old).collect()).pop_first()
    }
    let tables = cycle(desired.tables.iter().map(|table| (&table.name, &table.renamed_from)));
    let columns = desired.tables.iter().find(|table| {
        cycle(table.columns.iter().map(|column| (&column.name, &column.renamed_from))).is_some()
    });
    let message =
        "on SQLite, `rename_from` cannot swap names in one run; rename through a third name";
    tables
        .or(columns.map(|table| table.name.clone()))
        .map_or(Ok(()), |table| Err(conflict(&table, message)))
}

/// Plans everything but renames, which must have been applied.
pub(super) fn diff(desired: &Schema, catalog: &Catalog, options: &Options) -> Result<Plan, Error> {
    let mut plan = Plan::default();
    let mut created = Vec::new();
    let dependents = Dependents::new(catalog);
    for table in &desired.tables {
        match catalog.get(&table.name.to_ascii_lowercase()) {
            None => created.push(create(table)?),
            Some(actual) if actual.kind == "table" => {
                plan.statements.extend(alter(table, actual, &dependents, options, &mut plan.kept)?);
            }
            Some(_) => {
                let message = "a view or virtual table has this name; drop it or rename the struct";
                return Err(conflict(&table.name, message));
            }
        }
        for index in table.indexes.iter().filter(|index| index.kind == IndexKind::Fulltext) {
            let reason = format!("the full-text index `{}` is not created on SQLite", index.name);
            plan.kept.push(Kept { table: table.name.clone(), reason });
        }
    }
    // A renamed table gives up its index names before a new table takes them.
    plan.statements.append(&mut created);
    let declared: BTreeSet<_> =
        desired.tables.iter().map(|it| it.name.to_ascii_lowercase()).collect();
    let new_names: BTreeMap<_, _> = (desired.tables.iter())
        .filter_map(|it| Some((it.renamed_from.as_ref()?.to_ascii_lowercase(), &*it.name)))
        .collect();
    let mut dropped = BTreeSet::new();
    for (key, Actual { name, kind, .. }) in catalog {
        if declared.contains(key) || kind != "table" || !name.starts_with(&options.prefix) {
            continue;
        }
        if dependents.may_be_shadow(key) {
            continue;
        }
        if is_dropped(name, new_names.get(key).copied(), options, &mut plan.kept)
            .map_err(Error::Conflict)?
        {
            let drop = Change {
                at_stake: rows_where(name, "1", "rows"),
                ..removal("table", "no struct declares it")
            };
            dropped.insert(key);
            let sql = format!("DROP TABLE {}", identifier(name));
            plan.statements.push(statement(name, &[sql], vec![drop]));
        }
    }
    dependents.check_drops(&dropped)?;
    Ok(plan)
}

fn create(table: &Table) -> Result<Statement, Error> {
    let mut steps = vec![write::create_table(&table.name, &write::clauses(table)?, true)];
    for index in write::indexes(table) {
        steps.push(write::create_index(table, &index)?);
    }
    let count = table.columns.len();
    let reason = format!("{count} column{}", if count == 1 { "" } else { "s" });
    Ok(statement(&table.name, &steps, vec![change(Sign::Add, "table", reason, Risk::Safe)]))
}
