//! Creates and changes SQLite tables from the same structs as MySQL's.
//!
//! SQLite keeps the text of each `CREATE` statement, so a table is up to date if that text has the
//! tokens that this module would write. A table that only lacks plain columns gets them added. Any
//! other table is rebuilt, following "Making Other Kinds Of Table Schema Changes" in SQLite's
//! manual. The statements of one plan are one transaction.
//!
//! A rebuild keeps the constraints, collations, defaults and indexes that were written by hand or by
//! another tool. One that cannot be kept needs [`Allow::Drop`], and
//! [`Options::prune`] drops them all. A change that would break a view, a
//! trigger, a full-text index or another table's foreign key is refused.
//!
#![doc = include_str!("../sqlite/rules.md")]

use std::mem;

use sqlx::{Connection as _, SqliteConnection};

use crate::declared::Schema;
use crate::mysql::model;
pub use crate::plan::Error;
use crate::plan::{Allow, ApplyOptions, Kept, Options, Plan};
use crate::release::Locking;
use crate::sqlite;
pub use crate::sqlite::open;

/// Returns the `CREATE` statements of the tables and views whose names start with `prefix`,
/// including their indexes and triggers.
///
/// # Errors
/// [`Error::Server`] if the schema cannot be read.
pub async fn definitions(
    connection: &mut SqliteConnection,
    prefix: &str,
) -> Result<Vec<String>, Error> {
    Ok(sqlite::definitions(connection, prefix).await?)
}

/// Returns tables whose structs can read and write the existing rows, and the omitted tables with
/// the reason.
///
/// A table that doudou created is described exactly, without its unmanaged rules.
///
/// Any other table is scanned once, because SQLite does not enforce declared types. Its description
/// is an approximation: it lacks checks, collations, partial and expression indexes, and keys that
/// MySQL would reject. Dates and times remain text or numbers.
///
/// # Errors
/// [`Error::Server`] if the schema cannot be read.
pub async fn describe(
    connection: &mut SqliteConnection,
) -> Result<(model::Schema, Vec<Kept>), Error> {
    Ok(sqlite::describe(connection).await?)
}

/// Compares the database with the structs and counts the rows at stake.
///
/// A [`Statement`](crate::plan::Statement) holds all SQL statements for one table. Pending renames
/// are tried and rolled back, so only they need write access. The plan lacks the backfills and the
/// changes that follow them. [`Plan::kept`] lists the changes that wait for a running version.
///
/// # Errors
/// - [`Error::Options`]: the structs have errors, or [`Options::prune`] is set beside
///   `external-tables`.
/// - [`Error::Conflicts`]: SQLite cannot hold a declared table, a change would break a view, a trigger
///   or a full-text index, or a check of the sync refuses a change.
/// - [`Error::Server`]: a query fails.
///
/// # Unmanaged rules
///
/// A replaced primary key stays as `UNIQUE`, and a declared default replaces the old one. An
/// unmanaged rule that can't stay is named, and needs [`Allow::Drop`]:
///
/// - `NOT NULL` on an `Option` field, or `AUTOINCREMENT` without `auto`
/// - a generated column that the struct lacks or doesn't generate
/// - `ON CONFLICT` or `COLLATE` of a primary key, `WITHOUT ROWID` with `auto`, or a collation that
///   differs from the declared one
/// - a foreign key that is deferred or has other actions than the field's `references`; omit
///   `references` to keep it
/// - a rule or index that loses a column, and a check or index expression that reads a column whose
///   stored form changes
///
/// # Changes that would break other objects
///
/// No flag allows these. Uses are found by name, so the sync refuses in doubt. A change is refused
/// because of:
///
/// - A view, trigger or unmanaged full-text index, if it uses a dropped column, table or index,
///   or relies on the order or number of columns: an `INSERT` without a column list, or `SELECT *`
///   in a trigger or a compound view.
/// - A view or trigger, if it compares, computes with or writes a column whose stored form changes.
/// - A trigger, if it inserts without a newly required column.
/// - A full-text index with external content, if a column or table that it reads is renamed, or its
///   values are cut.
/// - A virtual table, if an existing column becomes the integer key, which changes the rowids.
/// - A foreign key of another table, if it would lose its table, its column or that column's
///   uniqueness.
/// - An unmanaged default, if it lacks the form of the new type, as `'f'` does for a `bool`;
///   declare `#[dd(default = …)]`.
///
/// [`Options::prune`] leaves the tables named `<virtual table>_…` if the program lacks the virtual table's
/// module.
///
/// # Conversions
///
/// When the type of a column changes, its existing values decide:
///
/// - Converted: `t`, `f`, `true` and `false` to `bool`; text that is wholly a number; UUID text to
///   `binary(16)`; a float to text; an `f32` to another number, with the digits that it shows.
/// - Cut with [`Allow::DataLoss`]: longer text or bytes, finer times, and spellings such as `007`.
/// - Rounded with [`Allow::DataLoss`]: fractions; an `f64` below `1e-80` or above `1e100` from or
///   to text.
/// - Refused: other text to a number, `bool` or `binary(16)`; an enum to an integer; numbers out of
///   range; a number, date or JSON to a shorter text.
/// - Refused: numbers or UUID text to a blob; a blob to text.
/// - Refused: times with an offset other than UTC; Unix or Julian numbers to times; from or to a
///   time of day.
///
/// Text is not reformatted for a text column, so UUIDs without hyphens need the default
/// `binary(16)`, not `char(36)`.
pub async fn plan(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
) -> Result<Plan, Error> {
    let mut borrowed = Borrowed::new(connection).await?;
    Ok(super::plan(&mut borrowed.connection, desired, options).await?.plan)
}

/// Makes the database match the structs, as `doudou-ddl sync` does. Returns the statements that
/// have run, and the differences that remain.
///
/// The plan is made under the write lock. If `confirmed` is given, no riskier plan runs. A change
/// that a running version of a service can't bear is postponed. If the future is dropped, the
/// running plan is rolled back, but foreign keys stay off on this connection.
///
/// # Errors
/// As [`plan()`], and these, before anything has changed:
/// - [`Error::Unsupported`]: the database is protected, and so accepts only the command's saved plans.
/// - [`Error::Refused`], [`Error::Graver`]: a change lacks its permission, rows block it, or it is
///   riskier than the confirmed plan.
/// - [`Error::Locked`]: another sync is still running after 30 seconds.
///
/// A sync with a backfill takes several transactions, so it can also fail after it has begun, for
/// example with [`Error::Unfinished`]. The next sync continues from there.
pub async fn apply(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
    allow: &[Allow],
    confirmed: Option<&Plan>,
) -> Result<Plan, Error> {
    let apply = ApplyOptions {
        allow: allow.to_vec(),
        confirmed: confirmed.cloned(),
        ..ApplyOptions::default()
    };
    let locking = Locking::Within(apply.wait);
    let mut borrowed = Borrowed::new(connection).await?;
    let (report, kept) =
        super::apply(&mut borrowed.connection, desired, options, &apply, locking, &mut ()).await?;
    let statements = report.done.into_iter().map(|done| done.statement).collect();
    Ok(Plan { statements, kept })
}

/// The caller's connection, in the form that a sync takes.
///
/// That form owns its connection. So the caller's is exchanged for an empty database in memory, until
/// this value is dropped.
struct Borrowed<'a> {
    place: &'a mut SqliteConnection,
    connection: crate::Connection,
}

impl<'a> Borrowed<'a> {
    async fn new(place: &'a mut SqliteConnection) -> Result<Self, Error> {
        let placeholder = SqliteConnection::connect("sqlite::memory:").await;
        let callers = mem::replace(place, placeholder.map_err(sqlite::Error::from)?);
        Ok(Self { place, connection: crate::Connection::Sqlite(sqlite::Connection::own(callers)) })
    }
}

impl Drop for Borrowed<'_> {
    fn drop(&mut self) {
        #[allow(irrefutable_let_patterns, reason = "SQLite may be the only database")]
        if let crate::Connection::Sqlite(own) = &mut self.connection
            && let Ok(callers) = own.driver()
        {
            mem::swap(self.place, callers);
        }
    }
}
