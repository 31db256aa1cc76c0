//! Loads relations for a list of rows.

use std::fmt;
use std::marker::PhantomData;

use futures_util::future::BoxFuture;

use super::fetch::{Fetch, Gather};
use crate::db::handle::Db;
use crate::error::{Error, Result};
use crate::table::Table;
use crate::value::{Bound, Read};

/// One value for each row of a list. `None` stands for a row whose required parent is missing.
type Values<V> = BoxFuture<'static, Result<Vec<Option<V>>>>;

/// A value of type `V` that [`Db::load`] reads from other tables for each row of `T`.
#[must_use]
pub struct Related<T, V> {
    /// The position of the column whose values `read` takes.
    column: usize,
    read: Box<dyn FnOnce(Db, Vec<Bound>) -> Values<V> + Send>,
    table: PhantomData<fn() -> T>,
}

impl<T, V> fmt::Debug for Related<T, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Related").field("column", &self.column).finish_non_exhaustive()
    }
}

impl<T, V> Related<T, V> {
    fn new<F>(column: usize, read: impl FnOnce(Db, Vec<Bound>) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<Vec<Option<V>>>> + Send + 'static,
    {
        Self { column, read: Box::new(|db, keys| Box::pin(read(db, keys))), table: PhantomData }
    }
}

impl<T: Table, V: Send + 'static> Related<T, V> {
    /// Converts each value. `None` omits its row.
    pub(super) fn and_then<W>(self, convert: fn(V) -> Option<W>) -> Related<T, W>
    where
        W: 'static,
    {
        let read = self.read;
        Related::new(self.column, move |db, keys| async move {
            Ok(read(db, keys).await?.into_iter().map(|it| it.and_then(convert)).collect())
        })
    }

    fn start(self, db: &Db, rows: &[T]) -> Values<V> {
        (self.read)(db.clone(), rows.iter().map(|row| row.bind_column(self.column)).collect())
    }

    pub(super) fn rows<R: Read + 'static>(fetch: Fetch) -> Self
    where
        V: Gather<R>,
    {
        Self::new(fetch.path[0].column, |db, keys| async move { fetch.run(&db, &keys).await })
    }

    /// Loads further relations for the rows of all owners together.
    pub(super) fn nest<L: Load, W: Gather<L::Row>>(self, relations: L) -> Related<T, W>
    where
        V: IntoIterator<Item = L::Table>,
    {
        let read = self.read;
        Related::new(self.column, |db, keys| async move {
            let lists = read(db.clone(), keys).await?;
            let mut all = Vec::with_capacity(lists.len());
            let mut append = |list: V| {
                let before = all.len();
                all.extend(list);
                all.len() - before
            };
            let lengths = Vec::from_iter(lists.into_iter().map(|list| list.map(&mut append)));
            let mut loaded = relations.load(&db, all).await?.into_iter();
            let mut take = |length| {
                let mut value = W::default();
                loaded.by_ref().take(length).flatten().for_each(|row| value.add(row));
                value
            };
            Ok(lengths.into_iter().map(|length| length.map(&mut take)).collect())
        })
    }
}

/// One relation to load: a [`Parent`](super::Parent), a [`Many`](super::Many) or a [`Related`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a relation",
    note = "start with `parent(…)`, `children(…)` or `linked(…)`"
)]
pub trait IntoRelated: Send + 'static {
    /// The table of the rows for which it is loaded.
    type Table: Table;
    /// The value for each of these rows.
    type Value: Send + 'static;

    /// Converts this relation to the common type.
    fn into_related(self) -> Related<Self::Table, Self::Value>;
}

impl<T: Table, V: Send + 'static> IntoRelated for Related<T, V> {
    type Table = T;
    type Value = V;

    fn into_related(self) -> Self {
        self
    }
}

/// The relations that [`Db::load`] takes: one, or a tuple of up to 11 of the same table.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a relation, or a tuple of relations of one table",
    note = "start with `parent(…)`, `children(…)` or `linked(…)`"
)]
pub trait Load: Send + 'static {
    /// The table of the rows for which they are loaded.
    type Table: Table;
    /// A tuple of a row and the value of each relation.
    type Row: Send + 'static;

    #[doc(hidden)]
    fn load(self, db: &Db, rows: Vec<Self::Table>) -> Values<Self::Row>;
}

impl<A: IntoRelated> Load for A {
    type Table = A::Table;
    type Row = (A::Table, A::Value);

    fn load(self, db: &Db, rows: Vec<A::Table>) -> Values<Self::Row> {
        (self,).load(db, rows)
    }
}

macro_rules! tuples {
    () => {};
    ($first:ident $($rest:ident)*) => {
        tuples!(@impl $first $($rest)*);
        tuples!($($rest)*);
    };
    (@impl $($name:ident)*) => {
        impl<T: Table, $($name: IntoRelated<Table = T>),*> Load for ($($name,)*) {
            type Table = T;
            type Row = (T, $($name::Value),*);

            #[allow(non_snake_case)]
            fn load(self, db: &Db, rows: Vec<T>) -> Values<Self::Row> {
                let ($($name,)*) = self;
                $(let $name = $name.into_related().start(db, &rows);)*
                Box::pin(async move {
                    $(let mut $name = $name.await?.into_iter();)*
                    let complete = |row| {
                        $(let $name = $name.next().flatten();)*
                        Some((row, $($name?),*))
                    };
                    Ok(rows.into_iter().map(complete).collect())
                })
            }
        }
    };
}

tuples!(A B C D E F G H I J K);

impl Db {
    /// Returns each row in a tuple with the values of the relations, in the order of `rows`.
    ///
    /// It runs at most one query for each relation and 10,000 rows. As in a join, a row is omitted
    /// if its [`parent`](super::parent) is required but deleted.
    pub fn load<L: Load>(
        &self,
        rows: Vec<L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        let loaded = relations.load(self, rows);
        Box::pin(async move { Ok(loaded.await?.into_iter().flatten().collect()) })
    }

    /// Like [`load`](Self::load), for one row. A missing parent is [`Error::NotFound`].
    pub fn load_one<L: Load>(
        &self,
        row: L::Table,
        relations: L,
    ) -> BoxFuture<'static, Result<L::Row>> {
        let (loaded, table) = (self.load(vec![row], relations), L::Table::shape().name());
        Box::pin(async move { loaded.await?.pop().ok_or(Error::NotFound { table }) })
    }
}
