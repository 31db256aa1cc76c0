//! Reads and changes MySQL and MariaDB databases.
//!
//! [`inspect()`] reads the database of a [`Connection`], [`plan()`] compares it with the structs,
//! and [`apply()`] changes it as `doudou-ddl sync` does. Queries are batched over the text protocol
//! to keep the number of round trips low.
//!
#![doc = include_str!("../mysql/database/rules.md")]

pub use doudou_connect::mysql::{ConnectOptions, Tls};

pub use super::Planned;
use crate::declared::Schema;
use crate::mysql::database;
pub use crate::mysql::database::Inspected;
use crate::mysql::model::Server;
pub use crate::plan::{
    Algorithm, ApplyOptions, Done, Error, Failed, Holder, Lock, Progress, Refusal, RefusedChange,
    Report, Stage,
};
use crate::plan::{Options, Waits};
use crate::release::Locking;

/// A connection to one database.
///
/// The session is strict regardless of the server's defaults. Dropping the connection closes it.
#[derive(Debug)]
pub struct Connection(crate::Connection);

impl Connection {
    /// Connects, configures the session and reads the server's properties. Of several hosts, it
    /// takes the writer.
    ///
    /// # Errors
    /// Fails if the options are invalid, the server is unreachable or rejects the login, the
    /// database does not exist, or the server is older than MySQL 5.7 or MariaDB 10.3.
    pub async fn open(options: &ConnectOptions) -> Result<Self, Error> {
        let own = crate::mysql::Connection::open(options, Waits::default()).await?;
        Ok(Self(crate::Connection::MySql(own)))
    }

    /// Returns the server's properties.
    #[must_use]
    pub fn server(&self) -> &Server {
        match &self.0 {
            crate::Connection::MySql(own) => own.0.server(),
            #[allow(unreachable_patterns, reason = "MySQL may be the only database")]
            _ => unreachable!("`open` connects to MySQL"),
        }
    }

    /// Returns the database name as the server spells it.
    #[must_use]
    pub fn database(&self) -> &str {
        self.0.database()
    }

    /// Removes and returns the warnings collected so far, such as missing privileges or the risks
    /// that the checks of a sync have found. Show them to the user.
    pub fn take_warnings(&mut self) -> Vec<String> {
        self.0.take_warnings()
    }
}

/// Reads the tables and the names of the views.
///
/// # Errors
/// A query fails. A table that can't be read is listed in [`Inspected::inexpressible`] instead.
pub async fn inspect(connection: &mut Connection) -> Result<Inspected, Error> {
    match &mut connection.0 {
        crate::Connection::MySql(own) => database::inspect(&mut own.0).await,
        #[allow(unreachable_patterns, reason = "MySQL may be the only database")]
        _ => unreachable!("`open` connects to MySQL"),
    }
}

/// Compares the database with the structs, and counts the rows at stake. It changes nothing, so it
/// also works on a protected database.
///
/// New and differing tables are tried on the server, which removes differences in spelling and finds
/// invalid definitions. The plan includes the changes that [`apply()`] would refuse for their rows or
/// for lack of a permission; see [`Change::is_refused`](crate::plan::Change::is_refused).
///
/// # Errors
/// - [`Error::Options`]: the structs have errors, or [`Options::prune`] is set beside
///   `external-tables`.
/// - [`Error::Conflicts`]: the database can't hold a table, or a check of the sync refuses a change.
/// - [`Error::Unreadable`], [`Error::Definitions`], or a query fails.
pub async fn plan(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
) -> Result<Planned, Error> {
    super::plan(&mut connection.0, desired, options).await
}

/// Makes the database match the structs: takes the advisory lock, plans again, and runs the
/// statements and backfills until one fails.
///
/// A change that a running version of a service can't bear is postponed, and passed to
/// [`Progress::noted`]. The tables of jobs, logins and topics are not created.
///
/// A failed run can be repeated, because each run plans from the current state. The future is not
/// cancel-safe: the server continues a started statement after the future is dropped.
///
/// # Errors
/// As [`plan()`], and these, before anything has changed:
/// - [`Error::Unsupported`]: the database is protected, and so accepts only the command's saved plans.
/// - [`Error::Refused`], [`Error::Graver`]: a change lacks its permission, rows block it, or it is
///   riskier than the confirmed plan.
/// - [`Error::Locked`], [`Error::LockUnavailable`].
///
/// A sync with a backfill can also fail after it has begun, for example with [`Error::Unfinished`].
/// A statement of a plan that fails is returned in [`Report::failed`] instead.
pub async fn apply(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let locking = Locking::Within(apply.wait);
    let (report, _) =
        super::apply(&mut connection.0, desired, options, apply, locking, progress).await?;
    Ok(report)
}

/// Like [`apply()`], for servers without `GET_LOCK`. The caller must ensure that no other run
/// changes the database at the same time.
///
/// # Errors
/// As [`apply()`], except for the lock.
pub async fn apply_without_lock(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let (report, _) =
        super::apply(&mut connection.0, desired, options, apply, Locking::Never, progress).await?;
    Ok(report)
}

/// Returns the session that holds the lock of [`apply()`], or `None` if it is free.
///
/// # Errors
/// The server has no such lock, or the query fails.
pub async fn lock_status(connection: &mut Connection) -> Result<Option<Holder>, Error> {
    connection.0.lock_status().await
}
