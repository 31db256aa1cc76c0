//! The number and the duration of each route's requests over the last minutes.

use std::time::Duration;

/// The length of one interval.
pub const INTERVAL: Duration = Duration::from_secs(10);

/// The number of intervals that are kept.
pub const INTERVALS: usize = 60;

/// The requests of one route that ended within one interval.
#[derive(Debug, Clone, Copy, Default)]
pub struct Interval {
    number: u64,
    /// The number of requests.
    pub requests: u32,
    /// The number of requests that failed or were cancelled.
    pub failures: u32,
    /// The sum of the durations.
    pub total: Duration,
    /// The longest duration.
    pub longest: Duration,
}

/// A ring of intervals for each route that has had a request.
#[derive(Debug, Default)]
pub(super) struct Activity(Vec<Option<Box<[Interval; INTERVALS]>>>);

impl Activity {
    /// Counts a request. `now` is the age of the recorder.
    pub(super) fn count(&mut self, route: usize, now: Duration, took: Duration, failed: bool) {
        if self.0.len() <= route {
            self.0.resize(route + 1, None);
        }
        let ring = self.0[route].get_or_insert_with(|| Box::new([Interval::default(); INTERVALS]));
        let number = number(now);
        let interval = &mut ring[number as usize % INTERVALS];
        if interval.number != number {
            *interval = Interval { number, ..Interval::default() };
        }
        interval.requests += 1;
        interval.failures += u32::from(failed);
        interval.total += took;
        interval.longest = interval.longest.max(took);
    }

    /// Returns each route with recent requests, and its intervals from the oldest.
    pub(super) fn read(&self, now: Duration) -> Vec<(usize, Vec<Interval>)> {
        let numbers = number(now) + 1 - INTERVALS as u64..=number(now);
        let routes = self.0.iter().enumerate().filter_map(|(route, ring)| {
            let ring = ring.as_ref()?;
            let get = |number: u64| {
                let interval = ring[number as usize % INTERVALS];
                if interval.number == number { interval } else { Interval::default() }
            };
            let intervals: Vec<Interval> = numbers.clone().map(get).collect();
            intervals.iter().any(|it| it.requests > 0).then_some((route, intervals))
        });
        routes.collect()
    }
}

/// Numbers begin at `INTERVALS`, so that the intervals before the start have numbers too.
fn number(now: Duration) -> u64 {
    now.as_secs() / INTERVAL.as_secs() + INTERVALS as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_move_through_the_intervals_and_expire() {
        let (mut activity, second) = (Activity::default(), Duration::from_secs(1));
        activity.count(2, second, second, true);
        activity.count(2, 2 * second, 3 * second, false);
        let (route, intervals) = activity.read(15 * second).remove(0);
        let it = intervals[INTERVALS - 2];
        assert_eq!((route, it.requests, it.failures), (2, 2, 1));
        assert_eq!((it.total, it.longest), (4 * second, 3 * second));
        assert!(activity.read(600 * second).is_empty());
        activity.count(2, 600 * second, second, false);
        assert_eq!(activity.read(600 * second)[0].1[INTERVALS - 1].requests, 1);
    }
}
