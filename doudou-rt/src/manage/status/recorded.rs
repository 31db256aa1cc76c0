//! Finds troubles, and requests that show them, in the records of this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use doudou_context::recording::{
    Entry, Kind, Origin, Outcome, Recording, SLOW, STUCK, Span as Work, Tally,
};

use super::counters::dead_callee;
use super::report::{Example, Finding, LOCKED, Report, Traffic};
use super::routes::{NOTICEABLE_MS, list_url};
use super::{EVENT_RETENTION, FAILURE_WINDOW, Failures, is_frequent};
use crate::context::blame::Dependency;
use crate::manage::times::Span;
use crate::recording::{REPEATED, Records, short_sql};

/// The age from which unfinished work may count as hanging, even if its usual speed is unknown.
const HANGING_AGE: Duration = Duration::from_mins(1);

/// The number of runs of one query in a request from which they are a problem.
const TOO_MANY_RUNS: u64 = 20;

pub(super) fn add(records: &Records, failures: &Failures, report: &mut Report) {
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
    add_callees(records, failures, &ended, report);
    add_examples(records, failures, &ended, report);
    // Only the records name an overloaded callee whose client has one base URL.
    for finding in report.findings.iter_mut().filter(|finding| finding.kind == "overload") {
        let example = report.routes.get(&finding.subject).and_then(|route| route.failed.as_ref());
        if let Some(example) = example.filter(|_| finding.clues.blames.is_empty()) {
            finding.clues.blames.clone_from(&example.blames);
        }
    }
}

fn example(
    entry: &Entry,
    cause: Option<String>,
    blames: impl IntoIterator<Item = Dependency>,
) -> Option<Example> {
    Some(Example {
        request: entry.text(entry.id).into_owned(),
        cause,
        blames: blames.into_iter().collect(),
    })
}

fn longest(records: &Records, entry: &Entry) -> Option<Example> {
    let hint = records.own_waterfall(entry)?.longest;
    example(entry, Some(format!("{}: {}", hint.text, hint.name)), slowed_by(records, entry))
}

fn dependency(records: &Records, entry: &Entry, span: &Work) -> Option<Dependency> {
    match span.kind {
        Kind::Statement | Kind::Transaction | Kind::Wait => Some(Dependency::Database),
        Kind::Call => {
            Some(Dependency::service(&records.callee(entry.text(span.text).split_once(' ')?.1)))
        }
        Kind::Span | Kind::Log => None,
    }
}

fn has_failed(span: &Work) -> bool {
    span.outcome.is_failure() || span.outcome == Outcome::Status(429)
}

/// Returns the dependency that took most of a noticeable time, with the pauses before its retries.
fn slowed_by(records: &Records, entry: &Entry) -> Option<Dependency> {
    let mut times = BTreeMap::<_, Duration>::new();
    let uses =
        entry.spans.iter().filter_map(|span| Some((dependency(records, entry, span)?, span)));
    let mut uses = uses.peekable();
    while let Some((dependency, span)) = uses.next() {
        let own = span.duration.unwrap_or_else(|| entry.start + entry.took() - span.start);
        let retry = uses.peek().filter(|(next, _)| *next == dependency && has_failed(span));
        let time = retry.map_or(own, |(_, next)| own.max(next.start - span.start));
        *times.entry(dependency).or_default() += time;
    }
    let (dependency, time) = times.into_iter().max_by_key(|(_, time)| *time)?;
    (time > entry.took() / 2 && time.as_secs_f64() * 1000.0 >= NOTICEABLE_MS).then_some(dependency)
}

/// Returns the dependency whose last use failed. A statement that fails at once is rather a bug.
fn failed_by(records: &Records, entry: &Entry) -> Option<Dependency> {
    let last = entry.spans.iter().rfind(|span| match span.kind {
        Kind::Span | Kind::Log => false,
        // A rollback follows the failure.
        Kind::Transaction => has_failed(span),
        _ => true,
    })?;
    let is_bug = last.kind == Kind::Statement && last.duration.is_some_and(|time| time < SLOW);
    dependency(records, entry, last).filter(|_| has_failed(last) && !is_bug)
}

/// Gives each failing job the dependency that failed its last attempt on this node.
pub(super) fn blame_jobs(records: &Records, jobs: &mut [Finding]) {
    for job in jobs.iter_mut().filter(|job| matches!(&*job.kind, "retried" | "failed")) {
        let blamed = records.recorder.recordings().iter().find_map(|recording| {
            let entry = recording.entry();
            let is_own = entry.has_failed()
                && entry.ended_ago() < EVENT_RETENTION
                && records.title(&entry).eq_ignore_ascii_case(&job.subject);
            is_own.then(|| failed_by(records, &entry))
        });
        job.clues.blames.extend(blamed.flatten());
    }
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
        let is_old = entry.took() >= HANGING_AGE;
        // A job, a long poll or an upload takes long by design.
        let is_problem = match (entry.origin, &statement, report.routes.get(&title)) {
            (Origin::Job { .. }, None, _) => continue,
            (Origin::Request { .. }, Some(_), _) => true,
            (.., Some(traffic)) if traffic.usual.requests() > 0 => exceeds(&traffic.usual),
            (.., traffic) => is_old && traffic.is_none_or(|traffic| exceeds(&traffic.all)),
        };
        let variant = statement.is_some().then_some(LOCKED);
        if seen.insert((title.clone(), is_problem, variant)) {
            let (place, example) = match statement {
                Some(_) => ("in a statement", example(&entry, statement, [Dependency::Database])),
                None => ("without an answer", longest(records, &entry)),
            };
            let text = format!("hangs for {} {place}", Span(entry.took()));
            let finding = Finding::new("stuck", &title, text, &list_url(&report.service, &title));
            let cure = variant
                .map(|_| "its table or row may be locked, so look for a long transaction".into());
            let finding = Finding { cure, ..finding.variant(variant).lasting(entry.took()) };
            report.findings.push(Finding { note: !is_problem, ..finding.with(example) });
        }
    }
}

/// Reports dead callees. The metrics lack the clients that have one base URL.
fn add_callees(
    records: &Records,
    failures: &Failures,
    ended: &[Arc<Recording>],
    report: &mut Report,
) {
    let window = records.recorder.complete_for().min(FAILURE_WINDOW);
    let mut names = BTreeMap::new();
    let mut callees = BTreeMap::<String, (u64, u64, Option<Example>)>::new();
    for entry in
        ended.iter().map(|recording| recording.entry()).filter(|entry| entry.ended_ago() < window)
    {
        // Only a callee's last attempt counts, because a retry hides a replica that has stopped.
        let mut last = BTreeMap::new();
        for call in entry.spans.iter().filter(|span| span.kind == Kind::Call) {
            let origin = entry.text(call.text).split(' ').skip(1).collect::<String>();
            let name = names
                .entry(origin)
                .or_insert_with_key(|origin| records.callee(origin).to_ascii_lowercase());
            last.insert(name.clone(), call.outcome);
        }
        for (name, outcome) in last {
            // The metrics may have the same calls under the name that their client uses.
            let is_unnamed = name.contains("://");
            let (lost, all, newest) = callees.entry(name).or_default();
            *all += 1;
            // A call that times out is cancelled.
            if outcome == Outcome::Failed || outcome == Outcome::Unfinished && entry.has_failed() {
                *lost += 1;
                *newest = newest.take().or_else(|| {
                    let names = failures.of(&records.title(&entry)).dependencies.into_iter();
                    example(
                        &entry,
                        None,
                        names.filter(|name| is_unnamed && matches!(name, Dependency::Service(_))),
                    )
                });
            }
        }
    }
    for (name, (lost, all, example)) in callees.into_iter().filter(|(_, (lost, ..))| *lost > 0) {
        let finding = dead_callee(&name, lost, all, "requests?status=failed").with(example);
        report.minor.retain(|counted| !counted.is_like(&finding));
        match report.findings.iter_mut().find(|counted| counted.is_like(&finding)) {
            Some(counted) => counted.request = finding.request,
            None => report.count(finding, is_frequent(lost, all)),
        }
    }
}

/// Gives each route its newest failed and slow request, and reports repeated statements.
fn add_examples(
    records: &Records,
    failures: &Failures,
    ended: &[Arc<Recording>],
    report: &mut Report,
) {
    let mut seen = BTreeSet::new();
    for entry in ended
        .iter()
        .map(|recording| recording.entry())
        .filter(|entry| entry.ended_ago() < EVENT_RETENTION)
    {
        let Origin::Request { route, .. } = entry.origin else { continue };
        let route = records.route(route);
        let Some(traffic) = report.routes.get_mut(route) else { continue };
        let took = entry.took().as_secs_f64() * 1000.0;
        if entry.has_failed() && traffic.failed.is_none() {
            traffic.failed = example(
                &entry,
                records.own_waterfall(&entry).and_then(|own| Some(own.error?.name)),
                failures.of(route).dependencies.into_iter().chain(failed_by(records, &entry)),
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
            let example = example(&entry, Some(short_sql(&statement)), None);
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
        let records = Records::new(&crate::Config::default(), 1 << 20, String::new(), &[], None);
        let request = Origin::Request { route: 0, peer: [127, 0, 0, 1].into() };
        let start = |origin| {
            records.recorder.request(origin, &mut Current::get(), "a", "/", std::iter::empty())
        };
        drop(start(request));
        start(Origin::Job { attempt: 1 })
            .during(|| begin_statement("", "", Instant::now() - HANGING_AGE));
        for recording in records.recorder.recordings() {
            let mut entry = recording.entry();
            entry.start -= HANGING_AGE;
            entry.duration = None;
        }
        start(request).during(|| {
            begin(Kind::Call, "GET mail").unwrap().end(Outcome::Failed);
            begin(Kind::Call, "GET stock").unwrap().end(Outcome::Status(200));
        });
        let mut report = Report::default();
        add(&records, &Failures::new(None).unwrap(), &mut report);
        let problems = report.findings.iter().filter(|finding| !finding.note);
        let subjects: Vec<_> = problems.map(|finding| &*finding.subject).collect();
        assert_eq!(subjects, ["unmatched", "job a", "Calls to mail"]);
    }
}
