//! The text of a server error that has no variant of its own.

use std::borrow::Cow;
use std::error::Error;
use std::fmt;

use sqlx::error::{DatabaseError, ErrorKind};
use sqlx::postgres::PgDatabaseError;

/// Makes a server error print its hint instead of "at line …". sqlx prints the line in the server's
/// source code, which reads like a line of the statement.
///
/// The result is still sqlx's error, and still downcasts to [`PgDatabaseError`].
pub(super) fn reworded(error: sqlx::Error) -> sqlx::Error {
    match error {
        sqlx::Error::Database(error) => sqlx::Error::Database(Box::new(Reworded(error))),
        other => other,
    }
}

#[derive(Debug)]
struct Reworded(Box<dyn DatabaseError>);

impl fmt::Display for Reworded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.message())?;
        let hint = self.0.try_downcast_ref().and_then(PgDatabaseError::hint);
        hint.map_or(Ok(()), |hint| write!(f, "; hint: {hint}"))
    }
}

impl Error for Reworded {}

impl DatabaseError for Reworded {
    fn message(&self) -> &str {
        self.0.message()
    }

    fn code(&self) -> Option<Cow<'_, str>> {
        self.0.code()
    }

    // sqlx hides the next three methods, but the trait requires them, and downcasts use them.
    fn as_error(&self) -> &(dyn Error + Send + Sync + 'static) {
        self.0.as_error()
    }

    fn as_error_mut(&mut self) -> &mut (dyn Error + Send + Sync + 'static) {
        self.0.as_error_mut()
    }

    fn into_error(self: Box<Self>) -> Box<dyn Error + Send + Sync + 'static> {
        self.0.into_error()
    }

    fn constraint(&self) -> Option<&str> {
        self.0.constraint()
    }

    fn table(&self) -> Option<&str> {
        self.0.table()
    }

    fn kind(&self) -> ErrorKind {
        self.0.kind()
    }
}
