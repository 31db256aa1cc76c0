//! Operations that update or delete rows.

use std::slice;
use std::time::UNIX_EPOCH;

use doudou_model::declared;
use sea_query::BinOper;

use super::any_row::{AnyRow, RowType};
use super::handle::Db;
use super::operation::Operation;
use super::row_source::{RowSource, lost_row};
use super::session::Session;
use super::shards::ambiguous;
use super::tenancy::{Tenancy, admit};
use super::unindexed::warn_if_unindexed;
use super::unintended::refuse_widened;
use crate::driver::{Access, Event, Outcome};
use crate::error::{Error, Result};
use crate::query::{Condition, Set, changes, whole_row};
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::{Keyed, Mark, Marker, Shape, Table};
use crate::value::{Bound, Fetched};

/// Fails with [`Error::NotFound`] if the number of matching rows is 0.
fn require_match(shape: &'static Shape, rows: u64) -> Result<()> {
    if rows == 0 { Err(Error::NotFound { table: shape.name() }) } else { Ok(()) }
}

/// Returns the changes that mark a row as deleted, if the table has a column for that.
pub(super) fn soft_delete_changes(shape: &Shape) -> Option<Changes> {
    shape.deleted?;

    let mut changes = Changes(Vec::new());
    for Marker { column, mark, .. } in shape.markers() {
        let change = match mark {
            Mark::Now => Change::Now,
            Mark::Null => Change::To(Bound::Null),
            Mark::Number(number) => Change::To(Bound::Integer(number.into())),
            Mark::UnixTime(unit) => {
                let nanos = UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos().cast_signed();
                Change::To(Bound::Integer((nanos / i128::from(unit)).max(1)))
            }
            Mark::Key(key) => Change::From(Term::column(key)),
        };
        changes.set(column, change);
    }

    // With `local_time`, the times without a zone come from the clock of this process.
    if let Some(local_clock) = shape.local_time {
        let now = local_clock();
        for (at, column) in shape.columns().iter().enumerate() {
            let gets_time = column.is_touched() || matches!(changes.get(at), Some(Change::Now));
            if gets_time && column.ty != declared::Type::Instant {
                changes.set(at, Change::To(Bound::DateTime(now)));
            }
        }
    }
    Some(changes)
}

impl<S: Tenancy> Db<S> {
    /// Sets some columns of the row with this key and returns the row, or [`Error::NotFound`].
    ///
    /// It succeeds even if `sets` is empty or changes no value. Unlike [`update`](Self::update), it
    /// can change the primary key. For the old values, read the row with `for_update()` first, in
    /// the same transaction.
    ///
    /// The returned row is the one that this call has written, even if other sessions write it at
    /// the same time. On MySQL and MariaDB, a second statement reads it in the same transaction. If
    /// you don't need the row, [`update_where`](Self::update_where) takes one round trip.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>, TITLE: Column<Book, String>) -> Result<()> {
    /// let book = db.patch(7, [TITLE.set("Emma"), PRICE.increase(100)]).await?;
    /// # Ok(()) }
    /// ```
    pub fn patch<T: Keyed>(
        &self,
        key: T::Key,
        sets: impl IntoIterator<Item = Set<T>>,
    ) -> impl Future<Output = Result<T>> {
        let db = admit!(self, mut T);
        async move {
            db.patch_row(RowType::of::<T>(), T::bind_key(key), changes(sets))
                .await
                .map(AnyRow::typed)
        }
    }

    /// Stores a whole row under its key, or fails with [`Error::NotFound`].
    ///
    /// Generated columns and those with `on_update` are left to the database. To keep
    /// concurrent changes of the row, use [`update_changed`](Self::update_changed).
    ///
    /// It writes every other field, including zero, `false` and an empty string, because the ORM
    /// does not track which fields have changed.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db) -> Result<()> {
    /// let book: Book = db.get(7).await?;
    /// // Change its fields, and then:
    /// db.update(&book).await?;
    /// # Ok(()) }
    /// ```
    pub fn update<T: Keyed>(&self, row: &T) -> impl Future<Output = Result<()>> {
        let db = admit!(self, mut T);
        async move { db.update_row(T::shape(), whole_row(row)).await }
    }

    /// Stores only the columns in which `new` differs from `old`, under the key of `old`. Returns
    /// the stored row, or [`Error::NotFound`].
    ///
    /// Unlike [`update`](Self::update), it keeps the changes that other requests have made to the
    /// other columns since `old` was read.
    pub fn update_changed<T: Keyed>(&self, old: &T, new: &T) -> impl Future<Output = Result<T>> {
        let db = admit!(self, mut T);
        let key = T::shape().key().iter().map(|at| old.bind_column(*at)).collect();
        let mut changes = whole_row(new);
        changes
            .0
            .retain(|(at, new)| !matches!(new, Change::To(new) if *new == old.bind_column(*at)));
        async move { db.patch_row(RowType::of::<T>(), key, changes).await.map(AnyRow::typed) }
    }

    /// Sets columns of all matching rows. Returns the number of matches, changed or not.
    ///
    /// Like [`insert_many`](Self::insert_many), it does not notice a generated value that is too
    /// large for its field.
    ///
    /// If an empty text or list makes the condition match every row, an update or a delete fails with
    /// [`Error::Invalid`]. To reach all rows, pass [`Condition::every_row`].
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let raised = db.update_where(PRICE.lt(500), PRICE.set(500)).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Automatic timestamps
    ///
    /// - On MySQL and MariaDB, the server applies `on_update`. On PostgreSQL and SQLite, the ORM
    ///   applies it, so an update in raw SQL doesn't set the column.
    /// - To skip the automatic time in one update, set the column yourself in that update.
    /// - To store creation and update times as Unix timestamps, use `i64` fields, and set them in
    ///   your code.
    ///
    /// # Limits
    ///
    /// - An update or delete takes only a condition, without a limit or an order. To change a
    ///   limited number of rows, select their ids first, and pass those to `is_in`.
    /// - A typed update can't write `DEFAULT`. Set the value itself, or run
    ///   `UPDATE … SET points = DEFAULT` as raw SQL, which SQLite doesn't support.
    /// - A single update can't swap the values of two columns, as in `SET a = b, b = a`. Instead,
    ///   read the row with `for_update`, and `set` both values.
    /// - An update or delete can't join another table; use `has` or `any`.
    pub fn update_where<T: Table>(
        &self,
        condition: Condition<T>,
        sets: impl IntoIterator<Item = Set<T>>,
    ) -> impl Future<Output = Result<u64>> {
        let db = admit!(self, mut T);
        async move { db.change_where(Operation::UpdateWhere, condition.0, Some(changes(sets))).await }
    }

    /// Deletes the row with this key, or fails with [`Error::NotFound`].
    ///
    /// If the table has a `#[dd(deleted)]` column, this is a soft delete: the row is only marked as
    /// deleted.
    ///
    #[doc = include_str!("soft_delete.md")]
    pub fn delete<T: Keyed>(&self, key: T::Key) -> impl Future<Output = Result<()>> {
        let db = admit!(self, mut T);
        async move {
            let shape = T::shape();
            let rows = Rows::by(shape, shape.key(), T::bind_key(key));
            let deleted =
                db.change_rows(Operation::Delete, rows, soft_delete_changes(shape)).await?;
            require_match(shape, deleted)
        }
    }

    /// Deletes the matching rows and returns their number. If the table has a `#[dd(deleted)]`
    /// column, this is a soft delete: the rows are only marked as deleted.
    pub fn delete_where<T: Table>(
        &self,
        condition: Condition<T>,
    ) -> impl Future<Output = Result<u64>> {
        let db = admit!(self, mut T);
        async move {
            let rows = Rows { with_deleted: false, ..condition.0 };
            db.change_where(Operation::DeleteWhere, rows, soft_delete_changes(T::shape())).await
        }
    }

    /// Permanently removes the matching rows, including soft-deleted ones. Returns their number.
    #[doc(alias("hard delete"))]
    pub fn purge_where<T: Table>(
        &self,
        condition: Condition<T>,
    ) -> impl Future<Output = Result<u64>> {
        let db = admit!(self, mut T);
        async move { db.change_where(Operation::PurgeWhere, condition.0.with_deleted(), None).await }
    }
}

impl Db {
    async fn patch_row(
        &self,
        row_type: RowType,
        key: Vec<Bound>,
        changes: Changes,
    ) -> Result<AnyRow> {
        self.write(Operation::Patch, Access::Shared, move |session| {
            Box::pin(async move {
                let all = Rows::new(row_type.shape, Node::Absent);
                let patched = session.patch(&all, all.shape.key(), key, &changes).await;
                session.end_with_row(row_type, patched).await
            })
        })
        .await
    }

    /// Stores a row under its key. `changes` has a value for each column.
    async fn update_row(&self, shape: &'static Shape, mut changes: Changes) -> Result<()> {
        let value = |column: &usize| changes.value(*column).expect("the row is whole").clone();
        let key = shape.key().iter().map(value).collect();
        let layout = self.0.shared.pool.source.builder().layout(shape);
        changes
            .0
            .retain(|(at, _)| !shape.key().contains(at) && !layout.columns[*at].is_maintained());

        let mut rows = Rows::by(shape, shape.key(), key);
        if let Some(tenant) = shape.tenant()
            && self.spans_shards(shape)
            && let Some(id) = changes.value(tenant)
        {
            // A row can't leave its shard, so its tenant is a part of its key.
            rows = rows.having(&[tenant], vec![id.clone()]);
            changes.0.retain(|(at, _)| *at != tenant);
        }

        if changes.0.is_empty() {
            let matches = self.count_rows(Operation::Update, &Select::new(rows)).await?;
            return require_match(shape, matches);
        }
        self.write(Operation::Update, Access::Shared, move |session| {
            Box::pin(async move {
                let result = match session.update(&rows, &changes, false).await {
                    Ok(done) if done.affected == 0 => {
                        Box::pin(session.skipped_row(rows, &changes)).await.map(drop)
                    }
                    other => other.map(drop),
                };
                session.end(result).await
            })
        })
        .await
    }

    /// Updates rows, or deletes them if `changes` is `None`. Returns the number of matching rows.
    pub(super) async fn change_rows(
        &self,
        operation: Operation,
        rows: Rows,
        changes: Option<Changes>,
    ) -> Result<u64> {
        if changes.as_ref().is_some_and(|changes| changes.0.is_empty()) {
            return self.count_rows(operation, &Select::new(rows)).await;
        }
        self.write(operation, Access::Shared, move |session| {
            Box::pin(async move {
                let is_delete_by_key = operation == Operation::Delete;
                // If the key matches the rows of several tenants, the delete must be undone.
                let may_repeat = is_delete_by_key && session.builder.may_repeat_keys(rows.shape);
                if may_repeat {
                    session.begin().await?;
                }

                let result = match &changes {
                    Some(changes) => session.update(&rows, changes, false).await,
                    None => session.delete(&rows).await,
                };
                let count = match result.map(|done| done.affected) {
                    Ok(2..) if may_repeat => Err(ambiguous(rows.shape)),
                    Ok(0) if is_delete_by_key => {
                        // A soft delete fires the triggers of an update.
                        let on_delete = changes.is_none();
                        Box::pin(session.refuse_skipped(rows, on_delete)).await.map(|()| 0)
                    }
                    other => other,
                };
                session.end(count).await
            })
        })
        .await
    }

    /// Like [`Self::change_rows`], for a condition of the caller.
    async fn change_where(
        &self,
        operation: Operation,
        rows: Rows,
        changes: Option<Changes>,
    ) -> Result<u64> {
        warn_if_unindexed(&self.0.shared.options, &rows);
        refuse_widened(operation, &rows)?;
        self.change_rows(operation, rows, changes).await
    }
}

impl Session<'_> {
    /// Removes rows. It may leave a transaction for [`Self::end`].
    async fn delete(&mut self, rows: &Rows) -> Result<Outcome> {
        if let Some(accounts) = self.shared.accounts.affected(rows, None) {
            Box::pin(self.end_logins(accounts)).await?;
        }
        self.write(self.builder.delete(rows)?, false, &[], Some(rows)).await
    }

    /// Updates rows. It may leave a transaction for [`Self::end`].
    pub(super) async fn update(
        &mut self,
        rows: &Rows,
        changes: &Changes,
        returning: bool,
    ) -> Result<Outcome> {
        if let Some(accounts) = self.shared.accounts.affected(rows, Some(changes)) {
            Box::pin(self.end_logins(accounts)).await?;
        }
        let statement = self.builder.update(rows, changes, returning)?;

        // A computed value that its field couldn't read is refused before it is written.
        for (at, change) in &changes.0 {
            if !matches!(change, Change::By(_) | Change::From(_) | Change::Computed(_)) {
                continue;
            }
            let layout = self.builder.layout(rows.shape);
            if layout.admits_unreadable(*at) {
                self.begin().await?;
                let preview = self.builder.preview(rows, *at, change.clone())?;
                layout.columns[*at].check_all(&self.run(preview, true).await?.rows)?;
            }
        }

        self.write(statement, returning, slice::from_ref(changes), Some(rows)).await
    }

    /// Fails if a new row would get a computed value that its field cannot read.
    pub(super) async fn check_computed(
        &mut self,
        shape: &'static Shape,
        rows: &[Changes],
    ) -> Result<()> {
        let layout = self.builder.layout(shape);
        for row in rows {
            for (at, change) in &row.0 {
                if matches!(change, Change::Computed(_)) && layout.admits_unreadable(*at) {
                    let preview = self.builder.preview_new(shape, *at, change.clone())?;
                    layout.columns[*at].check_all(&self.run(preview, true).await?.rows)?;
                }
            }
        }
        Ok(())
    }

    /// Turns the `values` of a key into those that its `columns` have after an update. Fails if the
    /// database would compute one.
    fn apply_to_key(
        &self,
        shape: &'static Shape,
        columns: &[usize],
        values: &mut [Bound],
        changes: &Changes,
    ) -> Result<()> {
        for (column, value) in columns.iter().zip(values) {
            match changes.get(*column) {
                Some(Change::To(new)) => *value = self.builder.stored(shape, *column, new),
                Some(_) => {
                    return Err(Error::Unsupported(
                        "`patch` cannot compute a key; use `update_where`".into(),
                    ));
                }
                None => {}
            }
        }
        Ok(())
    }

    /// Updates and returns the row that has `values` in `columns`, which are unique `among` some
    /// rows. It may leave a transaction for [`Self::end`].
    pub(super) async fn patch(
        &mut self,
        among: &Rows,
        columns: &[usize],
        mut values: Vec<Bound>,
        changes: &Changes,
    ) -> Result<Fetched> {
        let shape = among.shape;
        let rows = among.having(columns, values.clone());
        let may_repeat = self.builder.may_repeat_keys(shape);
        let only_one = |stored: Fetched| {
            if may_repeat && stored.len() > 1 { Err(ambiguous(shape)) } else { Ok(stored) }
        };

        if changes.0.is_empty() {
            if may_repeat && columns == shape.key() {
                // Rows can't be locked across shards.
                let stored = self.select(&Select::new(rows)).await?;
                require_match(shape, stored.len() as u64)?;
                return only_one(stored);
            }
            return self.read_back(rows).await;
        }

        // Without `RETURNING`, the row is read back by the key that it has after the update.
        let source = RowSource::new(self.builder.can.update_returns);
        let returning = source == RowSource::Returning;
        let sets_key = columns.iter().any(|at| changes.get(*at).is_some());
        let old_key = if sets_key && !returning { Some(values.clone()) } else { None };
        self.apply_to_key(shape, columns, &mut values, changes)?;
        let replaced_key = old_key.filter(|old| *old != values);
        let by_new_key = Rows::by(shape, columns, values).with_deleted();

        // If another row has the new key, the update can succeed only through a trigger that changes it.
        let mut is_taken = false;
        if let Some(old) = &replaced_key {
            let lacks_old_key = Node::Not(Box::new(Rows::by(shape, columns, old.clone()).node));
            let node = by_new_key.node.clone().combine(BinOper::And, lacks_old_key);
            is_taken = Box::pin(self.may_mistake(Rows { node, ..by_new_key }, columns)).await?;
        }

        let layout = self.builder.layout(shape);
        let may_need_undo =
            may_repeat || (0..layout.columns.len()).any(|at| layout.admits_unreadable(at));
        self.begin_write(source, may_need_undo).await?;

        let result = match (self.update(&rows, changes, returning).await, source) {
            (Err(error), _) => Err(error),
            (Ok(done), RowSource::Returning) if done.rows.is_empty() => {
                Box::pin(self.skipped_row(rows, changes)).await
            }
            (Ok(done), RowSource::Returning) => only_one(done.rows),
            (Ok(done), _) if done.affected == 0 => Err(Error::NotFound { table: shape.name() }),
            _ if is_taken => Err(lost_row(shape)),
            // On `NotFound`, an upsert goes on to search for the row.
            _ if self.operation != Operation::Patch => self.read_back(by_new_key).await,
            _ if replaced_key.is_some() => {
                let found = self.read_written(by_new_key).await;
                self.note_loss(found, shape, Event::Update)
            }
            _ => self.read_written(by_new_key).await,
        };
        self.undo_failed(result).await
    }
}
