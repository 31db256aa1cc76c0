//! Finds troubles in the metrics. This works without recording, and costs a request nothing.

use std::collections::BTreeMap;

use doudou_context::overload::Resource;

use super::report::{Finding, Report};
use super::{Failures, is_frequent};
use crate::context::blame::Dependency;
use crate::metrics::Reading;

/// The fewest requests of a route whose rejection is a problem.
const MANY_REJECTED: u64 = 10;

/// The fewest shed or delayed requests of a route that are a problem.
const MANY_OVERLOADED: u64 = 3;

/// The fewest long waits for a connection that are a problem.
const MANY_LONG_WAITS: u64 = 3;

/// The number of ended waits from which a pool without a free connection counts as merely busy.
const BUSY_POOL_WAITS: u64 = 200;

/// The metric that counts the waits for a connection that have ended.
const POOL_WAITS: &str = "db_pool_wait_seconds_count";

/// The requests of a route that an overload has affected. Shed ones weigh most in a comparison.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Overloaded {
    shed: u64,
    delayed: u64,
}

/// The requests of a route that got a 5xx or a 429.
#[derive(Clone, Copy, Default)]
struct Unsuccessful {
    failed: u64,
    rejected: u64,
}

/// The calls to one callee.
#[derive(Default)]
pub(super) struct Calls {
    pub(super) unanswered: u64,
    pub(super) all: u64,
}

/// Names the method with the most excess requests. The queues are fair, so it is the cause.
fn add_overload(growth: &Reading, resource: Resource, failures: &Failures, report: &mut Report) {
    let [label, trouble, cure] = resource.texts();
    let mut routes = BTreeMap::<String, Overloaded>::new();
    for (labels, count) in growth.series("http_requests_overloaded_total") {
        let [method, outcome, path, resource_label] = labels[..] else { continue };
        if resource_label != label || count == 0 {
            continue;
        }
        let requests = routes.entry(format!("{method} {path}")).or_default();
        if outcome == "shed" {
            requests.shed += count;
        } else {
            requests.delayed += count;
        }
    }

    let most = routes.values().copied().max();
    let text = format!("{trouble}: {{}} requests shed and {{}} delayed in the last minute");
    for (route, requests) in routes {
        let finding = Finding::new("overload", &route, &text, "prometheus")
            .variant(Some(label))
            .advising(cure);
        let finding = match Dependency::of(resource) {
            Some(dependency) => finding.blaming([dependency]),
            // The resource is a callee, which the metric doesn't name.
            None => finding.blaming(failures.of(&route).dependencies),
        };
        let Overloaded { shed, delayed } = requests;
        let is_cause = Some(requests) == most && shed + delayed >= MANY_OVERLOADED;
        report.count(finding.counting([shed, delayed]), is_cause);
    }
}

/// Judges each route on its own, so that healthy reads don't hide failing writes.
fn add_routes(growth: &Reading, failures: &Failures, is_recording: bool, report: &mut Report) {
    let mut routes = BTreeMap::<_, Unsuccessful>::new();
    for (labels, count) in growth.series("http_requests_failed_total") {
        let [method, path, status] = labels[..] else { continue };
        let requests = routes.entry((method, path)).or_default();
        if status == "429" {
            requests.rejected += count;
        } else {
            requests.failed += count;
        }
    }

    for (labels, all) in growth.series("http_requests_total") {
        let [method, path] = labels[..] else { continue };
        let Some(&Unsuccessful { failed, rejected }) = routes.get(&(method, path)) else {
            continue;
        };
        let route = format!("{method} {path}");
        // With recording, failing routes are found in the records instead.
        if failed > 0 && !is_recording {
            let blame = failures.of(&route);
            let text = "fails: {} of {} requests in the last minute";
            let finding =
                Finding::new("failing", &route, text, "prometheus").counting([failed, all]);
            let finding = Finding { cause: blame.error, ..finding.blaming(blame.dependencies) };
            report.count(finding, is_frequent(failed, all));
        }
        if rejected > 0 {
            let text = "hits a rate limit: {} of {} requests rejected in the last minute";
            let page = evidence_page("requests?status=429", is_recording);
            let finding = Finding::new("limited", &route, text, page).counting([rejected, all]);
            let note = rejected < MANY_REJECTED || rejected * 4 < all;
            report.count(Finding { note, ..finding }, is_frequent(rejected, all));
        }
    }
}

/// Judges the metrics by the `earlier` readings of the last minute, which begin with the newest.
pub(super) fn judge(
    now: &Reading,
    earlier: &[Reading],
    failures: &Failures,
    is_recording: bool,
) -> Report {
    let growth = now.clone().since(earlier.last().unwrap_or(now));
    let mut report = Report::default();
    for resource in Resource::ALL {
        add_overload(&growth, resource, failures, &mut report);
    }
    if !is_recording {
        let text = "aren't checked for their speed, or for hanging requests";
        report.findings.push(Finding {
            note: true,
            ..Finding::new("unrecorded", "Routes", text, "config").advising("set GDD_RECORD=on")
        });
    }
    add_routes(&growth, failures, is_recording, &mut report);
    add_callees(&growth, is_recording, &mut report);
    let stays_full = pool_stays_full(now, earlier);
    add_pool(&growth, stays_full, is_recording, &mut report);
    add_migrations(now, &mut report);
    report
}

/// Returns the URL of a list of recorded requests, or that of the metrics if none are recorded.
fn evidence_page(requests_url: &str, is_recording: bool) -> &str {
    if is_recording { requests_url } else { "prometheus" }
}

/// Reports the callees that leave calls unanswered.
fn add_callees(growth: &Reading, is_recording: bool, report: &mut Report) {
    let mut callees = BTreeMap::<&str, Calls>::new();
    for (labels, count) in growth.series("gdd_client_requests_total") {
        let [outcome, callee, ..] = labels[..] else { continue };
        let calls = callees.entry(callee).or_default();
        if matches!(outcome, "broken" | "timeout" | "no_node" | "busy") {
            calls.unanswered += count;
        }
        calls.all += count;
    }

    let page = evidence_page("requests?status=failed", is_recording);
    for (callee, calls) in callees {
        if calls.unanswered > 0 {
            report
                .count(dead_callee(callee, &calls, page), is_frequent(calls.unanswered, calls.all));
        }
    }
}

/// Whether a pool is full now and in the two previous readings, while few waits have ended.
fn pool_stays_full(now: &Reading, earlier: &[Reading]) -> bool {
    // A wait is counted only when it ends. A pool that is merely busy ends many, and the own
    // connections of a job worker end a few.
    let waits_now = now.sum(POOL_WAITS);
    earlier.iter().take(2).chain([now]).all(|reading| {
        let is_full = reading.sum("db_pools_full") > 0;
        is_full && waits_now < reading.sum(POOL_WAITS) + BUSY_POOL_WAITS
    })
}

/// Reports a connection pool that stays full, or for which operations often wait long.
fn add_pool(growth: &Reading, stays_full: bool, is_recording: bool, report: &mut Report) {
    let waits = growth.sum(POOL_WAITS);
    let short_waits = growth.sum("db_pool_wait_seconds_bucket{le=\"0.5\"");
    let long_waits = waits.saturating_sub(short_waits);
    // A few long waits are tolerated, because opening the first connections may be slow too.
    let often_waits_long = long_waits >= MANY_LONG_WAITS && is_frequent(long_waits, waits);

    let text = if stays_full {
        "is full: all connections stay in use"
    } else if often_waits_long {
        "is full: {} of {} operations waited over 0.5\u{a0}s"
    } else {
        return;
    };
    let page = evidence_page("requests?slow=500ms", is_recording);
    let finding = Finding::new("pool", "The connection pool", text, page)
        .advising("look for locks and long transactions, or raise DB_POOL_SIZE");
    report.findings.push(finding.counting([long_waits, waits]));
}

/// Reports the changes of tables that have failed, or that are left to an operator.
fn add_migrations(now: &Reading, report: &mut Report) {
    for (labels, changes) in now.series("db_table_changes").filter(|(_, changes)| *changes > 0) {
        let (text, note) = match labels[..] {
            [.., "failed"] => ("are stuck: the last sync failed".to_owned(), false),
            [.., "left"] => (format!("are left to `doudou ddl sync`: {changes}"), true),
            _ => continue,
        };
        report
            .findings
            .push(Finding { note, ..Finding::new("tables", "Migrations", text, "tables") });
    }
}

pub(super) fn dead_callee(callee: &str, calls: &Calls, page: &str) -> Finding {
    let subject = format!("Calls to {}", callee.to_ascii_lowercase());
    let finding = Finding::new("callee", &subject, "get no answer: {} of the last {}", page);
    finding.counting([calls.unanswered, calls.all]).blaming([Dependency::service(callee)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_count_only_while_they_grow() {
        let now = Reading::parse(
            r#"http_requests_failed_total{method="GET",path="/",status="500"} 9
http_requests_total{method="GET",path="/"} 9
gdd_client_requests_total{outcome="no_node",service="mail"} 2
gdd_client_requests_total{outcome="refused",service="stock"} 2
db_pool_wait_seconds_bucket{le="0.5"} 10
db_pool_wait_seconds_count 20
db_table_changes{service="shop",state="failed"} 1
db_table_changes{service="shop",state="postponed"} 1"#,
        );
        let kinds = |earlier: Reading| {
            judge(&now, &[earlier], &Failures::new(None).unwrap(), false)
                .findings
                .into_iter()
                .map(|finding| finding.kind)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            kinds(Reading::parse("")),
            ["unrecorded", "failing", "callee", "pool", "tables"]
        );
        assert_eq!(kinds(now.clone()), ["unrecorded", "tables"]);
    }
}
