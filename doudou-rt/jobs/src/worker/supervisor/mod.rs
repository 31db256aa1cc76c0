//! The main loop of a worker. It decides what to do next, and spawns tasks that do the work.
//!
//! Each kind of job has a *lane*, which holds its scheduling state. There are three kinds of
//! database work:
//!
//! - A *read* polls for due jobs, or claims them.
//! - A *write* stores the results of attempts, and renews leases.
//! - An *upkeep* stores the jobs of cron ticks, admits the next jobs of keys, and deletes expired
//!   rows.
//!
//! At most one of each runs at a time. Work that becomes ready meanwhile goes into the next one, so
//! batches grow with the load and no timer delays a single job.

mod events;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Error, Result};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::{Prepared, Upkeep};
use crate::store::{Change, ClaimCursor, ClaimOutcome, ClaimRequest, Lease, NextDue, duration};

/// The pause after an error of the database.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The time limit of a read or write. A connection to a server that has vanished may never fail.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of jobs in one claim, and of results in one write.
const BATCH: usize = 1024;
/// Minimum time between the starts of two upkeeps of a lane that has a backlog. Newly admitted jobs
/// would wait behind the backlog anyway, and admitting them in large batches is cheaper.
const MIN_UPKEEP_INTERVAL: Duration = Duration::from_millis(50);
/// The timeout of the final write at shutdown, after the grace period has expired.
const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(2);

/// The scheduling state of one kind of job.
#[derive(Default)]
struct Lane {
    /// The time at which a claim may find a job.
    due: Option<Instant>,
    cursor: ClaimCursor,
    /// Whether the known due times are up to date, so that the next claim need not query them
    /// again.
    is_current: bool,
    /// The sequence number of the lane's last claim. For fairness, the lane with the lowest number
    /// claims next.
    served: u64,
    /// The number of jobs that count against the lane's concurrency limit.
    held: usize,
    upkeep: Upkeep,
    upkeep_due: Option<Instant>,
    /// Whether the last claim got as many jobs as it asked for.
    has_backlog: bool,
    /// The time before which no upkeep begins during a backlog.
    collects_until: Option<Instant>,
    /// The keys of the jobs that have ended since the last upkeep began.
    freed: Vec<String>,
}

impl Lane {
    /// Returns the time of the lane's next upkeep. A backlog delays it, unless a whole batch of
    /// keys has been freed.
    fn upkeep_time(&self) -> Option<Instant> {
        let due = self.upkeep_due?;
        let is_collecting = self.has_backlog && self.freed.len() < BATCH;
        match self.collects_until {
            Some(until) if is_collecting => Some(due.max(until)),
            _ => Some(due),
        }
    }
}

/// The number that identifies a held job within this worker.
type Serial = u64;

/// A claimed job whose attempt is running, or whose result hasn't been written yet.
struct Held {
    lane: usize,
    lease: Lease,
    job_key: Option<String>,
    /// Whether the job counts against the lane's concurrency limit. It no longer does once the
    /// write of its result has been postponed.
    has_slot: bool,
    /// The result of the attempt, once it has ended.
    change: Option<Change>,
}

/// The result of a read, write or upkeep. `at` is the index of its lane.
enum Event {
    Peeked(Result<Vec<NextDue>>),
    Claimed {
        at: usize,
        cursor: Box<ClaimCursor>,
        /// The number of jobs that the claim asked for.
        limit: usize,
        result: Result<ClaimOutcome>,
    },
    KeptUp {
        at: usize,
        upkeep: Upkeep,
        /// The database's time at which more is due.
        result: Result<Option<i64>>,
    },
    Written {
        /// The ended attempts whose results were in the write.
        serials: Vec<Serial>,
        /// The start of the write, if it also renewed leases.
        renewed_at: Option<Instant>,
        /// The ids of the jobs that the write had to skip.
        result: Result<HashSet<String>>,
    },
}

/// The state of one kind of database work (read, write or upkeep), of which only one runs at a
/// time.
#[derive(Default)]
struct Activity {
    is_busy: bool,
    /// The end of the pause after an error.
    resumes: Option<Instant>,
}

impl Activity {
    /// Returns the state after work has failed at `now`.
    fn after_error(now: Instant) -> Self {
        Self { is_busy: false, resumes: Some(now + RETRY_DELAY) }
    }

    /// Returns the time at which work that is due at `due` can begin, unless other work runs.
    fn begins(&self, due: Instant) -> Option<Instant> {
        if self.is_busy {
            return None;
        }
        Some(self.resumes.map_or(due, |resumes| due.max(resumes)))
    }
}

/// The same moment on the database's clock and on the local one.
#[derive(Clone, Copy)]
struct Clocks {
    database: i64,
    local: Instant,
}

pub(super) struct Supervisor {
    worker: Arc<Prepared>,
    lanes: Vec<Lane>,
    claims: u64,
    /// The held job that is suspected of crashing its workers. Only one such job runs at a time, so
    /// that it can't make another suspect fail with it.
    suspect: Option<Serial>,
    held: HashMap<Serial, Held>,
    next_serial: Serial,
    /// The ended attempts whose results are waiting for the next write.
    ended: Vec<Serial>,
    /// The ended attempts whose rows were locked. The next renewal tries them again.
    postponed: Vec<Serial>,
    attempts: JoinSet<(Serial, Option<Change>)>,
    statements: JoinSet<Event>,
    reading: Activity,
    writing: Activity,
    keeping_up: Activity,
    next_poll: Instant,
    next_renewal: Instant,
    /// The database's time at the last poll, and the local time at which that poll ended.
    clocks: Option<Clocks>,
    /// The end of the grace time, once a stop has begun.
    deadline: Option<Instant>,
    /// The time of the last warning about the database.
    warned: Option<Instant>,
}

impl Supervisor {
    pub(super) fn new(worker: Arc<Prepared>) -> Self {
        let lanes = worker.kinds().iter();
        let lanes = lanes.map(|kind| Lane {
            upkeep_due: kind.schedule.as_ref().map(|_| Instant::now()),
            ..Lane::default()
        });
        Self {
            lanes: lanes.collect(),
            worker,
            claims: 0,
            suspect: None,
            postponed: Vec::new(),
            held: HashMap::new(),
            next_serial: 0,
            ended: Vec::new(),
            attempts: JoinSet::new(),
            statements: JoinSet::new(),
            reading: Activity::default(),
            writing: Activity::default(),
            keeping_up: Activity::default(),
            next_poll: Instant::now(),
            next_renewal: Instant::now(),
            clocks: None,
            deadline: None,
            warned: None,
        }
    }

    /// Runs until `stop` delivers the grace period, and then shuts down. Returns the number of
    /// aborted attempts.
    pub(super) async fn run(mut self, mut stop: oneshot::Receiver<Duration>) -> usize {
        let store = self.worker.store.clone();
        let mut signals = store.signals().subscribe();
        let mut listener = JoinSet::new();
        listener.spawn(Arc::clone(store.signals()).listen(store.db.clone()));
        loop {
            let now = Instant::now();
            if let Some(deadline) = self.deadline {
                if self.is_idle() {
                    return 0;
                }
                if deadline <= now {
                    return self.abort().await;
                }
            }

            self.begin_work(now);
            let wake = self.wake_time(now);
            tokio::select! {
                biased;
                grace = &mut stop, if self.deadline.is_none() => {
                    self.deadline = Some(later(Instant::now(), grace.unwrap_or_default()));
                }
                Some(Ok(event)) = self.statements.join_next() => self.on_event(event),
                Some(Ok(first)) = self.attempts.join_next() => {
                    self.on_end(first);
                    // Let attempts that are about to end finish, so that their results share one
                    // write.
                    tokio::task::yield_now().await;
                    while let Some(Ok(next)) = self.attempts.try_join_next() {
                        self.on_end(next);
                    }
                }
                signal = signals.recv() => self.on_signal(signal),
                () = sleep_until(wake.unwrap_or(now + DATABASE_TIMEOUT)) => {}
            }
        }
    }

    /// Whether no job is held, no statement runs, and no upkeep is planned.
    fn is_idle(&self) -> bool {
        self.held.is_empty() && self.statements.is_empty() && self.upkeep_time().is_none()
    }

    /// Returns the next time at which work can begin or the grace period ends.
    fn wake_time(&self, now: Instant) -> Option<Instant> {
        let upkeep = self.upkeep_time().map(|(time, _)| time);
        [self.read_time(), self.write_time(now), upkeep, self.deadline].into_iter().flatten().min()
    }

    /// Returns the number of jobs that a lane may claim.
    fn room(&self, at: usize) -> usize {
        let kinds = self.worker.kinds();
        let mut room = kinds[at].concurrency_limit().saturating_sub(self.lanes[at].held).min(BATCH);
        if kinds[at].is_in_transaction {
            // Each such job needs a connection. Further jobs would only wait for one, and use up
            // their timeout.
            let open = kinds.iter().zip(&self.lanes).filter(|(kind, _)| kind.is_in_transaction);
            let open: usize = open.map(|(_, lane)| lane.held).sum();
            room = room.min(self.worker.store.transactions().saturating_sub(open));
        }
        room
    }

    /// Returns the index and due time of each lane that expects a job and has a free slot.
    fn claimable(&self) -> impl Iterator<Item = (usize, Instant)> {
        let lanes = self.lanes.iter().enumerate();
        lanes.filter_map(|(at, lane)| Some((at, lane.due?))).filter(|(at, _)| self.room(*at) > 0)
    }

    /// Returns the index of the due lane that claims next. Returns `None` while a poll is due.
    fn lane_to_claim(&self, now: Instant) -> Option<usize> {
        if self.next_poll <= now {
            return None;
        }
        let due_lanes = self.claimable().filter(|(_, due)| *due <= now).map(|(at, _)| at);
        due_lanes.min_by_key(|at| self.lanes[*at].served)
    }

    /// Returns the time of the next poll or claim. There is none during shutdown.
    fn read_time(&self) -> Option<Instant> {
        if self.deadline.is_some() {
            return None;
        }
        let due = self.claimable().map(|(_, due)| due).fold(self.next_poll, Instant::min);
        self.reading.begins(due)
    }

    /// Returns the time of the next write of results or renewal of leases.
    fn write_time(&self, now: Instant) -> Option<Instant> {
        if self.held.is_empty() {
            return None;
        }
        let due = if self.ended.is_empty() { self.next_renewal } else { now };
        self.writing.begins(due)
    }

    /// Returns the time of the next upkeep, and its lane. During shutdown, only lanes in which a
    /// job with a key has ended get an upkeep.
    fn upkeep_time(&self) -> Option<(Instant, usize)> {
        // An upkeep returns a time on the database's clock, which can't be converted before the
        // first poll.
        self.clocks?;

        let lanes = self.lanes.iter().enumerate();
        let lanes = lanes.filter(|(_, lane)| self.deadline.is_none() || !lane.freed.is_empty());
        let (time, at) = lanes.filter_map(|(at, lane)| Some((lane.upkeep_time()?, at))).min()?;
        Some((self.keeping_up.begins(time)?, at))
    }

    /// Converts a time on the database's clock to a local instant. Returns `None` before the first
    /// poll.
    fn local(&self, time: i64) -> Option<Instant> {
        let clocks = self.clocks?;
        Some(later(clocks.local, duration(time.saturating_sub(clocks.database))))
    }

    fn begin_work(&mut self, now: Instant) {
        if self.write_time(now).is_some_and(|time| time <= now) {
            self.begin_write(now);
        }
        if self.read_time().is_some_and(|time| time <= now) {
            self.begin_read(now);
        }
        if let Some((time, at)) = self.upkeep_time()
            && time <= now
        {
            self.begin_upkeep(at);
        }
    }

    fn begin_upkeep(&mut self, at: usize) {
        let worker = Arc::clone(&self.worker);
        let lane = &mut self.lanes[at];
        let mut upkeep = std::mem::take(&mut lane.upkeep);
        for key in lane.freed.drain(..) {
            upkeep.lines.add(&worker.kinds()[at].name, &key);
        }
        lane.upkeep_due = None;
        lane.collects_until = Some(Instant::now() + MIN_UPKEEP_INTERVAL);
        self.keeping_up.is_busy = true;
        self.statements.spawn(async move {
            let result = limited(worker.keep_up(at, &mut upkeep)).await;
            Event::KeptUp { at, upkeep, result }
        });
    }

    fn begin_read(&mut self, now: Instant) {
        self.reading.is_busy = true;
        match self.lane_to_claim(now) {
            Some(at) => self.begin_claim(at),
            None => self.begin_poll(),
        }
    }

    fn begin_poll(&mut self) {
        let worker = Arc::clone(&self.worker);
        self.statements
            .spawn(async move { Event::Peeked(limited(worker.peek(worker.kinds())).await) });
    }

    fn begin_claim(&mut self, at: usize) {
        let worker = Arc::clone(&self.worker);
        let held = self.held.values().filter(|held| held.lane == at);
        let request = ClaimRequest {
            limit: self.room(at),
            lease: worker.lease(),
            takes_suspect: self.suspect.is_none(),
            held: held.map(|held| Arc::clone(&held.lease.id)).collect(),
        };

        self.claims += 1;
        let lane = &mut self.lanes[at];
        lane.served = self.claims;
        // A signal during the claim changes both again.
        lane.due = None;
        let is_current = std::mem::replace(&mut lane.is_current, true);
        let mut cursor = Box::new(std::mem::take(&mut lane.cursor));

        self.statements.spawn(async move {
            let claim = async {
                if !is_current {
                    cursor.outlook = worker.outlook(at).await?;
                }
                worker.own().claim(&worker.kinds()[at].name, &mut cursor, &request).await
            };
            let result = limited(claim).await;
            Event::Claimed { at, cursor, limit: request.limit, result }
        });
    }

    fn begin_write(&mut self, now: Instant) {
        let worker = Arc::clone(&self.worker);
        let renews = self.next_renewal <= now;
        if renews {
            self.ended.append(&mut self.postponed);
        }

        let serials: Vec<_> = self.ended.drain(..self.ended.len().min(BATCH)).collect();
        let ended = serials.iter().filter_map(|serial| self.held.get(serial));
        let mut changes: Vec<_> =
            ended.filter_map(|held| Some((held.lease.clone(), held.change.clone()?))).collect();
        if renews {
            // Also renew the leases of ended jobs whose results are postponed. Otherwise, a result
            // that can't be written would make its job run again.
            let kept = self.held.values().filter(|held| held.change.is_none() || !held.has_slot);
            changes.splice(..0, kept.map(|held| (held.lease.clone(), Change::Renew)));
        }

        let renewed_at = if renews { Some(now) } else { None };
        self.writing.is_busy = true;
        self.statements.spawn(async move {
            let result = limited(worker.own().write(&changes, worker.lease())).await;
            Event::Written { serials, renewed_at, result }
        });
    }

    /// Ends the attempts, and gives their jobs to other processes. Returns their number.
    async fn abort(mut self) -> usize {
        self.attempts.abort_all();
        self.statements.abort_all();
        let final_write = async {
            while let Some(end) = self.attempts.join_next().await {
                // An attempt that ended before it was aborted keeps its result.
                if let Ok(end) = end {
                    self.on_end(end);
                }
            }
            let changes = self.held.values();
            let changes: Vec<_> = changes
                .map(|held| (held.lease.clone(), held.change.clone().unwrap_or(Change::Release)))
                .collect();
            self.worker.own().write(&changes, self.worker.lease()).await
        };
        let result = timeout(FINAL_WRITE_TIMEOUT, final_write).await;
        if !matches!(result, Ok(Ok(unwritten)) if unwritten.is_empty()) {
            tracing::warn!("cannot release claimed jobs; they run again when their leases expire");
        }
        self.held.values().filter(|held| held.change.is_none()).count()
    }
}

/// Runs `work`, and fails if it takes longer than `DATABASE_TIMEOUT`.
async fn limited<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let silent =
        |_| Error::Connection(format!("the database gave no answer within {DATABASE_TIMEOUT:?}"));
    timeout(DATABASE_TIMEOUT, work).await.map_err(silent)?
}

/// Adds a duration, which is cut to a year so that the sum can't overflow.
fn later(time: Instant, by: Duration) -> Instant {
    time + by.min(Duration::from_hours(24 * 365))
}
