//! A connection to the server.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::mysql::MySqlArguments;
use sqlx::{
    AssertSqlSafe, Connection as _, Either, Execute, Executor as _, MySql, MySqlConnection, SqlStr,
};
use tokio::time::timeout;

use super::server::Server;
use super::session::{self, Variables};
use super::stop::{self, Identity};
use super::{errors, handwritten};
use crate::driver::{Attempt, Failure, Keep, Link, Outcome, Prepared, Script, Step, bind};
use crate::error::Error;
use crate::options::Isolation;
use crate::sql::Statement;
use crate::table::Shape;
use crate::value::Fetched;

/// A connection that was idle for this long is tested before use.
const TEST_AFTER: Duration = Duration::from_millis(500);
/// The time that the server has to answer that test, or to accept a goodbye.
const TEST_LIMIT: Duration = Duration::from_secs(1);
const MAX_IDLE: Duration = Duration::from_mins(10);
const MAX_AGE: Duration = Duration::from_mins(30);

pub(super) struct MySqlLink {
    pub(super) inner: MySqlConnection,
    server: Arc<Server>,
    variables: Variables,
    identity: Option<Identity>,
    generation: u64,
    opened: Instant,
    prepared: Prepared,
    /// Whether the session has a state that its next user must not get.
    pub(super) is_spoiled: bool,
    /// The isolation level of the open transaction: `Some(None)` for the session's.
    transaction: Option<Option<Isolation>>,
    writes_latest: bool,
}

impl MySqlLink {
    pub(super) fn new(
        inner: MySqlConnection,
        server: Arc<Server>,
        variables: Variables,
        identity: Option<Identity>,
        generation: u64,
    ) -> Self {
        Self {
            inner,
            server,
            variables,
            identity,
            generation,
            opened: Instant::now(),
            prepared: Prepared::default(),
            is_spoiled: false,
            transaction: None,
            writes_latest: false,
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    pub(super) fn check_size(&self, text: &str, values: &[Value]) -> Result<(), Failure> {
        let builder = crate::driver::Source::builder(&self.server);
        builder.can.check_size(text, values).map_err(Failure::refused)
    }

    /// Converts an error. After a failover, the address leads to the new primary while the open
    /// connections do not, so these are retired.
    pub(super) fn failure(&mut self, error: sqlx::Error, shape: Option<&'static Shape>) -> Failure {
        let failure = errors::classify(error, shape);
        if matches!(failure.error, Error::ReadOnly | Error::Connection(_)) {
            self.retire();
        }
        failure
    }

    fn retire(&mut self) {
        self.is_spoiled = true;
        self.server.retire();
    }

    /// Runs a statement as a prepared one.
    pub(super) async fn run_prepared(
        &mut self,
        text: SqlStr,
        values: Vec<Value>,
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        let keep = self.prepared.admit(text.as_str(), values.len());
        if keep == Keep::Alone {
            self.inner.clear_cached_statements().await?;
        }
        let arguments: MySqlArguments =
            bind::<MySql, _>(values, std::convert::identity).map_err(sqlx::Error::Encode)?;
        if keep != Keep::No && self.inner.cached_statements_size() > 0 {
            self.prepare(text.clone()).await?;
        }
        self.collect(sqlx::query_with(text, arguments).persistent(keep != Keep::No), fetch).await
    }

    /// Prepares a statement unless it is kept already. The server limits the number of prepared
    /// statements of all sessions together, so at that limit this one gives up its own.
    pub(super) async fn prepare(&mut self, text: SqlStr) -> sqlx::Result<()> {
        match self.inner.prepare(text.clone()).await {
            Err(error) if errors::number(&error) == Some(errors::TOO_MANY_PREPARED) => {
                self.inner.clear_cached_statements().await?;
                self.inner.prepare(text).await.map(drop)
            }
            result => result.map(drop),
        }
    }

    pub(super) async fn collect<'q>(
        &mut self,
        query: impl Execute<'q, MySql> + 'q,
        fetch: bool,
    ) -> sqlx::Result<Outcome> {
        let (mut rows, mut affected, mut id) = (Vec::new(), 0, 0);
        let mut results = self.inner.fetch_many(query);
        while let Some(result) = results.try_next().await? {
            match result {
                Either::Left(done) => {
                    (affected, id) = (affected + done.rows_affected(), done.last_insert_id());
                }
                Either::Right(row) => rows.extend(fetch.then_some(row)),
            }
        }
        Ok(Outcome { rows: Fetched(Box::new(rows)), affected, id, has_star: false })
    }

    /// Runs statements that have neither arguments nor rows.
    pub(super) async fn send(&mut self, sql: impl Into<String>) -> Result<(), Failure> {
        let result = self.inner.execute(AssertSqlSafe(sql.into())).await;
        result.map(drop).map_err(|error| self.failure(error, None))
    }

    /// Returns the SQL of a step, unless it needs none.
    fn step_sql(&self, step: Step) -> Option<String> {
        // Without these clauses, `completion_type` would decide.
        const ONLY: &str = "AND NO CHAIN NO RELEASE";
        Some(match step {
            Step::Begin(None) => "START TRANSACTION".to_owned(),
            Step::Begin(Some(level)) => {
                format!("SET TRANSACTION ISOLATION LEVEL {}; START TRANSACTION", level.as_sql())
            }
            Step::Commit => format!("COMMIT {ONLY}"),
            // A statement that failed may have left these settings behind.
            Step::Rollback if self.writes_latest => {
                format!("ROLLBACK {ONLY}; SET autocommit = 1, innodb_snapshot_isolation = 1")
            }
            Step::Rollback => format!("ROLLBACK {ONLY}; SET autocommit = 1"),
            Step::WriteLatest(is_on) if self.variables.checks_snapshot => {
                format!("SET innodb_snapshot_isolation = {}", u8::from(!is_on))
            }
            _ => return step.savepoint_sql(),
        })
    }
}

impl Link for MySqlLink {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        Box::pin(async move {
            let Statement { text, values, shape, conflict } = statement;
            self.run_prepared(text, values, fetch).await.map_err(|error| match conflict {
                Some(index) if errors::number(&error) == Some(errors::MULTIROW_SUBQUERY) => {
                    Error::Duplicate(index).into()
                }
                _ => self.failure(error, Some(shape)),
            })
        })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(handwritten::run(self, script))
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        Box::pin(async move {
            let Some(sql) = self.step_sql(step) else { return Ok(()) };
            self.send(sql).await?;
            match step {
                Step::Begin(level) => {
                    self.transaction = Some(level);
                    self.is_spoiled |= level.is_some() && self.variables.keeps_level;
                }
                Step::Commit | Step::Rollback => {
                    (self.transaction, self.writes_latest) = (None, false);
                }
                Step::WriteLatest(is_on) => self.writes_latest = is_on,
                _ => {}
            }
            Ok(())
        })
    }

    fn reads_lock(&self) -> bool {
        let by_default = self.variables.is_serializable;
        self.transaction
            .is_some_and(|level| level.map_or(by_default, |it| it == Isolation::Serializable))
    }

    fn is_outdated(&self) -> bool {
        false
    }

    fn refresh(&mut self) -> Attempt<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn check(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            let now = session::variables(&mut self.inner).await;
            let now = now.map_err(|error| self.failure(error, None))?;
            let was_writable =
                self.server.was_writable.fetch_or(!now.is_read_only, Ordering::Relaxed);
            let is_cut_off = now.is_galera && {
                let found = session::is_in_cluster(&mut self.inner).await;
                !found.map_err(|error| self.failure(error, None))?
            };
            let error = if is_cut_off {
                Error::Connection("the Galera node is not a part of its cluster".into())
            } else if now.is_read_only && was_writable {
                Error::ReadOnly
            } else {
                return Ok(());
            };
            self.retire();
            Err(Failure::refused(error))
        })
    }

    fn is_reusable(&self, idle: Duration) -> bool {
        !self.is_spoiled
            && self.generation == self.server.generation.load(Ordering::Relaxed)
            && idle < MAX_IDLE
            && self.opened.elapsed() < MAX_AGE
    }

    fn test(&mut self, idle: Duration) -> Option<BoxFuture<'_, bool>> {
        if idle < TEST_AFTER {
            return None;
        }
        Some(Box::pin(async move {
            let answer = timeout(TEST_LIMIT, self.inner.ping()).await;
            if answer.is_err() {
                // The other connections would each take as long to fail.
                self.retire();
            }
            matches!(answer, Ok(Ok(())))
        }))
    }

    fn stop(self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn Link>>> {
        let Self { server, identity, .. } = *self;
        Box::pin(async move { Some(Box::new(stop::stop(server, identity?).await?) as _) })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let _ = timeout(TEST_LIMIT, self.inner.close()).await;
        })
    }
}
