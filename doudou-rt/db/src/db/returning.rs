//! Updates and deletes that return their rows.

use futures_util::future::BoxFuture;

use super::handle::Db;
use super::session::Session;
use super::tenancy::{Tenancy, admit};
use super::unindexed::warn_if_unindexed;
use super::update::mark;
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
        Box::pin(db.change_returning("update_returning", condition.0, Some(changes(sets))))
    }

    /// Like [`delete_where`](Self::delete_where), but returns the deleted rows, in any order. Of
    /// several concurrent calls, only one gets a row.
    pub fn delete_returning<T: Keyed>(
        &self,
        condition: Condition<T>,
    ) -> BoxFuture<'_, Result<Vec<T>>> {
        let db = admit!(self, mut T);
        let rows = Rows { with_deleted: false, ..condition.0 };
        Box::pin(db.change_returning("delete_returning", rows, mark(T::shape())))
    }
}

impl Db {
    /// Updates rows, or deletes them if `changes` is `None`.
    async fn change_returning<T: Keyed>(
        &self,
        operation: &'static str,
        rows: Rows,
        changes: Option<Changes>,
    ) -> Result<Vec<T>> {
        warn_if_unindexed(&self.0.shared.options, &rows);
        if let Some(changes) = &changes {
            if changes.0.is_empty() {
                return self.select(operation, &Select::new(rows)).await?.all();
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
                let changed = session.change_returning(rows, changes.as_ref()).await;
                session.end(changed).await
            })
        })
        .await
    }
}

impl Session<'_> {
    async fn change_returning<T: Keyed>(
        &mut self,
        rows: Rows,
        changes: Option<&Changes>,
    ) -> Result<Vec<T>> {
        if !self.builder.can.update_returns {
            return self.change_by_key(rows, changes).await;
        }
        let done = match changes {
            Some(changes) => self.update(&rows, changes, true).await?,
            None => {
                self.write(self.builder.delete_returning(&rows)?, true, &[], Some(&rows)).await?
            }
        };
        done.rows.all()
    }

    /// Locks the rows and changes exactly those. The condition could match others a moment later.
    async fn change_by_key<T: Keyed>(
        &mut self,
        rows: Rows,
        changes: Option<&Changes>,
    ) -> Result<Vec<T>> {
        let shape = rows.shape;
        let old: Vec<T> = self.select(&Select::new(rows).locked()).await?.all()?;
        let keys = Vec::from_iter(
            old.iter().flat_map(|row| shape.key().iter().map(|column| row.bind_column(*column))),
        );
        let mut new = Vec::new();
        for keys in keys.chunks(MAX_KEYS * shape.key().len()) {
            let batch = Rows::among(shape, shape.key(), keys).with_deleted();
            if let Some(changes) = changes {
                self.update(&batch, changes, false).await?;
                new.extend(self.read_back(batch).await?.all::<T>()?);
            } else {
                self.write(self.builder.delete(&batch)?, false, &[], Some(&batch)).await?;
            }
        }
        Ok(if changes.is_some() { new } else { old })
    }
}
