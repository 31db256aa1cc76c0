//! Batches concurrent reads of a busy connection pool into shared round trips.
//!
//! [`batchable`](super::batchable) decides which reads take part.
//!
//! Reads with the same SQL text wait in one queue, a *lane*. A background task, a *trip*, gets a
//! connection and runs a batch of them in one round trip, each with its own arguments and rows. The
//! reads of a batch need the same locks, so a locked table never delays the reads of another table.
//!
//! If the round trip fails or is slow, each read is repeated on a connection of its own, and gets
//! its own error. Writes are never batched: they can't be repeated safely, and would have to wait
//! behind a slow one.
//!
//! Batching starts when all connections are in use. It then frees connections, but using those
//! again at once would make the batches small and inefficient. So batching continues for as long as
//! reads arrive together and complete quickly.
//!
//! A lane never holds a backlog. A trip asks the pool on behalf of one of its reads. If it gets no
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

/// The time after which a read in a slow batch also asks for a connection of its own, to run alone.
/// A trip waits as long for its connection.
const PATIENCE: Duration = Duration::from_millis(50);
/// The time for which a lane stays closed after a trip got no connection.
const PAUSE: Duration = Duration::from_millis(500);
/// The time after which the round trip of a batch is cancelled.
const MAX_TIME: Duration = Duration::from_secs(1);
/// While the pool has a free connection, reads are batched only if their lane's last round trip
/// took less than this.
const QUICK: Duration = Duration::from_millis(5);
/// The maximum number of times that a batch's task yields to the scheduler, so that more reads can
/// join.
const YIELDS: usize = 3;
/// The value to which a quick batch refills [`Lanes::credit`].
const CREDIT: usize = 64;
/// All lanes are dropped when there are more than `MAX_LANES`. A read whose SQL is longer than
/// `MAX_TEXT` bytes isn't batched.
const MAX_LANES: usize = 256;
const MAX_TEXT: usize = 8 << 10;

#[derive(Default)]
pub(super) struct Lanes {
    by_text: Mutex<HashMap<SqlStr, Arc<Lane>>>,
    /// The number of further reads that may be batched although the pool has a free connection.
    /// Each quick batch refills it.
    credit: Arc<AtomicUsize>,
}

struct Lane {
    pool: Arc<Pool>,
    max_reads: usize,
    credit: Arc<AtomicUsize>,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    /// The waiting reads, sorted by their ascending `number`.
    reads: VecDeque<Read>,
    last_number: u64,
    /// The maximum batch size minus one. It grows while round trips are fast. At 0, no read joins.
    seats: usize,
    /// The number of batch tasks that have been spawned but have not yet taken their reads from the
    /// queue.
    coming: usize,
    /// Whether the latest round trip took less than [`QUICK`].
    is_quick: bool,
    closed_at: Option<Instant>,
}

struct Read {
    number: u64,
    flow: Flow,
    statement: BatchedRead,
    answer: oneshot::Sender<Answer>,
}

/// The message from a batch's task to a waiting read. If the channel closes without one, the read
/// runs alone. Each `Instant` is the start of the round trip.
enum Answer {
    Rows(Fetched, Instant),
    /// No other read was waiting. The caller gets the pool slot and runs the read itself, so that
    /// it can also cancel it.
    Alone(Place),
    /// The batch is slow. Its rows may still arrive on this new channel, while the caller tries to
    /// get a connection of its own.
    Late(oneshot::Receiver<Self>, Instant),
}

/// The caller's handle to a read that is queued for batching. Dropping it removes the read from the
/// queue.
pub(super) struct Waiting {
    lane: Arc<Lane>,
    number: u64,
    flow: Flow,
    answer: oneshot::Receiver<Answer>,
    builder: Builder,
    table: &'static str,
    text: SqlStr,
}

/// The outcome of waiting in a lane: the rows from a batch, or a connection on which to run the
/// read alone.
enum Turn<'a> {
    Answered(Fetched, Instant),
    Alone(Box<Session<'a>>),
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Lane {
    fn has_free_seat(&self) -> bool {
        let queue = lock(&self.queue);
        queue.reads.len() <= queue.seats
    }

    /// Spawns as many more batch tasks as are needed to take all waiting reads.
    fn dispatch(self: &Arc<Self>, mut queue: MutexGuard<'_, Queue>) {
        let Some(&Read { flow, .. }) = queue.reads.back() else { return };
        let missing = queue.reads.len().div_ceil(queue.seats + 1).saturating_sub(queue.coming);
        queue.coming += missing;
        drop(queue);
        for _ in 0..missing {
            tokio::spawn(Trip { lane: Arc::clone(self), has_boarded: false }.run(flow));
        }
    }

    /// Adjusts the batch size after a round trip of `reads` reads that took `time`.
    ///
    /// The next batch may be twice as large if it would still finish within `PATIENCE`. After a
    /// slower round trip, the size shrinks.
    fn note(&self, reads: usize, time: Duration) {
        let mut queue = lock(&self.queue);
        queue.seats = if time < PATIENCE / 2 {
            queue.seats.max((reads * 2).min(self.max_reads) - 1)
        } else if time < PATIENCE {
            (reads - 1) / 2
        } else {
            0
        };
        queue.is_quick = time < QUICK;
        if queue.is_quick && reads > 1 {
            self.credit.store(CREDIT, Ordering::Relaxed);
        }
    }

    async fn run_together(&self, place: Place, reads: Vec<Read>) {
        let start = Instant::now();
        let (statements, mut answers): (Vec<_>, Vec<_>) =
            reads.into_iter().map(|read| (read.statement, read.answer)).unzip();
        let mut work =
            pin!(async { self.pool.occupy(place, start).await?.run_together(statements).await });
        let mut result = timeout(PATIENCE, &mut work).await;
        if result.is_err() {
            self.note(answers.len(), PATIENCE);
            for answer in &mut answers {
                let (sender, receiver) = oneshot::channel();
                let _ = mem::replace(answer, sender).send(Answer::Late(receiver, start));
            }
        }
        while result.is_err() && start.elapsed() < MAX_TIME {
            result = timeout(PATIENCE, &mut work).await;
            // A caller has stopped waiting, for example to repeat its read alone. If the pool is
            // full, cancel the batch, so that one slow read doesn't occupy two connections.
            if self.pool.is_full() && answers.iter().any(oneshot::Sender::is_closed) {
                break;
            }
        }
        let results = result.ok().and_then(Result::ok).unwrap_or_default();
        self.note(answers.len(), if results.is_empty() { MAX_TIME } else { start.elapsed() });
        for (answer, rows) in answers.into_iter().zip(results) {
            if let Some(rows) = rows {
                let _ = answer.send(Answer::Rows(rows, start));
            }
        }
    }
}

/// One batch of a lane. It runs as a task of its own, so that cancelling one caller doesn't cancel
/// the reads of the others.
struct Trip {
    lane: Arc<Lane>,
    has_boarded: bool,
}

impl Trip {
    async fn run(mut self, flow: Flow) {
        // Yield, so that requests that have already arrived can add their reads to the batch. Even
        // the shortest timer would wait too long.
        for _ in 0..YIELDS {
            if self.lane.has_free_seat() {
                tokio::task::yield_now().await;
            }
        }
        let Ok(Ok(place)) = timeout(PATIENCE, self.lane.pool.wait_for_place(flow)).await else {
            return;
        };
        let mut reads = self.board();
        if reads.len() > 1 {
            Box::pin(self.lane.run_together(place, reads)).await;
        } else if let Some(read) = reads.pop() {
            let _ = read.answer.send(Answer::Alone(place));
        }
    }

    fn board(&mut self) -> Vec<Read> {
        self.has_boarded = true;
        let mut queue = lock(&self.lane.queue);
        queue.coming -= 1;
        let count = queue.reads.len().min(queue.seats + 1);
        let reads = queue.reads.drain(..count).collect();
        self.lane.dispatch(queue);
        reads
    }
}

/// Handles a task that ends before it has taken its batch, because it got no connection or the
/// runtime shut down.
///
/// It closes the lane, and the callers of the waiting reads run them alone.
impl Drop for Trip {
    fn drop(&mut self) {
        if !self.has_boarded {
            let mut queue = lock(&self.lane.queue);
            queue.coming -= 1;
            queue.reads.clear();
            queue.closed_at = Some(Instant::now());
        }
    }
}

impl Waiting {
    async fn turn<'a>(
        &mut self,
        db: &'a Db,
        operation: Operation,
        start: Instant,
    ) -> Result<Turn<'a>> {
        // Boxed, because most reads never need it.
        let alone = |place| Box::pin(db.session_alone(place, operation, start));
        let session = match harmless(&mut self.answer).await {
            Ok(Answer::Rows(rows, sent)) => return Ok(Turn::Answered(rows, sent)),
            Ok(Answer::Alone(place)) => alone(Some(place)).await,
            Ok(Answer::Late(later, sent)) => {
                recording::begin_statement(self.builder.can.name, self.text.as_str(), sent);
                tokio::select! {
                    biased;
                    Ok(Answer::Rows(rows, _)) = later => return Ok(Turn::Answered(rows, sent)),
                    session = alone(None) => session,
                }
            }
            Err(_) => alone(None).await,
        };
        Ok(Turn::Alone(Box::new(session?)))
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if !self.answer.is_terminated() {
            let reads = &mut lock(&self.lane.queue).reads;
            if let Ok(at) = reads.binary_search_by_key(&self.number, |read| read.number) {
                reads.remove(at);
            }
        }
    }
}

impl Lanes {
    pub(super) fn has_credit(&self) -> bool {
        self.credit.load(Ordering::Relaxed) > 0
    }

    fn spend_credit(&self) {
        let spend = |credit: usize| credit.checked_sub(1);
        let _ = self.credit.fetch_update(Ordering::Relaxed, Ordering::Relaxed, spend);
    }

    fn get(&self, text: &SqlStr, pool: &Arc<Pool>, max_reads: usize) -> Arc<Lane> {
        let mut lanes = lock(&self.by_text);
        if lanes.len() > MAX_LANES {
            lanes.clear();
        }
        Arc::clone(lanes.entry(text.clone()).or_insert_with(|| {
            let credit = Arc::clone(&self.credit);
            Arc::new(Lane { pool: Arc::clone(pool), max_reads, credit, queue: Mutex::default() })
        }))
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
        if text.as_str().len() > MAX_TEXT {
            return None;
        }
        let lane = shared.lanes.get(&text, &shared.pool, batching.max_reads);
        let table = statement.shape.map_or("", Shape::name);
        let (sender, answer) = oneshot::channel();
        let mut queue = lock(&lane.queue);
        queue.closed_at.take_if(|time| time.elapsed() >= PAUSE);
        if queue.closed_at.is_some() || !queue.is_quick && !shared.pool.is_exhausted() {
            return None;
        }
        queue.last_number += 1;
        let number = queue.last_number;
        // Otherwise the sender is dropped, and the read runs alone to show whether it is quick.
        if queue.seats > 0 {
            queue.reads.push_back(Read { number, flow, statement, answer: sender });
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

    pub(super) async fn read_in_lane(
        &self,
        operation: Operation,
        reading: Reading<'_>,
        mut waiting: Waiting,
    ) -> Result<Fetched> {
        let shared = &*self.0.shared;
        let start = Instant::now();
        recording::begin_wait(start);
        let turn = waiting.turn(self, operation, start).await?;
        waiting.flow.note_served(Resource::Pool);
        let mut session = match turn {
            Turn::Answered(rows, sent) => {
                record_wait_until(start, sent, true);
                let labels = [waiting.table, operation.label()];
                shared.record(&waiting.builder, labels, waiting.text.as_str(), sent, true);
                return Ok(rows);
            }
            Turn::Alone(session) => session,
        };
        let sent = Instant::now();
        let rows = Box::pin(reading.run(&mut session)).await?.rows;
        waiting.lane.note(1, sent.elapsed());
        Ok(rows)
    }
}
