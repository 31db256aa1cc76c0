//! Turns declared tables into PostgreSQL's model. The server resolves the types afterwards.

mod column;
mod custom;
mod keys;

use std::collections::BTreeMap;

use super::{Name, Parameters, Shape, Table, read};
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
    /// Notes a conflict. The conversion goes on, so that one run reports all of them.
    fn refuse(&mut self, message: String) {
        self.wanted.conflicts.push(Conflict { table: self.name.label(self.home), message });
    }

    /// Notes a property that has no effect on PostgreSQL.
    fn ignore(&mut self, property: &str) {
        let reason = format!("{property} has no effect on PostgreSQL");
        self.wanted.kept.push(Kept { table: self.name.label(self.home), reason });
    }

    /// Returns the value, or notes the error as a conflict and returns a default in its place.
    fn or_refuse<T: Default>(&mut self, result: Result<T, String>) -> T {
        result.unwrap_or_else(|message| {
            self.refuse(message);
            T::default()
        })
    }

    /// Translates a declared expression for PostgreSQL.
    fn expression(&mut self, sql: &str) -> String {
        self.or_refuse(translate(self.table, sql))
    }

    /// Returns declared SQL that is no expression, such as a type or options, without translating
    /// it. It is refused unless it is [`enclosed`].
    fn clause<'s>(&mut self, sql: &'s str) -> &'s str {
        self.or_refuse(enclosed(sql).map(|()| sql))
    }

    fn table(mut self, key_names: Vec<String>) -> Table {
        let declared = self.table;
        let columns = declared.columns.iter().map(|column| self.column(column)).collect();

        let mut parents = Vec::new();
        let mut bound = None;
        if let Some((parent, values)) = &declared.partition_of {
            parents.push(Name::of(parent, self.home));
            bound = Some(read::bound(self.clause(values)));
        }
        parents.extend(declared.inherits.iter().map(|parent| Name::of(parent, self.home)));

        let mut table = Table {
            name: self.name.clone(),
            comment: declared.comment.clone(),
            columns,
            bound,
            parents,
            is_unlogged: declared.is_unlogged,
            parameters: self.parameters(),
            partition_key: self.partition_key(),
            borrows_columns: declared.partition_of.is_some() && declared.columns.is_empty(),
            ..Table::default()
        };

        let unused = [
            ("`engine`", &declared.engine),
            ("`charset`", &declared.charset),
            ("`row_format`", &declared.row_format),
        ];
        for (attribute, value) in unused {
            if value.is_some() {
                self.ignore(attribute);
            }
        }

        self.keys(&mut table, key_names);
        table
    }

    /// Reads `partition_by`. A form that PostgreSQL lacks is ignored, with a note.
    fn partition_key(&mut self) -> Option<Shape> {
        let declared = self.table;
        let sql = declared.partition_by.as_ref().filter(|sql| !sql.is_empty())?;
        if let Some(key) = read::shape(&self.expression(sql))
            && matches!(&*key.method, "range" | "list" | "hash")
        {
            return Some(key);
        }
        self.ignore(&format!("`partition_by = \"{sql}\"`"));
        None
    }

    /// Returns the table's options that are storage parameters of PostgreSQL. Others are ignored,
    /// except that a table which asks for encryption must not be created without it.
    fn parameters(&mut self) -> Parameters {
        const PREFIXES: [&str; 7] =
            ["autovacuum_", "fillfactor", "log_", "parallel_", "toast", "user_catalog", "vacuum_"];
        let sql = self.clause(self.table.options.as_deref().unwrap_or_default());

        let mut parameters = Parameters::new();
        for (name, value) in read::parameters(sql) {
            if PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
                parameters.push((name, value));
            } else if name.starts_with("encrypt") && value.to_ascii_lowercase().starts_with('y') {
                self.refuse(format!("PostgreSQL has no option `{name}`: remove it"));
            } else {
                self.ignore(&format!("the option `{name}`"));
            }
        }
        parameters
    }
}
