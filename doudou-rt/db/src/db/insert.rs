//! Inserts.
//!
//! A column has one default, and two versions of a service may need two. So an insert writes the
//! default of its own version wherever the table lacks it.

use std::mem::discriminant;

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
use crate::sql::{Capabilities, InsertMode, Layout};
use crate::table::{Column, Initial, Shape, Table as _, Type};
use crate::value::{Bound, Fetched};

/// Limits of one statement of `insert_many`, below those of the database.
const MAX_ROWS: usize = 1000;
const MAX_BYTES: usize = 32 << 20;
/// Each formula has its own text, and may repeat its arguments.
const MAX_FORMULAS: usize = 200;
/// The largest `insert_many` that shares a transaction with other writes.
const MAX_SHARED_ROWS: usize = 100;

/// Removes the values of a new row that are left to the database: an `auto` column that is 0, and
/// the generated columns of a whole row.
pub(super) fn omit_computed(row: &mut Changes, columns: &[Column]) {
    let is_whole = row.0.len() == columns.len();
    if !is_whole && !row.0.iter().any(|(at, _)| columns[*at].is_auto) {
        return;
    }
    row.0.retain(|(at, change)| match &columns[*at] {
        column if column.is_auto => !matches!(change, Change::To(Bound::Integer(0) | Bound::Null)),
        column => !(column.is_generated && is_whole),
    });
}

/// Sets the columns of a new row whose defaults the database may lack, or would get wrong.
pub(super) fn add_lost_defaults(row: &mut Changes, shape: &Shape, columns: &[Column]) {
    for (at, column) in columns.iter().enumerate() {
        if matches!(column.default, Some(Initial::Now)) && row.get(at).is_none() {
            row.set(at, Change::Now);
        }
    }
    for &at in shape.lost_defaults() {
        if row.get(at).is_some() {
            continue;
        }
        let declared = &shape.columns()[at];
        let literal = match &columns[at].default {
            Some(Initial::Literal(text)) => Some(text.clone()),
            _ => declared.literal_default(),
        };
        let change = match literal {
            Some(text) if columns[at].ty == Type::Bool => {
                Change::To(Bound::Integer((text != "0").into()))
            }
            Some(text) => Change::To(Bound::Text(text)),
            None if let Some((_, live)) =
                shape.live_values().find(|live_value| live_value.0 == at) =>
            {
                Change::To(live)
            }
            None if declared.defaults_to_now() => Change::Now,
            None if declared.nullable && !declared.has_default() => Change::To(Bound::Null),
            None => continue,
        };
        row.set(at, change);
    }
}

impl<S: Tenancy> Db<S> {
    /// Inserts a row and returns it as stored, with its generated key and defaults.
    ///
    /// The row is the table's `New`, or a reference to a whole row. A whole row sets all columns,
    /// but an `auto` column whose value is 0 gets a new id. So
    /// `db.insert(&User { id: 0, ..original })` copies a row, without its related rows.
    ///
    /// On MySQL, a second statement reads the row. With the edition and outside a transaction, the
    /// row may then show a later change by another session, and is [`Error::Unreturned`] if that has
    /// deleted it. [`insert_returning_key`](Self::insert_returning_key) needs no such read.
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
    /// Consecutive rows that set the same columns share a statement, within the server's limits.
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
                let batches = batches(&mut rows, &session.builder.can);
                let inserted = session.insert_batches(shape, batches, None).await;
                session.end(inserted).await
            })
        })
        .await
    }
}

/// Splits rows into the statements of `insert_many`.
pub(super) fn batches<'r>(rows: &'r mut [Changes], can: &Capabilities) -> Vec<&'r mut [Changes]> {
    let max_bytes = MAX_BYTES.min(can.max_bytes / 2);
    let kind = |(column, change): &(usize, Change)| (*column, discriminant(change));
    let of_value = |value: &Bound| match value {
        Bound::Text(text) | Bound::Decimal(text) => 48 + text.len(),
        Bound::Bytes(bytes) => 48 + bytes.len(),
        _ => 48,
    };
    let size = |(_, change): &(usize, Change)| match change {
        Change::To(value) => of_value(value),
        Change::Computed(formula) => {
            max_bytes / MAX_FORMULAS + formula.values().into_iter().map(of_value).sum::<usize>()
        }
        _ => 48,
    };
    let mut batches = Vec::new();
    let mut rest = rows;
    while let Some(first) = rest.first() {
        let mut bytes = 0;
        let most = can.max_arguments.checked_div(first.0.len()).unwrap_or(1).min(MAX_ROWS);
        let fitting = rest.iter().take(most).take_while(|row| {
            let is_alike = row.0.iter().zip(&first.0).all(|(own, first)| {
                bytes += size(own);
                kind(own) == kind(first)
            });
            is_alike && row.0.len() == first.0.len() && bytes <= max_bytes
        });
        let count = fitting.count().max(1);
        let (batch, later) = rest.split_at_mut(count);
        batches.push(batch);
        rest = later;
    }
    batches
}

/// Returns the columns of a unique index whose values identify a new row.
fn unique_columns(shape: &Shape, row: &Changes) -> Option<Vec<usize>> {
    let is_given = |at: &usize| row.value(*at).is_some_and(|value| *value != Bound::Null);
    shape.indexes().find_map(|index| {
        let given = index.columns().filter_map(|name| shape.position(name)).filter(is_given);
        let given: Vec<_> = given.collect();
        let is_unique = index.kind == IndexKind::Unique && index.condition.is_none();
        (is_unique && given.len() == index.parts.len()).then_some(given)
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

impl Session<'_> {
    /// Returns the number of inserted rows. For `lock`, see [`InsertMode::lock`].
    pub(super) async fn insert_batches(
        &mut self,
        shape: &'static Shape,
        batches: Vec<&mut [Changes]>,
        lock: Option<Index>,
    ) -> Result<u64> {
        let layout = self.builder.layout(shape);
        let narrow_id = layout.columns.iter().position(Column::outgrows_field);
        if batches.len() > 1 || narrow_id.is_some() {
            self.begin().await?;
        }
        let mut inserted = 0;
        for batch in batches {
            self.check_defaults(shape, &layout.columns, &batch[0])?;
            let statement =
                self.builder.insert(shape, batch, InsertMode { lock, ..InsertMode::default() })?;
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
                self.builder.check(shape, at, Bound::Text(text.clone()))?;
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
        self.builder.give_tenant(shape, row)?;
        add_lost_defaults(row, shape, columns);
        self.check_defaults(shape, columns, row)
    }

    /// Returns the values that a new row sets in some columns, as these store them.
    pub(super) fn given_values(
        &self,
        shape: &'static Shape,
        columns: &[usize],
        row: &Changes,
    ) -> Vec<Option<Bound>> {
        columns.iter().map(|at| Some(self.builder.stored(shape, *at, row.value(*at)?))).collect()
    }

    pub(super) fn insert_source(&self) -> RowSource {
        RowSource::new(self.builder.can.insert_returns && self.shared.uses_returning)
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
        let Layout { columns, forms, .. } = &*layout;
        self.complete(shape, columns, &mut row)?;
        let source = self.insert_source();
        let returning = source == RowSource::Returning;
        let is_known = |at: &usize| row.value(*at).is_some() || columns[*at].is_auto;
        let lacks_key = !returning && (shape.key().is_empty() || !shape.key().iter().all(is_known));
        let unique = if lacks_key { unique_columns(shape, &row) } else { None };
        if lacks_key && unique.is_none() {
            return Err(Error::Unsupported(format!(
                "{} cannot return a row of `{}` without its key; set it or use `insert_many`",
                self.builder.can.name,
                shape.name()
            )));
        }
        let key_columns = unique.as_deref().unwrap_or(shape.key());
        let key = self.given_values(shape, key_columns, &row);
        let by_key = |id: u64| {
            let values = key_columns.iter().zip(&key).map(|(at, given)| match given {
                Some(value) if !columns[*at].is_auto => value.clone(),
                _ => Bound::Integer(generated_id(given.as_ref(), id)),
            });
            Rows::by(shape, key_columns, values.collect()).with_deleted()
        };
        let is_unsure = |at: usize| match row.get(at) {
            Some(change) => !returning && change.reads_row(),
            None => {
                columns[at].may_compute_unreadable() || forms[at].is_foreign && !columns[at].is_auto
            }
        };
        let is_account = self.shared.accounts.has(shape);
        let may_need_undo = is_account || (0..columns.len()).any(is_unsure);
        let mode = InsertMode { returning, only_key: false, lock };
        let mut result = if returning || key_columns.iter().any(|at| columns[*at].is_auto) {
            let mut rows = [row];
            let statement = self.builder.insert(shape, &mut rows, mode)?;
            self.begin_write(shape, source, may_need_undo).await?;
            match (self.write(statement, returning, &rows, None).await, source) {
                (Err(error), _) => Err(error),
                (Ok(done), RowSource::Read) => self.read_written(by_key(done.id)).await,
                (Ok(done), RowSource::Returning) if done.rows.is_empty() => {
                    Box::pin(self.diverted_row(shape, key.clone())).await
                }
                (Ok(done), RowSource::Returning) => Ok(done.rows),
            }
        } else {
            Box::pin(self.insert_under_key(row, (by_key(0), key_columns), mode, may_need_undo))
                .await
        };
        if is_account && let Ok(found) = &result {
            result = Box::pin(self.end_inherited_logins(shape, found)).await.and(result);
        }
        self.undo_failed(result).await
    }
}
