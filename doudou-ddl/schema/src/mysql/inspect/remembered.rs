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
use crate::mysql::session::Connection;
use crate::mysql::{naming, sql};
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
struct KeyColumn {
    table: TableKey,
    key: String,
    column: String,
    parent: TableKey,
    referenced: String,
}

impl Remembered {
    pub(super) fn get(&self, table: &TableKey) -> Option<&Table> {
        self.tables.get(table)
    }

    pub(super) fn insert(&mut self, key: TableKey, table: &Table) {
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

    /// Forgets the definitions that may be outdated. `existing` has all present tables.
    pub(super) async fn forget_outdated(
        &mut self,
        connection: &mut Connection,
        existing: &[String],
    ) {
        if self.tables.is_empty() {
            return;
        }
        let naming = naming(connection.server());
        let existing: HashSet<_> = existing.iter().map(|name| naming.key_in(None, name)).collect();
        let known: HashSet<_> = self.tables.keys().cloned().collect();
        self.watched.extend(existing.symmetric_difference(&known).cloned());
        self.tables.retain(|key, _| !self.watched.contains(key));
        if self.tables.is_empty() || self.watched.is_empty() {
            return;
        }

        let Some(present) = self.present_keys(connection, &naming).await else {
            // A proxy may not know the catalogue's view.
            return self.forget();
        };
        for column in present.symmetric_difference(&self.remembered_keys(&naming)) {
            self.tables.remove(&column.table);
        }
    }

    /// Reads the foreign keys to the watched tables. Returns `None` if the query fails.
    async fn present_keys(
        &self,
        connection: &mut Connection,
        naming: &Naming,
    ) -> Option<HashSet<KeyColumn>> {
        let parents: Vec<_> = self.watched.iter().map(|key| sql::string(key.as_str())).collect();
        let query = format!(
            "SELECT table_name, constraint_name, column_name, referenced_table_name, \
             referenced_column_name FROM information_schema.key_column_usage \
             WHERE table_schema = DATABASE() AND referenced_table_schema = DATABASE() \
             AND referenced_table_name IN ({})",
            parents.join(", ")
        );
        let sets = connection.query(query).await.complete("reading the foreign keys").ok()?;
        let columns = sets.iter().flatten().map(|row| KeyColumn {
            table: naming.key_in(None, &row.text(0)),
            key: row.text(1).to_lowercase(),
            column: row.text(2).to_lowercase(),
            parent: naming.key_in(None, &row.text(3)),
            referenced: row.text(4).to_lowercase(),
        });
        Some(columns.collect())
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
