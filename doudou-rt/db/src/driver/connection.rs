//! A pooled connection that tracks its transaction and limits the time of its statements.
//!
//! sqlx's transactions do not notice a rollback by the server, after which further statements
//! would commit one by one, and a cancelled `BEGIN` would return to the pool still open.

use std::time::Duration;

use doudou_context::overload::{Ticket, harmless};
use doudou_context::recording::{self, Kind};
use doudou_context::{Current, boxed};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::hints::{Hints, calls_nothing};
use super::physical::{
    Attempt, Cancel, Damage, Failure, Outcome, PhysicalConnection, Script, Step,
};
use super::pool::{Place, Pool};
use super::running::{self, Running};
use super::snapshot::{Snapshot, Usage};
use crate::error::{Error, Result};
use crate::options::Isolation;
use crate::sql::{Effect, Statement};

/// The time for which a caller whose statement took too long waits until it has been stopped.
const STOP_TIMEOUT: Duration = Duration::from_millis(500);
/// The time for which the reply to a write is awaited after its limit, while it is cancelled.
const CANCELLED_REPLY_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Connection {
    /// `None` after a statement took too long, and while a [`Running`] one has the connection.
    held: Option<Held>,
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
    /// That of the open transaction, if it [keeps one](PhysicalConnection::keeps_snapshot).
    pub(crate) snapshot: Option<Snapshot>,
    /// The functions to call if the open transaction commits.
    after_commit: Vec<Box<dyn FnOnce() + Send>>,
}

/// A physical connection, and its place in the pool.
struct Held {
    physical: Box<dyn PhysicalConnection>,
    place: Place,
}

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

/// The kind of work on a connection. It decides how a timeout or a lost connection is handled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WorkKind {
    /// A statement that may change rows.
    Write,
    /// `COMMIT` or `ROLLBACK`, which is never cancelled. A cancelled commit could succeed without
    /// its synchronous standby.
    EndOfTransaction,
    /// Anything else, such as a query or a savepoint.
    Other,
}

/// Leaves a statement to a task if its future is dropped.
struct RecoverOnDrop<T: Send + 'static>(Option<Running<T>>);

impl<T: Send + 'static> Drop for RecoverOnDrop<T> {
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
///
/// `autocommits` says that it is a write outside a transaction. Its error is [`Error::Unconfirmed`]
/// unless it is known to have no effect.
async fn time_out<T: Send + 'static>(running: Running<T>, autocommits: bool) -> Error {
    let (sender, receiver) = oneshot::channel();
    let stopping = tokio::spawn(boxed(running.recover(Some(sender))));

    let is_undone =
        !autocommits || matches!(timeout(CANCELLED_REPLY_TIMEOUT, receiver).await, Ok(Ok(true)));
    let _ = timeout(STOP_TIMEOUT, stopping).await;
    if is_undone { Error::Timeout } else { Error::Unconfirmed }
}

/// Cancels a write that has exceeded its limit. Only an error as its answer shows that it has no
/// effect. A success may have skipped the wait for a synchronous standby.
async fn cancel<T>(mut write: Attempt<'_, T>, canceller: &dyn Cancel, pool: &Pool) -> Error {
    let answer = async {
        tokio::select! {
            answer = &mut write => Some(answer),
            // The cancellation has failed. After a confirmed one, the wait for the answer continues.
            None | Some(false) = pool.cancel(canceller) => None,
        }
    };
    match timeout(CANCELLED_REPLY_TIMEOUT, answer).await {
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
            held: Some(Held { physical, place }),
            has_state: false,
            depth: 0,
            state: State::Ready,
            is_lent: false,
            tracks_writes: false,
            has_tracked_write: false,
            is_read_only: false,
            snapshot: None,
            after_commit: Vec::new(),
        }
    }

    /// Returns the physical connection, or [`Error::Aborted`] if it can't take a statement now.
    pub(crate) fn physical(&mut self) -> Result<&mut dyn PhysicalConnection> {
        if self.state != State::Ready {
            return Err(Error::Aborted);
        }
        let held = self.held.as_mut().ok_or(Error::Aborted)?;
        Ok(&mut *held.physical)
    }

    pub(crate) fn is_deadlocked(&self) -> bool {
        self.state == State::Failed { deadlock: true }
    }

    /// Whether work is a write outside a transaction, which commits by itself.
    #[inline]
    fn autocommits(&self, kind: WorkKind) -> bool {
        kind == WorkKind::Write && self.depth == 0
    }

    /// Runs work within the time limit. After a timeout, it stops the work and gives up the physical
    /// connection.
    async fn attempt<T>(
        &mut self,
        kind: WorkKind,
        work: impl FnOnce(&mut dyn PhysicalConnection) -> Attempt<'_, T>,
    ) -> Result<T> {
        let autocommits = self.autocommits(kind);
        if self.state != State::Ready {
            return Err(Error::Aborted);
        }
        let Held { physical, place } = self.held.as_mut().ok_or(Error::Aborted)?;
        // The state stays so if this future is dropped.
        self.state = State::Unknown;

        // The outer error is that of a timeout, and the inner one that of the work.
        let in_time = match place.pool.timeout {
            None => Ok(harmless(work(&mut **physical)).await),
            Some(limit) => {
                let canceller = if autocommits { physical.canceller() } else { None };
                let mut running = work(&mut **physical);
                let ended = timeout(limit, harmless(&mut running)).await;
                match (ended, canceller) {
                    (Ok(result), _) => Ok(result),
                    (Err(_), Some(canceller)) => {
                        Err(Box::pin(cancel(running, &*canceller, &place.pool)).await)
                    }
                    (Err(_), None) => {
                        drop(running);
                        let may_commit = autocommits && physical.may_commit();
                        Err(if may_commit { Error::Unconfirmed } else { Error::Timeout })
                    }
                }
            }
        };

        let error = match in_time {
            Ok(result) => return self.conclude(kind, result),
            Err(error) => error,
        };
        // Even after an answer, the cancellation could still hit the next statement.
        if let Some(stopping) = self.give_up() {
            let _ = timeout(STOP_TIMEOUT, stopping).await;
        }
        Err(error)
    }

    /// Whether a statement that is given up should end in order, so that its connection is kept. A
    /// write outside a transaction must rather be stopped at once, and a file needs no login.
    ///
    /// If so, the statement runs with [`Self::attempt_keeping`], and else with [`Self::attempt`].
    fn should_keep(&self, is_query: bool) -> bool {
        (is_query || self.depth > 0)
            && !self.has_state
            && self.held.as_ref().is_some_and(|held| held.place.pool.is_remote)
    }

    /// Like [`Self::attempt`], but after a timeout or a drop, a task ends the work in order and
    /// returns the physical connection to the pool.
    async fn attempt_keeping<T: Send + 'static>(
        &mut self,
        kind: WorkKind,
        work: impl FnOnce(&mut dyn PhysicalConnection) -> Attempt<'_, T> + Send + 'static,
    ) -> Result<T> {
        if self.state != State::Ready {
            return Err(Error::Aborted);
        }
        let held = self.held.take().ok_or(Error::Aborted)?;
        self.state = State::Unknown;
        let limit = held.place.pool.timeout;
        let may_cancel = kind != WorkKind::EndOfTransaction;

        // The guard owns the statement while it is awaited.
        let mut guard = RecoverOnDrop(None);
        let guarded = guard.0.insert(Running::new(held.physical, held.place, may_cancel, work));
        let answer = harmless(&mut guarded.work);
        let ended = match limit {
            None => Ok(answer.await),
            Some(limit) => timeout(limit, answer).await,
        };
        let running = guard.0.take().ok_or(Error::Aborted)?;

        let Ok((physical, result)) = ended else {
            let autocommits = self.autocommits(kind);
            return Err(Box::pin(time_out(running, autocommits)).await);
        };
        self.held = Some(Held { physical, place: running.place });
        self.conclude(kind, result.ok_or(Error::Aborted)?)
    }

    /// Notes the state in which a statement has left the connection, and returns its result. A write
    /// that may have committed before its connection was lost is [`Error::Unconfirmed`].
    #[inline]
    fn conclude<T>(&mut self, kind: WorkKind, result: Result<T, Failure>) -> Result<T> {
        let Failure { error, damage } = match result {
            Ok(value) => {
                self.state = State::Ready;
                return Ok(value);
            }
            Err(failure) => failure,
        };

        self.state = match damage {
            Damage::Connection => State::Unknown,
            Damage::Transaction if self.depth > 0 => {
                State::Failed { deadlock: matches!(error, Error::Deadlock) }
            }
            Damage::Transaction | Damage::Statement => State::Ready,
        };

        let may_commit = |held: &Held| self.autocommits(kind) && held.physical.may_commit();
        match error {
            Error::Connection(cause) if self.held.as_ref().is_some_and(may_commit) => {
                Err(unconfirmed(&cause))
            }
            error => Err(error),
        }
    }

    /// Runs a statement, and returns its rows if `fetch` is set.
    pub(crate) async fn run(&mut self, statement: Statement, fetch: bool) -> Result<Outcome> {
        // Load shedding drops a request only before its first side effect.
        if statement.effect != Effect::None {
            Ticket::update(Ticket::add_effect);
        }

        if let Some(snapshot) = &mut self.snapshot {
            snapshot.note(Usage::of(&statement), statement.text.as_str());
        }

        let writes = statement.effect == Effect::Lasting;
        let kind = if writes { WorkKind::Write } else { WorkKind::Other };
        let result = if self.should_keep(!writes) {
            self.attempt_keeping(kind, move |physical| physical.run(statement, fetch)).await
        } else {
            self.attempt(kind, |physical| physical.run(statement, fetch)).await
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
        self.attempt_keeping(WorkKind::Other, |physical| physical.position()).await
    }

    /// See [`PhysicalConnection::run_together`].
    #[cfg(any(feature = "mysql", feature = "pipeline"))]
    pub(crate) async fn run_together(
        &mut self,
        reads: Vec<super::BatchedRead>,
    ) -> Result<Vec<Option<crate::value::Fetched>>> {
        self.attempt_keeping(WorkKind::Other, |physical| physical.run_together(reads)).await
    }

    /// Runs raw SQL. Its text decides whether it counts as a write, and as leaving session state.
    pub(crate) async fn run_script(&mut self, script: Script) -> Result<Outcome> {
        let syntax = self.physical()?.syntax();
        let Hints { is_query, is_pure, commits, has_state } = Hints::of(&script.text, syntax);
        let writes = !self.is_read_only && !self.physical()?.only_reads(&script.text, is_query);
        let needs_bookmark =
            self.tracks_writes && !(is_pure || is_query && calls_nothing(&script.text, syntax));

        if let Some(snapshot) = &mut self.snapshot {
            snapshot.note(Usage::of_sql(&script.text, syntax, script.is_own), &script.text);
        }
        self.has_state |= has_state;
        if !is_pure {
            Ticket::update(Ticket::add_effect);
        }

        // Such a script may have committed a part of its work before a timeout. That also holds if
        // the server has a limit of its own, and reports the timeout itself.
        let commits_early = self.depth == 0 && writes && commits;
        // Behind a pooler, the rest of a query whose function writes would send its commit.
        let may_drain = is_query && (!writes || self.physical()?.keeps_session());
        let kind = if writes { WorkKind::Write } else { WorkKind::Other };
        let result = if self.should_keep(may_drain) {
            self.attempt_keeping(kind, |physical| physical.run_script(script)).await
        } else {
            self.attempt(kind, |physical| physical.run_script(script)).await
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

    /// See [`PhysicalConnection::check`].
    pub(crate) async fn check(&mut self) -> Result<()> {
        if self.should_keep(true) {
            self.attempt_keeping(WorkKind::Other, |physical| physical.check()).await
        } else {
            self.attempt(WorkKind::Other, |physical| physical.check()).await
        }
    }

    /// Brings the builder of statements up to date.
    pub(crate) async fn refresh(&mut self) -> Result<()> {
        if self.physical()?.is_outdated() {
            self.attempt(WorkKind::Other, |physical| physical.refresh()).await
        } else {
            Ok(())
        }
    }

    /// See [`Step::WriteLatest`].
    pub(crate) async fn write_latest(&mut self, is_on: bool) -> Result<()> {
        self.control(Step::WriteLatest(is_on), self.depth).await
    }

    /// Runs a step. On success, the transaction depth is `depth`. A commit then also calls the
    /// functions of [`Self::after_commit`], and any other end of the transaction drops them.
    async fn control(&mut self, step: Step, depth: usize) -> Result<()> {
        let span = match step {
            Step::Begin(_) => recording::begin(Kind::Transaction, "BEGIN"),
            Step::Commit => recording::begin(Kind::Transaction, "COMMIT"),
            Step::Rollback => recording::begin(Kind::Transaction, "ROLLBACK"),
            _ => None,
        };

        let kind = match step {
            Step::Commit | Step::Rollback => WorkKind::EndOfTransaction,
            _ => WorkKind::Other,
        };
        let deferring = self.physical().ok().filter(|physical| physical.defers(step));
        let result = if let Some(physical) = deferring {
            // The step ends without any I/O, so it needs no time limit.
            let result = physical.control(step).await;
            self.conclude(kind, result)
        } else if self.should_keep(true) {
            self.attempt_keeping(kind, move |physical| physical.control(step)).await
        } else {
            self.attempt(kind, |physical| physical.control(step)).await
        };

        // The end of a transaction renews the bookmark of its writes; see `note_write`.
        if depth == 0 && std::mem::take(&mut self.has_tracked_write) {
            Current::note_write();
        }
        // A commit without an answer may have taken effect.
        result.map_err(|error| match error {
            Error::Timeout if step == Step::Commit => Error::Unconfirmed,
            Error::Connection(cause) if step == Step::Commit => unconfirmed(&cause),
            error => error,
        })?;
        if let Some(span) = span {
            span.end(recording::Outcome::Done);
        }
        self.depth = depth;

        if matches!(step, Step::Begin(_)) && self.physical()?.keeps_snapshot() {
            self.snapshot = Some(Snapshot { uses_session: self.has_state, ..Snapshot::default() });
        }
        if let (Step::RollbackTo(_), Some(snapshot)) = (step, &mut self.snapshot) {
            // That releases the locks if the savepoint was set before the first read.
            snapshot.keys.clear();
        }
        if depth > 0 {
            return Ok(());
        }
        self.snapshot = None;
        if step == Step::Commit {
            for call in self.after_commit.drain(..) {
                call();
            }
        } else {
            self.after_commit.clear();
        }
        Ok(())
    }

    /// Calls a function when the open transaction has committed, or at once if none is open.
    pub(crate) fn after_commit(&mut self, call: Box<dyn FnOnce() + Send>) {
        if self.depth == 0 { call() } else { self.after_commit.push(call) }
    }

    /// Begins a transaction or a savepoint.
    pub(crate) async fn begin(&mut self, isolation: Option<Isolation>) -> Result<()> {
        let step =
            if self.depth == 0 { Step::Begin(isolation) } else { Step::Savepoint(self.depth) };
        self.control(step, self.depth + 1).await
    }

    /// See [`PhysicalConnection::begin_anew`].
    pub(crate) async fn begin_anew(&mut self) -> Result<()> {
        let depth = self.depth;
        self.attempt(WorkKind::Other, |physical| physical.begin_anew(depth)).await?;
        if let Some(snapshot) = &mut self.snapshot {
            *snapshot = Snapshot { uses_session: snapshot.uses_session, ..Snapshot::default() };
        }
        Ok(())
    }

    /// See [`PhysicalConnection::limit_waits_for_ddl`].
    pub(crate) async fn limit_waits_for_ddl(&mut self) -> Result<()> {
        self.attempt(WorkKind::Other, |physical| physical.limit_waits_for_ddl()).await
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

        // By this savepoint, `take_back` notices if the other code has ended the transaction.
        if self.depth > 0 {
            self.begin(None).await?;
        }
        self.attempt(WorkKind::Other, |physical| physical.lend()).await?;

        Ticket::update(Ticket::add_effect);
        Ticket::update(Ticket::pin_connection);
        if let Some(snapshot) = &mut self.snapshot {
            snapshot.note(Usage::UNKNOWN, "");
        }
        self.is_lent = true;
        self.has_state = true;
        Ok(())
    }

    /// Returns to `depth` after other code has had the connection, and keeps its work.
    async fn take_back(&mut self, depth: usize) -> Result<()> {
        if depth == 0 {
            // This ends a transaction that the other code has left open. It may fail because there is
            // none, so its error matters only if the connection is unusable afterwards.
            if self.control(Step::Rollback, 0).await.is_err() {
                self.physical()?;
            }
            return Ok(());
        }

        // The savepoint is gone if the transaction has ended.
        self.control(Step::Release(depth), depth).await.map_err(|_| Error::Aborted)
    }

    /// Commits the transaction or savepoint that was begun at `depth`.
    pub(crate) async fn commit(&mut self, depth: usize) -> Result<()> {
        // A nested transaction that was dropped has left its savepoint open.
        self.roll_back(depth + 1).await?;
        let step = if depth == 0 { Step::Commit } else { Step::Release(depth) };
        self.control(step, depth).await
    }

    /// Rolls back everything that is deeper than `depth`.
    pub(crate) async fn roll_back(&mut self, depth: usize) -> Result<()> {
        // The work of other code is kept, unless more than the savepoint of `lend` is rolled back.
        let was_lent = std::mem::take(&mut self.is_lent);
        if was_lent && self.depth <= depth + 1 {
            return Box::pin(self.take_back(depth)).await;
        }
        if self.depth <= depth {
            return Ok(());
        }

        // A failed transaction accepts only a full rollback.
        if depth == 0 && matches!(self.state, State::Failed { .. }) {
            self.state = State::Ready;
        }
        let step = if depth == 0 { Step::Rollback } else { Step::RollbackTo(depth) };
        self.control(step, depth).await
    }

    /// Rolls back a savepoint after an unknown error. That fails if the error has ended the transaction.
    pub(crate) async fn recover(&mut self, depth: usize) -> Result<()> {
        if self.state == (State::Failed { deadlock: false }) {
            self.state = State::Ready;
        }
        self.roll_back(depth).await
    }

    /// Returns the connection to the pool. If the database still has work or a transaction of it,
    /// a task ends these first and keeps the place in the pool until then. That task is returned.
    fn give_up(&mut self) -> Option<tokio::task::JoinHandle<()>> {
        let held = self.held.take()?;
        let runtime = Handle::try_current().ok()?;
        let Held { physical, place } = held;

        if self.state == State::Ready && self.depth == 0 && !self.is_lent {
            place.release(physical, runtime);
            return None;
        }
        let task = match self.state {
            State::Unknown => runtime.spawn(boxed(running::stop(physical, place))),
            _ => runtime.spawn(boxed(running::roll_back(physical, place))),
        };
        Some(task)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.give_up();
    }
}
