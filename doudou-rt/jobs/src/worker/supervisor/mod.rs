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
use crate::store::{Change, ClaimCursor, ClaimRequest, Claimed, Lease, NextDue, duration};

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
    search: ClaimCursor,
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
    fn upkeep_time(&self) -> Option<Instant> {
        let collects = self.has_backlog && self.freed.len() < BATCH;
        Some(self.upkeep_due?).max(self.collects_until.filter(|_| collects))
    }
}

struct Held {
    lane: usize,
    lease: Lease,
    job_key: Option<String>,
    /// Whether the job counts against the lane's concurrency limit. It no longer does once the
    /// write of its result has been postponed.
    has_place: bool,
    /// The result of the attempt, once it has ended.
    change: Option<Change>,
}

enum Event {
    Peeked(Result<Vec<NextDue>>),
    /// The result of a claim: the lane's index, its cursor, the number of jobs requested, and the
    /// claimed jobs with a flag for whether more may be due.
    Claimed(usize, Box<ClaimCursor>, usize, Result<(Vec<Claimed>, bool)>),
    KeptUp(usize, Upkeep, Result<Option<i64>>),
    /// The result of a write: the keys of the ended attempts in it, its start time if it also
    /// renewed leases, and the ids of the jobs that it had to skip.
    Written(Vec<u64>, Option<Instant>, Result<HashSet<String>>),
}

/// The state of one kind of database work (read, write or upkeep), of which only one runs at a
/// time.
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
    claims: u64,
    /// The key of the held job that is suspected of crashing its workers. Only one such job runs at
    /// a time, so that it can't make another suspect fail with it.
    suspect: Option<u64>,
    held: HashMap<u64, Held>,
    next_key: u64,
    /// The keys of the ended attempts whose results are waiting for the next write.
    ended: Vec<u64>,
    /// The keys of the ended attempts whose rows were locked. The next renewal tries them again.
    postponed: Vec<u64>,
    attempts: JoinSet<(u64, Option<Change>)>,
    statements: JoinSet<Event>,
    reading: Turn,
    writing: Turn,
    keeping_up: Turn,
    next_poll: Instant,
    next_renewal: Instant,
    /// The database's time at the last poll, and the local time at which that poll ended.
    clock: Option<(i64, Instant)>,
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
            next_key: 0,
            ended: Vec::new(),
            attempts: JoinSet::new(),
            statements: JoinSet::new(),
            reading: Turn::default(),
            writing: Turn::default(),
            keeping_up: Turn::default(),
            next_poll: Instant::now(),
            next_renewal: Instant::now(),
            clock: None,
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
                if self.held.is_empty()
                    && self.statements.is_empty()
                    && self.upkeep_time().is_none()
                {
                    return 0;
                }
                if deadline <= now {
                    return self.abort().await;
                }
            }
            self.begin_work(now);
            let wake =
                [self.read_time(), self.write_time(now), self.upkeep_time().map(|(time, _)| time)];
            let wake = wake.into_iter().chain([self.deadline]).flatten().min();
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

    /// Returns the number of jobs that a lane may claim.
    fn room(&self, at: usize) -> usize {
        let kinds = self.worker.kinds();
        let mut room = kinds[at].places().saturating_sub(self.lanes[at].held).min(BATCH);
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

    fn read_time(&self) -> Option<Instant> {
        let first = self.claimable().map(|(_, due)| due).chain([self.next_poll]).min();
        self.reading.begins(first.filter(|_| self.deadline.is_none()))
    }

    fn write_time(&self, now: Instant) -> Option<Instant> {
        let time = if self.ended.is_empty() { self.next_renewal } else { now };
        self.writing.begins((!self.held.is_empty()).then_some(time))
    }

    /// Returns the time of the next upkeep, and its lane. During shutdown, only lanes in which a
    /// job with a key has ended get an upkeep.
    fn upkeep_time(&self) -> Option<(Instant, usize)> {
        let lanes = self.lanes.iter().enumerate();
        let lanes = lanes.filter(|(_, lane)| self.deadline.is_none() || !lane.freed.is_empty());
        let (time, at) = lanes.filter_map(|(at, lane)| Some((lane.upkeep_time()?, at))).min()?;
        Some((self.keeping_up.begins(self.clock.and(Some(time)))?, at))
    }

    /// Converts a time on the database's clock to a local instant. Returns `None` before the first
    /// poll.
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
        if let Some((_, at)) = self.upkeep_time().filter(|(time, _)| *time <= now) {
            self.begin_upkeep(at);
        }
    }

    fn begin_upkeep(&mut self, at: usize) {
        let worker = Arc::clone(&self.worker);
        let lane = &mut self.lanes[at];
        let mut upkeep = std::mem::take(&mut lane.upkeep);
        lane.freed.drain(..).for_each(|key| upkeep.lines.add(&worker.kinds()[at].name, &key));
        lane.upkeep_due = None;
        lane.collects_until = Some(Instant::now() + MIN_UPKEEP_INTERVAL);
        self.keeping_up.is_busy = true;
        self.statements.spawn(async move {
            let next = limited(worker.keep_up(at, &mut upkeep)).await;
            Event::KeptUp(at, upkeep, next)
        });
    }

    fn begin_read(&mut self, now: Instant) {
        let worker = Arc::clone(&self.worker);
        self.reading.is_busy = true;
        let due = self.claimable().filter(|(_, due)| *due <= now && now < self.next_poll);
        let Some((at, _)) = due.min_by_key(|(at, _)| self.lanes[*at].served) else {
            self.statements
                .spawn(async move { Event::Peeked(limited(worker.peek(worker.kinds())).await) });
            return;
        };
        let held = self.held.values().filter(|held| held.lane == at);
        let demand = ClaimRequest {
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
        let mut search = Box::new(std::mem::take(&mut lane.search));
        self.statements.spawn(async move {
            let claim = async {
                if !is_current {
                    search.outlook = worker.outlook(at).await?;
                }
                worker.own().claim(&worker.kinds()[at].name, &mut search, &demand).await
            };
            let jobs = limited(claim).await;
            Event::Claimed(at, search, demand.limit, jobs)
        });
    }

    fn begin_write(&mut self, now: Instant) {
        let worker = Arc::clone(&self.worker);
        let renewal = (self.next_renewal <= now).then_some(now);
        if renewal.is_some() {
            self.ended.append(&mut self.postponed);
        }
        let keys: Vec<_> = self.ended.drain(..self.ended.len().min(BATCH)).collect();
        let ended = keys.iter().filter_map(|key| self.held.get(key));
        let mut changes: Vec<_> =
            ended.filter_map(|held| Some((held.lease.clone(), held.change.clone()?))).collect();
        if renewal.is_some() {
            // Also renew the leases of ended jobs whose results are postponed. Otherwise, a result
            // that can't be written would make its job run again.
            let kept = self.held.values().filter(|held| held.change.is_none() || !held.has_place);
            changes.splice(..0, kept.map(|held| (held.lease.clone(), Change::Renew)));
        }
        self.writing.is_busy = true;
        self.statements.spawn(async move {
            Event::Written(
                keys,
                renewal,
                limited(worker.own().write(&changes, worker.lease())).await,
            )
        });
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
                .map(|held| (held.lease.clone(), held.change.clone().unwrap_or(Change::Release)))
                .collect();
            self.worker.own().write(&changes, self.worker.lease()).await
        };
        if !matches!(timeout(FINAL_WRITE_TIMEOUT, last).await, Ok(Ok(left)) if left.is_empty()) {
            tracing::warn!("cannot release claimed jobs; they run again when their leases expire");
        }
        self.held.values().filter(|held| held.change.is_none()).count()
    }
}

async fn limited<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let silent =
        |_| Error::Connection(format!("the database gave no answer within {DATABASE_TIMEOUT:?}"));
    timeout(DATABASE_TIMEOUT, work).await.map_err(silent)?
}

/// Adds a duration, which is cut to a year so that the sum can't overflow.
fn later(time: Instant, by: Duration) -> Instant {
    time + by.min(Duration::from_hours(24 * 365))
}
