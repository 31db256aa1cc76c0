//! Finds the pending renames of tables and columns.

use super::changes::{change, statement};
use super::dependents::Dependents;
use super::write;
use crate::matching::{Columns, Name, Rename, Tables};
use crate::mysql::model::{Schema, Table};
use crate::naming::Case;
use crate::plan::{Change, Edit, Kept, Object, Risk, Statement};
use crate::sqlite::error::Error;
use crate::sqlite::inspect::definition::{Definition, StoredColumn};
use crate::sqlite::inspect::{Actual, Catalog};
use crate::sqlite::tokens::identifier;

/// Name of a column while it trades names with others.
const SPARE: &str = "doudou_swap";

/// The declared tables, paired with the catalog before any rename.
pub(crate) struct Paired {
    /// Positions are those of the catalog's entries.
    pub(crate) tables: Tables,
    /// The catalog's keys.
    pub(crate) keys: Vec<String>,
    /// The renames, in execution order.
    pub(crate) steps: Vec<Step>,
    /// Notes on swaps that appear to be done.
    pub(crate) kept: Vec<Kept>,
}

/// A pending rename.
pub(crate) enum Step {
    Table(Rename),
    /// A column of the table with this declared name.
    Column(String, Rename),
}

pub(crate) fn pair_tables(desired: &Schema, catalog: &Catalog) -> Tables {
    let declared =
        desired.tables.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref()));
    let existing: Vec<&str> = catalog.values().map(|entry| &*entry.name).collect();
    Tables::pair(&declared.collect::<Vec<_>>(), &existing, Case::AsciiInsensitive)
}

pub(crate) fn pair(desired: &Schema, catalog: &Catalog) -> Result<Paired, Error> {
    let tables = pair_tables(desired, catalog);
    let mut steps: Vec<_> = tables.renames.iter().cloned().map(Step::Table).collect();
    let keys: Vec<_> = catalog.keys().cloned().collect();
    let mut kept = Vec::new();
    for (table, source) in desired.tables.iter().zip(&tables.sources) {
        let Some(actual) = source.map(|at| &catalog[&keys[at]]) else { continue };
        if table.columns.iter().any(|column| column.renamed_from.is_some()) {
            // A change of case needs no step: the rebuild makes it.
            let columns = pair_columns(table, actual)?;
            let renames = columns.steps(SPARE).into_iter();
            steps.extend(renames.map(|rename| Step::Column(table.name.clone(), rename)));
            kept.extend(columns.kept);
        }
    }
    Ok(Paired { tables, keys, steps, kept })
}

fn pair_columns(table: &Table, actual: &Actual) -> Result<Columns, Error> {
    let declared: Vec<_> = table
        .columns
        .iter()
        .map(|column| Name::new(&column.name, column.renamed_from.as_ref()))
        .collect();
    let existing: Vec<&str> = actual.columns.iter().map(|(name, _)| &**name).collect();
    let create = write::create_table(&table.name, &write::clauses(table)?, true);
    let new = Definition::parse(&create, declared.len());
    let old = Definition::of(actual);
    let differs = |new_at: usize, old_at: usize| {
        new.columns.get(new_at).map(unnamed) != old.columns.get(old_at).map(unnamed)
    };
    Ok(Columns::pair(&table.name, &declared, &existing, Case::AsciiInsensitive, differs)?)
}

/// Returns the tokens of a column's definition without its name, which its check repeats.
fn unnamed<'a>(column: &StoredColumn<'a>) -> Vec<&'a str> {
    column.own.iter().copied().filter(|token| Some(token) != column.own.first()).collect()
}

impl Paired {
    /// Makes a query that uses the new names run before the renames. `catalog` has the new names.
    pub(super) fn before_renames(&self, query: &str, catalog: &Catalog) -> String {
        let mut stand_ins = Vec::new();
        for table in catalog.values().filter(|table| query.contains(&identifier(&table.name))) {
            let mut stored = &table.name;
            let mut columns: Vec<_> = table.columns.iter().map(|(name, _)| (name, name)).collect();
            for step in self.steps.iter().rev() {
                match step {
                    Step::Table(Rename { from, to }) if to == stored => stored = from,
                    Step::Column(owner, Rename { from, to }) if *owner == table.name => {
                        let renamed = columns.iter_mut().filter(|(old, _)| *old == to);
                        renamed.for_each(|(old, _)| *old = from);
                    }
                    Step::Table(_) | Step::Column(..) => {}
                }
            }

            if *stored != table.name || columns.iter().any(|(old, new)| old != new) {
                let columns =
                    columns.iter().map(|(old, new)| [old, new].map(|name| identifier(name)));
                let columns =
                    columns.map(|names| names.join(" AS ")).collect::<Vec<_>>().join(", ");
                let [old, new] = [stored, &table.name].map(|name| identifier(name));
                stand_ins.push(format!("{new} AS (SELECT {columns} FROM main.{old})"));
            }
        }
        if stand_ins.is_empty() {
            query.to_owned()
        } else {
            format!("WITH {} {query}", stand_ins.join(", "))
        }
    }
}

impl Step {
    /// Returns the statement, unless it would break an object of `catalog`, which shows the earlier
    /// steps.
    pub(crate) fn statement(&self, catalog: &Catalog) -> Result<Statement, Error> {
        let dependents = Dependents::new(catalog);
        let renamed = |object: Object<&str>, from: &str| -> Vec<Change> {
            vec![change(object, Edit::Rename { from: from.to_owned() }, Risk::Safe)]
        };
        Ok(match self {
            Self::Table(Rename { from, to }) => {
                dependents.check_rename(from, None)?;
                let sql = format!("ALTER TABLE {} RENAME TO {}", identifier(from), identifier(to));
                statement(to, &[sql], renamed(Object::Table, from))
            }
            Self::Column(table, Rename { from, to }) => {
                dependents.check_rename(table, Some(from))?;
                let [name, old, new] = [table, from, to].map(|name| identifier(name));
                let sql = format!("ALTER TABLE {name} RENAME COLUMN {old} TO {new}");
                statement(table, &[sql], renamed(Object::Column(to), from))
            }
        })
    }
}
