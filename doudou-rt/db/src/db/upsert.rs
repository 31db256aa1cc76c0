//! Upserts: inserting a row, or updating it if it exists.

use doudou_ddl::model::IndexKind;

use super::handle::Db;
use super::insert::values;
use super::session::Session;
use crate::error::{Error, Index, Result};
use crate::query::IntoInsert;
use crate::sql::tree::{Change, Changes, Rows, Select};
use crate::table::{Shape, Table};
use crate::value::{Bound, Row};

/// Maximum retries of an upsert after a deadlock. Inside a transaction there are none.
const RETRIES: u32 = 10;

/// Reads the primary key of a whole row.
type KeyOf = fn(&Row) -> Result<Vec<Bound>>;

fn key_of<T: Table>(row: &Row) -> Result<Vec<Bound>> {
    let row: T = row.read(0)?;
    Ok(T::shape().key().iter().map(|column| row.bind_column(*column)).collect())
}

impl Db {
    /// Inserts a row, or updates the one that has its values in `index`. Returns the stored row.
    ///
    /// An update sets the given columns except the primary key, and restores a soft-deleted row.
    /// A conflict with another row in another index is [`Error::Duplicate`].
    pub async fn upsert<I: IntoInsert>(&self, row: I, index: Index) -> Result<I::Table> {
        self.upsert_row(I::Table::shape(), values(row), index, key_of::<I::Table>).await?.read(0)
    }

    async fn upsert_row(
        &self,
        shape: &'static Shape,
        row: Changes,
        index: Index,
        key_of: KeyOf,
    ) -> Result<Row> {
        let (mut session, mut retries) = (self.session("upsert").await?, 0);
        loop {
            match session.upsert(shape, &row, index, key_of).await {
                Err(Error::Deadlock) if session.depth == 0 && retries < RETRIES => retries += 1,
                result => return result,
            }
        }
    }
}

impl Session<'_> {
    /// Inserts a row, or updates the one that has its values in `index`. A plain
    /// `ON DUPLICATE KEY UPDATE` would react to every unique index, and could change a wrong row.
    async fn upsert(
        &mut self,
        shape: &'static Shape,
        row: &Changes,
        index: Index,
        key_of: KeyOf,
    ) -> Result<Row> {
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
        let keeps_locks = self.depth > 0 && !self.dialect.is_sqlite();
        // A failed insert also locks gaps, which blocks other keys. So look for the row first,
        // unless that read would itself take a shared lock.
        if keeps_locks && !self.lease.connection()?.reads_lock {
            let existing = Select::new(Rows::by(shape, &columns, key.clone()).with_deleted());
            if let Some(found) = self.run(self.dialect.select(&existing)?, true).await?.rows.pop() {
                // Access by the primary key locks no index entry that a concurrent upsert needs.
                let columns = [shape.key(), &columns].concat();
                let key = [key_of(&found)?, key.clone()].concat();
                match self.patch(shape, &columns, key, &changes, true).await {
                    Err(Error::NotFound { .. }) => {}
                    other => return other,
                }
            }
        }
        for attempt in 0..4 {
            let lock = (keeps_locks && attempt == 0).then_some(index);
            let hit = match self.insert(shape, row, lock).await {
                Err(Error::Duplicate(hit)) => hit,
                other => return other,
            };
            match self.patch(shape, &columns, key.clone(), &changes, true).await {
                // The row was deleted meanwhile, or the locked row conflicts in another index.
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
