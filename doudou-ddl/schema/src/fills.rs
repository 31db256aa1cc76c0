//! Finds the new columns that existing rows get no declared value for.
//!
//! Such a column gets the zero value of its SQL type, which its field may be unable to read. The
//! command has only the field's type to judge that by, and refuses in doubt. `Db::sync` tests the
//! compiled field.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::Kind;
use crate::declared::reading::{is_parsed_text, reads_zero};
use crate::declared::{Column, Table, Type};
use crate::naming::Naming;
use crate::plan::{Object, Plan, Sign};

/// A new required column without a default. Existing rows get the zero value of its SQL type.
///
/// It is displayed as the message for a field that can't read that value.
#[derive(Debug, Clone, Copy)]
pub struct Fill<'a> {
    /// The positions of the table and of its column.
    pub position: (usize, usize),
    pub(crate) table: &'a Table,
    pub(crate) column: &'a Column,
}

/// Returns the required columns without a value among those that a plan adds to existing tables.
#[must_use]
pub fn fills<'a>(naming: &Naming, plan: &Plan, tables: &'a [Table]) -> Vec<Fill<'a>> {
    let mut added = BTreeSet::new();
    for statement in &plan.statements {
        let table = naming.parse(&statement.table);
        let changes = statement.changes.iter().filter(|change| change.sign() == Sign::Add);
        added.extend(changes.map(|change| (table.clone(), change.object())));
    }
    if added.is_empty() {
        return Vec::new();
    }

    let mut fills = Vec::new();
    for (table_at, table) in tables.iter().enumerate() {
        for (column_at, column) in table.columns.iter().enumerate() {
            if !has_declared_value(column)
                && added.contains(&(naming.of(table), Object::Column(&column.name)))
            {
                fills.push(Fill { position: (table_at, column_at), table, column });
            }
        }
    }
    fills
}

/// Whether the declaration of a new column says which value the existing rows get.
fn has_declared_value(column: &Column) -> bool {
    column.nullable
        || column.default.is_some()
        || column.fill.is_some()
        || column.auto.is_some()
        || column.generated.is_some()
}

impl Fill<'_> {
    /// Whether the field's type shows that it can read the value. `known` is
    /// [`Options::reads_zero`](crate::plan::Options::reads_zero).
    #[must_use]
    pub fn is_readable(&self, kind: Kind, known: &BTreeMap<(String, String), bool>) -> bool {
        let key = (self.table.full_name().to_string(), self.column.name.clone());
        if let Some(&reads) = known.get(&key) {
            return reads && !is_parsed_text(self.column);
        }

        match self.column.ty {
            Type::Date | Type::DateTime | Type::Instant if kind.has_zero_dates() => false,
            Type::List(_) if kind.has_arrays() => true,
            _ => reads_zero(self.column),
        }
    }
}

impl fmt::Display for Fill<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the rows of `{}` would get a value for the new column `{}` that its field may not \
             read; give it a `#[dd(default = …)]` or a `#[dd(fill = …)]`, or make it an `Option`",
            self.table.name, self.column.name
        )
    }
}
