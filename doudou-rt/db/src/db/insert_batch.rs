//! Lets the inserts that wait for a connection share a statement and its commit.
//!
//! Each insert stands in the pool's queue, which shares the connections fairly and sheds load. The one
//! that gets a connection takes similar ones along. A task runs them, because a caller's future may be
//! dropped or left unpolled while the others depend on it.
//!
//! The statement fails instead of waiting for a lock. Otherwise it would hold the locks of its first
//! rows while a later one waits, and so cause deadlocks that single inserts don't. Once the server has
//! reported a failure, nothing is stored, and each caller inserts its row alone.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use doudou_context::overload::{Flow, Parcel, Permit, harmless};
use doudou_context::{Current, recording};
use futures_util::future::join_all;
use sqlx::SqlStr;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use super::any_row::{AnyRow, RowType};
use super::handle::{Db, Shared, record_wait, record_wait_until};
use super::insert::{change_size, is_alike, may_get_unreadable_value};
use super::operation::Operation;
use crate::driver::{Connection, Pool, Script};
use crate::error::{Error, Result};
use crate::metrics::METRICS;
use crate::sql::tree::{Change, Changes};
use crate::sql::{Builder, InsertMode, Use};
use crate::table::Shape;
use crate::value::{Bound, Fetched};

/// The most rows of a batch. Each size is a prepared statement.
const MAX_ROWS: usize = 16;
/// The number of times that a batch yields to the scheduler before it takes its rows.
const YIELDS: usize = 3;
/// A larger row would delay the others.
const MAX_ROW_BYTES: usize = 16 << 10;
/// The time after which the catalogue is asked again whether a table's inserts may be batched.
const VERDICT_LIFETIME: Duration = Duration::from_mins(1);
/// The time for which a table's inserts run alone after a failed batch.
const PAUSE: Duration = Duration::from_secs(1);

/// Whether the inserts into each table may be batched, and until when that holds. The key is the
/// address of its shape.
#[derive(Default)]
pub(super) struct Verdicts(Mutex<HashMap<usize, (bool, Instant)>>);

impl Verdicts {
    fn lock(&self) -> MutexGuard<'_, HashMap<usize, (bool, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, shape: &Shape) -> Option<bool> {
        let (is_batched, until) = *self.lock().get(&std::ptr::from_ref(shape).addr())?;
        (Instant::now() < until).then_some(is_batched)
    }

    fn set(&self, shape: &Shape, is_batched: bool, time: Duration) {
        self.lock().insert(std::ptr::from_ref(shape).addr(), (is_batched, Instant::now() + time));
    }
}

/// An insert in the pool's queue.
struct Queued {
    shape: &'static Shape,
    row: Changes,
    answer: oneshot::Sender<Answer>,
    shared: Arc<Shared>,
    runtime: Handle,
}

enum Answer {
    /// The row is not stored, and its caller must insert it.
    Alone,
    /// The row has this position in a statement.
    Sent(Arc<Sent>, usize),
    /// The batch has found no connection, for this reason.
    Unreachable(String),
}

/// The statement of a batch, which may have stored its rows.
struct Sent {
    text: SqlStr,
    start: Instant,
    /// `None` if it has timed out, or its answer was lost.
    rows: Option<Fetched>,
    has_timed_out: bool,
}

impl Parcel for Queued {
    fn start(self: Box<Self>, permit: Permit) {
        self.runtime.clone().spawn(run_batch(*self, permit));
    }
}

impl Db {
    /// Returns the completed row if its insert would have to wait for a connection, and may be batched.
    pub(super) fn row_for_batch(&self, shape: &'static Shape, row: &Changes) -> Option<Changes> {
        let shared = &*self.0.shared;
        let view = self.0.view.as_ref();
        let is_waiting = shared.options.batch_inserts
            && shared.pool.is_exhausted()
            && self.is_open_pool()
            && !Pool::serves_background();
        if !is_waiting {
            return None;
        }

        let mut builder = shared.pool.source.builder();
        builder.can.insert_batches?;
        // In a cluster, one row's conflict would fail the others.
        let needs_more = shared.pool.source.has_peers()
            || !shared.uses_returning
            || shared.accounts.has(shape)
            || view.is_some_and(|view| !view.settings.is_empty());
        if needs_more || shared.batched_tables.get(shape) == Some(false) {
            return None;
        }

        builder.assume(view, &shared.tenant_tables);
        let layout = builder.layout(shape);
        let mut row = row.clone();
        builder.complete(shape, &layout.columns, &mut row).ok()?;
        let changes = || row.0.iter().map(|(_, change)| change);
        let bytes: usize = changes().map(|change| change_size(change, MAX_ROW_BYTES)).sum();
        let is_plain = !row.0.is_empty()
            && row.get(auto_column(shape)?).is_none()
            && changes().all(|change| matches!(change, Change::To(_) | Change::Now))
            && bytes <= MAX_ROW_BYTES
            && !may_get_unreadable_value(&row, &layout);
        is_plain.then_some(row)
    }

    /// Inserts the result of [`Self::row_for_batch`]. Returns `None` if the caller must insert it.
    pub(super) async fn insert_in_batch(
        &self,
        row_type: RowType,
        row: Changes,
    ) -> Option<Result<AnyRow>> {
        let (shape, shared) = (row_type.shape, &self.0.shared);
        let (answer, receiver) = oneshot::channel();
        let runtime = Handle::current();
        let queued = Queued { shape, row, answer, shared: Arc::clone(shared), runtime };

        let start = Instant::now();
        recording::begin_wait(start);
        if !shared.pool.submit(Flow::current(self.tenant_id()), Box::new(queued)).await {
            record_wait(start, false);
            return Some(Err(Error::PoolTimeout));
        }
        let answer = harmless(receiver).await;

        let view = self.0.view.as_ref();
        if view.is_some() {
            shared.tenant_tables.note_use(shape);
        }
        if shared.replicas.get().is_some()
            && view.is_none_or(|view| matches!(view.usage, Use::Program))
        {
            Current::note_write();
        }

        let Ok(Answer::Sent(sent, position)) = answer else {
            record_wait(start, matches!(answer, Ok(Answer::Alone)));
            return match answer {
                Ok(Answer::Alone) => None,
                Ok(Answer::Unreachable(cause)) => Some(Err(Error::Connection(cause))),
                // The runtime has ended the task.
                _ => Some(Err(Error::Unconfirmed)),
            };
        };
        record_wait_until(start, sent.start, true);
        let builder = shared.pool.source.builder();
        let labels = [shape.name(), Operation::Insert.label()];
        shared.record(&builder, labels, sent.text.as_str(), sent.start, sent.rows.is_some());
        Some(match &sent.rows {
            Some(rows) => row_type.read(rows, position).map_err(Error::after_write),
            None if sent.has_timed_out => Err(Error::Timeout),
            None => Err(Error::Unconfirmed),
        })
    }
}

fn auto_column(shape: &Shape) -> Option<usize> {
    shape.columns().iter().position(|column| column.auto.is_some())
}

/// Runs the insert that has got a permit, with the similar ones that are next in the queue.
async fn run_batch(first: Queued, permit: Permit) {
    let (shape, shared) = (first.shape, Arc::clone(&first.shared));
    // Requests that have already arrived can join the queue. Even the shortest timer would take longer.
    for _ in 0..YIELDS {
        tokio::task::yield_now().await;
    }

    let mut batch = vec![first];
    // Dropping these wakes the callers, so they must outlast the answers.
    let mut receipts = Vec::new();
    while batch.len() < MAX_ROWS
        && let Some((next, receipt)) = permit.pass_on(&|next: &Queued| {
            std::ptr::eq(next.shape, shape) && is_alike(&next.row, &batch[0].row)
        })
    {
        batch.push(next);
        receipts.push(receipt);
    }

    let sent = match shared.pool.occupy(shared.pool.place(permit), Instant::now()).await {
        Ok(connection) => Ok(send(&shared, connection, shape, &mut batch).await.map(Arc::new)),
        Err(Error::Connection(cause)) => Err(cause),
        Err(_) => Ok(None),
    };
    for (position, queued) in batch.into_iter().enumerate() {
        let _ = queued.answer.send(match &sent {
            Ok(Some(sent)) => Answer::Sent(Arc::clone(sent), position),
            Ok(None) => Answer::Alone,
            Err(cause) => Answer::Unreachable(cause.clone()),
        });
    }
}

/// Inserts the rows whose callers still wait, and removes the others from the batch. Returns `None`
/// if no row is stored, or if all callers have left.
async fn send(
    shared: &Shared,
    mut connection: Connection,
    shape: &'static Shape,
    batch: &mut Vec<Queued>,
) -> Option<Sent> {
    connection.refresh().await.ok()?;
    let builder = shared.pool.source.builder();
    if !admits_table(shared, &builder, &mut connection, shape).await {
        return None;
    }

    batch.retain(|queued| !queued.answer.is_closed());
    let mut rows: Vec<_> = batch.iter_mut().map(|queued| std::mem::take(&mut queued.row)).collect();
    rows.first()?;
    let mode = InsertMode { returning: true, never_waits: true, ..InsertMode::default() };
    let statement = builder.insert(shape, &mut rows, mode).ok()?;
    builder.can.check_size(statement.text.as_str(), &statement.values).ok()?;
    // Only a session checks the widths of a table's columns.
    if builder.unchecked_table().is_some() {
        return None;
    }

    let (text, start) = (statement.text.clone(), Instant::now());
    let result = tokio::select! {
        biased;
        result = connection.run(statement, true) => result,
        _ = join_all(batch.iter_mut().map(|queued| queued.answer.closed())) => return None,
    };
    let has_timed_out = matches!(result, Err(Error::Timeout));
    let rows = match result {
        Ok(done) => {
            METRICS.insert_batches.observe(batch.len() as f64);
            Some(done.rows)
        }
        Err(Error::Timeout | Error::Unconfirmed | Error::Connection(_)) => None,
        // The error isn't the server's answer.
        Err(_) if connection.physical().is_err() => None,
        Err(_) => {
            shared.batched_tables.set(shape, false, PAUSE);
            return None;
        }
    };
    Some(Sent { text, start, rows, has_timed_out })
}

/// Whether the inserts into a table may be batched. A failure of the catalogue counts as a no.
async fn admits_table(
    shared: &Shared,
    builder: &Builder,
    connection: &mut Connection,
    shape: &Shape,
) -> bool {
    if let Some(known) = shared.batched_tables.get(shape) {
        return known;
    }
    let (Some(sql), Some(auto)) = (builder.can.insert_batches, auto_column(shape)) else {
        return false;
    };

    let table = builder.table(shape);
    let names = [&table, &table, &table, &shape.columns()[auto].name];
    let arguments = names.map(|name| Bound::Text(name.clone())).into();
    let found = connection.run_script(Script::new(sql.admits_table.into(), arguments, true)).await;
    let is_batched = found.is_ok_and(|found| !found.rows.is_empty());
    shared.batched_tables.set(shape, is_batched, VERDICT_LIFETIME);
    is_batched
}
