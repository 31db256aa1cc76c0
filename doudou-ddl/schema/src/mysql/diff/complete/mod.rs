//! Completes declared tables with the choices that depend on the database: the collations and the
//! constraint names that the structs leave open.
//!
//! The choices that the database already shows are kept. The model can't record that a constraint
//! was unnamed, so a name counts as generated if it has the generated form.

mod collations;
mod copied;
mod names;

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use super::renames;
use crate::mysql::model::{Schema, Server, Table};
use crate::mysql::normalise::keep_former_collations;
use crate::plan::options::Revision;

/// Declared tables with all choices made.
#[derive(Debug)]
pub(crate) struct Completed<'a> {
    /// The tables, in the order of their declaration.
    pub(crate) tables: Vec<Cow<'a, Table>>,
    /// Warnings about new tables that can't be joined, and new keys that can't tell all characters
    /// apart.
    pub(crate) warnings: Vec<String>,
}

/// A declared table, and its definition in the database if it exists.
struct Entry<'a, 'b> {
    table: Cow<'a, Table>,
    old: Option<&'b Table>,
}

/// The side that a comparison changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Changing {
    /// The tables. They keep a collation that they may have inherited from another database.
    Tables,
    /// The structs. They get each collation that this database wouldn't choose for them.
    Structs,
}

/// Completes the tables. Each choice that the database has already made is kept. A saved plan gets
/// the choices of its revision.
pub(crate) fn complete<'a>(
    declared: &'a Schema,
    actual: &Schema,
    server: &Server,
    changing: Changing,
    saved_revision: Option<Revision>,
) -> Completed<'a> {
    let mut entries = pair_tables(declared, actual, server);
    if changing == Changing::Tables {
        for entry in &mut entries {
            keep_innodb(entry, server);
        }
    }
    let warnings = collations::choose(&mut entries, actual, server, changing, saved_revision);

    // The indexes follow the foreign keys, because they are found by the keys' final names.
    entries.iter_mut().for_each(copied::adopt_names);
    names::of_foreign_keys(&mut entries, actual);
    entries.iter_mut().for_each(|entry| copied::adopt_indexes(entry, server));
    names::of_checks(&mut entries, server);

    Completed { tables: entries.into_iter().map(|entry| entry.table).collect(), warnings }
}

/// Finds the existing definition of each declared table, and [keeps](keep_former_collations) the
/// collations that older servers have chosen for it.
fn pair_tables<'a, 'b>(
    declared: &'a Schema,
    actual: &'b Schema,
    server: &Server,
) -> Vec<Entry<'a, 'b>> {
    let existing = actual.matcher(server);
    // In a chain of renames, the table with the declared name is not the one that is meant.
    let renames = renames::of_tables(&declared.tables, &actual.tables).renames;
    let old_names: HashMap<_, _> =
        renames.iter().map(|rename| (&rename.to, &rename.from)).collect();
    let vacated: BTreeSet<_> = renames.iter().map(|rename| &rename.from).collect();
    let by_name = crate::mysql::model::by_name(&actual.tables);

    let mut entries = Vec::with_capacity(declared.tables.len());
    for table in &declared.tables {
        let old = match old_names.get(&table.name) {
            Some(name) => by_name.get(name.as_str()).copied(),
            None => existing(table).filter(|old| !vacated.contains(&old.name)),
        };
        let table = match old {
            Some(old) => keep_former_collations(table, old, server),
            None => Cow::Borrowed(table),
        };
        entries.push(Entry { table, old });
    }
    entries
}

/// Declares InnoDB for a table that uses it, although the server's default is another engine. So a
/// struct without an engine never gives up transactions.
fn keep_innodb(Entry { table, old }: &mut Entry<'_, '_>, server: &Server) {
    let is_innodb = old.is_some_and(|old| old.options.engine.as_deref() == Some("InnoDB"));
    if is_innodb && server.engine != "InnoDB" && table.options.engine.is_none() {
        table.to_mut().options.engine = Some("InnoDB".to_owned());
    }
}
