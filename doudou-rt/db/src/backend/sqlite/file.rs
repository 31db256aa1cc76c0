//! An open database, with the last known catalogue of its tables.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use sqlx::{SqliteConnection, SqlitePool};

use super::catalogue::Catalogue;
use super::dialect::SqliteDialect;
use super::errors::classify;
use super::physical::SqlitePhysical;
use super::raw_sql;
use crate::driver::{Access, ConnectionSource, PhysicalConnection, Search, StoredCode};
use crate::error::Result;
use crate::sql::Builder;

/// The time after which a change of the tables by another process is noticed.
const REFRESH_AFTER: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Disk,
    /// The only connection of a database in memory.
    Memory,
    /// Other code made the pool, so its connections lack our collations.
    Adopted,
}

pub(super) struct File {
    pool: SqlitePool,
    pub(super) origin: Origin,
    /// Whether other code uses the pool, so that idle connections must return to it.
    pub(super) is_shared: AtomicBool,
    known: Mutex<Known>,
}

struct Known {
    catalogue: Arc<Catalogue>,
    builder: Builder,
    checked: Option<Instant>,
}

impl File {
    pub(super) fn new(pool: SqlitePool, prefix: &str, origin: Origin) -> Arc<Self> {
        let catalogue = Arc::new(Catalogue::default());
        let builder = Builder::new(SqliteDialect::new(Some(Arc::clone(&catalogue))), prefix);
        let known = Mutex::new(Known { catalogue, builder, checked: None });
        Arc::new(Self { pool, origin, is_shared: (origin == Origin::Adopted).into(), known })
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn share(&self) -> &SqlitePool {
        self.is_shared.store(true, Ordering::Relaxed);
        &self.pool
    }

    pub(super) fn catalogue(&self) -> Arc<Catalogue> {
        Arc::clone(&self.known().catalogue)
    }

    pub(super) fn is_outdated(&self) -> bool {
        self.known().checked.is_none_or(|checked| checked.elapsed() > REFRESH_AFTER)
    }

    /// Makes the next operation read the tables again if they have changed.
    pub(super) fn forget(&self) {
        self.known().checked = None;
    }

    pub(super) async fn refresh(&self, physical: &mut SqliteConnection) -> sqlx::Result<()> {
        let changed = self.catalogue().reload(physical).await?;
        let mut known = self.known();
        if let Some(catalogue) = changed.map(Arc::new) {
            let dialect = SqliteDialect::new(Some(Arc::clone(&catalogue)));
            known.builder = Builder::new(dialect, &known.builder.prefix);
            known.catalogue = catalogue;
        }
        known.checked = Some(Instant::now());
        Ok(())
    }
}

impl ConnectionSource for Arc<File> {
    /// sqlx's pool limits the wait itself, and opening a file does not hang.
    fn connect<'a>(
        &'a self,
        _: Duration,
        _: &'a tokio::sync::Notify,
    ) -> BoxFuture<'a, Result<Box<dyn PhysicalConnection>>> {
        Box::pin(async move {
            let open =
                async { SqlitePhysical::new(self.pool.acquire().await?, Self::clone(self)).await };
            Ok(Box::new(open.await.map_err(|error| classify(error, None).error)?) as _)
        })
    }

    fn builder(&self) -> Builder {
        self.known().builder.share()
    }

    fn search(&self, code: StoredCode<'_>) -> Option<Search> {
        let StoredCode::Triggers { table, .. } = code else { return None };
        let sql = "SELECT name FROM sqlite_schema WHERE type = 'trigger' \
                   AND tbl_name = ? COLLATE NOCASE AND sql LIKE '%raise%ignore%'";
        Some((sql.into(), vec![table.name.clone().into()]))
    }

    fn size(&self) -> Option<(usize, usize)> {
        Some((self.pool.size() as usize, self.pool.num_idle()))
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.pool.close())
    }

    /// Memory has nothing to flush. The owner of an adopted pool writes through it too, and would
    /// rarely find a gap in a queue.
    fn queues_writers(&self) -> bool {
        self.origin == Origin::Disk
    }

    fn access(&self, sql: &str) -> Access {
        raw_sql::access(sql)
    }

    fn defers_checks(&self) -> bool {
        self.known().catalogue.has_deferred_key
    }
}
