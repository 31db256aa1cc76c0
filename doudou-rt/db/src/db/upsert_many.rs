//! Upserts of many rows.
//!
//! A batch finds its existing rows, inserts the others, updates the former and reads all back. If
//! that meets a duplicate, the batch is undone and repeated on the current rows. After a second one,
//! its rows are upserted one by one.
//!
//! The upsert statements of SQL aren't used: they use up ids, and MySQL's reacts to every unique
//! index.

use std::collections::{BTreeMap, HashSet};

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
use crate::sql::Sql;
use crate::sql::tree::{Cases, Change, Changes, Node, Projection, Rows, Select};
use crate::value::{Bound, Fetched};

/// The maximum size of a batch. The database compares each of its rows with each key.
const MAX_ROWS: usize = 200;

impl<S: Tenancy> Db<S> {
    /// Does what [`upsert`](Self::upsert) does for each row in turn. Either all rows are stored or
    /// none. Returns the stored rows in the same order.
    ///
    /// Up to 200 consecutive rows share three statements, and one update for each set of columns that
    /// they change. The limits of [`insert_many`](Self::insert_many) apply too.
    ///
    /// The rows are written one by one, which is slower, in these cases:
    ///
    /// - The index is on an expression or a generated column.
    /// - A row sets a column to a computed value.
    /// - A value of the key is `NULL` or generated.
    /// - Other transactions insert keys of the batch during both of its two attempts.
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
        // The rows of one group can share an insert. The limits of an upsert split it further.
        for group in batches(&mut rows, &layout, &can) {
            let mut upserts = Vec::with_capacity(group.len());
            for row in group {
                upserts.push(session.plan(row_type, std::mem::take(row), index, update.clone())?);
            }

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
    let first = &upserts[0];
    let mut keys = HashSet::new();
    let mut arguments = 0;
    let (mut has_mixed_reach, mut lacks_update) = (false, false);
    for upsert in upserts.iter().take(MAX_ROWS) {
        // A key can have up to five spellings.
        arguments += (upsert.changes.0.len() + 2) * (5 * upsert.columns.len() + 1);
        // Only its update notices that an upsert has found a deleted row which it may not restore.
        has_mixed_reach |= upsert.among.with_deleted != first.among.with_deleted;
        lacks_update |= upsert.changes.0.is_empty();
        if !upsert.can_share_statements()
            || has_mixed_reach && lacks_update
            || arguments > max_arguments
        {
            break;
        }
        let key: Vec<_> = upsert.values.iter().map(Bound::to_tagged).collect();
        let is_new_key = keys.insert(key);
        if !is_new_key {
            break;
        }
    }
    keys.len().max(1)
}

impl Upsert {
    /// Whether plain values alone identify the row, and no change is computed from it.
    fn can_share_statements(&self) -> bool {
        !self.is_partial
            && !self.changes.0.iter().any(|(_, change)| change.reads_row())
            && matches!(self.among.node, Node::Absent)
            && !self.values.contains(&Bound::Null)
    }

    /// Returns the condition that a row has the upsert's values in its index.
    fn key(&self) -> Node {
        Rows::by(self.shape, &self.columns, self.values.clone()).node
    }
}

/// Returns the rows with the keys of some upserts. There is at least one.
fn rows_of(upserts: &[&Upsert]) -> Rows {
    let Upsert { shape, columns, .. } = upserts[0];
    let with_deleted = upserts.iter().any(|upsert| upsert.among.with_deleted);
    let keys: Vec<_> = upserts.iter().flat_map(|upsert| upsert.values.iter().cloned()).collect();
    Rows { with_deleted, ..Rows::among(shape, columns, &keys) }
}

/// Returns the changes that give each row the values of its upsert. All upserts must change the
/// same columns.
fn changes_of(upserts: &[&Upsert]) -> Changes {
    let first = &upserts[0].changes;
    let mut merged = Vec::with_capacity(first.0.len());
    for (column, first_change) in &first.0 {
        let mut cases = Vec::new();
        for upsert in upserts {
            if let Some(value) = upsert.changes.value(*column) {
                cases.push((upsert.key(), value.clone()));
            }
        }
        let is_uniform = cases.iter().all(|(_, value)| *value == cases[0].1);
        let change = if is_uniform { first_change.clone() } else { Change::Cases(Cases(cases)) };
        merged.push((*column, change));
    }
    Changes(merged)
}

/// Reads the result of [`Session::upsert_batch`] in the order of the upserts.
fn read_in_order(row_type: RowType, stored: &Fetched) -> Result<Vec<AnyRow>> {
    let width = row_type.shape.columns().len();
    let mut rows = Vec::with_capacity(stored.len());
    for row in 0..stored.len() {
        rows.push((row_type.read(stored, row)?, stored.read::<u32>(row, width)?));
    }
    rows.sort_by_key(|(_, position)| *position);
    Ok(rows.into_iter().map(|(row, _)| row).collect())
}

/// Fails with [`Error::Duplicate`] unless a statement has met one row for each of its upserts.
fn require_row_for_each(upserts: &[&Upsert], rows: u64, index: Index) -> Result<()> {
    if rows == upserts.len() as u64 { Ok(()) } else { Err(Error::Duplicate(index)) }
}

impl Session<'_> {
    /// Runs a batch with shared statements, or row by row if those violate a key.
    async fn upsert_all(&mut self, row_type: RowType, batch: &[Upsert]) -> Result<Vec<AnyRow>> {
        let attempts: &[bool] = if batch.len() > 1 { &[false, true] } else { &[] };
        for &is_repeated in attempts {
            let stored = self.contend(Write::Batch { batch, is_repeated }).await;
            let rows = stored.and_then(|stored| read_in_order(row_type, &stored));
            match self.end(rows).await {
                Err(Error::Duplicate(_)) => {}
                // The batch updates before it inserts, and a row may refer to an earlier new one.
                Err(Error::ForeignKey { .. }) => break,
                result => return result,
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
    ///
    /// A repeated batch also looks for the committed rows, which the transaction's snapshot may lack.
    pub(super) async fn upsert_batch(
        &mut self,
        batch: &[Upsert],
        is_repeated: bool,
    ) -> Result<Fetched> {
        let Upsert { shape, index, .. } = &batch[0];
        let all: Vec<_> = batch.iter().collect();
        let projection = Projection::Numbered(batch.iter().map(Upsert::key).collect());
        let select = Select { projection, ..Select::new(rows_of(&all)) };

        self.begin().await?;
        let found = self.select(&select).await?;
        let mut matched = self.matched_positions(batch, &found)?;
        if is_repeated && !self.builder.can.sees_conflicts {
            matched.extend(self.committed_positions(&select).await?);
        }
        let mut to_update = BTreeMap::<_, Vec<_>>::new();
        let mut to_insert = Vec::new();
        for (position, upsert) in batch.iter().enumerate() {
            if matched.contains(&position) {
                let columns: Vec<_> = upsert.changes.columns().collect();
                to_update.entry((columns, upsert.among.with_deleted)).or_default().push(upsert);
            } else {
                to_insert.push(upsert);
            }
        }

        for alike in to_update.values().filter(|alike| !alike[0].changes.0.is_empty()) {
            let updated = self.update(&rows_of(alike), &changes_of(alike), false).await?.affected;
            require_row_for_each(alike, updated, *index)?;
        }
        if !to_insert.is_empty() {
            let layout = self.builder.layout(shape);
            let mut rows: Vec<_> = to_insert.iter().map(|upsert| upsert.row.clone()).collect();
            rows.iter_mut().for_each(|row| add_lost_defaults(row, shape, &layout.columns));
            let inserts = batches(&mut rows, &layout, &self.builder.can);
            let inserted = self.insert_batches(shape, inserts, Some(*index)).await?;
            require_row_for_each(&to_insert, inserted, *index)?;
        }

        let stored = self.select(&self.latest(select)).await?;
        require_row_for_each(&all, stored.len() as u64, *index)?;
        Ok(stored)
    }

    /// Like [`Self::matched_positions`], on the spare connection. A locking read would lock the gaps of
    /// the missing rows. It finds none if that connection fails.
    async fn committed_positions(&mut self, select: &Select) -> Result<Vec<usize>> {
        let Sql { text, arguments } = self.builder.select(select)?.into_sql();
        let Some(found) = self.shared.pool.search_aside((text, arguments)).await else {
            return Ok(Vec::new());
        };
        let width = select.rows.shape.columns().len();
        (0..found.len()).map(|row| Ok(found.read::<u32>(row, width)? as usize)).collect()
    }

    /// Returns the positions of the upserts whose rows exist, and logs the warnings about those
    /// rows. Each row of `existing` is followed by the position of its upsert.
    fn matched_positions(&self, batch: &[Upsert], existing: &Fetched) -> Result<HashSet<usize>> {
        let width = batch[0].shape.columns().len();
        let mut positions = HashSet::new();
        for row in 0..existing.len() {
            let position = existing.read::<u32>(row, width)? as usize;
            if let Some(upsert) = batch.get(position) {
                self.warn_of_match(upsert, existing, row);
            }
            positions.insert(position);
        }
        Ok(positions)
    }
}
