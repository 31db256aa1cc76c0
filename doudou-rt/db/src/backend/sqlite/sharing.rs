//! The methods of `Db` for programs that also use sqlx's pool.

/// Defines them. It is a macro because `Db` stands above the backends.
macro_rules! sharing {
    ($db:ty) => {
        impl $db {
            /// Returns sqlx's pool if the database is SQLite. It is outside any transaction.
            ///
            /// From then on, every operation returns its connection to that pool, which is slower.
            pub fn sqlite_pool(&self) -> Option<&sqlx::SqlitePool> {
                $crate::backend::sqlite::share(&self.0.shared.pool)
            }
        }

        /// Uses an existing pool, without a table prefix. A cancelled statement runs to its end.
        impl From<sqlx::SqlitePool> for $db {
            fn from(pool: sqlx::SqlitePool) -> Self {
                let (pool, options) = $crate::backend::sqlite::adopt(pool);
                Self::new(pool, options)
            }
        }
    };
}
pub(crate) use sharing;
