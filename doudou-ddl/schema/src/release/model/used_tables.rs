//! The tables of one record, found by their keys.

use std::collections::{BTreeMap, HashMap};

use super::usage::TableUse;
use crate::declared::Table;
use crate::naming::{Naming, TableKey};

/// The tables that a version or a baseline declares. They keep the spelling of their structs, in
/// which they are stored and hashed.
#[derive(Debug, Clone)]
pub(crate) struct UsedTables {
    naming: Naming,
    /// In the order of their names.
    tables: Vec<TableUse>,
    /// The position of each table.
    by_key: HashMap<TableKey, usize>,
    /// The position of each table, by each name in its `rename_from`.
    by_former_key: HashMap<TableKey, usize>,
}

impl UsedTables {
    pub(crate) fn new(naming: &Naming, tables: impl IntoIterator<Item = TableUse>) -> Self {
        let sorted: BTreeMap<_, _> =
            tables.into_iter().map(|table| (table.name.clone(), table)).collect();
        let tables: Vec<_> = sorted.into_values().collect();

        let mut by_key = HashMap::new();
        let mut by_former_key = HashMap::new();
        for (at, table) in tables.iter().enumerate() {
            by_key.insert(naming.parse(&table.name), at);
            for former in table.renamed_from.iter().chain(&table.earlier_names) {
                by_former_key.entry(naming.parse(former)).or_insert(at);
            }
        }
        Self { naming: naming.clone(), tables, by_key, by_former_key }
    }

    pub(crate) fn all(&self) -> &[TableUse] {
        &self.tables
    }

    pub(crate) fn has(&self, key: &TableKey) -> bool {
        self.by_key.contains_key(key)
    }

    /// Returns the table that had this key before a rename.
    pub(crate) fn renamed_from(&self, key: &TableKey) -> Option<&TableUse> {
        self.by_former_key.get(key).map(|at| &self.tables[*at])
    }

    /// Returns the declaration of `table`, which may be under the same, a former or a later name.
    pub(crate) fn of(&self, table: &Table) -> Option<&TableUse> {
        self.position(table).map(|at| &self.tables[at])
    }

    /// Like [`of`](Self::of). The caller must leave the names as they are.
    pub(crate) fn of_mut(&mut self, table: &Table) -> Option<&mut TableUse> {
        self.position(table).map(|at| &mut self.tables[at])
    }

    /// Notes that the table with this key, if there is one, was called `former`.
    pub(crate) fn add_former_name(&mut self, key: &TableKey, former: &str) {
        let Some(&at) = self.by_key.get(key) else { return };
        self.tables[at].earlier_names.push(former.to_owned());
        self.by_former_key.entry(self.naming.parse(former)).or_insert(at);
    }

    fn position(&self, table: &Table) -> Option<usize> {
        let key = self.naming.of(table);
        if let Some(position) = self.by_key.get(&key) {
            return Some(*position);
        }

        // The record may be older than a rename of the table, or else newer.
        for former in self.naming.former(table) {
            if let Some(position) = self.by_key.get(&former) {
                return Some(*position);
            }
        }
        self.by_former_key.get(&key).copied()
    }
}
