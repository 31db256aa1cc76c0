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
        if session.version < 18 || generated.all(|generated| generated.stored) {
            return Ok(custom);
        }

        let rows = session.query(FUNCTIONS).await?;
        custom.functions = rows.iter().map(|row| row.value().to_owned()).collect();
        let rows = session.query(TYPES).await?;
        custom.types = rows.iter().map(|row| row.value().to_owned()).collect();
        Ok(custom)
    }

    /// Whether an expression calls such a function, or has such a type in a cast or a column.
    pub(super) fn is_used(&self, table: &Table, sql: &str) -> bool {
        if functions(sql).iter().any(|name| self.functions.contains(name)) {
            return true;
        }

        // A column may have the name of a type, so only other names count as casts.
        let is_column = |name: &String| table.columns.iter().any(|column| column.name == *name);
        if names_in(sql).iter().any(|name| self.types.contains(name) && !is_column(name)) {
            return true;
        }

        let mut inputs = table.columns.iter().filter(|column| mentions(sql, &column.name));
        inputs.any(|column| {
            let ty = column_type(table, column);
            ty.enumeration.is_some()
                || names_in(&ty.sql).iter().any(|name| self.types.contains(name))
        })
    }
}

fn names_in(sql: &str) -> Vec<String> {
    tokens(sql).iter().filter_map(|word| word.token.name()).collect()
}
