//! Compares declared tables with the catalog.

mod alter;
mod changes;
mod conversion;
pub(super) mod dependents;
mod impact;
mod indexes;
pub(super) mod renames;
pub(super) mod search;
mod undeclared;
mod violations;
pub(super) mod work;
pub(super) mod write;

use std::collections::{BTreeSet, HashMap};

use alter::alter;
use changes::{change, removal, rows_where, statement};
use dependents::Dependents;
use renames::Paired;
use violations::Parents;

use super::error::{Error, conflict, first};
use super::inspect::{Actual, Catalog};
use super::tokens::identifier;
use super::{NAMING, ambiguous};
use crate::mysql::model::{IndexKind, Schema, Table};
use crate::plan::{Change, Edit, Kept, Object, Options, Plan, Risk, Statement};

/// Plans everything but renames, which must have been applied.
pub(super) fn diff(
    desired: &Schema,
    paired: &Paired,
    catalog: &Catalog,
    options: &Options,
) -> Result<Plan, Error> {
    let mut plan = Plan { kept: paired.kept.clone(), ..Plan::default() };
    let mut created = Vec::new();
    let dependents = Dependents::new(catalog);
    let declared = desired.tables.iter().map(|table| (table.name.to_ascii_lowercase(), table));
    let parents = Parents { catalog, declared: declared.collect() };

    // In a chain of renames, each table gives up its index names before the next one takes them.
    let renames = paired.tables.renames.iter().enumerate();
    let turns: HashMap<_, _> = renames.map(|(turn, rename)| (&rename.to, turn)).collect();
    let mut tables: Vec<_> = desired.tables.iter().collect();
    tables.retain(|table| !options.untouched_tables.contains(&table.name));
    tables.sort_by_key(|table| turns.get(&table.name));

    for table in tables {
        match catalog.get(&table.name.to_ascii_lowercase()) {
            None => created.push(create(table, catalog)?),
            Some(actual) if actual.kind == "table" => {
                plan.statements.extend(alter(
                    table,
                    actual,
                    &dependents,
                    &parents,
                    options,
                    &mut plan.kept,
                )?);
            }
            Some(_) => {
                let message = "a view or virtual table has this name; add `#[dd(view)]` to read it, or rename the struct";
                return Err(conflict(&table.name, message));
            }
        }
        plan.kept.extend(warnings(table));
    }
    // A person runs the query for the violating rows after the renames have been rolled back.
    let changes = plan.statements.iter_mut().flat_map(|statement| &mut statement.changes);
    for finder in changes.filter_map(|change| change.at_stake.as_mut()?.finder.as_mut()) {
        *finder = paired.before_renames(finder, catalog);
    }

    // A renamed table gives up its index names before a new table takes them.
    plan.statements.append(&mut created);

    let is_managed = |at: usize| {
        let key = &paired.keys[at];
        let actual = &catalog[key];
        actual.kind == "table"
            && actual.name.starts_with(&options.prefix)
            && !dependents.may_be_shadow(key)
    };
    let mut dropped = BTreeSet::new();
    let mut conflicts = Vec::new();
    let pruned = paired.tables.prune(is_managed, &NAMING, options, &mut plan.kept, &mut conflicts);
    for at in pruned {
        let key = &paired.keys[at];
        dropped.insert(key);
        plan.statements.push(drop_table(&catalog[key]));
    }
    first(conflicts)?;
    dependents.check_drops(&dropped)?;
    Ok(plan)
}

/// Returns notes on the parts of a declared table that SQLite treats differently or can't create.
fn warnings(table: &Table) -> Vec<Kept> {
    let mut notes = Vec::new();
    for reason in ambiguous::warnings(table) {
        notes.push(Kept { table: table.name.clone(), reason });
    }
    for index in &table.indexes {
        if index.kind == IndexKind::Fulltext && !search::is_supported(table, index) {
            let reason = format!(
                "the full-text index `{}` is not created: SQLite needs plain columns and a primary key",
                index.name
            );
            notes.push(Kept { table: table.name.clone(), reason });
        }
    }
    notes
}

/// Returns the statement that drops a table with its full-text indexes, which have tables of their own.
fn drop_table(actual: &Actual) -> Statement {
    let name = &actual.name;
    let drop = Change {
        at_stake: rows_where(name, "1", "rows"),
        ..removal(Object::Table, "no struct declares it")
    };
    let searches = search::existing(actual);
    let mut steps: Vec<_> = searches.flat_map(|(name, _)| search::remove(name)).collect();
    steps.push(format!("DROP TABLE {}", identifier(name)));
    statement(name, &steps, vec![drop])
}

fn create(table: &Table, catalog: &Catalog) -> Result<Statement, Error> {
    let mut steps = vec![write::create_table(&table.name, &write::clauses(table)?, true)];
    for index in write::indexes(table) {
        steps.push(write::create_index(table, &index)?);
    }
    steps.extend(search::declared(table).flat_map(|index| search::create(table, index, catalog)));
    let count = table.columns.len();
    let reason = format!("{count} column{}", if count == 1 { "" } else { "s" });
    Ok(statement(&table.name, &steps, vec![change(Object::Table, Edit::Add(reason), Risk::Safe)]))
}
