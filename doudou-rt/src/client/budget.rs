//! The retry budget of a client.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use tokio::time::Instant;

/// Limits on retries, per call and per client.
///
/// The client's budget is the larger of `percent` and `per_second`. It does not apply to retries
/// that cannot multiply the load: the node did not process the request, the node was ejected or
/// removed during the attempt, or the retry waits for `Retry-After`.
///
/// A call that a node has shed is retried only on another node, within the budget. If that sheds it
/// too, the budget is half of `percent` for the next 10 seconds.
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
    /// Keeps retries from multiplying the load when all nodes fail. Unused allowance halves every
    /// second.
    pub percent: u32,
    /// Extra attempts allowed per second, if that is more than `percent`. Default: 10.
    pub per_second: u32,
}

impl Retries {
    /// Disables retries.
    pub const NONE: Self = Self { attempts: 1, percent: 0, per_second: 0 };

    pub(super) fn has_budget(self) -> bool {
        self.percent > 0 || self.per_second > 0
    }
}

impl Default for Retries {
    fn default() -> Self {
        Self { attempts: 3, percent: 20, per_second: 10 }
    }
}

/// The credit that one extra attempt costs. A call earns `percent`.
const COST: i64 = 100;

/// The seconds for which the budget is reduced after a retry was shed.
const OVERLOAD_SECONDS: u64 = 10;

/// Lock-free counters of extra attempts. Concurrent calls may overdraw them slightly.
#[derive(Debug)]
pub(super) struct Budget {
    retries: Retries,
    start: Instant,
    /// Number of full seconds since `start`.
    second: AtomicU64,
    credit: AtomicI64,
    /// Extra attempts in the current second.
    added: AtomicU64,
    /// The second from which the budget is no longer reduced.
    overloaded_until: AtomicU64,
}

impl Budget {
    pub(super) fn new(retries: Retries, now: Instant) -> Self {
        Self {
            retries,
            start: now,
            second: 0.into(),
            credit: 0.into(),
            added: 0.into(),
            overloaded_until: 0.into(),
        }
    }

    /// Adds the credit that one call earns to the budget.
    pub(super) fn request(&self, now: Instant) {
        self.advance_to(now);
        let percent = self.retries.percent;
        let credit = if self.is_overloaded() { percent / 2 } else { percent };
        self.credit.fetch_add(credit.into(), Ordering::Relaxed);
    }

    /// Reduces the budget, because a retry was shed.
    pub(super) fn note_overload(&self, now: Instant) {
        let second = (now - self.start).as_secs();
        self.overloaded_until.store(second + OVERLOAD_SECONDS, Ordering::Relaxed);
    }

    fn is_overloaded(&self) -> bool {
        self.second.load(Ordering::Relaxed) < self.overloaded_until.load(Ordering::Relaxed)
    }

    /// Takes one extra attempt from the budget. Returns `false` if it is spent.
    pub(super) fn take(&self, now: Instant) -> bool {
        self.advance_to(now);
        let has_credit = self.credit.load(Ordering::Relaxed) >= COST;
        if !has_credit && !self.has_per_second_allowance() {
            return false;
        }
        // Both allowances are charged, so that they do not add up.
        self.credit.fetch_sub(COST, Ordering::Relaxed);
        self.added.fetch_add(1, Ordering::Relaxed);
        true
    }

    /// Whether [`Retries::per_second`] allows another extra attempt in the current second.
    fn has_per_second_allowance(&self) -> bool {
        !self.is_overloaded()
            && self.added.load(Ordering::Relaxed) < u64::from(self.retries.per_second)
    }

    fn advance_to(&self, now: Instant) {
        let second = (now - self.start).as_secs();
        let previous = self.second.load(Ordering::Relaxed);
        if second > previous {
            self.begin_second(previous, second);
        }
    }

    /// Resets the per-second allowance, and halves the credit for each second since `previous`.
    #[cold]
    fn begin_second(&self, previous: u64, second: u64) {
        let relaxed = Ordering::Relaxed;
        if self.second.compare_exchange(previous, second, relaxed, relaxed).is_err() {
            // Another thread has advanced the budget in the meantime.
            return;
        }
        self.added.store(0, relaxed);

        let halvings = (second - previous).min(63);
        let _ = self.credit.try_update(relaxed, relaxed, |credit| {
            // Credit for one attempt is kept, or a client with few calls could never earn it.
            let kept = credit.clamp(0, COST);
            Some((credit >> halvings).max(kept))
        });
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
    fn retries_are_limited_to_a_percentage_of_requests() {
        let retries = Retries { per_second: 0, ..Retries::default() };
        let share = added(retries, 1000, 60);
        assert!((11_000..=12_000).contains(&share), "{share}");
    }

    #[test]
    fn the_budget_is_the_larger_allowance_from_the_first_second() {
        for (calls, seconds, expected) in [(100, 1, 20), (100, 5, 100), (30, 1, 10), (30, 5, 50)] {
            assert_eq!(added(Retries::default(), calls, seconds), expected);
        }
        assert_eq!(added(Retries { per_second: 0, ..Retries::default() }, 1, 50), 10);
    }

    #[test]
    fn the_per_second_allowance_permits_retries_at_low_traffic() {
        assert_eq!(added(Retries::default(), 10, 60), 600);
        let bounded = added(Retries { percent: 0, ..Retries::default() }, 1000, 60);
        assert!((300..=650).contains(&bounded), "{bounded}");
        assert_eq!(added(Retries::NONE, 1000, 60), 0);
        let all = Retries { attempts: u32::MAX, percent: u32::MAX, per_second: u32::MAX };
        assert_eq!(added(all, 1000, 60), 60_000);
    }

    #[test]
    fn old_calls_leave_credit_for_one_retry() {
        let start = Instant::now();
        let budget = Budget::new(Retries { per_second: 0, ..Retries::default() }, start);
        for _ in 0..1_000_000 {
            budget.request(start);
        }
        assert!(budget.take(start));
        assert!(budget.take(start + Duration::from_secs(3600)));
        assert!(!budget.take(start + Duration::from_secs(3600)));
    }
}
