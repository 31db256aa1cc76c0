//! The functions and types that are not built in. A virtual column may use none of them.

use std::collections::HashSet;

use crate::declared::Table;
use crate::postgres::expression::{functions, mentions};
use crate::postgres::lex::tokens;
use crate::postgres::session::{Fault, Session};
use crate::postgres::types::column_type;

#[derive(Default)]
pub(crate) struct Custom {
    functions: HashSet<String>,
    types: HashSet<String>,
}

impl Custom {
    /// Reads the names, if one of the tables may get a virtual column.
    pub(crate) async fn read(session: &mut Session, tables: &[Table]) -> Result<Self, Fault> {
        // Lower identifiers are those of built-in objects.
        const FUNCTIONS: &str = "SELECT proname FROM pg_proc GROUP BY 1 HAVING min(oid) >= 12000";
        const TYPES: &str = "SELECT typname FROM pg_type GROUP BY 1 HAVING min(oid) >= 12000";
        let columns = tables.iter().flat_map(|table| &table.columns);
        let mut generated = columns.filter_map(|column| column.generated.as_ref());
        let mut custom = Self::default();
        if session.version >= 18 && generated.any(|generated| !generated.stored) {
            for (query, names) in [(FUNCTIONS, &mut custom.functions), (TYPES, &mut custom.types)] {
                names.extend(session.query(query).await?.iter().map(|row| row.value().to_owned()));
            }
        }
        Ok(custom)
    }

    /// Whether an expression calls such a function, or has such a type in a cast or a column.
    pub(super) fn is_used(&self, table: &Table, sql: &str) -> bool {
        let names =
            |sql: &str| tokens(sql).iter().filter_map(|word| word.token.name()).collect::<Vec<_>>();
        let is_type = |name: &String| self.types.contains(name);
        let is_column = |name: &String| table.columns.iter().any(|column| column.name == *name);
        let inputs = table.columns.iter().filter(|column| mentions(sql, &column.name));
        let mut types = inputs.map(|column| column_type(table, column));
        functions(sql).iter().any(|name| self.functions.contains(name))
            || names(sql).iter().any(|name| is_type(name) && !is_column(name))
            || types.any(|ty| ty.enumeration.is_some() || names(&ty.sql).iter().any(is_type))
    }
}
