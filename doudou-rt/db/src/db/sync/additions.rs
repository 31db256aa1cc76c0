//! Keeps a sync from giving existing rows a value that their struct cannot read.

use std::collections::BTreeSet;

use doudou_schema::Fill;
use doudou_schema::declared::Table;

use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::error::{Error, Result};
use crate::sql::Capabilities;
use crate::sql::tree::{Node, Rows, Select};
use crate::table::{Column, Tables, Type};
use crate::value::{Cell, Content, FieldKind};

/// Returns whether a field can read the value that existing rows get when its column is added.
fn reads_initial_value(column: &Column, can: &Capabilities) -> bool {
    let zeros = [0; 255];
    // Without a default, that value is the zero of the column's SQL type.
    let content = match &column.ty {
        // A required field can't read the date `0000-00-00`.
        Type::Date | Type::DateTime { .. } => return !can.has_zero_dates,
        Type::Native | Type::Uuid => return true,
        Type::Bool
        | Type::Numeric
        | Type::Integer { .. }
        | Type::Decimal { .. }
        | Type::Float { .. }
        | Type::Time(_) => Content::Signed(0),
        Type::Binary { length: Some(length), is_fixed: true } => {
            Content::Bytes(&zeros[..zeros.len().min(*length as usize)])
        }
        Type::Enum(members) => Content::Bytes(members.first().map_or(b"", String::as_bytes)),
        Type::Json => Content::Bytes(b"null"),
        Type::Text { .. } | Type::Binary { .. } | Type::Set(_) => Content::Bytes(b""),
    };
    (column.field.check)(Cell::new(content)).is_ok()
}

impl Db {
    /// Whether existing rows would get a value in this new column that its field can't read.
    pub(super) fn is_unreadable(&self, tables: Tables, fill: &Fill<'_>) -> bool {
        let (table, column) = fill.position;
        let builder = self.0.shared.pool.source.builder();
        let layout = builder.layout(tables.shapes[table]);
        !reads_initial_value(&layout.columns[column], &builder.can)
    }

    /// Fails if a table that gets one of these columns has rows.
    pub(super) async fn require_no_rows(&self, tables: Tables, fills: &[Fill<'_>]) -> Result<()> {
        for fill in fills {
            let (table, _) = fill.position;
            let rows = Rows::new(tables.shapes[table], Node::Absent).with_deleted();
            let first_row = Select { limit: Some(1), ..Select::new(rows) };

            // A table that is renamed in the same sync cannot be counted yet. It may have rows, so
            // an error counts as a row.
            let is_empty = matches!(self.count_rows(Operation::Sync, &first_row).await, Ok(0));
            if !is_empty {
                return Err(Error::Schema(fill.to_string()));
            }
        }
        Ok(())
    }
}

/// Returns the table's and the column's name for each field that is an enum with a `repr`.
pub(super) fn numbered_enums(tables: Tables, declared: &[Table]) -> BTreeSet<(String, String)> {
    let mut found = BTreeSet::new();
    for (shape, table) in tables.shapes.iter().zip(declared) {
        for (at, column) in table.columns.iter().enumerate() {
            // Only such an enum states a range of one number.
            if matches!(shape.field(at).kind, FieldKind::Integer { min, max } if min == max) {
                found.insert((table.full_name().to_string(), column.name.clone()));
            }
        }
    }
    found
}
