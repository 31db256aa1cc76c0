//! Turns the errors of sqlx into typed errors.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use doudou_ddl::model::IndexKind;
use sqlx::error::DatabaseError;
use sqlx::mysql::MySqlDatabaseError;

use crate::error::{Error, Index};
use crate::table::Shape;

pub(crate) fn classify(error: sqlx::Error, shape: Option<&'static Shape>) -> Error {
    let known = match &error {
        sqlx::Error::Database(error) => match error.try_downcast_ref::<MySqlDatabaseError>() {
            Some(error) => mysql(error.number(), error.message(), shape),
            None => sqlite(&**error, shape),
        },
        sqlx::Error::PoolTimedOut => Some(Error::PoolTimeout),
        sqlx::Error::PoolClosed => Some(Error::Connection("the connection pool is closed".into())),
        sqlx::Error::Io(_) | sqlx::Error::Tls(_) | sqlx::Error::WorkerCrashed => {
            Some(lost(&error.to_string()))
        }
        _ => None,
    };
    known.unwrap_or_else(|| Error::Other(error.into()))
}

/// Recognizes MySQL's "Subquery returns more than 1 row".
pub(super) fn is_multirow_subquery(error: &sqlx::Error) -> bool {
    let error = error.as_database_error().and_then(<dyn DatabaseError>::try_downcast_ref);
    error.map(MySqlDatabaseError::number) == Some(1242)
}

fn lost(message: &str) -> Error {
    Error::Connection(format!("the database connection was lost: {message}"))
}

fn missing(message: &str) -> Error {
    Error::Schema(format!(
        "{message}; `doudou-ddl plan` shows how the tables differ from the structs"
    ))
}

fn mysql(code: u16, message: &str, shape: Option<&'static Shape>) -> Option<Error> {
    Some(match code {
        1062 | 1586 => {
            // The value comes first and may contain quotes. MySQL 8 writes `table.index`.
            let key = message.rsplit('\'').nth(1)?;
            let is_declared = shape.is_some_and(|shape| shape.table().index(key).is_some());
            let (table, name) = key.split_once('.').filter(|_| !is_declared).unwrap_or(("", key));
            duplicate(shape, table, name)
        }
        1216 | 1217 | 1451 | 1452 => {
            let name = message
                .split_once("CONSTRAINT ")
                .and_then(|(_, rest)| rest.split(['`', '"']).nth(1));
            Error::ForeignKey { constraint: name.map(str::to_owned) }
        }
        // NULL, out of range, truncated, malformed, too long, or against a check.
        1048 | 1264 | 1265 | 1292 | 1366 | 1406 | 1690 | 3140 | 3819 | 4025 => {
            Error::invalid(message)
        }
        1054 | 1146 | 1364 => missing(message),
        1020 | 1213 => Error::Deadlock,
        1205 => Error::LockTimeout,
        1036 | 1290 | 1792 | 1836 => Error::ReadOnly,
        1053 | 1927 | 4031 => lost(message),
        _ => return None,
    })
}

fn sqlite(error: &dyn DatabaseError, shape: Option<&'static Shape>) -> Option<Error> {
    let (code, message): (u32, _) = (error.code()?.parse().ok()?, error.message());
    Some(match (code & 0xff, code) {
        (_, 1555 | 2067) => {
            // SQLite names the columns, `t.a, t.b`, or else `index 't.name'`.
            let (_, list) = message.split_once(": ")?;
            let (table, rest) =
                list.trim_start_matches("index '").trim_end_matches('\'').split_once('.')?;
            let columns = rest.replace(&format!(", {table}."), ",");
            let declared = shape.into_iter().flat_map(Shape::indexes).find(|index| {
                matches!(index.kind, IndexKind::Primary | IndexKind::Unique)
                    && index.columns().eq(columns.split(','))
            });
            duplicate(shape, table, declared.map_or(&columns, |index| &index.name))
        }
        (19, _) if message.starts_with("FOREIGN KEY") => Error::ForeignKey { constraint: None },
        // Too big, or against CHECK, NOT NULL or the column's type.
        (_, 18 | 275 | 1299 | 3091) => Error::invalid(message),
        (1, _)
            if ["no such column", "no such table", "has no column"]
                .iter()
                .any(|text| message.contains(text)) =>
        {
            missing(message)
        }
        (5 | 6, _) => Error::LockTimeout,
        (8, _) => Error::ReadOnly,
        _ => return None,
    })
}

fn duplicate(shape: Option<&'static Shape>, table: &str, name: &str) -> Error {
    let declared = shape.and_then(|shape| shape.table().index(name));
    Error::Duplicate(Index {
        table: shape.map_or_else(|| intern(table), Shape::name),
        name: declared.map_or_else(|| intern(name), |index| &index.name),
    })
}

/// Interns a name for the life of the process. The schema limits the number of names.
fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(name);
    name
}
