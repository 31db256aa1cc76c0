//! A connection to the server.
//!
//! Any error aborts a transaction, but the data layer promises that it can continue after an error
//! in the data. So the newest savepoint of a transaction is always the guard, to which a failed
//! statement rolls back. Moving the guard costs a round trip, and is needed only after a statement
//! that changed or locked something.
//!
//! A pooler may give each transaction another session. There, every statement runs in a
//! transaction and is prepared anew, or it could be confused with that of another client.
//!
//! With the guard, code that was tested on SQLite can continue after `Duplicate` here too.

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection, SqlStr};
use tokio::sync::Notify;

use super::execute::Memory;
use super::local::Local;
use super::server::{self, Identity, Server};
use super::{errors, handwritten};
use crate::driver::remote::{self, Tenure};
use crate::driver::{Attempt, Cancel, Damage, Failure, Link, Outcome, Script, Source as _, Step};
use crate::error::{Error, Index};
use crate::sql::{Effect, Settings, Statement};
use crate::table::Shape;

const SET_GUARD: &str = "SAVEPOINT doudou_0";
const RELEASE_GUARD: &str = "RELEASE doudou_0";

pub(super) struct PostgresLink {
    pub(super) inner: PgConnection,
    server: Arc<Server>,
    pub(super) tenure: Tenure,
    /// Whether a pooler is in between.
    pub(super) is_pooled: bool,
    /// Behind a pooler, it is known only while a transaction is open.
    identity: Option<Identity>,
    /// The statements that follow each `BEGIN` behind a pooler.
    prelude: String,
    /// Whether a single statement is in a transaction of its own that has not begun to commit.
    is_wrapping: bool,
    pub(super) memory: Memory,
    /// `None` outside a transaction.
    guard: Option<Guard>,
    local: Local,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Guard {
    /// A rollback to the guard would undo nothing.
    Current,
    Behind,
}

/// A statement with numbered placeholders.
pub(super) struct Request {
    pub(super) text: SqlStr,
    pub(super) values: Vec<Value>,
    pub(super) fetch: bool,
    /// Whether it is sent as one message, without being prepared.
    pub(super) is_simple: bool,
    pub(super) effect: Effect,
    pub(super) shape: Option<&'static Shape>,
    /// The index to report if the statement changes no row.
    pub(super) conflict: Option<Index>,
    pub(super) settings: Settings,
}

impl Request {
    /// Whether it must be able to come before the snapshot of its transaction.
    fn precedes_snapshot(&self) -> bool {
        let first = self.text.as_str().split_whitespace().next().unwrap_or_default();
        ["SET", "LOCK"].iter().any(|word| first.eq_ignore_ascii_case(word))
    }
}

impl PostgresLink {
    pub(super) fn new(
        inner: PgConnection,
        server: Arc<Server>,
        tenure: Tenure,
        (is_pooled, identity): (bool, Option<Identity>),
        prelude: String,
    ) -> Self {
        Self {
            inner,
            server,
            tenure,
            is_pooled,
            identity,
            prelude,
            is_wrapping: false,
            memory: Memory::default(),
            guard: None,
            local: Local::default(),
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.guard.is_some()
    }

    fn failure(&mut self, error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
        let failure = errors::classify(error, shape, &self.server.remote.builder);
        self.server.remote.note(&failure.error, &mut self.tenure);
        failure
    }

    /// Converts an error after which the transaction cannot continue.
    fn fatal(&mut self, error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
        let Failure { error, damage } = self.failure(error, shape);
        Failure { error, damage: damage.max(Damage::Transaction) }
    }

    /// Runs statements that control the transaction.
    async fn send(&mut self, sql: String, shape: Option<&'static Shape>) -> Result<(), Failure> {
        let result = self.inner.execute(AssertSqlSafe(sql)).await;
        result.map(drop).map_err(|error| self.fatal(error, shape))
    }

    /// Runs statements, and then identifies the open transaction behind a pooler.
    async fn identify_after(&mut self, sql: String) -> Result<(), Failure> {
        let found = server::identify_after(&mut self.inner, &sql).await;
        self.identity = found.map_err(|error| self.fatal(error, None))?;
        Ok(())
    }

    /// Begins a transaction behind a pooler. One that has no session to give closes the connection.
    /// Nothing has run then, so another connection takes its place within `DB_WAIT_MS`.
    async fn begin_pooled(&mut self, sql: String) -> Result<(), Failure> {
        let start = Instant::now();
        let is_wrapping = self.is_wrapping;
        loop {
            let begun = match is_wrapping {
                true => self.identify_after(sql.clone()).await,
                false => self.send(sql.clone(), None).await,
            };
            let time_left = self.server.wait.checked_sub(start.elapsed());
            let (Err(Failure { error: Error::Connection(_), .. }), Some(time_left)) =
                (&begun, time_left)
            else {
                return begun;
            };
            let link = self.server.connect(time_left, &Notify::new()).await;
            let link = link.map_err(|error| Failure { error, damage: Damage::Connection })?;
            *self = *(link as Box<dyn Any>).downcast().expect("a server has one type of link");
            self.is_wrapping = is_wrapping;
        }
    }

    async fn end(&mut self, sql: String, shape: Option<&'static Shape>) -> Result<(), Failure> {
        // The pooler may hand the session to another client at any moment from now on.
        self.identity.take_if(|_| self.is_pooled);
        self.is_wrapping = false;
        self.local = Local::default();
        self.send(sql, shape).await
    }

    /// Runs a statement. If it fails, the transaction is as it was before.
    pub(super) async fn perform(&mut self, request: &Request) -> Result<Outcome, Failure> {
        if self.is_pooled {
            handwritten::refuse_state(request).map_err(Failure::refused)?;
        }
        if request.settings.iter().any(|(name, value)| name.contains('\0') || value.contains('\0'))
        {
            return Err(Failure::refused(Error::invalid("a setting cannot have a NUL character")));
        }
        let mut is_wrapped =
            (self.is_pooled || !request.settings.is_empty()) && self.guard.is_none();
        let mut may_retry = self.inner.cached_statements_size() > 0 && !request.is_simple;
        loop {
            self.is_wrapping = is_wrapped;
            if is_wrapped && self.is_pooled {
                Box::pin(self.begin_pooled(format!("BEGIN{}", self.prelude))).await?;
            } else if self.guard == Some(Guard::Behind) {
                self.send(format!("{RELEASE_GUARD}; {SET_GUARD}"), None).await?;
                self.guard = Some(Guard::Current);
            }
            // This takes the snapshot. After it, `SET TRANSACTION` would fail, and `LOCK` would not
            // bring the latest rows.
            if self.is_pooled
                && self.guard.is_some()
                && self.identity.is_none()
                && !request.precedes_snapshot()
            {
                Box::pin(self.identify_after(String::new())).await?;
            }
            if self.local.differs(&request.settings) {
                Box::pin(self.assume(&request.settings)).await?;
            }
            let (result, is_stale) = match self.execute_or_conflict(request).await {
                Ok(result) => (result.map_err(|index| Error::Duplicate(index).into()), false),
                Err(error)
                    if is_wrapped
                        && request.is_simple
                        && request.settings.is_empty()
                        && errors::refuses_transaction(&error) =>
                {
                    self.roll_back("ROLLBACK").await?;
                    is_wrapped = false;
                    continue;
                }
                Err(error) => {
                    let is_stale = std::mem::take(&mut may_retry) && errors::may_be_stale(&error);
                    (Err(self.failure(error, request.shape)), is_stale)
                }
            };
            match (&result, self.guard) {
                (Err(Failure { damage: Damage::Connection, .. }), _) => return result,
                (Ok(_), None) if is_wrapped => self.end("COMMIT".into(), request.shape).await?,
                (Err(_), None) if is_wrapped => self.roll_back("ROLLBACK").await?,
                (_, None) => {}
                (Ok(_), _) if request.effect == Effect::None => {}
                (Ok(_), _) if request.effect != Effect::Passing => self.guard = Some(Guard::Behind),
                _ => self.roll_back("ROLLBACK TO doudou_0").await?,
            }
            if !is_stale {
                return result;
            }
            let cleared = self.forget().await;
            cleared.map_err(|error| self.fatal(error, None))?;
        }
    }

    /// Changes the settings of the transaction, or begins one with them for a single statement.
    async fn assume(&mut self, settings: &Settings) -> Result<(), Failure> {
        let begin = if self.is_wrapping && !self.is_pooled { "BEGIN;" } else { "" };
        let Err(error) = self.local.change(&mut self.inner, begin, settings).await else {
            return Ok(());
        };
        let failure = self.fatal(error, None);
        if self.is_wrapping && failure.damage != Damage::Connection {
            self.roll_back("ROLLBACK").await?;
        }
        Err(failure)
    }

    /// Undoes a statement. A session that refuses this is not used again.
    async fn roll_back(&mut self, sql: &str) -> Result<(), Failure> {
        self.local.note_rollback();
        let result = match self.guard {
            Some(_) => self.send(sql.into(), None).await,
            None => self.end(sql.into(), None).await,
        };
        result.map_err(|failure| Failure { damage: Damage::Connection, ..failure })
    }

    /// Runs a statement that has no effect below a savepoint. If it fails, so does the transaction.
    pub(super) async fn perform_unguarded(
        &mut self,
        request: &Request,
    ) -> Result<Outcome, Failure> {
        self.send(RELEASE_GUARD.into(), None).await?;
        let done = self.execute(request).await.map_err(|error| self.fatal(error, None))?;
        self.cover_savepoint().await.map(|()| done)
    }

    /// Sets a new guard after a statement that left another savepoint as the newest.
    pub(super) async fn cover_savepoint(&mut self) -> Result<(), Failure> {
        self.local.note_rollback();
        if self.guard.is_some() {
            self.send(SET_GUARD.into(), None).await?;
            self.guard = Some(Guard::Current);
        }
        Ok(())
    }

    /// Runs a statement. The inner error is the index of a conflict that an insert has skipped.
    async fn execute_or_conflict(
        &mut self,
        request: &Request,
    ) -> sqlx::Result<Result<Outcome, Index>> {
        let done = self.execute(request).await?;
        let conflict = request.conflict.zip(request.shape).filter(|_| done.affected == 0);
        let Some((index, shape)) = conflict else { return Ok(Ok(done)) };
        let table = self.server.remote.builder.full_name(shape);
        Ok(if Box::pin(self.diverts_inserts(&table)).await? { Ok(done) } else { Err(index) })
    }
}

impl Link for PostgresLink {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        let Statement { text, values, shape, conflict, effect, settings } = statement;
        let shape = Some(shape);
        let request =
            Request { text, values, fetch, is_simple: false, effect, shape, conflict, settings };
        Box::pin(async move { self.perform(&request).await })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(handwritten::run(self, script))
    }

    fn driver(&mut self) -> &mut dyn Any {
        &mut self.inner
    }

    fn keeps_session(&self) -> bool {
        !self.is_pooled || self.is_in_transaction()
    }

    fn has_settings(&self) -> bool {
        self.local.is_used()
    }

    fn only_reads(&self, sql: &str) -> bool {
        // A function may write.
        !sql.contains('(')
            && sql.split_whitespace().next().is_some_and(|word| word.eq_ignore_ascii_case("SELECT"))
    }

    fn canceller(&self) -> Option<Arc<dyn Cancel>> {
        Some(remote::canceller(&self.server, self.identity.as_ref()?))
    }

    fn may_commit(&self) -> bool {
        !self.is_wrapping
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        Box::pin(async move {
            self.local.note_rollback();
            match (step, step.savepoint_sql()) {
                (Step::Begin(level), _) => {
                    let level = level.map(|level| format!(" ISOLATION LEVEL {}", level.as_sql()));
                    let begun =
                        format!("BEGIN{}{}; {SET_GUARD}", level.unwrap_or_default(), self.prelude);
                    match self.is_pooled {
                        true => Box::pin(self.begin_pooled(begun)).await?,
                        false => self.send(begun, None).await?,
                    }
                }
                // A bare `COMMIT` of an aborted transaction would roll back without an error.
                (Step::Commit, _) => self.end(format!("{RELEASE_GUARD}; COMMIT"), None).await?,
                // Other code may have begun a transaction. Without one, the server would warn.
                (Step::Rollback, _) if self.guard.is_none() => {
                    self.end("BEGIN; ROLLBACK".into(), None).await?;
                }
                (Step::Rollback, _) => self.end("ROLLBACK".into(), None).await?,
                (Step::Savepoint(_), Some(sql)) => {
                    self.send(format!("{RELEASE_GUARD}; {sql}; {SET_GUARD}"), None).await?;
                }
                (_, Some(sql)) => self.send(format!("{sql}; {SET_GUARD}"), None).await?,
                (_, None) => return Ok(()),
            }
            self.guard = (!matches!(step, Step::Commit | Step::Rollback)).then_some(Guard::Current);
            Ok(())
        })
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
    }

    fn test(&mut self, idle: Duration) -> Option<BoxFuture<'_, bool>> {
        self.server.remote.test(&mut self.inner, idle)
    }

    fn stop(self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn Link>>> {
        let Self { server, identity, .. } = *self;
        Box::pin(async move { remote::stop(server, identity?).await })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        remote::close(self.inner)
    }
}
