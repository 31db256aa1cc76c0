//! Joins the parts of a request into one waterfall.
//!
//! Only durations and ages are used, because clocks differ. A part is centred within its call.

use std::collections::BTreeMap;

use serde::Serialize;

use super::Records;
use super::lines::{self, Hint, REPEATED, Row};
use super::part::{MissingPart, Part, Span, Summary};

const MAX_ROWS: usize = 5000;
const MAX_DEPTH: usize = 100;

/// Explains why a call to an origin has no part.
type WhyMissing<'a> = &'a dyn Fn(&str) -> MissingPart;

/// Everything that the nodes remember of one request id.
#[derive(Debug, Serialize)]
pub(crate) struct Waterfall {
    pub(crate) id: String,
    /// The first request or job.
    pub(crate) request: Summary,
    pub(crate) curl: Option<String>,
    /// Each row follows its parent. A row of depth 0 begins a time axis of its own.
    pub(crate) spans: Vec<Row>,
    /// The spans as they are shown: on one time axis, and with repeats folded.
    pub(crate) lines: Vec<Row>,
    /// The part of the first request or job that took most of its time.
    pub(crate) longest: Hint,
    /// The innermost error of the first request or job that failed.
    pub(crate) error: Option<Hint>,
    /// A sentence for each reason why parts may be absent.
    pub(crate) notes: Vec<String>,
    pub(crate) repeated: Vec<Repeated>,
    /// The number of spans that didn't fit.
    pub(crate) omitted: u64,
}

/// A statement that one part ran many times.
#[derive(Debug, Serialize)]
pub(crate) struct Repeated {
    pub(crate) service: String,
    pub(crate) statement: String,
    pub(crate) count: u64,
    pub(crate) duration_ms: f64,
}

struct Builder<'a> {
    records: &'a Records,
    parts: &'a [Part],
    is_placed: Vec<bool>,
    why_missing: WhyMissing<'a>,
    rows: Vec<Row>,
    omitted: u64,
}

impl Waterfall {
    /// Returns `None` without parts.
    pub(super) fn new(
        records: &Records,
        parts: &[Part],
        why_missing: WhyMissing<'_>,
    ) -> Option<Self> {
        let order = placement_order(parts);
        let first = &parts[*order.first()?];
        let is_placed = vec![false; parts.len()];
        let mut builder =
            Builder { records, parts, is_placed, why_missing, rows: Vec::new(), omitted: 0 };
        for at in order {
            builder.add_part(at, 0, 0.0);
        }
        let lines = lines::of(&builder.rows);
        Some(Self {
            id: first.summary.id.clone(),
            longest: lines::longest(&builder.rows)?,
            error: lines::error(&builder.rows),
            lines,
            notes: Vec::new(),
            request: first.summary.clone(),
            curl: first.curl.clone(),
            spans: builder.rows,
            repeated: parts.iter().flat_map(repeated).collect(),
            omitted: builder.omitted,
        })
    }
}

/// Returns the indexes of the parts, in the order in which they may begin a tree.
fn placement_order(parts: &[Part]) -> Vec<usize> {
    // Both sorts are stable, so the oldest part comes first within each group of the second.
    let mut order: Vec<usize> = (0..parts.len()).collect();
    order.sort_by(|&one, &other| age(&parts[other].summary).total_cmp(&age(&parts[one].summary)));

    // Requests come before the jobs that they stored. Parts with a parent come last, and begin a
    // tree only if their call wasn't kept.
    order.sort_by_cached_key(|&at| {
        let part = &parts[at];
        let is_job = part.summary.path.is_none();
        (has_parent_among(part, parts), is_job, part.parent.is_some())
    });
    order
}

/// Whether one of `parts` made the call that sent `part`.
fn has_parent_among(part: &Part, parts: &[Part]) -> bool {
    let Some(call_id) = &part.parent else { return false };
    let Some((parent_key, _)) = call_id.split_once('-') else { return false };
    parts.iter().any(|other| other.key == parent_key)
}

impl Builder<'_> {
    fn push(&mut self, row: Row) {
        if self.rows.len() < MAX_ROWS {
            let end_ms = rounded(row.start_ms + row.duration_ms);
            let longest_ms = if row.count == 1 { row.duration_ms } else { 0.0 };
            self.rows.push(Row { start_ms: rounded(row.start_ms), end_ms, longest_ms, ..row });
        } else {
            self.omitted += 1;
        }
    }

    /// Adds the part with the index `at` and its spans, unless it has its place already.
    fn add_part(&mut self, at: usize, depth: usize, start_ms: f64) {
        if self.is_placed[at] {
            return;
        }
        self.is_placed[at] = true;

        let parts = self.parts;
        let part = &parts[at];
        let summary = &part.summary;
        self.omitted = self.omitted.saturating_add(part.omitted);
        self.push(Row {
            depth,
            kind: if summary.path.is_some() { "request" } else { "job" }.to_owned(),
            name: summary.route.clone(),
            service: summary.service.clone(),
            node: summary.node.clone(),
            start_ms,
            duration_ms: summary.duration_ms,
            count: 1,
            status: summary.status,
            failed: summary.failed,
            unfinished: summary.running,
            age_ms: age(summary),
            ..Row::default()
        });
        self.add_spans(part, None, depth + 1, start_ms);
    }

    /// Adds the children of a span. `zero` is the start of their part.
    fn add_spans(&mut self, part: &Part, parent: Option<usize>, depth: usize, zero: f64) {
        // Each span comes after its parent.
        let spans = part.spans.iter().enumerate().skip(parent.map_or(0, |parent| parent + 1));
        for (index, span) in spans.filter(|(_, span)| span.parent == parent) {
            if depth > MAX_DEPTH {
                self.omitted += 1;
                continue;
            }
            let row = Row {
                depth,
                kind: span.kind.clone(),
                name: span.name.clone(),
                service: part.summary.service.clone(),
                node: part.summary.node.clone(),
                start_ms: zero + span.start_ms,
                duration_ms: span.duration_ms,
                count: span.count,
                status: span.status,
                failed: span.failed,
                unfinished: span.unfinished,
                short: self.short_name(span),
                ..Row::default()
            };
            self.push(row.clone());
            match span.origin() {
                Some(origin) => self.add_callee(&format!("{}-{index}", part.key), origin, &row),
                None => self.add_spans(part, Some(index), depth + 1, zero),
            }
        }
    }

    /// Returns the text for [`Row::short`], if it differs from the span's name.
    fn short_name(&self, span: &Span) -> Option<String> {
        let short = match span.origin() {
            Some(origin) => span.name.replace(origin, &self.records.callee(origin)),
            None if span.kind == "statement" => lines::short_sql(&span.name),
            None => return None,
        };
        if short == span.name { None } else { Some(short) }
    }

    /// Adds the parts that the call with this id caused, or else a row about the missing one.
    fn add_callee(&mut self, id: &str, origin: &str, call: &Row) {
        let parts = self.parts;
        let mut is_found = false;
        for (at, part) in parts.iter().enumerate() {
            if part.parent.as_deref() == Some(id) {
                let travel = (call.duration_ms - part.summary.duration_ms).max(0.0);
                self.add_part(at, call.depth + 1, call.start_ms + travel / 2.0);
                is_found = true;
            }
        }
        if is_found {
            return;
        }

        let missing = (self.why_missing)(origin);
        let was_answered = call.status.is_some();
        if missing.is_member || was_answered {
            let depth = call.depth + 1;
            let kind = "missing".to_owned();
            let start_ms = call.start_ms;
            self.push(Row { depth, kind, name: missing.reason, start_ms, ..Row::default() });
        }
    }
}

/// Returns the milliseconds since a part began.
fn age(summary: &Summary) -> f64 {
    // A member of an older version sends no age, only the start by its own clock.
    if summary.age_ms == 0.0
        && let Ok(start) = humantime::parse_rfc3339(&summary.time)
        && let Ok(age) = start.elapsed()
    {
        return age.as_secs_f64() * 1000.0;
    }
    summary.age_ms
}

/// Returns the statements that a part ran at least [`REPEATED`] times.
fn repeated(part: &Part) -> Vec<Repeated> {
    let mut runs = BTreeMap::<&str, (u64, f64)>::new();
    for span in part.spans.iter().filter(|span| span.kind == "statement") {
        let (count, total) = runs.entry(&span.name).or_default();
        *count += u64::from(span.count);
        *total += span.duration_ms;
    }

    let mut repeated = Vec::new();
    for (statement, (count, total)) in runs {
        if count >= REPEATED {
            repeated.push(Repeated {
                service: part.summary.service.clone(),
                statement: statement.to_owned(),
                count,
                duration_ms: rounded(total),
            });
        }
    }
    repeated
}

fn rounded(millis: f64) -> f64 {
    (millis * 1000.0).round() / 1000.0
}
