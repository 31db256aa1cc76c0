//! Lets reads that wait for a connection share a round trip.
//!
//! The reads with one text form a lane. The first of them that gets a connection takes the others
//! along, each with its own arguments and rows. They need the same locks, so a locked table stops no
//! read of another one. A read can be repeated, so each runs alone if the round trip fails or is
//! slow, and gets its own error. A write can't, and would have to wait behind a slow one.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use sqlx::SqlStr;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::handle::{Db, record_wait, record_wait_until};
use super::lease::Lease;
use super::read::Build;
use crate::driver::Connection;
use crate::error::Result;
use crate::sql::{Builder, Effect, Statement};
use crate::value::Fetched;

/// The time after which a read that was taken along asks for a connection of its own.
const PATIENCE: Duration = Duration::from_millis(50);
/// The time after which a shared round trip is stopped.
const MAX_TIME: Duration = Duration::from_secs(1);
const MAX_READS: usize = 64;
/// The number of lanes from which all are forgotten, and the longest text of one in bytes.
const MAX_LANES: usize = 256;
const MAX_TEXT: usize = 8 << 10;

/// The rows of a read, and the start of their round trip.
type Answer = (Fetched, Instant);

#[derive(Default)]
pub(super) struct Lanes(Mutex<HashMap<SqlStr, Arc<Mutex<Lane>>>>);

#[derive(Default)]
struct Lane {
    /// In the order of their numbers.
    reads: VecDeque<Read>,
    last_number: u64,
    /// The reads that one may take along. It starts at 0, and grows while round trips are fast.
    seats: usize,
}

struct Read {
    number: u64,
    statement: Statement,
    answer: oneshot::Sender<Answer>,
}

/// A read in its lane, which it leaves on drop.
pub(super) struct Waiting {
    lane: Arc<Mutex<Lane>>,
    number: u64,
    answer: oneshot::Receiver<Answer>,
    builder: Builder,
    table: &'static str,
    text: SqlStr,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Lane {
    fn remove(&mut self, number: u64) -> Option<Read> {
        let at = self.reads.binary_search_by_key(&number, |read| read.number).ok()?;
        self.reads.remove(at)
    }

    fn board(&mut self) -> Vec<Read> {
        self.reads.drain(..self.seats.min(self.reads.len())).collect()
    }

    /// Notes the time of a round trip. The next may be twice as large if that would still be in time.
    fn note(&mut self, reads: usize, time: Duration) {
        self.seats = if time < PATIENCE / 2 {
            self.seats.max((reads * 2).min(MAX_READS) - 1)
        } else if time < PATIENCE {
            (reads - 1) / 2
        } else {
            0
        };
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        lock(&self.lane).remove(self.number);
    }
}

/// Runs as a task, so that no caller can cancel the reads of the others.
async fn run_together(mut connection: Connection, reads: Vec<Read>, lane: Arc<Mutex<Lane>>) {
    let start = Instant::now();
    let (statements, answers): (Vec<_>, Vec<_>) =
        reads.into_iter().map(|read| (read.statement, read.answer)).unzip();
    let result = timeout(MAX_TIME, connection.run_together(statements)).await;
    let outcomes = result.ok().and_then(Result::ok).unwrap_or_default();
    lock(&lane).note(answers.len(), if outcomes.is_empty() { MAX_TIME } else { start.elapsed() });
    drop(connection);
    for (answer, outcome) in answers.into_iter().zip(outcomes) {
        let _ = answer.send((outcome.rows, start));
    }
}

impl Db {
    /// Puts a query into its lane, if it would wait for a connection and only reads.
    pub(super) fn join_lane(&self, build: Build<'_>) -> Result<Option<Waiting>> {
        let shared = &*self.0.shared;
        let view = self.0.view.as_ref();
        if !(shared.pool.is_contended() && shared.pool.source.shares_reads() && self.is_open_pool())
            || view.is_some_and(|view| !view.settings.is_empty())
        {
            return Ok(None);
        }
        let mut builder = shared.pool.source.builder();
        builder.assume(view, &shared.tenant_tables);
        let statement = build(&builder)?;
        let text = statement.text.clone();
        builder.can.check_size(text.as_str(), &statement.values)?;
        // A handwritten subquery may need the role of tenants.
        if statement.effect != Effect::None
            || builder.has_handwritten_query.load(Ordering::Relaxed)
            || text.as_str().len() > MAX_TEXT
        {
            return Ok(None);
        }
        let lane = {
            let mut lanes = lock(&shared.lanes.0);
            if lanes.len() > MAX_LANES {
                lanes.clear();
            }
            Arc::clone(lanes.entry(text.clone()).or_default())
        };
        let table = statement.shape.name();
        let (sender, answer) = oneshot::channel();
        let mut queue = lock(&lane);
        queue.last_number += 1;
        let number = queue.last_number;
        queue.reads.push_back(Read { number, statement, answer: sender });
        drop(queue);
        Ok(Some(Waiting { lane, number, answer, builder, table, text }))
    }

    pub(super) async fn read_in_lane(
        &self,
        operation: &'static str,
        build: Build<'_>,
        mut waiting: Waiting,
    ) -> Result<Fetched> {
        let shared = &*self.0.shared;
        let start = Instant::now();
        let turn = self.wait_in_lane(&mut waiting, start).await;
        let connection = match turn.inspect_err(|_| record_wait(start, false))? {
            Turn::Answered((rows, sent)) => {
                record_wait_until(start, sent, true);
                let labels = [waiting.table, operation];
                shared.record(&waiting.builder, labels, waiting.text.as_str(), sent, true);
                return Ok(rows);
            }
            Turn::Alone(connection) => connection,
        };
        let sent = Instant::now();
        record_wait_until(start, sent, true);
        let mut session = shared.session(Lease::Pooled(connection), operation, 0).await?;
        session.assume(self.0.view.as_ref());
        let rows = session.run(build(&session.builder)?, true).await?.rows;
        lock(&waiting.lane).note(1, sent.elapsed());
        Ok(rows)
    }

    async fn wait_in_lane(&self, waiting: &mut Waiting, start: Instant) -> Result<Turn> {
        let pool = &self.0.shared.pool;
        let Waiting { lane, number, answer, .. } = waiting;
        let mut is_sent = false;
        loop {
            let time_left = self.0.shared.options.wait.saturating_sub(start.elapsed());
            let place = tokio::select! {
                biased;
                Ok(answer) = &mut *answer, if !answer.is_terminated() => {
                    return Ok(Turn::Answered(answer));
                }
                place = pool.wait_for_place(time_left) => place?,
            };
            if is_sent || answer.is_terminated() {
                return pool.occupy(place, start).await.map(Turn::Alone);
            }
            let own = lock(lane).remove(*number);
            if let Some(own) = own {
                let connection = pool.occupy(place, start).await?;
                let mut reads = lock(lane).board();
                if reads.is_empty() {
                    return Ok(Turn::Alone(connection));
                }
                reads.push(own);
                tokio::spawn(run_together(connection, reads, Arc::clone(lane)));
            } else {
                drop(place);
            }
            is_sent = true;
            tokio::select! {
                biased;
                answer = &mut *answer => if let Ok(answer) = answer {
                    return Ok(Turn::Answered(answer));
                },
                () = sleep(PATIENCE) => lock(lane).seats = 0,
            }
        }
    }
}

/// The end of a read's wait.
enum Turn {
    Answered(Answer),
    Alone(Connection),
}
