//! The recording of the request whose code runs on this thread.
//!
//! It has a thread-local of its own, so that `Current` stays small.

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use http::HeaderValue;

use super::entry::{Entry, Kind, Outcome, Span, WAIT};
use crate::trace::TraceContext;

thread_local! {
    static ACTIVE: RefCell<Scope> = const { RefCell::new(Scope { recording: None, parent: None }) };
}

/// Whether the process has ever had a recorder. It is cheaper to read than the thread-local.
pub(super) static HAS_RECORDER: AtomicBool = AtomicBool::new(false);

/// An entry that the tasks of a request share.
#[derive(Debug)]
pub struct Recording {
    pub(super) service: Arc<str>,
    pub(super) entry: Mutex<Entry>,
}

impl Recording {
    /// Locks the entry. Don't log while holding it, because a log line may be added to it.
    pub fn entry(&self) -> MutexGuard<'_, Entry> {
        self.entry.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A recording, and the span that encloses new spans. The default records nothing.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub(super) recording: Option<Arc<Recording>>,
    pub(super) parent: Option<u16>,
}

impl Scope {
    /// Returns the scope of this thread.
    pub fn get() -> Self {
        with_active(|scope| Some(scope.clone())).unwrap_or_default()
    }

    /// Runs `work` in this scope, and restores the previous one even on panic.
    #[inline]
    pub fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        crate::swap::during(self, Self::swap, work)
    }

    #[inline]
    pub(super) fn swap(&mut self) {
        with_active(|scope| {
            std::mem::swap(scope, self);
            Some(())
        });
    }

    fn add(&self, span: Span, text: &str) -> Option<u16> {
        self.recording.as_ref()?.entry().add(Span { parent: self.parent, ..span }, text)
    }
}

/// Runs `work` on the scope of this thread. Returns `None` without running it if the scope is in
/// use, or if the thread is exiting.
#[inline]
fn with_active<T>(work: impl FnOnce(&mut Scope) -> Option<T>) -> Option<T> {
    ACTIVE.try_with(|scope| work(&mut *scope.try_borrow_mut().ok()?)).ok().flatten()
}

/// Whether the code on this thread is recorded.
#[inline]
pub fn is_active() -> bool {
    with_active(|scope| Some(scope.recording.is_some())).unwrap_or(false)
}

/// Names the tenant of the current recording, unless it has one.
#[inline]
pub fn set_tenant(tenant: &str) {
    if !HAS_RECORDER.load(Ordering::Relaxed) {
        return;
    }
    with_active(|scope| {
        scope.recording.as_ref()?.entry().set_tenant(tenant);
        Some(())
    });
}

/// Adds a span that has ended to the current recording.
pub fn add(kind: Kind, text: &str, start: Instant, duration: Duration, is_ok: bool) {
    let span = Span::new(kind, start);
    let span = Span { duration: Some(duration), outcome: Outcome::of(is_ok), ..span };
    with_active(|scope| scope.add(span, text));
}

/// Shows a statement as running, until [`add_statement`] is called with the same `start`.
#[inline]
pub fn begin_statement(system: &'static str, sql: &str, start: Instant) {
    if HAS_RECORDER.load(Ordering::Relaxed) {
        database(Kind::Statement, system, sql, start, None, Outcome::Unfinished);
    }
}

/// Adds a statement that has ended. `system` is the name of the database system.
#[inline]
pub fn add_statement(system: &'static str, sql: &str, start: Instant, took: Duration, is_ok: bool) {
    if HAS_RECORDER.load(Ordering::Relaxed) {
        database(Kind::Statement, system, sql, start, Some(took), Outcome::of(is_ok));
    }
}

/// Shows a wait for a connection as running, until [`end_wait`] is called with the same `start`.
#[inline]
pub fn begin_wait(start: Instant) {
    if HAS_RECORDER.load(Ordering::Relaxed) {
        database(Kind::Wait, "", WAIT, start, None, Outcome::Unfinished);
    }
}

/// Adds a wait for a connection that has ended.
#[inline]
pub fn end_wait(start: Instant, took: Duration, is_ok: bool) {
    if HAS_RECORDER.load(Ordering::Relaxed) {
        database(Kind::Wait, "", WAIT, start, Some(took), Outcome::of(is_ok));
    }
}

/// Begins a statement or a wait in the current recording, or ends it if it has a `duration`.
#[inline(never)]
fn database(
    kind: Kind,
    system: &'static str,
    text: &str,
    start: Instant,
    duration: Option<Duration>,
    outcome: Outcome,
) {
    with_active(|scope| {
        let mut entry = scope.recording.as_ref()?.entry();
        let span = Span::new(kind, start);
        let span = Span { system, duration, outcome, parent: scope.parent, ..span };
        let Some(took) = duration else {
            entry.add(span, text);
            return Some(());
        };

        // Taking an idle connection is no wait.
        let was_idle = kind == Kind::Wait && took.as_millis() == 0;
        let is_forgotten = was_idle && entry.forget_wait(start);
        if !is_forgotten {
            entry.end_span(span, text);
        }
        Some(())
    });
}

/// Begins a span in the current recording. Returns `None` if there is none, or if it is full.
pub fn begin(kind: Kind, text: &str) -> Option<OpenSpan> {
    with_active(|scope| {
        let recording = scope.recording.clone()?;
        let index = scope.add(Span::new(kind, Instant::now()), text)?;
        Some(OpenSpan { recording, index, parent: scope.parent, outcome: Outcome::Unfinished })
    })
}

/// A span that ends when it is dropped.
#[derive(Debug)]
pub struct OpenSpan {
    recording: Arc<Recording>,
    index: u16,
    parent: Option<u16>,
    outcome: Outcome,
}

impl OpenSpan {
    /// Ends the span with a result.
    pub fn end(mut self, outcome: Outcome) {
        self.outcome = outcome;
    }

    /// Makes this span the parent of new spans, if its recording is the thread's.
    pub fn enter(&self) {
        self.set_parent(Some(self.index));
    }

    /// Undoes [`enter`](Self::enter).
    pub fn exit(&self) {
        self.set_parent(self.parent);
    }

    fn set_parent(&self, parent: Option<u16>) {
        with_active(|scope| {
            if Arc::ptr_eq(scope.recording.as_ref()?, &self.recording) {
                scope.parent = parent;
            }
            Some(())
        });
    }

    /// Returns the trace context of this span, if spans are exported.
    pub fn trace(&self) -> Option<TraceContext> {
        Some(self.recording.entry().traced.as_ref()?.span(self.index.into()))
    }

    /// Returns the value of [`X_REQUEST_CALLER`](super::X_REQUEST_CALLER) for this span.
    pub fn caller(&self) -> Option<HeaderValue> {
        let key = self.recording.entry().key;
        let caller = format!("{key:x}-{} {}", self.index, self.recording.service);
        // As a string, a name outside ASCII would be refused.
        HeaderValue::try_from(caller.into_bytes()).ok()
    }
}

impl Drop for OpenSpan {
    fn drop(&mut self) {
        if let Some(span) = self.recording.entry().spans.get_mut(usize::from(self.index)) {
            span.duration = Some(span.start.elapsed());
            span.outcome = self.outcome;
        }
    }
}
