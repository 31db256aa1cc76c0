//! Finds the response for the cause of an error, if the caller may see it.

use std::any::Any;

#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
use super::database::of_database;
use super::{BoxError, Error, Problem, ProblemType};

/// Converts an error variant without `#[status]`, whose `#[from]` field is `cause`.
///
/// A cause that the caller may see becomes the variant of `E` that has the name of its code, if
/// there is one. All other causes are logged and hidden.
pub fn of_cause<E: ProblemType + std::error::Error>(error: &E, cause: &dyn Any) -> Problem {
    let Some(problem) = visible_problem(cause) else { return Problem::internal(error) };
    let fields = problem.get::<Vec<serde_json::Value>>("errors");
    let problem = match E::from_problem(problem) {
        Ok(variant) => variant.to_problem(),
        Err(problem) => return problem,
    };
    match fields {
        Some(fields) if problem.extensions().all(|(name, _)| name != "errors") => {
            problem.with("errors", fields)
        }
        _ => problem,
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

/// Without the ORM, no error is one of the database.
#[cfg(not(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite")))]
fn of_database(never: &std::convert::Infallible) -> Option<Problem> {
    match *never {}
}
