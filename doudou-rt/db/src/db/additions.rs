//! Keeps a sync from giving existing rows a value that their struct cannot read.

use doudou_schema::plan::{Plan, Sign};

use super::handle::Db;
use crate::error::{Error, Result};
use crate::sql::Capabilities;
use crate::sql::tree::{Node, Rows, Select};
use crate::table::{Column, Tables, Type};
use crate::value::{Cell, Content};

/// Returns whether a field can read the value that existing rows get when its column is added.
fn reads_initial_value(column: &Column, can: &Capabilities) -> bool {
    if column.is_nullable || column.is_auto || column.is_generated || column.default.is_some() {
        return true;
    }
    let zeros = [0; 255];
    let content = match &column.ty {
        Type::Date | Type::DateTime { .. } => return !can.has_zero_dates,
        Type::Native => return true,
        Type::Integer { .. } | Type::Decimal { .. } | Type::Float { .. } | Type::Time(_) => {
            Content::Signed(0)
        }
        Type::Binary { length: Some(length), is_fixed: true } => {
            Content::Bytes(&zeros[..zeros.len().min(*length as usize)])
        }
        Type::Enum(members) => Content::Bytes(members.first().map_or(b"", String::as_bytes)),
        Type::Json => Content::Bytes(b"null"),
        Type::Text { .. } | Type::Binary { .. } | Type::Set(_) => Content::Bytes(b""),
    };
    (column.field.check)(Cell(content)).is_ok()
}

impl Db {
    /// Fails if a plan adds such a column to a table that has rows.
    pub(super) async fn check_additions(&self, tables: Tables, plan: &Plan) -> Result<()> {
        let builder = self.shared.pool.source.builder();
        for &shape in tables.0 {
            let table = builder.table(shape);
            let statements =
                plan.statements.iter().filter(|it| it.table.eq_ignore_ascii_case(&table));
            let added = statements.flat_map(|it| &it.changes).filter(|it| it.sign == Sign::Add);
            let added: Vec<&str> = added.map(|change| &*change.object).collect();
            let Some(Column { name, .. }) = shape.columns().iter().find(|column| {
                !reads_initial_value(column, &builder.can)
                    && added.contains(&&*format!("column `{}`", column.name))
            }) else {
                continue;
            };
            let any = Select {
                limit: Some(1),
                ..Select::new(Rows::new(shape, Node::Absent).with_deleted())
            };
            // A table that is renamed in the same sync cannot be counted yet.
            if !matches!(self.count_rows("sync", &any).await, Ok(0)) {
                return Err(Error::Schema(format!(
                    "the rows of `{table}` would get a value for the new column `{name}` that its \
                     field cannot read; give it a `#[dd(default = …)]`, or add it as an `Option`, \
                     fill it, and then remove the `Option`"
                )));
            }
        }
        Ok(())
    }
}
