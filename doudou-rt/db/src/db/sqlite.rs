//! The access to sqlx's pool for SQLite.

use super::handle::Db;
use crate::backend::sqlite;

impl Db {
    /// Returns sqlx's pool if the database is SQLite. It is outside any transaction.
    ///
    /// From then on, every operation returns its connection to that pool, which is slower.
    pub fn sqlite_pool(&self) -> Option<&sqlx::SqlitePool> {
        sqlite::share(&self.shared.pool)
    }
}

/// Uses an existing pool, without a table prefix. A cancelled statement runs to its end.
impl From<sqlx::SqlitePool> for Db {
    fn from(pool: sqlx::SqlitePool) -> Self {
        let (pool, options) = sqlite::adopt(pool);
        Self::new(pool, options)
    }
}
