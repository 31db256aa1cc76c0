//! Batches concurrent reads of a busy connection pool into shared round trips.
//!
//! [`batchable`](super::batchable) decides which reads take part.
//!
//! Reads with the same SQL text wait in one [`Lane`]. A batch of them runs in one round trip, each
//! with its own arguments and rows. The reads of a batch need the same locks, so a locked table never
//! delays the reads of another table.
//!
//! While the pool has no free connection, each read also stands in the pool's queue, which shares
//! the connections fairly and sheds load. The read that gets a connection takes others of its lane
//! along.
//!
//! Batching then frees connections, but using those again at once would make the batches small and
//! inefficient. So for as long as reads arrive together and complete quickly, a task gathers them
//! for one of the free connections.
//!
//! If the round trip fails or is slow, each read is repeated on a connection of its own, and gets
//! its own error. Writes can't be repeated like that; `insert_batch` has the
//! only ones that are batched.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use doudou_context::overload::{Flow, Resource, harmless};
use doudou_context::recording;
use sqlx::SqlStr;

use super::checkout::Checkout;
use super::handle::{Db, record_wait, record_wait_until};
use super::lane::{Answer, Entry, Lane, Stage};
use super::operation::Operation;
use super::read::Reading;
use crate::driver::{BatchedRead, Batching, Connection, Pool};
use crate::error::Result;
use crate::metrics::METRICS;
use crate::sql::Builder;
use crate::table::Shape;
use crate::value::Fetched;

/// All lanes are dropped when there are more than this.
const MAX_LANES: usize = 256;
/// A read with longer SQL isn't batched.
const MAX_TEXT_BYTES: usize = 8 << 10;

/// The lanes of one pool.
#[derive(Default)]
pub(super) struct Lanes {
    by_text: Mutex<HashMap<SqlStr, Arc<Lane>>>,
    /// See [`Lane::credit`].
    credit: Arc<AtomicUsize>,
}

/// The caller's handle to a read that is queued for batching. Dropping it removes the read from the
/// queue.
pub(super) struct Waiting {
    lane: Arc<Lane>,
    entry: Entry,
    flow: Flow,
    // These three describe the read in the metrics and the log.
    builder: Builder,
    table: &'static str,
    text: SqlStr,
}

/// The outcome of waiting in a lane: the rows from a batch, or a connection on which to run the
/// read alone.
enum WaitOutcome {
    Answered(Fetched),
    Alone(Connection),
}

impl Waiting {
    /// Waits for the rows from a batch, or else for a connection on which to run the read alone.
    async fn wait(&mut self, db: &Db, operation: Operation) -> Result<WaitOutcome> {
        let pool = &db.0.shared.pool;
        let start = Instant::now();
        recording::begin_wait(start);
        let connection = loop {
            // The futures are boxed because most reads never need them.
            let answer = match self.entry.stage {
                Stage::Idle => harmless(&mut self.entry.answer).await.ok(),
                Stage::Standing => match Box::pin(self.stand(pool)).await {
                    Ok(answer) => answer,
                    Err(error) => break Err(error),
                },
                Stage::Late(sent) => {
                    record_wait_until(start, sent, true);
                    return Box::pin(self.outrun_batch(db, operation, sent)).await;
                }
            };
            match answer {
                Some(Answer::Rows { rows, sent }) => {
                    record_wait_until(start, sent, true);
                    self.record_batch(db, operation, sent);
                    return Ok(WaitOutcome::Answered(rows));
                }
                Some(Answer::Next(stage, answer)) => {
                    (self.entry.stage, self.entry.answer) = (stage, answer);
                }
                Some(Answer::Alone(place)) => break Box::pin(pool.occupy(place, start)).await,
                // Its batch has no rows for it.
                None => break Box::pin(pool.acquire(start, false, db.tenant_id())).await,
            }
        };
        record_wait(start, connection.is_ok());
        connection.map(WaitOutcome::Alone)
    }

    /// Stands in the pool's queue until the read leads a batch, or another batch takes it along.
    /// Returns the lane's next answer.
    async fn stand(&mut self, pool: &Arc<Pool>) -> Result<Option<Answer>> {
        let is_served = AtomicBool::new(false);
        let taken_along = async {
            let answer = (&mut self.entry.answer).await;
            is_served.store(true, Ordering::Relaxed);
            answer.ok()
        };
        let place = tokio::select! {
            biased;
            answer = taken_along => return Ok(answer),
            place = pool.wait_for_place(self.flow, &is_served) => place?,
        };
        self.lane.lead(self.entry.number, place);
        Ok(harmless(&mut self.entry.answer).await.ok())
    }

    /// Waits for the rows of a slow batch, and meanwhile for a connection of its own.
    async fn outrun_batch(
        &mut self,
        db: &Db,
        operation: Operation,
        sent: Instant,
    ) -> Result<WaitOutcome> {
        recording::begin_statement(self.builder.can.name, self.text.as_str(), sent);
        let mut acquiring =
            std::pin::pin!(db.0.shared.pool.acquire(Instant::now(), false, db.tenant_id()));
        let outcome = tokio::select! {
            biased;
            answer = &mut self.entry.answer => match answer {
                Ok(Answer::Rows { rows, .. }) => Some(Ok(WaitOutcome::Answered(rows))),
                _ => None,
            },
            connection = &mut acquiring => Some(connection.map(WaitOutcome::Alone)),
        };
        // So far, the time is that of a statement, and no wait for the pool.
        self.record_batch(db, operation, sent);
        if let Some(outcome) = outcome {
            return outcome;
        }

        let start = Instant::now();
        recording::begin_wait(start);
        let connection = acquiring.await;
        record_wait(start, connection.is_ok());
        connection.map(WaitOutcome::Alone)
    }

    /// Records the batch as a statement of this read.
    fn record_batch(&self, db: &Db, operation: Operation, sent: Instant) {
        let labels = [self.table, operation.label()];
        db.0.shared.record(&self.builder, labels, self.text.as_str(), sent, true);
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        // A read whose channel has delivered or closed has left the queue already.
        if !self.entry.answer.is_terminated() {
            self.lane.leave(self.entry.number);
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
        let _ = self.credit.try_update(Ordering::Relaxed, Ordering::Relaxed, spend);
    }

    /// Returns the lane of an SQL text, and creates it if there is none.
    fn get_or_create(&self, text: &SqlStr, pool: &Arc<Pool>, max_reads: usize) -> Arc<Lane> {
        let mut lanes = self.by_text.lock().unwrap_or_else(PoisonError::into_inner);
        if lanes.len() > MAX_LANES {
            lanes.clear();
        }

        let new = || Lane::new(Arc::clone(pool), max_reads, Arc::clone(&self.credit));
        Arc::clone(lanes.entry(text.clone()).or_insert_with(new))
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
        let entry = lane.enter(statement, flow)?;
        Some(Waiting { lane, entry, flow, builder, table, text })
    }

    /// Returns the rows of a read that has entered a lane: those from a batch, or else those of
    /// `reading` on a connection of its own.
    pub(super) async fn read_in_lane(
        &self,
        operation: Operation,
        reading: Reading<'_>,
        mut waiting: Waiting,
    ) -> Result<Fetched> {
        let outcome = waiting.wait(self, operation).await?;
        waiting.flow.note_served(Resource::Pool);
        let connection = match outcome {
            WaitOutcome::Answered(rows) => return Ok(rows),
            WaitOutcome::Alone(connection) => connection,
        };
        // This tells a slow batch that the read no longer waits for it.
        waiting.entry.answer.close();

        // Boxed, because most reads of a lane never need it.
        Box::pin(async {
            let mut session =
                self.0.shared.session(Checkout::Pooled(connection), operation, 0).await?;
            session.assume(self.0.view.as_ref());
            let sent = Instant::now();
            let rows = reading.run(&mut session).await?.rows;
            // A fast read lets a lane with a batch size of 1 begin to batch.
            waiting.lane.record_round_trip(1, sent.elapsed());
            METRICS.batches.observe(1.0);
            Ok(rows)
        })
        .await
    }
}
