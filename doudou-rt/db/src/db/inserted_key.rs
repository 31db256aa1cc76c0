//! Inserts that return only the primary key.

use super::any_row::RowType;
use super::handle::Db;
use super::insert::generated_id;
use super::operation::Operation;
use super::row_source::RowSource;
use super::session::Session;
use super::tenancy::{Tenancy, admit};
use crate::driver::Access;
use crate::error::{BoxError, Error, Result};
use crate::query::IntoInsert;
use crate::sql::InsertMode;
use crate::sql::tree::Changes;
use crate::table::{Column, Keyed, Shape};
use crate::value::{Cell, Content, Fetched, Read, ResultRows};

impl<S: Tenancy> Db<S> {
    /// Like [`insert`](Self::insert), but returns only the primary key, in one round trip.
    ///
    /// As with [`insert_many`](Self::insert_many), a generated value that is too large for its field
    /// goes unnoticed.
    ///
    /// It costs as much as `insert` for an account of `Sessions`, and for an `auto` column that can
    /// outgrow its field. So it does on MySQL unless the key is one `auto` column, because that server
    /// reports no other key. If you set the key yourself, `insert_many` takes one round trip.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, TITLE: Column<Book, String>) -> Result<()> {
    /// let id: u64 = db.insert_returning_key(Insert::new([TITLE.set("Emma")])).await?;
    /// # Ok(()) }
    /// ```
    #[doc(alias("last insert id", "insertGetId"))]
    pub fn insert_returning_key<T, I>(&self, row: I) -> impl Future<Output = Result<T::Key>>
    where
        T: Keyed<Key: Read>,
        I: IntoInsert<Table = T>,
    {
        let db = admit!(self, mut T);
        async move {
            let key = db.insert_key(RowType::of::<T>(), row.into_insert().0).await?;
            key.read(0, 0).map_err(Error::after_write)
        }
    }
}

impl Db {
    /// Runs [`Self::insert_returning_key`] without its types. The key is the one row of the result.
    async fn insert_key(&self, row_type: RowType, row: Changes) -> Result<Fetched> {
        self.write(Operation::InsertReturningKey, Access::Shared, move |session| {
            Box::pin(async move {
                let key = session.insert_key(row_type, row).await;
                session.end(key).await
            })
        })
        .await
    }
}

impl Session<'_> {
    /// Inserts a row, and returns the columns of its key as one result row. It may leave a
    /// transaction for [`Self::end`].
    async fn insert_key(&mut self, row_type: RowType, mut row: Changes) -> Result<Fetched> {
        let shape = row_type.shape;
        let layout = self.builder.layout(shape);
        let returning = self.insert_source() == RowSource::Returning;

        // Without `RETURNING`, the server reports only the value of an `auto` column.
        let is_reported = returning || matches!(*shape.key(), [at] if layout.columns[at].is_auto);
        // A full insert also undoes an id that is too large for its field, and deletes the logins
        // that a new account would inherit.
        let needs_full_insert = !is_reported
            || layout.columns.iter().any(Column::outgrows_field)
            || self.shared.accounts.has(shape);
        if needs_full_insert {
            let found = Box::pin(self.insert(shape, row, None)).await?;
            self.decode(row_type, &found)?;
            return Ok(Key::within(found, shape));
        }

        self.builder.complete(shape, &layout.columns, &mut row)?;
        let given_key = self.given_values(shape, shape.key(), &row);
        let mut rows = [row];
        let mode = InsertMode { returning, only_key: true, ..InsertMode::default() };
        let statement = self.builder.insert(shape, &mut rows, mode)?;
        let done = self.write(statement, returning, &rows, None).await?;

        if !returning {
            let id = generated_id(given_key[0].as_ref(), done.id);
            return Ok(Fetched(Box::new(Key::Id(id))));
        }
        if done.rows.is_empty() {
            // A trigger has skipped the row, or stored it in another table.
            let found = Box::pin(self.diverted_row(shape, given_key)).await?;
            return Ok(Key::within(found, shape));
        }
        Ok(done.rows)
    }
}

/// A primary key as one result row, so that it is decoded like the result of `RETURNING`.
enum Key {
    /// The value of an `auto` column.
    Id(i128),
    /// A whole row, with the positions of the key's columns.
    Within { whole_row: Fetched, positions: &'static [usize] },
}

impl Key {
    /// Returns a result that shows only the primary key of a whole row.
    fn within(whole_row: Fetched, shape: &'static Shape) -> Fetched {
        Fetched(Box::new(Self::Within { whole_row, positions: shape.key() }))
    }
}

impl ResultRows for Key {
    fn len(&self) -> usize {
        1
    }

    fn cell(&self, row: usize, column: usize) -> Result<Cell<'_>, BoxError> {
        match self {
            Self::Id(id) if *id < 0 => Ok(Cell::new(Content::Signed((*id).try_into()?))),
            Self::Id(id) => Ok(Cell::new(Content::Unsigned((*id).try_into()?))),
            Self::Within { whole_row, positions } => whole_row.0.cell(row, positions[column]),
        }
    }

    fn is_null(&self, row: usize, column: usize) -> bool {
        match self {
            Self::Id(_) => false,
            Self::Within { whole_row, positions } => whole_row.0.is_null(row, positions[column]),
        }
    }

    fn names(&self, _: usize) -> Vec<String> {
        Vec::new()
    }

    fn starts_result(&self, _: usize) -> bool {
        false
    }
}
