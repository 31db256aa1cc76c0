//! Runs jobs in a test, with a clock that the test moves.

use std::time::{Duration, SystemTime};

use doudou_db::{Db, Result};

use crate::store::{ClaimCursor, ClaimRequest, millis, since_1970};
use crate::worker::{Prepared, Upkeep, Worker};

/// The most attempts in one call. Jobs that keep storing due jobs would otherwise never end.
const MOST_RUNS: usize = 100_000;

/// An attempt that a [`TestWorker`] has run.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Run {
    /// The name of the job: that of its package, a dot, and that of its method.
    pub kind: String,
    /// The id of the job.
    pub id: String,
    /// The error of the attempt, if it failed.
    pub error: Option<String>,
}

/// A worker that runs jobs only when a test tells it to, one after another.
///
/// Delays and schedules follow its clock, which moves only with [`advance`](Self::advance). The time
/// limit of an attempt and `now()` in SQL keep real time. Its methods panic if the database fails.
///
/// To bypass the queue and its retries, call the method directly: `app.send_welcome(7).await`.
///
/// ```
/// # use std::time::Duration;
/// # use doudou_jobs as jobs;
/// # struct ChoresJobs;
/// # impl ChoresJobs { fn remind(id: u64) -> jobs::Job { jobs::Job::new("", &id) } }
/// # async fn f(db: doudou_db::Db, chores: jobs::Worker) -> doudou_db::Result<()> {
/// let worker = jobs::TestWorker::new(chores, &db).await;
/// ChoresJobs::remind(7).later(&db).delay(Duration::from_hours(1)).await?;
/// assert!(worker.run_due().await.is_empty());
///
/// let runs = worker.advance(Duration::from_hours(1)).await;
/// assert_eq!(runs[0].error, None);
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct TestWorker(Prepared);

/// The scheduling state of one kind of job.
#[derive(Default)]
struct Lane {
    cursor: ClaimCursor,
    upkeep: Upkeep,
}

fn or_panic<T>(result: Result<T>) -> T {
    result.unwrap_or_else(|error| panic!("cannot run the jobs of the test: {error}"))
}

impl TestWorker {
    /// Creates a worker, and stops the clock at the current time.
    pub async fn new(worker: impl Into<Worker>, db: &Db) -> Self {
        or_panic(Self::start(worker.into(), db, None).await)
    }

    /// Creates a worker, and stops the clock at `time`. Call it before the test stores jobs.
    pub async fn starting_at(
        worker: impl Into<Worker>,
        db: &Db,
        time: impl Into<SystemTime>,
    ) -> Self {
        or_panic(Self::start(worker.into(), db, Some(since_1970(time.into()))).await)
    }

    async fn start(worker: Worker, db: &Db, time: Option<i64>) -> Result<Self> {
        #[cfg_attr(not(feature = "topics"), allow(unused_mut))]
        let mut worker = worker.prepare(db).await?;
        worker.store.freeze(time.unwrap_or(worker.store.time().await?));
        #[cfg(feature = "topics")]
        worker.subscribe(true).await?;
        worker.register().await?;
        Ok(Self(worker))
    }

    /// Runs the jobs that are due, including those that they store, and those of the events that the
    /// worker's subscriptions have yet to get. Returns the attempts in order.
    pub async fn run_due(&self) -> Vec<Run> {
        self.advance(Duration::ZERO).await
    }

    /// Moves the clock, and on the way runs each job, retry and tick at its time. Returns the
    /// attempts in order.
    pub async fn advance(&self, time: Duration) -> Vec<Run> {
        or_panic(self.run_for(millis(time)).await)
    }

    async fn run_for(&self, time: i64) -> Result<Vec<Run>> {
        let store = &self.0.store;
        let mut now = store.time().await?;
        let end = now + time;
        let mut runs = Vec::new();
        loop {
            let next = self.run_at(now, &mut runs).await?;
            if now >= end {
                return Ok(runs);
            }
            now = next.unwrap_or(end).min(end);
            store.freeze(now);
        }
    }

    /// Does all that is due at the clock's time `now`. Returns the time at which more is due.
    async fn run_at(&self, now: i64, runs: &mut Vec<Run>) -> Result<Option<i64>> {
        let Self(worker) = self;
        let kinds = worker.kinds();
        let mut lanes: Vec<Lane> = kinds.iter().map(|_| Lane::default()).collect();
        let request =
            ClaimRequest { limit: 1, lease: worker.lease(), takes_suspect: true, held: Vec::new() };
        'next: loop {
            assert!(runs.len() < MOST_RUNS, "the jobs don't end; the last was {:?}", runs.last());

            let mut due_times = Vec::new();
            for (at, lane) in lanes.iter_mut().enumerate() {
                due_times.extend(worker.keep_up(at, &mut lane.upkeep).await?);
            }
            let has_more_upkeep = due_times.contains(&now);
            if has_more_upkeep {
                continue;
            }

            // Claim one job at a time, from the kind whose job has been due the longest.
            let mut outlooks: Vec<_> = worker.peek(kinds).await?.into_iter().enumerate().collect();
            outlooks.sort_by_key(|(_, outlook)| outlook.claim());
            for (at, outlook) in outlooks {
                let kind = &kinds[at].name;
                let Lane { cursor, upkeep } = &mut lanes[at];
                cursor.rewind(outlook);
                let claim = worker.store.claim(kind, cursor, &request).await?;
                for mut job in claim.jobs {
                    // No lease is renewed here.
                    job.lease.safe_until = None;
                    if let Some(key) = &job.context.key {
                        upkeep.lines.add(kind, key);
                    }
                    let lease = job.lease.clone();
                    let ended = worker.attempt(at, job).await;
                    runs.push(Run {
                        kind: kind.clone(),
                        id: lease.id.to_string(),
                        error: ended.error,
                    });
                    let change = ended.change.map(|change| (lease, change));
                    worker.store.write(change.as_slice(), worker.lease()).await?;
                }
                if claim.has_more {
                    continue 'next;
                }
                due_times.extend(outlook.claim().filter(|time| *time > now));
            }

            #[cfg(feature = "topics")]
            if worker.catch_up().await? {
                continue;
            }
            return Ok(due_times.into_iter().min());
        }
    }
}
