//! Retry delays.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rand::rngs::{StdRng, SysRng};
use rand::{RngExt, SeedableRng};

/// Exponential backoff with jitter, which keeps clients from retrying in step.
#[derive(Debug)]
pub(super) struct Backoff {
    first: Duration,
    longest: Duration,
    failures: u32,
    rng: StdRng,
}

impl Backoff {
    pub(super) fn new(first: Duration, longest: Duration) -> Self {
        let rng = StdRng::try_from_rng(&mut SysRng).unwrap_or_else(|_| {
            // Jitter does not need a secure seed.
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            StdRng::seed_from_u64(u64::from(now.subsec_nanos()))
        });
        Self { first: first.min(longest), longest, failures: 0, rng }
    }

    /// Whether the last attempt failed.
    pub(super) fn is_failing(&self) -> bool {
        self.failures > 0
    }

    /// Records a failure and returns the delay: 50 to 100 % of the current limit.
    pub(super) fn failed(&mut self) -> Duration {
        let doubled = self.first.saturating_mul(1 << self.failures.min(20)).min(self.longest);
        self.failures = self.failures.saturating_add(1);
        doubled.mul_f64(self.rng.random_range(0.5..=1.0))
    }

    /// Resets the backoff. Returns whether the previous attempt had failed.
    pub(super) fn succeeded(&mut self) -> bool {
        std::mem::take(&mut self.failures) > 0
    }

    /// Adds up to 10 % of jitter.
    pub(super) fn jittered(&mut self, wait: Duration) -> Duration {
        wait.mul_f64(self.rng.random_range(1.0..=1.1))
    }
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
