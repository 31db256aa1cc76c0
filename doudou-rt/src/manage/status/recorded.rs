//! Finds troubles, and requests that show them, in the records of this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use doudou_context::recording::{
    Entry, Kind, Origin, Outcome, Recording, SLOW, STUCK, Span as Work, Tally,
};

use super::counters::{Calls, dead_callee};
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
    // The index after the last route counts the requests that matched none.
    for index in 0..=records.routes.len() {
        if let Some(history) = records.recorder.history(index) {
            report.routes.insert(records.route(index).to_owned(), Traffic::of(history));
        }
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
    blame_overloads(report);
}

/// Gives each overload that blames nothing the dependencies of its route's failed example. Only the
/// records name an overloaded callee whose client has one base URL.
fn blame_overloads(report: &mut Report) {
    for finding in &mut report.findings {
        if finding.kind == "overload"
            && finding.clues.blames.is_empty()
            && let Some(traffic) = report.routes.get(&finding.subject)
            && let Some(example) = &traffic.failed
        {
            finding.clues.blames.clone_from(&example.blames);
        }
    }
}

fn example(
    entry: &Entry,
    cause: Option<String>,
    blames: impl IntoIterator<Item = Dependency>,
) -> Example {
    Example {
        request: entry.text(entry.id).into_owned(),
        cause,
        blames: blames.into_iter().collect(),
    }
}

/// Returns an example whose cause is the part of the entry that took longest.
fn slow_example(records: &Records, entry: &Entry) -> Option<Example> {
    let longest = records.own_waterfall(entry)?.longest;
    let cause = format!("{}: {}", longest.text, longest.name);
    Some(example(entry, Some(cause), slowed_by(records, entry)))
}

/// Returns the dependency that a span uses, if any.
fn dependency(records: &Records, entry: &Entry, span: &Work) -> Option<Dependency> {
    match span.kind {
        Kind::Statement | Kind::Transaction | Kind::Wait => Some(Dependency::Database),
        Kind::Call => {
            let call = entry.text(span.text);
            let (_method, origin) = call.split_once(' ')?;
            Some(Dependency::service(&records.callee(origin)))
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
        // A span that hasn't ended counts up to the end of the entry.
        let mut time = span.duration.unwrap_or_else(|| entry.start + entry.took() - span.start);
        // If the same dependency is used again after a failure, that is taken for a retry.
        if let Some((next_dependency, retry)) = uses.peek()
            && *next_dependency == dependency
            && has_failed(span)
        {
            time = time.max(retry.start - span.start);
        }
        *times.entry(dependency).or_default() += time;
    }

    let (dependency, time) = times.into_iter().max_by_key(|(_, time)| *time)?;
    let took_most = time > entry.took() / 2;
    if took_most && millis(time) >= NOTICEABLE_MS { Some(dependency) } else { None }
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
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
    if has_failed(last) && !is_bug { dependency(records, entry, last) } else { None }
}

/// Gives each failing job the dependency that failed its last attempt on this node.
pub(super) fn blame_jobs(records: &Records, jobs: &mut [Finding]) {
    for job in jobs.iter_mut().filter(|job| matches!(&*job.kind, "retried" | "failed")) {
        for recording in &records.recorder.recordings() {
            let entry = recording.entry();
            let is_failed_attempt = entry.has_failed()
                && entry.ended_ago() < EVENT_RETENTION
                && records.title(&entry).eq_ignore_ascii_case(&job.subject);
            if is_failed_attempt {
                job.clues.blames.extend(failed_by(records, &entry));
                // The recordings begin with the newest.
                break;
            }
        }
    }
}

/// Reports the oldest request or job of each kind that hangs.
fn add_stuck(records: &Records, running: &[Arc<Recording>], report: &mut Report) {
    let mut seen = BTreeSet::new();
    for recording in running.iter().rev() {
        let entry = recording.entry();
        let title = records.title(&entry);
        let statement = blocked_statement(&entry);
        // A job, a long poll or an upload takes long by design.
        let is_problem = match (entry.origin, &statement) {
            (Origin::Job { .. }, None) => continue,
            (Origin::Request { .. }, Some(_)) => true,
            _ => takes_unusually_long(entry.took(), report.routes.get(&title)),
        };
        let is_first_of_its_kind = seen.insert((title.clone(), is_problem, statement.is_some()));
        if is_first_of_its_kind {
            let finding = stuck_finding(records, &entry, &title, statement, &report.service);
            report.findings.push(Finding { note: !is_problem, ..finding });
        }
    }
}

/// Whether unfinished work has run far longer than the earlier requests of its route, if any.
fn takes_unusually_long(took: Duration, traffic: Option<&Traffic>) -> bool {
    let far_exceeds = |past: &Tally| millis(took) > 3.0 * past.percentile(99);
    match traffic {
        Some(traffic) if traffic.usual.requests() > 0 => far_exceeds(&traffic.usual),
        Some(traffic) => took >= HANGING_AGE && far_exceeds(&traffic.all),
        None => took >= HANGING_AGE,
    }
}

/// Describes work that hangs. `statement` is the one that blocks it, if any.
fn stuck_finding(
    records: &Records,
    entry: &Entry,
    title: &str,
    statement: Option<String>,
    service: &str,
) -> Finding {
    let page = list_url(service, title);
    let finding = if statement.is_some() {
        let text = format!("hangs for {} in a statement", Span(entry.took()));
        Finding::new("stuck", title, text, &page)
            .variant(Some(LOCKED))
            .advising("its table or row may be locked, so look for a long transaction")
            .with(Some(example(entry, statement, [Dependency::Database])))
    } else {
        let example = slow_example(records, entry);
        let text = format!("hangs for {} without an answer", Span(entry.took()));
        Finding::new("stuck", title, text, &page).with(example)
    };
    finding.lasting(entry.took())
}

/// The recorded calls to one callee.
#[derive(Default)]
struct Callee {
    calls: Calls,
    /// The newest request or job with an unanswered call.
    example: Option<Example>,
}

/// Reports dead callees. The metrics lack the clients that have one base URL.
fn add_callees(
    records: &Records,
    failures: &Failures,
    ended: &[Arc<Recording>],
    report: &mut Report,
) {
    let window = records.recorder.complete_for().min(FAILURE_WINDOW);
    let mut names_by_origin = BTreeMap::new();
    let mut callees = BTreeMap::<String, Callee>::new();
    for recording in ended {
        let entry = recording.entry();
        if entry.ended_ago() >= window {
            continue;
        }
        for (name, outcome) in last_attempts(records, &entry, &mut names_by_origin) {
            let is_unnamed = name.contains("://");
            let callee = callees.entry(name).or_default();
            callee.calls.all += 1;
            // A call that times out is cancelled.
            let has_timed_out = outcome == Outcome::Unfinished && entry.has_failed();
            if outcome != Outcome::Failed && !has_timed_out {
                continue;
            }
            callee.calls.unanswered += 1;
            if callee.example.is_none() {
                // The metrics may have the same calls under the name that their client uses.
                let mut blames = failures.of(&records.title(&entry)).dependencies;
                blames.retain(|blame| is_unnamed && matches!(blame, Dependency::Service(_)));
                callee.example = Some(example(&entry, None, blames));
            }
        }
    }

    for (name, Callee { calls, example }) in callees {
        if calls.unanswered == 0 {
            continue;
        }
        // Each call must count once: a finding from the metrics only gets the example, and a minor
        // one is replaced.
        let finding = dead_callee(&name, &calls, "requests?status=failed").with(example);
        report.minor.retain(|counted| !counted.is_like(&finding));
        match report.findings.iter_mut().find(|counted| counted.is_like(&finding)) {
            Some(counted) => counted.request = finding.request,
            None => report.count(finding, is_frequent(calls.unanswered, calls.all)),
        }
    }
}

/// Returns the outcome of an entry's last call to each callee. Only that attempt counts, because a
/// retry hides a replica that has stopped. `names_by_origin` caches the names of the callees.
fn last_attempts(
    records: &Records,
    entry: &Entry,
    names_by_origin: &mut BTreeMap<String, String>,
) -> BTreeMap<String, Outcome> {
    let mut outcomes = BTreeMap::new();
    for call in entry.spans.iter().filter(|span| span.kind == Kind::Call) {
        // The text of a call is `METHOD ORIGIN`.
        let origin = entry.text(call.text).split(' ').skip(1).collect::<String>();
        let name = names_by_origin
            .entry(origin)
            .or_insert_with_key(|origin| records.callee(origin).to_ascii_lowercase());
        outcomes.insert(name.clone(), call.outcome);
    }
    outcomes
}

/// Gives each route its newest failed and slow request, and reports repeated statements.
fn add_examples(
    records: &Records,
    failures: &Failures,
    ended: &[Arc<Recording>],
    report: &mut Report,
) {
    let mut seen = BTreeSet::new();
    for recording in ended {
        let entry = recording.entry();
        if entry.ended_ago() >= EVENT_RETENTION {
            continue;
        }
        let Origin::Request { route, .. } = entry.origin else { continue };
        let route = records.route(route);
        let Some(traffic) = report.routes.get_mut(route) else { continue };

        if entry.has_failed() && traffic.failed.is_none() {
            traffic.failed = Some(failed_example(records, failures, route, &entry));
        }
        if traffic.slow.is_none() {
            let slow_from_ms = NOTICEABLE_MS.max(0.9 * traffic.latest.percentile(50));
            if millis(entry.took()) >= slow_from_ms {
                traffic.slow = slow_example(records, &entry);
            }
        }

        let (statement, runs) = entry.most_repeated();
        let statement = entry.text(statement);
        // A request that writes many rows usually means to.
        let note = runs < TOO_MANY_RUNS || !is_query(&statement);
        if runs >= REPEATED && seen.insert((route, note)) {
            let text = format!("runs one statement {runs} times in a request");
            let finding = Finding::new("repeats", route, text, &list_url(&report.service, route));
            let example = example(&entry, Some(short_sql(&statement)), None);
            report.findings.push(Finding { note, ..finding.with(Some(example)) });
        }
    }
}

/// Returns an example whose cause is the innermost error of a failed request.
fn failed_example(records: &Records, failures: &Failures, route: &str, entry: &Entry) -> Example {
    let error = records.own_waterfall(entry).and_then(|waterfall| waterfall.error);
    let mut blames = failures.of(route).dependencies;
    blames.extend(failed_by(records, entry));
    example(entry, error.map(|error| error.name), blames)
}

fn is_query(statement: &str) -> bool {
    statement.trim_start().get(..6).is_some_and(|word| word.eq_ignore_ascii_case("select"))
}

/// Returns the statement in which a running request has been for long.
fn blocked_statement(entry: &Entry) -> Option<String> {
    let last =
        entry.spans.iter().rfind(|span| span.kind == Kind::Statement && span.duration.is_none())?;
    if last.start.elapsed() < STUCK {
        return None;
    }
    Some(short_sql(&entry.text(last.text)))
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
