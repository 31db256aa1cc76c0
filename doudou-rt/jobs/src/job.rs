//! A job on its way into the database.

use std::borrow::Cow;
use std::fmt;
use std::pin::Pin;
use std::time::{Duration, SystemTime};

use doudou_db::__private::invalid;
use doudou_db::{Db, Error, Result};
use serde::Serialize;

use crate::context::Context;
use crate::store::{Due, LONGEST_NAME, New, Store, millis, since_1970};

/// The size limit of a payload, in bytes.
const LARGEST: usize = 1 << 20;

/// A call of a job's method with its arguments. [`later`](Self::later) stores it.
#[must_use = "a job does nothing until `.later(&db).await` stores it"]
pub struct Job(Result<(Cow<'static, str>, String)>);

impl Job {
    /// Encodes a payload. An error is returned when the job is stored.
    #[doc(hidden)]
    pub fn new(kind: impl Into<Cow<'static, str>>, payload: &impl Serialize) -> Self {
        Self::checked(kind.into(), serde_json::to_string(payload))
    }

    fn checked(kind: Cow<'static, str>, payload: serde_json::Result<String>) -> Self {
        Self(match payload {
            _ if kind.chars().count() > LONGEST_NAME => Err(Error::Unsupported(format!(
                "the name of the job `{kind}` has more than {LONGEST_NAME} characters"
            ))),
            Ok(payload) if payload.len() > LARGEST => Err(invalid(format!(
                "the arguments of the job `{kind}` have {} bytes as JSON, and the limit is 1 MiB; \
                 store the data in a table, and pass its key",
                payload.len()
            ))),
            Ok(payload) => Ok((kind, payload)),
            Err(error) => Err(Error::Unsupported(format!(
                "the arguments of the job `{kind}` can't be written as JSON: {error}"
            ))),
        })
    }

    /// Creates a job that fails to be stored.
    #[doc(hidden)]
    pub fn refused(error: Error) -> Self {
        Self(Err(error))
    }

    /// Stores the job when the result is awaited. If `db` is a transaction, the job exists exactly
    /// if that commits.
    pub fn later(self, db: &Db) -> Later {
        Later { job: self, db: db.clone(), due: Due::After(0), key: None }
    }
}

/// Omits the payload, which may have secrets.
impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Job").field(&self.0.as_ref().map(|(kind, _)| kind)).finish()
    }
}

/// A job that is stored when this value is awaited.
///
/// The result is the id of the job, or `None` if its [`unique`](Self::unique) key is taken.
/// Arguments above 1 MiB of JSON fail with `Error::Invalid`.
#[derive(Debug)]
#[must_use = "a job is not stored until this is awaited"]
pub struct Later {
    job: Job,
    db: Db,
    due: Due,
    key: Option<String>,
}

impl Later {
    /// Runs the job no sooner than this long after it was stored, by the database's clock.
    pub fn delay(self, delay: Duration) -> Self {
        Self { due: Due::After(millis(delay)), ..self }
    }

    /// Runs the job no sooner than at this time, by the database's clock.
    pub fn at(self, time: impl Into<SystemTime>) -> Self {
        Self { due: Due::At(since_1970(time.into())), ..self }
    }

    /// Stores nothing if a job of the same method with this key is waiting or running.
    ///
    /// A key of more than 190 characters fails with `Error::Invalid`.
    #[allow(clippy::needless_pass_by_value, reason = "callers pass numbers and `format!`")]
    pub fn unique(self, key: impl fmt::Display) -> Self {
        Self { key: Some(key.to_string()), ..self }
    }

    async fn store(self) -> Result<Option<String>> {
        let Self { job, db, due, key } = self;
        let (kind, payload) = job.0?;
        if key.as_ref().is_some_and(|key| key.chars().count() > LONGEST_NAME || key.contains('\0'))
        {
            return Err(invalid(format!(
                "the unique key of the job `{kind}` may have {LONGEST_NAME} characters, and no NUL"
            )));
        }
        let context = Context::of_current_request();
        Store::of(&db).insert(New { kind: &kind, payload, context, key, due }).await
    }
}

impl IntoFuture for Later {
    type Output = Result<Option<String>>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.store())
    }
}

/// Removes a job by its id. Returns whether it existed.
///
/// A running attempt is not interrupted, but its transaction is rolled back, and none follows it.
pub async fn cancel(db: &Db, id: &str) -> Result<bool> {
    Store::of(db).cancel(id).await
}
