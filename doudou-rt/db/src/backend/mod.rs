//! The databases, and the choice among them. No other module names one.

#[cfg(not(any(feature = "mysql", feature = "postgres", feature = "sqlite")))]
compile_error!("doudou-db needs at least one of its features `mysql`, `postgres` and `sqlite`");

mod admin;
mod lowered;
#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "sqlite")]
pub(crate) mod sqlite;

use std::sync::Arc;
use std::time::Duration;

use doudou_schema::Kind;

pub(crate) use self::admin::Admin;
use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::options::{Options, Target};
use crate::sql::Builder;

/// A kind of database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Backend {
    /// SQLite.
    Sqlite,
    /// MySQL or MariaDB.
    MySql,
    /// PostgreSQL.
    Postgres,
}

impl Backend {
    pub(crate) fn of(target: &Target) -> Self {
        match target.kind() {
            Kind::MySql => Self::MySql,
            Kind::Postgres => Self::Postgres,
            Kind::Sqlite => Self::Sqlite,
        }
    }

    /// Returns a builder of statements that needs no connection.
    pub(crate) fn builder(self) -> Result<Arc<Builder>> {
        match self {
            #[cfg(feature = "mysql")]
            Self::MySql => Ok(mysql::offline_builder()),
            #[cfg(feature = "postgres")]
            Self::Postgres => Ok(postgres::offline_builder()),
            #[cfg(feature = "sqlite")]
            Self::Sqlite => Ok(sqlite::offline_builder()),
            #[cfg(not(feature = "mysql"))]
            Self::MySql => Err(unavailable(Kind::MySql)),
            #[cfg(not(feature = "postgres"))]
            Self::Postgres => Err(unavailable(Kind::Postgres)),
            #[cfg(not(feature = "sqlite"))]
            Self::Sqlite => Err(unavailable(Kind::Sqlite)),
        }
    }
}

#[cfg(not(all(feature = "mysql", feature = "postgres", feature = "sqlite")))]
fn unavailable(kind: Kind) -> Error {
    Error::Config(Target::unavailable(kind).to_string())
}

/// Opens a pool, and fails at once if the database cannot be reached.
pub(crate) async fn open(options: &Options) -> Result<Arc<Pool>> {
    if options.pool_size == 0 || options.wait > Duration::from_hours(24) {
        return Err(Error::Config(
            "the pool needs at least 1 connection and a wait of at most 24 hours".into(),
        ));
    }
    match &options.target {
        #[cfg(feature = "mysql")]
        Target::MySql(target) => mysql::open(target, options).await,
        #[cfg(feature = "postgres")]
        Target::Postgres(target) => postgres::open(target, options).await,
        #[cfg(feature = "sqlite")]
        Target::Sqlite(url) => sqlite::open(url, options).await,
        #[cfg(not(all(feature = "mysql", feature = "postgres", feature = "sqlite")))]
        #[allow(unreachable_patterns, reason = "another crate can give `Target` more variants")]
        other => Err(unavailable(other.kind())),
    }
}

/// The database of tests unless `DB_TEST_URL` names another.
pub(crate) const TEST_URL: &str = "sqlite::memory:";

pub(crate) fn admin(target: &Target) -> Result<&dyn Admin> {
    match target {
        #[cfg(feature = "mysql")]
        Target::MySql(target) => Ok(&**target),
        #[cfg(feature = "postgres")]
        Target::Postgres(target) => Ok(&**target),
        #[cfg(feature = "sqlite")]
        Target::Sqlite(_) => Ok(&sqlite::SqliteAdmin),
        #[cfg(not(all(feature = "mysql", feature = "postgres", feature = "sqlite")))]
        #[allow(unreachable_patterns, reason = "another crate can give `Target` more variants")]
        other => Err(unavailable(other.kind())),
    }
}

/// Adds the methods to `Db` that only one database has.
macro_rules! own_methods {
    ($db:ty) => {
        #[cfg(feature = "sqlite")]
        $crate::backend::sqlite::sharing::sharing!($db);
    };
}
pub(crate) use own_methods;
