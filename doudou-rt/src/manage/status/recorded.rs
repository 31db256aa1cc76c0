//! Finds troubles, and requests that show them, in the records of this node.

use std::collections::{BTreeMap, BTreeSet};

use doudou_context::recording::{Entry, Kind, Origin, Outcome, STUCK};

use super::counters::dead_callee;
use super::report::{Example, Finding, Report, Traffic};
use super::routes::{NOTICEABLE_MS, list_url};
use super::{MEMORY, MINUTE};
use crate::manage::times::Span;
use crate::recording::{REPEATED, Records, short_sql};

/// The number of runs of one query in a request from which they are a problem.
const TOO_MANY_RUNS: u64 = 20;

pub(super) fn add(records: &Records, report: &mut Report) {
    for index in 0..=records.routes.len() {
        let traffic = records.recorder.history(index).map(Traffic::of);
        report.routes.extend(traffic.map(|traffic| (records.route(index).to_owned(), traffic)));
    }
    report.edges = records.edges();
    let mut seen = BTreeSet::new();
    let mut calls = BTreeMap::<String, (u64, u64, Option<Example>)>::new();
    for recording in records.recorder.recordings() {
        let entry = recording.entry();
        let ended = entry.start.elapsed().saturating_sub(entry.took());
        let example = |cause| Some(Example { request: entry.text(entry.id).into_owned(), cause });
        // Only the last attempt counts, because a retry hides a replica that has stopped.
        if let Some(call) = entry.spans.iter().rfind(|span| span.kind == Kind::Call)
            && let Some((_, origin)) = entry.text(call.text).split_once(' ')
            && ended < MINUTE
        {
            let (lost, all, first) = calls.entry(origin.to_owned()).or_default();
            *all += 1;
            // A call that times out is cancelled.
            if call.outcome == Outcome::Failed
                || call.outcome == Outcome::Unfinished && entry.has_failed()
            {
                *lost += 1;
                *first = first.take().or_else(|| example(None));
            }
        }
        let (Origin::Request { route, .. }, true) = (entry.origin, ended < MEMORY) else {
            continue;
        };
        let route = records.route(route);
        let traffic = report.routes.entry(route.to_owned()).or_default();
        let finding =
            |kind, text| Finding::new(kind, route, text, &list_url(&report.service, route));
        let longest = || {
            let hint = records.own_waterfall(&entry)?.longest;
            example(Some(format!("{}: {}", hint.text, hint.name)))
        };
        let took = entry.took().as_secs_f64() * 1000.0;
        if entry.duration.is_none() {
            let statement = blocked_statement(&entry);
            // A long poll or an upload takes long by design.
            let is_unusual =
                traffic.usual.requests() > 0 && took > 3.0 * traffic.usual.percentile(99);
            if seen.insert((route, "stuck", statement.is_some())) {
                let time = Span(entry.took());
                report.findings.push(match statement {
                    Some(_) => finding(
                        "stuck",
                        format!("hangs for {time} in a statement; its table or row may be locked"),
                    )
                    .with(example(statement)),
                    None => Finding {
                        note: !is_unusual,
                        ..finding("stuck", format!("has a request without an answer for {time}"))
                            .with(longest())
                    },
                });
            }
            continue;
        }
        if entry.has_failed() && traffic.failed.is_none() {
            traffic.failed =
                example(records.own_waterfall(&entry).and_then(|own| Some(own.error?.name)));
        }
        if traffic.slow.is_none() && took >= NOTICEABLE_MS.max(0.9 * traffic.latest.percentile(50))
        {
            traffic.slow = longest();
        }
        let (statement, runs) = entry.most_repeated();
        let statement = entry.text(statement);
        // A request that writes many rows usually means to.
        let is_query =
            statement.trim_start().get(..6).is_some_and(|word| word.eq_ignore_ascii_case("select"));
        let note = runs < TOO_MANY_RUNS || !is_query;
        if runs >= REPEATED && seen.insert((route, "repeats", note)) {
            let finding =
                finding("repeats", format!("runs one statement {runs} times in a request"));
            report
                .findings
                .push(Finding { note, ..finding.with(example(Some(short_sql(&statement)))) });
        }
    }
    for (origin, (lost, all, example)) in calls {
        let finding = dead_callee(&records.callee(&origin), lost, all, "requests?status=failed");
        report.findings.extend(finding.map(|finding| finding.with(example)));
    }
}

/// Returns the statement in which a running request has been for long.
fn blocked_statement(entry: &Entry) -> Option<String> {
    let last =
        entry.spans.iter().rfind(|span| span.kind == Kind::Statement && span.duration.is_none())?;
    (last.start.elapsed() >= STUCK).then(|| short_sql(&entry.text(last.text)))
}
