//! The queue of writes, on a database that has one write lock and flushes each commit.
//!
//! Writes that wait for the same turn form a group. A task runs them in one transaction, each as a
//! statement or savepoint of its own, and answers after the commit. If the transaction is lost,
//! no caller has had an answer yet, so each write is repeated alone.
//!
//! The task, and not a caller, has the turn, because a caller's future may be dropped or left
//! unpolled while the others depend on it. A transaction's closure can't be repeated, so it takes
//! a turn of its own.
//!
//! Sharing only the flush would not do. If each write committed without one, readers would see rows
//! that a power failure can still take back.

mod write;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use futures_util::future::{BoxFuture, join_all};
use tokio::sync::mpsc::{self, Receiver, Sender};

use self::write::{Answer, Work, Write};
use super::handle::{Db, Shared};
use super::lease::Lease;
use super::session::Session;
use crate::driver::Access;
use crate::error::{Error, Result};

/// The number of waiting writes, or of finished ones, from which a group takes no more.
const GROUP: usize = 128;

/// The entrance of the newest group.
#[derive(Default)]
pub(super) struct Queue(Mutex<Option<Sender<Write>>>);

impl Db {
    /// Returns whether the writes on this handle wait in the queue.
    pub(super) fn is_queued(&self) -> bool {
        self.0.shared.pool.queues_writers()
            && self.0.pinned.is_none()
            && self.joined().is_none()
            && !self.is_outside()
    }

    /// Runs an atomic write. Clones of `work` may run first, in transactions that are rolled back.
    pub(super) async fn write<T, F>(
        &self,
        operation: &'static str,
        access: Access,
        work: F,
    ) -> Result<T>
    where
        T: Send + 'static,
        F: for<'a> FnOnce(&'a mut Session<'_>) -> BoxFuture<'a, Result<T>> + Clone + Send + 'static,
    {
        if access == Access::Unqueued || !self.is_queued() {
            return work(&mut self.session(operation).await?).await;
        }
        let value = Box::pin(self.enqueue(operation, access, Box::new(work))).await?;
        Ok(*value.downcast().expect("the value is that of `work`"))
    }

    async fn enqueue(
        &self,
        operation: &'static str,
        access: Access,
        work: Box<dyn Work>,
    ) -> Answer {
        let _background = self.0.shared.pool.admit().await?;
        let (write, answer) = Write::new(operation, self.0.view.clone(), work);
        if access == Access::Shared {
            join_group(&self.0.shared, write);
        } else {
            let shared = Arc::clone(&self.0.shared);
            tokio::spawn(async move { run_alone(&shared, write, None).await });
        }
        answer.await
    }
}

/// Adds a write to the newest group, or starts one if that is full or closed.
fn join_group(shared: &Arc<Shared>, mut write: Write) {
    let mut newest = shared.queue.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(group) = &*newest {
        let Err(refused) = group.try_send(write) else { return };
        write = refused.into_inner();
    }
    let (entrance, waiting) = mpsc::channel(GROUP);
    *newest = Some(entrance);
    drop(newest);
    tokio::spawn(run_group(Arc::clone(shared), write, waiting));
}

/// Waits for the turn, and then for a connection.
async fn turn(shared: &Shared, since: Instant) -> Result<Session<'_>> {
    shared.session(Lease::Pooled(shared.pool.acquire(since, true).await?), "", 0).await
}

async fn run_group(shared: Arc<Shared>, first: Write, mut waiting: Receiver<Write>) {
    let (mut session, mut left) = (None, Vec::new());
    match turn(&shared, first.since).await {
        // With deferred checks, one write could hide the violation of another.
        Ok(session) if !waiting.is_empty() && !shared.pool.source.defers_checks() => {
            left = run_together(session, first, &mut waiting).await;
        }
        own => {
            session = Some(own);
            left.push(first);
        }
    }
    waiting.close();
    while let Some(write) = waiting.recv().await {
        left.push(write);
    }
    join_all(left.into_iter().map(|write| run_alone(&shared, write, session.take()))).await;
}

/// Runs a write with a commit of its own. It waits for the turn unless it has done so already.
async fn run_alone<'a>(shared: &'a Shared, write: Write, session: Option<Result<Session<'a>>>) {
    let session = match session {
        Some(session) => session,
        None => turn(shared, write.since).await,
    };
    write.finish(session).await;
}

/// Runs writes in one transaction. Returns those that had no effect and must run alone.
async fn run_together(
    mut session: Session<'_>,
    first: Write,
    waiting: &mut Receiver<Write>,
) -> Vec<Write> {
    if session.begin().await.is_err() {
        return vec![first];
    }
    session.depth = 1;
    let (mut next, mut tried) = (Some(first), Vec::new());
    while let Some(mut write) = next {
        let outcome = write.attempt(&mut session).await;
        if !is_intact(&mut session).await {
            // Its error may come from the others' rows or their space. Its time is used up, though.
            if matches!(outcome, Ok(Err(Error::Timeout))) {
                write.answer(outcome);
            } else {
                tried.push((write, outcome));
            }
            return tried.into_iter().map(|(write, _)| write.again()).collect();
        }
        tried.push((write, outcome));
        if waiting.is_empty() || tried.len() >= GROUP {
            waiting.close();
        }
        next = waiting.recv().await;
    }
    let start = Instant::now();
    let committed = async { session.lease.connection()?.commit(0).await }.await;
    // A caller's next operation finds the turn and the connection free.
    drop(session);
    let mut left = Vec::new();
    for (mut write, outcome) in tried {
        write.record_commit(start, committed.is_ok());
        match &committed {
            Ok(()) => write.answer(outcome),
            // After these two, the commit may have taken effect, so nothing must be repeated.
            Err(Error::Unconfirmed) => write.answer(Ok(Err(Error::Unconfirmed))),
            Err(Error::Connection(why)) => write.answer(Ok(Err(Error::Connection(why.clone())))),
            Err(_) => left.push(write.again()),
        }
    }
    left
}

/// Undoes what a failed write has left, and returns whether the shared transaction can go on.
async fn is_intact(session: &mut Session<'_>) -> bool {
    let Ok(connection) = session.lease.connection() else { return false };
    connection.roll_back(session.depth).await.is_ok() && connection.link().is_ok()
}
