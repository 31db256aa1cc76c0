//! Delays before retries.

use std::time::Duration;

use crate::random;

/// Returns `first`, doubled that many times, but at most `longest`.
pub fn exponential(first: Duration, doublings: u32, longest: Duration) -> Duration {
    first.saturating_mul(1 << doublings.min(31)).min(longest)
}

/// Shortens a delay at random by up to `share` of it, which is from 0 to 1. Callers that have
/// failed together then don't return together.
pub fn with_jitter(delay: Duration, share: f64) -> Duration {
    delay.saturating_sub(delay.mul_f64(share * random::fraction()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_doubles_up_to_the_longest() {
        let seconds = |doublings| {
            exponential(Duration::from_secs(1), doublings, Duration::from_secs(30)).as_secs()
        };
        assert_eq!([0, 1, 4, 5, 32, u32::MAX].map(seconds), [1, 2, 16, 30, 30, 30]);
        assert_eq!(exponential(Duration::MAX, 1, Duration::MAX), Duration::MAX);
    }

    #[test]
    fn jitter_uses_its_whole_share_and_no_more() {
        let millis = || with_jitter(Duration::from_secs(1), 0.2).as_millis();
        let delays: Vec<u128> = (0..1000).map(|_| millis()).collect();
        assert!(delays.iter().all(|delay| (800..=1000).contains(delay)));
        assert!(delays.iter().any(|&delay| delay < 820) && delays.iter().any(|&delay| delay > 980));
        assert!(with_jitter(Duration::MAX, 1.0) > Duration::ZERO);
    }
}
