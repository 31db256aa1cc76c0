//! The errors that are the same on every database.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use doudou_model::declared::names::index_name;
use doudou_model::declared::{self, IndexKind};
use sqlx::error::DatabaseError;

use super::physical::{Damage, Failure};
use crate::error::{Error, Index};
use crate::table::Shape;

/// Converts an error of sqlx. `known` recognizes the errors of the database.
pub(crate) fn classify(
    error: sqlx::Error,
    known: impl FnOnce(&dyn DatabaseError) -> Option<Error>,
) -> Failure {
    let known = match &error {
        sqlx::Error::Database(error) => known(&**error),
        sqlx::Error::PoolTimedOut => Some(Error::PoolTimeout),
        sqlx::Error::PoolClosed => Some(closed()),
        sqlx::Error::Io(_) | sqlx::Error::Tls(_) | sqlx::Error::WorkerCrashed => Some(lost(&error)),
        // The driver may now wait for an answer that never comes.
        _ => return Failure { error: Error::Other(error.into()), damage: Damage::Connection },
    };
    known.unwrap_or_else(|| Error::Other(error.into())).into()
}

pub(super) fn closed() -> Error {
    Error::Connection("the connection pool is closed".into())
}

pub(crate) fn lost(cause: impl std::fmt::Display) -> Error {
    Error::Connection(format!("the database connection was lost: {cause}"))
}

/// The advice for a schema error. It doesn't suggest a plan, which would leave out the tables that
/// another program owns.
pub(crate) const SEE_DRIFT: &str =
    "`doudou ddl check` shows how the tables differ from the structs";

pub(crate) fn missing(message: &str) -> Error {
    Error::Schema(format!("{message}; {SEE_DRIFT}"))
}

/// Returns the error for a missing table or view. The statement's own table doesn't show which of
/// the two it is, because a join or raw SQL can name others.
pub(crate) fn missing_table(message: &str) -> Error {
    Error::Schema(format!(
        "{message}; if it is a view, run its `CREATE VIEW`, because migrations don't create views; \
         otherwise {SEE_DRIFT}"
    ))
}

/// Returns the error for a missing column. `shape` is the statement's own table or view.
pub(crate) fn missing_column(message: &str, shape: Option<&Shape>) -> Error {
    let Some(view) = shape.filter(|shape| shape.table().is_view) else { return missing(message) };
    Error::Schema(format!(
        "{message}; if the view `{}` lacks the column, replace the view in SQL, because migrations \
         don't change views; otherwise {SEE_DRIFT}",
        view.name()
    ))
}

/// Returns the error for the index `name`. `table` is used only if the shape is unknown.
pub(crate) fn duplicate(shape: Option<&'static Shape>, table: &str, name: &str) -> Error {
    let Some(shape) = shape else {
        return Error::Duplicate(Index { table: intern(table), name: intern(name) });
    };
    // While a column has two names, the index on the old one may fire.
    let declared =
        shape.index(name).or_else(|| shape.indexes().find(|index| was_named(shape, index, name)));
    let name = match declared {
        Some(index) => index.name.as_str(),
        None => intern(name),
    };
    Error::Duplicate(Index { table: shape.name(), name })
}

/// Returns the error for a server's refusal of a value. `reason` is that of a
/// [`Misfit`](crate::error::Misfit), which the error has if the statement's table has the `column`.
pub(crate) fn misfit(
    message: &str,
    shape: Option<&'static Shape>,
    column: Option<&str>,
    reason: &str,
) -> Error {
    let found = shape.zip(column).and_then(|(shape, name)| Some((shape, shape.position(name)?)));
    match found {
        Some((shape, at)) => Error::misfit(message.to_owned(), shape.field_name(at), reason),
        None => Error::invalid(message),
    }
}

/// Whether `index` is unique, and `name` is its generated name or its list of columns from before
/// their renames.
fn was_named(shape: &Shape, index: &declared::Index, name: &str) -> bool {
    let former_columns = || shape.former_columns(index);
    index.kind == IndexKind::Unique
        && (index_name(former_columns()) == name || former_columns().eq(name.split(',')))
}

/// Logs a warning about the calling code, once for each of the first 1,000 texts.
pub fn warn_once(text: impl AsRef<str>) {
    let text = text.as_ref();
    if doudou_text::is_first(module_path!(), text, 1000) {
        doudou_text::log!(WARN, "{text}");
    }
}

/// Returns the error for raw SQL on the pool that only one of its sessions would remember.
/// `subject` must contain no value.
pub(crate) fn needs_connection(subject: &str) -> Error {
    Error::Unsupported(format!(
        "{subject} would change one session of the pool, which any later operation may get; \
         run it and the statements that need it on one `Db::connection`"
    ))
}

/// Interns a name for the life of the process. The schema limits the number of names.
fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(name);
    name
}
