//! Keeps the entries of a node within a number of bytes.

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::{Duration, Instant};

use super::activity::{Activity, History};
use super::entry::{Entry, Kind, Origin, Outcome, SLOW, Traced};
use super::export::Exporter;
use super::scope::{HAS_RECORDER, Recording, Scope, add};
use crate::current::Current;
use crate::random;

/// The time from which work is shown although it still runs.
pub const STUCK: Duration = Duration::from_secs(5);

/// Bytes counted per entry for its place in a queue and for the allocator's own data.
const OVERHEAD: usize = 160;

/// The most bytes of an entry that is reused. A large one would keep the room of several others.
const LARGEST_SPARE: usize = 2 << 10;

thread_local! {
    /// A displaced entry, whose memory the next request takes.
    static SPARE: Cell<Option<Arc<Recording>>> = const { Cell::new(None) };
}

/// The recorder of the server that started last. Workers exist independently of servers.
static OF_JOBS: Mutex<Weak<Recorder>> = Mutex::new(Weak::new());

/// The last requests and jobs of a node.
#[derive(Debug)]
pub struct Recorder {
    service: Arc<str>,
    limit: usize,
    started: Instant,
    next_key: AtomicU64,
    kept: Mutex<Kept>,
    exporter: OnceLock<Box<dyn Exporter>>,
}

#[derive(Debug, Default)]
struct Kept {
    ordinary: Queue,
    /// Slow and failed entries. Ordinary ones displace them only beyond three quarters of the limit.
    notable: Queue,
    activity: Activity,
    /// The entries that haven't ended, each at its [`Entry::slot`].
    running: Vec<Option<Arc<Recording>>>,
    /// The empty slots of `running`.
    free: Vec<usize>,
}

/// Entries with their sizes, from the oldest.
#[derive(Debug, Default)]
struct Queue {
    entries: VecDeque<(Arc<Recording>, usize)>,
    bytes: usize,
    has_displaced: bool,
}

impl Kept {
    /// Removes the oldest entries until the others have at most `limit` bytes.
    fn displace_oldest(&mut self, limit: usize) {
        while self.ordinary.bytes + self.notable.bytes > limit {
            let has_too_many_notable = self.notable.bytes > limit / 4 * 3;
            let queue = if has_too_many_notable { &mut self.notable } else { &mut self.ordinary };
            let Some((mut oldest, size)) = queue.entries.pop_front() else { break };
            queue.bytes -= size;
            queue.has_displaced = true;
            // A reader, or a task that outlives its request, may still use it.
            if size <= LARGEST_SPARE && Arc::get_mut(&mut oldest).is_some() {
                let _ = SPARE.try_with(|spare| spare.set(Some(oldest)));
            }
        }
    }
}

impl Recorder {
    /// Creates a recorder that keeps `limit` bytes of entries. It also records the process's jobs.
    pub fn new(service: &str, limit: usize) -> Arc<Self> {
        let recorder = Arc::new(Self {
            service: service.into(),
            limit,
            started: Instant::now(),
            next_key: AtomicU64::new(random()),
            kept: Mutex::default(),
            exporter: OnceLock::new(),
        });
        HAS_RECORDER.store(true, Ordering::Relaxed);
        *OF_JOBS.lock().unwrap_or_else(PoisonError::into_inner) = Arc::downgrade(&recorder);
        recorder
    }

    /// Sets the exporter. Only the first call has an effect.
    pub fn export_to(&self, exporter: Box<dyn Exporter>) {
        let _ = self.exporter.set(exporter);
    }

    /// Begins to record a request. With an exporter, its span becomes the trace of `current`.
    pub fn request<'a>(
        self: &Arc<Self>,
        origin: Origin,
        current: &mut Current,
        method: &str,
        target: &str,
        headers: impl Iterator<Item = (&'a str, &'a [u8])>,
    ) -> Root {
        self.begin(origin, current, method, |entry| entry.set_head(target, headers))
    }

    /// Begins to record a request or a job. `complete` fills in the rest of the new entry.
    fn begin(
        self: &Arc<Self>,
        origin: Origin,
        current: &mut Current,
        name: &str,
        complete: impl FnOnce(&mut Entry),
    ) -> Root {
        let key = self.next_key.fetch_add(1, Ordering::Relaxed);
        let start = Instant::now();
        let recording = self.spare_or_new(origin, start);
        let mut entry = recording.entry();
        match &current.id {
            Some(id) => entry.restart(key, origin, start, id.as_bytes(), name),
            // The server has its request ids switched off.
            None => entry.restart(key, origin, start, format!("{key:x}").as_bytes(), name),
        }
        if let Some(exporter) = self.exporter.get()
            && let Some(own) = exporter.begin(current.trace.as_deref())
        {
            let caller_trace = current.trace.replace(Box::new(own.clone()));
            let parent = caller_trace.map(|trace| trace.parent_id());
            entry.traced = Some(Box::new(Traced { own, parent }));
        }
        complete(&mut entry);
        entry.slot = self.add_running(recording.clone());
        drop(entry);
        let scope = Scope { recording: Some(recording), parent: None };
        Root { recorder: Some(self.clone()), scope }
    }

    /// Returns the thread's spare recording if it came from this recorder, or else a new one.
    fn spare_or_new(&self, origin: Origin, start: Instant) -> Arc<Recording> {
        if let Ok(Some(spare)) = SPARE.try_with(Cell::take)
            && Arc::ptr_eq(&spare.service, &self.service)
        {
            return spare;
        }
        let entry = Mutex::new(Entry::new(origin, start));
        Arc::new(Recording { service: self.service.clone(), entry })
    }

    /// Adds a recording to the running ones, and returns its slot.
    fn add_running(&self, recording: Arc<Recording>) -> usize {
        let Kept { running, free, .. } = &mut *self.kept();
        let slot = free.pop().unwrap_or_else(|| {
            running.push(None);
            running.len() - 1
        });
        running[slot] = Some(recording);
        slot
    }

    /// Ends an entry, exports it, and moves it from the running ones to a queue.
    fn keep(&self, recording: Arc<Recording>, outcome: Outcome) {
        let mut entry = recording.entry();
        let now = Instant::now();
        let took = now - entry.start;
        entry.duration = Some(took);
        entry.outcome = outcome;
        if let (Some(traced), Some(exporter)) = (entry.traced.take(), self.exporter.get())
            && traced.own.is_sampled()
        {
            exporter.end(&entry, &traced);
        }
        let origin = entry.origin;
        let size = entry.heap_size() + size_of::<Recording>() + OVERHEAD;
        let slot = entry.slot;
        drop(entry);

        let mut kept = self.kept();
        kept.running[slot] = None;
        kept.free.push(slot);
        if let Origin::Request { route, .. } = origin {
            kept.activity.count(route, now - self.started, took, outcome.is_failure());
        }
        let is_notable = took >= SLOW || outcome.is_failure();
        let queue = if is_notable { &mut kept.notable } else { &mut kept.ordinary };
        queue.entries.push_back((recording, size));
        queue.bytes += size;
        kept.displace_oldest(self.limit);
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the entries that have ended or have run for [`STUCK`], from the one that began last.
    pub fn recordings(&self) -> Vec<Arc<Recording>> {
        let kept = self.kept();
        let entries = kept.ordinary.entries.iter().chain(&kept.notable.entries);
        let mut all: Vec<_> = entries.map(|(recording, _)| recording.clone()).collect();
        let running: Vec<_> = kept.running.iter().flatten().cloned().collect();
        drop(kept);
        all.extend(running.into_iter().filter(|recording| recording.entry().took() >= STUCK));
        all.sort_by_cached_key(|recording| std::cmp::Reverse(recording.entry().start));
        all
    }

    /// Returns the time back to which no entry has been displaced. Before it, failures are kept
    /// in preference, so their share means nothing.
    pub fn complete_for(&self) -> Duration {
        let kept = self.kept();
        let mut oldest = Vec::new();
        for queue in [&kept.ordinary, &kept.notable] {
            if queue.has_displaced
                && let Some((recording, _)) = queue.entries.front()
            {
                oldest.push(Arc::clone(recording));
            }
        }
        drop(kept);
        oldest.iter().map(|recording| recording.entry().ended_ago()).min().unwrap_or(Duration::MAX)
    }

    /// Returns the history of the route with this index, if it has had a request.
    pub fn history(&self, route: usize) -> Option<History> {
        self.kept().activity.read(route, self.age())
    }

    /// Returns the time since the recorder was created.
    pub fn age(&self) -> Duration {
        self.started.elapsed()
    }
}

/// Begins to record an attempt of a job. The result records nothing if no server does.
pub fn job(kind: &str, current: &mut Current, attempt: u32) -> Root {
    let recorder = OF_JOBS.lock().unwrap_or_else(PoisonError::into_inner).upgrade();
    let Some(recorder) = recorder else { return Root::default() };
    recorder.begin(Origin::Job { attempt }, current, kind, |_| {})
}

/// A request or a job that is being recorded. Dropping it records a cancellation.
#[derive(Debug, Default)]
pub struct Root {
    recorder: Option<Arc<Recorder>>,
    scope: Scope,
}

impl Root {
    /// Runs code of the request.
    #[inline]
    pub fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        self.scope.during(work)
    }

    /// Exchanges the scope with that of the thread, before and after code that can't panic.
    #[inline]
    pub fn swap(&mut self) {
        self.scope.swap();
    }

    /// Whether the entry has a log line with an error.
    pub fn has_error(&self) -> bool {
        let Some(recording) = &self.scope.recording else { return false };
        let entry = recording.entry();
        entry.spans.iter().any(|span| span.kind == Kind::Log && span.outcome.is_failure())
    }

    /// Adds a redacted error as a log line.
    pub fn add_error(&mut self, error: &str) {
        self.during(|| add(Kind::Log, error, Instant::now(), Duration::ZERO, false));
    }

    /// Ends the entry as failed, with a redacted error as its last log line.
    pub fn fail(&mut self, error: &str) {
        self.add_error(error);
        self.end(Outcome::Failed);
    }

    /// Passes the entry to the recorder. Later spans and calls of this method are ignored.
    pub fn end(&mut self, outcome: Outcome) {
        if let (Some(recorder), Some(recording)) =
            (self.recorder.take(), self.scope.recording.take())
        {
            recorder.keep(recording, outcome);
        }
    }
}

impl Drop for Root {
    fn drop(&mut self) {
        self.end(Outcome::Unfinished);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: usize = 1 << 20;

    fn request(recorder: &Arc<Recorder>, id: &str) -> Root {
        let origin = Origin::Request { route: 0, peer: [127, 0, 0, 1].into() };
        let mut current = Current { id: id.parse().ok(), ..Current::NOTHING };
        recorder.request(origin, &mut current, "GET", "/", std::iter::empty())
    }

    fn size(recorder: &Recorder) -> usize {
        let size =
            |recording: &Arc<Recording>| recording.entry().heap_size() + size_of::<Recording>();
        recorder.recordings().iter().map(size).sum()
    }

    #[test]
    fn a_failure_outlasts_ordinary_requests_within_the_limit() {
        let recorder = Recorder::new("shop", LIMIT);
        request(&recorder, "failed").end(Outcome::Status(500));
        for _ in 0..10_000 {
            request(&recorder, "fine").end(Outcome::Status(200));
        }
        let all = recorder.recordings();
        assert!(all.len() < 10_000 && (LIMIT / 2..=LIMIT).contains(&size(&recorder)));
        assert_eq!(all[all.len() - 1].entry().outcome, Outcome::Status(500));
        let complete = recorder.complete_for();
        assert!(complete <= all[all.len() - 1].entry().ended_ago());
    }

    #[test]
    fn a_call_names_a_service_outside_ascii_as_its_caller() {
        let recorder = Recorder::new("书店", LIMIT);
        let caller = request(&recorder, "call")
            .during(|| crate::recording::begin(Kind::Call, "GET").unwrap().caller());
        assert!(caller.unwrap().as_bytes().ends_with(" 书店".as_bytes()));
    }

    #[test]
    fn failures_leave_room_for_ordinary_requests() {
        let recorder = Recorder::new("shop", LIMIT);
        for _ in 0..10_000 {
            drop(request(&recorder, "cancelled"));
        }
        request(&recorder, "fine").end(Outcome::Status(200));
        assert!(size(&recorder) <= LIMIT);
        assert_eq!(recorder.recordings()[0].entry().outcome, Outcome::Status(200));
    }

    #[test]
    fn a_displaced_entry_passes_nothing_to_the_next() {
        let recorder = Recorder::new("shop", 0);
        let statement = || add(Kind::Statement, "SELECT 1", Instant::now(), Duration::ZERO, true);
        for has_task in [false, true] {
            let mut first = request(&recorder, "first");
            first.during(statement);
            let mut task = if has_task { first.during(Scope::get) } else { Scope::default() };
            first.end(Outcome::Done);
            let second = request(&recorder, "second");
            task.during(statement);
            let entry = second.scope.recording.as_ref().unwrap().entry();
            assert_eq!((&*entry.text(entry.id), entry.spans.len()), ("second", 0));
            assert_eq!((entry.duration, entry.outcome), (None, Outcome::Unfinished));
        }
    }

    #[test]
    fn taking_an_idle_connection_leaves_no_span_and_no_text() {
        let recorder = Recorder::new("shop", LIMIT);
        let now = Instant::now();
        request(&recorder, "quick").during(|| {
            for _ in 0..1000 {
                crate::recording::begin_wait(now);
                crate::recording::end_wait(now, Duration::ZERO, true);
            }
        });
        assert!(recorder.recordings()[0].entry().spans.is_empty() && size(&recorder) < 2000);
    }

    #[test]
    fn many_statements_are_counted_in_bounded_memory() {
        let recorder = Recorder::new("shop", LIMIT);
        let mut root = request(&recorder, "many");
        let now = Instant::now();
        root.during(|| {
            for _ in 0..100_000 {
                crate::recording::begin_statement("", "SELECT ?", now);
                crate::recording::add_statement("", "SELECT ?", now, Duration::ZERO, true);
            }
            for number in 0..100 {
                add(Kind::Statement, &format!("SELECT {number}"), now, Duration::ZERO, true);
            }
            add(Kind::Statement, "slow", now, SLOW, true);
        });
        root.end(Outcome::Done);
        assert!(size(&recorder) < 128 << 10);
        let entry = recorder.recordings()[0].entry().clone();
        let (slow, others) = entry.spans.split_last().unwrap();
        assert_eq!(others.iter().map(|span| span.count).sum::<u32>(), 100_000);
        assert_eq!((&*entry.text(slow.text), entry.omitted), ("slow", 100));
    }
}
