//! Recognizes the errors of the server by their numbers.

use sqlx::error::DatabaseError;
use sqlx::mysql::MySqlDatabaseError;

use crate::driver::Failure;
use crate::driver::errors::{
    self, duplicate, lost, misfit, missing, missing_column, missing_table, warn_once,
};
use crate::error::Error;
use crate::table::Shape;

/// "Subquery returns more than 1 row".
pub(super) const MULTIROW_SUBQUERY: u16 = 1242;
/// "This command is not supported in the prepared statement protocol".
pub(super) const NOT_PREPARABLE: u16 = 1295;
pub(super) const NOT_SUPPORTED: u16 = 1235;
pub(super) const NO_SUCH_SAVEPOINT: u16 = 1305;
pub(super) const NO_SUCH_TABLE: u16 = 1146;
const SIGNAL: u16 = 1644;
pub(super) const TOO_MANY_PREPARED: u16 = 1461;

pub(super) fn number(error: &sqlx::Error) -> Option<u16> {
    error.as_database_error()?.try_downcast_ref().map(MySqlDatabaseError::number)
}

/// Returns whether a login failed because the server or the account has too many connections.
pub(super) fn is_full(error: &sqlx::Error) -> bool {
    matches!(number(error), Some(1040 | 1203 | 1226))
}

/// Returns whether the account lacks a privilege on a table or a column.
pub(super) fn is_denial(error: &Error) -> bool {
    let Error::Other(cause) = error else { return false };
    matches!(cause.downcast_ref().and_then(number), Some(1142 | 1143))
}

/// Returns whether a later login may succeed. The relay for a CA file reports a server that it
/// cannot reach as one that shuts down.
pub(super) fn may_pass(error: &sqlx::Error) -> bool {
    matches!(error, sqlx::Error::Io(_)) || is_full(error) || number(error) == Some(1053)
}

/// Returns whether `KILL QUERY`, `max_execution_time` or `max_statement_time` has stopped a
/// statement. During a sort, MariaDB reports that as 1028.
pub(super) fn is_stopped(error: &sqlx::Error) -> bool {
    matches!(number(error), Some(1028 | 1317 | 1969 | 3024))
}

/// Logs the remedy for the developer, because the returned message reaches the service's caller.
fn beyond_charset(cause: &str, shape: Option<&'static Shape>) -> Error {
    let table = shape.map_or_default(|shape| format!(" of `{}`", shape.name()));
    warn_once(format!(
        "the charset of a column{table} cannot hold a text ({cause}); declare \
         `#[dd(charset = \"utf8mb4\")]` and sync, or convert it in the program that owns the table"
    ));
    Error::invalid("a text has a character that is not supported here, such as an emoji")
}

pub(super) fn classify(error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
    errors::classify(error, |error: &dyn DatabaseError| {
        let error = error.try_downcast_ref::<MySqlDatabaseError>()?;
        if let Some(known) = recognize(error.number(), error.message(), shape) {
            return Some(known);
        }
        let is_raised = error.number() == SIGNAL || error.code() == Some("45000");
        if !is_raised {
            return None;
        }
        let code = error.code().map(str::to_owned);
        Some(Error::Raised { code, message: error.message().to_owned() })
    })
}

/// Converts a message of the form `Duplicate entry 'value' for key 'index'`.
fn duplicate_entry(message: &str, shape: Option<&'static Shape>) -> Option<Error> {
    // The value comes first and may contain quotes.
    let key = message.rsplit('\'').nth(1)?;
    // MySQL 8 writes `table.index`, but a dot may also belong to the name of a declared index.
    let is_declared = shape.is_some_and(|shape| shape.index(key).is_some());
    Some(match key.split_once('.') {
        Some((table, name)) if !is_declared => duplicate(shape, table, name),
        _ => duplicate(shape, "", key),
    })
}

/// Returns the column of a message that ends in `for column 'name' at row 1`. MariaDB may write
/// `` `shop`.`book`.`name` `` instead.
fn named_column(message: &str) -> Option<&str> {
    let (_, rest) = message.rsplit_once(" for column ")?;
    rest.rsplit(['\'', '`']).nth(1)
}

fn recognize(number: u16, message: &str, shape: Option<&'static Shape>) -> Option<Error> {
    Some(match number {
        1062 | 1586 => duplicate_entry(message, shape)?,
        1216 | 1217 | 1451 | 1452 => {
            let name = message
                .split_once("CONSTRAINT ")
                .and_then(|(_, rest)| rest.split(['`', '"']).nth(1));
            // A missing parent is reported with ``FOREIGN KEY (`a`, `b`) REFERENCES``.
            let columns = message.split_once("FOREIGN KEY (").filter(|_| number == 1452);
            let columns = columns.and_then(|(_, rest)| rest.split_once(')'));
            let field = shape.zip(columns).and_then(|(shape, (list, _))| {
                shape.field_names(list.split(['`', '"'])).first().copied()
            });
            Error::ForeignKey { constraint: name.map(str::to_owned), field }
        }
        1690 if message.contains(crate::sql::OTHER_TENANT) => {
            Error::invalid("a unique value is already in use by another tenant")
        }
        // The same number stands for a malformed number. The message quotes the text.
        1366 if message.starts_with("Incorrect string") => beyond_charset("error 1366", shape),
        1406 => misfit(message, shape, named_column(message), "it is too long"),
        1264 => misfit(message, shape, named_column(message), "it is out of range"),
        1265 | 1292 | 1366 => misfit(message, shape, named_column(message), "it is malformed"),
        // NULL, malformed, out of range, or against a check.
        1048 | 1416 | 1525 | 1690 | 3819 | 4025
        // Malformed or too deep JSON, and too many arguments.
        | 3140 | 3141 | 3157 | 1390 => Error::invalid(message),
        // Two columns with different collations are a fault of the tables, not of a value.
        1267 | 1270 | 1271 if message.matches("IMPLICIT").count() > 1 => missing(message),
        1267 | 1270 | 1271 | 3988 => beyond_charset(message, shape),
        // This message quotes the text, which must stay out of the log.
        3854 => beyond_charset("error 3854", shape),
        1054 => missing_column(message, shape),
        NO_SUCH_TABLE => missing_table(message),
        1364 => missing(message),
        1020 | 1213 => Error::Deadlock,
        // The engine's error 149 in a commit is a conflict with another Galera node.
        1180 if message.starts_with("Got error 149 ") => Error::Deadlock,
        1205 => Error::LockTimeout,
        1290 if !message.contains("read") => return None,
        1036 | 1290 | 1792 | 1836 | 1874 => Error::ReadOnly,
        // 1047 comes from a Galera node outside its cluster. After 1180, 3100 or 3101, the node may
        // have left its cluster when the others already had the transaction.
        1047 | 1053 | 1153 | 1180 | 1927 | 3100 | 3101 | 3796..=3798 | 4031 => lost(message),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_commit_that_is_known_to_be_undone_is_a_conflict() {
        let is_conflict =
            |number, text| matches!(recognize(number, text, None), Some(Error::Deadlock));
        assert!(!is_conflict(
            3101,
            "Plugin instructed the server to rollback the current transaction."
        ));
        assert!(is_conflict(
            1180,
            "Got error 149 - 'Lock deadlock; Retry transaction' during COMMIT"
        ));
        assert!(!is_conflict(1180, "Got error 6 \"No such device or address\" during COMMIT"));
    }
}
