//! The errors of reading a request body.

use std::time::Duration;

use super::pace::MIN_RATE;
use crate::Problem;

/// A limit that was exceeded while reading a request body.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BodyError {
    /// The body exceeds the size limit: 413.
    #[error("the body is larger than the limit of {limit} bytes")]
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// The body stalled or arrived too slowly: 408.
    #[error(
        "the body stalled for {} s, or arrived at less than {MIN_RATE} bytes per second",
        .timeout.as_secs_f64()
    )]
    TooSlow {
        /// The read timeout.
        timeout: Duration,
    },
}

impl From<&BodyError> for Problem {
    fn from(error: &BodyError) -> Self {
        let status = match error {
            BodyError::TooLarge { .. } => 413,
            BodyError::TooSlow { .. } => 408,
        };
        Self::new(status).with_detail(error)
    }
}
