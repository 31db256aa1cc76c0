//! Builds `INSERT` statements.

use std::mem::take;

use doudou_ddl::model::{ColumnType, same_name};
use doudou_ddl::sql::identifier;
use sea_query::{Expr, Query, Value};

use super::dialect::{Dialect, Statement};
use super::encode::Purpose;
use super::statement::{RETURNING, build};
use super::tree::{Change, Changes};
use crate::error::{Error, Index, Result};
use crate::table::{Constant, Kind, Shape};
use crate::value::Bound;

impl Dialect {
    /// Inserts one row, and returns it if `returning` is set.
    pub(crate) fn insert(
        &self,
        shape: &'static Shape,
        row: &Changes,
        returning: bool,
    ) -> Result<Statement> {
        let columns = || row.0.iter().map(|(column, _)| column);
        if row.0.iter().all(|(_, change)| matches!(change, Change::To(_)))
            && let Some(constant) =
                self.constants(shape, Kind::Insert).find(|it| columns().eq(it.columns))
        {
            let cut = if returning { 0 } else { RETURNING.len() + shape.statements.columns.len() };
            let sql = &constant.sql[..constant.sql.len() - cut];
            return self.bind(shape, &Constant { sql, ..*constant }, Some(row), &[]);
        }
        let name = |column: &usize| shape.columns()[*column].name.as_str();
        if let Some((column, _)) = row.0.iter().find(|(_, change)| matches!(change, Change::By(..)))
        {
            let name = name(column);
            return Err(Error::Unsupported(format!(
                "a new row has no `{name}` to increase or decrease; use `set`"
            )));
        }
        let statement = if row.0.is_empty() {
            let values = if self.is_sqlite() { "DEFAULT VALUES" } else { "VALUES ()" };
            let table = identifier(&self.table(shape).to_string());
            Statement::new(shape, format!("INSERT INTO {table} {values}"), Vec::new())
        } else {
            let scope = self.scope(shape, None);
            let exprs = row.0.iter().map(|(column, change)| scope.change(*column, change));
            let mut query = Query::insert();
            query.into_table(self.table(shape)).columns(columns().map(name));
            query
                .values(exprs.collect::<Result<Vec<_>>>()?)
                .map_err(|error| Error::Other(error.into()))?;
            build(shape, &query)
        };
        Ok(if returning { statement.returning(shape) } else { statement })
    }

    /// Inserts one row on MySQL, or else locks the conflicting row exclusively and fails.
    ///
    /// A plain insert would leave a shared lock, and transactions that then update the row would
    /// deadlock. The conflict can be in any index, but is reported as a duplicate in `index`.
    pub(crate) fn insert_or_lock(
        &self,
        shape: &'static Shape,
        row: &Changes,
        index: Index,
    ) -> Result<Statement> {
        let Statement { text, values, .. } = self.insert(shape, row, false)?;
        let stored = shape.columns().iter().find(|column| column.generated.is_none());
        let name = identifier(stored.map_or("", |column| &column.name));
        // The subquery has two rows, so the update fails before it changes a row or fires a trigger.
        let text = format!(
            "{} ON DUPLICATE KEY UPDATE {name} = (SELECT {name} UNION ALL SELECT NULL)",
            text.as_str()
        );
        let statement = Statement::new(shape, text, values);
        let statement = if self.returning { statement.returning(shape) } else { statement };
        Ok(Statement { conflict: Some(index), ..statement })
    }

    /// Inserts rows that all set the same columns in the same way. `rows` must not be empty.
    ///
    /// Texts are moved out of `rows`, except those that can explain a violated foreign key.
    pub(crate) fn insert_many(
        &self,
        shape: &'static Shape,
        rows: &mut [Changes],
    ) -> Result<Statement> {
        use ColumnType::{Char, Decimal, Enum, Json, Text, Varchar};
        let Statement { text, mut values, .. } = self.insert(shape, &rows[0], false)?;
        let (text, rest, columns) = (text.as_str(), &mut rows[1..], shape.columns());
        // Further rows repeat the placeholders of the first, which is cheaper than building them.
        let placeholders = format!(",{}", &text[text.rfind(" (").unwrap_or_default()..]);
        let text = [text, &placeholders.repeat(rest.len())].concat();
        let references = || shape.table().foreign_keys.iter().flat_map(|key| &key.columns);
        let movable: Vec<bool> = columns
            .iter()
            .map(|column| {
                matches!(column.ty, Char(_) | Enum(_) | Json | Text(_) | Varchar(_))
                    && !references().any(|name| same_name(name, &column.name))
            })
            .collect();
        values.reserve(values.len() * rest.len());
        let is_plain = |column: usize| !matches!(columns[column].ty, Decimal { .. });
        for row in rest {
            for (column, change) in &mut row.0 {
                values.push(match change {
                    // The most common values need no conversion.
                    Change::To(Bound::Integer(number))
                        if is_plain(*column)
                            && let Ok(number) = i64::try_from(*number) =>
                    {
                        Value::BigInt(Some(number))
                    }
                    Change::To(Bound::Float(number)) if is_plain(*column) && number.is_finite() => {
                        Value::Double(Some(*number))
                    }
                    Change::To(Bound::Text(text)) if movable[*column] => take(text).into(),
                    Change::To(value) => {
                        self.encode(value, Some(&columns[*column]), Purpose::Store)?
                    }
                    _ => match self.scope(shape, None).change(*column, change)? {
                        Expr::Value(value) => value,
                        _ => continue,
                    },
                });
            }
        }
        Ok(Statement::new(shape, text, values))
    }
}
