//! The part of one key's quota that this process holds. It does no I/O.
//!
//! The shared bucket is a row whose remaining lifetime is its *level*, as in `throttle`. A request
//! costs one interval of the rate. A process raises the level for several requests at once, and
//! keeps that time as *credit*. Requests that can't wait for the database make the credit negative,
//! and the next refill pays this debt. Times are nanoseconds.
//!
//! Credit leaks away with the level that has paid for it. Otherwise a process could spend it on top
//! of a whole new burst.

use std::mem::take;
use std::time::Duration;

use crate::layer::Rate;

const MILLISECOND: i128 = 1_000_000;
const FOREVER: i128 = crate::login_table::FOREVER as i128;

/// Minimum capacity of a shared bucket. A smaller one would need a write for each request.
const MIN_CAPACITY: i128 = 250 * MILLISECOND;

/// Minimum time until a full bucket is read again.
const MIN_PAUSE: i128 = 100 * MILLISECOND;

/// Time by which credit outlasts its level. A key with a high rate would otherwise need a write every
/// few milliseconds.
const LEAK_DELAY: i128 = 50 * MILLISECOND;

/// Time after which a rejection is checked against the shared bucket again. A reset, a refund or a
/// corrected clock may have made room.
const REJECTION_MAX_AGE: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Share {
    /// The theoretical arrival time of the local limit, which always applies too.
    busy: u64,
    credit: i128,
    /// The time at which the level of the latest grant has leaked away.
    paid_until: u64,
    /// The time before which the shared bucket has no room.
    full_until: u64,
    /// The number of admitted requests, which sets the size of a batch.
    admitted: u32,
    /// The number of requests that were admitted since the latest order.
    served: u32,
    /// Whether credit has leaked away since the latest order.
    has_leaked: bool,
    /// The level after the latest grant.
    level: i128,
    /// The end of the latest refill.
    refilled_at: u64,
    /// The credit from refunds that has yet to return to the shared bucket.
    refunded: i128,
}

/// A request for credit.
#[derive(Clone, Copy)]
pub(super) struct Order {
    rate: Rate,
    credit: i128,
    requests: i128,
}

/// The result of an [`Order`] at one level of the shared bucket.
pub(super) struct Grant {
    /// The milliseconds to add to the level. They are negative if it must sink.
    pub(super) amount: i64,
    /// The part of the amount that becomes credit.
    credit: i128,
    /// The level after the change.
    level: i128,
    /// The highest level to which it may be added.
    pub(super) max_level: Duration,
    /// The time until the bucket has room for a further request.
    pause: u64,
}

/// Limits a time to the range of `u64`.
fn clamped(time: i128) -> u64 {
    time.max(0).try_into().unwrap_or(u64::MAX)
}

/// Rounds a time up to the precision of the database's clock. A negative time becomes zero.
fn rounded(time: i128) -> i128 {
    (time.max(0) + MILLISECOND - 1) / MILLISECOND * MILLISECOND
}

/// Returns the level of a full bucket: the cost of a whole burst, but at least [`MIN_CAPACITY`].
fn capacity(rate: Rate) -> i128 {
    rounded(rate.interval.saturating_mul(rate.burst.into()).into()).max(MIN_CAPACITY)
}

impl Share {
    /// Drops the credit that has leaked away before a request arrived. A request that has waited for
    /// a refill loses none of that.
    pub(super) fn leak(&mut self, arrival: u64) {
        let paid = self.paid_until.saturating_sub(arrival).into();
        if self.credit > paid {
            self.credit = paid;
            self.has_leaked = true;
            // The bucket has regained as much, which the next refill can take.
            self.full_until = 0;
        }
    }

    /// Returns whether the credit covers a request, or the time to wait if a limit rejects it.
    pub(super) fn covers(&self, rate: Rate, now: u64) -> Result<bool, Duration> {
        let is_covered = self.credit >= i128::from(rate.interval);
        let shared = if is_covered { 0 } else { self.full_until.saturating_sub(now) };
        let local = rate.admit(self.busy, now).err().unwrap_or_default();
        let wait = local.max(Duration::from_nanos(shared));
        if wait.is_zero() { Ok(is_covered) } else { Err(wait) }
    }

    /// Whether a long wait from [`covers`](Self::covers) rests on an old level of the bucket.
    pub(super) fn is_stale(&self, wait: Duration, now: u64) -> bool {
        wait.min(Duration::from_nanos(now.saturating_sub(self.refilled_at))) > REJECTION_MAX_AGE
    }

    /// Undoes [`spend`](Self::spend). Returns whether this is the first refund since the last
    /// [`Self::give_back`], in which case the caller must schedule the next one.
    pub(super) fn refund(&mut self, rate: Rate) -> bool {
        self.busy = self.busy.saturating_sub(rate.interval);
        self.credit += i128::from(rate.interval);
        self.refunded += i128::from(rate.interval);
        self.refunded == i128::from(rate.interval)
    }

    /// Gives up the refunded credit that is still unspent, and returns the order that frees it for
    /// the other instances.
    pub(super) fn give_back(&mut self, rate: Rate) -> Option<Order> {
        let credit = take(&mut self.refunded).min(self.credit) / MILLISECOND * MILLISECOND;
        if credit <= 0 {
            return None;
        }
        self.credit -= credit;
        self.full_until = 0;
        Some(Order { rate, credit, requests: 0 })
    }

    /// Counts a request that [`covers`](Self::covers) has not rejected.
    pub(super) fn spend(&mut self, rate: Rate, now: u64) {
        self.busy = rate.admit(self.busy, now).unwrap_or(self.busy);
        self.credit -= i128::from(rate.interval);
        self.admitted = self.admitted.saturating_add(1);
        self.served = self.served.saturating_add(1);
    }

    /// Starts a refill for at least the `waiting` requests.
    pub(super) fn order(&mut self, rate: Rate, waiting: usize, now: u64) -> Order {
        // Forgive the debt that would have leaked out by now, so that an outage locks no caller out.
        let max_debt = i128::from(self.busy.saturating_sub(now));
        self.credit = self.credit.max(-max_debt);

        let capacity = capacity(rate);
        let served = take(&mut self.served);
        let has_leaked = take(&mut self.has_leaked);
        // The batches of many replicas would fill the bucket only to leak away. So above half its
        // capacity, a batch is no larger than the used part of the last one.
        if has_leaked && self.level > capacity / 2 {
            // This makes `limit_by_traffic` at most `served`, or 1 if none was served.
            self.admitted = self.admitted.min(served.saturating_sub(1).saturating_mul(10));
        }

        // Other replicas can't use this credit. So it is small, compared both with the bucket and
        // with the traffic that this process has seen.
        let max_credit = (capacity / 32).max((capacity / 10).min(50 * MILLISECOND));
        let limit_by_bucket = max_credit / i128::from(rate.interval);
        let limit_by_traffic = i128::from(self.admitted / 10 + 1);
        let batch = limit_by_bucket.min(limit_by_traffic);

        let needed_now = (waiting as i128).clamp(1, rate.burst.into());
        let requests = batch.max(needed_now);
        Order { rate, credit: self.credit, requests }
    }

    /// Ends a refill. A failed one has no grant.
    pub(super) fn receive(&mut self, grant: Option<&Grant>, now: u64) {
        self.refilled_at = now;
        if let Some(grant) = grant {
            self.credit += grant.credit;
            self.level = grant.level;
            self.paid_until = now.saturating_add(clamped(grant.level + LEAK_DELAY));
            self.full_until = now.saturating_add(grant.pause);
            // The level includes all that this process has spent, unless the key was reset.
            self.busy = self.busy.min(now.saturating_add(clamped(grant.level - self.credit)));
        }
    }
}

impl Order {
    /// Whether a level that is lower by `error` would admit more requests.
    pub(super) fn misses_narrowly(self, level: Duration, error: Duration) -> bool {
        self.requests > 0
            && self.grant(level.saturating_sub(error)).credit > self.grant(level).credit
    }

    /// Grants as many whole requests as fit above `level`. A debt is added even if it doesn't fit.
    /// An order without requests returns its credit.
    pub(super) fn grant(self, level: Duration) -> Grant {
        let interval = i128::from(self.rate.interval);
        let capacity = capacity(self.rate);
        // A clock that was set back raises all levels by the same time. So remove the part of the
        // level that exceeds twice the capacity.
        let stored_level = level.as_nanos().cast_signed();
        let excess = rounded(stored_level - 2 * capacity);
        let level = stored_level - excess;

        let room = capacity - level + self.credit;
        let requests = (room / interval).clamp(0, self.requests);
        let credit = if self.requests == 0 {
            // Returned credit can't lower the level below zero.
            let returned = self.credit.min(level);
            -returned
        } else {
            rounded(requests * interval - self.credit)
        };

        let missing_for_next = (requests + 1) * interval - room;
        let max_level = Duration::from_millis(clamped((capacity - credit) / MILLISECOND));
        Grant {
            amount: ((credit - excess) / MILLISECOND).clamp(-FOREVER, FOREVER) as i64,
            credit,
            level: level + credit,
            max_level: if requests == 0 { Duration::MAX } else { max_level },
            pause: if missing_for_next > 0 { clamped(missing_for_next.max(MIN_PAUSE)) } else { 0 },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use doudou_test_support::numbers::Numbers;

    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// Instances and their row, in virtual time.
    #[derive(Default)]
    struct Fleet {
        shares: BTreeMap<usize, Share>,
        expires_at: Duration,
        is_down: bool,
        reads: u64,
    }

    impl Fleet {
        fn admits(&mut self, replica: usize, rate: Rate, now: u64) -> bool {
            let share = self.shares.entry(replica).or_default();
            share.leak(now);
            if share.covers(rate, now) == Ok(false) && !self.is_down {
                let clock = Duration::from_millis(now / 1_000_000);
                let level = self.expires_at.saturating_sub(clock);
                let grant = share.order(rate, 1, now).grant(level);
                assert!(level <= grant.max_level);
                self.expires_at = clock + Duration::from_nanos(clamped(grant.level));
                self.reads += 1;
                share.receive(Some(&grant), now);
                assert_ne!(share.covers(rate, now), Ok(false));
            }
            share.covers(rate, now).map(|_| share.spend(rate, now)).is_ok()
        }
    }

    #[test]
    fn three_replicas_admit_within_a_tenth_of_one_exact_limiter() {
        let mut numbers = Numbers(1);
        for _ in 0..300 {
            let requests = [1, 7, 100, 3000][numbers.next(4)];
            let time = Duration::from_secs([1, 60, 86_400][numbers.next(3)]);
            let rate = Rate::new(requests, time).burst(requests);
            let percent = [50, 90, 150, 1000][numbers.next(4)];
            let skew = [3, 30][numbers.next(2)];
            let mut fleet = Fleet::default();
            let [mut now, mut busy, mut exact, mut admitted] = [0_u64; 4];
            for _ in 0..u64::from(requests).max(50) * percent / 50 {
                now += rate.interval * numbers.next(200) as u64 / percent;
                exact += u64::from(rate.admit(busy, now).map(|next| busy = next).is_ok());
                admitted += u64::from(fleet.admits(numbers.next(skew).min(2), rate, now));
            }
            assert!(admitted.abs_diff(exact) * 10 <= exact, "{rate:?}: {admitted} of {exact}");
        }
    }

    #[test]
    fn many_replicas_below_the_rate_reject_nothing() {
        let mut numbers = Numbers(3);
        for (rate, burst) in [(Rate::per_second(1000), 1000), (Rate::per_minute(6000), 6000)] {
            for (replicas, percent) in [(3, 80), (20, 80), (50, 10), (50, 50), (100, 50)] {
                let rate = rate.burst(burst);
                let mut fleet = Fleet::default();
                let mut now = 0;
                let is_rejected = |_: &u32| {
                    now += rate.interval * numbers.next(200) as u64 / percent;
                    !fleet.admits(numbers.next(replicas), rate, now)
                };
                let rejected = (0..100_000).filter(is_rejected).count();
                assert_eq!(rejected, 0, "{rate:?}, {replicas} replicas at {percent} %");
            }
        }
    }

    #[test]
    fn no_window_has_more_requests_than_the_burst_and_the_rate_allow() {
        let mut numbers = Numbers(2);
        for _ in 0..40 {
            let burst = [2, 100, 640][numbers.next(3)];
            let rate = Rate::per_minute([1, 60, 600][numbers.next(3)]).burst(burst);
            let mut fleet = Fleet::default();
            // One exact limiter must admit all that the instances do.
            let [mut now, mut busy] = [0_u64; 2];
            for _ in 0..30 {
                now += rate.interval * numbers.next(2 * burst as usize) as u64;
                let replicas = numbers.next(3) + 1;
                for _ in 0..numbers.next(2 * burst as usize) {
                    if fleet.admits(numbers.next(replicas), rate, now) {
                        busy = rate.admit(busy, now).expect("one request too many");
                    }
                }
            }
        }
    }

    #[test]
    fn a_token_that_is_not_spent_at_once_still_admits_a_request() {
        let rate = Rate::per_minute(1);
        for delay in [1, SECOND / 100, SECOND, 59 * SECOND] {
            let mut fleet = Fleet::default();
            assert!(fleet.admits(0, rate, 0));
            fleet.shares.get_mut(&0).unwrap().refund(rate);
            assert!(fleet.admits(0, rate, delay), "{delay}");
            assert!(!fleet.admits(1, rate, delay), "{delay}");
        }
    }

    #[test]
    fn a_flood_rarely_reads_the_row() {
        for (requests, burst) in [(5, 1), (100, 1), (100, 100), (2000, 1), (1_000_000, 1_000_000)] {
            let rate = Rate::per_second(requests).burst(burst);
            let mut fleet = Fleet::default();
            let admits = |step: &u64| fleet.admits(*step as usize % 3, rate, step * SECOND / 5000);
            let admitted = (0..50_000).filter(admits).count() as u32;
            let quota = (10 * requests + burst).min(50_000);
            assert!(admitted.abs_diff(quota) * 10 <= quota, "{rate:?}: {admitted}");
            assert!(fleet.reads < 1000, "{rate:?}: {}", fleet.reads);
        }
    }

    #[test]
    fn an_outage_leaves_a_debt_only_for_recent_requests() {
        let rate = Rate::per_second(1).burst(10);
        let mut fleet = Fleet::default();
        for second in 0..1000 {
            fleet.is_down = second < 900;
            assert!(fleet.admits(second as usize % 3, rate, second * SECOND));
        }
        let mut fleet = Fleet { is_down: true, ..Fleet::default() };
        assert!((0..9).all(|_| fleet.admits(0, rate, 0)));
        fleet.is_down = false;
        assert!(fleet.admits(0, rate, 0));
        assert!(!fleet.admits(1, rate, 0));
    }

    #[test]
    fn a_clock_that_was_set_back_blocks_a_key_for_at_most_two_bursts() {
        let rate = Rate::per_minute(60).burst(60);
        let grant = Share::default().order(rate, 1, 0).grant(Duration::from_mins(61));
        assert_eq!((grant.amount, grant.credit, grant.pause), (-59 * 60_000, 0, 61 * SECOND));
    }

    #[test]
    fn extreme_rates_do_not_overflow() {
        for time in [Duration::ZERO, Duration::from_nanos(1), Duration::MAX] {
            for burst in [1, u32::MAX] {
                assert!(Fleet::default().admits(0, Rate::new(1, time).burst(burst), SECOND));
            }
        }
    }
}
