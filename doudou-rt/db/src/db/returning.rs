//! Updates and deletes that return their rows.

use futures_util::TryFutureExt as _;
use futures_util::future::BoxFuture;

use super::any_row::{AnyRow, RowType};
use super::handle::Db;
use super::operation::Operation;
use super::session::Session;
use super::tenancy::{Tenancy, admit};
use super::unindexed::warn_if_unindexed;
use super::unintended::refuse_widened;
use super::update::soft_delete_changes;
use crate::driver::Access;
use crate::error::{Error, Result};
use crate::query::{Condition, Set, changes};
use crate::sql::tree::{Changes, Rows, Select};
use crate::table::Keyed;

/// The maximum number of keys in one statement.
const MAX_KEYS: usize = 1000;

impl<S: Tenancy> Db<S> {
    /// Like [`update_where`](Self::update_where), but returns the updated rows, in any order.
    ///
    /// Setting the primary key is [`Error::Unsupported`].
    pub fn update_returning<T: Keyed>(
        &self,
        condition: Condition<T>,
        sets: impl IntoIterator<Item = Set<T>>,
    ) -> BoxFuture<'_, Result<Vec<T>>> {
        let db = admit!(self, mut T);
        let changes = Some(changes(sets));
        let updated = db.change_returning(
            Operation::UpdateReturning,
            RowType::of::<T>(),
            condition.0,
            changes,
        );
        Box::pin(updated.map_ok(AnyRow::all_typed))
    }

    /// Like [`delete_where`](Self::delete_where), but returns the deleted rows, in any order. Of
    /// several concurrent calls, only one gets a row.
    pub fn delete_returning<T: Keyed>(
        &self,
        condition: Condition<T>,
    ) -> BoxFuture<'_, Result<Vec<T>>> {
        let db = admit!(self, mut T);
        let rows = Rows { with_deleted: false, ..condition.0 };
        let deleted = db.change_returning(
            Operation::DeleteReturning,
            RowType::of::<T>(),
            rows,
            soft_delete_changes(T::shape()),
        );
        Box::pin(deleted.map_ok(AnyRow::all_typed))
    }
}

impl Db {
    /// Updates rows, or deletes them if `changes` is `None`, in a transaction. Returns those rows.
    async fn change_returning(
        &self,
        operation: Operation,
        row_type: RowType,
        rows: Rows,
        changes: Option<Changes>,
    ) -> Result<Vec<AnyRow>> {
        warn_if_unindexed(&self.0.shared.options, &rows);
        refuse_widened(operation, &rows)?;

        if let Some(changes) = &changes {
            if changes.0.is_empty() {
                // There is nothing to write, so the rows are only read.
                let found = self.select(operation, &Select::new(rows)).await?;
                return row_type.read_all(&found);
            }
            if rows.shape.key().iter().any(|column| changes.get(*column).is_some()) {
                let message = "`update_returning` cannot set the primary key; use `update_where`";
                return Err(Error::Unsupported(message.into()));
            }
        }

        self.write(operation, Access::Shared, move |session| {
            Box::pin(async move {
                // A row that cannot be read undoes the write.
                session.begin().await?;
                let changed = session.change_returning(row_type, rows, changes.as_ref()).await;
                session.end(changed).await
            })
        })
        .await
    }
}

impl Session<'_> {
    /// Runs the statements of [`Db::change_returning`], in its transaction.
    async fn change_returning(
        &mut self,
        row_type: RowType,
        rows: Rows,
        changes: Option<&Changes>,
    ) -> Result<Vec<AnyRow>> {
        // For an update, `Session::update` ends the logins of the accounts that it deletes.
        if changes.is_none()
            && let Some(accounts) = self.shared.accounts.affected(&rows, None)
        {
            Box::pin(self.end_logins(accounts)).await?;
        }

        if !self.builder.can.update_returns {
            return self.change_by_key(row_type, rows, changes).await;
        }

        let done = match changes {
            Some(changes) => self.update(&rows, changes, true).await?,
            None => {
                let statement = self.builder.delete_returning(&rows)?;
                self.write(statement, true, &[], Some(&rows)).await?
            }
        };
        row_type.read_all(&done.rows)
    }

    /// Like [`Self::change_returning`], on a database whose updates lack `RETURNING`.
    ///
    /// It locks the rows and changes exactly those. The condition could match others a moment later.
    async fn change_by_key(
        &mut self,
        row_type: RowType,
        rows: Rows,
        changes: Option<&Changes>,
    ) -> Result<Vec<AnyRow>> {
        let shape = rows.shape;
        // The condition of a write reads the current rows of other tables too.
        self.builder.locks_subqueries = self.depth > 0;
        let old_rows = row_type.read_all(&self.select(&Select::new(rows).locked()).await?)?;
        self.builder.locks_subqueries = false;
        // One key follows the other, each with a value for each of its columns.
        let keys: Vec<_> = old_rows.iter().flat_map(|row| row_type.key_of(row)).collect();

        let mut updated_rows = Vec::new();
        for batch_keys in keys.chunks(MAX_KEYS * shape.key().len()) {
            let batch = Rows::among(shape, shape.key(), batch_keys).with_deleted();
            if let Some(changes) = changes {
                self.update(&batch, changes, false).await?;
                let found = self.read_back(batch).await?;
                updated_rows.extend(row_type.read_all(&found)?);
            } else {
                let statement = self.builder.delete(&batch)?;
                self.write(statement, false, &[], Some(&batch)).await?;
            }
        }
        Ok(if changes.is_some() { updated_rows } else { old_rows })
    }
}
