//! Decides from a method's error whether its job is retried.

use std::fmt::Display;
use std::iter::successors;
use std::time::{Duration, SystemTime};

use doudou_jobs::Failure;

use crate::Error;
use crate::error::Chain;

/// An error after which a job is not retried. The job is kept as failed.
///
/// It also counts as the source of another error.
///
/// ```
/// # fn check(address: &str) -> doudou_rt::Result<()> {
/// if !address.contains('@') {
///     return Err(doudou_rt::jobs::GiveUp::new("the address is invalid").into());
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct GiveUp(String);

impl GiveUp {
    /// Creates an error with the text that is kept with the job.
    #[allow(clippy::needless_pass_by_value, reason = "it suits `map_err`")]
    pub fn new(reason: impl Display) -> Self {
        Self(reason.to_string())
    }
}

/// An error with which a job chooses its next time. The attempt doesn't count, and leaves no error on
/// record. Its transaction is rolled back, and a job with a key keeps its turn.
///
/// Nothing limits how long or how often a job snoozes. So if the time comes from another system,
/// cap it yourself.
///
/// It also counts as the source of another error.
///
/// ```
/// # fn check(is_ready: bool) -> doudou_rt::Result<()> {
/// if !is_ready {
///     return Err(doudou_rt::jobs::Snooze::Delay(std::time::Duration::from_secs(30)).into());
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("the job asks to run again later")]
#[non_exhaustive]
pub enum Snooze {
    /// Runs the job again after this time.
    Delay(Duration),
    /// Runs the job again at this time, by the database's clock.
    Until(SystemTime),
}

/// Converts the result of a job's method.
pub fn outcome(result: Result<(), impl Into<Error>>) -> Result<(), Failure> {
    result.map_err(|error| failure(&error.into()))
}

fn failure(error: &Error) -> Failure {
    let error = error.as_std();
    let causes = || successors(Some(error), |error| error.source());
    match causes().find_map(<dyn std::error::Error>::downcast_ref) {
        Some(Snooze::Delay(delay)) => Failure::snooze(*delay),
        Some(Snooze::Until(time)) => Failure::snooze_until(*time),
        None if causes().any(<dyn std::error::Error>::is::<GiveUp>) => {
            Failure::permanent(Chain(error))
        }
        None => Failure::retry(Chain(error)),
    }
}
