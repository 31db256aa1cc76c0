//! Upserts of many rows.
//!
//! A batch finds its existing rows, inserts the others, updates the former and reads all back. If
//! that meets a duplicate, the batch is undone and its rows are upserted one by one.
//!
//! The upsert statements of SQL aren't used: they use up ids, and MySQL's reacts to every unique
//! index.

use std::collections::HashSet;

use futures_util::future::BoxFuture;

use super::any_row::{AnyRow, RowType};
use super::handle::Db;
use super::insert::{add_lost_defaults, batches, omit_computed};
use super::operation::Operation;
use super::session::Session;
use super::tenancy::{Tenancy, admit};
use super::upsert::{Update, Upsert, Write};
use crate::error::{Error, Index, Result};
use crate::query::IntoInsert;
use crate::sql::tree::{Cases, Change, Changes, Node, Projection, Rows, Select};
use crate::value::{Bound, Fetched};

/// The maximum size of a batch. The database compares each of its rows with each key.
const MAX_ROWS: usize = 200;

impl<S: Tenancy> Db<S> {
    /// Does what [`upsert`](Self::upsert) does for each row in turn. Either all rows are stored or
    /// none. Returns the stored rows in the same order.
    ///
    /// Up to 200 consecutive rows that set the same columns share four statements.
    ///
    /// The rows are written one by one, which is slower, in these cases:
    ///
    /// - The index is on an expression or a generated column.
    /// - A row sets a column to a computed value.
    /// - A value of the key is `NULL` or generated.
    /// - Another transaction inserts one of the batch's keys at the same time.
    /// - The batch has two spellings of one key, such as `Ada` and `ADA` under a case-insensitive
    ///   collation.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(
    /// #     db: Db, TITLE: Column<Book, String>, TITLE_IDX: Index,
    /// # ) -> Result<()> {
    /// let rows = ["Emma", "Dune"].map(|title| Insert::new([TITLE.set(title)]));
    /// let books = db.upsert_many(rows, TITLE_IDX).await?;
    /// # Ok(()) }
    /// ```
    pub fn upsert_many<I: IntoInsert, R: IntoIterator<Item = I>>(
        &self,
        rows: R,
        index: Index,
    ) -> BoxFuture<'_, Result<Vec<I::Table>>> {
        let db = admit!(self, mut I::Table);
        let rows: Vec<_> = rows.into_iter().map(|row| row.into_insert().0).collect();
        let update = if I::IS_WHOLE_ROW { Update::WholeRow } else { Update::Given };
        Box::pin(async move {
            let row_type = RowType::of::<I::Table>();
            db.upsert_atomically(row_type, rows, index, update).await.map(AnyRow::all_typed)
        })
    }
}

impl Db {
    async fn upsert_atomically(
        &self,
        row_type: RowType,
        rows: Vec<Changes>,
        index: Index,
        update: Update,
    ) -> Result<Vec<AnyRow>> {
        let attempt = |db: Self| {
            let rows = rows.clone();
            let update = update.clone();
            async move { db.upsert_rows(row_type, rows, index, update).await }
        };
        self.repeat(|| self.transaction(attempt)).await
    }

    /// Upserts rows. This handle must be a transaction.
    pub(super) async fn upsert_rows(
        &self,
        row_type: RowType,
        mut rows: Vec<Changes>,
        index: Index,
        update: Update,
    ) -> Result<Vec<AnyRow>> {
        let mut session = self.session(Operation::UpsertMany).await?;
        session.locks_results = !matches!(update, Update::Link);
        let layout = session.builder.layout(row_type.shape);
        let can = session.builder.can;
        rows.iter_mut().for_each(|row| omit_computed(row, &layout.columns));
        let mut stored = Vec::with_capacity(rows.len());
        for alike in batches(&mut rows, &can) {
            let plan = |row: &mut Changes| {
                session.plan(row_type, std::mem::take(row), index, update.clone())
            };
            let upserts = alike.iter_mut().map(plan).collect::<Result<Vec<_>>>()?;
            let mut rest = &upserts[..];
            while !rest.is_empty() {
                let batch;
                (batch, rest) = rest.split_at(batch_size(rest, can.max_arguments));
                stored.extend(session.upsert_all(row_type, batch).await?);
            }
        }
        Ok(stored)
    }
}

/// Returns the number of leading upserts that can share their statements. It is at least 1.
fn batch_size(upserts: &[Upsert], max_arguments: usize) -> usize {
    let Upsert { columns, changes, .. } = &upserts[0];
    // A key can have up to five spellings.
    let arguments = (changes.0.len() + 2) * (5 * columns.len() + 1);
    let mut keys = HashSet::new();
    let can_share = |upsert: &&Upsert| {
        !upsert.is_partial
            && !upsert.changes.0.iter().any(|(_, change)| change.reads_row())
            && matches!(upsert.among.node, Node::Absent)
            && !upsert.values.contains(&Bound::Null)
            && keys.insert(upsert.values.iter().map(Bound::to_tagged).collect::<Vec<_>>())
    };
    upserts
        .iter()
        .take(MAX_ROWS.min(max_arguments / arguments))
        .take_while(can_share)
        .count()
        .max(1)
}

impl Upsert {
    fn key(&self) -> Node {
        Rows::by(self.shape, &self.columns, self.values.clone()).node
    }
}

/// Returns the rows with the keys of some upserts. There is at least one.
fn rows_of(upserts: &[&Upsert]) -> Rows {
    let Upsert { shape, columns, among, .. } = upserts[0];
    let keys: Vec<_> = upserts.iter().flat_map(|upsert| upsert.values.iter().cloned()).collect();
    Rows { with_deleted: among.with_deleted, ..Rows::among(shape, columns, &keys) }
}

/// Returns the changes that give each row the values of its upsert.
fn changes_of(upserts: &[&Upsert]) -> Changes {
    let merge = |(column, change): &(usize, Change)| {
        let case = |upsert: &&Upsert| Some((upsert.key(), upsert.changes.value(*column)?.clone()));
        let cases: Vec<_> = upserts.iter().filter_map(case).collect();
        if cases.iter().all(|case| case.1 == cases[0].1) {
            (*column, change.clone())
        } else {
            (*column, Change::Cases(Cases(cases)))
        }
    };
    Changes(upserts[0].changes.0.iter().map(merge).collect())
}

impl Session<'_> {
    async fn upsert_all(&mut self, row_type: RowType, batch: &[Upsert]) -> Result<Vec<AnyRow>> {
        if batch.len() > 1 {
            let found = self.contend(Write::Batch(batch)).await.and_then(|found| {
                let width = row_type.shape.columns().len();
                let numbered =
                    |row| Ok((row_type.read(&found, row)?, found.read::<u32>(row, width)?));
                (0..found.len()).map(numbered).collect::<Result<Vec<_>>>()
            });
            match self.end(found).await {
                Err(Error::Duplicate(_)) => {}
                Err(error) => return Err(error),
                Ok(mut rows) => {
                    rows.sort_by_key(|(_, number)| *number);
                    return Ok(rows.into_iter().map(|(row, _)| row).collect());
                }
            }
        }
        let mut rows = Vec::with_capacity(batch.len());
        for upsert in batch {
            let stored = self.contend(Write::Upsert(upsert)).await;
            rows.push(self.end_with_row(row_type, stored).await?);
        }
        Ok(rows)
    }

    /// Returns the stored rows, each followed by its position. It fails with [`Error::Duplicate`] if
    /// two rows are equal for the database, or another writer came between the statements.
    pub(super) async fn upsert_batch(&mut self, batch: &[Upsert]) -> Result<Fetched> {
        let Upsert { shape, index, .. } = &batch[0];
        let all: Vec<_> = batch.iter().collect();
        let expect = |count: u64, upserts: &[&Upsert]| {
            if count == upserts.len() as u64 { Ok(()) } else { Err(Error::Duplicate(*index)) }
        };
        let projection = Projection::Numbered(batch.iter().map(Upsert::key).collect());
        let select = Select { projection, ..Select::new(rows_of(&all)) };
        self.begin().await?;
        let found = self.select(&select).await?;
        let mut numbers = HashSet::new();
        for row in 0..found.len() {
            let number: u32 = found.read(row, shape.columns().len())?;
            if let Some(upsert) = batch.get(number as usize) {
                self.warn_of_match(upsert, &found, row);
            }
            numbers.insert(number);
        }
        let part = |exists: bool| {
            let numbered = (0..).zip(batch).filter(|(at, _)| numbers.contains(at) == exists);
            numbered.map(|(_, upsert)| upsert).collect::<Vec<_>>()
        };
        let old = part(true);
        let new = part(false);
        if !old.is_empty() && !old[0].changes.0.is_empty() {
            expect(self.update(&rows_of(&old), &changes_of(&old), false).await?.affected, &old)?;
        }
        if !new.is_empty() {
            let layout = self.builder.layout(shape);
            let mut rows: Vec<_> = new.iter().map(|upsert| upsert.row.clone()).collect();
            rows.iter_mut().for_each(|row| add_lost_defaults(row, shape, &layout.columns));
            expect(self.insert_batches(shape, vec![&mut rows], Some(*index)).await?, &new)?;
        }
        let stored = self.select(&self.latest(select)).await?;
        expect(stored.len() as u64, &all).map(|()| stored)
    }
}
