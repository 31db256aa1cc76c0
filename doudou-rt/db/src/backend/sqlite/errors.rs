//! Recognizes SQLite's errors, and raises our own from SQL.

use doudou_model::declared::IndexKind;
use sqlx::error::DatabaseError;

use crate::driver::Failure;
use crate::driver::errors::{self, duplicate, missing, missing_column, missing_table};
use crate::error::Error;
use crate::table::{Column, Shape};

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

fn raised(message: &str) -> Option<Error> {
    let (fault, column) = message.split_once("'doudou:")?.1.split('\'').next()?.split_once(':')?;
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
    // These come before the commit is written: no transaction, a lock, a read-only file, a full
    // disk, a constraint and a failed write. A failed flush, for example, comes after it.
    !code.is_some_and(|code| matches!(code & 0xff, 1 | 5 | 6 | 8 | 13 | 19) || code == 778)
}

/// Returns whether a message ends in `table.column`, for a column that the table's struct lacks.
fn lacks_column(shape: &Shape, message: &str) -> bool {
    let message = message.to_lowercase();
    let table = format!("{}.", shape.name().to_lowercase());
    message.split_once(&table).is_some_and(|(_, column)| shape.position(column).is_none())
}

fn recognize(error: &dyn DatabaseError, shape: Option<&'static Shape>) -> Option<Error> {
    let code: u32 = error.code()?.parse().ok()?;
    let message = error.message();
    let says = |texts: &[&str]| texts.iter().any(|text| message.contains(text));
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
        (_, 1811) => Error::Raised { code: None, message: message.to_owned() },
        (_, 1299) if shape.is_some_and(|shape| lacks_column(shape, message)) => missing(message),
        // Too big, not an integer key, or against CHECK, NOT NULL or the column's type.
        (_, 18 | 20 | 275 | 1299 | 3091) => Error::invalid(message),
        (1, _) if says(&["no such column", "has no column"]) => missing_column(message, shape),
        (1, _) if says(&["no such table"]) => missing_table(message),
        (1, _) if says(&["too many SQL variables", "tree is too large", "integer overflow"]) => {
            Error::invalid(message)
        }
        (1, _) => raised(message)?,
        (5 | 6, _) => Error::LockTimeout,
        (8, _) => Error::ReadOnly,
        _ => return None,
    })
}
