//! Decides which routes fail or have become slower, and sums them over the replicas.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use doudou_context::recording::{History, INTERVAL, INTERVALS, Tally};
use serde::Serialize;

use super::report::{Example, Finding, PARTLY, Report, Traffic};
use super::{EVENT_RETENTION, FAILURE_WINDOW, is_frequent};
use crate::manage::requests::url;
use crate::recording::Millis;

/// The number of requests up to which a window is extended, and from which a speed is usual.
const ENOUGH_REQUESTS: u64 = 10;

/// The fewest requests whose speed is judged.
const MIN_REQUESTS: u64 = 3;

/// The time by which a median must also exceed the usual speed.
pub(super) const NOTICEABLE_MS: f64 = 50.0;

/// The median from which a route gets a note, even if it was never faster.
const SLOW_MS: f64 = 1000.0;

/// The requests of a route on one node.
#[derive(Clone, Copy)]
struct Replica<'a> {
    report: &'a Report,
    traffic: &'a Traffic,
}

/// The requests of a route in one interval. Nodes exchange it as an array, in [`Traffic`].
#[derive(Clone, Copy, Default)]
pub(super) struct Interval {
    pub(super) requests: f32,
    pub(super) failures: f32,
    pub(super) median_ms: f32,
}

impl Interval {
    fn of(tally: &Tally) -> Self {
        Self {
            requests: tally.requests() as f32,
            failures: tally.failures as f32,
            median_ms: tally.percentile(50) as f32,
        }
    }

    fn from_array([requests, failures, median_ms]: [f32; 3]) -> Self {
        Self { requests, failures, median_ms }
    }

    fn into_array(self) -> [f32; 3] {
        [self.requests, self.failures, self.median_ms]
    }
}

/// The last ten minutes of a route, over all replicas of one version.
#[derive(Serialize)]
pub(super) struct Row {
    pub(super) service: String,
    pub(super) route: String,
    /// Set while the service runs in several versions.
    pub(super) version: Option<String>,
    pub(super) requests: u64,
    pub(super) failures: u64,
    pub(super) median_ms: f64,
    pub(super) p99_ms: f64,
    /// From the newest, each with the median of the slowest replica.
    #[serde(skip)]
    pub(super) intervals: [Interval; INTERVALS],
}

impl Traffic {
    /// Summarises the history of a route on this node.
    pub(super) fn of(History { intervals, earlier, .. }: History) -> Self {
        Self {
            all: Tally::sum(&intervals),
            recent: newest(&intervals, FAILURE_WINDOW, ENOUGH_REQUESTS),
            latest: newest(&intervals, 2 * INTERVAL, ENOUGH_REQUESTS / 2),
            usual: usual(&intervals, earlier),
            intervals: intervals.iter().map(|tally| Interval::of(tally).into_array()).collect(),
            ..Self::default()
        }
    }

    /// Returns the intervals, from the newest.
    fn each_interval(&self) -> impl Iterator<Item = Interval> {
        self.intervals.iter().copied().map(Interval::from_array)
    }
}

/// Sums the newest intervals that cover `min_window`. For a route with little traffic, it adds
/// older ones until there are `min_requests`, but none older than [`EVENT_RETENTION`].
fn newest(intervals: &VecDeque<Tally>, min_window: Duration, min_requests: u64) -> Tally {
    let mut total = Tally::default();
    let mut age = Duration::ZERO;
    for interval in intervals {
        let needs_more = age < EVENT_RETENTION && total.requests() < min_requests;
        if age < min_window || needs_more {
            total = Tally::sum([&total, interval]);
        }
        age += INTERVAL;
    }
    total
}

/// Returns the requests from startup up to the moment at which they were fastest, or none if there
/// are too few. `earlier` has the requests before the oldest interval.
fn usual(intervals: &VecDeque<Tally>, earlier: Tally) -> Tally {
    // Counted from the start, a slowdown doesn't soon become the usual speed.
    let mut since_startup = earlier;
    let running_totals = intervals.iter().rev().map(|interval| {
        since_startup = Tally::sum([&since_startup, interval]);
        since_startup.clone()
    });
    fastest(running_totals).unwrap_or_default()
}

/// Returns the tally with the lowest 75th percentile, among those with enough requests.
fn fastest(tallies: impl Iterator<Item = Tally>) -> Option<Tally> {
    let large = tallies.filter(|tally| tally.requests() >= ENOUGH_REQUESTS);
    large.min_by(|one, other| one.percentile(75).total_cmp(&other.percentile(75)))
}

/// Adds up the tally that `window` selects from each replica.
fn sum(replicas: &[Replica<'_>], window: fn(&Traffic) -> &Tally) -> Tally {
    Tally::sum(replicas.iter().map(|replica| window(replica.traffic)))
}

/// Returns the longest time for which all intervals with requests have been bad on a replica.
fn streak(replicas: &[Replica<'_>], is_bad: impl Fn(Interval) -> bool) -> Duration {
    let mut oldest_bad = 0_u32;
    for replica in replicas {
        for (interval, index) in replica.traffic.each_interval().zip(0_u32..) {
            if interval.requests > 0.0 {
                if !is_bad(interval) {
                    break;
                }
                oldest_bad = oldest_bad.max(index);
            }
        }
    }
    // Only the intervals between the oldest bad one and the current one are known to count in full.
    INTERVAL * oldest_bad.saturating_sub(1)
}

/// Returns the relative URL of the list of a route's recorded requests.
pub(super) fn list_url(service: &str, route: &str) -> String {
    url(&url("requests", "service", service), "route", route)
}

/// Returns the rows of the table of routes, and adds their troubles to `findings`.
pub(super) fn judge(reports: &[Report], findings: &mut Vec<Finding>) -> Vec<Row> {
    let mut routes = BTreeMap::<_, Vec<Replica<'_>>>::new();
    for report in reports {
        for (name, traffic) in &report.routes {
            routes.entry((&report.service, name)).or_default().push(Replica { report, traffic });
        }
    }

    let mut rows = Vec::new();
    for ((service, name), mut replicas) in routes {
        replicas.sort_by_key(|&Replica { report, .. }| (&report.version, &report.node));
        // All nodes of the service count, also those of a version that lacks this route.
        let version = &replicas[0].report.version;
        let is_rollout =
            reports.iter().any(|report| report.service == *service && report.version != *version);
        let route = Route { service, name, replicas, is_rollout };

        findings.extend(route.failures());
        findings.extend(route.slowdown().or_else(|| route.slow_note()));
        for same_version in route.versions() {
            let row = route.row(same_version);
            if row.requests > 0 {
                rows.push(row);
            }
        }
    }
    rows
}

/// A route of a service, on all nodes that report it.
struct Route<'a> {
    service: &'a str,
    name: &'a str,
    /// Sorted by version.
    replicas: Vec<Replica<'a>>,
    /// Whether the service runs in several versions.
    is_rollout: bool,
}

impl<'a> Route<'a> {
    /// Returns the replicas of each version.
    fn versions(&self) -> impl Iterator<Item = &[Replica<'a>]> {
        self.replicas.chunk_by(|one, next| one.report.version == next.report.version)
    }

    /// Returns the finding for recent failures. It is only a note if they are rare on each replica.
    fn failures(&self) -> Option<Finding> {
        let (failing, healthy): (Vec<Replica<'_>>, Vec<Replica<'_>>) =
            self.replicas.iter().copied().partition(|replica| replica.traffic.recent.failures > 0);
        if failing.is_empty() {
            return None;
        }

        let here = sum(&failing, |traffic| &traffic.recent);
        let elsewhere = sum(&healthy, |traffic| &traffic.recent);
        let version = self.only_version(&failing);
        let mut text = format!(
            "fails{}: {} of {} requests",
            in_version(version),
            here.failures,
            here.requests()
        );
        if elsewhere.requests() > 0 {
            text += &format!(", and none of {} elsewhere", elsewhere.requests());
        }

        let mut finding = self.finding("failing", text, &failing, |traffic| &traffic.failed);
        finding.page += "&status=failed";
        finding.note = !failing.iter().any(|replica| {
            let recent = &replica.traffic.recent;
            is_frequent(recent.failures, recent.requests())
        });

        // A version is to blame only if another one serves the route without failures.
        if let Some(version) = version
            && healthy.iter().any(|replica| {
                replica.report.version != version && replica.traffic.recent.requests() > 0
            })
        {
            finding = finding.variant(Some(PARTLY));
        }

        let time = streak(&failing, |interval| {
            is_frequent(interval.failures as u64, interval.requests as u64)
        });
        Some(finding.lasting(time))
    }

    /// Returns the finding for the replicas whose median has risen far above the usual speed.
    fn slowdown(&self) -> Option<Finding> {
        // A new version has no past, so it is measured against the others.
        let usual =
            fastest(self.versions().map(|replicas| sum(replicas, |traffic| &traffic.usual)))?;
        let limit_ms = 2.0 * usual.percentile(75) + NOTICEABLE_MS;

        let mut slower = self.replicas.clone();
        slower.retain(|replica| replica.traffic.latest.percentile(50) > limit_ms);
        let latest = sum(&slower, |traffic| &traffic.latest);
        if latest.requests() < MIN_REQUESTS {
            return None;
        }

        let text = format!(
            "has become slower{}: the median is {}, and was {}",
            in_version(self.only_version(&slower)),
            Millis(latest.percentile(50)),
            Millis(usual.percentile(50))
        );
        let mut finding = self.finding("slower", text, &slower, |traffic| &traffic.slow);
        if slower.len() < self.replicas.len() {
            finding = finding.variant(Some(PARTLY));
        }

        let time = streak(&slower, |interval| f64::from(interval.median_ms) > limit_ms);
        Some(finding.lasting(time))
    }

    /// Returns a note if the route is slow, whatever its usual speed.
    fn slow_note(&self) -> Option<Finding> {
        let median_ms = sum(&self.replicas, |traffic| &traffic.latest).percentile(50);
        let is_slow = median_ms >= SLOW_MS;
        if !is_slow {
            return None;
        }

        let text = format!("is slow: the median is {}", Millis(median_ms));
        let finding = self.finding("slow", text, &self.replicas, |traffic| &traffic.slow);
        Some(Finding { note: true, ..finding })
    }

    /// Returns the version that all of these replicas run, if the service also runs in another one.
    /// They must be sorted by version.
    fn only_version<'r>(&self, replicas: &[Replica<'r>]) -> Option<&'r str> {
        let first = replicas.first()?.report;
        let last = replicas.last()?.report;
        if self.is_rollout && first.version == last.version {
            Some(first.version.as_str())
        } else {
            None
        }
    }

    /// Creates a finding about this route on some replicas. `example` selects the recorded request
    /// that shows the trouble on a replica.
    fn finding(
        &self,
        kind: &str,
        text: String,
        replicas: &[Replica<'_>],
        example: fn(&Traffic) -> &Option<Example>,
    ) -> Finding {
        let mut finding = Finding::new(kind, self.name, text, &list_url(self.service, self.name));
        finding.service = self.service.to_owned();
        finding.nodes = replicas.iter().map(|replica| replica.report.node.clone()).collect();

        // The first example is shown, but the dependencies of all are blamed.
        let mut examples = replicas.iter().filter_map(|replica| example(replica.traffic).clone());
        let shown = examples.next();
        finding.with(shown).blaming(examples.flat_map(|other| other.blames))
    }

    /// Returns the row of the replicas of one version.
    fn row(&self, replicas: &[Replica<'_>]) -> Row {
        let mut intervals = [Interval::default(); INTERVALS];
        for replica in replicas {
            for (total, interval) in intervals.iter_mut().zip(replica.traffic.each_interval()) {
                total.requests += interval.requests;
                total.failures += interval.failures;
                // Medians can't be added.
                total.median_ms = total.median_ms.max(interval.median_ms);
            }
        }

        let all = sum(replicas, |traffic| &traffic.all);
        let version = if self.is_rollout { Some(replicas[0].report.version.clone()) } else { None };
        Row {
            service: self.service.to_owned(),
            route: self.name.to_owned(),
            version,
            requests: all.requests(),
            failures: all.failures,
            median_ms: all.percentile(50),
            p99_ms: all.percentile(99),
            intervals,
        }
    }
}

/// Returns the words that name a version in a finding, with a leading space, or none without one.
fn in_version(version: Option<&str>) -> String {
    match version {
        Some(version) => format!(" in version {version}"),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A number of intervals, and in each the requests, their milliseconds and the failures.
    type Phase = (usize, u64, u64, u64);

    /// Judges one node per version, each with phases from the oldest. Returns the texts of the
    /// problems up to their colons.
    fn problems(nodes: &[&[Phase]]) -> String {
        let reports = nodes.iter().enumerate().map(|(version, phases)| {
            let mut history = History::default();
            for &(intervals, requests, millis, failures) in *phases {
                let mut tally = Tally::default();
                for index in 0..requests {
                    let failed = index < failures;
                    tally.count(Duration::from_millis(millis), failed);
                }
                for _ in 0..intervals {
                    history.intervals.push_front(tally.clone());
                }
            }
            let kept = history.intervals.len().min(INTERVALS);
            history.earlier = Tally::sum(&history.intervals.split_off(kept));
            let routes = [("GET /".to_owned(), Traffic::of(history))].into();
            Report { version: version.to_string(), routes, ..Report::default() }
        });
        let mut findings = Vec::new();
        judge(&reports.collect::<Vec<_>>(), &mut findings);
        let problems = findings.iter().filter(|finding| !finding.note);
        problems.map(|finding| finding.text.split(':').next().unwrap()).collect()
    }

    #[test]
    fn a_route_is_judged_by_its_past_and_by_other_versions() {
        let well = (600, 20, 10, 0);
        for (nodes, expected) in [
            (&[&[well][..]][..], ""),
            (&[&[(60, 20, 3000, 0)]], ""),
            (&[&[well, (2, 20, 40, 0)]], ""),
            (&[&[well, (30, 0, 0, 0), (1, 1, 900, 0)]], ""),
            (&[&[well, (2, 20, 200, 0)]], "has become slower"),
            (&[&[well, (180, 20, 200, 0)]], "has become slower"),
            (&[&[well, (9, 20, 200, 0), (2, 20, 10, 0)]], ""),
            (&[&[well], &[(9, 20, 200, 0)]], "has become slower in version 1"),
            (&[&[well, (1, 20, 10, 1)]], ""),
            (&[&[well, (1, 20, 10, 20)]], "fails"),
            (&[&[(1, 20, 10, 20), (6, 20, 10, 0)]], ""),
            (&[&[(1, 2, 10, 2), (20, 0, 0, 0)]], "fails"),
            (&[&[(1, 2, 10, 2), (30, 0, 0, 0)]], ""),
            (&[&[well], &[(1, 2, 10, 2)]], "fails in version 1"),
        ] {
            assert_eq!(problems(nodes), expected, "{nodes:?}");
        }
    }
}
