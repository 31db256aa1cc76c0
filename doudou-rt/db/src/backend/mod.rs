//! The databases, and the choice among them. No other module names one.

mod admin;
mod mysql;
pub(crate) mod sqlite;

use std::sync::Arc;
use std::time::Duration;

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
        match target {
            Target::Sqlite(_) => Self::Sqlite,
            Target::MySql(_) => Self::MySql,
            Target::Postgres(_) => Self::Postgres,
        }
    }

    /// Returns a builder of statements that needs no connection.
    pub(crate) fn builder(self) -> Result<Arc<Builder>> {
        Ok(match self {
            Self::Sqlite => sqlite::offline_builder(),
            Self::MySql => mysql::offline_builder(),
            Self::Postgres => {
                return Err(Error::Unsupported("PostgreSQL has no backend yet".into()));
            }
        })
    }
}

/// Opens a pool, and fails at once if the database cannot be reached.
pub(crate) async fn open(options: &Options) -> Result<Arc<Pool>> {
    if options.pool_size == 0 || options.wait > Duration::from_hours(24) {
        return Err(Error::Config(
            "the pool needs at least 1 connection and a wait of at most 24 hours".into(),
        ));
    }
    match &options.target {
        Target::Sqlite(url) => sqlite::open(url, options).await,
        Target::MySql(target) => mysql::open(target, options).await,
        Target::Postgres(_) => Err(Error::Unsupported("PostgreSQL has no backend yet".into())),
    }
}

/// The database of tests unless `DB_TEST_URL` names another.
pub(crate) const TEST_URL: &str = "sqlite::memory:";

pub(crate) fn admin(target: &Target) -> Result<&dyn Admin> {
    match target {
        Target::Sqlite(_) => Ok(&sqlite::SqliteAdmin),
        Target::MySql(target) => Ok(&**target),
        Target::Postgres(_) => Err(Error::Unsupported("PostgreSQL has no backend yet".into())),
    }
}
