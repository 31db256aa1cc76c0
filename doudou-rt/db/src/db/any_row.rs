//! Rows of a type that only the caller knows.
//!
//! A write reads its rows before it commits, so that an unreadable one undoes it. If it were generic
//! over their type, a program would compile it again for each table.

use std::any::Any;

use crate::error::Result;
use crate::table::{Shape, Table};
use crate::value::{Bound, Fetched};

/// The struct of a table.
#[derive(Clone, Copy)]
pub(super) struct RowType {
    pub(super) shape: &'static Shape,
    read: fn(&Fetched, usize) -> Result<AnyRow>,
}

impl RowType {
    pub(super) fn of<T: Table>() -> Self {
        Self {
            shape: T::shape(),
            read: |found, row| Ok(AnyRow(Box::new(found.read::<T>(row, 0)?))),
        }
    }

    pub(super) fn read(self, found: &Fetched, row: usize) -> Result<AnyRow> {
        (self.read)(found, row)
    }

    pub(super) fn read_all(self, found: &Fetched) -> Result<Vec<AnyRow>> {
        (0..found.len()).map(|row| self.read(found, row)).collect()
    }

    /// Reads the whole first row, and returns its primary key.
    pub(super) fn read_key(self, found: &Fetched) -> Result<Vec<Bound>> {
        Ok(self.key_of(&self.read(found, 0)?))
    }

    pub(super) fn key_of(self, row: &AnyRow) -> Vec<Bound> {
        self.shape.key().iter().map(|column| row.0.value(*column)).collect()
    }
}

pub(super) struct AnyRow(Box<dyn Values>);

impl AnyRow {
    /// Returns the struct. It panics unless `T` is the [`RowType`] that read the row.
    pub(super) fn typed<T: Table>(self) -> T {
        *(self.0 as Box<dyn Any>).downcast().expect("the caller chose the type of the row")
    }

    pub(super) fn all_typed<T: Table>(rows: Vec<Self>) -> Vec<T> {
        rows.into_iter().map(Self::typed).collect()
    }
}

trait Values: Any + Send {
    fn value(&self, column: usize) -> Bound;
}

impl<T: Table> Values for T {
    fn value(&self, column: usize) -> Bound {
        self.bind_column(column)
    }
}
