//! The reason for refusing a token, as a response and in the log.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::Error;

/// Minimum time between two log lines with the same reason.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Maximum number of characters that are logged of a value from a token.
const MAX_LOGGED_CHARS: usize = 200;

pub(super) const UNKNOWN_KEY: &str = "the token isn't signed with a known key";
pub(super) const UNREACHABLE: &str = "the keys of the identity provider can't be fetched";
pub(super) const WRONG_CLAIMS: &str = "the token's claims don't fit this service";

pub(super) struct Refusal {
    /// The text for the caller.
    pub(super) reason: &'static str,
    expected: String,
    received: String,
}

impl Refusal {
    pub(super) fn new(
        reason: &'static str,
        expected: impl Display,
        received: impl Display,
    ) -> Self {
        let received = received.to_string().replace(char::is_control, " ");
        let received = received.chars().take(MAX_LOGGED_CHARS).collect();
        Self { reason, expected: expected.to_string(), received }
    }
}

/// A log of refusals, which is rate-limited per reason.
#[derive(Default)]
pub(super) struct Log(Mutex<BTreeMap<&'static str, Tally>>);

/// The refusals that have one reason.
#[derive(Default)]
struct Tally {
    last_logged_at: Option<Instant>,
    /// The number of refusals since the last log line.
    unlogged: u64,
}

impl Log {
    /// Logs a refusal unless its reason was logged recently, and returns the response.
    pub(super) fn report(&self, Refusal { reason, expected, received }: Refusal) -> Error {
        if let Some(count) = self.count(reason) {
            tracing::info!(%expected, %received, count, "refused a caller, because {reason}");
        }
        match reason {
            UNREACHABLE => Error::unavailable(reason),
            WRONG_CLAIMS => Error::unauthorized(format_args!("{reason}: {received}")),
            _ => Error::unauthorized(reason),
        }
    }

    /// Counts a refusal. Returns the count since the last line if a new one is due.
    fn count(&self, reason: &'static str) -> Option<u64> {
        let mut reasons = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let tally = reasons.entry(reason).or_default();
        tally.unlogged += 1;
        if tally.last_logged_at.is_some_and(|time| time.elapsed() < LOG_INTERVAL) {
            return None;
        }
        tally.last_logged_at = Some(Instant::now());
        Some(std::mem::take(&mut tally.unlogged))
    }
}
