//! The `Db` handle, and how it gets a connection.

use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use super::lease::{Lease, Slot};
use super::session::Session;
use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::metrics::METRICS;
use crate::options::{Options, Target};
use crate::sql::{Backend, Dialect, Statement};
use crate::value::Row;

tokio::task_local! {
    /// Identities of the handles on which the running transactions were begun. Using one inside the
    /// transaction's closure fails with `Error::Outside`.
    pub(super) static OUTSIDE: Vec<usize>;
}

/// A database: a pool, a single connection or a transaction. Clones are cheap and share it.
///
/// Every operation is atomic, and fails with an [`Error`]. If its future is dropped, it either
/// takes full effect or none.
#[derive(Clone)]
pub struct Db {
    /// The fixed connection, if any, and the transaction depth of this handle.
    pub(super) pinned: Option<(Slot, usize)>,
    pub(super) shared: Arc<Shared>,
}

pub(super) struct Shared {
    pub(super) pool: Arc<Pool>,
    pub(super) dialect: Dialect,
    pub(super) options: Options,
    /// Removes a test database when the last handle is dropped.
    pub(super) cleanup: OnceLock<Box<dyn Send + Sync>>,
}

type Check = Pin<Box<dyn Future<Output = Result<()>> + Send>>;

impl Db {
    /// Connects with the settings of the environment and `.env`; see [`Options::from_variables`].
    pub async fn from_env() -> Result<Self> {
        Self::connect_with(Options::from_env()?).await
    }

    /// Connects to a URL with the default [`Options`].
    pub async fn connect(url: &str) -> Result<Self> {
        Self::connect_with(Options::new(url)?).await
    }

    /// Connects with the given options. Fails at once with [`Error::Connection`] if the database is
    /// not reachable.
    pub async fn connect_with(options: Options) -> Result<Self> {
        let (pool, dialect) = Box::pin(Pool::open(&options)).await?;
        Ok(Self::new(Arc::new(pool), dialect, options))
    }

    fn new(pool: Arc<Pool>, dialect: Dialect, options: Options) -> Self {
        METRICS.watch(Arc::downgrade(&pool));
        Self {
            pinned: None,
            shared: Arc::new(Shared { pool, dialect, options, cleanup: OnceLock::new() }),
        }
    }

    /// Treats MariaDB as MySQL, which lacks `RETURNING`. For tests, on a handle without clones.
    #[doc(hidden)]
    #[must_use]
    pub fn without_returning(mut self) -> Self {
        if let Some(shared) = Arc::get_mut(&mut self.shared) {
            shared.dialect.returning = shared.dialect.is_sqlite();
        }
        self
    }

    /// Returns the kind of database.
    pub fn backend(&self) -> Backend {
        self.dialect().backend
    }

    /// Returns sqlx's pool if the database is SQLite. It is outside any transaction.
    ///
    /// From then on, every operation returns its connection to that pool, which is slower.
    pub fn sqlite_pool(&self) -> Option<&sqlx::SqlitePool> {
        self.shared.pool.share()
    }

    /// Returns a handle that keeps one connection until its last clone is dropped.
    ///
    /// Session settings made through it remain when the connection returns to the pool.
    pub async fn connection(&self) -> Result<Self> {
        if self.pinned.is_some() {
            return Ok(self.clone());
        }
        let slot = Slot::new(Some(self.session("").await?.lease).into());
        Ok(Self { pinned: Some((slot, 0)), shared: Arc::clone(&self.shared) })
    }

    /// Checks that the database answers.
    pub async fn ping(&self) -> Result<()> {
        self.fetch("ping", self.dialect().raw("SELECT 1", &[])?).await.map(drop)
    }

    /// Returns a readiness check for `Server::ready_check`.
    pub fn ready(&self) -> impl Fn() -> Check + Clone + Send + Sync + use<> {
        let db = self.clone();
        move || {
            let db = db.clone();
            Box::pin(async move { db.ping().await })
        }
    }

    /// Closes the pool, after waiting for the connections that are in use.
    pub async fn close(&self) {
        self.shared.pool.close().await;
    }

    pub(super) fn dialect(&self) -> &Dialect {
        &self.shared.dialect
    }

    pub(super) fn identity(&self) -> usize {
        self.pinned
            .as_ref()
            .map_or(Arc::as_ptr(&self.shared).addr(), |(slot, _)| Arc::as_ptr(slot).addr())
    }

    /// Reserves the connection for an operation.
    pub(super) async fn session(&self, operation: &'static str) -> Result<Session<'_>> {
        if OUTSIDE.try_with(|outside| outside.contains(&self.identity())).unwrap_or(false) {
            return Err(Error::Outside);
        }
        let Shared { pool, dialect, options, .. } = &*self.shared;
        let (lease, depth) = if let Some((slot, depth)) = &self.pinned {
            let guard = tokio::time::timeout(options.wait, Arc::clone(slot).lock_owned()).await;
            let mut lease = Lease::Nested(guard.map_err(|_| Error::PoolTimeout)?);
            // A nested transaction that was dropped has left its savepoint open.
            lease.connection()?.roll_back(*depth).await?;
            (lease, *depth)
        } else {
            let start = Instant::now();
            let connection = pool.acquire(start).await;
            METRICS.waits.observe(start.elapsed().as_secs_f64());
            (Lease::Pooled(connection?), 0)
        };
        Ok(Session { lease, dialect, options, operation, depth })
    }

    pub(super) async fn fetch(
        &self,
        operation: &'static str,
        statement: Statement,
    ) -> Result<Vec<Row>> {
        Ok(self.session(operation).await?.run(statement, true).await?.rows)
    }
}

/// Uses an existing pool, without a table prefix.
///
/// Sorting decimals fails unless the pool came from [`Db::sqlite_pool`]: it needs a collation.
impl From<sqlx::SqlitePool> for Db {
    fn from(pool: sqlx::SqlitePool) -> Self {
        let url = format!("sqlite:{}", pool.connect_options().get_filename().display());
        let options = Options::defaults(Target::Sqlite(url), cfg!(debug_assertions));
        Self::new(Arc::new(Pool::shared(pool)), Dialect::new(Backend::Sqlite, ""), options)
    }
}

impl fmt::Debug for Db {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Db").field(&self.shared.options.target).finish()
    }
}
