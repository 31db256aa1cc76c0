//! Service errors and their conversion to problem details (RFC 9457).

mod cause;
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
mod database;
mod format;
mod message;
mod problem;
mod variants;

pub use cause::of_cause;
pub use format::ErrorFormat;
pub(crate) use message::Message;
pub(crate) use problem::{ENVELOPE_CODE, PROBLEM_JSON};
pub use problem::{Problem, ProblemType};
pub(crate) use variants::Variants;
pub use variants::{ErrorEnum, NoStdError};

use http::StatusCode;
use std::fmt;

/// An error of any type, boxed.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// The result of a service's method. Without `E` the error is [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The error of a service's method that doesn't declare its own.
///
/// It holds one of two kinds of errors:
///
/// - Every [`std::error::Error`] and every [`BoxError`] becomes one with `?`. The caller sees a bare
///   500, the log gets the message and its causes. But a missing row of the ORM is a 404, a
///   duplicate or a broken reference a 409, and an invalid value a 422.
/// - An error that is meant for the caller is made with [`Error::new`], with one of the
///   constructors that are named for a status, or from a [`Problem`]. The caller sees its text.
///
/// Because every error converts into it, it isn't a [`std::error::Error`] itself. It dereferences to
/// one, so a variant of an error enum can hold it with `#[from]`, and it keeps its response there.
///
/// ```
/// use doudou_rt::{Error, Result};
///
/// fn age(text: &str) -> Result<u8> {
///     if text.is_empty() {
///         return Err(Error::bad_request("the age is empty")); // 400, with this text
///     }
///     Ok(text.parse()?) // 500, without the text
/// }
/// assert_eq!(age("").unwrap_err().status(), 400);
/// assert_eq!(age("x").unwrap_err().status(), 500);
/// ```
pub struct Error(Box<Kind>);

enum Kind {
    Shown(Problem),
    Hidden(BoxError),
}

impl Error {
    /// An error with a status and a text for the caller.
    ///
    /// A status outside 100 to 999 becomes 500.
    pub fn new(status: u16, detail: impl fmt::Display) -> Self {
        Self::shown(Problem::new(status).with_detail(detail))
    }

    /// 400: the request is invalid.
    pub fn bad_request(detail: impl fmt::Display) -> Self {
        Self::new(400, detail)
    }

    /// 401: credentials are missing or invalid.
    pub fn unauthorized(detail: impl fmt::Display) -> Self {
        Self::new(401, detail)
    }

    /// 403: the caller lacks permission.
    pub fn forbidden(detail: impl fmt::Display) -> Self {
        Self::new(403, detail)
    }

    /// 404: the resource doesn't exist.
    pub fn not_found(detail: impl fmt::Display) -> Self {
        Self::new(404, detail)
    }

    /// 409: the request conflicts with the current state of the resource.
    pub fn conflict(detail: impl fmt::Display) -> Self {
        Self::new(409, detail)
    }

    /// 422: the request is well-formed but can't be processed.
    pub fn unprocessable(detail: impl fmt::Display) -> Self {
        Self::new(422, detail)
    }

    /// 429: the caller exceeded a rate limit.
    pub fn too_many_requests(detail: impl fmt::Display) -> Self {
        Self::new(429, detail)
    }

    /// 503: the service is temporarily unavailable.
    pub fn unavailable(detail: impl fmt::Display) -> Self {
        Self::new(503, detail)
    }

    /// The HTTP status of the response.
    pub fn status(&self) -> StatusCode {
        match &*self.0 {
            Kind::Shown(problem) => problem.status,
            Kind::Hidden(error) => cause::of_boxed(error)
                .map_or(StatusCode::INTERNAL_SERVER_ERROR, |problem| problem.status),
        }
    }

    /// Returns the wrapped error if it is a `T`.
    pub fn downcast_ref<T: std::error::Error + 'static>(&self) -> Option<&T> {
        match &*self.0 {
            Kind::Shown(problem) => (problem as &(dyn std::error::Error + 'static)).downcast_ref(),
            Kind::Hidden(error) => error.downcast_ref(),
        }
    }

    /// Returns the wrapped error, with its causes.
    #[cfg(feature = "jobs")]
    pub(crate) fn as_std(&self) -> &(dyn std::error::Error + 'static) {
        &**self
    }

    /// Returns the response, unless the error is hidden from the caller.
    fn visible(&self) -> Option<Problem> {
        match &*self.0 {
            Kind::Shown(problem) => Some(problem.clone()),
            Kind::Hidden(error) => cause::of_boxed(error),
        }
    }

    fn shown(problem: Problem) -> Self {
        Self(Box::new(Kind::Shown(problem)))
    }

    fn boxed(error: BoxError) -> Self {
        match error.downcast::<Problem>() {
            Ok(problem) => Self::shown(*problem),
            Err(error) => Self(Box::new(Kind::Hidden(error))),
        }
    }
}

impl<E: Into<BoxError>> From<E> for Error {
    fn from(error: E) -> Self {
        Self::boxed(error.into())
    }
}

impl std::ops::Deref for Error {
    type Target = dyn std::error::Error + Send + Sync;

    fn deref(&self) -> &Self::Target {
        match &*self.0 {
            Kind::Shown(problem) => problem,
            Kind::Hidden(error) => &**error,
        }
    }
}

impl ProblemType for Error {
    fn to_problem(&self) -> Problem {
        self.visible().unwrap_or_else(|| Problem::internal(&**self))
    }

    fn from_problem(problem: Problem) -> std::result::Result<Self, Problem> {
        Err(problem)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.0 {
            Kind::Shown(problem) => problem.fmt(f),
            Kind::Hidden(error) => error.fmt(f),
        }
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.0 {
            Kind::Shown(problem) => fmt::Debug::fmt(problem, f),
            Kind::Hidden(error) => fmt::Display::fmt(&Chain(&**error), f),
        }
    }
}

/// An error and its causes on one line.
pub(crate) struct Chain<'a>(pub(crate) &'a dyn std::error::Error);

impl fmt::Display for Chain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.0.to_string();
        f.write_str(&message)?;
        let mut source = self.0.source();
        while let Some(cause) = source {
            // Some errors include their causes in their own message.
            let suffix = format!(": {cause}");
            if !includes_cause(&message, &suffix) {
                f.write_str(&suffix)?;
            }
            source = cause.source();
        }
        Ok(())
    }
}

/// Whether a message of the form `a: b: c` has a cause at its end, or followed by a colon. `suffix`
/// is the text of the cause with a leading `: `.
fn includes_cause(message: &str, suffix: &str) -> bool {
    // The separator before `message` lets its first part match too.
    message.ends_with(suffix) || format!(": {message}").contains(&format!("{suffix}: "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("saving the user failed")]
    struct Saving(#[source] std::io::Error);

    fn failing() -> Result<()> {
        Err(Saving(std::io::Error::other("the disk is full")))?
    }

    #[test]
    fn any_error_is_a_500_that_hides_its_text() {
        let error = failing().unwrap_err();
        assert_eq!(error.to_string(), "saving the user failed");
        assert_eq!(format!("{error:?}"), "saving the user failed: the disk is full");
        assert!(error.downcast_ref::<Saving>().is_some());
        let problem = error.to_problem();
        assert_eq!(problem.status, 500);
        let sent = serde_json::to_string(&problem).unwrap();
        assert!(!sent.contains("saving") && !sent.contains("disk"), "{sent}");
    }

    #[test]
    fn a_problem_stays_itself_through_the_question_mark() {
        fn answer() -> Result<()> {
            Err(Problem::new(402).with_code("Unpaid").with_detail("pay first"))?
        }
        let error = answer().unwrap_err();
        assert_eq!(error.status(), 402);
        assert_eq!(error.to_problem().code(), Some("Unpaid"));
        assert_eq!(error.to_string(), "402 Payment Required: pay first");
    }

    #[test]
    fn a_boxed_error_converts_with_the_question_mark() {
        fn start(boxed: BoxError) -> Result<()> {
            Err(boxed)?
        }
        let error = start(Saving(std::io::Error::other("the disk is full")).into()).unwrap_err();
        assert_eq!(format!("{error:?}"), "saving the user failed: the disk is full");
        assert!(error.downcast_ref::<Saving>().is_some());
        assert_eq!(start("a text".into()).unwrap_err().to_string(), "a text");
    }

    #[test]
    fn an_error_is_one_pointer() {
        assert_eq!(size_of::<Error>(), size_of::<usize>());
    }
}
