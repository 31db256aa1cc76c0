//! The retry budget of a client.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

/// Limits on retries, per call and per client.
///
/// ```
/// use doudou_rt::client::Retries;
///
/// let twice = Retries { attempts: 2, ..Retries::default() };
/// assert_eq!((twice.percent, twice.per_second), (20, 10));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retries {
    /// Maximum attempts per call, including the first. 0 and 1 disable retries. Default: 3.
    pub attempts: u32,
    /// Extra attempts allowed per 100 calls. Default: 20.
    ///
    /// Keeps retries from multiplying the load when all nodes fail. The window is about ten
    /// seconds.
    pub percent: u32,
    /// Extra attempts allowed per second in addition to `percent`. Default: 10.
    pub per_second: u32,
}

impl Retries {
    /// Disables retries.
    pub const NONE: Self = Self { attempts: 1, percent: 0, per_second: 0 };
}

impl Default for Retries {
    fn default() -> Self {
        Self { attempts: 3, percent: 20, per_second: 10 }
    }
}

/// Seconds after which the counters are halved. They then cover one to two periods of traffic.
const PERIOD: u64 = 5;

/// Lock-free counters of calls and extra attempts. They may be slightly off at a period boundary.
#[derive(Debug)]
pub(super) struct Budget {
    percent: u64,
    floor: u64,
    start: Instant,
    /// Number of whole periods since `start`.
    period: AtomicU64,
    requests: AtomicU64,
    added: AtomicU64,
}

impl Budget {
    pub(super) fn new(retries: Retries, now: Instant) -> Self {
        Self {
            percent: u64::from(retries.percent),
            floor: u64::from(retries.per_second) * 2 * PERIOD,
            start: now,
            period: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            added: AtomicU64::new(0),
        }
    }

    /// Counts a call.
    pub(super) fn request(&self, now: Instant) {
        self.age(now);
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Takes one extra attempt from the budget. Returns `false` if it is spent.
    pub(super) fn take(&self, now: Instant) -> bool {
        self.age(now);
        let requests = self.requests.load(Ordering::Relaxed);
        let allowed = requests.saturating_mul(self.percent) / 100 + self.floor;
        let take = |added: u64| (added < allowed).then_some(added + 1);
        self.added.fetch_update(Ordering::Relaxed, Ordering::Relaxed, take).is_ok()
    }

    fn age(&self, now: Instant) {
        let period = now.saturating_duration_since(self.start).as_secs() / PERIOD;
        let known = self.period.load(Ordering::Relaxed);
        if period > known {
            self.begin(known, period);
        }
    }

    #[cold]
    fn begin(&self, known: u64, period: u64) {
        let relaxed = Ordering::Relaxed;
        if self.period.compare_exchange(known, period, relaxed, relaxed).is_err() {
            return;
        }
        let halves = (period - known).min(63);
        for counter in [&self.requests, &self.added] {
            let _ = counter.fetch_update(relaxed, relaxed, |count| Some(count >> halves));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Returns the retries granted in `seconds` if every call asks for one.
    fn added(retries: Retries, per_second: u32, seconds: u32) -> u32 {
        let start = Instant::now();
        let budget = Budget::new(retries, start);
        let mut added = 0;
        for index in 0..per_second * seconds {
            let now = start + Duration::from_secs(1) * index / per_second;
            budget.request(now);
            added += u32::from(budget.take(now));
        }
        added
    }

    #[test]
    fn what_is_added_is_a_share_of_the_requests() {
        let retries = Retries { per_second: 0, ..Retries::default() };
        let share = added(retries, 1000, 60);
        assert!((11_000..=12_000).contains(&share), "{share}");
    }

    #[test]
    fn few_requests_are_tried_again_all_the_same() {
        assert_eq!(added(Retries::default(), 10, 60), 600);
        let bounded = added(Retries { percent: 0, ..Retries::default() }, 1000, 60);
        assert!((300..=650).contains(&bounded), "{bounded}");
        assert_eq!(added(Retries::NONE, 1000, 60), 0);
        let all = Retries { attempts: u32::MAX, percent: u32::MAX, per_second: u32::MAX };
        assert_eq!(added(all, 1000, 60), 60_000);
    }

    #[test]
    fn what_was_long_ago_gives_nothing() {
        let start = Instant::now();
        let budget = Budget::new(Retries { per_second: 0, ..Retries::default() }, start);
        for _ in 0..1_000_000 {
            budget.request(start);
        }
        assert!(budget.take(start));
        assert!(!budget.take(start + Duration::from_secs(3600)));
    }
}
