//! Inserts.
//!
//! A column has one default, and two versions of a service may need two. So an insert writes the
//! default of its own version wherever the table lacks it.

use std::mem::discriminant;

use doudou_schema::declared::IndexKind;
use futures_util::future::BoxFuture;

use super::any_row::{AnyRow, RowType};
use super::handle::Db;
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

/// Sets the columns of a new row whose defaults the database may lack.
pub(super) fn add_lost_defaults(row: &mut Changes, shape: &Shape, columns: &[Column]) {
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
            None if let Some((_, live)) = shape.live().filter(|it| it.0 == at) => Change::To(live),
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
        self.write("insert", Access::Shared, move |session| {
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
        self.write("insert_many", access, move |session| {
            Box::pin(async move {
                let layout = session.builder.layout(shape);
                for row in &mut rows {
                    omit_computed(row, &layout.columns);
                    session.builder.give_tenant(shape, row)?;
                }
                if !shape.lost_defaults().is_empty() {
                    rows.iter_mut().for_each(|row| add_lost_defaults(row, shape, &layout.columns));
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
    let (mut batches, mut rest) = (Vec::new(), rows);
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
        let given = Vec::from_iter(given);
        let is_unique = index.kind == IndexKind::Unique && index.condition.is_none();
        (is_unique && given.len() == index.parts.len()).then_some(given)
    })
}

/// Selects a new row by its key. Also returns the column whose value is yet to be generated, which
/// the query compares first, with a dummy.
fn select_new(
    shape: &'static Shape,
    columns: &[usize],
    key: &[Option<Bound>],
) -> (Select, Option<usize>) {
    let mut columns = columns.to_vec();
    let mut values = Vec::from_iter(key.iter().map(|it| it.clone().unwrap_or(Bound::Integer(1))));
    let generated = key.iter().position(Option::is_none).map(|at| {
        columns.swap(0, at);
        values.swap(0, at);
        columns[0]
    });
    (Select::new(Rows::by(shape, &columns, values).with_deleted()), generated)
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
                self.builder.insert(shape, batch, InsertMode { returning: false, lock })?;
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

    /// Inserts a row and returns it. It may leave a transaction for [`Self::end`].
    ///
    /// For `lock`, see [`InsertMode::lock`].
    pub(super) async fn insert(
        &mut self,
        shape: &'static Shape,
        mut row: Changes,
        lock: Option<Index>,
    ) -> Result<Fetched> {
        let (table, layout) = (shape.name(), self.builder.layout(shape));
        let Layout { columns, forms, .. } = &*layout;
        omit_computed(&mut row, columns);
        self.builder.give_tenant(shape, &mut row)?;
        add_lost_defaults(&mut row, shape, columns);
        let returning = self.builder.can.insert_returns && self.shared.uses_returning;
        let is_known = |at: &usize| row.value(*at).is_some() || columns[*at].is_auto;
        let lacks_key = !returning && (shape.key().is_empty() || !shape.key().iter().all(is_known));
        let unique = if lacks_key { unique_columns(shape, &row) } else { None };
        if lacks_key && unique.is_none() {
            return Err(Error::Unsupported(format!(
                "{} cannot return a row of `{table}` without its key; set it or use `insert_many`",
                self.builder.can.name
            )));
        }
        let key_columns = unique.as_deref().unwrap_or(shape.key());
        self.check_defaults(shape, columns, &row)?;
        let stored = |at: &usize| Some(self.builder.stored(shape, *at, row.value(*at)?));
        let key: Vec<_> = key_columns.iter().map(stored).collect();
        let is_unsure = |at: usize| {
            let is_computed = columns[at].may_compute_unreadable();
            (is_computed || forms[at].is_foreign && !columns[at].is_auto) && row.get(at).is_none()
        };
        let needs_undo = !returning || (0..columns.len()).any(is_unsure);
        let mut rows = [row];
        let mut statement =
            self.builder.insert(shape, &mut rows, InsertMode { returning, lock })?;
        if !returning
            && !lacks_key
            && lock.is_none()
            && self.may_predict(&rows[0])?
            && let Some(result) =
                Box::pin(self.insert_predicted(&statement, &rows[0])).await.transpose()
        {
            return self.undo_failed(result).await;
        }
        if !returning {
            let (mut select, generated) = select_new(shape, key_columns, &key);
            // A plain read would take the snapshot of a transaction that goes on.
            select.for_update = self.lease.connection()?.depth > 0;
            statement.read_back = self.read_along(&rows[0], &select, generated);
        }
        if needs_undo {
            self.begin().await?;
        }
        let result = match self.write(statement, returning, &rows, None).await {
            Ok(done) if !returning && done.rows.is_empty() => {
                let key = key.into_iter().map(|value| value.unwrap_or(done.id.into())).collect();
                self.read_back(Rows::by(shape, key_columns, key).with_deleted()).await
            }
            Ok(done) if done.rows.is_empty() => Box::pin(self.diverted_row(shape, key)).await,
            other => other.map(|done| done.rows),
        };
        self.undo_failed(result).await
    }
}
