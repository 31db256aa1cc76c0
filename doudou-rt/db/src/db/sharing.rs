//! Batches concurrent reads of a busy connection pool into shared round trips.
//!
//! [`batchable`](super::batchable) decides which reads take part.
//!
//! Reads with the same SQL text wait in one queue, a *lane*. A background task gets a connection
//! and runs a batch of them in one round trip, each with its own arguments and rows. The reads of a
//! batch need the same locks, so a locked table never delays the reads of another table.
//!
//! If the round trip fails or is slow, each read is repeated on a connection of its own, and gets
//! its own error. Writes are never batched: they can't be repeated safely, and would have to wait
//! behind a slow one.
//!
//! Batching starts when all connections are in use. It then frees connections, but using those
//! again at once would make the batches small and inefficient. So batching continues for as long as
//! reads arrive together and complete quickly.
//!
//! A lane never holds a backlog. A task asks the pool on behalf of one of its reads. If it gets no
//! connection soon, the lane closes, and its reads go to the pool's queue, which shares the
//! connections fairly and sheds load.

use std::collections::{HashMap, VecDeque};
use std::mem;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use doudou_context::overload::{Flow, Resource, harmless};
use doudou_context::recording;
use sqlx::SqlStr;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::checkout::Checkout;
use super::handle::{Db, record_wait, record_wait_until};
use super::operation::Operation;
use super::read::Reading;
use super::session::Session;
use crate::driver::{BatchedRead, Batching, Place, Pool};
use crate::error::Result;
use crate::sql::Builder;
use crate::table::Shape;
use crate::value::Fetched;

/// The time after which a batch is slow. Each of its reads then also asks for a connection of its
/// own, to run alone.
const SLOW_BATCH_TIME: Duration = Duration::from_millis(50);
/// The time for which the task of a batch waits for a connection.
const ACQUIRE_TIMEOUT: Duration = SLOW_BATCH_TIME;
/// The time for which a lane stays closed after one of its tasks got no connection.
const REOPEN_DELAY: Duration = Duration::from_millis(500);
/// The time after which the round trip of a batch is cancelled.
const BATCH_TIMEOUT: Duration = Duration::from_secs(1);
/// While the pool has a free connection, reads are batched only if their lane's last round trip
/// took less than this.
const QUICK_BATCH_TIME: Duration = Duration::from_millis(5);
/// The maximum number of times that a batch's task yields to the scheduler, so that more reads can
/// join.
const MAX_YIELDS: usize = 3;
/// The value to which a quick batch refills [`Lanes::credit`].
const FULL_CREDIT: usize = 64;
/// All lanes are dropped when there are more than this.
const MAX_LANES: usize = 256;
/// A read with longer SQL isn't batched.
const MAX_TEXT_BYTES: usize = 8 << 10;

/// The lanes of one pool.
#[derive(Default)]
pub(super) struct Lanes {
    by_text: Mutex<HashMap<SqlStr, Arc<Lane>>>,
    /// The number of further reads that may be batched although the pool has a free connection.
    /// Each quick batch refills it.
    credit: Arc<AtomicUsize>,
}

/// The queue of the reads with one SQL text.
struct Lane {
    pool: Arc<Pool>,
    /// The database's limit for [`Queue::batch_size`].
    max_reads: usize,
    /// See [`Lanes::credit`].
    credit: Arc<AtomicUsize>,
    queue: Mutex<Queue>,
}

struct Queue {
    /// The waiting reads, sorted by their ascending `number`.
    reads: VecDeque<QueuedRead>,
    last_number: u64,
    /// The maximum size of the next batch. It grows while round trips are fast. At 1, no read joins
    /// the queue.
    batch_size: usize,
    /// The number of batch tasks that have been spawned but have not yet taken their reads from the
    /// queue.
    pending_tasks: usize,
    /// Whether the latest round trip took less than [`QUICK_BATCH_TIME`].
    is_quick: bool,
    /// The time at which a task got no connection, while the lane is closed for that reason.
    closed_at: Option<Instant>,
}

impl Default for Queue {
    fn default() -> Self {
        Self {
            reads: VecDeque::new(),
            last_number: 0,
            batch_size: 1,
            pending_tasks: 0,
            is_quick: false,
            closed_at: None,
        }
    }
}

struct QueuedRead {
    /// Lets [`Waiting`] find the read in the queue.
    number: u64,
    flow: Flow,
    statement: BatchedRead,
    answer: oneshot::Sender<Answer>,
}

/// The message from a batch's task to a waiting read. If the channel closes without one, the read
/// runs alone. `sent` is the start of the round trip.
enum Answer {
    /// The batch has run the read.
    Rows { rows: Fetched, sent: Instant },
    /// No other read was waiting. The caller gets the pool slot and runs the read itself, so that
    /// it can also cancel it.
    Alone(Place),
    /// The batch is slow. Its rows may still arrive on this new channel, while the caller tries to
    /// get a connection of its own.
    Late { later: oneshot::Receiver<Self>, sent: Instant },
}

/// The caller's handle to a read that is queued for batching. Dropping it removes the read from the
/// queue.
pub(super) struct Waiting {
    lane: Arc<Lane>,
    number: u64,
    flow: Flow,
    answer: oneshot::Receiver<Answer>,
    // These three describe the read in the metrics and the log.
    builder: Builder,
    table: &'static str,
    text: SqlStr,
}

/// The outcome of waiting in a lane: the rows from a batch, or a connection on which to run the
/// read alone.
enum WaitOutcome<'a> {
    Answered { rows: Fetched, sent: Instant },
    Alone(Box<Session<'a>>),
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Lane {
    /// Whether fewer reads are waiting than the next batch can take.
    fn has_room(&self) -> bool {
        let queue = lock(&self.queue);
        queue.reads.len() < queue.batch_size
    }

    /// Spawns as many more batch tasks as are needed to take all waiting reads.
    fn dispatch(self: &Arc<Self>, mut queue: MutexGuard<'_, Queue>) {
        let Some(&QueuedRead { flow, .. }) = queue.reads.back() else { return };
        let needed = queue.reads.len().div_ceil(queue.batch_size);
        let missing = needed.saturating_sub(queue.pending_tasks);
        queue.pending_tasks += missing;
        drop(queue);

        for _ in 0..missing {
            tokio::spawn(BatchTask { lane: Arc::clone(self), has_taken_batch: false }.run(flow));
        }
    }

    /// Adjusts the batch size after a round trip of `reads` reads that took `time`.
    ///
    /// The next batch may be twice as large if it would still finish within [`SLOW_BATCH_TIME`].
    /// After a slower round trip, the size shrinks.
    fn record_round_trip(&self, reads: usize, time: Duration) {
        let mut queue = lock(&self.queue);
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
            announce_delay(&mut answers, start);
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
        for (answer, rows) in answers.into_iter().zip(rows_of_each) {
            if let Some(rows) = rows {
                let _ = answer.send(Answer::Rows { rows, sent: start });
            }
        }
    }
}

/// Tells the reads of a batch that it is slow. That uses up their channels, so each is replaced with
/// a new one for the rows.
fn announce_delay(answers: &mut [oneshot::Sender<Answer>], sent: Instant) {
    for answer in answers {
        let (new_sender, later) = oneshot::channel();
        let old_sender = mem::replace(answer, new_sender);
        let _ = old_sender.send(Answer::Late { later, sent });
    }
}

/// One batch of a lane. It runs as a task of its own, so that cancelling one caller doesn't cancel
/// the reads of the others.
struct BatchTask {
    lane: Arc<Lane>,
    has_taken_batch: bool,
}

impl BatchTask {
    /// Waits for a pool slot on behalf of `flow`, and then runs the reads that are waiting by then.
    async fn run(mut self, flow: Flow) {
        // Yield, so that requests that have already arrived can add their reads to the batch. Even
        // the shortest timer would wait too long.
        for _ in 0..MAX_YIELDS {
            if self.lane.has_room() {
                tokio::task::yield_now().await;
            }
        }

        let Ok(Ok(place)) = timeout(ACQUIRE_TIMEOUT, self.lane.pool.wait_for_place(flow)).await
        else {
            // Dropping the task closes the lane.
            return;
        };

        let mut reads = self.take_batch();
        if reads.len() > 1 {
            Box::pin(self.lane.run_together(place, reads)).await;
        } else if let Some(read) = reads.pop() {
            let _ = read.answer.send(Answer::Alone(place));
        }
    }

    /// Takes the oldest reads from the queue, and makes sure that the rest have a task.
    fn take_batch(&mut self) -> Vec<QueuedRead> {
        self.has_taken_batch = true;
        let mut queue = lock(&self.lane.queue);
        queue.pending_tasks -= 1;

        let count = queue.reads.len().min(queue.batch_size);
        let reads = queue.reads.drain(..count).collect();
        self.lane.dispatch(queue);
        reads
    }
}

/// Handles a task that ends before it has taken its batch, because it got no connection or the
/// runtime shut down.
///
/// It closes the lane, and the callers of the waiting reads run them alone.
impl Drop for BatchTask {
    fn drop(&mut self) {
        if !self.has_taken_batch {
            let mut queue = lock(&self.lane.queue);
            queue.pending_tasks -= 1;
            queue.reads.clear();
            queue.closed_at = Some(Instant::now());
        }
    }
}

impl Waiting {
    /// Waits for the rows from a batch, or else for a connection on which to run the read alone.
    /// `start` is the time since which the caller has been waiting.
    async fn wait<'a>(
        &mut self,
        db: &'a Db,
        operation: Operation,
        start: Instant,
    ) -> Result<WaitOutcome<'a>> {
        // Boxed, because most reads never need it.
        let own_session = |place| Box::pin(db.session_alone(place, operation, start));
        let session = match harmless(&mut self.answer).await {
            Ok(Answer::Rows { rows, sent }) => return Ok(WaitOutcome::Answered { rows, sent }),
            Ok(Answer::Alone(place)) => own_session(Some(place)).await,
            Ok(Answer::Late { later, sent }) => {
                recording::begin_statement(self.builder.can.name, self.text.as_str(), sent);
                tokio::select! {
                    biased;
                    Ok(Answer::Rows { rows, .. }) = later => {
                        return Ok(WaitOutcome::Answered { rows, sent });
                    }
                    session = own_session(None) => session,
                }
            }
            // The read was never queued, its lane has closed, or its batch has no rows for it.
            Err(_) => own_session(None).await,
        };
        Ok(WaitOutcome::Alone(Box::new(session?)))
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        // A read whose channel has delivered or closed has left the queue already.
        if !self.answer.is_terminated() {
            let reads = &mut lock(&self.lane.queue).reads;
            if let Ok(at) = reads.binary_search_by_key(&self.number, |read| read.number) {
                reads.remove(at);
            }
        }
    }
}

impl Lanes {
    /// Whether a read may be batched although the pool has a free connection.
    pub(super) fn has_credit(&self) -> bool {
        self.credit.load(Ordering::Relaxed) > 0
    }

    /// Counts one read against the credit, unless that is 0.
    fn spend_credit(&self) {
        let spend = |credit: usize| credit.checked_sub(1);
        let _ = self.credit.fetch_update(Ordering::Relaxed, Ordering::Relaxed, spend);
    }

    /// Returns the lane of an SQL text, and creates it if there is none.
    fn get_or_create(&self, text: &SqlStr, pool: &Arc<Pool>, max_reads: usize) -> Arc<Lane> {
        let mut lanes = lock(&self.by_text);
        if lanes.len() > MAX_LANES {
            lanes.clear();
        }

        let lane = lanes.entry(text.clone()).or_insert_with(|| {
            let credit = Arc::clone(&self.credit);
            Arc::new(Lane { pool: Arc::clone(pool), max_reads, credit, queue: Mutex::default() })
        });
        Arc::clone(lane)
    }
}

impl Db {
    /// Queues a read in the lane of its text. Returns `None` if the caller must run it alone.
    pub(super) fn enter_lane(
        &self,
        statement: BatchedRead,
        builder: Builder,
        batching: Batching,
        flow: Flow,
    ) -> Option<Waiting> {
        let shared = &*self.0.shared;
        shared.lanes.spend_credit();
        let text = statement.text.clone();
        if text.as_str().len() > MAX_TEXT_BYTES {
            return None;
        }

        let lane = shared.lanes.get_or_create(&text, &shared.pool, batching.max_reads);
        let table = statement.shape.map_or("", Shape::name);
        let (sender, answer) = oneshot::channel();
        let mut queue = lock(&lane.queue);
        if let Some(closed_at) = queue.closed_at {
            if closed_at.elapsed() < REOPEN_DELAY {
                return None;
            }
            queue.closed_at = None;
        }
        if !queue.is_quick && !shared.pool.is_exhausted() {
            return None;
        }

        queue.last_number += 1;
        let number = queue.last_number;
        // With a batch size of 1, the sender is dropped instead. The read then runs alone, which
        // shows whether it is quick.
        if queue.batch_size > 1 {
            queue.reads.push_back(QueuedRead { number, flow, statement, answer: sender });
        }
        lane.dispatch(queue);
        Some(Waiting { lane, number, flow, answer, builder, table, text })
    }

    /// Reserves a connection for a read that has left its lane, with or without a pool slot.
    async fn session_alone(
        &self,
        place: Option<Place>,
        operation: Operation,
        start: Instant,
    ) -> Result<Session<'_>> {
        let shared = &*self.0.shared;
        let connection = match place {
            Some(place) => shared.pool.occupy(place, start).await,
            None => shared.pool.acquire(start, false, self.tenant_id()).await,
        };
        record_wait(start, connection.is_ok());

        let mut session = shared.session(Checkout::Pooled(connection?), operation, 0).await?;
        session.assume(self.0.view.as_ref());
        Ok(session)
    }

    /// Returns the rows of a read that has entered a lane: those from a batch, or else those of
    /// `reading` on a connection of its own.
    pub(super) async fn read_in_lane(
        &self,
        operation: Operation,
        reading: Reading<'_>,
        mut waiting: Waiting,
    ) -> Result<Fetched> {
        let shared = &*self.0.shared;
        let start = Instant::now();
        recording::begin_wait(start);
        let outcome = waiting.wait(self, operation, start).await?;
        waiting.flow.note_served(Resource::Pool);

        let mut session = match outcome {
            WaitOutcome::Answered { rows, sent } => {
                record_wait_until(start, sent, true);
                let labels = [waiting.table, operation.label()];
                shared.record(&waiting.builder, labels, waiting.text.as_str(), sent, true);
                return Ok(rows);
            }
            WaitOutcome::Alone(session) => session,
        };

        let sent = Instant::now();
        let rows = Box::pin(reading.run(&mut session)).await?.rows;
        // A fast read lets a lane with a batch size of 1 begin to batch.
        waiting.lane.record_round_trip(1, sent.elapsed());
        Ok(rows)
    }
}
