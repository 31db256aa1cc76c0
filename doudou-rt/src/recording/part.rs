//! One node's part of a request, redacted. Nodes of different versions exchange these types as
//! JSON, so every field has a default.

use std::time::{Duration, SystemTime};

use doudou_context::recording::{Entry, Kind, Origin, Outcome, SLOW, X_REQUEST_CALLER};
use doudou_text::escape::needs_escape;
use doudou_text::shell::quote_for_posix;
use http::{HeaderMap, HeaderName, HeaderValue};
use serde::{Deserialize, Serialize};

use super::{REPEATED, Records};
use crate::context::redact::Redactor;

/// Headers that curl writes itself, or that would make a repeated request a part of the old one.
const NOT_REPEATED: [&str; 11] = [
    "accept-encoding",
    "connection",
    "content-length",
    "host",
    "idempotency-key",
    "traceparent",
    "tracestate",
    "transfer-encoding",
    "x-request-caller",
    "x-request-id",
    "x-request-timeout",
];

/// A request or a job in a list.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Summary {
    pub(crate) id: String,
    /// A text that tells this record from others with the same id.
    pub(crate) key: String,
    /// The start by the node's clock, in RFC 3339.
    pub(crate) time: String,
    pub(crate) service: String,
    pub(crate) node: String,
    /// `METHOD /pattern`, `unmatched`, or `job KIND`.
    pub(crate) route: String,
    /// The path and the query; `None` for a job.
    pub(crate) path: Option<String>,
    pub(crate) status: Option<u16>,
    /// Whether the status is 5xx, the job has failed, or the work was cancelled.
    pub(crate) failed: bool,
    pub(crate) duration_ms: f64,
    /// The calling service or else its address. For a job, the number of the attempt.
    pub(crate) caller: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tenant: Option<String>,
    pub(crate) statements: u64,
    pub(crate) calls: usize,
    /// The runs of the most frequent statement, or 0 if they are too few to point out.
    pub(crate) repeats: u64,
    pub(crate) slow: bool,
    pub(crate) running: bool,
    /// The time since the start. It orders the requests of nodes whose clocks differ.
    pub(crate) age_ms: f64,
}

/// A request or a job with its spans.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Part {
    pub(super) summary: Summary,
    /// A call with index `n` in `spans` has the id `KEY-n`.
    pub(super) key: String,
    /// The id of the call that sent the request.
    pub(super) parent: Option<String>,
    pub(super) curl: Option<String>,
    pub(super) spans: Vec<Span>,
    pub(super) omitted: u64,
    /// The number of older parts that the node left out.
    pub(super) earlier: u64,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Span {
    pub(super) kind: String,
    pub(super) parent: Option<usize>,
    pub(super) name: String,
    /// The time since the start of the part.
    pub(super) start_ms: f64,
    pub(super) duration_ms: f64,
    pub(super) count: u32,
    pub(super) status: Option<u16>,
    pub(super) failed: bool,
    /// Whether the work still runs, or was cancelled.
    pub(super) unfinished: bool,
}

/// An explanation of why a call has no part.
#[derive(Default)]
pub(super) struct MissingPart {
    /// Whether a member of the cluster listens at the call's origin.
    pub(super) is_member: bool,
    pub(super) reason: String,
}

/// The recorded service that sent a request.
pub(super) struct Caller {
    /// The id of its call, as in [`Part::parent`].
    call_id: String,
    pub(super) service: String,
}

impl Summary {
    /// Returns the caller with its tenant.
    pub(crate) fn origin(&self) -> String {
        let tenant = self.tenant.as_ref().map(|tenant| format!(", tenant {tenant}"));
        format!("{}{}", self.caller, tenant.unwrap_or_default())
    }
}

impl Span {
    /// Returns the scheme, host and port that a call went to.
    pub(super) fn origin(&self) -> Option<&str> {
        if self.kind != "call" {
            return None;
        }
        let (_method, origin) = self.name.split_once(' ')?;
        Some(origin)
    }
}

impl Records {
    pub(super) fn summary(&self, entry: &Entry, node: &str) -> Summary {
        let of_kind = |kind| entry.spans.iter().filter(move |span| span.kind == kind);
        let path = match entry.origin {
            Origin::Request { .. } => {
                Some(self.redactor().target(&entry.text(entry.target), "", None))
            }
            Origin::Job { .. } => None,
        };
        let (_, repeats) = entry.most_repeated();
        let start = SystemTime::now() - entry.start.elapsed();
        Summary {
            id: entry.text(entry.id).into_owned(),
            key: format!("{:x}", entry.key),
            time: humantime::format_rfc3339_millis(start.max(SystemTime::UNIX_EPOCH)).to_string(),
            service: self.service.clone(),
            node: node.to_owned(),
            route: self.title(entry),
            path,
            status: status(entry.outcome),
            failed: entry.has_failed(),
            duration_ms: millis(entry.took()),
            tenant: entry.tenant.map(|tenant| entry.text(tenant).into_owned()),
            caller: caller_name(entry),
            repeats: if repeats < REPEATED { 0 } else { repeats },
            slow: entry.took() >= SLOW,
            running: entry.duration.is_none(),
            age_ms: millis(entry.start.elapsed()),
            statements: of_kind(Kind::Statement).map(|span| u64::from(span.count)).sum(),
            calls: of_kind(Kind::Call).count(),
        }
    }

    pub(super) fn part(&self, entry: &Entry, node: &str) -> Part {
        let summary = self.summary(entry, node);
        let redactor = self.redactor();
        let spans = (0..entry.spans.len()).map(|index| redacted_span(entry, index, &redactor));
        Part {
            key: summary.key.clone(),
            parent: caller(entry).map(|caller| caller.call_id),
            curl: summary.path.as_ref().map(|path| self.curl(entry, path)),
            spans: spans.collect(),
            omitted: entry.omitted,
            earlier: 0,
            summary,
        }
    }

    fn redactor(&self) -> Redactor {
        Redactor::new(self.secret_names.clone())
    }

    /// Returns a command that repeats a request, without its secrets. It reads a body from a file,
    /// so that the shell refuses to run it without one.
    fn curl(&self, entry: &Entry, path: &str) -> String {
        // A part of a request may do something else, such as a delete without its `dry=true`.
        if entry.is_head_cut {
            return "# No command: the URL or the headers were too long to record.".to_owned();
        }

        let lines = entry.text(entry.headers);
        let method = entry.text(entry.name);
        let has_body = has_body(&method, &lines);
        let mut command = match &*method {
            "GET" if !has_body => "curl -g".to_owned(),
            "HEAD" if !has_body => "curl -g -I".to_owned(),
            method => format!("curl -g -X {}", quote_for_posix(method)),
        };
        if path.contains("/.") {
            command += " --path-as-is";
        }
        let host = lines.lines().rev().find_map(|line| line.strip_prefix("host:"));
        let host = host.unwrap_or("localhost");
        command.extend([" ", &quote_for_posix(&format!("{}://{host}{path}", self.scheme))]);

        for line in self.redactor().headers(&headers_to_repeat(&lines)).lines() {
            // curl sends an empty header only in the form `name;`.
            let empty = line.strip_suffix(": ").map(|name| format!("{name};"));
            command.extend([" -H ", &quote_for_posix(empty.as_deref().unwrap_or(line))]);
        }
        if has_body {
            if header(&lines, "content-type").is_none() {
                // This keeps curl from adding a content type of its own.
                command += " -H 'content-type:'";
            }
            command += " --data-binary @- < request-body";
        }

        if command.contains(|letter| needs_escape(letter) || letter == char::REPLACEMENT_CHARACTER)
        {
            return "# No command: the request has characters that can't be shown.".to_owned();
        }
        command
    }
}

/// Converts the entry's span at `index`.
fn redacted_span(entry: &Entry, index: usize, redactor: &Redactor) -> Span {
    let span = &entry.spans[index];
    let text = entry.text(span.text);
    let (kind, name) = match span.kind {
        Kind::Statement => ("statement", text.into_owned()),
        Kind::Transaction => ("transaction", text.into_owned()),
        Kind::Wait => ("wait", text.into_owned()),
        Kind::Call => ("call", text.into_owned()),
        Kind::Span => ("span", text.into_owned()),
        // The subscriber doesn't know the names of the routes' credentials.
        Kind::Log => ("log", redactor.text(&text)),
    };
    let duration = span.duration.unwrap_or_else(|| estimated_duration(entry, index));
    Span {
        kind: kind.to_owned(),
        parent: span.parent.map(usize::from),
        name,
        start_ms: millis(span.start.saturating_duration_since(entry.start)),
        duration_ms: millis(duration),
        count: span.count,
        status: status(span.outcome),
        failed: span.duration.is_some() && span.outcome.is_failure(),
        unfinished: span.duration.is_none(),
    }
}

/// Returns the duration to show for the unfinished span at `index`.
fn estimated_duration(entry: &Entry, index: usize) -> Duration {
    let span = &entry.spans[index];

    // The end of a cancelled statement or wait is unknown, so it lasts until the next span.
    let mut later_spans = entry.spans[index + 1..].iter();
    let next = match span.kind {
        Kind::Statement => later_spans.next(),
        Kind::Wait => later_spans.find(|next| next.kind != Kind::Log),
        _ => None,
    };
    let has_ended = entry.duration.is_some();
    if has_ended && let Some(next) = next {
        return next.start - span.start;
    }

    // Any other span lasts as long as the rest of its entry.
    let start = span.start.saturating_duration_since(entry.start);
    entry.took().saturating_sub(start)
}

/// Returns the first value of a header. `lines` is the text of [`Entry::headers`].
fn header<'a>(lines: &'a str, name: &str) -> Option<&'a str> {
    lines.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
}

/// Whether a request with this method and these header lines had a body.
fn has_body(method: &str, lines: &str) -> bool {
    if let Some(length) = header(lines, "content-length") {
        return length != "0";
    }
    if header(lines, "transfer-encoding").is_some() {
        return true;
    }
    // HTTP/2 needs neither header for a body.
    header(lines, "content-type").is_some() && !matches!(method, "GET" | "HEAD")
}

/// Parses header lines, without those in [`NOT_REPEATED`].
fn headers_to_repeat(lines: &str) -> HeaderMap {
    let mut headers = HeaderMap::new();
    for (name, value) in lines.lines().filter_map(|line| line.split_once(':')) {
        if !NOT_REPEATED.contains(&name)
            && let Ok(name) = HeaderName::try_from(name)
            && let Ok(value) = HeaderValue::from_bytes(value.as_bytes())
        {
            headers.append(name, value);
        }
    }
    headers
}

/// Returns the calling service or else its address. For a job, it is the number of the attempt.
pub(super) fn caller_name(entry: &Entry) -> String {
    match entry.origin {
        Origin::Request { peer, .. } => match caller(entry) {
            Some(caller) => caller.service,
            None => peer.to_canonical().to_string(),
        },
        Origin::Job { attempt } => format!("attempt {attempt}"),
    }
}

/// Returns the service that sent a request, if the request names it.
pub(super) fn caller(entry: &Entry) -> Option<Caller> {
    let headers = entry.text(entry.headers);
    let mut lines = headers.lines().filter_map(|line| line.split_once(':'));
    let (_, value) = lines.find(|(name, _)| X_REQUEST_CALLER == *name)?;
    let (call_id, service) = value.split_once(' ')?;
    Some(Caller { call_id: call_id.to_owned(), service: cut(service, 255) })
}

/// Keeps a number of characters, and marks a cut.
pub(crate) fn cut(text: &str, characters: usize) -> String {
    match text.char_indices().nth(characters) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

fn status(outcome: Outcome) -> Option<u16> {
    if let Outcome::Status(status) = outcome { Some(status) } else { None }
}

/// Returns milliseconds with three decimals.
fn millis(duration: Duration) -> f64 {
    duration.as_micros() as f64 / 1000.0
}
