//! Decides which routes fail or have become slower, and sums them over the replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use doudou_context::recording::{History, INTERVAL, INTERVALS, Tally};
use serde::Serialize;

use super::report::{Example, Finding, PARTLY, Report, Traffic};
use super::{MEMORY, MINUTE, is_frequent};
use crate::manage::requests::url;
use crate::recording::Millis;

/// The number of requests up to which a window is extended, and from which a speed is usual.
const ENOUGH: u64 = 10;

/// The fewest requests whose speed is judged.
const FEWEST: u64 = 3;

/// The time by which a median must also exceed the usual speed.
pub(super) const NOTICEABLE_MS: f64 = 50.0;

/// The median from which a route gets a note, even if it was never faster.
const SLOW_MS: f64 = 1000.0;

type Replica<'a> = (&'a Report, &'a Traffic);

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
    /// As in [`Traffic`], with the median of the slowest replica.
    #[serde(skip)]
    pub(super) intervals: [[f32; 3]; INTERVALS],
}

impl Traffic {
    pub(super) fn of(History { intervals, mut earlier, .. }: History) -> Self {
        let window = |shortest: Duration, enough: u64| {
            let mut sum = Tally::default();
            for (interval, age) in intervals.iter().zip((0..).map(|index| index * INTERVAL)) {
                if age < shortest || age < MEMORY && sum.requests() < enough {
                    sum = Tally::sum([&sum, interval]);
                }
            }
            sum
        };
        // Counted from the start, a slowdown doesn't soon become the usual speed.
        let beginnings = intervals.iter().rev().map(|interval| {
            earlier = Tally::sum([&earlier, interval]);
            earlier.clone()
        });
        let bars = |tally: &Tally| {
            [tally.requests() as f32, tally.failures as f32, tally.percentile(50) as f32]
        };
        Self {
            all: Tally::sum(&intervals),
            recent: window(MINUTE, ENOUGH),
            latest: window(2 * INTERVAL, ENOUGH / 2),
            usual: fastest(beginnings).unwrap_or_default(),
            intervals: intervals.iter().map(bars).collect(),
            ..Self::default()
        }
    }
}

fn fastest(tallies: impl Iterator<Item = Tally>) -> Option<Tally> {
    let large = tallies.filter(|tally| tally.requests() >= ENOUGH);
    large.min_by(|one, other| one.percentile(75).total_cmp(&other.percentile(75)))
}

fn sum(replicas: &[Replica<'_>], window: fn(&Traffic) -> &Tally) -> Tally {
    Tally::sum(replicas.iter().map(|(_, traffic)| window(traffic)))
}

/// Returns the longest time for which all intervals with requests have been bad on a replica.
fn streak(replicas: &[Replica<'_>], is_bad: impl Fn([f32; 3]) -> bool) -> Duration {
    let ages = replicas.iter().flat_map(|(_, traffic)| {
        let used = traffic.intervals.iter().zip(0_u32..).filter(|(bar, _)| bar[0] > 0.0);
        used.take_while(|(bar, _)| is_bad(**bar)).map(|(_, index)| index)
    });
    INTERVAL * ages.max().unwrap_or(0).saturating_sub(1)
}

pub(super) fn list_url(service: &str, route: &str) -> String {
    url(&url("requests", "service", service), "route", route)
}

/// Returns the rows of the table of routes, and adds their troubles to `findings`.
pub(super) fn judge(reports: &[Report], findings: &mut Vec<Finding>) -> Vec<Row> {
    let mut routes = BTreeMap::<_, Vec<Replica<'_>>>::new();
    for report in reports {
        for (route, traffic) in &report.routes {
            routes.entry((&report.service, route)).or_default().push((report, traffic));
        }
    }
    let mut rows = Vec::new();
    for ((service, name), mut replicas) in routes {
        replicas.sort_by_key(|&(report, _)| (&report.version, &report.node));
        let is_rollout = reports
            .iter()
            .any(|report| report.service == *service && report.version != replicas[0].0.version);
        let route = Route { service, name, replicas, is_rollout };
        findings.extend(route.failures().into_iter().chain(route.slowness()));
        rows.extend(
            route.versions().map(|replicas| route.row(replicas)).filter(|row| row.requests > 0),
        );
    }
    rows
}

struct Route<'a> {
    service: &'a str,
    name: &'a str,
    /// Sorted by version.
    replicas: Vec<Replica<'a>>,
    is_rollout: bool,
}

impl<'a> Route<'a> {
    fn versions(&self) -> impl Iterator<Item = &[Replica<'a>]> {
        self.replicas.chunk_by(|one, next| one.0.version == next.0.version)
    }

    fn failures(&self) -> Option<Finding> {
        let (bad, good): (Vec<Replica<'_>>, Vec<_>) =
            self.replicas.iter().partition(|(_, traffic)| traffic.recent.failures > 0);
        let [here, elsewhere] =
            [&bad, &good].map(|replicas| sum(replicas, |traffic| &traffic.recent));
        let version = self.version(&bad)?;
        let mut text = format!("fails{version}: {} of {} requests", here.failures, here.requests());
        if elsewhere.requests() > 0 {
            text += &format!(", and none of {} elsewhere", elsewhere.requests());
        }
        let is_release = !version.is_empty()
            && good.iter().any(|(report, traffic)| {
                report.version != bad[0].0.version && traffic.recent.requests() > 0
            });
        let mut finding = self.finding("failing", text, &bad, |traffic| &traffic.failed);
        finding.page += "&status=failed";
        finding.note =
            !bad.iter().any(|(_, own)| is_frequent(own.recent.failures, own.recent.requests()));
        let time = streak(&bad, |[all, failed, _]| is_frequent(failed as u64, all as u64));
        Some(finding.variant(is_release.then_some(PARTLY)).lasting(time))
    }

    fn slowness(&self) -> Option<Finding> {
        // A new version has no past, so it is measured against the others.
        let usual =
            fastest(self.versions().map(|replicas| sum(replicas, |traffic| &traffic.usual)));
        let latest = |replicas: &[Replica<'_>]| sum(replicas, |traffic| &traffic.latest);
        let limit = usual.as_ref().map(|usual| 2.0 * usual.percentile(75) + NOTICEABLE_MS);
        let mut bad = self.replicas.clone();
        bad.retain(|(_, traffic)| limit.is_some_and(|limit| traffic.latest.percentile(50) > limit));
        if let Some(usual) = usual.filter(|_| latest(&bad).requests() >= FEWEST) {
            let [now, before] = [latest(&bad), usual].map(|tally| Millis(tally.percentile(50)));
            let text = format!(
                "has become slower{}: the median is {now}, and was {before}",
                self.version(&bad)?
            );
            let finding = self.finding("slower", text, &bad, |traffic| &traffic.slow);
            let time = streak(&bad, |[.., median]| Some(f64::from(median)) > limit);
            return Some(
                finding.variant((bad.len() < self.replicas.len()).then_some(PARTLY)).lasting(time),
            );
        }
        let median = latest(&self.replicas).percentile(50);
        let text = format!("is slow: the median is {}", Millis(median));
        let finding = self.finding("slow", text, &self.replicas, |traffic| &traffic.slow);
        (median >= SLOW_MS).then_some(Finding { note: true, ..finding })
    }

    /// Names the version of some replicas, if it sets them apart. Returns `None` without replicas.
    fn version(&self, replicas: &[Replica<'_>]) -> Option<String> {
        let version = &replicas.first()?.0.version;
        let is_one = self.is_rollout && *version == replicas.last()?.0.version;
        Some(if is_one { format!(" in version {version}") } else { String::new() })
    }

    fn finding(
        &self,
        kind: &str,
        text: String,
        replicas: &[Replica<'_>],
        example: fn(&Traffic) -> &Option<Example>,
    ) -> Finding {
        let finding = Finding::new(kind, self.name, text, &list_url(self.service, self.name));
        Finding {
            service: self.service.to_owned(),
            nodes: replicas.iter().map(|(report, _)| report.node.clone()).collect(),
            ..finding.with(replicas.iter().find_map(|(_, traffic)| example(traffic).clone()))
        }
        .blaming(
            replicas
                .iter()
                .filter_map(|(_, traffic)| example(traffic).clone())
                .flat_map(|example| example.blames),
        )
    }

    fn row(&self, replicas: &[Replica<'_>]) -> Row {
        let all = sum(replicas, |traffic| &traffic.all);
        let mut intervals = [[0.0_f32; 3]; INTERVALS];
        for (_, traffic) in replicas {
            for (sum, [requests, failures, median]) in intervals.iter_mut().zip(&traffic.intervals)
            {
                *sum = [sum[0] + requests, sum[1] + failures, sum[2].max(*median)];
            }
        }
        Row {
            service: self.service.to_owned(),
            route: self.name.to_owned(),
            version: self.is_rollout.then(|| replicas[0].0.version.clone()),
            requests: all.requests(),
            failures: all.failures,
            median_ms: all.percentile(50),
            p99_ms: all.percentile(99),
            intervals,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A number of intervals, and in each the requests, their milliseconds and the failures.
    type Phase = (usize, u64, u64, u64);

    /// Judges one node per version, each with phases from the oldest.
    fn problems(nodes: &[&[Phase]]) -> String {
        let reports = nodes.iter().enumerate().map(|(version, phases)| {
            let mut history = History::default();
            for &(intervals, requests, millis, failures) in *phases {
                let mut tally = Tally::default();
                (0..requests)
                    .for_each(|index| tally.count(Duration::from_millis(millis), index < failures));
                (0..intervals).for_each(|_| history.intervals.push_front(tally.clone()));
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
