//! The record of one request or job.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use crate::trace::{SpanId, TraceContext};

/// The duration from which a request or a span is kept in preference to others.
pub const SLOW: Duration = Duration::from_millis(100);

/// Maximum bytes of the text of one span.
const LONGEST_TEXT: usize = 2000;

/// Maximum bytes of the target and the headers of a request.
const LONGEST_HEAD: usize = 8 << 10;

/// The size up to which an entry takes further spans.
struct Capacity {
    spans: usize,
    text_bytes: usize,
}

/// The capacity after which only slow and failed spans are added.
const ORDINARY_CAPACITY: Capacity = Capacity { spans: 448, text_bytes: 48 << 10 };

/// The capacity for slow and failed spans.
const FULL_CAPACITY: Capacity = Capacity { spans: 512, text_bytes: 64 << 10 };

/// The text of a [`Kind::Wait`].
pub(super) const WAIT: &str = "wait for a connection";

/// The kind of work that a span stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A statement. Its text is the SQL.
    Statement,
    /// The begin or the end of a transaction.
    Transaction,
    /// A wait for a connection of the pool.
    Wait,
    /// One attempt of a call. Its text is `METHOD ORIGIN`.
    Call,
    /// A `tracing` span.
    Span,
    /// A log line.
    Log,
}

/// The result of a request, a job or a span.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The work was cancelled, or is still running.
    Unfinished,
    /// The work succeeded.
    Done,
    /// The work failed without an HTTP status.
    Failed,
    /// The status of the response.
    Status(u16),
}

impl Outcome {
    /// Returns `Done` or `Failed`.
    pub fn of(is_ok: bool) -> Self {
        if is_ok { Self::Done } else { Self::Failed }
    }

    /// Whether this is a failure, a cancellation or a 5xx status.
    pub fn is_failure(self) -> bool {
        matches!(self, Self::Unfinished | Self::Failed | Self::Status(500..))
    }
}

/// A position in the text of an entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Text {
    start: u32,
    end: u32,
}

/// The cause of an entry.
#[derive(Debug, Clone, Copy)]
pub enum Origin {
    /// A request.
    Request {
        /// The index of the route, or the number of routes if none matched.
        route: usize,
        /// The address of the client.
        peer: IpAddr,
    },
    /// An attempt of a job.
    Job {
        /// The number of the attempt, from 1.
        attempt: u32,
    },
}

/// A part of the work of a request.
#[derive(Debug, Clone, Copy)]
pub struct Span {
    /// The kind of work.
    pub kind: Kind,
    /// The index of the enclosing span.
    pub parent: Option<u16>,
    /// The SQL, the name or the log line.
    pub text: Text,
    /// The name of a statement's database system. Empty for other kinds.
    pub system: &'static str,
    /// The time at which the work began.
    pub start: Instant,
    /// The total time of all runs; `None` until the span ends.
    pub duration: Option<Duration>,
    /// The number of runs. A full entry adds a repeated statement to its last span.
    pub count: u32,
    /// The result.
    pub outcome: Outcome,
}

impl Span {
    /// Creates a span that has not ended.
    pub(super) fn new(kind: Kind, start: Instant) -> Self {
        let text = Text::default();
        let outcome = Outcome::Unfinished;
        Self { kind, parent: None, text, system: "", start, duration: None, count: 1, outcome }
    }
}

/// The place of an entry in a trace.
#[derive(Debug, Clone)]
pub struct Traced {
    /// The span of the request or the job.
    pub own: TraceContext,
    /// The span of the caller.
    pub parent: Option<SpanId>,
}

impl Traced {
    /// Returns the context of the entry's span with this index.
    pub fn span(&self, index: usize) -> TraceContext {
        self.own.shifted(index as u64 + 1)
    }
}

/// The record of one request or job.
#[derive(Debug, Clone)]
pub struct Entry {
    /// A number that identifies the entry among those of all nodes.
    pub key: u64,
    /// The cause.
    pub origin: Origin,
    /// The request id.
    pub id: Text,
    /// The HTTP method, or the kind of the job.
    pub name: Text,
    /// The path and the query.
    pub target: Text,
    /// A line `name:value` for each request header that fitted.
    pub headers: Text,
    /// Whether the target was shortened, or a header didn't fit.
    pub is_head_cut: bool,
    /// The first tenant for which it made a database handle.
    pub tenant: Option<Text>,
    /// The time at which the work began.
    pub start: Instant,
    /// The time until the response head was ready; `None` while the work runs.
    pub duration: Option<Duration>,
    /// The result.
    pub outcome: Outcome,
    /// The spans, each after its parent.
    pub spans: Vec<Span>,
    /// The number of spans that didn't fit.
    pub omitted: u64,
    /// The place in a trace, while an exporter needs it.
    pub(super) traced: Option<Box<Traced>>,
    /// The index among the running entries of the recorder.
    pub(super) slot: usize,
    text: Vec<u8>,
}

impl Entry {
    /// Creates an entry for [`restart`](Self::restart).
    pub(super) fn new(origin: Origin, start: Instant) -> Self {
        Self {
            key: 0,
            origin,
            id: Text::default(),
            name: Text::default(),
            target: Text::default(),
            headers: Text::default(),
            is_head_cut: false,
            tenant: None,
            start,
            duration: None,
            outcome: Outcome::Unfinished,
            spans: Vec::new(),
            omitted: 0,
            traced: None,
            slot: 0,
            text: Vec::with_capacity(512),
        }
    }

    /// Makes this the entry of new work. Only its buffers remain.
    #[inline]
    pub(super) fn restart(
        &mut self,
        key: u64,
        origin: Origin,
        start: Instant,
        id: &[u8],
        name: &str,
    ) {
        self.spans.clear();
        self.text.clear();
        self.tenant = None;
        self.is_head_cut = false;
        self.key = key;
        self.origin = origin;
        self.start = start;
        self.omitted = 0;
        self.duration = None;
        self.outcome = Outcome::Unfinished;
        self.id = self.push(id);
        self.name = self.push(&shortened(name));
        self.target = Text::default();
        self.headers = Text::default();
        self.traced = None;
    }

    pub(super) fn set_tenant(&mut self, tenant: &str) {
        if self.tenant.is_none() {
            self.tenant = Some(self.push(&shortened(tenant)));
        }
    }

    /// Stores the target and the headers. A header that doesn't fit is left out as a whole.
    pub(super) fn set_head<'a>(
        &mut self,
        target: &str,
        headers: impl Iterator<Item = (&'a str, &'a [u8])>,
    ) {
        self.target = self.push(&shortened(target));
        self.is_head_cut = target.len() > LONGEST_TEXT;
        let start = self.text.len();
        for (name, value) in headers {
            if self.text.len() + name.len() + value.len() < LONGEST_HEAD {
                self.text.extend_from_slice(name.as_bytes());
                self.text.push(b':');
                self.text.extend_from_slice(value);
                self.text.push(b'\n');
            } else {
                self.is_head_cut = true;
            }
        }
        self.headers = Text { start: start as u32, end: self.text.len() as u32 };
    }

    /// Returns a text of this entry.
    pub fn text(&self, text: Text) -> Cow<'_, str> {
        String::from_utf8_lossy(self.bytes(text))
    }

    fn bytes(&self, Text { start, end }: Text) -> &[u8] {
        self.text.get(start as usize..end as usize).unwrap_or_default()
    }

    fn push(&mut self, bytes: &[u8]) -> Text {
        let start = self.text.len();
        self.text.extend_from_slice(bytes);
        Text { start: start as u32, end: self.text.len() as u32 }
    }

    /// Adds a span with this text. Returns its index, unless the entry is full or has ended.
    pub(super) fn add(&mut self, mut span: Span, text: &str) -> Option<u16> {
        if self.duration.is_some() {
            return None;
        }

        // A repeated span shares the text of the earlier one.
        let text = &*shortened(text);
        let earlier = self
            .spans
            .iter()
            .rposition(|existing| existing.kind == span.kind && self.bytes(existing.text) == text);
        let is_notable =
            span.duration.is_some_and(|duration| duration >= SLOW || span.outcome.is_failure());
        let capacity = if is_notable { FULL_CAPACITY } else { ORDINARY_CAPACITY };
        let text_fits = earlier.is_some() || self.text.len() + text.len() <= capacity.text_bytes;
        if self.spans.len() >= capacity.spans || !text_fits {
            self.count_overflow(&span, earlier);
            return None;
        }

        span.text = match earlier {
            Some(earlier) => self.spans[earlier].text,
            None => self.push(text),
        };
        self.spans.push(span);
        Some(self.spans.len() as u16 - 1)
    }

    /// Counts a span that doesn't fit. `earlier` is the index of the last span with the same kind
    /// and text, to which a statement is added as a further run.
    fn count_overflow(&mut self, span: &Span, earlier: Option<usize>) {
        match (earlier, span.kind, span.duration) {
            (Some(earlier), Kind::Statement, Some(duration)) => {
                let earlier = &mut self.spans[earlier];
                earlier.count = earlier.count.saturating_add(1);
                earlier.duration = earlier.duration.map(|sum| sum.saturating_add(duration));
            }
            // The span is added again when it ends.
            (_, Kind::Statement | Kind::Wait, None) => {}
            _ => self.omitted += 1,
        }
    }

    /// Removes the last span if it is the wait that began at `start`. Returns whether that wait is
    /// absent afterwards.
    pub(super) fn forget_wait(&mut self, start: Instant) -> bool {
        let is_same = |span: &Span| span.kind == Kind::Wait && span.start == start;
        let Some(wait) = self.spans.pop_if(|span| is_same(span)) else {
            return !self.spans.iter().any(is_same);
        };
        // Free its text, if that was stored last and no other span shares it.
        if wait.text.end as usize == self.text.len()
            && self.spans.iter().all(|span| span.text != wait.text)
        {
            self.text.truncate(wait.text.start as usize);
        }
        true
    }

    /// Ends the span with this text that began at the start of `ended`, or else adds it.
    pub(super) fn end_span(&mut self, ended: Span, text: &str) {
        let is_same = |span: &Span| {
            span.start == ended.start
                && span.duration.is_none()
                && self.bytes(span.text) == &*shortened(text)
        };
        match self.spans.iter().rposition(is_same) {
            Some(at) => self.spans[at] = Span { text: self.spans[at].text, ..ended },
            None => drop(self.add(ended, text)),
        }
    }

    /// Returns the duration, or the time so far if the work still runs.
    pub fn took(&self) -> Duration {
        self.duration.unwrap_or_else(|| self.start.elapsed())
    }

    /// Returns the time since the end, or zero if the work still runs.
    pub fn ended_ago(&self) -> Duration {
        self.start.elapsed().saturating_sub(self.took())
    }

    /// Whether the work has ended with a failure.
    pub fn has_failed(&self) -> bool {
        self.duration.is_some() && self.outcome.is_failure()
    }

    /// Returns the statement that ran most often, and the number of its runs.
    pub fn most_repeated(&self) -> (Text, u64) {
        let mut runs = BTreeMap::<Text, u64>::new();
        for span in self.spans.iter().filter(|span| span.kind == Kind::Statement) {
            *runs.entry(span.text).or_default() += u64::from(span.count);
        }
        runs.into_iter().max_by_key(|(_, count)| *count).unwrap_or_default()
    }

    /// Returns the bytes that the entry has allocated.
    pub(super) fn heap_size(&self) -> usize {
        self.text.capacity() + self.spans.capacity() * size_of::<Span>()
    }
}

/// Cuts a long text, and marks the cut.
fn shortened(text: &str) -> Cow<'_, [u8]> {
    if text.len() <= LONGEST_TEXT {
        return text.as_bytes().into();
    }
    let end = text.floor_char_boundary(LONGEST_TEXT - '…'.len_utf8());
    [&text[..end], "…"].concat().into_bytes().into()
}
