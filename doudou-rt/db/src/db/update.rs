//! Operations that update or delete rows.

use std::slice;

use super::handle::Db;
use super::session::{Session, warn_if_unindexed};
use crate::error::{Error, Result};
use crate::query::{Condition, Set, changes, whole_row};
use crate::sql::tree::{Change, Changes, Rows, Select};
use crate::table::{Keyed, Kind, Shape, Table};
use crate::value::{Arguments, Bound, Row};

fn found(shape: &'static Shape, rows: u64) -> Result<()> {
    if rows == 0 { Err(Error::NotFound { table: shape.name() }) } else { Ok(()) }
}

/// Returns the change that marks a row as deleted, if the table has a column for it.
fn mark(shape: &Shape) -> Option<Changes> {
    let column = shape.deleted?;
    let is_time = shape.columns()[column].nullable;
    Some(Changes(vec![(column, if is_time { Change::Now } else { Change::To(true.into()) })]))
}

impl Db {
    /// Sets some columns of the row with this key and returns the row, or [`Error::NotFound`].
    pub async fn patch<T: Keyed>(
        &self,
        key: T::Key,
        sets: impl IntoIterator<Item = Set<T>>,
    ) -> Result<T> {
        let (shape, key, changes) = (T::shape(), T::bind_key(key), changes(sets));
        self.session("patch").await?.patch(shape, shape.key(), key, &changes, false).await?.read(0)
    }

    /// Stores a whole row under its key, or fails with [`Error::NotFound`].
    ///
    /// Generated columns and those with `on_update` are left to the database.
    pub async fn update<T: Keyed>(&self, row: &T) -> Result<()> {
        let (shape, mut changes) = (T::shape(), whole_row(row));
        let key = shape.key().iter().map(|column| row.bind_column(*column)).collect();
        changes.0.retain(|(column, _)| {
            !shape.key().contains(column) && shape.columns()[*column].on_update.is_none()
        });
        self.change_row("update", Kind::Update, shape, key, Some(changes)).await
    }

    /// Sets columns of all matching rows. Returns the number of matches, changed or not.
    pub async fn update_where<T: Table>(
        &self,
        condition: Condition<T>,
        sets: impl IntoIterator<Item = Set<T>>,
    ) -> Result<u64> {
        self.change_rows("update_where", condition.0, Some(changes(sets))).await
    }

    /// Deletes the row with this key, or fails with [`Error::NotFound`].
    ///
    /// If the table has a `#[dd(deleted)]` column, the row is only marked.
    pub async fn delete<T: Keyed>(&self, key: T::Key) -> Result<()> {
        let shape = T::shape();
        self.change_row("delete", Kind::Delete, shape, T::bind_key(key), mark(shape)).await
    }

    /// Deletes the matching rows and returns their number. If the table has a `#[dd(deleted)]`
    /// column, the rows are only marked as deleted.
    pub async fn delete_where<T: Table>(&self, condition: Condition<T>) -> Result<u64> {
        let rows = Rows { with_deleted: false, ..condition.0 };
        self.change_rows("delete_where", rows, mark(T::shape())).await
    }

    /// Permanently removes the matching rows, including soft-deleted ones. Returns their number.
    pub async fn purge_where<T: Table>(&self, condition: Condition<T>) -> Result<u64> {
        self.change_rows("purge_where", condition.0.with_deleted(), None).await
    }

    /// Runs handwritten SQL with a `?` for each argument. Returns the number of affected rows.
    ///
    /// Do not use it to begin or end transactions.
    pub async fn execute(&self, sql: &'static str, arguments: impl Arguments) -> Result<u64> {
        let statement = self.dialect().raw(sql, &arguments.into_arguments())?;
        Ok(self.session("execute").await?.run(statement, false).await?.affected)
    }

    /// Updates the row with this key, or deletes it if `changes` is `None`. Fails with
    /// `Error::NotFound` if there is no such row.
    async fn change_row(
        &self,
        operation: &'static str,
        kind: Kind,
        shape: &'static Shape,
        key: Vec<Bound>,
        changes: Option<Changes>,
    ) -> Result<()> {
        let constant = self.dialect().by_key(shape, kind, changes.as_ref(), &key).transpose()?;
        let rows = Rows::by(shape, shape.key(), key);
        let Some(statement) = constant else {
            return found(shape, self.change_rows(operation, rows, changes).await?);
        };
        let mut session = self.session(operation).await?;
        found(
            shape,
            session.write(statement, false, changes.as_slice(), Some(&rows)).await?.affected,
        )
    }

    /// Updates rows, or deletes them if `changes` is `None`.
    async fn change_rows(
        &self,
        operation: &'static str,
        rows: Rows,
        changes: Option<Changes>,
    ) -> Result<u64> {
        warn_if_unindexed(&self.shared.options, &rows);
        let statement = match &changes {
            Some(changes) if changes.0.is_empty() => {
                return self.count_rows(operation, &Select::new(rows)).await;
            }
            Some(changes) => self.dialect().update(&rows, changes)?,
            None => self.dialect().delete(&rows)?,
        };
        let mut session = self.session(operation).await?;
        Ok(session.write(statement, false, changes.as_slice(), Some(&rows)).await?.affected)
    }
}

impl Session<'_> {
    /// Updates and returns the row that has `values` in the unique `columns`.
    pub(super) async fn patch(
        &mut self,
        shape: &'static Shape,
        columns: &[usize],
        mut values: Vec<Bound>,
        changes: &Changes,
        with_deleted: bool,
    ) -> Result<Row> {
        let rows = Rows { with_deleted, ..Rows::by(shape, columns, values.clone()) };
        if changes.0.is_empty() {
            return self.read_back(rows).await;
        }
        for (column, value) in columns.iter().zip(&mut values) {
            match changes.get(*column) {
                Some(Change::To(new)) => {
                    *value = self.dialect.stored(new, &shape.columns()[*column]);
                }
                Some(_) => {
                    return Err(Error::Unsupported(
                        "`patch` cannot compute a key; use `update_where`".into(),
                    ));
                }
                None => {}
            }
        }
        let statement = self.dialect.update(&rows, changes)?;
        if self.dialect.is_sqlite() {
            let outcome =
                self.write(statement.returning(shape), true, slice::from_ref(changes), Some(&rows));
            return outcome.await?.rows.pop().ok_or(Error::NotFound { table: shape.name() });
        }
        self.begin().await?;
        let result =
            match self.run(statement, false).await.and_then(|done| found(shape, done.affected)) {
                Ok(()) => self.read_back(Rows::by(shape, columns, values).with_deleted()).await,
                Err(error) => Err(error),
            };
        self.end(result).await
    }
}
