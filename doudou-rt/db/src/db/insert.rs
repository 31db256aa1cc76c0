//! Inserts and upserts.

use std::mem::discriminant;
use std::slice;

use doudou_ddl::model::IndexKind;
use futures_util::future::BoxFuture;

use super::handle::Db;
use super::session::Session;
use crate::error::{Error, Index, Result};
use crate::query::IntoInsert;
use crate::sql::tree::{Change, Changes, Rows, Select};
use crate::table::{Shape, Table as _};
use crate::value::{Bound, Row};

/// SQLite's limit on arguments per statement; MySQL's is 65,535.
const MAX_ARGUMENTS: usize = 32_766;

/// Returns the values of a new row. An `auto` column that is 0 is left to the database.
fn values<I: IntoInsert>(row: I) -> Changes {
    let (mut changes, columns) = (row.into_insert().0, I::Table::shape().columns());
    changes.0.retain(|(column, change)| {
        !(columns[*column].auto_increment
            && matches!(change, Change::To(Bound::Integer(0) | Bound::Null)))
    });
    changes
}

impl Db {
    /// Inserts a row and returns it as stored, with its generated key and defaults.
    pub async fn insert<I: IntoInsert>(&self, row: I) -> Result<I::Table> {
        let row = values(row);
        self.session("insert").await?.insert(I::Table::shape(), &row).await?.read(0)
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

    async fn insert_rows(&self, shape: &'static Shape, rows: Vec<Changes>) -> Result<u64> {
        let batches = batches(&rows, self.dialect().max_packet.unwrap_or(64 << 20) / 2);
        let mut session = self.session("insert_many").await?;
        if batches.len() < 2 {
            return session.insert_batches(shape, &batches).await;
        }
        session.begin().await?;
        let result = session.insert_batches(shape, &batches).await;
        session.end(result).await
    }

    /// Inserts a row, or updates the one that has its values in `index`. Returns the stored row.
    ///
    /// An update sets the given columns except the primary key, and restores a soft-deleted row.
    /// A conflict with another row in another index is [`Error::Duplicate`].
    pub async fn upsert<I: IntoInsert>(&self, row: I, index: Index) -> Result<I::Table> {
        let row = values(row);
        self.session("upsert").await?.upsert(I::Table::shape(), &row, index).await?.read(0)
    }
}

/// Splits rows into the statements of `insert_many`.
fn batches(rows: &[Changes], max_bytes: usize) -> Vec<&[Changes]> {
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
            bytes += row.0.iter().map(size).sum::<usize>();
            bytes <= max_bytes && row.0.iter().map(kind).eq(first.0.iter().map(kind))
        });
        let (batch, later) = rest.split_at(fitting.count().max(1));
        batches.push(batch);
        rest = later;
    }
    batches
}

impl Session<'_> {
    async fn insert_batches(
        &mut self,
        shape: &'static Shape,
        batches: &[&[Changes]],
    ) -> Result<u64> {
        let mut inserted = 0;
        for batch in batches {
            inserted +=
                self.write(self.dialect.insert(shape, batch)?, false, batch, None).await?.affected;
        }
        Ok(inserted)
    }

    async fn insert(&mut self, shape: &'static Shape, row: &Changes) -> Result<Row> {
        let (rows, table) = (slice::from_ref(row), shape.name());
        let statement = self.dialect.insert(shape, rows)?;
        if self.dialect.returning {
            let mut outcome = self.write(statement.returning(shape), true, rows, None).await?;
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

    /// `ON DUPLICATE KEY UPDATE` would react to every unique index, and could change a wrong row.
    async fn upsert(&mut self, shape: &'static Shape, row: &Changes, index: Index) -> Result<Row> {
        let (columns, key) = unique_values(shape, row, index).ok_or_else(|| {
            Error::Unsupported(format!(
                "`upsert` needs a unique index of `{}` and a value for each of its columns, but got `{}` of `{}`",
                shape.name(), index.name, index.table
            ))
        })?;
        let stored = |(value, column): (&Bound, &usize)| {
            self.dialect.stored(value, &shape.columns()[*column])
        };
        let key: Vec<Bound> = key.iter().zip(&columns).map(stored).collect();
        let mut changes = row.clone();
        changes.0.retain(|(column, _)| !columns.contains(column) && !shape.key().contains(column));
        if let Some(column) = shape.deleted.filter(|column| row.get(*column).is_none()) {
            let is_time = shape.columns()[column].nullable;
            changes.set(column, Change::To(if is_time { Bound::Null } else { false.into() }));
        }
        // A failed insert would keep a shared lock, and two transactions would then deadlock.
        if self.depth > 0 && !self.dialect.is_sqlite() {
            let existing = Select::new(Rows::by(shape, &columns, key.clone()).with_deleted());
            if !self.run(self.dialect.select(&existing)?, true).await?.rows.is_empty() {
                match self.patch(shape, &columns, key.clone(), &changes, true).await {
                    Err(Error::NotFound { .. }) => {}
                    other => return other,
                }
            }
        }
        for _ in 0..3 {
            let hit = match self.insert(shape, row).await {
                Err(Error::Duplicate(hit)) => hit,
                other => return other,
            };
            match self.patch(shape, &columns, key.clone(), &changes, true).await {
                // The row was deleted between the two statements.
                Err(Error::NotFound { .. }) if hit == index => {}
                Err(Error::NotFound { .. }) => return Err(Error::Duplicate(hit)),
                other => return other,
            }
        }
        Err(Error::Duplicate(index))
    }
}

/// Returns the columns of a unique index, and a row's values in them.
fn unique_values(shape: &Shape, row: &Changes, index: Index) -> Option<(Vec<usize>, Vec<Bound>)> {
    let declared =
        shape.indexes().find(|own| own.name == index.name && shape.name() == index.table)?;
    let columns: Vec<usize> = declared.columns().filter_map(|name| shape.position(name)).collect();
    let value = |column: &usize| {
        row.value(*column)
            .cloned()
            .or(shape.columns()[*column].auto_increment.then_some(Bound::Null))
    };
    let values = columns.iter().map(value).collect::<Option<_>>()?;
    let is_unique = matches!(declared.kind, IndexKind::Primary | IndexKind::Unique);
    (is_unique && columns.len() == declared.parts.len()).then_some((columns, values))
}
