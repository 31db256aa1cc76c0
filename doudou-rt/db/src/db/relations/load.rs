//! Loads relations for a list of rows.

use std::fmt;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::Poll;

use futures_util::future::{BoxFuture, maybe_done};

use super::fetch::{Fetch, Gather};
use super::list::{Columns, List};
use crate::db::handle::Db;
use crate::db::tenancy::{Tenancy, admit};
use crate::error::{Error, Result};
use crate::query::{IntoQuery, Selection};
use crate::sql::Omission;
use crate::table::Table;
use crate::value::{Bound, Read};

/// One value for each row of a list. `None` stands for a row whose required parent is missing.
type Values<V> = BoxFuture<'static, Result<Vec<Option<V>>>>;

/// Returns the value of a list's row in a column.
type KeyOf<'a> = &'a dyn Fn(usize, usize) -> Result<Bound>;

/// A value of type `V` that [`Db::load`] reads from other tables for each row of `T`.
///
/// A relation's `select`, `count`, `exists` and `with` return it. Use it as the return type of a
/// function that builds a relation for several queries.
#[must_use]
pub struct Related<T, V> {
    /// The positions of the columns of `T` at which the relation starts.
    columns: &'static [usize],
    /// The required parents that may be deleted, until a filter has provided for them.
    omissions: Vec<Omission>,
    source: RelatedRows,
    read: Box<dyn FnOnce(Db, RelatedRows) -> Values<V> + Send>,
    table: PhantomData<fn() -> T>,
}

/// The place from which the related rows come.
enum RelatedRows {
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
    /// Declares the required parents that may be deleted. It must be the last step.
    pub(super) fn omitting(self, omissions: Vec<Omission>) -> Self {
        Self { omissions, ..self }
    }

    fn new<F>(
        columns: &'static [usize],
        source: RelatedRows,
        read: impl FnOnce(Db, RelatedRows) -> F + Send + 'static,
    ) -> Self
    where
        F: Future<Output = Result<Vec<Option<V>>>> + Send + 'static,
    {
        let read = Box::new(|db, source| Box::pin(read(db, source)) as Values<V>);
        Self { columns, omissions: Vec::new(), source, read, table: PhantomData }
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
            Ok(read(db, source).await?.into_iter().map(|loaded| loaded.and_then(convert)).collect())
        })
    }

    /// Collects the keys of a list with this number of `rows`, and returns the future that reads
    /// their values.
    fn start(mut self, db: &Db, rows: usize, key_of: KeyOf<'_>) -> Values<V> {
        if let Some(error) = self.omissions.first().map(Omission::error) {
            return Box::pin(async { Err(error) });
        }
        if let RelatedRows::Statement(fetch, keys) = &mut self.source {
            fetch.keep_tenants_apart(db);
            let columns = fetch.path[0].columns;
            keys.reserve(rows * columns.len());
            for row in 0..rows {
                for &column in columns {
                    match key_of(row, column) {
                        Ok(key) => keys.push(key),
                        Err(error) => return Box::pin(async { Err(error) }),
                    }
                }
            }
        }
        (self.read)(db.clone(), self.source)
    }

    /// Lets the statement of a list read this relation, if it can.
    fn folded(mut self, list: &mut List) -> Self {
        list.add_omissions(std::mem::take(&mut self.omissions));
        if let RelatedRows::Statement(fetch, _) = &self.source
            && let Some(columns) = list.add(fetch)
        {
            self.source = RelatedRows::List(columns);
        } else {
            list.add_keys(self.columns);
        }
        self
    }

    pub(super) fn rows<R: Read + 'static>(fetch: Fetch) -> Self
    where
        V: Gather<R>,
    {
        let columns = fetch.path[0].columns;
        let source = RelatedRows::Statement(Box::new(fetch), Vec::new());
        Self::new(columns, source, |db, source| async move {
            match source {
                RelatedRows::Statement(fetch, keys) => fetch.run(&db, &keys).await,
                RelatedRows::List(columns) => columns.read(),
            }
        })
    }

    /// Loads further relations for the rows of all owners together.
    pub(super) fn nest<L: Load, W: Gather<L::Row>>(self, relations: L) -> Related<T, W>
    where
        V: IntoIterator<Item = L::Table>,
    {
        let read = self.read;
        Related::new(self.columns, self.source, |db, source| async move {
            let lists = read(db.clone(), source).await?;

            // The owners' lists are joined into one, and split again by their lengths afterwards.
            let mut all = Vec::with_capacity(lists.len());
            let mut append = |list: V| {
                let before = all.len();
                all.extend(list);
                all.len() - before
            };
            let lengths: Vec<_> = lists.into_iter().map(|list| list.map(&mut append)).collect();

            let mut loaded = load_whole(&db, all, relations).await?.into_iter();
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
    type Row: Loaded<Self::Table>;

    #[doc(hidden)]
    fn load(self, db: &Db, rows: usize, key_of: KeyOf<'_>) -> Values<Tail<Self>>;

    #[doc(hidden)]
    fn fold_into(self, _: &mut List) -> impl Load<Table = Self::Table, Row = Self::Row> + use<Self>
    where
        Self: Sized;
}

/// A tuple of a row of `T` and the values of its relations.
pub trait Loaded<T>: Send + 'static {
    /// The values alone.
    type Tail: Send + 'static;
    /// The same tuple with `Head` in place of the row.
    type With<Head>;

    fn of_row(row: T, tail: Self::Tail) -> Self;

    fn with<Head>(head: Head, tail: Self::Tail) -> Self::With<Head>;
}

type Tail<L> = <<L as Load>::Row as Loaded<<L as Load>::Table>>::Tail;
/// Tuples of the selected values and the value of each relation.
pub(crate) type Selected<Head, L> =
    Vec<<<L as Load>::Row as Loaded<<L as Load>::Table>>::With<Head>>;

/// Loads the relations of whole rows, and pairs each row with its values.
fn load_whole<L: Load>(db: &Db, rows: Vec<L::Table>, relations: L) -> Values<L::Row> {
    let tails = relations.load(db, rows.len(), &|row, column| Ok(rows[row].bind_column(column)));
    Box::pin(async move {
        let pairs = tails.await?.into_iter().zip(rows);
        Ok(pairs.map(|(tail, row)| Some(L::Row::of_row(row, tail?))).collect())
    })
}

/// Runs the statements of one level at the same time, if each can have a connection to a server.
/// Otherwise it does nothing, and the caller awaits them one after another.
async fn overlap(db: &Db, relations: &mut [&mut (dyn Future<Output = ()> + Send + Unpin)]) {
    if !db.is_open_pool() || !db.0.shared.pool.can_overlap() {
        return;
    }
    poll_fn(|context| {
        let mut all_are_ready = true;
        for relation in &mut *relations {
            all_are_ready &= Pin::new(relation).poll(context).is_ready();
        }
        if all_are_ready { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

impl<A: IntoRelated> Load for A {
    type Table = A::Table;
    type Row = (A::Table, A::Value);

    fn load(self, db: &Db, rows: usize, key_of: KeyOf<'_>) -> Values<(A::Value,)> {
        (self,).load(db, rows, key_of)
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
        #[allow(non_snake_case)]
        impl<T: Table, $($name: Send + 'static),*> Loaded<T> for (T, $($name),*) {
            type Tail = ($($name,)*);
            type With<Head> = (Head, $($name),*);

            fn of_row(row: T, tail: Self::Tail) -> Self {
                Self::with(row, tail)
            }

            fn with<Head>(head: Head, ($($name,)*): Self::Tail) -> Self::With<Head> {
                (head, $($name),*)
            }
        }

        impl<T: Table, $($name: IntoRelated<Table = T>),*> Load for ($($name,)*) {
            type Table = T;
            type Row = (T, $($name::Value),*);

            #[allow(non_snake_case)]
            fn load(self, db: &Db, rows: usize, key_of: KeyOf<'_>) -> Values<($($name::Value,)*)> {
                let ($($name,)*) = self;
                $(let mut $name = maybe_done($name.into_related().start(db, rows, key_of));)*
                let db = db.clone();
                Box::pin(async move {
                    overlap(&db, &mut [$(&mut $name),*]).await;
                    $(
                        (&mut $name).await;
                        let values = Pin::new(&mut $name).take_output().expect("it is done");
                        let mut $name = values?.into_iter();
                    )*
                    // Every iterator must advance before a missing value omits the row.
                    let complete = |_| {
                        $(let $name = $name.next().flatten();)*
                        Some(($($name?,)*))
                    };
                    Ok((0..rows).map(complete).collect())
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
    /// foreign key starts an index.
    ///
    /// A parent that selects a function such as `upper()` needs its own statement. So does every
    /// relation if the query has `for_update`, if the table has no primary key, or if
    /// [`select_with`](Self::select_with) selects a computed value.
    ///
    /// For a page with a total, call `db.count(filter)`, and then
    /// `db.list_with(filter.sort(…).offset(…).limit(…), relations)`.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>, Author: Table>(
    /// #     db: Db, AUTHOR_ID: Column<Book, u64, Author>,
    /// # ) -> Result<()> {
    /// let rows: Vec<(Book, Author)> = db.list_with(Filter::all(), parent(AUTHOR_ID)).await?;
    /// # Ok(()) }
    /// ```
    pub fn list_with<L: Load>(
        &self,
        query: impl IntoQuery<Table = L::Table, Row = L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        let db = admit!(self, L::Table);
        let mut list = List::on(db, db.prepare(query));
        let db = db.clone();
        let relations = relations.fold_into(&mut list);
        Box::pin(async move {
            let rows = list.run(&db).await?.all()?;
            db.load_rows(rows, relations).await
        })
    }

    /// Like [`list_with`](Self::list_with), but reads only `selection` of each row. Its values come
    /// first in each tuple, in place of the row.
    ///
    /// An aggregate or `distinct` is [`Error::Unsupported`], because a group has no relations.
    pub fn select_with<C: Selection<L::Table, Row: Read + Send + 'static>, L: Load>(
        &self,
        query: impl IntoQuery<Table = L::Table, Row = L::Table>,
        selection: C,
        relations: L,
    ) -> BoxFuture<'static, Result<Selected<C::Row, L>>> {
        let db = admit!(self, L::Table).clone();
        let select = db.prepare(query.into_query().select(selection));
        let has_groups = select.groups().is_some();
        let mut list = List::on(&db, select);
        let relations = relations.fold_into(&mut list);
        Box::pin(async move {
            if has_groups {
                let message = "a group has no relations; remove the aggregate or `distinct`";
                return Err(Error::Unsupported(message.into()));
            }
            let rows = list.run(&db).await?;
            let tails = relations.load(&db, rows.len(), &|row, column| list.key(rows, row, column));
            let pairs = tails.await?.into_iter().zip(rows.all()?);
            Ok(pairs.filter_map(|(tail, head)| Some(L::Row::with(head, tail?))).collect())
        })
    }

    /// Returns each row in a tuple with the values of the relations, in the order of `rows`.
    ///
    /// It runs one query for each relation and 10,000 rows, or 500 with a limit or a key of several
    /// columns. A [`parent`](super::parent) that may be soft-deleted needs `or_none()` or
    /// `with_deleted()`.
    ///
    /// It runs one more query if a text foreign key is spelled differently from its parent's key,
    /// such as `DE` for `de` under a case-insensitive collation.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>, Author: Table>(
    /// #     db: Db, AUTHOR_ID: Column<Book, u64, Author>,
    /// # ) -> Result<()> {
    /// let page = db.page(Filter::<Book>::all(), 1, 20).await?;
    /// let rows: Vec<(Book, Author)> = db.load(page.items, parent(AUTHOR_ID)).await?;
    /// # Ok(()) }
    /// ```
    #[doc(alias("eager loading", "preload", "include"))]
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
        let loaded = db.load_rows(vec![row], relations);
        let table = L::Table::shape().name();
        Box::pin(async move { loaded.await?.pop().ok_or(Error::NotFound { table }) })
    }
}

impl Db {
    pub(super) fn load_rows<L: Load>(
        &self,
        rows: Vec<L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        let loaded = load_whole(self, rows, relations);
        Box::pin(async move { Ok(loaded.await?.into_iter().flatten().collect()) })
    }
}
