//! Gives canonical tables the names that their structs spell.
//!
//! On a server that ignores the letter case of table names, the canonical ones are in lower case.
//! A script with those would fail on any other server.

use std::collections::HashMap;

use crate::mysql::model::{Server, Table};
use crate::mysql::naming;
use crate::mysql::normalise::canonical;
use crate::naming::{Naming, TableKey};
use crate::plan::Options;
use crate::plan::options::Revision;

/// The one spelling of each table that a struct names.
pub(crate) struct Spellings<'a> {
    server: &'a Server,
    naming: Naming,
    names: HashMap<TableKey, &'a str>,
}

impl<'a> Spellings<'a> {
    pub(crate) fn new(
        declared: impl Iterator<Item = &'a Table> + Clone,
        server: &'a Server,
        options: &Options,
    ) -> Self {
        let naming = naming(server);
        let mut names = HashMap::new();
        if server.lower_case_tables
            && !options.saved_revision.is_some_and(Revision::has_first_renames)
        {
            let keys = declared.clone().flat_map(|table| &table.foreign_keys);
            let parents = keys.filter(|key| key.database.is_none()).map(|key| &key.table);
            let former = declared.clone().filter_map(|table| table.renamed_from.as_ref());
            // A later name replaces an earlier one, so a struct's own name wins.
            for name in parents.chain(former).chain(declared.map(|table| &table.name)) {
                names.insert(naming.key_in(None, name), name.as_str());
            }
        }
        Self { server, naming, names }
    }

    /// Returns the canonical form of a table, with the names of tables as the structs spell them.
    pub(crate) fn canonical(&self, table: &Table) -> Table {
        let mut table = canonical(table, self.server);
        if self.names.is_empty() {
            return table;
        }
        let keys = table.foreign_keys.iter_mut().filter(|key| key.database.is_none());
        let parents = keys.map(|key| &mut key.table);
        for name in parents.chain(&mut table.renamed_from).chain([&mut table.name]) {
            if let Some(&spelled) = self.names.get(&self.naming.key_in(None, name)) {
                spelled.clone_into(name);
            }
        }
        table
    }
}
