//! The number and the durations of each route's requests over the last minutes.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The length of one interval.
pub const INTERVAL: Duration = Duration::from_secs(10);

/// The number of intervals that are kept.
pub const INTERVALS: usize = 60;

/// The number of a bucket is the bits of an `f32` of milliseconds, without this many low bits.
/// Three bits of the mantissa remain, so each doubling of the duration has eight buckets. Members
/// exchange the numbers of buckets.
const DROPPED_BITS: u32 = 20;

/// A histogram of requests. Those of several nodes can be added, unlike percentiles.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    /// The number of requests in each bucket of durations.
    pub buckets: BTreeMap<u16, u64>,
    /// The number of requests that failed or were cancelled.
    pub failures: u64,
}

impl Tally {
    /// Counts a request.
    pub fn count(&mut self, took: Duration, failed: bool) {
        let bucket = (took.as_secs_f32() * 1000.0).to_bits() >> DROPPED_BITS;
        *self.buckets.entry(bucket as u16).or_default() += 1;
        self.failures += u64::from(failed);
    }

    /// Adds histograms.
    pub fn sum<'a>(tallies: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        for tally in tallies {
            sum.failures += tally.failures;
            for (bucket, requests) in &tally.buckets {
                *sum.buckets.entry(*bucket).or_default() += requests;
            }
        }
        sum
    }

    /// Returns the number of requests.
    pub fn requests(&self) -> u64 {
        self.buckets.values().sum()
    }

    /// Returns a percentile in milliseconds, within 7 %. It is 0 without requests.
    pub fn percentile(&self, percent: u64) -> f64 {
        let mut rank = (self.requests() * percent).div_ceil(100);
        for (bucket, requests) in &self.buckets {
            if rank <= *requests {
                return middle_of(*bucket);
            }
            rank -= requests;
        }
        0.0
    }
}

/// Returns the milliseconds in the middle of a bucket.
fn middle_of(bucket: u16) -> f64 {
    let start = u32::from(bucket) << DROPPED_BITS;
    let half_width = 1 << (DROPPED_BITS - 1);
    f32::from_bits(start | half_width).into()
}

/// The requests of one route since startup.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// The number of the newest interval.
    number: u64,
    /// Up to [`INTERVALS`] intervals, from the newest.
    pub intervals: VecDeque<Tally>,
    /// All requests before those intervals.
    pub earlier: Tally,
}

impl History {
    /// Adds the intervals that have begun, and returns the current one. `now` is the age of the
    /// recorder.
    fn advance(&mut self, now: Duration) -> &mut Tally {
        // Intervals count from 1, so that a new history gets at least one.
        let number = self.number.max(now.as_secs() / INTERVAL.as_secs() + 1);
        for _ in (self.number..number).take(INTERVALS) {
            if let Some(oldest) = self.intervals.remove(INTERVALS - 1) {
                self.earlier = Tally::sum([&self.earlier, &oldest]);
            }
            self.intervals.push_front(Tally::default());
        }
        self.number = number;
        &mut self.intervals[0]
    }
}

/// The history of each route that has had a request.
#[derive(Debug, Default)]
pub(super) struct Activity(BTreeMap<usize, History>);

impl Activity {
    /// Counts a request. `now` is the age of the recorder.
    pub(super) fn count(&mut self, route: usize, now: Duration, took: Duration, failed: bool) {
        self.0.entry(route).or_default().advance(now).count(took, failed);
    }

    pub(super) fn read(&mut self, route: usize, now: Duration) -> Option<History> {
        let history = self.0.get_mut(&route)?;
        history.advance(now);
        Some(history.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_move_through_the_intervals_and_expire() {
        let mut activity = Activity::default();
        let second = Duration::from_secs(1);
        activity.count(2, second, second, true);
        activity.count(2, 2 * second, 3 * second, false);
        let interval = &activity.read(2, 15 * second).unwrap().intervals[1];
        assert_eq!((interval.requests(), interval.failures), (2, 1));
        activity.count(2, 600 * second, second, false);
        for (now, expected) in [(600, (1, 2)), (90_000, (0, 3))] {
            let History { intervals, earlier, .. } = activity.read(2, now * second).unwrap();
            assert_eq!((Tally::sum(&intervals).requests(), earlier.requests()), expected);
        }
    }

    #[test]
    fn percentiles_are_those_of_all_added_requests() {
        let mut nodes = [Tally::default(), Tally::default()];
        for millis in 1..=1000 {
            nodes[usize::from(millis > 900)].count(Duration::from_millis(millis), false);
        }
        for percent in 1..=100 {
            let ratio = Tally::sum(&nodes).percentile(percent) / (percent * 10) as f64;
            assert!((0.93..1.07).contains(&ratio), "{percent}: {ratio}");
        }
    }
}
