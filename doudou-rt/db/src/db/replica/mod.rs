//! The handle that reads from replicas.
//!
//! The response to a request that has written has a new bookmark, which is a random number. An
//! instance that first meets a bookmark reads the primary's log position (its GTID set or LSN), and
//! then serves that bookmark only from replicas that have reached the position.
//!
//! Each instance compares every replica with the primary twice a second, and whenever a read has a
//! new bookmark. Concurrent reads share a comparison. A read that takes more than 250 ms is looked
//! up in the replica's process list, to tell whether the replica is working on it.

#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(super) mod routing;

use futures_util::Stream;
use futures_util::future::BoxFuture;

use super::handle::Db;
use super::page::{Page, Slice};
use super::relations::{Load, Selected};
use super::tenancy::{AllTenants, NoTenant, Tenancy, Tenant, admit};
use crate::error::Result;
use crate::query::{IntoQuery, Selection};
use crate::table::Keyed;
use crate::value::{Arguments, Bound, Read};

/// The handle that [`Db::replica`] returns. It has the read methods of [`Db`], and none that write.
///
/// ```compile_fail,E0599
/// # async fn f<Book: doudou_db::Keyed<Key = u64>>(db: doudou_db::Db) {
/// db.replica().delete::<Book>(7).await;
/// # }
/// ```
///
#[doc = include_str!("replica.md")]
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Replica<S: Tenancy = NoTenant>(Db<S>);

impl<S: Tenancy> Db<S> {
    /// Returns a handle that reads from the servers in `DB_REPLICAS`, with this handle's tenant and
    /// settings.
    ///
    /// A caller sees its own commits: in the same request, in its jobs, and in its later requests
    /// through a generated client or a browser. The commits of others may be missing for up to
    /// `DB_REPLICA_MAX_LAG`, by default 10 seconds. If no replica is recent enough, or none is
    /// configured, the read runs on the primary. In a transaction, it is a part of that.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>) -> Result<()> {
    /// let cheap = db.replica().list(PRICE.lt(1000)).await?;
    /// # Ok(()) }
    /// ```
    #[must_use]
    #[doc(alias("read replica", "read/write splitting", "read-your-writes", "standby"))]
    pub fn replica(&self) -> Replica<S> {
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if let Some(db) = S::plain(self).preferring_replicas() {
            return Replica(S::typed(db));
        }
        Replica(self.clone())
    }
}

// Each method repeats `admit!`, so that the error for a missing tenant names the user's call.
impl<S: Tenancy> Replica<S> {
    /// Limits the reads to one tenant; see [`Db::tenant`].
    #[must_use]
    pub fn tenant(&self, id: impl Into<Bound>) -> Replica<Tenant> {
        self.0.tenant(id).replica()
    }

    /// Reads the rows of all tenants; see [`Db::all_tenants`].
    #[must_use]
    pub fn all_tenants(&self) -> Replica<AllTenants> {
        self.0.all_tenants().replica()
    }

    /// Returns the row with this key; see [`Db::get`].
    pub fn get<T: Keyed>(&self, key: T::Key) -> impl Future<Output = Result<T>> {
        admit!(&self.0, T);
        self.0.get(key)
    }

    /// Returns the first row of a query, if there is one; see [`Db::find`].
    pub fn find<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<Option<Q::Row>>> {
        admit!(&self.0, Q::Table);
        self.0.find(query)
    }

    /// Returns the first row of a query; see [`Db::one`].
    pub fn one<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<Q::Row>> {
        admit!(&self.0, Q::Table);
        self.0.one(query)
    }

    /// Returns all rows of a query; see [`Db::list`].
    pub fn list<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<Vec<Q::Row>>> {
        admit!(&self.0, Q::Table);
        self.0.list(query)
    }

    /// Returns the number of rows of a query; see [`Db::count`].
    pub fn count<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<u64>> {
        admit!(&self.0, Q::Table);
        self.0.count(query)
    }

    /// Returns whether a query has any row; see [`Db::exists`].
    pub fn exists<Q: IntoQuery>(&self, query: Q) -> impl Future<Output = Result<bool>> {
        admit!(&self.0, Q::Table);
        self.0.exists(query)
    }

    /// Returns the page `number`, counted from 1; see [`Db::page`].
    pub fn page<Q: IntoQuery>(
        &self,
        query: Q,
        number: u32,
        size: u32,
    ) -> impl Future<Output = Result<Page<Q::Row>>> {
        admit!(&self.0, Q::Table);
        self.0.page(query, number, size)
    }

    /// Returns up to `size` rows after a cursor; see [`Db::page_after`].
    pub fn page_after<T: Keyed>(
        &self,
        query: impl IntoQuery<Table = T, Row = T>,
        cursor: Option<&str>,
        size: u32,
    ) -> impl Future<Output = Result<Slice<T>>> {
        admit!(&self.0, T);
        self.0.page_after(query, cursor, size)
    }

    /// Streams the rows of a query; see [`Db::stream`].
    pub fn stream<T: Keyed, Q: IntoQuery<Table = T, Row = T>>(
        &self,
        query: Q,
    ) -> impl Stream<Item = Result<T>> + Send + Unpin + use<S, T, Q> {
        admit!(&self.0, T);
        self.0.stream(query)
    }

    /// Returns the rows of a query with their relations; see [`Db::list_with`].
    pub fn list_with<L: Load>(
        &self,
        query: impl IntoQuery<Table = L::Table, Row = L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        admit!(&self.0, L::Table);
        self.0.list_with(query, relations)
    }

    /// Returns some columns of each row with its relations; see [`Db::select_with`].
    pub fn select_with<C: Selection<L::Table, Row: Read + Send + 'static>, L: Load>(
        &self,
        query: impl IntoQuery<Table = L::Table, Row = L::Table>,
        selection: C,
        relations: L,
    ) -> BoxFuture<'static, Result<Selected<C::Row, L>>> {
        admit!(&self.0, L::Table);
        self.0.select_with(query, selection, relations)
    }

    /// Loads the relations of rows; see [`Db::load`].
    ///
    /// The rows may come from the primary, so it needs a replica that has all commits so far.
    /// [`list_with`](Self::list_with) can also use one that lags.
    pub fn load<L: Load>(
        &self,
        rows: Vec<L::Table>,
        relations: L,
    ) -> BoxFuture<'static, Result<Vec<L::Row>>> {
        admit!(&self.0, L::Table);
        self.up_to_date().load(rows, relations)
    }

    /// Like [`load`](Self::load), for one row; see [`Db::load_one`].
    pub fn load_one<L: Load>(
        &self,
        row: L::Table,
        relations: L,
    ) -> BoxFuture<'static, Result<L::Row>> {
        admit!(&self.0, L::Table);
        self.up_to_date().load_one(row, relations)
    }

    fn up_to_date(&self) -> &Db<S> {
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        S::plain(&self.0).follow_primary();
        &self.0
    }

    /// Runs a raw SQL query; see [`Db::query`].
    ///
    /// Any other statement is `Error::Unsupported`, and so is a query that writes or takes locks. The
    /// query must not call a function that writes: only a replica would refuse that.
    pub async fn query<R: Read>(&self, sql: &str, arguments: impl Arguments) -> Result<Vec<R>> {
        let db = S::plain(&self.0);
        db.0.shared.pool.source.builder().require_query(sql)?;
        db.query(sql, arguments).await
    }
}
