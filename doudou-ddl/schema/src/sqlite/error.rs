//! Errors of planning and applying.

use crate::plan::Conflict;

/// The reason why a SQLite database was not planned or changed. It is unchanged after any error.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// SQLite cannot hold a declared table, or the rows violate its definition.
    #[error(transparent)]
    Conflict(#[from] Conflict),
    /// SQLite failed to read the schema, or to begin or commit the transaction.
    #[error("{0}")]
    Database(#[from] sqlx::Error),
}

pub(super) fn conflict(table: &str, message: impl Into<String>) -> Error {
    Error::Conflict(Conflict { table: table.to_owned(), message: message.into() })
}

/// Fails with the first conflict, if there is one.
pub(super) fn first(conflicts: Vec<Conflict>) -> Result<(), Error> {
    conflicts.into_iter().next().map_or(Ok(()), |conflict| Err(conflict.into()))
}
