//! A connection to the server.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::mysql::MySqlArguments;
use sqlx::{
    Arguments as _, AssertSqlSafe, Connection as _, Execute, Executor as _, MySql, MySqlConnection,
    SqlSafeStr, SqlStr,
};

use super::fence::Fence;
use super::identity::{self, Identity};
use super::prediction::Inspections;
use super::rows::Responses;
use super::server::Server;
use super::session::{self, Variables};
use super::{errors, handwritten, position, read_back, state};
use crate::driver::remote::{self, Activity, Tenure};
use crate::driver::replicas::Position;
use crate::driver::role::Role;
use crate::driver::{
    Attempt, Cancel, Damage, Failure, Keep, Link, Outcome, Predictor, Prepared, Script, Step, kill,
};
use crate::error::{BoxError, Error};
use crate::options::Isolation;
use crate::sql::Statement;
use crate::table::Shape;
use crate::value::Fetched;

pub(super) struct MySqlLink {
    pub(super) inner: MySqlConnection,
    server: Arc<Server>,
    pub(super) variables: Variables,
    pub(super) identity: Option<Identity>,
    canceller: Option<Arc<dyn Cancel>>,
    pub(super) tenure: Tenure,
    prepared: Prepared,
    /// The isolation level of the open transaction: `Some(None)` for the session's.
    transaction: Option<Option<Isolation>>,
    /// The steps that are sent with or before the next statement. A release may wait for the next
    /// savepoint, but can't be omitted: a full-text index loses rows if a savepoint is replaced.
    pending: Vec<Step>,
    writes_latest: bool,
    /// Whether raw SQL has set a session variable. In another charset, an argument and a literal
    /// would store different texts.
    pub(super) has_own_settings: bool,
    pub(super) role: Option<Role>,
    pub(super) fence: Option<Fence>,
    pub(super) inspections: Option<Inspections>,
    /// The statements that clear the session state of the current user.
    pub(super) undo: BTreeSet<String>,
    /// While sqlx has the connection, the [`state::counters`] from before.
    lent_at: Option<Vec<String>>,
}

impl MySqlLink {
    pub(super) fn new(
        inner: MySqlConnection,
        server: Arc<Server>,
        variables: Variables,
        identity: Option<Identity>,
        mut tenure: Tenure,
    ) -> Self {
        tenure.session = identity.as_ref().map(Identity::session);
        Self {
            inner,
            server,
            variables,
            canceller: identity.as_ref().map(kill::canceller::<Server>),
            identity,
            tenure,
            prepared: Prepared::default(),
            transaction: None,
            pending: Vec::new(),
            writes_latest: false,
            has_own_settings: false,
            role: None,
            fence: None,
            inspections: None,
            undo: BTreeSet::new(),
            lent_at: None,
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Notes that other code may change the settings of the session.
    pub(super) fn distrust_session(&mut self) {
        if let Some(inspections) = &mut self.inspections {
            inspections.distrust();
        }
    }

    pub(super) fn check_size(&self, text: &str, values: &[Value]) -> Result<(), Failure> {
        self.server.remote.builder.can.check_size(text, values).map_err(Failure::refused)
    }

    pub(super) fn failure(&mut self, error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
        if self.server.remote.is_replica && errors::is_stopped(&error) {
            return Error::Timeout.into();
        }
        let failure = errors::classify(error, shape);
        self.server.remote.note(&failure.error, &mut self.tenure);
        failure
    }

    /// Returns whether a statement is to stay prepared, and makes room for it.
    pub(super) async fn admit(&mut self, text: &str, arguments: usize) -> sqlx::Result<bool> {
        let keep = self.prepared.admit(text, arguments);
        if keep == Keep::Alone {
            Box::pin(self.inner.clear_cached_statements()).await?;
        }
        Ok(keep != Keep::No)
    }

    /// Runs a statement as a prepared one.
    pub(super) async fn run_prepared(
        &mut self,
        (text, values): (SqlStr, &[Value]),
        is_kept: bool,
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        let arguments = bind(values).map_err(sqlx::Error::Encode)?;
        self.collect(sqlx::query_with(text, arguments).persistent(is_kept), fetch).await
    }

    /// Runs a statement of the builder. It can meet the limit of [`Self::prepare`] only before it
    /// has any effect, so it is repeated then.
    async fn run_built(&mut self, statement: &Statement, fetch: bool) -> sqlx::Result<Outcome> {
        let Statement { text, values, .. } = statement;
        let is_kept = self.admit(text.as_str(), values.len()).await?;
        loop {
            match self.run_prepared((text.clone(), values), is_kept, fetch).await {
                Err(error)
                    if errors::number(&error) == Some(errors::TOO_MANY_PREPARED)
                        && self.inner.cached_statements_size() > 0 =>
                {
                    Box::pin(self.inner.clear_cached_statements()).await?;
                }
                result => return result,
            }
        }
    }

    /// Prepares a statement unless it is kept already. The server limits the number of prepared
    /// statements of all sessions together, so at that limit this one gives up its own.
    pub(super) async fn prepare(&mut self, text: SqlStr) -> sqlx::Result<()> {
        match self.inner.prepare(text.clone()).await {
            Err(error) if errors::number(&error) == Some(errors::TOO_MANY_PREPARED) => {
                Box::pin(self.inner.clear_cached_statements()).await?;
                self.inner.prepare(text).await.map(drop)
            }
            result => result.map(drop),
        }
    }

    /// Runs a query. It moves into sqlx's stream at once, which keeps the future small.
    pub(super) fn collect<'q>(
        &'q mut self,
        query: impl Execute<'q, MySql> + 'q,
        fetch: bool,
    ) -> impl Future<Output = sqlx::Result<Outcome>> {
        // `execute` would wrap this stream in two more.
        let results = self.inner.fetch_many(query);
        async move {
            let mut responses = Responses::default();
            responses.receive(results, fetch).await?;
            Ok(responses.into_outcome(|rows, _| Fetched(Box::new(rows))))
        }
    }

    /// Runs statements that have neither arguments nor rows.
    pub(super) async fn send(&mut self, sql: impl SqlSafeStr) -> Result<(), Failure> {
        let sent =
            Responses::default().receive(self.inner.fetch_many(sql.into_sql_str()), false).await;
        sent.map_err(|error| self.failure(error, None))
    }

    /// Runs the pending steps and then `sql`, in one round trip.
    async fn send_pending(
        &mut self,
        mut sql: String,
        write: Option<&Statement>,
    ) -> Result<Responses, Failure> {
        let steps = self.pending.len();
        while let Some(step) = self.pending.pop().and_then(|step| self.step_sql(step)) {
            sql.insert_str(0, if sql.is_empty() { "" } else { "; " });
            sql.insert_str(0, step.as_str());
        }
        let mut responses = Responses::default();
        let sent = responses.receive(self.inner.fetch_many(AssertSqlSafe(sql)), true).await;
        let mut failure = match (sent, write) {
            (Ok(()), _) => return Ok(responses),
            (Err(error), Some(write)) => self.failure_of(write, error),
            (Err(error), None) => self.failure(error, None),
        };
        if responses.count < steps {
            // The transaction or one of its savepoints is missing.
            failure.damage = failure.damage.max(Damage::Transaction);
        }
        Err(failure)
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        if !self.pending.is_empty() {
            Box::pin(self.send_pending(String::new(), None)).await?;
        }
        Ok(())
    }

    fn failure_of(&mut self, statement: &Statement, error: sqlx::Error) -> Failure {
        match statement.conflict {
            Some(index) if errors::number(&error) == Some(errors::MULTIROW_SUBQUERY) => {
                Error::Duplicate(index).into()
            }
            _ => self.failure(error, Some(statement.shape)),
        }
    }

    async fn counters(&mut self) -> Result<Vec<String>, Failure> {
        state::counters(&mut self.inner).await.map_err(|error| self.failure(error, None))
    }

    /// Runs the SQL of a step, with the part that a Galera cluster adds to it.
    async fn send_step(&mut self, step: Step, sql: SqlStr) -> Result<(), Failure> {
        if matches!(step, Step::Commit | Step::Rollback) {
            self.pending.clear();
        } else if !self.pending.is_empty() {
            return Box::pin(self.send_pending(sql.as_str().to_owned(), None)).await.map(drop);
        }
        match (&mut self.fence, step) {
            (Some(fence), Step::Begin(_)) => {
                let begun = fence.begin(&mut self.inner, sql.as_str()).await;
                // The table may be gone.
                self.tenure.is_spoiled |= begun.is_err();
                return begun.map_err(|error| self.failure(error, None));
            }
            (Some(fence), Step::Commit) => match fence.pass(&mut self.inner).await {
                Ok(true) => {}
                Ok(false) => return Err(Error::Deadlock.into()),
                Err(error) => return Err(self.failure(error, None)),
            },
            _ => {}
        }
        self.send(sql).await
    }

    fn note_step(&mut self, step: Step) {
        match step {
            Step::Begin(level) => {
                self.transaction = Some(level);
                self.tenure.is_spoiled |= level.is_some() && self.variables.is_vitess;
            }
            Step::Commit | Step::Rollback => (self.transaction, self.writes_latest) = (None, false),
            Step::WriteLatest(is_on) => self.writes_latest = is_on,
            _ => {}
        }
    }

    /// Returns the SQL of a step, unless it needs none.
    fn step_sql(&self, step: Step) -> Option<SqlStr> {
        let built = |sql: String| AssertSqlSafe(sql).into_sql_str();
        // Without `AND NO CHAIN NO RELEASE`, `completion_type` would decide.
        Some(SqlStr::from_static(match step {
            Step::Begin(None) => "START TRANSACTION",
            Step::Begin(Some(level)) => {
                let level = level.as_sql();
                return Some(built(format!(
                    "SET TRANSACTION ISOLATION LEVEL {level}; START TRANSACTION"
                )));
            }
            Step::Commit if self.variables.lacks_chaining => "COMMIT",
            Step::Rollback if self.variables.lacks_chaining => "ROLLBACK; SET autocommit = 1",
            Step::Commit => "COMMIT AND NO CHAIN NO RELEASE",
            // A statement that failed may have left these settings behind.
            Step::Rollback if self.writes_latest => {
                "ROLLBACK AND NO CHAIN NO RELEASE; SET autocommit = 1, innodb_snapshot_isolation = 1"
            }
            Step::Rollback => "ROLLBACK AND NO CHAIN NO RELEASE; SET autocommit = 1",
            Step::WriteLatest(_) if !self.variables.checks_snapshot => return None,
            Step::WriteLatest(true) => "SET innodb_snapshot_isolation = 0",
            Step::WriteLatest(false) => "SET innodb_snapshot_isolation = 1",
            // Most writes in a transaction take these two.
            Step::Savepoint(1) => "SAVEPOINT doudou_1",
            Step::Release(1) => "RELEASE SAVEPOINT doudou_1",
            _ => return step.savepoint_sql().map(built),
        }))
    }
}

pub(super) fn bind(values: &[Value]) -> Result<MySqlArguments, BoxError> {
    let mut arguments = MySqlArguments::default();
    arguments.reserve(values.len(), values.len() * 16);
    for value in values {
        match value {
            Value::BigInt(Some(number)) => arguments.add(*number),
            Value::BigUnsigned(Some(number)) => arguments.add(*number),
            Value::Double(Some(number)) => arguments.add(*number),
            Value::String(text) => arguments.add(text.as_deref()),
            Value::Bytes(bytes) => arguments.add(bytes.as_deref()),
            _ => arguments.add(None::<i64>),
        }?;
    }
    Ok(arguments)
}

impl Link for MySqlLink {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        let builder = &self.server.remote.builder;
        if self.server.combines
            && !(self.has_own_settings || self.tenure.is_spoiled)
            && let Some((sql, row)) = read_back::combine(&statement, builder, self.reads_lock())
        {
            return Box::pin(async move {
                let responses = self.send_pending(sql, Some(&statement)).await?;
                Ok(responses.into_outcome(|rows, id| row.verified(rows, id)))
            });
        }
        Box::pin(async move {
            if !self.pending.iter().all(|step| matches!(step, Step::Release(_))) {
                self.flush().await?;
            }
            let result = self.run_built(&statement, fetch).await;
            result.map_err(|error| self.failure_of(&statement, error))
        })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(async move {
            self.flush().await?;
            handwritten::run(self, script).await
        })
    }

    /// After a loan, the release of the savepoint tests whether the transaction is still open.
    fn defers(&self, step: Step) -> bool {
        let can_wait = match step {
            Step::Begin(level) => level.is_none() && self.fence.is_none(),
            step => matches!(step, Step::Savepoint(_) | Step::Release(_)),
        };
        can_wait && self.server.combines && self.lent_at.is_none()
    }

    fn driver(&mut self) -> &mut dyn Any {
        self.distrust_session();
        &mut self.inner
    }

    fn lend(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            self.flush().await?;
            self.lent_at = Some(self.counters().await?);
            self.undo.insert(state::RELEASE_LOCKS.to_owned());
            Ok(())
        })
    }

    fn needs_reset(&self) -> bool {
        !self.undo.is_empty() && !self.tenure.is_spoiled
    }

    fn reset(&mut self) -> BoxFuture<'_, sqlx::Result<()>> {
        let sql = Vec::from_iter(std::mem::take(&mut self.undo)).join("; ");
        let is_for_locks = sql == state::RELEASE_LOCKS;
        Box::pin(async move {
            let result = self.inner.execute(AssertSqlSafe(sql)).await.map(drop);
            // Some clusters have no named locks.
            let number = result.as_ref().err().and_then(errors::number);
            if is_for_locks && number == Some(errors::NOT_SUPPORTED) { Ok(()) } else { result }
        })
    }

    fn predictor(&mut self) -> Option<&mut dyn Predictor> {
        Some(self.inspections.as_mut()?)
    }

    fn is_outdated(&self) -> bool {
        !self.is_in_transaction() && self.inspections.as_ref().is_some_and(Inspections::is_due)
    }

    fn refresh(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            let Some(inspections) = &mut self.inspections else { return Ok(()) };
            let inspected = inspections.inspect(&mut self.inner).await;
            // The session may still have the settings of the inspection.
            self.tenure.is_spoiled |= inspected.is_err();
            inspected.map_err(|error| self.failure(error, None))
        })
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        if self.defers(step) {
            match step {
                Step::Release(number) if self.pending.last() == Some(&Step::Savepoint(number)) => {
                    self.pending.pop();
                }
                _ => self.pending.push(step),
            }
            self.note_step(step);
            return Box::pin(async { Ok(()) });
        }
        Box::pin(async move {
            // Every loan ends with a step.
            if let Some(before) = self.lent_at.take() {
                let after = Box::pin(self.counters()).await?;
                self.tenure.is_spoiled |= before != after;
            }
            let Some(sql) = self.step_sql(step) else { return Ok(()) };
            self.send_step(step, sql).await?;
            self.note_step(step);
            Ok(())
        })
    }

    fn only_reads(&self, sql: &str, is_query: bool) -> bool {
        is_query || handwritten::only_reads(sql)
    }

    fn canceller(&self) -> Option<Arc<dyn Cancel>> {
        self.canceller.clone()
    }

    fn may_commit(&self) -> bool {
        true
    }

    fn note_query(&mut self, query: &Statement) {
        if let Some(fence) = &mut self.fence
            && query.text.as_str().contains(" FOR UPDATE")
        {
            fence.note_lock(query.shape.name());
        }
    }

    fn reads_lock(&self) -> bool {
        let by_default = self.variables.is_serializable;
        self.transaction
            .is_some_and(|level| level.map_or(by_default, |it| it == Isolation::Serializable))
    }

    fn position(&mut self) -> Attempt<'_, Position> {
        Box::pin(async move {
            let is_replica = self.server.remote.is_replica;
            let found = position::read(&mut self.inner, &mut self.variables, is_replica).await;
            found.map_err(|error| self.failure(error, None))?.map_err(Failure::refused)
        })
    }

    fn activity(&mut self) -> Attempt<'_, Vec<Activity>> {
        Box::pin(async move {
            identity::activity(&mut self.inner).await.map_err(|error| self.failure(error, None))
        })
    }

    fn tenure(&mut self) -> Option<&mut Tenure> {
        Some(&mut self.tenure)
    }

    fn check(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            let now = session::variables(&mut self.inner).await;
            let now = now.map_err(|error| self.failure(error, None))?;
            // Outside its cluster, a Galera node still answers `SELECT 1`.
            let admitted = now.node.admit(self.server.allows_unsafe_topology);
            let cause = now.node.rank(false).err().map(str::to_owned);
            if let Some(cause) = cause.or(admitted.err().map(|error| error.to_string())) {
                let error = Error::Connection(cause);
                self.server.remote.note(&error, &mut self.tenure);
                return Err(Failure::refused(error));
            }
            self.server.remote.check_role(now.node.is_read_only, &mut self.tenure)
        })
    }

    fn is_reusable(&self, idle: Duration) -> bool {
        self.server.remote.may_reuse(&self.tenure, idle)
            && !self.role.as_ref().is_some_and(Role::has_expired)
    }

    fn test(&mut self, idle: Duration) -> Option<BoxFuture<'_, bool>> {
        let Self { inner, server, role, .. } = self;
        let Some(role) = role.as_mut().filter(|role| role.is_due()) else {
            return server.remote.test(inner, idle);
        };
        let server = &**server;
        Some(Box::pin(async move {
            let rank =
                async { session::variables(inner).await.ok()?.node.rank(server.is_listed()).ok() };
            role.confirm(&server.remote, rank).await
        }))
    }

    fn shrink(&mut self) {
        self.inner.shrink_buffers();
    }

    fn stop(self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn Link>>> {
        let Self { server, identity, tenure, .. } = *self;
        Box::pin(async move { kill::stop(server, identity?, tenure).await })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        remote::close(self.inner)
    }
}
