//! A connection to the server.
//!
//! It sends one statement at a time. Some proxies refuse a query with several, or run only its first
//! statement, and others stop sending reads to replicas after one.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use doudou_connect::mysql::SessionVariables;
use doudou_model::lexer::Syntax;
use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, MySqlConnection, SqlSafeStr, SqlStr};

use super::fence::{self, Fence};
use super::identity::{self, Identity};
use super::server::Server;
use super::session::Variables;
use super::statements::Request;
use super::{batch, errors, position, raw_sql, state};
use crate::driver::remote::{self, Activity, Tenure};
use crate::driver::replicas::Position;
use crate::driver::role::Role;
use crate::driver::{
    Attempt, BatchedRead, Cancel, Damage, Failure, Outcome, PhysicalConnection, Prepared, Script,
    Step, kill,
};
use crate::error::Error;
use crate::options::Isolation;
use crate::sql::{Lock, Statement};
use crate::table::Shape;
use crate::value::Fetched;

pub(super) struct MySqlPhysical {
    pub(super) inner: MySqlConnection,
    pub(super) server: Arc<Server>,
    pub(super) variables: Variables,
    pub(super) identity: Option<Identity>,
    canceller: Option<Arc<dyn Cancel>>,
    pub(super) tenure: Tenure,
    pub(super) prepared: Prepared,
    /// The isolation level of the open transaction: `Some(None)` for the session's.
    transaction: Option<Option<Isolation>>,
    /// Whether [`Step::WriteLatest`] has turned `innodb_snapshot_isolation` off.
    writes_latest: bool,
    /// Whether other code may have changed `autocommit` or `completion_type` since the last
    /// transaction ended.
    pub(super) is_distrusted: bool,
    limits_waits_for_ddl: bool,
    pub(super) role: Option<Role>,
    pub(super) fence: Option<Fence>,
    /// The statements that clear the session state of the current user.
    pub(super) undo: BTreeSet<String>,
    /// While sqlx has the connection, the [`state::counters`] from before.
    lent_at: Option<Vec<String>>,
}

impl MySqlPhysical {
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
            writes_latest: false,
            is_distrusted: false,
            limits_waits_for_ddl: false,
            role: None,
            fence: None,
            undo: BTreeSet::new(),
            lent_at: None,
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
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

    /// Returns a text of the builder, in which `now()` gives the time of the declared zone.
    pub(super) fn with_right_clock(&self, text: &SqlStr) -> Result<SqlStr, Failure> {
        let corrected = self.server.corrected(text.as_str())?;
        Ok(corrected.map_or_else(|| text.clone(), |sql| AssertSqlSafe(sql).into_sql_str()))
    }

    /// Runs a statement that has neither arguments nor rows.
    pub(super) async fn send(&mut self, sql: impl SqlSafeStr) -> Result<(), Failure> {
        let sent = self.run_text(sql.into_sql_str(), false).await;
        sent.map(drop).map_err(|error| self.failure(error, None))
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

    async fn begin(&mut self, level: Option<Isolation>) -> Result<(), Failure> {
        if let Some(fence) = &mut self.fence
            && let Err(error) = fence.begin(&mut self.inner).await
        {
            // The table may be gone.
            self.tenure.is_spoiled = true;
            return Err(self.failure(error, None));
        }
        if let Some(level) = level {
            let sql = format!("SET TRANSACTION ISOLATION LEVEL {}", level.as_sql());
            self.send(AssertSqlSafe(sql)).await?;
        }
        let begun = self.send("START TRANSACTION").await;
        // The level must not reach a later transaction. Vitess keeps it for the session.
        let keeps_level = begun.is_err() || self.variables.product.is_vitess;
        self.tenure.is_spoiled |= level.is_some() && keeps_level;
        begun?;
        self.transaction = Some(level);
        Ok(())
    }

    /// Commits or rolls back. Vitess knows neither `NO CHAIN` nor `NO RELEASE`, so the session's
    /// `completion_type` must exclude both.
    async fn finish(&mut self, commits: bool) -> Result<(), Failure> {
        if commits && let Some(fence) = &mut self.fence {
            match fence.pass(&mut self.inner).await {
                Ok(true) => {}
                Ok(false) => return Err(Error::Deadlock.into()),
                Err(error) => return Err(self.failure(error, None)),
            }
        }
        if self.is_distrusted {
            self.send("SET completion_type = 0").await?;
        }
        self.send(if commits { "COMMIT" } else { "ROLLBACK" }).await?;
        self.transaction = None;

        // A statement that failed may have left these settings behind.
        let was_distrusted = std::mem::take(&mut self.is_distrusted);
        if was_distrusted && !commits {
            self.send("SET autocommit = 1").await?;
        }
        let wrote_latest = std::mem::take(&mut self.writes_latest);
        if wrote_latest && !commits {
            self.write_latest(false).await?;
        }
        Ok(())
    }

    async fn write_latest(&mut self, is_on: bool) -> Result<(), Failure> {
        if self.variables.checks_snapshot {
            let sql = format!("SET innodb_snapshot_isolation = {}", u8::from(!is_on));
            self.send(AssertSqlSafe(sql)).await?;
            self.writes_latest = is_on;
        }
        Ok(())
    }
}

impl PhysicalConnection for MySqlPhysical {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        Box::pin(async move {
            let request = Request {
                text: self.with_right_clock(&statement.text)?,
                values: &statement.values,
                fetch,
                has_raw_arguments: statement.has_raw_arguments,
            };
            let result = self.run_plain(&request).await;
            result.map_err(|error| self.failure_of(&statement, error))
        })
    }

    fn run_together(&mut self, reads: Vec<BatchedRead>) -> Attempt<'_, Vec<Option<Fetched>>> {
        Box::pin(async move {
            batch::run(self, &reads).await.map_err(|error| self.failure(error, reads[0].shape))
        })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(raw_sql::run(self, script))
    }

    fn driver(&mut self) -> &mut dyn Any {
        self.is_distrusted = true;
        &mut self.inner
    }

    fn lend(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            self.lent_at = Some(self.counters().await?);
            self.undo.insert(state::RELEASE_LOCKS.to_owned());
            Ok(())
        })
    }

    fn needs_reset(&self) -> bool {
        !self.undo.is_empty() && !self.tenure.is_spoiled
    }

    fn reset(&mut self) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(async move {
            for sql in std::mem::take(&mut self.undo) {
                let is_for_locks = sql == state::RELEASE_LOCKS;
                let Err(error) = self.inner.execute(AssertSqlSafe(sql)).await else { continue };
                // Some clusters have no named locks.
                let lacks_locks =
                    is_for_locks && errors::number(&error) == Some(errors::NOT_SUPPORTED);
                if !lacks_locks {
                    return Err(error);
                }
            }
            Ok(())
        })
    }

    fn syntax(&self) -> Syntax {
        raw_sql::SYNTAX
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        Box::pin(async move {
            // A step always follows the use of the connection through sqlx. If the counters have
            // changed since, that code may have left state in the session.
            if let Some(before) = self.lent_at.take() {
                let after = Box::pin(self.counters()).await?;
                self.tenure.is_spoiled |= before != after;
            }
            match step {
                Step::Begin(level) => self.begin(level).await,
                Step::WriteLatest(is_on) => self.write_latest(is_on).await,
                Step::Commit | Step::Rollback => self.finish(step == Step::Commit).await,
                Step::Savepoint(_) | Step::Release(_) | Step::RollbackTo(_) => {
                    for statement in step.savepoint_sql() {
                        self.send(AssertSqlSafe(statement)).await?;
                    }
                    Ok(())
                }
            }
        })
    }

    fn only_reads(&self, sql: &str, is_query: bool) -> bool {
        is_query || raw_sql::only_reads(sql)
    }

    fn canceller(&self) -> Option<Arc<dyn Cancel>> {
        self.canceller.clone()
    }

    fn may_commit(&self) -> bool {
        true
    }

    fn keeps_snapshot(&self) -> bool {
        self.transaction == Some(None) && self.variables.repeats_reads
    }

    fn begin_anew(&mut self, depth: usize) -> Attempt<'_, ()> {
        Box::pin(async move {
            // A rollback would lose a write that couldn't be seen, as that of a view's function.
            let steps = [Step::Commit, Step::Begin(None)];
            for step in steps.into_iter().chain((1..depth).map(Step::Savepoint)) {
                // After any failure, a further statement might run outside a transaction.
                self.control(step).await.map_err(|failure| Failure {
                    damage: failure.damage.max(Damage::Transaction),
                    ..failure
                })?;
            }
            Ok(())
        })
    }

    fn limit_waits_for_ddl(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            if !self.limits_waits_for_ddl {
                self.send("SET lock_wait_timeout = 5").await?;
                self.limits_waits_for_ddl = true;
            }
            Ok(())
        })
    }

    fn note_query(&mut self, query: &Statement) -> Result<(), Error> {
        let needs_fence =
            self.variables.node.galera.is_some() && !self.server.allows_unsafe_topology;
        match (&mut self.fence, query.reads.lock) {
            (Some(fence), Lock::ForUpdate | Lock::Other) => fence.note_lock(query.shape.name()),
            (None, Lock::ForUpdate) if needs_fence => {
                // A new connection looks for the table again.
                self.tenure.is_spoiled = true;
                return Err(Error::Schema(fence::missing("it can't be read")));
            }
            _ => {}
        }
        Ok(())
    }

    fn reads_lock(&self) -> bool {
        match self.transaction {
            None => false,
            Some(None) => self.variables.is_serializable,
            Some(Some(level)) => level == Isolation::Serializable,
        }
    }

    fn position(&mut self) -> Attempt<'_, Position> {
        Box::pin(async move {
            let is_replica = self.server.remote.is_replica;
            let found = position::read(&mut self.inner, &mut self.variables, is_replica).await;
            let found = found.map_err(|error| self.failure(error, None))?;
            let mut position = found.map_err(Failure::refused)?;
            if let Some(clock) = &self.server.clock {
                position.add_fact(format!("the time zone {}", clock.offsets.join(" and ")));
            }
            Ok(position)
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
            let now = SessionVariables::read(&mut self.inner).await;
            let now = now.map_err(|error| self.failure(error, None))?;

            // Outside its cluster, a Galera node still answers `SELECT 1`.
            let admitted = now.node.admit(self.server.allows_unsafe_topology);
            let unfitness = match (now.node.rank(false), admitted) {
                (Err(cause), _) => Some(cause.to_owned()),
                (Ok(_), Err(error)) => Some(error.to_string()),
                (Ok(_), Ok(_)) => None,
            };
            if let Some(cause) = unfitness {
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
        let Self { inner, server, role, tenure, .. } = self;
        if server.remote.is_search_due(tenure) {
            return Some(remote::search_writer(server, inner));
        }
        let Some(role) = role.as_mut().filter(|role| role.is_due()) else {
            return server.remote.test(inner, idle);
        };
        let server = &**server;
        Some(Box::pin(async move {
            let rank = async {
                SessionVariables::read(inner).await.ok()?.node.rank(server.is_listed()).ok()
            };
            role.confirm(&server.remote, rank).await
        }))
    }

    fn shrink(&mut self) {
        self.inner.shrink_buffers();
    }

    fn stop(self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn PhysicalConnection>>> {
        let Self { server, identity, tenure, .. } = *self;
        Box::pin(async move { kill::stop(server, identity?, tenure).await })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        remote::close(self.inner)
    }
}
