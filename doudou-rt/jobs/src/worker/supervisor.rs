//! The loop of a worker. It decides what to do next, and tasks do the work.
//!
//! At most one read and one write are under way. Whatever becomes ready meanwhile goes into the next
//! one, so batches grow with the load and no timer delays a single job.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Error, Result};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::Prepared;
use crate::signals::Signal;
use crate::store::{Change, Claimed, Lease, duration};

/// The pause after an error of the database.
const PAUSE: Duration = Duration::from_secs(1);
/// The time limit of a read or write. A connection to a server that has vanished may never fail.
const PATIENCE: Duration = Duration::from_secs(30);
/// The most jobs in one claim, and the most results in one write.
const BATCH: usize = 1024;
/// The time for the last write of a stop whose grace has run out.
const LAST_WRITE: Duration = Duration::from_secs(2);

/// The state of one kind.
#[derive(Default)]
struct Lane {
    /// The time at which a claim may find a job.
    due: Option<Instant>,
    /// The `due_at` that the last claim has reached. The next one begins there, because the index
    /// entries of deleted rows before it stay until a vacuum. Each poll resets it.
    reached: i64,
    /// The number of jobs that are claimed and not yet written back.
    held: usize,
    /// The database's time of the next tick.
    tick: Option<i64>,
}

struct Held {
    lane: usize,
    lease: Lease,
    /// The result of the attempt, once it has ended.
    change: Option<Change>,
}

enum Event {
    /// The earliest `due_at` of each kind, with the database's time.
    Peeked(Result<(i64, Vec<Option<i64>>)>),
    /// The lane, the range and limit that were asked for, and the jobs.
    Claimed(usize, (i64, usize), Result<Vec<Claimed>>),
    Ticked(usize, Result<Option<i64>>),
    /// The keys of the ended attempts in the write, and when it began if it renewed the others.
    Written(Vec<u64>, Option<Instant>, Result<()>),
}

/// Work of which only one piece is under way at a time.
#[derive(Default)]
struct Turn {
    is_busy: bool,
    /// The end of the pause after an error.
    resumes: Option<Instant>,
}

impl Turn {
    /// Returns the time at which work that is due at `time` can begin, unless other work runs.
    fn begins(&self, time: Option<Instant>) -> Option<Instant> {
        time.filter(|_| !self.is_busy).map(|time| time.max(self.resumes.unwrap_or(time)))
    }
}

pub(super) struct Supervisor {
    worker: Arc<Prepared>,
    lanes: Vec<Lane>,
    /// The lane that the last claim served. The others come first next time.
    served: usize,
    held: HashMap<u64, Held>,
    next_key: u64,
    /// The keys of the attempts that have ended, and are in no write yet.
    ended: Vec<u64>,
    attempts: JoinSet<(u64, Option<Change>)>,
    statements: JoinSet<Event>,
    reading: Turn,
    writing: Turn,
    ticking: Turn,
    next_poll: Instant,
    next_renewal: Instant,
    /// The database's time at the last poll, and ours when that had ended.
    clock: Option<(i64, Instant)>,
    /// The end of the grace time, once a stop has begun.
    deadline: Option<Instant>,
    /// The time of the last warning about the database.
    warned: Option<Instant>,
}

impl Supervisor {
    pub(super) fn new(worker: Arc<Prepared>) -> Self {
        let lanes = worker.kinds().iter();
        let lanes =
            lanes.map(|kind| Lane { tick: kind.schedule.as_ref().map(|_| 0), ..Lane::default() });
        Self {
            lanes: lanes.collect(),
            worker,
            served: 0,
            held: HashMap::new(),
            next_key: 0,
            ended: Vec::new(),
            attempts: JoinSet::new(),
            statements: JoinSet::new(),
            reading: Turn::default(),
            writing: Turn::default(),
            ticking: Turn::default(),
            next_poll: Instant::now(),
            next_renewal: Instant::now(),
            clock: None,
            deadline: None,
            warned: None,
        }
    }

    /// Runs until `stop` gives the grace time. Returns the number of aborted attempts.
    pub(super) async fn run(mut self, mut stop: oneshot::Receiver<Duration>) -> usize {
        let store = self.worker.store.clone();
        let (mut signals, mut listener) = (store.signals().subscribe(), JoinSet::new());
        listener.spawn(Arc::clone(store.signals()).listen(store.db.clone()));
        loop {
            let now = Instant::now();
            if let Some(deadline) = self.deadline {
                if self.held.is_empty() && self.statements.is_empty() {
                    return 0;
                }
                if deadline <= now {
                    return self.abort().await;
                }
            }
            self.begin_work(now);
            let wake = [self.read_time(), self.write_time(now), self.tick_time().map(|it| it.0)];
            let wake = wake.into_iter().chain([self.deadline]).flatten().min();
            tokio::select! {
                biased;
                grace = &mut stop, if self.deadline.is_none() => {
                    self.deadline = Some(later(Instant::now(), grace.unwrap_or_default()));
                }
                Some(Ok(event)) = self.statements.join_next() => self.on_event(event),
                Some(Ok(first)) = self.attempts.join_next() => {
                    self.on_end(first);
                    // The attempts that are about to end belong in the same write.
                    tokio::task::yield_now().await;
                    while let Some(Ok(next)) = self.attempts.try_join_next() {
                        self.on_end(next);
                    }
                }
                signal = signals.recv() => self.on_signal(signal),
                () = sleep_until(wake.unwrap_or(now + PATIENCE)) => {}
            }
        }
    }

    /// Returns the number of jobs that a lane may claim.
    fn room(&self, at: usize) -> usize {
        let kinds = self.worker.kinds();
        let mut room = kinds[at].places().saturating_sub(self.lanes[at].held).min(BATCH);
        if kinds[at].is_in_transaction {
            // More would only wait for a connection, and use up their time.
            let open = kinds.iter().zip(&self.lanes).filter(|(kind, _)| kind.is_in_transaction);
            let open: usize = open.map(|(_, lane)| lane.held).sum();
            room = room.min(self.worker.store.transactions().saturating_sub(open));
        }
        room
    }

    /// Returns the lanes that could claim a job, each with its time, in the order of their turns.
    fn claimable(&self) -> impl Iterator<Item = (usize, Instant)> {
        let order = (1..=self.lanes.len()).map(|step| (self.served + step) % self.lanes.len());
        order.filter_map(|at| Some((at, self.lanes[at].due?))).filter(|(at, _)| self.room(*at) > 0)
    }

    fn read_time(&self) -> Option<Instant> {
        let first = self.claimable().map(|(_, due)| due).chain([self.next_poll]).min();
        self.reading.begins(first.filter(|_| self.deadline.is_none()))
    }

    fn write_time(&self, now: Instant) -> Option<Instant> {
        let time = if self.ended.is_empty() { self.next_renewal } else { now };
        self.writing.begins((!self.held.is_empty()).then_some(time))
    }

    /// Returns the time of the next tick, and its lane.
    fn tick_time(&self) -> Option<(Instant, usize)> {
        let ticks = self.lanes.iter().enumerate().filter_map(|(at, lane)| Some((lane.tick?, at)));
        let (tick, at) = ticks.min().filter(|_| self.deadline.is_none())?;
        Some((self.ticking.begins(self.local(tick))?, at))
    }

    /// Converts a time of the database.
    fn local(&self, time: i64) -> Option<Instant> {
        self.clock.map(|(theirs, ours)| later(ours, duration(time.saturating_sub(theirs))))
    }

    fn begin_work(&mut self, now: Instant) {
        if self.write_time(now).is_some_and(|time| time <= now) {
            self.begin_write(now);
        }
        if self.read_time().is_some_and(|time| time <= now) {
            self.begin_read(now);
        }
        if let Some((_, at)) = self.tick_time().filter(|(time, _)| *time <= now) {
            let worker = Arc::clone(&self.worker);
            self.ticking.is_busy = true;
            self.statements.spawn(async move { Event::Ticked(at, limited(worker.tick(at)).await) });
        }
    }

    fn begin_read(&mut self, now: Instant) {
        let worker = Arc::clone(&self.worker);
        self.reading.is_busy = true;
        let claim = self.claimable().find(|(_, due)| *due <= now).filter(|_| now < self.next_poll);
        let Some((at, _)) = claim else {
            self.statements.spawn(async move { Event::Peeked(limited(worker.peek()).await) });
            return;
        };
        let asked = (self.lanes[at].reached, self.room(at));
        // A signal during the claim sets it again.
        (self.lanes[at].due, self.served) = (None, at);
        self.statements.spawn(async move {
            let jobs = worker.store.claim(&worker.kinds()[at].name, asked, worker.lease());
            Event::Claimed(at, asked, limited(jobs).await)
        });
    }

    fn begin_write(&mut self, now: Instant) {
        let worker = Arc::clone(&self.worker);
        let keys = Vec::from_iter(self.ended.drain(..self.ended.len().min(BATCH)));
        let ended = keys.iter().filter_map(|key| self.held.get(key));
        let mut changes: Vec<_> =
            ended.filter_map(|it| Some((it.lease.clone(), it.change.clone()?))).collect();
        let renewal = (self.next_renewal <= now).then_some(now);
        if renewal.is_some() {
            let running = self.held.values().filter(|it| it.change.is_none());
            changes.extend(running.map(|it| (it.lease.clone(), Change::Renew)));
        }
        self.writing.is_busy = true;
        self.statements.spawn(async move {
            Event::Written(
                keys,
                renewal,
                limited(worker.store.write(&changes, worker.lease())).await,
            )
        });
    }

    fn on_signal(&mut self, signal: Result<Signal, RecvError>) {
        let now = Instant::now();
        let Ok((name, delay)) = signal else {
            // Signals were lost.
            self.next_poll = now;
            return;
        };
        if let Some(at) = self.worker.kinds().iter().position(|kind| *kind.name == *name) {
            self.expect(at, later(now, delay));
        }
    }

    /// Notes a time at which a lane has a due job.
    fn expect(&mut self, at: usize, time: Instant) {
        let due = &mut self.lanes[at].due;
        *due = Some(due.map_or(time, |due| due.min(time)));
    }

    fn on_end(&mut self, (key, change): (u64, Option<Change>)) {
        match (change, self.held.get_mut(&key)) {
            (Some(change), Some(held)) => {
                held.change = Some(change);
                self.ended.push(key);
            }
            _ => self.forget(key),
        }
    }

    fn forget(&mut self, key: u64) {
        let Some(Held { lane, change, .. }) = self.held.remove(&key) else { return };
        self.lanes[lane].held -= 1;
        if let Some(Change::Fail(_, Some(pause))) = change {
            self.expect(lane, later(Instant::now(), pause) + Duration::from_millis(1));
        }
    }

    fn on_event(&mut self, event: Event) {
        let now = Instant::now();
        let (turn, result): (fn(&mut Self) -> &mut Turn, _) = match event {
            Event::Peeked(result) => {
                (|it| &mut it.reading, result.map(|(time, due)| self.on_peek(time, &due, now)))
            }
            Event::Claimed(at, asked, result) => {
                (|it| &mut it.reading, result.map(|jobs| self.on_claim(at, asked, jobs, now)))
            }
            Event::Ticked(at, result) => {
                // Another process may have stored the job, and then has woken only itself.
                self.expect(at, now);
                (|it| &mut it.ticking, result.map(|next| self.lanes[at].tick = next))
            }
            Event::Written(keys, renewal, result) => {
                if result.is_ok() {
                    keys.into_iter().for_each(|key| self.forget(key));
                    let next = renewal.map(|start| start + self.worker.lease() / 3);
                    self.next_renewal = next.unwrap_or(self.next_renewal);
                } else {
                    self.ended.extend(keys);
                }
                (|it| &mut it.writing, result)
            }
        };
        *turn(self) = Turn { is_busy: false, resumes: result.is_err().then(|| now + PAUSE) };
        if let Err(error) = result {
            self.warn(&error);
        }
    }

    fn on_peek(&mut self, time: i64, due: &[Option<i64>], now: Instant) {
        (self.clock, self.next_poll) = (Some((time, now)), now + self.worker.worker.poll);
        for (at, due) in due.iter().enumerate() {
            self.lanes[at].reached = 0;
            // The next poll finds the later ones, unless another process has run them by then.
            if let Some(due) =
                due.and_then(|due| self.local(due)).filter(|it| *it <= self.next_poll)
            {
                self.expect(at, due);
            }
        }
    }

    fn on_claim(
        &mut self,
        at: usize,
        (from, limit): (i64, usize),
        jobs: Vec<Claimed>,
        now: Instant,
    ) {
        let last = jobs.last().filter(|_| jobs.len() == limit).map(|job| job.was_due_at);
        self.lanes[at].reached = last.unwrap_or(0);
        if last.is_some() || from > 0 {
            self.expect(at, now);
        }
        if self.held.is_empty() {
            self.next_renewal = now + self.worker.lease() / 3;
        }
        self.lanes[at].held += jobs.len();
        for job in jobs {
            let (worker, key) = (Arc::clone(&self.worker), self.next_key);
            self.next_key += 1;
            self.held.insert(key, Held { lane: at, lease: job.lease.clone(), change: None });
            self.attempts.spawn(async move { (key, worker.attempt(at, job).await.change) });
        }
    }

    /// Logs an error of the database, at most twice a minute.
    fn warn(&mut self, error: &Error) {
        if self.warned.is_none_or(|last| last.elapsed() > Duration::from_secs(30)) {
            self.warned = Some(Instant::now());
            tracing::warn!("the worker can't use the table of jobs, and keeps trying: {error}");
        }
    }

    /// Ends the attempts, and gives their jobs to other processes. Returns their number.
    async fn abort(mut self) -> usize {
        self.attempts.abort_all();
        self.statements.abort_all();
        let last = async {
            while let Some(end) = self.attempts.join_next().await {
                let _ = end.map(|end| self.on_end(end));
            }
            let changes = self.held.values();
            let changes: Vec<_> = changes
                .map(|it| (it.lease.clone(), it.change.clone().unwrap_or(Change::Release)))
                .collect();
            self.worker.store.write(&changes, self.worker.lease()).await
        };
        if !matches!(timeout(LAST_WRITE, last).await, Ok(Ok(()))) {
            tracing::warn!("cannot give jobs back, so they run again when their leases expire");
        }
        self.held.values().filter(|it| it.change.is_none()).count()
    }
}

async fn limited<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let silent = |_| Error::Connection(format!("the database gave no answer within {PATIENCE:?}"));
    timeout(PATIENCE, work).await.map_err(silent)?
}

/// Adds a duration, which is cut to a year so that the sum can't overflow.
fn later(time: Instant, by: Duration) -> Instant {
    time + by.min(Duration::from_hours(24 * 365))
}
