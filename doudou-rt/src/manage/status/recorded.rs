//! Finds troubles, and requests that show them, in the records of this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use doudou_context::recording::{Entry, Kind, Origin, Outcome, Recording, STUCK, Tally};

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
    let (running, ended): (Vec<_>, Vec<_>) = records
        .recorder
        .recordings()
        .into_iter()
        .partition(|recording| recording.entry().duration.is_none());
    add_stuck(records, &running, report);
    add_callees(records, &ended, report);
    add_examples(records, &ended, report);
}

fn example(entry: &Entry, cause: Option<String>) -> Option<Example> {
    Some(Example { request: entry.text(entry.id).into_owned(), cause })
}

fn longest(records: &Records, entry: &Entry) -> Option<Example> {
    let hint = records.own_waterfall(entry)?.longest;
    example(entry, Some(format!("{}: {}", hint.text, hint.name)))
}

/// Reports the oldest request or job of each kind that hangs.
fn add_stuck(records: &Records, running: &[Arc<Recording>], report: &mut Report) {
    let mut seen = BTreeSet::new();
    for recording in running.iter().rev() {
        let entry = recording.entry();
        let title = records.title(&entry);
        let statement = blocked_statement(&entry);
        let exceeds =
            |past: &Tally| entry.took().as_secs_f64() * 1000.0 > 3.0 * past.percentile(99);
        let is_old = entry.took() >= MINUTE;
        // A job, a long poll or an upload takes long by design.
        let is_problem = match (entry.origin, &statement, report.routes.get(&title)) {
            (Origin::Job { .. }, None, _) => continue,
            (Origin::Request { .. }, Some(_), _) => true,
            (.., Some(traffic)) if traffic.usual.requests() > 0 => exceeds(&traffic.usual),
            (.., traffic) => is_old && traffic.is_none_or(|traffic| exceeds(&traffic.all)),
        };
        if seen.insert((title.clone(), is_problem)) {
            let (place, example) = match statement {
                Some(_) => {
                    ("in a statement; its table or row may be locked", example(&entry, statement))
                }
                None => ("without an answer", longest(records, &entry)),
            };
            let text = format!("hangs for {} {place}", Span(entry.took()));
            let finding = Finding::new("stuck", &title, text, &list_url(&report.service, &title));
            report.findings.push(Finding { note: !is_problem, ..finding.with(example) });
        }
    }
}

/// Reports dead callees. The metrics lack the clients that have one base URL.
fn add_callees(records: &Records, ended: &[Arc<Recording>], report: &mut Report) {
    let window = records.recorder.complete_for().min(MINUTE);
    let mut names = BTreeMap::new();
    let mut callees = BTreeMap::<String, (u64, u64, Option<Example>)>::new();
    for entry in
        ended.iter().map(|recording| recording.entry()).filter(|entry| entry.ended_ago() < window)
    {
        // Only a callee's last attempt counts, because a retry hides a replica that has stopped.
        let mut last = BTreeMap::new();
        for call in entry.spans.iter().filter(|span| span.kind == Kind::Call) {
            let origin = entry.text(call.text).split(' ').skip(1).collect::<String>();
            let name = names.entry(origin).or_insert_with_key(|origin| records.callee(origin));
            last.insert(name.clone(), call.outcome);
        }
        for (name, outcome) in last {
            let (lost, all, newest) = callees.entry(name).or_default();
            *all += 1;
            // A call that times out is cancelled.
            if outcome == Outcome::Failed || outcome == Outcome::Unfinished && entry.has_failed() {
                *lost += 1;
                *newest = newest.take().or_else(|| example(&entry, None));
            }
        }
    }
    for (name, (lost, all, example)) in callees {
        let finding = dead_callee(&name, lost, all, "requests?status=failed");
        report.findings.extend(finding.map(|finding| finding.with(example)));
    }
}

/// Gives each route its newest failed and slow request, and reports repeated statements.
fn add_examples(records: &Records, ended: &[Arc<Recording>], report: &mut Report) {
    let mut seen = BTreeSet::new();
    for entry in
        ended.iter().map(|recording| recording.entry()).filter(|entry| entry.ended_ago() < MEMORY)
    {
        let Origin::Request { route, .. } = entry.origin else { continue };
        let route = records.route(route);
        let Some(traffic) = report.routes.get_mut(route) else { continue };
        let took = entry.took().as_secs_f64() * 1000.0;
        if entry.has_failed() && traffic.failed.is_none() {
            traffic.failed = example(
                &entry,
                records.own_waterfall(&entry).and_then(|own| Some(own.error?.name)),
            );
        }
        if traffic.slow.is_none() && took >= NOTICEABLE_MS.max(0.9 * traffic.latest.percentile(50))
        {
            traffic.slow = longest(records, &entry);
        }
        let (statement, runs) = entry.most_repeated();
        let statement = entry.text(statement);
        // A request that writes many rows usually means to.
        let is_query =
            statement.trim_start().get(..6).is_some_and(|word| word.eq_ignore_ascii_case("select"));
        let note = runs < TOO_MANY_RUNS || !is_query;
        if runs >= REPEATED && seen.insert((route, note)) {
            let text = format!("runs one statement {runs} times in a request");
            let finding = Finding::new("repeats", route, text, &list_url(&report.service, route));
            let example = example(&entry, Some(short_sql(&statement)));
            report.findings.push(Finding { note, ..finding.with(example) });
        }
    }
}

/// Returns the statement in which a running request has been for long.
fn blocked_statement(entry: &Entry) -> Option<String> {
    let last =
        entry.spans.iter().rfind(|span| span.kind == Kind::Statement && span.duration.is_none())?;
    (last.start.elapsed() >= STUCK).then(|| short_sql(&entry.text(last.text)))
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use doudou_context::Current;
    use doudou_context::recording::{begin, begin_statement};

    use super::*;

    #[test]
    fn hanging_work_without_a_past_and_an_ignored_dead_callee_are_problems() {
        let records = Records::new(&crate::Config::default(), 1 << 20, &[], &[], None);
        let request = Origin::Request { route: 0, peer: [127, 0, 0, 1].into() };
        let start = |origin| {
            records.recorder.request(origin, &mut Current::get(), "a", "/", std::iter::empty())
        };
        drop(start(request));
        start(Origin::Job { attempt: 1 })
            .during(|| begin_statement("", "", Instant::now() - MINUTE));
        for recording in records.recorder.recordings() {
            let mut entry = recording.entry();
            entry.start -= MINUTE;
            entry.duration = None;
        }
        start(request).during(|| {
            begin(Kind::Call, "GET mail").unwrap().end(Outcome::Failed);
            begin(Kind::Call, "GET stock").unwrap().end(Outcome::Status(200));
        });
        let mut report = Report::default();
        add(&records, &mut report);
        let problems = report.findings.iter().filter(|finding| !finding.note);
        let subjects: Vec<_> = problems.map(|finding| &*finding.subject).collect();
        assert_eq!(subjects, ["unmatched", "job a", "Calls to mail"]);
    }
}
