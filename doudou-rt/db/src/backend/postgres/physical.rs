//! One connection to the server, with its transaction state.
//!
//! In PostgreSQL, any error aborts the transaction. The ORM, however, promises that a transaction
//! can continue after a data error such as `Duplicate`, as it can on SQLite. So each transaction
//! has an internal savepoint, the *guard*, which is always its newest savepoint. A failed statement
//! is rolled back to the guard. The guard is moved forward only after a statement that changed or
//! locked something. Moving it is deferred until the next statement, as are `BEGIN`, savepoints and
//! settings.
//!
//! Behind a connection pooler, a statement that may write is wrapped in a transaction. The `COMMIT`
//! is sent only after the statement's response, so that nothing commits after a timeout. Without
//! the pipeline, a read is wrapped too, because the pooler could otherwise prepare it in one
//! session and run it in another.

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{io, mem};

use doudou_connect::postgres::{self, SharedSocket};
use doudou_model::lexer::Syntax;
use futures_util::future::BoxFuture;
use sqlx::{Connection as _, PgConnection};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::exchange::{Command, IDLE, Trip, Work};
use super::execute::Memory;
use super::local::Local;
#[cfg(feature = "pipeline")]
use super::messages::Messages;
use super::request::Request;
use super::server::{self, Identity, Server};
use super::statements::Statements;
use super::{errors, position, raw_sql, settings};
use crate::driver::remote::{self, Activity, Tenure};
use crate::driver::replicas::Position;
use crate::driver::role::Role;
use crate::driver::{
    Attempt, Cancel, ConnectionSource as _, Damage, Failure, Outcome, PhysicalConnection, Script,
    Step, kill,
};
use crate::error::{Error, Index};
use crate::options::Isolation;
use crate::sql::{Effect, Statement};
use crate::table::Shape;
#[cfg(feature = "pipeline")]
use crate::{driver::BatchedRead, value::Fetched};

const SET_GUARD: &str = "SAVEPOINT doudou_0";
const RELEASE_GUARD: &str = "RELEASE doudou_0";
/// The longest time to wait for the server while closing or abandoning a connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct PostgresPhysical {
    pub(super) inner: PgConnection,
    /// The socket that the pipeline shares with `inner`, or `None` if the pipeline is off.
    pub(super) shared_socket: Option<SharedSocket>,
    pub(super) server: Arc<Server>,
    pub(super) tenure: Tenure,
    pub(super) role: Option<Role>,
    /// Whether the connection goes through a connection pooler such as `PgBouncer`.
    pub(super) is_pooled: bool,
    /// The server process of this connection, which is needed to cancel a statement. Behind a
    /// pooler, it is known only while a transaction is open.
    pub(super) identity: Option<Identity>,
    /// The handle that cancels this connection's statements, created once if the server process
    /// never changes. It is `None` behind a pooler.
    canceller: Option<Arc<dyn Cancel>>,
    /// Behind a pooler, the means to stop a statement even if no session is free.
    #[cfg(feature = "pipeline")]
    pub(super) cancel_request: Option<Box<postgres::CancelRequest>>,
    /// The value of [`Server::epoch`] when the cached statements were described. If the two differ,
    /// the cache is discarded.
    pub(super) epoch: u64,
    /// Whether the next round trip behind a pooler queries the server process if that is unknown.
    /// It isn't always done, because the query makes the transaction take its snapshot.
    pub(super) wants_identity: bool,
    /// A statement to run after each `BEGIN` behind a pooler. It sets the search path for that
    /// transaction.
    prelude: Option<String>,
    /// Whether the current statement is wrapped in a transaction of its own, whose `COMMIT` has not
    /// been sent yet.
    pub(super) is_wrapping: bool,
    /// Whether application code has had direct access to the sqlx connection since the ORM's last
    /// round trip. The session's state is then uncertain.
    pub(super) is_lent: bool,
    /// See [`PhysicalConnection::needs_reset`].
    pub(super) has_state: bool,
    reset_sql: Option<String>,
    pub(super) memory: Memory,
    pub(super) statements: Statements,
    /// Deferred commands, to be sent with the next round trip. The fields `guard` and `local`
    /// already reflect their effects.
    pub(super) pending: VecDeque<Command>,
    pub(super) trip: Trip,
    /// The transaction status after the last round trip, as in `ReadyForQuery`: `I` (idle), `T` (in
    /// a transaction) or `E` (failed).
    pub(super) status: u8,
    /// The state of the guard, the savepoint to which a failed statement rolls back. It is `None`
    /// outside a transaction.
    guard: Option<Guard>,
    pub(super) local: Local,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Guard {
    /// Nothing was changed or locked since the guard savepoint was set, so it needn't be moved
    /// before the next statement.
    Current,
    Behind,
}

/// Closes a connection gracefully, by sending `Terminate`.
pub(super) async fn close(connection: PgConnection, shared_socket: Option<SharedSocket>) {
    #[cfg(feature = "pipeline")]
    if let Some(mut shared_socket) = shared_socket {
        let mut messages = Messages(Vec::new());
        messages.terminate();
        let _ = timeout(CLOSE_TIMEOUT, shared_socket.send(&messages.0)).await;
        return;
    }
    remote::close(connection).await;
}

impl PostgresPhysical {
    pub(super) fn new(
        inner: PgConnection,
        shared_socket: Option<SharedSocket>,
        server: Arc<Server>,
        tenure: Tenure,
        is_pooled: bool,
        identity: Option<Identity>,
        prelude: Option<String>,
    ) -> Self {
        Self {
            inner,
            shared_socket,
            statements: Statements::new(
                server.target.statement_cache_capacity,
                server.target.wants_shared_socket,
            ),
            epoch: server.epoch.load(Ordering::Relaxed),
            canceller: identity.as_ref().map(kill::canceller::<Server>),
            server,
            tenure,
            #[cfg(feature = "pipeline")]
            cancel_request: None,
            role: None,
            is_pooled,
            identity,
            prelude,
            wants_identity: false,
            is_wrapping: false,
            is_lent: false,
            has_state: false,
            reset_sql: None,
            pending: VecDeque::new(),
            trip: Trip::default(),
            status: IDLE,
            memory: Memory::default(),
            guard: None,
            local: Local::default(),
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.guard.is_some()
    }

    fn failure(&mut self, error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
        if self.is_pooled {
            match errors::code(&error) {
                // The pooler's cached prepared statement is outdated.
                Some("0A000") => self.statements.generation += 1,
                // The pooler no longer keeps prepared statements, so stop naming them.
                Some("26000") => self.statements.are_kept = false,
                _ => {}
            }
        }
        if errors::has_new_columns(&error) {
            self.server.forget_statements();
        }
        // A query that `temp_file_limit` has stopped must not move to the primary.
        if self.server.remote.is_replica && errors::code(&error) == Some("53400") {
            return Error::Timeout.into();
        }
        let failure = errors::classify(error, shape, &self.server.remote.builder);
        self.server.remote.note(&failure.error, &mut self.tenure);
        failure
    }

    /// Converts an error after which the transaction cannot continue.
    fn fatal(&mut self, error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
        let Failure { error, damage } = self.failure(error, shape);
        // While `is_lent` is set, no fence query has confirmed that all responses were read. The
        // next response could belong to an earlier statement, so discard the connection.
        let least = if self.is_lent { Damage::Connection } else { Damage::Transaction };
        Failure { error, damage: damage.max(least) }
    }

    /// Sends the deferred commands now, in a round trip without a main statement.
    async fn send(&mut self, shape: Option<&'static Shape>) -> Result<(), Failure> {
        self.wants_identity = false;
        let result = Box::pin(self.exchange(Work::None)).await;
        result.map(drop).map_err(|error| self.fatal(error, shape))
    }

    /// Replaces the lost connection with a new one, waiting at most `limit`. The caller must be
    /// sure that nothing has taken effect on the old one.
    pub(super) async fn reconnect(&mut self, limit: Duration) -> io::Result<()> {
        self.server.remote.note(&Error::Connection(String::new()), &mut self.tenure);
        let physical =
            self.server.connect(limit, &Notify::new()).await.map_err(io::Error::other)?;
        let new: Self =
            *(physical as Box<dyn Any>).downcast().expect("a server has one type of connection");
        self.statements.move_to(&new.statements);
        self.inner = new.inner;
        self.shared_socket = new.shared_socket;
        #[cfg(feature = "pipeline")]
        {
            self.cancel_request = new.cancel_request;
        }
        self.tenure = new.tenure;
        Ok(())
    }

    fn begin(&mut self, level: Option<Isolation>) {
        let sql = match level {
            Some(level) => format!("BEGIN ISOLATION LEVEL {}", level.as_sql()).into(),
            None => "BEGIN".into(),
        };
        self.pending.push_back(Command::Begin(sql));
        if let Some(prelude) = self.prelude.clone() {
            self.defer(prelude);
        }
    }

    /// Ends the transaction by sending `commands`. If its `BEGIN` is still deferred, the server
    /// knows nothing of the transaction, and nothing is sent.
    async fn end(
        &mut self,
        commands: &[&'static str],
        shape: Option<&'static Shape>,
    ) -> Result<(), Failure> {
        // Forget the server process. Once the transaction ends, the pooler may give it to another
        // client, whose statement we must not cancel.
        if self.is_pooled {
            self.identity = None;
        }
        self.is_wrapping = false;
        self.local = Local::default();

        if matches!(self.pending.front(), Some(Command::Begin(_))) {
            self.pending.clear();
            return Ok(());
        }
        if commands.contains(&"ROLLBACK") {
            self.pending.clear();
        }
        for sql in commands {
            self.defer(*sql);
        }
        let result = self.send(shape).await;
        self.status = IDLE;
        result
    }

    /// Runs a statement. If it fails inside a transaction, only this statement is rolled back, and
    /// the transaction can continue.
    pub(super) async fn perform(&mut self, request: &Request) -> Result<Outcome, Failure> {
        let is_read = request.effect == Effect::None;
        if self.is_pooled && !is_read {
            raw_sql::refuse_state(request).map_err(Failure::refused)?;
        }
        if request.settings.iter().any(|(name, value)| name.contains('\0') || value.contains('\0'))
        {
            return Err(Failure::refused(Error::invalid("a setting cannot have a NUL character")));
        }

        let needs_transaction = self.is_pooled && (!is_read || self.shared_socket.is_none())
            || self.prelude.is_some()
            || !request.settings.is_empty();
        let mut is_wrapped = needs_transaction && self.guard.is_none();
        let mut may_retry = !request.is_simple;
        loop {
            self.is_wrapping = is_wrapped;
            self.prepare_attempt(request);
            let (result, is_stale) = match self.execute_or_conflict(request).await {
                Ok(result) => (result.map_err(|index| Error::Duplicate(index).into()), false),
                // Retry with unnamed statements.
                Err(error) if self.lacks_named_statements(&error) => {
                    (Err(self.failure(error, None)), true)
                }
                Err(error) if self.trip.has_failed_early() => {
                    let failure = self.fatal(error, None);
                    if is_wrapped && failure.damage != Damage::Connection {
                        self.roll_back().await?;
                    }
                    return Err(failure);
                }
                // A statement such as `VACUUM` must run without the transaction.
                Err(error)
                    if is_wrapped
                        && request.is_simple
                        && request.settings.is_empty()
                        && errors::refuses_transaction(&error) =>
                {
                    self.roll_back().await?;
                    is_wrapped = false;
                    continue;
                }
                Err(error) => {
                    let is_stale = mem::take(&mut may_retry) && errors::may_be_stale(&error);
                    (Err(self.failure(error, request.shape)), is_stale)
                }
            };
            if matches!(result, Err(Failure { damage: Damage::Connection, .. })) {
                return result;
            }

            // Keep or undo the statement's effects.
            if self.is_in_transaction() {
                if result.is_err() || request.effect == Effect::Passing {
                    self.roll_back().await?;
                } else if !is_read {
                    self.guard = Some(Guard::Behind);
                }
            } else if is_wrapped && result.is_ok() {
                self.end(&["COMMIT"], request.shape).await?;
            } else if is_wrapped {
                self.roll_back().await?;
            }

            if !is_stale {
                return result;
            }
            self.forget();
        }
    }

    /// Defers the commands that must precede a statement: its own `BEGIN` or a move of the guard,
    /// and then its settings.
    fn prepare_attempt(&mut self, request: &Request) {
        if self.is_wrapping {
            self.begin(None);
        } else if self.guard == Some(Guard::Behind) {
            self.defer(RELEASE_GUARD);
            self.set_guard();
        }

        // The query for the server process makes the transaction take its snapshot, so skip it
        // before `SET` and `LOCK`. After the snapshot, `SET TRANSACTION` would fail, and reads
        // after `LOCK` wouldn't see the latest rows.
        self.wants_identity = self.is_wrapping
            || request.effect == Effect::None
            || self.guard.is_some() && !request.precedes_snapshot();

        if self.local.differs(&request.settings) {
            self.pending.extend(self.local.change(&request.settings));
        }
        self.trip = Trip::default();
    }

    /// Whether an error shows that the session that the pooler assigned lacks our named prepared
    /// statements.
    fn lacks_named_statements(&self, error: &sqlx::Error) -> bool {
        self.statements.are_kept
            && matches!(self.trip.commands.front(), Some(Command::Identify))
            && errors::code(error) == Some("26000")
    }

    /// Undoes the last statement: rolls back to the guard savepoint, or rolls back the statement's
    /// own transaction. If that fails, the connection is discarded.
    async fn roll_back(&mut self) -> Result<(), Failure> {
        self.local.note_rollback();
        let result = if self.guard.is_some() {
            self.defer("ROLLBACK TO doudou_0");
            self.send(None).await
        } else {
            self.end(&["ROLLBACK"], None).await
        };
        result.map_err(|failure| Failure { damage: Damage::Connection, ..failure })
    }

    /// Runs a statement without the guard savepoint, for `SET TRANSACTION`, which doesn't work
    /// inside a savepoint. If the statement fails, the whole transaction is aborted.
    pub(super) async fn perform_unguarded(
        &mut self,
        request: &Request,
    ) -> Result<Outcome, Failure> {
        self.defer(RELEASE_GUARD);
        self.wants_identity = false;
        let done = self.execute(request).await.map_err(|error| self.fatal(error, None))?;
        self.cover_savepoint();
        Ok(done)
    }

    /// Sets a new guard savepoint after a statement that created or rolled back to another
    /// savepoint. The guard must always be the newest one.
    pub(super) fn cover_savepoint(&mut self) {
        self.local.note_rollback();
        if self.guard.is_some() {
            self.set_guard();
        }
    }

    fn set_guard(&mut self) {
        self.defer(SET_GUARD);
        self.guard = Some(Guard::Current);
    }

    /// Runs a statement. If it is an insert that skipped its row because of a conflict, the inner
    /// `Err` has the violated unique index.
    async fn execute_or_conflict(
        &mut self,
        request: &Request,
    ) -> sqlx::Result<Result<Outcome, Index>> {
        let done = self.execute(request).await?;
        if done.affected > 0 {
            return Ok(Ok(done));
        }
        let (Some(index), Some(shape)) = (request.conflict, request.shape) else {
            return Ok(Ok(done));
        };
        let table = self.server.remote.builder.full_name(shape);
        Ok(if Box::pin(self.diverts_inserts(&table)).await? { Ok(done) } else { Err(index) })
    }
}

impl PhysicalConnection for PostgresPhysical {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        let is_tentative = statement.is_tentative;
        let request = Request::new(statement, fetch);
        Box::pin(async move {
            self.perform(&request).await.map_err(|failure| match failure.error {
                // The statement alone was undone, and the caller can do its work with others.
                Error::Other(_) | Error::Raised { .. } | Error::Denied { .. }
                    if is_tentative
                        && failure.damage != Damage::Connection
                        && !self.trip.has_failed_early() =>
                {
                    Failure::refused(Error::Unsupported(failure.error.to_string()))
                }
                _ => failure,
            })
        })
    }

    #[cfg(feature = "pipeline")]
    fn run_together(&mut self, reads: Vec<BatchedRead>) -> Attempt<'_, Vec<Option<Fetched>>> {
        Box::pin(async move {
            if self.prelude.is_some() {
                return Ok(Vec::new());
            }
            let requests: Vec<_> = reads.into_iter().map(Request::from).collect();
            self.wants_identity = true;
            let outcomes =
                self.execute_all(&requests).await.map_err(|error| self.failure(error, None))?;
            Ok(outcomes.into_iter().map(|outcome| Some(outcome.rows)).collect())
        })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(raw_sql::run(self, script))
    }

    fn driver(&mut self) -> &mut dyn Any {
        &mut self.inner
    }

    fn lend(&mut self) -> Attempt<'_, ()> {
        self.has_state |= !self.is_pooled;
        Box::pin(async move {
            if !self.pending.is_empty() {
                self.send(None).await?;
            }
            // If the connection is still lent, sqlx knows the status. It may also have queued
            // messages, which a replay would discard.
            let was_lent = mem::replace(&mut self.is_lent, true);
            #[cfg(feature = "pipeline")]
            if !was_lent && let Some(shared_socket) = &mut self.shared_socket {
                let told = shared_socket.replay(&mut self.inner, &[], self.status).await;
                told.map_err(|error| self.fatal(error, None))?;
            }
            Ok(())
        })
    }

    fn needs_reset(&self) -> bool {
        self.has_state && !self.tenure.is_spoiled
    }

    fn reset(&mut self) -> BoxFuture<'_, sqlx::Result<()>> {
        self.has_state = false;
        Box::pin(settings::reset(&mut self.inner, &self.server.target, &mut self.reset_sql))
    }

    fn keeps_session(&self) -> bool {
        !self.is_pooled || self.is_in_transaction()
    }

    fn lacks_session(&self) -> bool {
        self.is_pooled && self.status == IDLE
    }

    fn has_settings(&self) -> bool {
        self.local.is_used()
    }

    fn only_reads(&self, sql: &str, _is_query: bool) -> bool {
        raw_sql::only_reads(sql)
    }

    fn canceller(&self) -> Option<Arc<dyn Cancel>> {
        self.canceller.clone().or_else(|| self.identity.as_ref().map(kill::canceller::<Server>))
    }

    fn may_commit(&self) -> bool {
        !self.is_wrapping
    }

    fn defers(&self, step: Step) -> bool {
        matches!(step, Step::Begin(_) | Step::Savepoint(_) | Step::Release(_)) && !self.is_lent
    }

    fn syntax(&self) -> Syntax {
        raw_sql::PLAIN
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        Box::pin(async move {
            self.local.note_rollback();
            match step {
                Step::Begin(level) => self.begin(level),
                // Release the guard savepoint first, which fails if the transaction is aborted.
                // `COMMIT` alone would then roll back without reporting an error.
                Step::Commit => self.end(&[RELEASE_GUARD, "COMMIT"], None).await?,
                // The ORM has no open transaction, but application code may have begun one through
                // sqlx. `BEGIN` avoids the server's warning about a `ROLLBACK` outside a
                // transaction.
                Step::Rollback if self.guard.is_none() => {
                    self.end(&["BEGIN", "ROLLBACK"], None).await?;
                }
                Step::Rollback => self.end(&["ROLLBACK"], None).await?,
                Step::WriteLatest(_) => return Ok(()),
                Step::Savepoint(_) | Step::Release(_) | Step::RollbackTo(_) => {
                    if matches!(step, Step::Savepoint(_)) {
                        self.defer(RELEASE_GUARD);
                    }
                    step.savepoint_sql().into_iter().for_each(|sql| self.defer(sql));
                }
            }
            if matches!(step, Step::Commit | Step::Rollback) {
                self.guard = None;
                return Ok(());
            }
            self.set_guard();
            // Send at once instead of deferring in two cases: a rollback to a savepoint must
            // release its locks promptly, and application code that used sqlx may have ended the
            // transaction.
            if self.is_lent || matches!(step, Step::RollbackTo(_)) {
                self.send(None).await?;
            }
            Ok(())
        })
    }

    fn position(&mut self) -> Attempt<'_, Position> {
        Box::pin(async move {
            let found = position::read(&mut self.inner, self.server.remote.is_replica).await;
            found.map_err(|error| self.fatal(error, None))
        })
    }

    fn activity(&mut self) -> Attempt<'_, Vec<Activity>> {
        Box::pin(async move {
            server::activity(&mut self.inner).await.map_err(|error| self.fatal(error, None))
        })
    }

    fn tenure(&mut self) -> Option<&mut Tenure> {
        Some(&mut self.tenure)
    }

    fn check(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            let found = server::is_read_only(&mut self.inner).await;
            let is_read_only = found.map_err(|error| self.fatal(error, None))?;
            if self.server.target.wants_replica() {
                return Ok(());
            }
            self.server.remote.check_role(is_read_only, &mut self.tenure)
        })
    }

    fn is_reusable(&self, idle: Duration) -> bool {
        self.server.remote.may_reuse(&self.tenure, idle)
            && !self.role.as_ref().is_some_and(Role::has_expired)
    }

    fn test(&mut self, idle: Duration) -> Option<BoxFuture<'_, bool>> {
        let Self { inner, server, role, tenure, .. } = self;
        if server.remote.is_search_due(tenure) {
            return Some(remote::search_writer(server, inner));
        }
        let Some(role) = role.as_mut().filter(|role| role.is_due()) else {
            return server.remote.test(inner, idle);
        };
        let server = &**server;
        Some(Box::pin(async move {
            role.confirm(&server.remote, postgres::rank(inner, &server.present_target())).await
        }))
    }

    fn shrink(&mut self) {
        self.inner.shrink_buffers();
    }

    fn stop(mut self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn PhysicalConnection>>> {
        Box::pin(async move {
            #[cfg(feature = "pipeline")]
            if self.shared_socket.is_some() && self.trip.awaits_identity() {
                let _ = timeout(CLOSE_TIMEOUT, self.receive(|trip| !trip.awaits_identity())).await;
            }
            // The pooler forgets the key when the socket closes, and then gives this session to no
            // other client. Without an identity, the statement may be a commit.
            #[cfg(feature = "pipeline")]
            if let (Some(request), Some(_)) = (&self.cancel_request, &self.identity) {
                request.send().await;
            }
            let server = Arc::clone(&self.server);
            let tenure = self.tenure.clone();
            let identity = self.identity.take();
            drop(self);
            kill::stop(server, identity?, tenure).await
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(close(self.inner, self.shared_socket))
    }
}
