//! Queries: a filter with an order, a limit and the columns to return.

use std::marker::PhantomData;

use sea_query::BinOper;

use super::Marker;
use super::column::{Aggregate, Column};
use super::computed::{Computed, ComputedAggregate};
use super::expr::Expr;
use super::filter::Filter;
use super::having::Having;
use super::inference::Settled;
use super::operand::Operand;
use super::order::Orders;
use crate::backend::Backend;
use crate::error::Result;
use crate::sql::tree::{Node, Projection, Right, Select};
use crate::sql::{Reach, Sql, View};
use crate::table::Table;
use crate::value::{Field, Read};

/// A query on the table `T` whose result rows have the type `R`.
///
/// It is a plain value that holds no connection. No method removes a clause, so clone it to run it
/// twice or in several variants.
///
/// ```
/// # use doudou_db::*;
/// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
/// let prices = PRICE.gt(0).select((PRICE, count())).having(count().gt(1));
/// let most_common: Vec<(u32, u64)> = db.list(prices.sort(count().desc()).limit(3)).await?;
/// # Ok(()) }
/// ```
///
/// # Sorting
///
/// The default order is by primary key. A model can't declare another order. To sort randomly, pass
/// `sql::<i64, _>("random()", ()).asc()` to `sort`, with `rand()` on MySQL.
///
/// To read the top rows of each parent row, use a relation with `sort` and `limit`. The top rows of
/// other groups need a window function or `DISTINCT ON`, in raw SQL.
///
/// # Joins and subqueries
///
/// A join returns a tuple of structs, and needs no aliases, even for the same table twice.
///
/// | To | Use |
/// |---|---|
/// | read only some columns of each table | `db.select_with(query, (article::ID, article::TITLE), parent(article::AUTHOR_ID).select(author::NAME))` |
/// | order by an aggregate of the children, such as their count | `aggregate.desc().of_children(column)`; for many-to-many, `of_parent(to).of_children(from)` |
/// | compare with the first result of a subquery | `item::PRICE.gt(item::all().select(item::PRICE.avg()))` |
/// | select a subquery, or update a column from another table | a SQL expression, passed to `select` or `set_from` |
///
/// # Limits
///
/// - These need raw SQL: a right, cross or full outer join, a join on another condition than a
///   declared foreign key, a subquery in `FROM` or in a join, and grouping by another table's
///   column.
/// - A query can have up to six joins. A sort key can follow up to three foreign keys.
/// - A sort by `of_parent` or `of_children` can't filter the related rows, and can't use an index.
///   `page_after` and `stream` reject this kind of sort; use offset pagination.
/// - A subquery can't refer to the columns of the outer query. For a correlated subquery, use `has`
///   or `any`. A subquery also can't lock rows.
/// - The `min` or `max` of an enum column can't be used in a comparison.
///
/// # Unsupported features
///
/// The ORM lacks the following features. Each entry says what to use instead.
///
/// - **Index hints and `EXPLAIN` on typed queries.** `query.to_sql(db.backend())?` returns the
///   statement's `text`, with placeholders, and its `arguments`. Run your version as raw SQL.
///   **The text lacks the table prefix and the tenant's condition**, so add those yourself.
/// - **A struct, a map or a column name in a string as a filter.** Build conditions from the
///   columns. For a name, `match` the string.
/// - **Global scopes other than soft delete and the tenant.** Write a function that returns a
///   condition.
/// - **A join across two `Db`s.** Query each, and combine the rows in Rust.
/// - **An insert or update from a map or JSON.** Deserialize into a struct of `Option`s, and pass
///   each to `set_some`.
/// - **Nested writes.** Insert the parent and then its children in one transaction.
/// - **Methods for `FOR SHARE`, `NOWAIT` and PostgreSQL's `LOCK TABLE`.** Run raw SQL inside a
///   transaction.
#[must_use]
pub struct Query<T, R = T>(pub(super) Select, Marker<(T, R)>);
wrapper!(Query<T, R>);

/// A value that read operations accept as a query: a [`Filter`] or a [`Query`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a query",
    note = "start with a table's `all()` or with a comparison such as `user::NAME.eq(…)`"
)]
pub trait IntoQuery {
    /// The table that the query reads.
    type Table: Table;
    /// The type of the result rows.
    type Row: Read;

    /// Converts this value to a query.
    fn into_query(self) -> Query<Self::Table, Self::Row>;
}

impl<T: Table, R: Read> IntoQuery for Query<T, R> {
    type Table = T;
    type Row = R;

    fn into_query(self) -> Self {
        self
    }
}

impl<T: Table, P> IntoQuery for Filter<T, P>
where
    (): Settled<P>,
{
    type Table = T;
    type Row = T;

    fn into_query(self) -> Query<T> {
        Query(Select::new(self.0), PhantomData)
    }
}

impl<T, R> Query<T, R> {
    /// Appends sort keys. The primary key breaks ties, in the direction of the last one.
    pub fn sort(mut self, orders: impl Orders<T>) -> Self {
        orders.append_to(&mut self.0);
        self
    }

    /// Returns equal rows once. The query must [`select`](Self::select) columns, and can be sorted
    /// by those or by aggregates.
    pub fn distinct(mut self) -> Self {
        // A query with a condition on its groups is grouped, even if that condition is empty.
        self.0.having.get_or_insert_with(|| Box::new(Node::Absent));
        self
    }

    /// Groups the rows by the columns of [`select`](Self::select), and keeps the groups that meet a
    /// condition such as `count().ge(2)`.
    pub fn having(mut self, condition: Having<T>) -> Self {
        let earlier = self.0.having.map_or(Node::Absent, |node| *node);
        self.0.having = Some(Box::new(earlier.combine(BinOper::And, condition.0)));
        self
    }

    /// Returns at most this many rows. `limit(0)` returns none.
    pub fn limit(mut self, rows: u32) -> Self {
        self.0.limit = Some(rows.into());
        self
    }

    /// Skips this many rows.
    pub fn offset(mut self, rows: u64) -> Self {
        self.0.offset = rows;
        self
    }

    /// Locks the rows against other writers until the transaction ends.
    ///
    /// Later reads see all that was committed before the lock was granted; see
    /// [the rules for MySQL](crate::Transaction#mysql-and-mariadb). Outside a transaction, the query
    /// fails with `Error::Unsupported`.
    ///
    /// The query's own subqueries may see older rows, on any server. So lock a parent in one query,
    /// and check its children in another.
    pub fn for_update(mut self) -> Self {
        self.0.for_update = true;
        self
    }

    /// Reads the current version of the rows in a transaction, and leaves its snapshot alone.
    #[doc(hidden)]
    pub fn latest(self) -> Self {
        Self(self.0.locked(), PhantomData)
    }

    /// Like [`for_update`](Self::for_update), but omits the rows that another transaction has
    /// locked instead of waiting for them. Workers take different rows of a queue with it.
    ///
    /// On MariaDB, it needs version 10.6 or later. On SQLite it has no effect, because only one
    /// transaction runs at a time.
    pub fn skip_locked(mut self) -> Self {
        self.0.skips_locked = true;
        self.for_update()
    }

    /// Returns the statement that `Db::list` runs, without a table prefix or the tenant's
    /// condition.
    ///
    /// A full-text search is written for MySQL, and does not work with MariaDB's `ngram` index. On
    /// both, `Db::list` also converts the dates and floats of the result, which this text doesn't.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let sql = PRICE.lt(1000).limit(10).to_sql(db.backend())?;
    /// println!("{} {:?}", sql.text, sql.arguments);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// As `Db::list`, if a value or the query is invalid.
    pub fn to_sql(&self, backend: Backend) -> Result<Sql> {
        // The view of all tenants adds no condition for a tenant.
        let view = View { reach: Reach::All, ..View::default() };
        let mut builder = backend.builder()?;
        builder.assume(Some(&view.into()), &std::sync::Arc::default());

        let select = self.clone().finish();
        Ok(builder.select(&select)?.into_sql())
    }

    /// Changes the columns of the result.
    pub(super) fn reshape<New>(
        self,
        change: impl FnOnce(Projection) -> Projection,
    ) -> Query<T, New> {
        Query(Select { projection: change(self.0.projection), ..self.0 }, PhantomData)
    }

    /// Returns the untyped query, with the extra sort keys that break ties.
    pub(crate) fn finish(mut self) -> Select {
        self.0.sorts = self.0.total_order();
        self.0
    }
}

impl<T: Table> Query<T> {
    /// Returns only the given values. With an aggregate among them, the others form the groups.
    ///
    /// For more than 12 values, nest tuples. The values decide the type of the result, so they
    /// cannot be chosen at run time. A whole row cannot be selected with a computed value: list its
    /// columns, or read raw SQL as `(User, i64)`.
    pub fn select<S: Selection<T>>(mut self, selection: S) -> Query<T, S::Row> {
        selection.add_to(&mut self.0);
        Query(self.0, PhantomData)
    }
}

impl<T: Table, P> Filter<T, P>
where
    (): Settled<P>,
{
    /// Creates a query that sorts the matching rows. See [`Query::sort`].
    pub fn sort(self, orders: impl Orders<T>) -> Query<T> {
        self.into_query().sort(orders)
    }

    /// Creates a query that returns at most this many rows. See [`Query::limit`].
    pub fn limit(self, rows: u32) -> Query<T> {
        self.into_query().limit(rows)
    }

    /// Creates a query that skips this many rows. See [`Query::offset`].
    pub fn offset(self, rows: u64) -> Query<T> {
        self.into_query().offset(rows)
    }

    /// Creates a query that locks the matching rows. See [`Query::for_update`].
    pub fn for_update(self) -> Query<T> {
        self.into_query().for_update()
    }

    /// Creates a query that locks the matching rows that are free. See [`Query::skip_locked`].
    pub fn skip_locked(self) -> Query<T> {
        self.into_query().skip_locked()
    }

    /// Creates a query that pairs each row with the row that `column` refers to. See
    /// [`Query::join`].
    pub fn join<V: Field, R: Table>(self, column: Column<T, V, R>) -> Query<T, (T, V::Map<R>)> {
        self.into_query().join(column)
    }

    /// Creates a query that returns only the given values. See [`Query::select`].
    pub fn select<S: Selection<T>>(self, selection: S) -> Query<T, S::Row> {
        self.into_query().select(selection)
    }

    /// Returns the statement that `Db::list` runs for this filter. See [`Query::to_sql`].
    pub fn to_sql(&self, backend: Backend) -> Result<Sql> {
        self.clone().into_query().to_sql(backend)
    }
}

/// A query stands for its first value, or for `NULL` if it has no row.
#[diagnostic::do_not_recommend]
impl<T, V, S, W: Field<Plain: Comparable<V>>> Operand<T, V> for Query<S, W> {
    fn into_right(self) -> Right {
        Right::Query(Box::new(self.finish()))
    }
}

/// The result of a subquery that a column of type `V` can be compared with: a `V`, or an average if
/// `V` is a number.
///
/// The public [`Comparable`](super::Comparable), which `in_query` takes, is another trait.
pub trait Comparable<V> {}

impl<V> Comparable<V> for V {}

/// Lets a column of each of these types be compared with an average, which is an `f64`.
macro_rules! averages {
    ($($number:ty),*) => {$(impl Comparable<$number> for f64 {})*};
}

averages!(i8, i16, i32, i64, u8, u16, u32, u64, f32, rust_decimal::Decimal);

/// A column, function, computed value or aggregate of the table `T`, or a tuple of up to 12 of them.
#[diagnostic::on_unimplemented(message = "`{Self}` cannot be selected from `{T}`")]
pub trait Selection<T> {
    /// The type of the result rows.
    type Row;
    /// Appends the values to the result columns of a query.
    #[doc(hidden)]
    fn add_to(self, select: &mut Select);
}

impl<T, V> Selection<T> for Expr<T, V> {
    type Row = V;

    fn add_to(self, select: &mut Select) {
        select.show(self.term);
    }
}

impl<T, V, R> Selection<T> for Column<T, V, R> {
    type Row = V;

    fn add_to(self, select: &mut Select) {
        self.0.add_to(select);
    }
}

impl<T, V> Selection<T> for Aggregate<T, V> {
    type Row = V;

    fn add_to(self, select: &mut Select) {
        self.0.add_to(select);
    }
}

impl<T, V> Selection<T> for Computed<T, V> {
    type Row = V;

    fn add_to(self, select: &mut Select) {
        let Expr { term, origin: formula, .. } = self.0;
        let adopted = select.adopt(term, formula);
        select.show(adopted);
    }
}

impl<T, V> Selection<T> for ComputedAggregate<T, V> {
    type Row = V;

    fn add_to(self, select: &mut Select) {
        let (term, formula) = self.0;
        let adopted = select.adopt(term, formula);
        select.show(adopted);
    }
}

/// Implements [`Selection`] for a tuple of this many values, and for each shorter one.
macro_rules! tuples {
    () => {};
    ($first:ident $($rest:ident)*) => {
        impl<T, $first: Selection<T>, $($rest: Selection<T>),*> Selection<T> for ($first, $($rest),*) {
            type Row = ($first::Row, $($rest::Row),*);

            #[allow(non_snake_case)]
            fn add_to(self, select: &mut Select) {
                let ($first, $($rest),*) = self;
                $first.add_to(select);
                $($rest.add_to(select);)*
            }
        }

        tuples!($($rest)*);
    };
}

tuples!(A B C D E F G H I J K L);
