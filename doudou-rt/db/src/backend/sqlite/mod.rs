//! SQLite.

mod admin;
mod arguments;
mod catalogue;
mod collations;
mod comparisons;
#[cfg(target_os = "linux")]
mod container;
mod dialect;
mod errors;
mod file;
mod forms;
mod physical;
mod raw_sql;
mod rows;
mod search;
pub(crate) mod sharing;
mod state;

use std::any::Any;
use std::sync::Arc;

use sqlx::pool::PoolOptions;
use sqlx::{ConnectOptions as _, SqlitePool};

pub(super) use self::admin::SqliteAdmin;
use self::dialect::SqliteDialect;
use self::file::{File, Origin};
use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::options::{Options, Target};
use crate::sql::Builder;

/// The rows that the driver's thread may be ahead of their reader. With sqlx's 50, it would sleep
/// and wake for each further row of a busy service.
const ROW_BUFFER: usize = 1000;

pub(super) fn offline_builder() -> Builder {
    Builder::new(SqliteDialect::new(None), "")
}

/// Opens a pool. A first connection is made outside it, since sqlx's pool retries and hides the
/// cause.
pub(super) async fn open(url: &str, options: &Options) -> Result<Arc<Pool>> {
    let driver = doudou_connect::sqlite::connect_options(url)
        .map_err(|error| Error::Config(error.to_string()))?;
    if driver.get_filename().as_os_str().is_empty() && !url.contains("mode=memory") {
        return Err(Error::Config(
            "the SQLite URL names no file; use sqlite://app.db?mode=rwc".into(),
        ));
    }
    doudou_connect::sqlite::open(url, options.wait)
        .await
        .map_err(|error| Error::Connection(error.to_string()))?;
    if url.contains(":///./") || url.contains(":///../") {
        doudou_text::log!(
            WARN,
            "the SQLite URL has an absolute path; a relative one follows two slashes, not three"
        );
    }
    let mut driver =
        driver.busy_timeout(options.wait).row_buffer_size(ROW_BUFFER).disable_statement_logging();
    for (name, compare) in collations::ALL {
        driver = driver.collation(name, compare);
    }
    // A database in memory lives as long as its only connection.
    let in_memory = url.contains(":memory:") || url.contains("mode=memory");
    #[cfg(target_os = "linux")]
    if !in_memory {
        container::warn_unless_on_volume(url, driver.get_filename());
    }
    let (origin, size) =
        if in_memory { (Origin::Memory, 1) } else { (Origin::Disk, options.pool_size) };
    let pool = PoolOptions::new()
        .max_connections(size)
        .acquire_timeout(options.wait)
        .test_before_acquire(false)
        .idle_timeout(None)
        .max_lifetime(None)
        .connect_lazy_with(driver);
    Ok(Pool::new(Box::new(File::new(pool, &options.prefix, origin)), size, options))
}

/// Wraps a pool that other code made and also uses.
pub(crate) fn adopt(pool: SqlitePool) -> (Arc<Pool>, Options) {
    let url = format!("sqlite:{}", pool.connect_options().get_filename().display());
    let mut options = Options::defaults(Target::Sqlite(url), cfg!(debug_assertions));
    options.pool_size = pool.options().get_max_connections();
    options.wait = pool.options().get_acquire_timeout();
    (
        Pool::new(Box::new(File::new(pool, "", Origin::Adopted)), options.pool_size, &options),
        options,
    )
}

/// Returns sqlx's pool for use by other code, if the database is SQLite.
pub(crate) fn share(pool: &Pool) -> Option<&SqlitePool> {
    let shared = (&*pool.source as &dyn Any).downcast_ref::<Arc<File>>()?.share();
    pool.sweep();
    Some(shared)
}
