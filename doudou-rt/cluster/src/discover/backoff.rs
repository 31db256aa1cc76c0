//! Retry delays.

use std::time::Duration;

use doudou_text::{backoff, random};

/// Exponential backoff with jitter, which keeps clients from retrying in step.
#[derive(Debug)]
pub(super) struct Backoff {
    first: Duration,
    longest: Duration,
    failures: u32,
}

impl Backoff {
    pub(super) fn new(first: Duration, longest: Duration) -> Self {
        Self { first: first.min(longest), longest, failures: 0 }
    }

    /// Whether the last attempt failed.
    pub(super) fn is_failing(&self) -> bool {
        self.failures > 0
    }

    /// Records a failure and returns the delay: 50 to 100 % of the current limit.
    pub(super) fn failed(&mut self) -> Duration {
        let doubled = backoff::exponential(self.first, self.failures, self.longest);
        self.failures = self.failures.saturating_add(1);
        backoff::with_jitter(doubled, 0.5)
    }

    /// Resets the backoff. Returns whether the previous attempt had failed.
    pub(super) fn succeeded(&mut self) -> bool {
        std::mem::take(&mut self.failures) > 0
    }
}

/// Adds up to 10 % of jitter.
pub(super) fn jittered(wait: Duration) -> Duration {
    wait.mul_f64(1.0 + 0.1 * random::fraction())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_the_longest_and_begin_anew_after_a_success() {
        let seconds = Duration::from_secs;
        let mut backoff = Backoff::new(seconds(1), seconds(30));
        assert!(!backoff.succeeded());
        for doubled in [1, 2, 4, 8, 16, 30, 30] {
            let wait = backoff.failed();
            assert!(wait >= seconds(doubled) / 2 && wait <= seconds(doubled), "{wait:?}");
            assert!(backoff.is_failing());
        }
        for _ in 0..100 {
            assert!(backoff.failed() <= seconds(30));
        }
        assert!(backoff.succeeded());
        assert!(backoff.failed() <= seconds(1));
    }

    #[test]
    fn backoff_has_jitter() {
        let wait = || Backoff::new(Duration::from_secs(1), Duration::from_secs(1)).failed();
        let first = wait();
        assert!((0..10).any(|_| wait() != first));
    }
}
