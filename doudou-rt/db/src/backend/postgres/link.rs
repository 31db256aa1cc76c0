//! A connection to the server.
//!
//! Any error aborts a transaction, but the data layer promises that it can continue after an error
//! in the data. So the newest savepoint of a transaction is always the guard, to which a failed
//! statement rolls back. Moving the guard costs a round trip, and is needed only after a statement
//! that changed or locked something.
//!
//! A pooler may give each transaction another session. There, every statement runs in a
//! transaction and is prepared anew, or it could be confused with that of another client.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::postgres::{PgStatement, PgTypeInfo};
use sqlx::{
    AssertSqlSafe, Connection as _, Either, Execute, Executor as _, PgConnection, Postgres,
    SqlSafeStr as _, SqlStr, Statement as _,
};

use super::rows::Rows;
use super::server::{self, Identity, Server};
use super::{casts, errors, handwritten, wire};
use crate::driver::remote::{self, Tenure};
use crate::driver::{Attempt, Damage, Failure, Link, Outcome, Prepared, Script, Step};
use crate::error::{Error, Index};
use crate::sql::{Effect, Statement};
use crate::table::Shape;
use crate::value::Fetched;

const SET_GUARD: &str = "SAVEPOINT doudou_0";
const RELEASE_GUARD: &str = "RELEASE doudou_0";

pub(super) struct PostgresLink {
    pub(super) inner: PgConnection,
    server: Arc<Server>,
    tenure: Tenure,
    /// Whether a pooler is in between.
    pub(super) is_pooled: bool,
    /// Behind a pooler, it is known only while a transaction is open.
    identity: Option<Identity>,
    prepared: Prepared,
    /// `None` outside a transaction.
    guard: Option<Guard>,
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
}

impl PostgresLink {
    pub(super) fn new(
        inner: PgConnection,
        server: Arc<Server>,
        tenure: Tenure,
        (is_pooled, identity): (bool, Option<Identity>),
    ) -> Self {
        let (prepared, guard) = (Prepared::default(), None);
        Self { inner, server, tenure, is_pooled, identity, prepared, guard }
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

    async fn begin(&mut self, sql: String) -> Result<(), Failure> {
        if !self.is_pooled {
            return self.send(sql, None).await;
        }
        let found = server::begin_and_identify(&mut self.inner, &sql).await;
        self.identity = found.map_err(|error| self.fatal(error, None))?;
        Ok(())
    }

    async fn end(&mut self, sql: String, shape: Option<&'static Shape>) -> Result<(), Failure> {
        // The pooler may hand the session to another client at any moment from now on.
        self.identity.take_if(|_| self.is_pooled);
        self.send(sql, shape).await
    }

    /// Runs a statement. If it fails, the transaction is as it was before.
    pub(super) async fn perform(&mut self, request: &Request) -> Result<Outcome, Failure> {
        let is_wrapped = self.is_pooled && self.guard.is_none() && !request.is_simple;
        let mut may_retry = self.inner.cached_statements_size() > 0 && !request.is_simple;
        loop {
            if is_wrapped {
                Box::pin(self.begin("BEGIN".into())).await?;
            } else if self.guard == Some(Guard::Behind) {
                self.send(format!("{RELEASE_GUARD}; {SET_GUARD}"), None).await?;
                self.guard = Some(Guard::Current);
            }
            let (result, is_stale) = match (self.execute(request).await, request.conflict) {
                (Ok(done), Some(index)) if done.affected == 0 => {
                    (Err(Error::Duplicate(index).into()), false)
                }
                (Ok(done), _) => (Ok(done), false),
                (Err(error), _) => {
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
                (Ok(_), _) if request.effect == Effect::Lasting => self.guard = Some(Guard::Behind),
                _ => self.roll_back("ROLLBACK TO doudou_0").await?,
            }
            if !is_stale {
                return result;
            }
            let cleared = Box::pin(self.inner.clear_cached_statements()).await;
            cleared.map_err(|error| self.fatal(error, None))?;
        }
    }

    /// Undoes a statement. A session that refuses this is not used again.
    async fn roll_back(&mut self, sql: &str) -> Result<(), Failure> {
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
        if self.guard.is_some() {
            self.send(SET_GUARD.into(), None).await?;
            self.guard = Some(Guard::Current);
        }
        Ok(())
    }

    async fn execute(&mut self, request: &Request) -> sqlx::Result<Outcome> {
        let Request { text, values, fetch, .. } = request;
        if request.is_simple {
            return self.collect(text.clone(), false).await;
        }
        let mut statement = self.prepare(text.clone(), values.len()).await?;
        let mut bound = wire::bind(values, parameters(&statement));
        let misfits = bound.as_ref().err().map_or(&[][..], Vec::as_slice);
        let columns = if *fetch { statement.columns() } else { &[] };
        if let Some(text) =
            casts::through_text(text.as_str(), (parameters(&statement), misfits), columns)
        {
            statement = self.prepare(AssertSqlSafe(text).into_sql_str(), values.len()).await?;
            bound = wire::bind(values, parameters(&statement));
        }
        let arguments = bound.map_err(|misfits| {
            sqlx::Error::InvalidArgument(format!(
                "the argument {} does not fit its type; an array needs a `Vec` with rows of one length",
                misfits[0] + 1
            ))
        })?;
        let is_kept = self.inner.cached_statements_size() > 0;
        let query = sqlx::query_with(statement.into_sql(), arguments).persistent(is_kept);
        self.collect(query, *fetch).await
    }

    /// Prepares a statement unless it is kept already.
    async fn prepare(&mut self, text: SqlStr, arguments: usize) -> sqlx::Result<PgStatement> {
        if self.prepared.make_room(text.as_str(), arguments) {
            Box::pin(self.inner.clear_cached_statements()).await?;
        }
        self.inner.prepare(text).await
    }

    async fn collect<'q>(
        &mut self,
        query: impl Execute<'q, Postgres> + 'q,
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        let (mut rows, mut affected) = (Vec::new(), 0);
        let mut results = self.inner.fetch_many(query);
        while let Some(result) = results.try_next().await? {
            match result {
                Either::Left(done) => affected += done.rows_affected(),
                Either::Right(row) if fetch => rows.push(row),
                Either::Right(_) => {}
            }
        }
        Ok(Outcome { rows: Fetched(Box::new(Rows::new(rows))), affected, id: 0, has_star: false })
    }
}

fn parameters(statement: &PgStatement) -> &[PgTypeInfo] {
    statement.parameters().and_then(Either::left).unwrap_or_default()
}

impl Link for PostgresLink {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        let Statement { text, values, shape, conflict, effect } = statement;
        let shape = Some(shape);
        let request = Request { text, values, fetch, is_simple: false, effect, shape, conflict };
        Box::pin(async move { self.perform(&request).await })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(handwritten::run(self, script))
    }

    fn driver(&mut self) -> &mut dyn Any {
        &mut self.inner
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        Box::pin(async move {
            match (step, step.savepoint_sql()) {
                (Step::Begin(level), _) => {
                    let level = level.map(|level| format!(" ISOLATION LEVEL {}", level.as_sql()));
                    let begun = format!("BEGIN{}; {SET_GUARD}", level.unwrap_or_default());
                    self.begin(begun).await?;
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
