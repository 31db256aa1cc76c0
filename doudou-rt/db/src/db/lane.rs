//! The reads with one SQL text that wait for a batch of [`sharing`](super::sharing).

use std::collections::VecDeque;
use std::mem;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use doudou_context::overload::Flow;
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::driver::{BatchedRead, Place, Pool};
use crate::metrics::METRICS;
use crate::value::Fetched;

/// The time after which a batch is slow. Each of its reads then also asks for a connection of its
/// own, to run alone.
const SLOW_BATCH_TIME: Duration = Duration::from_millis(50);
/// The time after which the round trip of a batch is cancelled.
const BATCH_TIMEOUT: Duration = Duration::from_secs(1);
/// While the pool has a free connection, reads are batched only if their lane's last round trip
/// took less than this.
const QUICK_BATCH_TIME: Duration = Duration::from_millis(5);
/// The maximum number of times that a [`Gatherer`] yields to the scheduler, so that more reads can
/// join.
const MAX_YIELDS: usize = 3;
/// The value to which a quick batch refills [`Lane::credit`].
const FULL_CREDIT: usize = 64;

/// The queue of the reads with one SQL text.
pub(super) struct Lane {
    pool: Arc<Pool>,
    /// The database's limit for [`Queue::batch_size`].
    max_reads: usize,
    /// The number of further reads that may be batched although the pool has a free connection.
    /// Each quick batch refills it. All lanes of a pool share it.
    credit: Arc<AtomicUsize>,
    queue: Mutex<Queue>,
}

struct Queue {
    /// The waiting reads, sorted by their ascending `number`.
    reads: VecDeque<QueuedRead>,
    last_number: u64,
    /// The reads up to this number also stand in the pool's queue. The others wait for a [`Gatherer`].
    last_standing: u64,
    /// The maximum size of the next batch. It grows while round trips are fast.
    batch_size: usize,
    /// The number of [`Gatherer`]s.
    gatherers: usize,
    /// Whether the latest round trip took less than [`QUICK_BATCH_TIME`].
    is_quick: bool,
}

struct QueuedRead {
    number: u64,
    flow: Flow,
    statement: BatchedRead,
    answer: oneshot::Sender<Answer>,
}

/// The message to a waiting read. If the channel closes without one, the read runs alone.
pub(super) enum Answer {
    /// The batch has run the read. `sent` is the start of the round trip.
    Rows { rows: Fetched, sent: Instant },
    /// No other read was waiting. The caller gets the pool slot and runs the read itself, so that
    /// it can also cancel it.
    Alone(Place),
    /// The read goes on waiting, on a new channel.
    Next(Stage, oneshot::Receiver<Self>),
}

/// The duty of a caller while it waits for its answer.
#[derive(Clone, Copy)]
pub(super) enum Stage {
    /// It has none: a task gathers or runs the batch.
    Idle,
    /// It stands in the pool's queue, and calls [`Lane::lead`] if it gets a place.
    Standing,
    /// The batch that began at this time is slow, so it tries to get a connection of its own.
    Late(Instant),
}

/// A read's entry in its lane.
pub(super) struct Entry {
    pub(super) number: u64,
    pub(super) stage: Stage,
    pub(super) answer: oneshot::Receiver<Answer>,
}

/// Tells a read its next stage. That uses up its channel, which is replaced.
fn announce(answer: &mut oneshot::Sender<Answer>, stage: Stage) {
    let (sender, receiver) = oneshot::channel();
    let _ = mem::replace(answer, sender).send(Answer::Next(stage, receiver));
}

impl Queue {
    fn position(&self, number: u64) -> Option<usize> {
        self.reads.binary_search_by_key(&number, |read| read.number).ok()
    }

    /// Returns the number of reads that stand in the pool's queue.
    fn standing(&self) -> usize {
        self.reads.partition_point(|read| read.number <= self.last_standing)
    }

    /// Sends all reads to the pool's queue.
    fn make_all_stand(&mut self) {
        let standing = self.standing();
        for read in self.reads.range_mut(standing..) {
            announce(&mut read.answer, Stage::Standing);
        }
        self.last_standing = self.last_number;
    }

    /// Takes a batch: `first`, and the oldest other reads. They leave the pool's queue.
    fn take_batch(&mut self, first: Option<QueuedRead>) -> Vec<QueuedRead> {
        let count = self.reads.len().min(self.batch_size - usize::from(first.is_some()));
        let standing = self.standing().min(count);
        for read in self.reads.range_mut(..standing) {
            announce(&mut read.answer, Stage::Idle);
        }
        first.into_iter().chain(self.reads.drain(..count)).collect()
    }
}

impl Lane {
    pub(super) fn new(pool: Arc<Pool>, max_reads: usize, credit: Arc<AtomicUsize>) -> Arc<Self> {
        let queue = Queue {
            reads: VecDeque::new(),
            last_number: 0,
            last_standing: 0,
            batch_size: 1,
            gatherers: 0,
            is_quick: false,
        };
        Arc::new(Self { pool, max_reads, credit, queue: Mutex::new(queue) })
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a read. Returns `None` if it should use a free connection instead.
    pub(super) fn enter(self: &Arc<Self>, statement: BatchedRead, flow: Flow) -> Option<Entry> {
        let must_wait = self.pool.is_exhausted();
        let mut queue = self.queue();
        if !must_wait && !queue.is_quick {
            return None;
        }

        let number = queue.last_number + 1;
        if must_wait {
            queue.make_all_stand();
            queue.last_standing = number;
        }
        queue.last_number = number;
        let (sender, answer) = oneshot::channel();
        queue.reads.push_back(QueuedRead { number, flow, statement, answer: sender });
        self.spawn_gatherers(queue);
        Some(Entry { number, stage: if must_wait { Stage::Standing } else { Stage::Idle }, answer })
    }

    /// Removes a read, unless a batch has taken it.
    pub(super) fn leave(&self, number: u64) {
        let mut queue = self.queue();
        if let Some(at) = queue.position(number) {
            queue.reads.remove(at);
        }
    }

    /// Starts a batch on the place that a standing read has got, unless another batch has taken that read.
    pub(super) fn lead(self: &Arc<Self>, number: u64, place: Place) {
        let mut queue = self.queue();
        let Some(at) = queue.position(number) else { return };
        let own = queue.reads.remove(at);
        let reads = queue.take_batch(own);
        drop(queue);

        if let Some((place, reads)) = unless_alone(place, reads) {
            // In a task, so that cancelling one caller doesn't cancel the reads of the others.
            let lane = Arc::clone(self);
            tokio::spawn(async move { lane.run_together(place, reads).await });
        }
    }

    /// Whether fewer reads are waiting than the next batch can take.
    fn has_room(&self) -> bool {
        let queue = self.queue();
        queue.reads.len() < queue.batch_size
    }

    /// Spawns as many more tasks as are needed to take the reads that don't stand in the pool's queue.
    fn spawn_gatherers(self: &Arc<Self>, mut queue: MutexGuard<'_, Queue>) {
        let Some(&QueuedRead { flow, .. }) = queue.reads.back() else { return };
        let needed = (queue.reads.len() - queue.standing()).div_ceil(queue.batch_size);
        let missing = needed.saturating_sub(queue.gatherers);
        queue.gatherers += missing;
        drop(queue);

        for _ in 0..missing {
            tokio::spawn(Gatherer { lane: Arc::clone(self), has_taken_batch: false }.run(flow));
        }
    }

    /// Adjusts the batch size after a round trip of `reads` reads that took `time`.
    ///
    /// The next batch may be twice as large if it would still finish within [`SLOW_BATCH_TIME`].
    /// After a slower round trip, the size shrinks.
    pub(super) fn record_round_trip(&self, reads: usize, time: Duration) {
        let mut queue = self.queue();
        queue.batch_size = if time < SLOW_BATCH_TIME / 2 {
            let doubled = (reads * 2).min(self.max_reads);
            queue.batch_size.max(doubled)
        } else if time < SLOW_BATCH_TIME {
            reads.div_ceil(2)
        } else {
            1
        };

        queue.is_quick = time < QUICK_BATCH_TIME;
        if queue.is_quick && reads > 1 {
            self.credit.store(FULL_CREDIT, Ordering::Relaxed);
        }
    }

    /// Runs a batch in one round trip, and sends each read its rows. A read that gets none runs
    /// alone, because its channel closes.
    async fn run_together(&self, place: Place, reads: Vec<QueuedRead>) {
        let start = Instant::now();
        let (statements, mut answers): (Vec<_>, Vec<_>) =
            reads.into_iter().map(|read| (read.statement, read.answer)).unzip();
        let mut work =
            pin!(async { self.pool.occupy(place, start).await?.run_together(statements).await });

        // This is `None` as long as the round trip hasn't ended.
        let mut result = timeout(SLOW_BATCH_TIME, &mut work).await.ok();
        if result.is_none() {
            self.record_round_trip(answers.len(), SLOW_BATCH_TIME);
            for answer in &mut answers {
                announce(answer, Stage::Late(start));
            }
        }
        while result.is_none() && start.elapsed() < BATCH_TIMEOUT {
            result = timeout(SLOW_BATCH_TIME, &mut work).await.ok();
            // A caller has stopped waiting, for example to repeat its read alone. If the pool is
            // full, cancel the batch, so that one slow read doesn't occupy two connections.
            if self.pool.is_full() && answers.iter().any(oneshot::Sender::is_closed) {
                break;
            }
        }

        let rows_of_each = result.and_then(Result::ok).unwrap_or_default();
        // A batch without results counts as slow, so that the next reads run alone.
        let time = if rows_of_each.is_empty() { BATCH_TIMEOUT } else { start.elapsed() };
        self.record_round_trip(answers.len(), time);
        let served = rows_of_each.iter().flatten().count();
        if served > 0 {
            METRICS.batches.observe(served as f64);
        }
        for (answer, rows) in answers.into_iter().zip(rows_of_each) {
            if let Some(rows) = rows {
                let _ = answer.send(Answer::Rows { rows, sent: start });
            }
        }
    }
}

/// Gives the place to the only read of a batch. Returns a larger batch.
fn unless_alone(place: Place, mut reads: Vec<QueuedRead>) -> Option<(Place, Vec<QueuedRead>)> {
    if reads.len() > 1 {
        return Some((place, reads));
    }
    let _ = reads.pop()?.answer.send(Answer::Alone(place));
    None
}

/// A task that collects the reads that arrive together, and runs them on a free connection.
struct Gatherer {
    lane: Arc<Lane>,
    has_taken_batch: bool,
}

impl Gatherer {
    async fn run(mut self, flow: Flow) {
        // Yield, so that requests that have already arrived can add their reads to the batch. Even
        // the shortest timer would wait too long.
        for _ in 0..MAX_YIELDS {
            if self.lane.has_room() {
                tokio::task::yield_now().await;
            }
        }

        let Some(place) = self.lane.pool.try_place(flow) else { return };
        if let Some((place, reads)) = unless_alone(place, self.take_batch()) {
            Box::pin(self.lane.run_together(place, reads)).await;
        }
    }

    /// Takes the oldest reads from the queue, and makes sure that the rest have a task.
    fn take_batch(&mut self) -> Vec<QueuedRead> {
        self.has_taken_batch = true;
        let mut queue = self.lane.queue();
        queue.gatherers -= 1;

        let reads = queue.take_batch(None);
        self.lane.spawn_gatherers(queue);
        reads
    }
}

/// If the task finds no free connection, or its runtime shuts down, the reads wait for the pool themselves.
impl Drop for Gatherer {
    fn drop(&mut self) {
        if !self.has_taken_batch {
            let mut queue = self.lane.queue();
            queue.gatherers -= 1;
            queue.make_all_stand();
        }
    }
}
