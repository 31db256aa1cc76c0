//! Finds troubles in the metrics. This works without recording, and costs a request nothing.

use std::collections::BTreeMap;

use doudou_context::overload::Resource;

use super::report::{Finding, Report};
use super::{Failures, is_frequent};
use crate::context::blame::Dependency;
use crate::metrics::Reading;

/// The fewest requests of a route whose rejection is a problem.
const MANY_REJECTED: u64 = 10;

/// Names the method with the most excess requests. The queues are fair, so it is the cause.
fn add_overload(growth: &Reading, resource: Resource, failures: &Failures, report: &mut Report) {
    let [label, trouble, cure] = resource.texts();
    let mut methods = BTreeMap::<String, [u64; 2]>::new();
    for (labels, count) in growth.series("http_requests_overloaded_total") {
        if let [method, outcome, path, own] = labels[..]
            && own == label
            && count > 0
        {
            let counts = methods.entry(format!("{method} {path}")).or_default();
            counts[usize::from(outcome != "shed")] += count;
        }
    }
    let most = methods.values().copied().max();
    let text = format!("{trouble}: {{}} requests shed and {{}} delayed in the last minute");
    for (method, counts) in methods {
        let finding = Finding::new("overload", &method, &text, "prometheus")
            .variant(Some(label))
            .advising(cure);
        let finding = match Dependency::of(resource) {
            None => finding.blaming(failures.of(&method).dependencies),
            own => finding.blaming(own),
        };
        report.count(finding.counting(counts), Some(counts) == most && counts[0] + counts[1] >= 3);
    }
}

/// Judges each route on its own, so that healthy reads don't hide failing writes.
fn add_routes(growth: &Reading, failures: &Failures, is_recording: bool, report: &mut Report) {
    let mut routes = BTreeMap::<_, [u64; 2]>::new();
    for (labels, count) in growth.series("http_requests_failed_total") {
        if let [method, path, status] = labels[..] {
            routes.entry((method, path)).or_default()[usize::from(status == "429")] += count;
        }
    }
    for (labels, all) in growth.series("http_requests_total") {
        let [method, path] = labels[..] else { continue };
        let Some(&[failed, rejected]) = routes.get(&(method, path)) else { continue };
        let route = format!("{method} {path}");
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
            let page = if is_recording { "requests?status=429" } else { "prometheus" };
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
    let page = |requests| if is_recording { requests } else { "prometheus" };
    if !is_recording {
        let text = "aren't checked for their speed, or for hanging requests";
        report.findings.push(Finding {
            note: true,
            ..Finding::new("unrecorded", "Routes", text, "config").advising("set GDD_RECORD=on")
        });
    }
    add_routes(&growth, failures, is_recording, &mut report);
    let mut callees = BTreeMap::<&str, (u64, u64)>::new();
    for (labels, calls) in growth.series("gdd_client_requests_total") {
        let [outcome, callee, ..] = labels[..] else { continue };
        let (lost, all) = callees.entry(callee).or_default();
        *lost +=
            if matches!(outcome, "broken" | "timeout" | "no_node" | "busy") { calls } else { 0 };
        *all += calls;
    }
    for (callee, (lost, all)) in callees.into_iter().filter(|(_, (lost, _))| *lost > 0) {
        report.count(
            dead_callee(callee, lost, all, page("requests?status=failed")),
            is_frequent(lost, all),
        );
    }
    let waits = growth.sum("db_pool_wait_seconds_count");
    let long = waits.saturating_sub(growth.sum("db_pool_wait_seconds_bucket{le=\"0.5\""));
    // A wait is counted only when it ends. A pool that is merely busy ends many, and the own
    // connections of a job worker end a few.
    let stays_full = earlier.iter().take(2).chain([now]).all(|reading| {
        let [then, now] = [reading, now].map(|reading| reading.sum("db_pool_wait_seconds_count"));
        reading.sum("db_pools_full") > 0 && now < then + 200
    });
    // Opening the first connections may be slow too.
    if stays_full || long >= 3 && is_frequent(long, waits) {
        let sign = if stays_full {
            "all connections stay in use"
        } else {
            "{} of {} operations waited over 0.5\u{a0}s"
        };
        let text = format!("is full: {sign}");
        let finding =
            Finding::new("pool", "The connection pool", text, page("requests?slow=500ms"))
                .advising("look for locks and long transactions, or raise DB_POOL_SIZE");
        report.findings.push(finding.counting([long, waits]));
    }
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
    report
}

pub(super) fn dead_callee(callee: &str, lost: u64, all: u64, page: &str) -> Finding {
    let subject = format!("Calls to {}", callee.to_ascii_lowercase());
    let finding = Finding::new("callee", &subject, "get no answer: {} of the last {}", page);
    finding.counting([lost, all]).blaming([Dependency::service(callee)])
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
