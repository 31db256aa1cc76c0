//! Result rows and argument lists.

use std::fmt;

use sqlx::mysql::MySqlRow;
use sqlx::sqlite::SqliteRow;
use sqlx::{Column, Row as _, ValueRef as _};

use super::bound::Bound;
use super::cell::Cell;
use super::traits::{Field, Value};
use crate::error::{BoxError, Error, Result};

/// A result row of either driver.
pub(crate) enum Row {
    Sqlite(SqliteRow),
    MySql(MySqlRow),
}

impl Row {
    /// Reads a value that starts at the column `position`.
    pub(crate) fn read<R: Read>(&self, position: usize) -> Result<R> {
        R::read(&mut Cells { row: self, position })
    }

    pub(crate) fn read_all<R: Read>(rows: Vec<Self>) -> Result<Vec<R>> {
        let mut items = Vec::with_capacity(rows.len());
        for row in rows {
            items.push(row.read(0)?);
        }
        Ok(items)
    }
}

/// The values of a result row, read from left to right.
pub struct Cells<'a> {
    row: &'a Row,
    position: usize,
}

impl<'a> Cells<'a> {
    /// Reads the next `R::WIDTH` columns. Fails with [`Error::Decode`].
    pub fn read<R: Read>(&mut self) -> Result<R> {
        R::read(self)
    }

    /// Reads a field with `#[sqlx(try_from = "R")]`.
    #[doc(hidden)]
    pub fn convert<R: Read, V: TryFrom<R, Error: fmt::Display>>(&mut self) -> Result<V> {
        V::try_from(self.read()?).map_err(|error| self.error(error.to_string().into()))
    }

    fn next(&mut self) -> Result<Cell<'a>, BoxError> {
        self.position += 1;
        match self.row {
            Row::Sqlite(row) => Cell::sqlite(row.try_get_raw(self.position - 1)?),
            Row::MySql(row) => Cell::mysql(row.try_get_raw(self.position - 1)?),
        }
    }

    /// Skips the next `width` columns if all of them are `NULL`.
    fn skip_nulls(&mut self, width: usize) -> bool {
        let nulls = (self.position..self.position + width).all(|at| match self.row {
            Row::Sqlite(row) => row.try_get_raw(at).is_ok_and(|value| value.is_null()),
            Row::MySql(row) => row.try_get_raw(at).is_ok_and(|value| value.is_null()),
        });
        self.position += if nulls { width } else { 0 };
        nulls
    }

    /// Blames the column that was read last.
    #[cold]
    fn error(&self, reason: BoxError) -> Error {
        let name = match self.row {
            Row::Sqlite(row) => row.columns().get(self.position - 1).map(Column::name),
            Row::MySql(row) => row.columns().get(self.position - 1).map(Column::name),
        };
        Error::Decode {
            column: name.map_or_else(|| self.position.to_string(), str::to_owned),
            reason,
        }
    }
}

impl fmt::Debug for Cells<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cells").field("position", &self.position).finish_non_exhaustive()
    }
}

/// A type that is read from consecutive columns: a [`Value`], a table, an `Option` or a tuple.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be read from a row",
    note = "use a table, a type that implements `db::Value`, or a tuple of these"
)]
pub trait Read: Sized {
    /// The number of columns.
    const WIDTH: usize;

    /// Reads exactly [`WIDTH`](Self::WIDTH) columns.
    fn read(cells: &mut Cells<'_>) -> Result<Self>;
}

impl<V: Value> Read for V {
    const WIDTH: usize = 1;

    #[inline]
    fn read(cells: &mut Cells<'_>) -> Result<Self> {
        cells.next().and_then(V::from_cell).map_err(|reason| cells.error(reason))
    }
}

/// `None` if all columns are `NULL`.
impl<R: Read> Read for Option<R> {
    const WIDTH: usize = R::WIDTH;

    fn read(cells: &mut Cells<'_>) -> Result<Self> {
        if cells.skip_nulls(R::WIDTH) { Ok(None) } else { R::read(cells).map(Some) }
    }
}

/// The values for the `?` of handwritten SQL: `()`, a tuple of up to 12 values, or a `Vec<Bound>`.
#[diagnostic::on_unimplemented(note = "pass a tuple of values: `()`, `(a,)` or `(a, b)`")]
pub trait Arguments {
    #[doc(hidden)]
    fn into_arguments(self) -> Vec<Bound>;
}

impl Arguments for () {
    fn into_arguments(self) -> Vec<Bound> {
        Vec::new()
    }
}

impl Arguments for Vec<Bound> {
    fn into_arguments(self) -> Self {
        self
    }
}

impl<V: Field> From<V> for Bound {
    fn from(value: V) -> Self {
        value.bind_owned()
    }
}

impl From<&str> for Bound {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<&String> for Bound {
    fn from(text: &String) -> Self {
        text.to_bound()
    }
}

macro_rules! tuples {
    () => {};
    ($first:ident $($rest:ident)*) => {
        impl<$first: Read, $($rest: Read),*> Read for ($first, $($rest),*) {
            const WIDTH: usize = $first::WIDTH $(+ $rest::WIDTH)*;

            fn read(cells: &mut Cells<'_>) -> Result<Self> {
                Ok(($first::read(cells)?, $($rest::read(cells)?),*))
            }
        }

        impl<$first: Into<Bound>, $($rest: Into<Bound>),*> Arguments for ($first, $($rest),*) {
            #[allow(non_snake_case)]
            fn into_arguments(self) -> Vec<Bound> {
                let ($first, $($rest),*) = self;
                vec![$first.into(), $($rest.into()),*]
            }
        }

        tuples!($($rest)*);
    };
}

tuples!(A B C D E F G H I J K L);
