//! Loads relations for a list of rows.

use std::fmt;
use std::marker::PhantomData;

use futures_util::future::BoxFuture;

use super::fetch::{Fetch, Gather};
use super::list::{Columns, List};
use crate::db::handle::Db;
use crate::db::tenancy::{Tenancy, admit};
use crate::error::{Error, Result};
use crate::query::IntoQuery;
use crate::sql::tree::Node;
use crate::table::Table;
use crate::value::{Bound, Read};

/// One value for each row of a list. `None` stands for a row whose required parent is missing.
type Values<V> = BoxFuture<'static, Result<Vec<Option<V>>>>;

/// A value of type `V` that [`Db::load`] reads from other tables for each row of `T`.
#[must_use]
pub struct Related<T, V> {
    /// The positions of the columns of `T` at which the relation starts.
    columns: &'static [usize],
    /// The condition that a row must meet to have a value.
    needs: Node,
    source: Source,
    read: Box<dyn FnOnce(Db, Source) -> Values<V> + Send>,
    table: PhantomData<fn() -> T>,
}

/// The place from which the related rows come.
enum Source {
    /// A statement of their own. The keys of their owners are added at the start.
    Statement(Box<Fetch>, Vec<Bound>),
    List(Columns),
}

impl<T, V> fmt::Debug for Related<T, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Related").field("columns", &self.columns).finish_non_exhaustive()
    }
}

impl<T, V> Related<T, V> {
    /// Declares the condition without which a row is omitted. It must be the last step.
    pub(super) fn needing(self, needs: Node) -> Self {
        Self { needs, ..self }
    }

    fn new<F>(
        columns: &'static [usize],
        source: Source,
        read: impl FnOnce(Db, Source) -> F + Send + 'static,
    ) -> Self
    where
        F: Future<Output = Result<Vec<Option<V>>>> + Send + 'static,
    {
        let read = Box::new(|db, source| Box::pin(read(db, source)) as Values<V>);
        Self { columns, needs: Node::Absent, source, read, table: PhantomData }
    }
}

impl<T: Table, V: Send + 'static> Related<T, V> {
    /// Converts each value. `None` omits its row.
    pub(super) fn and_then<W>(self, convert: fn(V) -> Option<W>) -> Related<T, W>
    where
        W: 'static,
    {
        let read = self.read;
        Related::new(self.columns, self.source, move |db, source| async move {
            Ok(read(db, source).await?.into_iter().map(|it| it.and_then(convert)).collect())
        })
    }

    fn start(mut self, db: &Db, rows: &[T]) -> Values<V> {
        if let Source::Statement(_, keys) = &mut self.source {
            keys.reserve(rows.len() * self.columns.len());
            for row in rows {
                keys.extend(self.columns.iter().map(|at| row.bind_column(*at)));
            }
        }
        (self.read)(db.clone(), self.source)
    }

    /// Lets the statement of a list read this relation, if it can.
    fn folded(mut self, list: &mut List) -> Self {
        list.require(std::mem::replace(&mut self.needs, Node::Absent));
        if let Source::Statement(fetch, _) = &self.source
            && let Some(columns) = list.add(fetch)
        {
            self.source = Source::List(columns);
        }
        self
    }

    pub(super) fn rows<R: Read + 'static>(fetch: Fetch) -> Self
    where
        V: Gather<R>,
    {
        let columns = fetch.path[0].columns;
        Self::new(
            columns,
            Source::Statement(Box::new(fetch), Vec::new()),
            |db, source| async move {
                match source {
                    Source::Statement(fetch, keys) => fetch.run(&db, &keys).await,
                    Source::List(columns) => columns.read(),
                }
            },
        )
    }

    /// Loads further relations for the rows of all owners together.
    pub(super) fn nest<L: Load, W: Gather<L::Row>>(self, relations: L) -> Related<T, W>
    where
        V: IntoIterator<Item = L::Table>,
    {
        let read = self.read;
        Related::new(self.columns, self.source, |db, source| async move {
            let lists = read(db.clone(), source).await?;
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

    #[doc(hidden)]
    fn fold_into(self, _: &mut List) -> impl Load<Table = Self::Table, Row = Self::Row> + use<Self>
    where
        Self: Sized,
    {
        self
    }
}

impl<A: IntoRelated> Load for A {
    type Table = A::Table;
    type Row = (A::Table, A::Value);

    fn load(self, db: &Db, rows: Vec<A::Table>) -> Values<Self::Row> {
        (self,).load(db, rows)
    }

    fn fold_into(self, list: &mut List) -> impl Load<Table = A::Table, Row = Self::Row> + use<A> {
        self.into_related().folded(list)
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

            #[allow(non_snake_case)]
            fn fold_into(
                self,
                list: &mut List,
            ) -> impl Load<Table = T, Row = Self::Row> + use<T, $($name),*> {
                let ($($name,)*) = self;
                ($($name.into_related().folded(list),)*)
            }
        }
    };
}

tuples!(A B C D E F G H I J K);

impl<S: Tenancy> Db<S> {
    /// Returns the rows of a query, each in a tuple with the values of the relations.
    ///
    /// It takes fewer statements than [`list`](Self::list) followed by [`load`](Self::load): the
    /// query itself reads parents that have no filter, and the `count` or `exists` of children whose
    /// foreign key starts an index. A row whose required parent is deleted is omitted before the
    /// offset and the limit apply.
    pub fn list_with<L: Load>(
        &self,
        query: impl IntoQuery<Table = L::Table, Row = L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        let db = admit!(self, L::Table);
        let (db, mut list) = (db.clone(), List::new(db.prepare(query)));
        let relations = relations.fold_into(&mut list);
        Box::pin(async move {
            let rows = list.run(&db).await?.all()?;
            db.load_rows(rows, relations).await
        })
    }

    /// Returns each row in a tuple with the values of the relations, in the order of `rows`.
    ///
    /// It runs one query for each relation and 10,000 rows, or 500 with a limit or a key of several
    /// columns. As in a join, a row is omitted if
    /// its [`parent`](super::parent) is required but deleted.
    pub fn load<L: Load>(
        &self,
        rows: Vec<L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        let db = admit!(self, L::Table);
        db.load_rows(rows, relations)
    }

    /// Like [`load`](Self::load), for one row. A missing parent is [`Error::NotFound`].
    pub fn load_one<L: Load>(
        &self,
        row: L::Table,
        relations: L,
    ) -> BoxFuture<'static, Result<L::Row>> {
        let db = admit!(self, L::Table);
        let (loaded, table) = (db.load_rows(vec![row], relations), L::Table::shape().name());
        Box::pin(async move { loaded.await?.pop().ok_or(Error::NotFound { table }) })
    }
}

impl Db {
    pub(super) fn load_rows<L: Load>(
        &self,
        rows: Vec<L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        let loaded = relations.load(self, rows);
        Box::pin(async move { Ok(loaded.await?.into_iter().flatten().collect()) })
    }
}
