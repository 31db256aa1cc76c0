//! The kinds of database, and what each can say about declared tables without a connection.

use crate::declared::{self, Finding, Table};
use crate::mysql::{limits, lower};

/// A kind of database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// MySQL or MariaDB.
    MySql,
    /// PostgreSQL.
    Postgres,
    /// SQLite.
    Sqlite,
}

impl Kind {
    /// The database that accepts the most declarations.
    pub const TOLERANT: Self = Self::Postgres;

    /// Returns the mistakes in the tables, and what this database can't hold.
    #[must_use]
    pub fn check(self, tables: &[Table]) -> Vec<Finding> {
        let (fold, own): (fn(&str) -> String, _) = match self {
            Self::MySql => (str::to_lowercase, limits::check(tables, limits::Rules::All)),
            Self::Sqlite => (str::to_lowercase, limits::check(tables, limits::Rules::Meaning)),
            // Only the server knows its types and functions, so the plan asks it.
            Self::Postgres => (str::to_owned, Vec::new()),
        };
        let mut found = declared::check(tables, fold);
        found.extend(own);
        found
    }

    /// Whether existing rows get `0000-00-00` in a new required date or time.
    #[must_use]
    pub fn has_zero_dates(self) -> bool {
        self == Self::MySql
    }

    /// Returns the most tolerant database that a package links. `has` tells whether the package
    /// enables a feature of doudou-rt.
    #[must_use]
    pub fn of_features(has: impl Fn(&str) -> bool) -> Self {
        if has("db-postgres") {
            Self::Postgres
        } else if has("db-sqlite") && !has("db") && !has("db-mysql") {
            Self::Sqlite
        } else {
            Self::MySql
        }
    }
}

/// Whether an insert must set the column.
#[must_use]
pub fn is_required(column: &declared::Column) -> bool {
    let is_computed = column.auto.is_some() || column.generated.is_some();
    !(column.nullable || column.has_default() || is_computed || lower::extra_gives_value(column))
}
