//! The queue of writes, on a database that has one write lock and flushes each commit.
//!
//! The write that gets the turn takes waiting ones along. A task runs them in one transaction, each
//! as a statement or savepoint of its own, and answers after the commit. If the transaction is
//! lost, no caller has had a result yet, so each write is repeated alone.
//!
//! The task, and not a caller, has the turn, because a caller's future may be dropped or left
//! unpolled while the others depend on it. A transaction's closure can't be repeated, so it takes
//! a turn of its own.
//!
//! Sharing only the flush would not do. If each write committed without one, readers would see rows
//! that a power failure can still take back.
//!
//! One write loses the whole transaction through `OR ROLLBACK`, a trigger's `RAISE`, a full disk, a
//! timeout, or a future that is dropped while its statement runs.

mod write;

use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_context::overload::{Flow, Parcel, Permit};
use futures_util::future::{BoxFuture, join_all};
use tokio::runtime::Handle;

use self::write::{Answer, Outcome, Work, Write};
use super::checkout::Checkout;
use super::handle::{Db, Shared, record_wait};
use super::session::Session;
use super::transaction::Repeats;
use crate::db::operation::Operation;
use crate::driver::{Access, Connection};
use crate::error::{Error, Result};

/// The most writes of a group.
const MAX_GROUP_SIZE: usize = 128;
/// The time after which a group with a request takes no more writes, since all wait for its commit.
const MAX_GROUP_TIME: Duration = Duration::from_millis(100);

/// A write that waits for the turn.
struct Queued {
    write: Write,
    access: Access,
    is_request: bool,
    shared: Arc<Shared>,
    runtime: Handle,
}

impl Parcel for Queued {
    fn start(self: Box<Self>, turn: Permit) {
        self.runtime.clone().spawn(run_group(*self, Arc::new(turn)));
    }
}

/// The source of a group's further writes.
struct Group {
    turn: Arc<Permit>,
    start: Instant,
    has_request: bool,
    /// One per further write. Dropping it wakes the caller.
    receipts: Vec<Box<dyn Send>>,
}

impl Group {
    /// Takes the next waiting write along, unless the group is full or has run for too long.
    fn next(&mut self) -> Option<Write> {
        let is_late = self.has_request && self.start.elapsed() >= MAX_GROUP_TIME;
        // The first write has no receipt.
        let size = self.receipts.len() + 1;
        if is_late || size >= MAX_GROUP_SIZE {
            return None;
        }
        let (next, receipt) = self.turn.pass_on(&|next: &Queued| next.access == Access::Shared)?;
        self.receipts.push(Box::new(receipt));
        self.has_request |= next.is_request;
        Some(next.write)
    }
}

impl Db {
    /// Returns whether the writes on this handle wait in the queue.
    pub(super) fn is_queued(&self) -> bool {
        self.0.shared.pool.queues_writers()
            && self.0.pinned.is_none()
            && self.joined().is_none()
            && !self.is_outside()
    }

    /// Returns whether a write is repeated after a conflict or a switchover. That takes a copy of
    /// each write, which a single server is spared.
    pub(super) fn repeats_writes(&self) -> bool {
        self.0.shared.pool.source.has_peers() && self.is_open_pool()
    }

    /// Runs an atomic write. Clones of `work` may run first, in transactions that are rolled back.
    pub(super) async fn write<T, F>(
        &self,
        operation: Operation,
        access: Access,
        work: F,
    ) -> Result<T>
    where
        T: Send + 'static,
        F: for<'a> FnOnce(&'a mut Session<'_>) -> BoxFuture<'a, Result<T>> + Clone + Send + 'static,
    {
        if access == Access::Unqueued || !self.is_queued() {
            let mut repeats = Repeats::default();
            while self.repeats_writes() {
                let copy = work.clone();
                let error = match copy(&mut self.session(operation).await?).await {
                    Err(error) => error,
                    result => return result,
                };
                if !repeats.follow(&error).await {
                    return Err(error);
                }
            }
            return work(&mut self.session(operation).await?).await;
        }

        let value = Box::pin(self.enqueue(operation, access, Box::new(work))).await?;
        Ok(*value.downcast().expect("the value is that of `work`"))
    }

    /// Adds a write to the queue, and waits for its answer.
    async fn enqueue(&self, operation: Operation, access: Access, work: Box<dyn Work>) -> Answer {
        let Shared { pool, options, .. } = &*self.0.shared;
        let background = pool.admit().await?;
        let flow = if background.is_some() { Flow::JOBS } else { Flow::current(self.tenant_id()) };
        let (write, answer) = Write::new(operation, self.0.view.clone(), work);
        let queued = Box::new(Queued {
            write,
            access,
            is_request: flow.is_request(),
            shared: Arc::clone(&self.0.shared),
            runtime: Handle::current(),
        });

        let since = queued.write.since;
        doudou_context::recording::begin_wait(since);
        let turn = pool.turn.as_ref().expect("only a pool with turns queues its writes");
        if turn.submit(flow, options.wait, queued).await {
            return answer.await;
        }
        record_wait(since, false);
        Err(Error::LockTimeout)
    }
}

async fn start_session(shared: &Shared, connection: Result<Connection>) -> Result<Session<'_>> {
    shared.session(Checkout::Pooled(connection?), Operation::Unnamed, 0).await
}

/// Whether a write that has got the turn should take waiting ones along.
fn should_form_group(shared: &Shared, access: Access) -> bool {
    access == Access::Shared
        && shared.pool.turn.as_ref().is_some_and(|queue| queue.has_waiters())
        // With deferred checks, one write could hide the violation of another.
        && !shared.pool.source.defers_checks()
}

/// Runs the write that has got the turn, if possible in one transaction with waiting ones.
async fn run_group(first: Queued, turn: Arc<Permit>) {
    let Queued { write, access, is_request, shared, .. } = first;
    let connection = shared.pool.acquire_in_turn(write.since, Arc::clone(&turn)).await;
    match start_session(&shared, connection).await {
        Ok(session) if should_form_group(&shared, access) => {
            let start = Instant::now();
            let group = Group { turn, start, has_request: is_request, receipts: Vec::new() };
            let to_repeat = run_together(session, write, group).await;
            join_all(to_repeat.into_iter().map(|write| run_alone(&shared, write))).await;
        }
        session => {
            drop(turn);
            write.finish(session).await;
        }
    }
}

/// Waits for another turn, and runs a write with a commit of its own.
async fn run_alone(shared: &Shared, write: Write) {
    let connection = shared.pool.acquire(write.since, true, None).await;
    write.finish(start_session(shared, connection).await).await;
}

/// Runs writes in one transaction. Returns those that had no effect and must run alone.
async fn run_together(mut session: Session<'_>, first: Write, mut group: Group) -> Vec<Write> {
    if session.begin().await.is_err() {
        return vec![first];
    }
    // Each write now acts as in a caller's transaction, so it doesn't commit the shared one.
    session.depth = 1;

    let mut next = Some(first);
    let mut tried = Vec::new();
    while let Some(mut write) = next {
        let outcome = write.attempt(&mut session).await;
        if !is_intact(&mut session).await {
            // The transaction is lost. This write is repeated too, because the rows of the others,
            // or the space that they take, may have caused its error. But after a timeout, it has
            // no time left.
            if matches!(outcome, Ok(Err(Error::Timeout))) {
                write.answer(outcome);
            } else {
                tried.push((write, outcome));
            }
            return tried.into_iter().map(|(write, _)| write.again()).collect();
        }
        tried.push((write, outcome));
        next = group.next();
    }

    let start = Instant::now();
    let committed = async { session.checkout.connection()?.commit(0).await }.await;
    // A caller's next operation finds the turn and the connection free.
    drop((session, group.turn));
    answer_after_commit(tried, &committed, start)
}

/// Answers the writes of a transaction whose commit began at `start`. Returns those that must run
/// alone, because the commit has failed without an effect.
fn answer_after_commit(
    tried: Vec<(Write, Outcome)>,
    committed: &Result<()>,
    start: Instant,
) -> Vec<Write> {
    let mut to_repeat = Vec::new();
    for (mut write, outcome) in tried {
        write.record_commit(start, committed.is_ok());
        match committed {
            Ok(()) => write.answer(outcome),
            // After these two, the commit may have taken effect, so nothing must be repeated.
            Err(Error::Unconfirmed) => write.answer(Ok(Err(Error::Unconfirmed))),
            Err(Error::Connection(why)) => write.answer(Ok(Err(Error::Connection(why.clone())))),
            Err(_) => to_repeat.push(write.again()),
        }
    }
    to_repeat
}

/// Undoes what a failed write has left, and returns whether the shared transaction can go on.
async fn is_intact(session: &mut Session<'_>) -> bool {
    let Ok(connection) = session.checkout.connection() else { return false };
    connection.roll_back(session.depth).await.is_ok() && connection.physical().is_ok()
}
