//! A pooled connection that tracks its transaction and limits the time of its statements.
//!
//! sqlx's transactions do not notice a rollback by the server, after which further statements
//! would commit one by one, and a cancelled `BEGIN` would return to the pool still open.

use std::time::Duration;

use doudou_context::overload::{Ticket, harmless};
use doudou_context::recording::{self, Kind};
use doudou_context::{Current, boxed};
use futures_util::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::hints::{Hints, calls_nothing};
use super::physical::{
    Attempt, Cancel, Damage, Failure, Outcome, PhysicalConnection, Script, Step,
};
use super::pool::{Place, Pool};
use super::running::{self, Running};
use crate::error::{Error, Result};
use crate::options::Isolation;
use crate::sql::{Effect, Statement};

/// The time for which a caller whose statement took too long waits until it has been stopped.
const STOP_WAIT: Duration = Duration::from_millis(500);
/// The time for which the reply to a write is awaited after its limit, while it is cancelled.
const CANCEL_WAIT: Duration = Duration::from_secs(5);

pub(crate) struct Connection {
    /// `None` after a statement took too long, and while a [`Running`] one has them.
    held: Option<(Box<dyn PhysicalConnection>, Place)>,
    /// Whether the session may have state that its user can no longer undo after a timeout.
    has_state: bool,
    /// Transaction depth: 0 outside a transaction, 1 inside, and one more for each savepoint.
    pub(crate) depth: usize,
    state: State,
    /// Whether other code has had the connection. In a transaction, it ran in the last savepoint.
    is_lent: bool,
    /// Whether a write gives its caller a new bookmark for read replicas.
    pub(crate) tracks_writes: bool,
    /// Whether the open transaction has such a write.
    has_tracked_write: bool,
    /// Whether the server refuses all writes, so that no statement can have an unknown effect.
    pub(crate) is_read_only: bool,
    /// The functions to call if the open transaction commits.
    after_commit: Vec<Box<dyn FnOnce() + Send>>,
    /// The statements to run if the open transaction commits.
    follow_ups: Vec<FollowUp>,
}

/// Statements that must not be a part of the transaction which they follow.
pub(crate) type FollowUp = Box<dyn for<'a> FnOnce(&'a mut Connection) -> BoxFuture<'a, ()> + Send>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Ready,
    /// A statement is running, was cancelled, or has lost the connection.
    Unknown,
    /// The database may have undone the transaction. Only a full rollback is accepted.
    Failed {
        deadlock: bool,
    },
}

/// Leaves a statement to a task if its future is dropped.
struct Watched<T: Send + 'static>(Option<Running<T>>);

impl<T: Send + 'static> Drop for Watched<T> {
    #[inline]
    fn drop(&mut self) {
        if let Some(running) = self.0.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(boxed(running.recover(None)));
        }
    }
}

/// Ends a statement that has exceeded its limit, and returns its error.
async fn time_out<T: Send + 'static>(running: Running<T>, commits: bool) -> Error {
    let (sender, is_undone) = oneshot::channel();
    let stopping = tokio::spawn(boxed(running.recover(Some(sender))));
    let is_undone = !commits || matches!(timeout(CANCEL_WAIT, is_undone).await, Ok(Ok(true)));
    let _ = timeout(STOP_WAIT, stopping).await;
    if is_undone { Error::Timeout } else { Error::Unconfirmed }
}

/// Cancels a write that has exceeded its limit. Only an error as its answer shows that it has no
/// effect. A success may have skipped the wait for a synchronous standby.
async fn cancel<T>(mut write: Attempt<'_, T>, canceller: &dyn Cancel, pool: &Pool) -> Error {
    let answer = async {
        tokio::select! {
            answer = &mut write => Some(answer),
            None | Some(false) = pool.cancel(canceller) => None,
        }
    };
    match timeout(CANCEL_WAIT, answer).await {
        Ok(Some(Err(failure))) if failure.damage != Damage::Connection => Error::Timeout,
        _ => Error::Unconfirmed,
    }
}

/// Logs the cause of a lost answer to a write, and returns its error.
fn unconfirmed(cause: &str) -> Error {
    doudou_text::log!(WARN, "a write got no answer: {cause}");
    Error::Unconfirmed
}

impl Connection {
    pub(super) fn new(physical: Box<dyn PhysicalConnection>, place: Place) -> Self {
        Self {
            held: Some((physical, place)),
            has_state: false,
            depth: 0,
            state: State::Ready,
            is_lent: false,
            tracks_writes: false,
            has_tracked_write: false,
            is_read_only: false,
            after_commit: Vec::new(),
            follow_ups: Vec::new(),
        }
    }

    pub(crate) fn physical(&mut self) -> Result<&mut dyn PhysicalConnection> {
        let held = self.held.as_mut().filter(|_| self.state == State::Ready);
        Ok(&mut *held.ok_or(Error::Aborted)?.0)
    }

    pub(crate) fn is_deadlocked(&self) -> bool {
        self.state == State::Failed { deadlock: true }
    }

    /// Runs work within the time limit. `writes` is set for a statement that may change rows.
    async fn attempt<T>(
        &mut self,
        writes: bool,
        work: impl FnOnce(&mut dyn PhysicalConnection) -> Attempt<'_, T>,
    ) -> Result<T> {
        let held = self.held.as_mut().filter(|_| self.state == State::Ready);
        let (physical, place) = held.ok_or(Error::Aborted)?;
        self.state = State::Unknown;
        let result = match place.pool.timeout {
            None => Ok(harmless(work(&mut **physical)).await),
            Some(limit) => {
                let commits = writes && self.depth == 0;
                let canceller = commits.then(|| physical.canceller()).flatten();
                let mut running = work(&mut **physical);
                let ended = timeout(limit, harmless(&mut running)).await;
                match (ended, canceller) {
                    (Ok(result), _) => Ok(result),
                    (Err(_), Some(canceller)) => {
                        Err(Box::pin(cancel(running, &*canceller, &place.pool)).await)
                    }
                    (Err(_), None) => {
                        drop(running);
                        let is_open = commits && physical.may_commit();
                        Err(if is_open { Error::Unconfirmed } else { Error::Timeout })
                    }
                }
            }
        };
        let result = match result {
            Ok(result) => result,
            // Even after an answer, the cancellation could still hit the next statement.
            Err(late) => {
                if let Some(stopping) = self.give_up() {
                    let _ = timeout(STOP_WAIT, stopping).await;
                }
                return Err(late);
            }
        };
        self.conclude(writes, result)
    }

    /// Whether a statement that is given up should end in order, so that its connection is kept. A
    /// write outside a transaction must rather be stopped at once, and a file needs no login.
    fn keeps(&self, is_query: bool) -> bool {
        (is_query || self.depth > 0)
            && !self.has_state
            && self.held.as_ref().is_some_and(|held| held.1.pool.is_remote)
    }

    /// Like [`Self::attempt`], but keeps the connection after a timeout or a drop.
    async fn attempt_keeping<T: Send + 'static>(
        &mut self,
        writes: bool,
        may_cancel: bool,
        work: impl FnOnce(&mut dyn PhysicalConnection) -> Attempt<'_, T> + Send + 'static,
    ) -> Result<T> {
        let held = self.held.take_if(|_| self.state == State::Ready).ok_or(Error::Aborted)?;
        self.state = State::Unknown;
        let limit = held.1.pool.timeout;
        let mut watched = Watched(None);
        let work = harmless(&mut watched.0.insert(Running::new(held, may_cancel, work)).work);
        let ended = match limit {
            None => Ok(work.await),
            Some(limit) => timeout(limit, work).await,
        };
        let running = watched.0.take().ok_or(Error::Aborted)?;
        let Ok((physical, result)) = ended else {
            return Err(Box::pin(time_out(running, writes && self.depth == 0)).await);
        };
        self.held = Some((physical, running.place));
        self.conclude(writes, result.ok_or(Error::Aborted)?)
    }

    /// Notes the state in which a statement has left the connection.
    #[inline]
    fn conclude<T>(&mut self, writes: bool, result: Result<T, Failure>) -> Result<T> {
        self.state = match result.as_ref().map_err(|failure| (failure.damage, &failure.error)) {
            Err((Damage::Connection, _)) => State::Unknown,
            Err((Damage::Transaction, error)) if self.depth > 0 => {
                State::Failed { deadlock: matches!(error, Error::Deadlock) }
            }
            _ => State::Ready,
        };
        let may_commit = |(physical, _): &(Box<dyn PhysicalConnection>, Place)| {
            writes && self.depth == 0 && physical.may_commit()
        };
        result.map_err(|failure| match failure.error {
            Error::Connection(cause) if self.held.as_ref().is_some_and(may_commit) => {
                unconfirmed(&cause)
            }
            error => error,
        })
    }

    /// Runs a statement, and returns its rows if `fetch` is set.
    pub(crate) async fn run(&mut self, statement: Statement, fetch: bool) -> Result<Outcome> {
        if statement.effect != Effect::None {
            Ticket::update(Ticket::add_effect);
        }
        let writes = statement.effect == Effect::Lasting;
        let result = if self.keeps(!writes) {
            self.attempt_keeping(writes, true, move |physical| physical.run(statement, fetch)).await
        } else {
            self.attempt(writes, |physical| physical.run(statement, fetch)).await
        };
        if writes {
            self.note_write();
        }
        result
    }

    /// Renews the caller's bookmark, and again at the commit. A failed write counts too: it may be the
    /// repeat of one whose response was lost.
    #[inline]
    pub(crate) fn note_write(&mut self) {
        if self.tracks_writes {
            Current::note_write();
            self.has_tracked_write = self.depth > 0;
        }
    }

    /// See [`PhysicalConnection::position`].
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    pub(super) async fn position(&mut self) -> Result<super::replicas::Position> {
        self.attempt_keeping(false, true, |physical| physical.position()).await
    }

    /// See [`PhysicalConnection::run_together`].
    #[cfg(any(feature = "mysql", feature = "pipeline"))]
    pub(crate) async fn run_together(
        &mut self,
        reads: Vec<super::BatchedRead>,
    ) -> Result<Vec<Option<crate::value::Fetched>>> {
        self.attempt_keeping(false, true, |physical| physical.run_together(reads)).await
    }

    pub(crate) async fn run_script(&mut self, script: Script) -> Result<Outcome> {
        let syntax = self.physical()?.syntax();
        let Hints { is_query, is_pure, commits, has_state } = Hints::of(&script.text, syntax);
        let writes = !self.is_read_only && !self.physical()?.only_reads(&script.text, is_query);
        let needs_bookmark =
            self.tracks_writes && !(is_pure || is_query && calls_nothing(&script.text, syntax));
        self.has_state |= has_state;
        if !is_pure {
            Ticket::update(Ticket::add_effect);
        }
        // The server may have a limit of its own.
        let commits_early = self.depth == 0 && writes && commits;
        // Behind a pooler, the rest of a query whose function writes would send its commit.
        let may_drain = is_query && (!writes || self.physical()?.keeps_session());
        let result = if self.keeps(may_drain) {
            self.attempt_keeping(writes, true, |physical| physical.run_script(script)).await
        } else {
            self.attempt(writes, |physical| physical.run_script(script)).await
        };
        if needs_bookmark {
            self.note_write();
        }
        // Any function may have made a setting for the next statements of a pinned connection.
        self.has_state |= !is_pure && (self.depth == 0 || is_query);
        match result {
            Err(Error::Timeout) if commits_early => Err(Error::Unconfirmed),
            result => result,
        }
    }

    pub(crate) async fn check(&mut self) -> Result<()> {
        if self.keeps(true) {
            self.attempt_keeping(false, true, |physical| physical.check()).await
        } else {
            self.attempt(false, |physical| physical.check()).await
        }
    }

    /// Brings the builder of statements up to date.
    pub(crate) async fn refresh(&mut self) -> Result<()> {
        if self.physical()?.is_outdated() {
            self.attempt(false, |physical| physical.refresh()).await
        } else {
            Ok(())
        }
    }

    /// See [`Step::WriteLatest`].
    pub(crate) async fn write_latest(&mut self, is_on: bool) -> Result<()> {
        self.control(Step::WriteLatest(is_on), self.depth).await
    }

    /// Runs a step. On success, the transaction depth is `depth`.
    async fn control(&mut self, step: Step, depth: usize) -> Result<()> {
        let span = match step {
            Step::Begin(_) => recording::begin(Kind::Transaction, "BEGIN"),
            Step::Commit => recording::begin(Kind::Transaction, "COMMIT"),
            Step::Rollback => recording::begin(Kind::Transaction, "ROLLBACK"),
            _ => None,
        };
        let result = if let Some(physical) =
            self.physical().ok().filter(|physical| physical.defers(step))
        {
            let result = physical.control(step).await;
            self.conclude(false, result)
        } else if self.keeps(true) {
            // A cancelled commit could succeed without its synchronous standby.
            let may_cancel = !matches!(step, Step::Commit | Step::Rollback);
            self.attempt_keeping(false, may_cancel, move |physical| physical.control(step)).await
        } else {
            self.attempt(false, |physical| physical.control(step)).await
        };
        if depth == 0 && std::mem::take(&mut self.has_tracked_write) {
            Current::note_write();
        }
        result.map_err(|error| match error {
            Error::Timeout if step == Step::Commit => Error::Unconfirmed,
            Error::Connection(cause) if step == Step::Commit => unconfirmed(&cause),
            error => error,
        })?;
        if let Some(span) = span {
            span.end(recording::Outcome::Done);
        }
        self.depth = depth;
        if depth == 0 {
            self.after_commit.drain(..).filter(|_| step == Step::Commit).for_each(|call| call());
            for work in
                std::mem::take(&mut self.follow_ups).into_iter().filter(|_| step == Step::Commit)
            {
                work(self).await;
            }
        }
        Ok(())
    }

    /// Calls a function when the open transaction has committed, or at once if none is open.
    pub(crate) fn after_commit(&mut self, call: Box<dyn FnOnce() + Send>) {
        if self.depth == 0 { call() } else { self.after_commit.push(call) }
    }

    /// Like [`Self::after_commit`], for statements. The commit returns when they have run.
    pub(crate) async fn follow_up(&mut self, work: FollowUp) {
        if self.depth == 0 { work(self).await } else { self.follow_ups.push(work) }
    }

    /// Begins a transaction or a savepoint.
    pub(crate) async fn begin(&mut self, isolation: Option<Isolation>) -> Result<()> {
        let step =
            if self.depth == 0 { Step::Begin(isolation) } else { Step::Savepoint(self.depth) };
        self.control(step, self.depth + 1).await
    }

    /// Prepares for statements of other code. The next [`Self::roll_back`] takes it back.
    pub(crate) async fn lend(&mut self) -> Result<()> {
        if !self.physical()?.keeps_session() {
            return Err(Error::Unsupported(
                "behind a pooler, sqlx could run the statement of another client; call `Db::sqlx` \
                 inside `Db::transaction`"
                    .into(),
            ));
        }
        if self.depth > 0 {
            self.begin(None).await?;
        }
        self.attempt(false, |physical| physical.lend()).await?;
        Ticket::update(Ticket::add_effect);
        Ticket::update(Ticket::pin_connection);
        self.is_lent = true;
        self.has_state = true;
        Ok(())
    }

    /// Returns to `depth` after other code has had the connection, and keeps its work.
    async fn take_back(&mut self, depth: usize) -> Result<()> {
        if depth == 0 {
            // This may fail because no transaction is open.
            return self.control(Step::Rollback, 0).await.or_else(|_| self.physical().map(drop));
        }
        // The savepoint is gone if the transaction has ended.
        self.control(Step::Release(depth), depth).await.map_err(|_| Error::Aborted)
    }

    /// Commits the transaction or savepoint that was begun at `depth`.
    pub(crate) async fn commit(&mut self, depth: usize) -> Result<()> {
        self.roll_back(depth + 1).await?;
        self.control(if depth == 0 { Step::Commit } else { Step::Release(depth) }, depth).await
    }

    /// Rolls back everything that is deeper than `depth`.
    pub(crate) async fn roll_back(&mut self, depth: usize) -> Result<()> {
        if std::mem::take(&mut self.is_lent) && self.depth <= depth + 1 {
            return Box::pin(self.take_back(depth)).await;
        }
        if self.depth <= depth {
            return Ok(());
        }
        if depth == 0 && matches!(self.state, State::Failed { .. }) {
            self.state = State::Ready;
        }
        self.control(if depth == 0 { Step::Rollback } else { Step::RollbackTo(depth) }, depth).await
    }

    /// Rolls back a savepoint after an unknown error. That fails if the error has ended the transaction.
    pub(crate) async fn recover(&mut self, depth: usize) -> Result<()> {
        if self.state == (State::Failed { deadlock: false }) {
            self.state = State::Ready;
        }
        self.roll_back(depth).await
    }

    /// Returns the connection to the pool. If the database still has work or a transaction of it,
    /// a task ends these first and keeps the place in the pool until then.
    fn give_up(&mut self) -> Option<tokio::task::JoinHandle<()>> {
        let ((physical, place), runtime) = self.held.take().zip(Handle::try_current().ok())?;
        if self.state == State::Ready && self.depth == 0 && !self.is_lent {
            place.release(physical, runtime);
            return None;
        }
        Some(match self.state {
            State::Unknown => runtime.spawn(boxed(running::stop(physical, place))),
            _ => runtime.spawn(boxed(running::roll_back(physical, place))),
        })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.give_up();
    }
}
