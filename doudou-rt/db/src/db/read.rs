//! Operations that read rows.

use super::handle::Db;
use super::operation::Operation;
use super::session::Session;
use super::shards::ambiguous;
use super::tenancy::{Tenancy, admit};
use super::unindexed::warn_if_unindexed;
use super::unintended::warn_if_long;
use crate::driver::Outcome;
use crate::error::{Error, Result};
use crate::query::IntoQuery;
use crate::sql::tree::{Rows, Select};
use crate::sql::{Builder, Statement};
use crate::table::{Keyed, Table as _};
use crate::value::{Bound, Fetched};

/// A function that builds a query. It gets the builder of the database that will run the query.
pub(super) type Build<'a> = &'a (dyn Fn(&Builder) -> Result<Statement> + Sync);

/// A query that can run on any connection.
#[derive(Clone, Copy)]
pub(super) enum Reading<'a> {
    Typed(Build<'a>),
    /// Raw SQL, and its arguments.
    Raw(&'a str, &'a [Bound]),
}

impl Reading<'_> {
    pub(super) async fn run(self, session: &mut Session<'_>) -> Result<Outcome> {
        match self {
            Self::Typed(build) => session.run(build(&session.builder)?, true).await,
            Self::Raw(sql, values) => session.run_script(sql, values.to_vec(), true).await,
        }
    }
}

/// Limits a query to its first row. A limit of 0 stays.
fn first_only(select: Select) -> Select {
    Select { limit: Some(select.limit.unwrap_or(1).min(1)), ..select }
}

/// Whether nothing decides the first row of a query: all its filters are optional and `None`, and
/// the caller hasn't sorted it.
fn has_arbitrary_first_row(select: &Select) -> bool {
    let is_sorted = select.sorts.iter().any(|sort| !sort.breaks_ties);
    if !select.rows.is_omitted() || is_sorted {
        return false;
    }
    // A query that selects only aggregates has no other row.
    let has_only_aggregates = select.groups().is_some_and(|groups| groups.is_empty());
    !has_only_aggregates
}

impl<S: Tenancy> Db<S> {
    /// Returns the row with this primary key, or [`Error::NotFound`]. A composite key is a tuple.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db) -> Result<()> {
    /// let book: Book = db.get(7).await?;
    /// # Ok(()) }
    /// ```
    pub fn get<T: Keyed>(&self, key: T::Key) -> impl Future<Output = Result<T>> {
        let db = admit!(self, T);
        async move {
            let shape = T::shape();
            let select = Select::new(Rows::by(shape, shape.key(), T::bind_key(key)));
            let rows = db.select(Operation::Get, &select).await?;
            // The shards of several tenants can each have a row with this key.
            if rows.len() > 1 && db.spans_shards(shape) {
                return Err(ambiguous(shape));
            }
            rows.first()?.ok_or(Error::NotFound { table: shape.name() })
        }
    }

    /// Returns the first row of a query, if there is one.
    ///
    /// Like [`one`](Self::one), it does not fail if several rows match. To require exactly one,
    /// [`list`](Self::list) the query with `limit(2)`.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, TITLE: Column<Book, String>) -> Result<()> {
    /// let emma: Option<Book> = db.find(TITLE.eq("Emma")).await?;
    /// # Ok(()) }
    /// ```
    pub fn find<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<Option<Q::Row>>> {
        let db = admit!(self, Q::Table);
        async move {
            let select = db.prepare_one("find", query)?;
            db.select(Operation::Find, &select).await?.first()
        }
    }

    /// Returns the first row of a query, or [`Error::NotFound`].
    pub fn one<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<Q::Row>> {
        let db = admit!(self, Q::Table);
        async move {
            let select = db.prepare_one("one", query)?;
            let rows = db.select(Operation::Find, &select).await?;
            rows.first()?.ok_or(Error::NotFound { table: Q::Table::shape().name() })
        }
    }

    /// Returns all rows of a query, in key order unless it is sorted.
    ///
    /// It logs a warning if a query without a `limit` returns more than 10,000 rows.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let cheapest = db.list(PRICE.lt(1000).sort(PRICE.asc()).limit(10)).await?;
    /// # Ok(()) }
    /// ```
    pub fn list<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<Vec<Q::Row>>> {
        let db = admit!(self, Q::Table);
        async move {
            let select = db.prepare(query);
            let found = db.select(Operation::List, &select).await?;
            warn_if_long(&select, &found);
            found.all()
        }
    }

    /// Returns the number of rows that [`list`](Self::list) would return.
    ///
    /// It respects the query's `limit` and `offset`, so for a total, count before you add them. For
    /// a grouped query, it returns the number of groups.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let total = db.count(PRICE.lt(1000)).await?;
    /// # Ok(()) }
    /// ```
    pub fn count<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<u64>> {
        let db = admit!(self, Q::Table);
        async move { db.count_rows(Operation::Count, &db.prepare(query)).await }
    }

    /// Returns whether a query has any row.
    pub fn exists<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<bool>> {
        let db = admit!(self, Q::Table);
        async move {
            let select = first_only(db.prepare(query));
            Ok(db.count_rows(Operation::Exists, &select).await? > 0)
        }
    }
}

impl Db {
    /// Prepares the read of one row. It fails if nothing decides which row.
    /// `method` names the caller in that message.
    fn prepare_one(&self, method: &str, query: impl IntoQuery) -> Result<Select> {
        let select = self.prepare(query);
        if has_arbitrary_first_row(&select) {
            let table = select.rows.shape.name();
            let message = format!(
                "every optional filter of `{method}` on `{table}` is `None`; give at least one a \
                 value, or `sort` the query if its first row is meant"
            );
            return Err(Error::invalid(message));
        }
        Ok(first_only(select))
    }

    /// Converts a query to its untyped form, and warns of a missing index.
    pub(super) fn prepare(&self, query: impl IntoQuery) -> Select {
        let select = query.into_query().finish();
        warn_if_unindexed(&self.0.shared.options, &select.rows);
        select
    }

    pub(super) async fn select(&self, operation: Operation, select: &Select) -> Result<Fetched> {
        self.read_like(Some(select), operation, &|builder| builder.select(select)).await
    }

    pub(super) async fn count_rows(&self, operation: Operation, select: &Select) -> Result<u64> {
        let found = self.read(operation, &|builder| builder.count(select)).await?;
        Ok(found.first()?.unwrap_or(0))
    }

    /// Runs a query whose cost is unknown.
    pub(super) async fn read(&self, operation: Operation, build: Build<'_>) -> Result<Fetched> {
        self.read_like(None, operation, build).await
    }

    /// Runs a query that costs as much as `select`. If it would wait for a connection, it may share
    /// a round trip with others.
    pub(super) async fn read_like(
        &self,
        select: Option<&Select>,
        operation: Operation,
        build: Build<'_>,
    ) -> Result<Fetched> {
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if let Some(route) = self.replica_route() {
            let reading = Reading::Typed(build);
            return Ok(Box::pin(self.read_anywhere(route, operation, reading)).await?.rows);
        }

        #[cfg(any(feature = "mysql", feature = "pipeline"))]
        if let Some(waiting) = self.join_lane(select, build)? {
            return Box::pin(self.read_in_lane(operation, Reading::Typed(build), waiting)).await;
        }

        let mut session = self.session(operation).await?;
        if session.depth > 0 {
            return Box::pin(session.read_in_transaction(self, select, build)).await;
        }
        Ok(Reading::Typed(build).run(&mut session).await?.rows)
    }
}
