//! Keeps the definitions of the tables that a sync leaves alone.
//!
//! A sync reads the database several times in each pass, and each table costs a statement. So only
//! these tables are read again:
//!
//! - the *watched* ones: those that a plan has a statement for, and those that have appeared or
//!   vanished since the first read
//! - those whose foreign keys to a watched table have changed, by a rename of the parent or through
//!   another program
//!
//! Taking the migration lock forgets all definitions, because another sync may have held it.

use std::collections::{BTreeSet, HashMap, HashSet};

use crate::mysql::model::Table;
use crate::naming::{Naming, TableKey};
use crate::plan::Plan;

/// The definitions that a connection has read.
#[derive(Debug, Default)]
pub(crate) struct Remembered {
    /// Without their triggers, which are always read.
    tables: HashMap<TableKey, Table>,
    watched: BTreeSet<TableKey>,
    /// The server's spelling of each tried definition, by its `CREATE TEMPORARY TABLE`.
    trials: HashMap<String, Table>,
}

/// One column of a foreign key, with all names in the form in which they are compared.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct KeyColumn {
    pub(crate) table: TableKey,
    pub(crate) key: String,
    pub(crate) column: String,
    pub(crate) parent: TableKey,
    pub(crate) referenced: String,
}

impl Remembered {
    pub(crate) fn get(&self, table: &TableKey) -> Option<&Table> {
        self.tables.get(table)
    }

    pub(crate) fn insert(&mut self, key: TableKey, table: &Table) {
        self.tables.insert(key, table.clone());
    }

    pub(crate) fn trial(&self, create: &str) -> Option<&Table> {
        self.trials.get(create)
    }

    pub(crate) fn insert_trial(&mut self, create: String, shown: &Table) {
        self.trials.insert(create, shown.clone());
    }

    pub(crate) fn forget(&mut self) {
        self.tables.clear();
    }

    /// Watches the tables of a plan's statements.
    pub(crate) fn watch(&mut self, naming: &Naming, plan: &Plan) {
        self.watched.extend(plan.statements.iter().map(|one| naming.key_in(None, &one.table)));
    }

    pub(crate) fn watched_count(&self) -> usize {
        self.watched.len()
    }

    /// Forgets the watched tables, after adding to them those that have appeared or vanished.
    /// `existing` has all present tables.
    ///
    /// Returns the watched tables if a remembered one may refer to them. The caller must then pass
    /// their present foreign keys to [`Self::forget_changed_children`].
    pub(crate) fn forget_watched(
        &mut self,
        naming: &Naming,
        existing: &[String],
    ) -> Option<&BTreeSet<TableKey>> {
        if self.tables.is_empty() {
            return None;
        }
        let existing: HashSet<_> = existing.iter().map(|name| naming.key_in(None, name)).collect();
        let known: HashSet<_> = self.tables.keys().cloned().collect();
        self.watched.extend(existing.symmetric_difference(&known).cloned());
        self.tables.retain(|key, _| !self.watched.contains(key));
        if self.tables.is_empty() || self.watched.is_empty() { None } else { Some(&self.watched) }
    }

    /// Forgets the tables whose foreign keys to the watched ones differ from the `present` keys.
    pub(crate) fn forget_changed_children(
        &mut self,
        naming: &Naming,
        present: &HashSet<KeyColumn>,
    ) {
        for column in present.symmetric_difference(&self.remembered_keys(naming)) {
            self.tables.remove(&column.table);
        }
    }

    /// Returns the foreign keys of the remembered tables to the watched ones.
    fn remembered_keys(&self, naming: &Naming) -> HashSet<KeyColumn> {
        let mut columns = HashSet::new();
        for (table, definition) in &self.tables {
            for key in definition.foreign_keys.iter().filter(|key| key.database.is_none()) {
                let parent = naming.key_in(None, &key.table);
                if !self.watched.contains(&parent) {
                    continue;
                }
                for (column, referenced) in key.columns.iter().zip(&key.references) {
                    columns.insert(KeyColumn {
                        table: table.clone(),
                        key: key.name.to_lowercase(),
                        column: column.to_lowercase(),
                        parent: parent.clone(),
                        referenced: referenced.to_lowercase(),
                    });
                }
            }
        }
        columns
    }
}
