//! Recognizes SQLite's errors, and raises our own from SQL.

use std::collections::BTreeSet;

use doudou_model::declared::IndexKind;
use sqlx::error::DatabaseError;

use crate::driver::Failure;
use crate::driver::errors::{self, duplicate, misfit, missing, missing_column, missing_table};
use crate::error::Error;
use crate::table::{Column, Shape};

// The primary result codes, with SQLite's names. They are the low byte of an extended code.
const ERROR: u32 = 1;
const BUSY: u32 = 5;
const LOCKED: u32 = 6;
const READONLY: u32 = 8;
const FULL: u32 = 13;
const TOOBIG: u32 = 18;
const CONSTRAINT: u32 = 19;
const MISMATCH: u32 = 20;

// The extended result codes.
const CONSTRAINT_CHECK: u32 = 275;
const IOERR_WRITE: u32 = 778;
const CONSTRAINT_NOTNULL: u32 = 1299;
const CONSTRAINT_PRIMARYKEY: u32 = 1555;
const CONSTRAINT_TRIGGER: u32 = 1811;
const CONSTRAINT_UNIQUE: u32 = 2067;
const CONSTRAINT_DATATYPE: u32 = 3091;

/// An error that a statement raises for a value of a column.
#[derive(Clone, Copy)]
pub(super) enum Fault {
    /// The stored value has a form that the field cannot compare or add.
    Form,
    /// A sum is too large.
    Range,
}

/// Stands for [`Fault::Form`] in the message if the value is the result of raw SQL.
const RAW_SQL: &str = "sql";

/// Returns SQL that fails when it is evaluated. Outside a trigger, SQLite has no statement for that,
/// but it quotes a malformed JSON path in its message.
pub(super) fn raise(fault: Fault, column: &Column) -> String {
    let name = column.name.replace(|c: char| !c.is_alphanumeric(), "_");
    let fault = match fault {
        Fault::Form if column.is_raw_sql => RAW_SQL.to_owned(),
        _ => (fault as u8).to_string(),
    };
    format!("json_extract('0', 'doudou:{fault}:{name}')")
}

/// Recognizes the error from the SQL of [`raise`].
fn raised(message: &str) -> Option<Error> {
    let (_, rest) = message.split_once("'doudou:")?;
    let quoted = rest.split('\'').next()?;
    let (fault, column) = quoted.split_once(':')?;
    if fault == (Fault::Range as u8).to_string() {
        return Some(Error::invalid(format!("the result for the column `{column}` is too large")));
    }
    let reason = if fault == RAW_SQL {
        // The check of the form evaluates the expression more than once.
        "the result of a `sql::<V, _>` expression does not fit `V`, or changes with each \
         evaluation, so it cannot be compared, sorted or added; choose the `V` that the expression \
         returns, such as `i64` for `random()`"
    } else {
        "a stored value does not fit the field's type, so it cannot be compared or added; \
         correct the value or the field"
    };
    Some(Error::Decode { column: column.to_owned(), reason: reason.into() })
}

pub(super) fn classify(error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
    errors::classify(error, |error| recognize(error, shape))
}

/// Returns whether a commit that failed with this error may have taken effect.
pub(super) fn may_have_committed(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code()?.parse::<u32>().ok());
    let Some(code) = code else { return true };
    // `ERROR` means that there is no transaction. A failed flush, for example, comes after the
    // commit is written.
    let precedes_commit =
        matches!(code & 0xff, ERROR | BUSY | LOCKED | READONLY | FULL | CONSTRAINT)
            || code == IOERR_WRITE;
    !precedes_commit
}

/// Returns whether a message ends in `table.column`, for a column that the table's struct lacks.
fn lacks_column(shape: &Shape, message: &str) -> bool {
    let message = message.to_lowercase();
    let table = format!("{}.", shape.name().to_lowercase());
    message.split_once(&table).is_some_and(|(_, column)| shape.position(column).is_none())
}

/// Converts the message of a unique violation. It ends with the columns, as in `t.a, t.b`, or else
/// with `index 't.name'`.
fn unique_violation(message: &str, shape: Option<&'static Shape>) -> Option<Error> {
    let (_, list) = message.split_once(": ")?;
    let (table, rest) =
        list.trim_start_matches("index '").trim_end_matches('\'').split_once('.')?;
    let columns = rest.replace(&format!(", {table}."), ",");
    let declared = shape.into_iter().flat_map(Shape::indexes).find(|index| {
        matches!(index.kind, IndexKind::Primary | IndexKind::Unique)
            && index.columns().eq(columns.split(','))
    });
    Some(duplicate(shape, table, declared.map_or(&columns, |index| &index.name)))
}

/// Converts the message of a failed check. It ends with the check's SQL, unless that has a name.
fn failed_check(message: &str, shape: Option<&'static Shape>) -> Error {
    let names: BTreeSet<_> = message.split('"').skip(1).step_by(2).collect();
    let column = if names.len() == 1 { names.first().copied() } else { None };
    let is_length = message.contains(": length(") && message.contains(") <= ");
    let reason = if is_length { "it is too long" } else { "the column doesn't allow it" };
    misfit(message, shape, column, reason)
}

fn recognize(error: &dyn DatabaseError, shape: Option<&'static Shape>) -> Option<Error> {
    let code: u32 = error.code()?.parse().ok()?;
    let message = error.message();
    let says = |texts: &[&str]| texts.iter().any(|text| message.contains(text));
    Some(match (code & 0xff, code) {
        (_, CONSTRAINT_PRIMARYKEY | CONSTRAINT_UNIQUE) => unique_violation(message, shape)?,
        (CONSTRAINT, _) if message.starts_with("FOREIGN KEY") => Error::foreign_key(None),
        (_, CONSTRAINT_TRIGGER) => Error::Raised { code: None, message: message.to_owned() },
        (_, CONSTRAINT_NOTNULL) if shape.is_some_and(|shape| lacks_column(shape, message)) => {
            missing(message)
        }
        (_, CONSTRAINT_CHECK) => failed_check(message, shape),
        // `MISMATCH` means a key that is not an integer.
        (_, TOOBIG | MISMATCH | CONSTRAINT_NOTNULL | CONSTRAINT_DATATYPE) => {
            Error::invalid(message)
        }
        (ERROR, _) if says(&["no such column", "has no column"]) => missing_column(message, shape),
        (ERROR, _) if says(&["no such table"]) => missing_table(message),
        (ERROR, _)
            if says(&["too many SQL variables", "tree is too large", "integer overflow"]) =>
        {
            Error::invalid(message)
        }
        (ERROR, _) => raised(message)?,
        (BUSY | LOCKED, _) => Error::LockTimeout,
        (READONLY, _) => Error::ReadOnly,
        _ => return None,
    })
}
