//! Turns declared tables into PostgreSQL's model. The server resolves the types afterwards.

mod column;
mod custom;
mod keys;

use std::collections::BTreeMap;

use super::{Name, Parameters, Table, read};
use crate::declared;
use crate::plan::{Conflict, Kept};
use crate::postgres::expression::{enclosed, translate};

pub(crate) use custom::Custom;
pub(crate) use keys::range_condition;

/// The tables and enum types that the structs ask for.
#[derive(Debug, Default)]
pub(crate) struct Wanted {
    /// The tables, in the order of the structs.
    pub(crate) tables: Vec<Table>,
    pub(crate) enums: BTreeMap<Name, Vec<String>>,
    /// Properties that only tune another database.
    pub(crate) kept: Vec<Kept>,
    pub(crate) conflicts: Vec<Conflict>,
}

/// Converts the tables. `key_names` is from [`names::of_keys`](crate::postgres::names::of_keys), and
/// `version` is the server's major version.
pub(crate) fn lower(
    tables: &[declared::Table],
    key_names: &[Vec<String>],
    home: &str,
    version: u32,
    custom: &Custom,
) -> Wanted {
    let mut wanted = Wanted::default();
    for (table, names) in tables.iter().zip(key_names) {
        let name = Name::of(&table.full_name(), home);
        let table =
            Lower { table, name, home, version, custom, wanted: &mut wanted }.table(names.clone());
        wanted.tables.push(table);
    }
    wanted
}

/// The conversion of one table.
struct Lower<'a> {
    table: &'a declared::Table,
    name: Name,
    home: &'a str,
    version: u32,
    custom: &'a Custom,
    wanted: &'a mut Wanted,
}

impl Lower<'_> {
    fn refuse(&mut self, message: String) {
        self.wanted.conflicts.push(Conflict { table: self.name.label(self.home), message });
    }

    /// Notes a property that has no effect on PostgreSQL.
    fn ignore(&mut self, property: &str) {
        let reason = format!("{property} has no effect on PostgreSQL");
        self.wanted.kept.push(Kept { table: self.name.label(self.home), reason });
    }

    fn or_refuse<T: Default>(&mut self, result: Result<T, String>) -> T {
        result.unwrap_or_else(|message| {
            self.refuse(message);
            T::default()
        })
    }

    fn expression(&mut self, sql: &str) -> String {
        self.or_refuse(translate(self.table, sql))
    }

    /// Returns SQL that is no expression.
    fn clause<'s>(&mut self, sql: &'s str) -> &'s str {
        self.or_refuse(enclosed(sql).map(|()| sql))
    }

    fn table(mut self, key_names: Vec<String>) -> Table {
        let declared = self.table;
        let parents = declared
            .partition_of
            .iter()
            .map(|partition_of| &partition_of.0)
            .chain(&declared.inherits);
        let mut table = Table {
            name: self.name.clone(),
            comment: declared.comment.clone(),
            columns: declared.columns.iter().map(|column| self.column(column)).collect(),
            bound: declared
                .partition_of
                .as_ref()
                .map(|partition_of| read::bound(self.clause(&partition_of.1))),
            parents: parents.map(|parent| Name::of(parent, self.home)).collect(),
            is_unlogged: declared.is_unlogged,
            parameters: self.parameters(),
            borrows_columns: declared.partition_of.is_some() && declared.columns.is_empty(),
            ..Table::default()
        };
        if let Some(sql) = declared.partition_by.as_ref().filter(|sql| !sql.is_empty()) {
            let key = read::shape(&self.expression(sql));
            table.partition_key =
                key.filter(|key| ["range", "list", "hash"].contains(&&*key.method));
            if table.partition_key.is_none() {
                self.ignore(&format!("`partition_by = \"{sql}\"`"));
            }
        }
        let storage = [
            ("`engine`", &declared.engine),
            ("`charset`", &declared.charset),
            ("`row_format`", &declared.row_format),
        ];
        storage.iter().filter(|option| option.1.is_some()).for_each(|option| self.ignore(option.0));
        self.keys(&mut table, key_names);
        table
    }

    fn parameters(&mut self) -> Parameters {
        const PREFIXES: [&str; 7] =
            ["autovacuum_", "fillfactor", "log_", "parallel_", "toast", "user_catalog", "vacuum_"];
        let sql = self.clause(self.table.options.as_deref().unwrap_or_default());
        let (own, others): (Parameters, _) = (read::parameters(sql).into_iter())
            .partition(|(name, _)| PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
        for (name, value) in others {
            if name.starts_with("encrypt") && value.to_ascii_lowercase().starts_with('y') {
                self.refuse(format!("PostgreSQL has no option `{name}`: remove it"));
            } else {
                self.ignore(&format!("the option `{name}`"));
            }
        }
        own
    }
}
