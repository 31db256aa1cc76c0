//! Hedged requests.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::failure::Repeat;
use super::spec::CallSpec;
use super::timeouts::NO_LIMIT;

/// The delay after which a call is also sent to a second node. The first response wins and the
/// other request is cancelled.
///
/// Only [calls whose attempts may overlap](super::ClientBuilder#retries) are hedged. Each hedge
/// counts against [`Retries`](super::Retries). With retries disabled, a call is still hedged once.
/// If the budget is zero, hedges get the default budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Hedge {
    /// A fixed delay.
    After(Duration),
    /// The 95th percentile of the client's latency. Hedging starts after 100 successful calls.
    P95,
}

impl CallSpec {
    /// Returns the hedge delay, or `None` if the call is not hedged.
    pub(super) fn hedge_delay(&self) -> Option<Duration> {
        if self.repeat != Repeat::Overlapping {
            return None;
        }
        match self.nodes.limits.hedge? {
            Hedge::After(delay) => Some(delay.min(NO_LIMIT)),
            Hedge::P95 => self.nodes.latencies.as_ref()?.p95(),
        }
    }
}

/// Buckets per power of two.
const STEPS: u32 = 4;

/// Number of latency buckets. They range from below 64 µs to over 200 s.
const BUCKETS: usize = 88;

/// Base-2 logarithm of the smallest bucket's lower bound, in nanoseconds.
const SHORTEST: u32 = 16;

/// Sample count at which all buckets are halved, to favour recent samples.
const HALVE_AT: u32 = 4096;

/// Minimum number of samples for an estimate.
const MIN_SAMPLES: u32 = 100;

/// A lock-free histogram of recent latencies. Samples may be lost while it is halved.
#[derive(Debug)]
pub(super) struct Latencies {
    total: AtomicU32,
    buckets: [AtomicU32; BUCKETS],
}

impl Latencies {
    pub(super) fn new() -> Self {
        Self { total: AtomicU32::new(0), buckets: [const { AtomicU32::new(0) }; BUCKETS] }
    }

    pub(super) fn add(&self, time: Duration) {
        self.buckets[bucket(time)].fetch_add(1, Ordering::Relaxed);
        // Exactly one thread sees the threshold.
        if self.total.fetch_add(1, Ordering::Relaxed) + 1 == HALVE_AT {
            self.halve_counts();
        }
    }

    /// Returns the 95th percentile, rounded up to its bucket, or `None` with too few samples.
    pub(super) fn p95(&self) -> Option<Duration> {
        let counts: [u32; BUCKETS] =
            std::array::from_fn(|index| self.buckets[index].load(Ordering::Relaxed));
        let total: u32 = counts.iter().sum();
        if total < MIN_SAMPLES {
            return None;
        }

        // Skip the slowest 5 % of the samples. The bucket of the next one has the percentile.
        let mut to_skip = total / 20;
        for (index, count) in counts.iter().enumerate().rev() {
            if *count > to_skip {
                return Some(upper(index));
            }
            to_skip -= count;
        }
        None
    }

    #[cold]
    fn halve_counts(&self) {
        let mut total = 0;
        for bucket in &self.buckets {
            let halve = |count: u32| Some(count / 2);
            let before = bucket.try_update(Ordering::Relaxed, Ordering::Relaxed, halve);
            total += before.unwrap_or_default() / 2;
        }
        self.total.store(total, Ordering::Relaxed);
    }
}

/// Computes the bucket index from the highest set bit and the two bits below it.
fn bucket(time: Duration) -> usize {
    let nanos = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX).max(1 << SHORTEST);
    let power = nanos.ilog2();
    let step = (nanos >> (power - 2)) & u64::from(STEPS - 1);
    (((power - SHORTEST) * STEPS) as usize + step as usize).min(BUCKETS - 1)
}

/// Returns the exclusive upper bound of a bucket.
fn upper(bucket: usize) -> Duration {
    let power = SHORTEST + bucket as u32 / STEPS;
    let step = bucket as u64 % u64::from(STEPS);
    Duration::from_nanos((u64::from(STEPS) + step + 1) << (power - 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_upper_bounds_are_within_25_percent_of_the_latency() {
        for micros in [66, 100, 128, 999, 1_000, 50_000, 1_000_000, 100_000_000] {
            let time = Duration::from_micros(micros);
            let upper = upper(bucket(time));
            assert!(time < upper && upper <= time * 5 / 4 + Duration::from_nanos(1), "{time:?}");
        }
        assert_eq!(bucket(Duration::ZERO), 0);
        assert_eq!(bucket(Duration::MAX), BUCKETS - 1);
    }

    #[test]
    fn the_p95_estimate_follows_recent_samples() {
        let latencies = Latencies::new();
        let add = |count: u64, millis: u64| {
            for index in 0..count {
                latencies.add(Duration::from_millis(if index % 25 == 0 { 500 } else { millis }));
            }
        };
        add(99, 10);
        assert_eq!(latencies.p95(), None);
        add(1000, 10);
        let p95 = latencies.p95().unwrap();
        assert!(p95 > Duration::from_millis(10) && p95 < Duration::from_millis(13), "{p95:?}");
        // Recent samples soon dominate.
        add(100_000, 40);
        let p95 = latencies.p95().unwrap();
        assert!(p95 > Duration::from_millis(40) && p95 < Duration::from_millis(51), "{p95:?}");
    }
}
