//! Decides from a method's error whether its job is retried.

use std::fmt::Display;
use std::iter::successors;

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

/// Converts the result of a job's method.
pub fn outcome(result: Result<(), impl Into<Error>>) -> Result<(), Failure> {
    result.map_err(|error| failure(&error.into()))
}

fn failure(error: &Error) -> Failure {
    let error = error.as_std();
    match successors(Some(error), |error| error.source()).any(<dyn std::error::Error>::is::<GiveUp>)
    {
        true => Failure::permanent(Chain(error)),
        false => Failure::retry(Chain(error)),
    }
}
