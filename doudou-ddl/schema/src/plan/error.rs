//! The reasons why a database is not planned or changed.

use std::fmt;
use std::time::Duration;

use super::{Allow, Change, Conflict, Kept};

/// An error from reading or changing a database. Messages never contain the password.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The connection options are invalid or incomplete.
    #[error("{0}")]
    Options(String),
    /// The connection could not be established.
    #[error("can't connect to {to}: {message}")]
    Connect {
        /// The connection target, as `user@host:port/schema`.
        to: String,
        /// The cause and a suggested fix.
        message: String,
    },
    /// The server is too old.
    #[error("{0}")]
    TooOld(String),
    /// A query failed.
    #[error("{doing}: {message}")]
    Server {
        /// The operation that failed: `reading the tables`.
        doing: String,
        /// The server's error code, if it responded.
        code: Option<u16>,
        /// The cause and a suggested fix.
        message: String,
    },
    /// Structs map to tables that are unreadable or use unsupported features.
    #[error("structs map to unsupported or unreadable tables: {}", list(.0, kept))]
    Unreadable(Vec<Kept>),
    /// The structs conflict with each other or with the database.
    #[error("the structs can't be applied to this database: {}", list(.0, Conflict::to_string))]
    Conflicts(Vec<Conflict>),
    /// The server rejects the declared definitions.
    #[error("the server refuses {}", list(.0, refusal))]
    Definitions(Vec<Refusal>),
    /// Changes would lose data without permission, or are blocked by existing rows.
    #[error("refused, nothing was changed: {}", list(.0, RefusedChange::to_string))]
    Refused(Vec<RefusedChange>),
    /// The plan has become riskier since it was confirmed.
    #[error(
        "the database has changed since the plan was confirmed, nothing was run; plan again: {}",
        list(.0, RefusedChange::to_string)
    )]
    Graver(Vec<RefusedChange>),
    /// Another run holds the lock.
    #[error(
        "the database is being changed by {holder} (waited {} s): let it finish and run again",
        waited.as_secs()
    )]
    Locked {
        /// The session that holds the lock.
        holder: Holder,
        /// The time spent waiting.
        waited: Duration,
    },
    /// The server does not support the advisory lock.
    #[error("can't take the advisory lock: {0}")]
    LockUnavailable(String),
    /// This kind of database lacks the requested feature.
    #[error("{0}")]
    Unsupported(String),
    /// A saved plan no longer fits. Each line is a difference, with `-` for the saved state and `+`
    /// for the present one.
    #[error("the saved plan is outdated; make a new one (- saved, + now):\n  {}", .0.join("\n  "))]
    Outdated(Vec<String>),
    /// The sync has changed the database, but can't make these further changes. The next sync
    /// continues from there.
    #[error("the sync has begun, but is not done: {}", .0.join("; "))]
    Unfinished(Vec<String>),
}

impl From<doudou_connect::Error> for Error {
    fn from(error: doudou_connect::Error) -> Self {
        use doudou_connect::Error as Cause;
        match error {
            Cause::Options(message) | Cause::Conflict(message) => Self::Options(message),
            Cause::Connect { to, message } => Self::Connect { to, message },
            Cause::TooOld(message) => Self::TooOld(message),
            Cause::Server { doing, code, message } => Self::Server { doing, code, message },
            Cause::Topology(message) => Self::Unsupported(message),
        }
    }
}

impl Error {
    /// Fails if there are differences from a saved plan.
    pub(crate) fn unless_saved(differences: Vec<String>) -> Result<(), Self> {
        if differences.is_empty() { Ok(()) } else { Err(Self::Outdated(differences)) }
    }
}

fn list<T>(all: &[T], one: fn(&T) -> String) -> String {
    all.iter().map(one).collect::<Vec<_>>().join("; ")
}

fn kept(kept: &Kept) -> String {
    format!("`{}`: {}", kept.table, kept.reason)
}

fn refusal(refusal: &Refusal) -> String {
    format!("`{}`: {}", refusal.table, refusal.message)
}

/// A refused change.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct RefusedChange {
    /// The name of the affected table.
    pub table: String,
    /// The change, with the affected rows and the permission that it needs.
    pub change: Change,
}

impl fmt::Display for RefusedChange {
    /// Writes the change, its rows, and the way to let it run.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { table, change } = self;
        write!(f, "`{table}`: {}: {}", change.object(), change.reason())?;
        if let Some(stake) = &change.at_stake {
            let rows = stake.rows.map_or("uncounted".to_owned(), |rows| rows.to_string());
            write!(f, " ({rows} {stake})")?;
        }
        let advice = match change.allow {
            Some(Allow::Drop) => "unless drops are allowed",
            Some(Allow::DataLoss) => "unless data loss is allowed",
            None => change.advice(),
        };
        write!(f, ", {advice}")
    }
}

/// A definition that the server rejects.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Refusal {
    /// The name of the rejected table.
    pub table: String,
    /// The server's message and a suggested fix.
    pub message: String,
}

/// The session that holds the advisory lock.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Holder {
    /// The connection id, as in `SHOW PROCESSLIST`. It is 0 for a database without a server.
    pub connection: u64,
    /// The user name, if the current account may see it.
    pub user: Option<String>,
    /// The client's host and port, if the current account may see them.
    pub host: Option<String>,
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.connection == 0 {
            return f.write_str("another process");
        }
        write!(f, "connection {}", self.connection)?;
        if let Some(user) = &self.user {
            write!(f, " of `{user}`")?;
        }
        if let Some(host) = &self.host {
            write!(f, " from {host}")?;
        }
        Ok(())
    }
}
