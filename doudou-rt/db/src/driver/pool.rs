//! Opens connection pools.

use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_ddl::database::{self, ConnectOptions};
use sqlx::pool::PoolOptions;
use sqlx::{ConnectOptions as _, Connection as _, Executor as _, MySql, MySqlPool, SqlitePool};

use super::classify::classify;
use super::connection::Connection;
use super::reserve::{Link, Loan, Reserve};
use crate::error::{Error, Result};
use crate::options::{Options, Target};
use crate::sql::{Backend, Dialect, decimal};

/// Sets up a MySQL session. Strict mode rejects values that MySQL would otherwise truncate.
const SESSION: &str = "SET NAMES utf8mb4, time_zone = '+00:00', autocommit = 1, \
                       sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')";

/// A MySQL connection that was idle for this long is tested before use.
const TEST_AFTER: Duration = Duration::from_millis(500);

pub(crate) struct Pool {
    driver: Driver,
    reserve: Arc<Reserve>,
    /// The longest wait for a connection.
    wait: Duration,
}

enum Driver {
    Sqlite(SqlitePool),
    MySql(MySqlPool),
}

pub(crate) async fn connect_mysql(target: &ConnectOptions) -> Result<database::Connection> {
    database::Connection::open(target).await.map_err(|error| Error::Connection(error.to_string()))
}

fn limits<D: sqlx::Database>(options: &Options) -> PoolOptions<D> {
    PoolOptions::new()
        .max_connections(options.pool_size)
        .acquire_timeout(options.wait)
        .test_before_acquire(false)
}

impl Pool {
    fn new<D: sqlx::Database>(pool: sqlx::Pool<D>, driver: fn(sqlx::Pool<D>) -> Driver) -> Self {
        let reserve = Reserve::new(pool.options().get_max_connections());
        Self { reserve, wait: pool.options().get_acquire_timeout(), driver: driver(pool) }
    }

    /// Wraps a pool that other code also uses.
    pub(crate) fn shared(pool: SqlitePool) -> Self {
        let pool = Self::new(pool, Driver::Sqlite);
        pool.reserve.disable();
        pool
    }

    /// Returns sqlx's pool for use by other code, if the database is SQLite.
    pub(crate) fn share(&self) -> Option<&SqlitePool> {
        let Driver::Sqlite(pool) = &self.driver else { return None };
        self.reserve.disable();
        Some(pool)
    }

    /// Opens a pool. A first connection is made outside it, since pools retry and hide the cause.
    pub(crate) async fn open(options: &Options) -> Result<(Self, Dialect)> {
        if options.pool_size == 0 || options.wait > Duration::from_hours(24) {
            return Err(Error::Config(
                "the pool needs at least 1 connection and a wait of at most 24 hours".into(),
            ));
        }
        match &options.target {
            Target::Sqlite(url) => Ok((
                Self::sqlite(url, options).await?,
                Dialect::new(Backend::Sqlite, &options.prefix),
            )),
            Target::MySql(target) => Self::mysql(target, options).await,
        }
    }

    async fn sqlite(url: &str, options: &Options) -> Result<Self> {
        let driver = doudou_ddl::sqlite::connect_options(url)
            .map_err(|error| Error::Config(error.to_string()))?;
        if driver.get_filename().as_os_str().is_empty() && !url.contains("mode=memory") {
            return Err(Error::Config(
                "the SQLite URL names no file; use sqlite://app.db?mode=rwc".into(),
            ));
        }
        doudou_ddl::sqlite::open(url, options.wait)
            .await
            .map_err(|error| Error::Connection(error.to_string()))?;
        let driver = driver
            .busy_timeout(options.wait)
            .collation("decimal", decimal::compare)
            .disable_statement_logging();
        // A database in memory lives as long as its only connection.
        let in_memory = url.contains(":memory:") || url.contains("mode=memory");
        let limits = limits(options).idle_timeout(None).max_lifetime(None);
        Ok(Self::new(
            if in_memory { limits.max_connections(1) } else { limits }.connect_lazy_with(driver),
            Driver::Sqlite,
        ))
    }

    async fn mysql(target: &ConnectOptions, options: &Options) -> Result<(Self, Dialect)> {
        let mut first = connect_mysql(target).await?;
        for warning in first.take_warnings() {
            doudou_text::log!(WARN, "{warning}");
        }
        let mut dialect = Dialect::new(Backend::MySql, &options.prefix);
        dialect.returning = first.server().mariadb(10, 5, 0);
        let (mut first, driver) = first.into_driver();
        let packet = sqlx::query_scalar("SELECT CAST(@@max_allowed_packet AS UNSIGNED)");
        let packet: u64 =
            packet.fetch_one(&mut first).await.map_err(|error| classify(error, None))?;
        dialect.max_packet = packet.try_into().ok();
        let _ = first.close().await;
        let pool = limits::<MySql>(options)
            .after_connect(|link, _| Box::pin(async move { link.execute(SESSION).await.map(drop) }))
            .before_acquire(|link, state| {
                Box::pin(
                    async move { Ok(state.idle_for < TEST_AFTER || link.ping().await.is_ok()) },
                )
            });
        Ok((Self::new(pool.connect_lazy_with(driver), Driver::MySql), dialect))
    }

    pub(crate) async fn acquire(&self, now: Instant) -> Result<Connection> {
        let loan = match self.reserve.permits.try_acquire().map(|it| self.reserve.take(it, now)) {
            Ok((loan, Some(link))) => return Ok(Connection::new(link, loan)),
            Ok((loan, None)) => Some(loan),
            Err(_) => None,
        };
        // Boxed, since this future would make that of every operation several KiB larger.
        let waited = Box::pin(tokio::time::timeout(self.wait, self.wait_for(loan))).await;
        waited.map_err(|_| Error::PoolTimeout)?.map_err(|error| classify(error, None))
    }

    async fn wait_for(&self, loan: Option<Loan>) -> sqlx::Result<Connection> {
        let (loan, kept) = if let Some(loan) = loan {
            (loan, None)
        } else {
            let permit = self.reserve.permits.acquire().await;
            self.reserve.take(permit.map_err(|_| sqlx::Error::PoolClosed)?, Instant::now())
        };
        let link = match (kept, &self.driver) {
            (Some(link), _) => link,
            (None, Driver::Sqlite(pool)) => Link::Sqlite(pool.acquire().await?),
            (None, Driver::MySql(pool)) => Link::MySql(pool.acquire().await?),
        };
        Ok(Connection::new(link, loan))
    }

    /// Returns the numbers of open and of idle connections.
    pub(crate) fn size(&self) -> (i64, i64) {
        let (open, idle) = match &self.driver {
            Driver::Sqlite(pool) => (pool.size(), pool.num_idle()),
            Driver::MySql(pool) => (pool.size(), pool.num_idle()),
        };
        (open.into(), (idle + self.reserve.idle()) as i64)
    }

    pub(crate) async fn close(&self) {
        self.reserve.permits.close();
        self.reserve.disable();
        match &self.driver {
            Driver::Sqlite(pool) => pool.close().await,
            Driver::MySql(pool) => pool.close().await,
        }
    }
}
