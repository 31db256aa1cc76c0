//! Reads result rows.

use sqlx::sqlite::SqliteRow;
use sqlx::{Column as _, Decode, Row as _, Sqlite, TypeInfo as _, ValueRef as _};

use crate::error::BoxError;
use crate::value::{Cell, Content, ResultRows, UnexpectedNull};

impl ResultRows for Vec<SqliteRow> {
    fn len(&self) -> usize {
        Self::len(self)
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        let value = self[row].try_get_raw(column)?;
        if value.is_null() {
            return Err(UnexpectedNull.into());
        }
        let ty = value.type_info().into_owned();
        Ok(Cell::new(match ty.name() {
            "INTEGER" => Content::Signed(Decode::<Sqlite>::decode(value)?),
            "REAL" => Content::Float(Decode::<Sqlite>::decode(value)?),
            _ => Content::Bytes(Decode::<Sqlite>::decode(value)?),
        }))
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        self[row].try_get_raw(column).is_ok_and(|value| value.is_null())
    }

    fn names(&self, row: usize) -> Vec<String> {
        self[row].columns().iter().map(|column| column.name().to_owned()).collect()
    }

    fn starts_result(&self, row: usize) -> bool {
        !std::ptr::eq(self[row].columns(), self[row - 1].columns())
    }
}
