//! Inserts.
//!
//! A column has one default, and two versions of a service may need two. So an insert writes the
//! default of its own version wherever the table lacks it.

use std::borrow::Cow;
use std::mem::{Discriminant, discriminant};

use doudou_model::declared::IndexKind;
use futures_util::future::BoxFuture;

use super::any_row::{AnyRow, RowType};
use super::handle::Db;
use super::operation::Operation;
use super::row_source::RowSource;
use super::session::Session;
use super::tenancy::{Tenancy, admit};
use crate::driver::Access;
use crate::error::{Error, Index, Result};
use crate::query::IntoInsert;
use crate::sql::tree::{Change, Changes, Function, Node, Projection, Rows, Select, Term};
use crate::sql::{Builder, Capabilities, InsertMode, Layout};
use crate::table::{Column, Initial, Shape, Table as _, Type};
use crate::value::{Bound, Fetched};

/// Limits of one statement of `insert_many`, below those of the database.
const MAX_ROWS: usize = 1000;
const MAX_BYTES: usize = 32 << 20;
/// Each formula has its own text, and may repeat its arguments.
const MAX_FORMULAS: usize = 200;
/// The estimated size of a value in a statement, in bytes, apart from its text or binary data.
const BYTES_PER_VALUE: usize = 48;
/// The largest `insert_many` that shares a transaction with other writes.
const MAX_SHARED_ROWS: usize = 100;

/// Removes the values of a new row that are left to the database: an `auto` column that is 0, and
/// the generated columns of a whole row.
pub(super) fn omit_computed(row: &mut Changes, columns: &[Column]) {
    let is_whole = row.0.len() == columns.len();
    if !is_whole && !row.0.iter().any(|(at, _)| columns[*at].is_auto) {
        return;
    }

    row.0.retain(|(at, change)| {
        let column = &columns[*at];
        let is_left_to_database = if column.is_auto {
            matches!(change, Change::To(Bound::Integer(0) | Bound::Null))
        } else {
            column.is_generated && is_whole
        };
        !is_left_to_database
    });
}

/// Sets the columns of a new row whose defaults the database may lack, or would get wrong.
pub(super) fn add_lost_defaults(row: &mut Changes, shape: &Shape, columns: &[Column]) {
    // The database's own default would be the time of another zone.
    for (at, column) in columns.iter().enumerate() {
        if matches!(column.default, Some(Initial::Now)) && row.get(at).is_none() {
            row.set(at, Change::Now);
        }
    }

    for &at in shape.lost_defaults() {
        if row.get(at).is_none()
            && let Some(default) = declared_default(shape, at, &columns[at])
        {
            row.set(at, default);
        }
    }
}

/// Returns the default that this version of the service declares for the column at a position.
/// It is `None` if the column has no default, or one that only the database can compute.
fn declared_default(shape: &Shape, at: usize, column: &Column) -> Option<Change> {
    let declared = &shape.columns()[at];
    // Prefer the literal as this backend reads it. The declaration supplies the literals that the
    // backend classifies as computed, such as a boolean on PostgreSQL.
    let literal = match &column.default {
        Some(Initial::Literal(text)) => Some(text.clone()),
        _ => declared.literal_default(),
    };
    if let Some(text) = literal {
        let value = match column.ty {
            // `coerce` converts text to the column's type, but rejects text for a boolean.
            Type::Bool => Bound::Integer((text != "0").into()),
            _ => Bound::Text(text),
        };
        return Some(Change::To(value));
    }

    // A `#[dd(deleted)]` column gets the value that marks a row as not deleted.
    if let Some((_, live)) = shape.live_values().find(|(position, _)| *position == at) {
        return Some(Change::To(live));
    }
    if declared.defaults_to_now() {
        return Some(Change::Now);
    }
    if declared.nullable && !declared.has_default() {
        return Some(Change::To(Bound::Null));
    }
    None
}

impl<S: Tenancy> Db<S> {
    /// Inserts a row and returns it as stored, with its generated key and defaults.
    ///
    /// The row is the table's `New`, or a reference to a whole row. A whole row sets all columns,
    /// but an `auto` column whose value is 0 gets a new id. So
    /// `db.insert(&User { id: 0, ..original })` copies a row, without its related rows.
    ///
    /// The returned row never shows a later change by another session. On MySQL, a second statement
    /// reads it in the same transaction. [`insert_returning_key`](Self::insert_returning_key) needs
    /// no such read.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, TITLE: Column<Book, String>) -> Result<()> {
    /// // The generated `book::New { title }` also checks that no column is missing.
    /// let book = db.insert(Insert::new([TITLE.set("Emma")])).await?;
    /// # Ok(()) }
    /// ```
    pub fn insert<I: IntoInsert>(&self, row: I) -> impl Future<Output = Result<I::Table>> {
        let db = admit!(self, mut I::Table);
        async move {
            db.insert_row(RowType::of::<I::Table>(), row.into_insert().0).await.map(AnyRow::typed)
        }
    }

    /// Inserts all rows in order, or none. Returns their number.
    ///
    /// Consecutive rows share a statement, within the server's limits. They must agree in whether they
    /// set a key, a required column or one with a computed default. On SQLite, that holds for any default.
    ///
    /// An empty list inserts nothing. To get the stored rows, use
    /// [`upsert_many`](Self::upsert_many). To skip duplicates, call
    /// [`insert_or_ignore`](Self::insert_or_ignore) for each row.
    ///
    /// Generated columns are not read back, so a generated value that is too large for its field
    /// goes unnoticed. Give such a field a type that holds every possible result.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, TITLE: Column<Book, String>) -> Result<()> {
    /// let rows = ["Emma", "Dune"].map(|title| Insert::new([TITLE.set(title)]));
    /// let inserted = db.insert_many(rows).await?;
    /// # Ok(()) }
    /// ```
    #[doc(alias("bulk insert", "batch insert"))]
    pub fn insert_many<I: IntoInsert, R: IntoIterator<Item = I>>(
        &self,
        rows: R,
    ) -> BoxFuture<'_, Result<u64>> {
        let db = admit!(self, mut I::Table);
        // The iterator stays out of the future: its closures often keep rustc from proving `Send`.
        let rows = rows.into_iter().map(|row| row.into_insert().0).collect();
        Box::pin(db.insert_rows(I::Table::shape(), rows))
    }
}

impl Db {
    async fn insert_row(&self, row_type: RowType, row: Changes) -> Result<AnyRow> {
        #[cfg(feature = "mysql")]
        if let Some(row) = self.row_for_batch(row_type.shape, &row)
            && let Some(result) = Box::pin(self.insert_in_batch(row_type, row)).await
        {
            return result;
        }

        self.write(Operation::Insert, Access::Shared, move |session| {
            Box::pin(async move {
                let inserted = session.insert(row_type.shape, row, None).await;
                session.end_with_row(row_type, inserted).await
            })
        })
        .await
    }

    async fn insert_rows(&self, shape: &'static Shape, mut rows: Vec<Changes>) -> Result<u64> {
        // A write that shares a transaction is copied, and its neighbours wait for it.
        let access = if rows.len() <= MAX_SHARED_ROWS { Access::Shared } else { Access::Alone };
        self.write(Operation::InsertMany, access, move |session| {
            Box::pin(async move {
                let layout = session.builder.layout(shape);
                for row in &mut rows {
                    omit_computed(row, &layout.columns);
                    session.builder.give_tenant(shape, row)?;
                    add_lost_defaults(row, shape, &layout.columns);
                }

                let batches = batches(&mut rows, &layout, &session.builder.can);
                let inserted = session.insert_batches(shape, batches, None).await;
                session.end(inserted).await
            })
        })
        .await
    }
}

/// Splits rows into the statements of `insert_many`.
pub(super) fn batches<'r>(
    rows: &'r mut [Changes],
    layout: &Layout,
    can: &Capabilities,
) -> Vec<&'r mut [Changes]> {
    let mut batches = Vec::new();
    let mut rest = rows;
    while !rest.is_empty() {
        let length = first_batch_length(rest, layout, can);
        let (batch, later) = rest.split_at_mut(length);
        batches.push(batch);
        rest = later;
    }
    batches
}

/// Returns the number of leading rows that fit in one statement. `rows` must not be empty.
///
/// The result is at least 1, even if the first row alone exceeds a limit.
fn first_batch_length(rows: &[Changes], layout: &Layout, can: &Capabilities) -> usize {
    let first = &rows[0];
    let max_bytes = MAX_BYTES.min(can.max_bytes / 2);
    // The statement for a row that sets no column has no list of values to add more rows to.
    let max_rows = if first.0.is_empty() { 1 } else { MAX_ROWS };

    let mut length: usize = 0;
    let mut bytes = 0;
    let mut arguments = 0;
    for row in rows.iter().take(max_rows) {
        arguments += row.0.len();
        let can_share = is_alike(first, row) || differ_only_in_optional_values(first, row, layout);
        if !can_share || arguments > can.max_arguments {
            break;
        }
        for (_, change) in &row.0 {
            bytes += change_size(change, max_bytes);
        }
        if bytes > max_bytes {
            break;
        }
        length += 1;
    }
    length.max(1)
}

/// Whether two rows set the same columns, each in the same way.
pub(super) fn is_alike(first: &Changes, second: &Changes) -> bool {
    first.0.iter().map(kind_of).eq(second.0.iter().map(kind_of))
}

fn kind_of((column, change): &(usize, Change)) -> (usize, Discriminant<Change>) {
    (*column, discriminant(change))
}

/// Whether two rows are alike apart from plain values that a row of a statement can omit.
fn differ_only_in_optional_values(first: &Changes, second: &Changes, layout: &Layout) -> bool {
    let is_required = |(at, change): &&(usize, Change)| {
        let column = &layout.columns[*at];
        // A computed default may depend on the order of the columns, and only a trigger could fill a
        // required one.
        let has_constant = match column.default {
            None => column.is_nullable,
            Some(Initial::Literal(_)) => true,
            Some(_) => false,
        };
        let is_optional = has_constant
            && layout.forms[*at].omitted.is_some()
            && !column.is_auto
            && !layout.shape.key().contains(at);
        !is_optional || !matches!(change, Change::To(_))
    };
    let [first, second] = [first, second].map(|row| row.0.iter().filter(is_required).map(kind_of));
    first.eq(second)
}

/// Estimates the bytes that a change takes in a statement of at most `max_bytes`.
pub(super) fn change_size(change: &Change, max_bytes: usize) -> usize {
    match change {
        Change::To(value) => value_size(value),
        Change::Computed(formula) => {
            // With this share of the limit, a statement has at most `MAX_FORMULAS` of them.
            let share = max_bytes / MAX_FORMULAS;
            share + formula.values().into_iter().map(value_size).sum::<usize>()
        }
        _ => BYTES_PER_VALUE,
    }
}

/// Estimates the bytes that a value takes in a statement.
fn value_size(value: &Bound) -> usize {
    match value {
        Bound::Text(text) | Bound::Decimal(text) => BYTES_PER_VALUE + text.len(),
        Bound::Bytes(bytes) => BYTES_PER_VALUE + bytes.len(),
        _ => BYTES_PER_VALUE,
    }
}

/// Returns the columns of a unique index whose values identify a new row.
fn unique_columns(shape: &Shape, row: &Changes) -> Option<Vec<usize>> {
    // A unique index admits several rows with `NULL`.
    let is_given = |at: &usize| row.value(*at).is_some_and(|value| *value != Bound::Null);

    for index in shape.indexes() {
        if index.kind != IndexKind::Unique || index.condition.is_some() {
            continue;
        }
        let positions = index.columns().filter_map(|name| shape.position(name));
        let given: Vec<_> = positions.filter(is_given).collect();
        if given.len() == index.parts.len() {
            return Some(given);
        }
    }
    None
}

/// The key by which a new row is found, unless the insert returns the row.
struct NewKey {
    /// The columns of the primary key, or of a unique index.
    columns: Cow<'static, [usize]>,
    /// The value that the insert sets in each of them, if it does.
    given: Vec<Option<Bound>>,
}

impl NewKey {
    fn has_auto_column(&self, layout: &Layout) -> bool {
        self.columns.iter().any(|at| layout.columns[*at].is_auto)
    }

    /// Returns the condition that finds the row. `reported_id` is the id that the server has
    /// reported for the insert. It is used only for an `auto` column.
    fn rows(&self, shape: &'static Shape, layout: &Layout, reported_id: u64) -> Rows {
        let values = self.columns.iter().zip(&self.given).map(|(at, given)| match given {
            Some(value) if !layout.columns[*at].is_auto => value.clone(),
            _ => Bound::Integer(generated_id(given.as_ref(), reported_id)),
        });
        Rows::by(shape, &self.columns, values.collect()).with_deleted()
    }
}

/// Whether a new row gets a default or a generated value that its field may be unable to read.
pub(super) fn may_get_unreadable_value(row: &Changes, layout: &Layout) -> bool {
    layout.columns.iter().enumerate().any(|(at, column)| {
        let is_foreign = layout.forms[at].is_foreign && !column.is_auto;
        row.get(at).is_none() && (column.may_compute_unreadable() || is_foreign)
    })
}

/// Returns the value of an `auto` column, from the id that the server has reported for an insert.
/// A trigger may have replaced the `given` one. A negative id is reported as its two's complement.
pub(super) fn generated_id(given: Option<&Bound>, reported: u64) -> i128 {
    match given {
        Some(&Bound::Integer(id)) if reported == 0 || id as u64 == reported => id,
        _ => reported.into(),
    }
}

impl Builder {
    /// Fails if a row would get a literal default that its field cannot read.
    pub(super) fn check_defaults(
        &self,
        shape: &'static Shape,
        columns: &[Column],
        row: &Changes,
    ) -> Result<()> {
        for (at, column) in columns.iter().enumerate() {
            if let Some(Initial::Literal(text)) = &column.default
                && !column.is_always_readable
                && !matches!(column.ty, Type::Time(_))
                && row.get(at).is_none()
            {
                self.check(shape, at, Bound::Text(text.clone()))?;
            }
        }
        Ok(())
    }

    /// Adds the values that every new row gets, and removes those that the database computes.
    pub(super) fn complete(
        &self,
        shape: &'static Shape,
        columns: &[Column],
        row: &mut Changes,
    ) -> Result<()> {
        omit_computed(row, columns);
        self.give_tenant(shape, row)?;
        add_lost_defaults(row, shape, columns);
        self.check_defaults(shape, columns, row)
    }
}

impl Session<'_> {
    /// Inserts each of the [`batches`] with one statement, and returns the number of inserted rows.
    /// It may leave a transaction for [`Self::end`].
    ///
    /// For `lock`, see [`InsertMode::lock`].
    pub(super) async fn insert_batches(
        &mut self,
        shape: &'static Shape,
        batches: Vec<&mut [Changes]>,
        lock: Option<Index>,
    ) -> Result<u64> {
        let layout = self.builder.layout(shape);
        // If this `auto` column generates an id that its field cannot read, the insert is undone.
        let narrow_id = layout.columns.iter().position(Column::outgrows_field);
        if batches.len() > 1 || narrow_id.is_some() {
            self.begin().await?;
        }

        let mut inserted = 0;
        for batch in batches {
            for alike in batch.chunk_by(is_alike) {
                self.builder.check_defaults(shape, &layout.columns, &alike[0])?;
            }
            let mode = InsertMode { lock, ..InsertMode::default() };
            let statement = self.builder.insert(shape, batch, mode)?;
            inserted += self.write(statement, false, batch, None).await?.affected;
        }

        if let Some(column) = narrow_id {
            let largest = Projection::Terms(vec![Term { column, function: Some(Function::Max) }]);
            let rows = Rows::new(shape, Node::Absent).with_deleted();
            let found = self.select(&Select { projection: largest, ..Select::new(rows) }).await?;
            layout.columns[column].check_all(&found)?;
        }
        Ok(inserted)
    }

    /// Returns the values that a new row sets in some columns, as these store them. A value that is
    /// left to the database is `None`.
    pub(super) fn given_values(
        &self,
        shape: &'static Shape,
        columns: &[usize],
        row: &Changes,
    ) -> Vec<Option<Bound>> {
        let given = |&at: &usize| row.value(at).map(|value| self.builder.stored(shape, at, value));
        columns.iter().map(given).collect()
    }

    /// Returns whether an insert returns its row itself, or a second statement reads it.
    pub(super) fn insert_source(&self) -> RowSource {
        RowSource::new(self.builder.can.insert_returns && self.shared.uses_returning)
    }

    /// Chooses the key of a new row: the primary key, or a unique index if the row must be read back
    /// and a part of its primary key is unknown. Fails if no index can identify the row then.
    fn new_key(
        &self,
        shape: &'static Shape,
        layout: &Layout,
        row: &Changes,
        source: RowSource,
    ) -> Result<NewKey> {
        // The server reports the value of an `auto` column.
        let is_known = |at: &usize| row.value(*at).is_some() || layout.columns[*at].is_auto;
        let knows_primary_key = || !shape.key().is_empty() && shape.key().iter().all(is_known);

        let columns = if source == RowSource::Returning || knows_primary_key() {
            Cow::Borrowed(shape.key())
        } else if let Some(unique) = unique_columns(shape, row) {
            Cow::Owned(unique)
        } else {
            return Err(Error::Unsupported(format!(
                "{} cannot return a row of `{}` without its key; set it or use `insert_many`",
                self.builder.can.name,
                shape.name()
            )));
        };
        let given = self.given_values(shape, &columns, row);
        Ok(NewKey { columns, given })
    }

    /// Inserts a row and returns it. It may leave a transaction for [`Self::end`].
    ///
    /// For `lock`, see [`InsertMode::lock`].
    pub(super) async fn insert(
        &mut self,
        shape: &'static Shape,
        mut row: Changes,
        lock: Option<Index>,
    ) -> Result<Fetched> {
        let layout = self.builder.layout(shape);
        self.builder.complete(shape, &layout.columns, &mut row)?;

        let source = self.insert_source();
        let returning = source == RowSource::Returning;
        let mode = InsertMode { returning, lock, ..InsertMode::default() };
        let key = self.new_key(shape, &layout, &row, source)?;
        let is_account = self.shared.accounts.has(shape);

        let mut result = if returning || key.has_auto_column(&layout) {
            let may_need_undo = is_account || may_get_unreadable_value(&row, &layout);
            let mut rows = [row];
            let statement = self.builder.insert(shape, &mut rows, mode)?;
            self.begin_write(source, may_need_undo).await?;
            match (self.write(statement, returning, &rows, None).await, source) {
                (Err(error), _) => Err(error),
                (Ok(done), RowSource::Read) => {
                    self.read_written(key.rows(shape, &layout, done.id)).await
                }
                // A trigger has skipped the row, or stored it in another table.
                (Ok(done), RowSource::Returning) if done.rows.is_empty() => {
                    Box::pin(self.diverted_row(shape, key.given)).await
                }
                (Ok(done), RowSource::Returning) => Ok(done.rows),
            }
        } else {
            // The server reports no part of this key, so the row is read back by the given values.
            let by_key = key.rows(shape, &layout, 0);
            Box::pin(self.insert_under_key(row, by_key, &key.columns, mode)).await
        };

        if is_account && let Ok(found) = &result {
            result = Box::pin(self.end_inherited_logins(shape, found)).await.and(result);
        }
        self.undo_failed(result).await
    }
}
