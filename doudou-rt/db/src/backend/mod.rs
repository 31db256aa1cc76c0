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

use doudou_model::Kind;
use futures_util::future::BoxFuture;

use crate::driver::Pool;
use crate::error::{Error, Result};
use crate::options::{Options, Target};
use crate::sql::Builder;

pub(crate) use self::admin::Admin;

/// A kind of database.
///
/// The drivers are built on sqlx. The sections below have the differences between the databases,
/// and the rules for rarer cases.
///
#[doc = include_str!("differences.md")]
///
/// # Triggers
///
/// - If a trigger fails with `RAISE` or `SIGNAL`: `Error::Raised`, with its message and SQLSTATE,
///   unless that state has a variant of its own. It aborts a transaction.
/// - If a trigger changes the key of a new row, such as to lower case: an upsert updates the row
///   with the changed key. On MySQL and MariaDB, the primary key must be one integer. Finding the
///   row takes inserts that are undone, and uses up ids.
/// - If a trigger skips an update or a delete, as for a soft delete: `Error::Unreturned`, or
///   `NotFound` if the row is no longer visible. `update_where` and `delete_where` succeed. So does
///   an update on PostgreSQL whose row has the new values.
/// - If a trigger stores a new row in a child table on PostgreSQL: `insert` reads the row back if
///   its key is `auto`; behind a pooler, only in a transaction. Otherwise it is `Unreturned`.
/// - If a trigger skips a new row, or stores it elsewhere: `insert` fails with `Error::Unreturned`.
///   `insert_many` succeeds, and doesn't count the row.
///
/// # PostgreSQL
///
/// - Explicit ids: before a write sets an `auto` column, its sequence is moved past that id, even
///   if the write then fails. The role needs `USAGE` on the sequence, and `UPDATE` to skip more
///   than 1,000 ids. Raw SQL and descending sequences are left alone. Setting a column with
///   `auto = "always"` is `Error::Invalid`.
/// - Locks: `for_update` takes `FOR UPDATE`. Upserts and `set_links` take at most
///   `FOR NO KEY UPDATE`, so others can still refer to their rows. A row that is locked and then
///   updated gets a multixact, because of the savepoints.
/// - Partial indexes: a typed statement that compares an argument with a column in the `where` of a
///   declared index is planned anew each time, so that the index serves. Without `db-pipeline`,
///   that costs one more round trip. For raw SQL, write the value as a literal.
/// - Upserts: as with `ON CONFLICT`, the `FOR EACH STATEMENT` triggers of both the insert and the
///   update may fire.
///
/// Where the server would infer text for an argument of raw SQL, an integer or a `bool`
/// keeps its own type if the statement allows that, as in `greatest(?, ?)`. Otherwise it becomes
/// `7` or `true`, and the server logs the refused attempt once per connection. In a `Vec<Bound>`,
/// write `Bound::Bool`.
///
/// # SQLite tables of other tools
///
/// Their times, decimals, booleans and UUIDs are compared by value: times in ISO 8601 with a `T` or
/// a space and an optional offset, booleans as numbers or as `t`, `f`, `true` and `false`, and
/// UUIDs as bytes or as text with or without hyphens. An index then serves only the comparison of
/// numbers and the equality of UUIDs. A value that its field can't read, such as a time in Unix
/// seconds, makes the statement fail with `Error::Decode`. A UUID is written as the column's type
/// suggests, and other values in doudou's forms, so a unique index doesn't catch the same time in
/// two spellings. Such a `decimal` column is a float, and keeps 15 digits.
///
/// # Shared commits on SQLite
///
/// These writes share a commit if they arrive together: `insert`, `patch`, `update`, `delete`,
/// `upsert` and their variants, `insert_many` of up to 100 rows, raw `INSERT`, `UPDATE` and
/// `DELETE`, and storing a job. A write that fails is undone alone. If it ends the shared
/// transaction, the others are repeated one by one; that happens after `OR ROLLBACK`, a trigger's
/// `RAISE`, a full disk, a time limit, or a future that is dropped while its statement runs.
///
/// Each caller gets its own result, and only after the commit has reached the disk. If the flush
/// fails, all its writes fail with `Error::Unconfirmed`, and may have taken effect.
///
/// A transaction queues for a commit of its own, because its closure can't be repeated. So do
/// `upsert_many`, `set_links`, a method with an idempotency key, a larger `insert_many`, and
/// raw `CREATE`, `ALTER` and `DROP`. Reads, `PRAGMA` and `VACUUM` don't queue.
///
/// No commit is shared if a table has a foreign key that is `INITIALLY DEFERRED`, as Django's are,
/// because one write could hide the violation of another.
///
/// # Prepared statements
///
/// A connection keeps up to 100 statements prepared. Those with more than 100 arguments stay only
/// up to 16,384 arguments in all and, except on PostgreSQL, only if they come twice in a row. A
/// statement whose table has changed is prepared again, also inside a transaction.
///
/// # Limits
///
/// - A `bool` column with an index is compared with 0 and 1, so that the index serves. Without one,
///   every number but 0 is true.
/// - MariaDB compares the escapes in JSON as written: `"\u00e9"` is not `"é"`. Before 10.7, it
///   compares the whole text.
/// - An `upsert` by a partial index uses up an `auto` id even if it only updates, unless the
///   condition just ignores deleted rows. So does any in a serializable transaction on MySQL and
///   MariaDB, and an `insert_or_ignore` that inserts nothing on a server. For an index on an
///   expression or a generated column, the row must set each column that this uses, or leave it
///   `NULL`. MySQL may not use an index on `md5(…)` to find the row; index a generated column
///   instead.
/// - `upsert_many` writes row by row for such an index, for a computed value, for a key that is
///   `NULL` or generated, and for a batch that meets a concurrent insert or has two spellings of
///   one key.
/// - `includes` finds no element that is an array, an object or `null`; these are
///   `Error::Unsupported`.
/// - On PostgreSQL, `eq` fails on a composite type and on an array of a domain, and `contains` on a
///   nondeterministic collation. A JSON `null` in a `jsonb[]` is written as `NULL`.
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
    pub(crate) fn builder(self) -> Result<Builder> {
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
///
/// The future is boxed, so that the drivers' logins aren't compiled with every program.
pub(crate) fn open(options: &Options) -> BoxFuture<'_, Result<Arc<Pool>>> {
    Box::pin(open_pool(options))
}

async fn open_pool(options: &Options) -> Result<Arc<Pool>> {
    if options.pool_size == 0 || options.wait > Duration::from_hours(24) {
        return Err(Error::Config(
            "the pool needs at least 1 connection and a wait of at most 24 hours".into(),
        ));
    }
    for replica in options.replicas.targets() {
        if replica.kind() != options.target.kind() || replica.kind() == Kind::Sqlite {
            return Err(Error::Config(format!(
                "{replica} can't be a read replica of {}; DB_REPLICAS needs servers of the same \
                 kind as DATABASE_URL",
                options.target
            )));
        }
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
