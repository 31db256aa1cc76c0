//! Converts PostgreSQL's errors to the ORM's errors, by their SQLSTATE codes.

use doudou_model::declared::{Index, IndexKind};
use doudou_model::postgres::names::{Key, clip, key_named};
use sqlx::postgres::{PgDatabaseError, PgSeverity};

use super::server_error::reworded;
use crate::driver::errors::{
    self, SEE_DRIFT, duplicate, lost, missing, missing_column, missing_table,
};
use crate::driver::{Damage, Failure};
use crate::error::Error;
use crate::sql::Builder;
use crate::table::{PRIMARY, Shape};

/// The error message for a statement whose cached parameter and column types no longer match its
/// tables.
pub(super) const CHANGED: &str = "a table of the statement has just changed; run it again";

pub(super) fn code(error: &sqlx::Error) -> Option<&str> {
    of_server(error).map(PgDatabaseError::code)
}

/// Returns whether an error means that the connection is closed. That includes any error of a
/// pooler, which is recognized by its missing `routine` field.
pub(super) fn is_lost(error: &sqlx::Error) -> bool {
    matches!(error, sqlx::Error::Io(_) | sqlx::Error::Tls(_))
        || of_server(error)
            .is_some_and(|error| error.severity() != PgSeverity::Error || error.routine().is_none())
}

fn is_changed(error: &sqlx::Error) -> bool {
    matches!(error, sqlx::Error::InvalidArgument(message) if message == CHANGED)
}

/// Returns whether a statement failed because its result columns changed after it was prepared.
/// Other prepared statements may then be outdated too.
pub(super) fn has_new_columns(error: &sqlx::Error) -> bool {
    is_changed(error)
        || of_server(error).is_some_and(|error| error.routine() == Some("RevalidateCachedQuery"))
}

fn of_server(error: &sqlx::Error) -> Option<&PgDatabaseError> {
    error.as_database_error()?.try_downcast_ref()
}

/// Returns whether a statement may have failed because its tables or types changed after it was
/// prepared, so that it can be prepared again and retried.
///
/// An error from inside a procedure never counts, because the procedure may already have committed.
pub(super) fn may_be_stale(error: &sqlx::Error) -> bool {
    is_changed(error)
        || of_server(error).is_some_and(|error| {
            let codes = ["0A000", "26000", "42703", "42704", "42804", "42883", "XX000"];
            // This routine fails if the type of a parameter was dropped after the statement was
            // prepared.
            let is_binding = error.routine() == Some("getTypeBinaryInputInfo");
            is_binding || error.r#where().is_none() && codes.contains(&error.code())
        })
}

/// Returns whether a statement failed because it isn't allowed inside a transaction block, like
/// `VACUUM` or a procedure that commits.
pub(super) fn refuses_transaction(error: &sqlx::Error) -> bool {
    of_server(error).is_some_and(|error| matches!(error.code(), "25001" | "2D000"))
}

pub(super) fn classify(
    error: sqlx::Error,
    shape: Option<&'static Shape>,
    builder: &Builder,
) -> Failure {
    let refusal = match (&error, of_server(&error)) {
        _ if is_changed(&error) => Error::Schema(CHANGED.into()),
        (sqlx::Error::InvalidArgument(message), _) => Error::invalid(message),
        (cause, Some(error)) if refuses_transaction(cause) => Error::Unsupported(format!(
            "{}; run it with `Db::execute`, outside `Db::transaction`, and without arguments or settings",
            error.message()
        )),
        _ => {
            return errors::classify(reworded(error), |error| {
                recognize(error.try_downcast_ref()?, shape, builder)
            });
        }
    };
    Failure { error: refusal, damage: Damage::Statement }
}

/// Converts a server error by its SQLSTATE, or returns `None` for an unknown one. The message never
/// includes the error's `DETAIL` field, which has the row's values.
fn recognize(
    error: &PgDatabaseError,
    shape: Option<&'static Shape>,
    builder: &Builder,
) -> Option<Error> {
    if builder.is_distributed()
        && let Some(known) = super::shard_errors::recognize(error, shape, builder)
    {
        return Some(known);
    }
    let code = error.code();
    let message = error.message();
    Some(match (code.get(..2)?, code) {
        (_, "23505") => {
            let (owner, name) = declared_key(error, shape, builder).unzip();
            let name = name.as_deref().or(error.constraint()).unwrap_or_default();
            duplicate(owner, error.table().unwrap_or_default(), name)
        }
        (_, "23001" | "23503") => {
            let name = declared_key(error, shape, builder).map(|(_, name)| name);
            Error::foreign_key(name.or(error.constraint().map(str::to_owned)))
        }
        (_, "23502") if shape.is_some_and(|shape| lacks_column(shape, error)) => missing(message),
        // Invalid data: a bad value, a violated constraint, an exceeded size limit, or a value for
        // a `GENERATED ALWAYS` column.
        ("22" | "23" | "44" | "54", _) | (_, "428C9") => Error::invalid(message),
        // Some types report an invalid input value as a syntax error. Unlike a real syntax error,
        // it has no position in the statement.
        (_, "42601") if error.position().is_none() && shape.is_some() => Error::invalid(message),
        (_, "3F000") => missing(message),
        (_, "42703") => missing_column(message, shape),
        (_, "42P01") => missing_table(message),
        (_, "42804" | "42883") if shape.is_some() => Error::Schema(format!(
            "{message}; if the query has raw SQL, use a function or operator that PostgreSQL has \
             for these types, or add a cast; otherwise {SEE_DRIFT}"
        )),
        (_, "40001" | "40P01") => Error::Deadlock,
        (_, "55P03") => Error::LockTimeout,
        (_, "57014") => Error::Timeout,
        (_, "25006") => Error::ReadOnly,
        (_, "42501") if error.routine() == Some("ExecWithCheckOptions") => {
            Error::Denied { message: message.to_owned() }
        }
        _ if code.starts_with("P0") || error.routine() == Some("exec_stmt_raise") => {
            Error::Raised { code: Some(code.to_owned()), message: message.to_owned() }
        }
        // The server raised this connection error about a foreign server, so our own connection is
        // intact. A pooler's error would have no `routine` field.
        ("08" | "57", _) if error.severity() == PgSeverity::Error && error.routine().is_some() => {
            return None;
        }
        ("08" | "57", _) | (_, "25P03" | "25P04") => lost(message),
        _ => return None,
    })
}

/// Returns whether the error names a column that the table's struct has no field for.
fn lacks_column(shape: &Shape, error: &PgDatabaseError) -> bool {
    let is_unknown = |name| shape.columns().iter().all(|column| clip(&column.name) != name);
    // An error with a context (`Where` field) comes from a statement in a trigger, and may concern
    // another table.
    error.r#where().is_none() && error.column().is_some_and(is_unknown)
}

/// Returns the table of a violated unique or foreign key, and the key's name as it is declared in
/// the ORM.
fn declared_key(
    error: &PgDatabaseError,
    statement: Option<&'static Shape>,
    builder: &Builder,
) -> Option<(&'static Shape, String)> {
    let shape = violated_table(error, statement, builder)?;
    let table = (shape.define)(&builder.prefix);
    let name = match key_named(&table, error.constraint()?) {
        Some(Key::Index(index)) if index.kind == IndexKind::Primary => PRIMARY,
        Some(Key::Index(index)) => &index.name,
        Some(Key::Foreign(key)) => &key.name,
        // The index has a name that isn't declared.
        _ if error.code() == "23505" => &index_by_columns(shape, error)?.name,
        _ => return None,
    };
    Some((shape, name.to_owned()))
}

/// Returns the table whose key an error reports. `statement` is the statement's own table.
fn violated_table(
    error: &PgDatabaseError,
    statement: Option<&'static Shape>,
    builder: &Builder,
) -> Option<&'static Shape> {
    let is_named = |shape: &Shape| {
        let namespace = shape.table().namespace.as_deref();
        shape.table().partition_of.is_none()
            && error.table() == Some(clip(&builder.table(shape)))
            && namespace.is_none_or(|namespace| error.schema() == Some(namespace))
    };
    if statement.is_some_and(is_named) {
        return statement;
    }
    if let Some(shape) = builder.find_table(is_named) {
        return Some(shape);
    }
    // An error in a partition names the partition, so fall back to the statement's own table. Don't
    // do that for an error from a trigger, which has a context (`Where` field).
    if error.r#where().is_none() { statement } else { None }
}

/// Finds a unique index by the columns in an error's detail: `Key (a, "B")=(1, 2) …`.
fn index_by_columns<'a>(shape: &'a Shape, error: &PgDatabaseError) -> Option<&'a Index> {
    let (before_values, _) = error.detail()?.split_once(")=(")?;
    let (_, quoted) = before_values.split_once('(')?;
    let list = quoted.replace('"', "");
    let columns = || list.split(", ");
    let mut unique = shape.indexes().filter(|index| index.kind <= IndexKind::Unique);
    unique.find(|index| index.columns().eq(columns()) || shape.former_columns(index).eq(columns()))
}
