//! The responses for failures that a request's data causes in the database.

use std::any::Any;

use super::{BoxError, Error, Problem, ProblemType};
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
use doudou_db::Error as DbError;

/// Converts an error variant without `#[status]`, whose `#[from]` field is `cause`.
///
/// A cause that the caller may see becomes the variant of `E` that has the name of its code, if
/// there is one. All other causes are logged and hidden.
pub fn of_cause<E: ProblemType + std::error::Error>(error: &E, cause: &dyn Any) -> Problem {
    let Some(problem) = visible_problem(cause) else { return Problem::internal(error) };
    match E::from_problem(problem) {
        Ok(variant) => variant.to_problem(),
        Err(problem) => problem,
    }
}

/// Returns the response for a cause of any type, unless it is hidden from the caller.
fn visible_problem(cause: &dyn Any) -> Option<Problem> {
    if let Some(boxed) = cause.downcast_ref::<BoxError>() {
        return of_boxed(boxed);
    }
    if let Some(error) = cause.downcast_ref::<Error>() {
        return error.visible();
    }
    cause.downcast_ref().and_then(of_database)
}

/// Returns the response for an error, if it is one of the database that the caller may see.
pub(super) fn of_boxed(error: &BoxError) -> Option<Problem> {
    error.downcast_ref().and_then(of_database)
}

#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
fn of_database(error: &DbError) -> Option<Problem> {
    let problem =
        |status, code, detail: String| Problem::new(status).with_code(code).with_detail(detail);
    Some(match error {
        DbError::NotFound { table, .. } => {
            problem(404, "NotFound", format!("there is no such {}", row_of(table)))
                .with("table", table)
        }
        DbError::Duplicate(index) => {
            // Only a generated name tells the columns.
            let detail = match index.name.strip_suffix("_idx") {
                Some(columns) => {
                    let columns = columns.replace('_', " ");
                    format!("another {} has the same {columns}", row_of(index.table))
                }
                None => format!("this {} exists already", row_of(index.table)),
            };
            problem(409, "Duplicate", detail).with("table", index.table).with("index", index.name)
        }
        DbError::ForeignKey { .. } => {
            let detail = "the request refers to something that doesn't exist, or removes something \
                          that is in use";
            problem(409, "ForeignKey", detail.to_owned())
        }
        DbError::Invalid { message, .. } => {
            let reason = without_value(message);
            problem(422, "Invalid", reason.clone()).with("reason", reason)
        }
        DbError::Denied { .. } => {
            problem(403, "Denied", "a policy of the database forbids this change".to_owned())
        }
        DbError::Connection(_)
        | DbError::PoolTimeout
        | DbError::ReadOnly
        | DbError::LockTimeout
        | DbError::Timeout
        | DbError::Unconfirmed => {
            crate::context::blame::dependency(crate::context::blame::Dependency::Database);
            return None;
        }
        _ => return None,
    })
}

/// Returns the words for one row of a table, such as `home address` or `entry in owners`.
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
fn row_of(table: &str) -> String {
    let words = table.replace('_', " ");
    // Names like `address`, `status` and `analysis` are singular.
    let is_plural = table.strip_suffix('s').is_some_and(|stem| !stem.ends_with(['s', 'u', 'i']));
    // A plural has no reliable singular: compare `movies` with `cities`.
    if is_plural { format!("entry in {words}") } else { words }
}

/// Hides the value that a database quotes in a message. It may be a stored one, of another user.
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
fn without_value(message: &str) -> String {
    // Other quotes enclose names, as in `column 'name'`.
    let opens_value =
        |at: usize| message[..at].ends_with(": ") || message[..at].ends_with("value ");
    let Some((start, quote)) = message.match_indices(['"', '\'']).find(|&(at, _)| opens_value(at))
    else {
        return message.to_owned();
    };

    // The value may contain quotes itself, so it extends to the last one.
    let rest = &message[start + quote.len()..];
    let after = rest.rsplit_once(quote).map_or("", |(_, after)| after);
    format!("{}***{after}", &message[..start])
}

/// Without the ORM, no error is one of the database.
#[cfg(not(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite")))]
fn of_database(never: &std::convert::Infallible) -> Option<Problem> {
    match *never {}
}

#[cfg(all(test, any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite")))]
mod tests {
    use super::*;

    #[test]
    fn a_plural_table_name_is_not_used_as_a_singular() {
        for (table, row) in [("owners", "entry in owners"), ("home_address", "home address")] {
            let error = DbError::Duplicate(doudou_db::Index { table, name: "PRIMARY" });
            let detail = of_database(&error).unwrap().detail.unwrap();
            assert_eq!(detail, format!("this {row} exists already"));
        }
    }

    #[test]
    fn a_value_in_the_message_of_a_database_is_not_sent() {
        for (message, shown) in [
            (
                r#"invalid input syntax for type bigint: "a"b""#,
                "invalid input syntax for type bigint: ***",
            ),
            (
                r#"value "99999" is out of range for type smallint"#,
                "value *** is out of range for type smallint",
            ),
            ("Truncated incorrect DOUBLE value: 'ada's'", "Truncated incorrect DOUBLE value: ***"),
            (
                "Data too long for column 'name' at row 1",
                "Data too long for column 'name' at row 1",
            ),
        ] {
            let problem = of_database(&doudou_db::__private::invalid(message.to_owned())).unwrap();
            assert_eq!(problem.detail.as_deref(), Some(shown));
        }
    }
}
