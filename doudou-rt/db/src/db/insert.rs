//! Inserts.

use std::mem::discriminant;
use std::slice;

use futures_util::future::BoxFuture;

use super::handle::Db;
use super::session::Session;
use crate::error::{Error, Index, Result};
use crate::query::IntoInsert;
use crate::sql::tree::{Change, Changes, Rows};
use crate::table::{Shape, Table as _};
use crate::value::{Bound, Row};

/// SQLite's limit on arguments per statement; MySQL's is 65,535.
const MAX_ARGUMENTS: usize = 32_766;

/// Returns the values of a new row. An `auto` column that is 0 is left to the database.
pub(super) fn values<I: IntoInsert>(row: I) -> Changes {
    let (mut changes, columns) = (row.into_insert().0, I::Table::shape().columns());
    if let Some(at) = changes.0.iter().position(|(column, _)| columns[*column].auto_increment)
        && matches!(changes.0[at].1, Change::To(Bound::Integer(0) | Bound::Null))
    {
        changes.0.remove(at);
    }
    changes
}

impl Db {
    /// Inserts a row and returns it as stored, with its generated key and defaults.
    pub async fn insert<I: IntoInsert>(&self, row: I) -> Result<I::Table> {
        let row = values(row);
        self.session("insert").await?.insert(I::Table::shape(), &row, None).await?.read(0)
    }

    /// Inserts all rows in order, or none. Returns their number.
    ///
    /// Consecutive rows that set the same columns share a statement, within the server's limits.
    pub fn insert_many<I: IntoInsert, R: IntoIterator<Item = I>>(
        &self,
        rows: R,
    ) -> BoxFuture<'_, Result<u64>> {
        // The iterator stays out of the future: its closures often keep rustc from proving `Send`.
        Box::pin(self.insert_rows(I::Table::shape(), rows.into_iter().map(values).collect()))
    }

    async fn insert_rows(&self, shape: &'static Shape, mut rows: Vec<Changes>) -> Result<u64> {
        let batches = batches(&mut rows, self.dialect().max_packet.unwrap_or(64 << 20) / 2);
        let mut session = self.session("insert_many").await?;
        if batches.len() < 2 {
            return session.insert_batches(shape, batches).await;
        }
        session.begin().await?;
        let result = session.insert_batches(shape, batches).await;
        session.end(result).await
    }
}

/// Splits rows into the statements of `insert_many`.
fn batches(rows: &mut [Changes], max_bytes: usize) -> Vec<&mut [Changes]> {
    let kind = |(column, change): &(usize, Change)| (*column, discriminant(change));
    let size = |(_, change): &(usize, Change)| match change {
        Change::To(Bound::Text(text) | Bound::Decimal(text)) => 48 + text.len(),
        Change::To(Bound::Bytes(bytes)) => 48 + bytes.len(),
        _ => 48,
    };
    let (mut batches, mut rest) = (Vec::new(), rows);
    while let Some(first) = rest.first() {
        let mut bytes = 0;
        let most = MAX_ARGUMENTS.checked_div(first.0.len()).unwrap_or(1).min(1000);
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

impl Session<'_> {
    async fn insert_batches(
        &mut self,
        shape: &'static Shape,
        batches: Vec<&mut [Changes]>,
    ) -> Result<u64> {
        let mut inserted = 0;
        for batch in batches {
            inserted += self
                .write(self.dialect.insert_many(shape, batch)?, false, batch, None)
                .await?
                .affected;
        }
        Ok(inserted)
    }

    /// Inserts a row and returns it. For `lock`, see `Dialect::insert_or_lock`.
    pub(super) async fn insert(
        &mut self,
        shape: &'static Shape,
        row: &Changes,
        lock: Option<Index>,
    ) -> Result<Row> {
        let (rows, table) = (slice::from_ref(row), shape.name());
        let statement = match lock {
            Some(index) => self.dialect.insert_or_lock(shape, row, index)?,
            None => self.dialect.insert(shape, row, self.dialect.returning)?,
        };
        if self.dialect.returning {
            let mut outcome = self.write(statement, true, rows, None).await?;
            return outcome.rows.pop().ok_or(Error::NotFound { table });
        }
        let is_known = |column: &usize| {
            row.value(*column).is_some() || shape.columns()[*column].auto_increment
        };
        if shape.key().is_empty() || !shape.key().iter().all(is_known) {
            return Err(Error::Unsupported(format!(
                "MySQL cannot return a row of `{table}` without its key; set it or use `insert_many`"
            )));
        }
        self.begin().await?;
        let result = match self.run(statement, false).await {
            Ok(done) => {
                let value = |column: &usize| {
                    self.dialect.stored(
                        row.value(*column).unwrap_or(&done.id.into()),
                        &shape.columns()[*column],
                    )
                };
                let key = shape.key().iter().map(value).collect();
                self.read_back(Rows::by(shape, shape.key(), key).with_deleted()).await
            }
            Err(error) => Err(error),
        };
        self.end(result).await
    }
}
