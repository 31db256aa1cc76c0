//! A connection to the database.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use doudou_model::lexer::Syntax;
use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::error::DatabaseError;
use sqlx::pool::PoolConnection;
use sqlx::sqlite::{SqliteArguments, SqliteRow};
use sqlx::{
    Arguments as _, AssertSqlSafe, Connection as _, Either, Executor as _, SqlStr, Sqlite,
    SqliteConnection,
};

use super::errors::{classify, may_have_committed};
use super::file::{File, Origin};
use super::state::State;
use super::{collations, raw_sql};
use crate::driver::errors::needs_connection;
use crate::driver::{
    Attempt, Damage, Failure, Keep, ONLY_READS, Outcome, PhysicalConnection, Prepared, Script, Step,
};
use crate::error::{BoxError, Error};
use crate::sql::Statement;
use crate::table::Shape;
use crate::value::Fetched;

/// The number of instructions after which a statement looks whether it should stop.
const STOP_INTERVAL: i32 = 10_000;

pub(super) struct SqlitePhysical {
    /// `None` only while this value is being dropped.
    inner: Option<PoolConnection<Sqlite>>,
    pub(super) file: Arc<File>,
    /// While it is set, statements are interrupted and commits become rollbacks.
    is_stopping: Arc<AtomicBool>,
    prepared: Prepared,
    pub(super) is_in_transaction: bool,
    /// Whether other code had the connection, and may have changed the tables.
    was_lent: bool,
    /// The state before the current user could change it.
    original: Option<State>,
}

/// The options of [`SqlitePhysical::execute`].
#[derive(Clone, Copy)]
pub(super) struct Execution {
    /// The number of statements in the text.
    pub(super) statements: usize,
    pub(super) may_stay_prepared: bool,
    /// Whether the rows are wanted.
    pub(super) fetch: bool,
}

pub(super) struct Results {
    pub(super) rows: Vec<SqliteRow>,
    /// The number of changed rows that SQLite reports after each statement.
    pub(super) changed: Vec<u64>,
}

impl SqlitePhysical {
    pub(super) async fn new(
        mut inner: PoolConnection<Sqlite>,
        file: Arc<File>,
    ) -> sqlx::Result<Self> {
        let is_stopping = Arc::new(AtomicBool::new(false));
        // The owner of an adopted pool may have hooks of its own.
        if file.origin != Origin::Adopted {
            let flag = Arc::clone(&is_stopping);
            let goes_on = move || !flag.load(Ordering::Relaxed);
            let mut handle = inner.lock_handle().await?;
            handle.set_progress_handler(STOP_INTERVAL, goes_on.clone());
            handle.set_commit_hook(goes_on);
        }
        let inner = Some(inner);
        let prepared = Prepared::default();
        Ok(Self {
            inner,
            file,
            is_stopping,
            prepared,
            is_in_transaction: false,
            was_lent: false,
            original: None,
        })
    }

    fn inner(&mut self) -> &mut SqliteConnection {
        self.inner.as_mut().expect("only `close` and `drop` take the connection")
    }

    pub(super) fn expose(&mut self) -> &mut SqliteConnection {
        self.was_lent = true;
        self.inner()
    }

    /// Notes the state to restore when the connection returns to the pool.
    pub(super) async fn save_state(&mut self) -> sqlx::Result<()> {
        if self.original.is_none() {
            self.original = Some(State::read(self.inner()).await?);
        }
        Ok(())
    }

    async fn take_undo(&mut self) -> sqlx::Result<Vec<String>> {
        let Some(original) = self.original.take() else { return Ok(Vec::new()) };
        original.undo(self.inner()).await
    }

    /// Fails if a script on the pool has left state, which the pool is going to undo.
    pub(super) async fn refuse_state(&mut self) -> Result<(), Failure> {
        let Some(original) = self.original.clone() else { return Ok(()) };
        let undone = original.undo(self.inner()).await.map_err(|error| classify(error, None))?;
        let Some(undo) = undone.first() else { return Ok(()) };
        let subject = match undo.split_once(" = ") {
            Some((pragma, _)) => pragma,
            None if undo.starts_with("DETACH") => "ATTACH",
            None => "CREATE TEMP",
        };
        Err(Failure::refused(needs_connection(&format!("`{subject:.90}`"))))
    }

    /// Runs one or more statements.
    pub(super) async fn execute(
        &mut self,
        text: SqlStr,
        values: Vec<Value>,
        Execution { statements, may_stay_prepared, fetch }: Execution,
    ) -> sqlx::Result<Results> {
        let keep = if may_stay_prepared {
            self.prepared.admit(text.as_str(), values.len())
        } else {
            Keep::No
        };
        if keep == Keep::Alone {
            self.inner().clear_cached_statements().await?;
        }
        if self.file.origin == Origin::Adopted && text.as_str().contains("COLLATE") {
            let mut handle = self.inner().lock_handle().await?;
            collations::ALL
                .into_iter()
                .try_for_each(|(name, collation)| handle.create_collation(name, collation))?;
        }

        let arguments = bind(values).map_err(sqlx::Error::Encode)?;
        let query = sqlx::query_with(text, arguments).persistent(keep != Keep::No);
        let mut rows = Vec::new();
        let mut changed = Vec::with_capacity(statements);
        let mut results = self.inner().fetch_many(query);
        while let Some(result) = results.try_next().await? {
            match result {
                Either::Left(done) => changed.push(done.rows_affected()),
                Either::Right(row) if fetch => rows.push(row),
                Either::Right(_) => {}
            }
        }
        drop(results);

        // If the driver's thread panics, the results end without an error.
        if changed.len() < statements {
            self.inner().ping().await?;
        }
        Ok(Results { rows, changed })
    }

    /// Runs statements that have neither arguments nor rows.
    pub(super) async fn send(&mut self, sql: impl Into<String>) -> sqlx::Result<()> {
        self.inner().execute(AssertSqlSafe(sql.into())).await.map(drop)
    }

    /// Returns whether a transaction was open. In either case, one is open afterwards.
    pub(super) async fn probe(&mut self) -> bool {
        self.send("BEGIN").await.is_err()
    }

    /// Converts an error. `ON CONFLICT ROLLBACK` and `RAISE(ROLLBACK)` end the transaction with the
    /// same codes that otherwise undo only their statement.
    pub(super) async fn failure(
        &mut self,
        error: sqlx::Error,
        shape: Option<&'static Shape>,
    ) -> Failure {
        // After a value of the wrong type, SQLite may keep the statement's earlier rows.
        let is_partial = error
            .as_database_error()
            .and_then(DatabaseError::code)
            .is_some_and(|code| code == "3091");
        let mut failure = classify(error, shape);
        if self.is_in_transaction && failure.damage != Damage::Connection {
            let is_still_open = self.probe().await;
            if !is_still_open || is_partial {
                failure.damage = Damage::Transaction;
            }
        }
        failure
    }
}

fn bind(values: Vec<Value>) -> Result<SqliteArguments, BoxError> {
    let mut arguments = SqliteArguments::default();
    arguments.reserve(values.len(), 0);
    for value in values {
        match value {
            Value::BigInt(Some(number)) => arguments.add(number),
            Value::BigUnsigned(Some(number)) => arguments.add(number.cast_signed()),
            Value::Double(Some(number)) => arguments.add(number),
            Value::String(Some(text)) => arguments.add(text),
            Value::Bytes(Some(bytes)) => arguments.add(bytes),
            _ => arguments.add(None::<i64>),
        }?;
    }
    Ok(arguments)
}

impl PhysicalConnection for SqlitePhysical {
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome> {
        Box::pin(async move {
            let execution = Execution { statements: 1, may_stay_prepared: true, fetch };
            match self.execute(statement.text, statement.values, execution).await {
                Ok(Results { rows, changed }) => {
                    let rows = Fetched(Box::new(rows));
                    let affected = changed.iter().sum();
                    Ok(Outcome { rows, affected, id: 0, has_star: false, writes: false })
                }
                Err(error) => Err(self.failure(error, Some(statement.shape)).await),
            }
        })
    }

    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome> {
        Box::pin(raw_sql::run(self, script))
    }

    fn driver(&mut self) -> &mut dyn Any {
        self.expose()
    }

    fn lend(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move { self.save_state().await.map_err(|error| classify(error, None)) })
    }

    fn needs_reset(&self) -> bool {
        self.original.is_some()
    }

    fn reset(&mut self) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(async move {
            let result: sqlx::Result<()> = async {
                let mut result = Ok(());
                for undo in self.take_undo().await? {
                    result = result.and(self.send(undo).await);
                }
                result
            }
            .await;
            // An error closes the connection, and other pools may have their data in memory.
            if self.file.origin == Origin::Disk { result } else { Ok(()) }
        })
    }

    fn syntax(&self) -> Syntax {
        raw_sql::SYNTAX
    }

    fn control(&mut self, step: Step) -> Attempt<'_, ()> {
        Box::pin(async move {
            let sql = match step {
                Step::Begin(_) if ONLY_READS.try_get().is_ok() => "BEGIN".to_owned(),
                // A deferred transaction fails without waiting when it upgrades its lock.
                Step::Begin(_) => "BEGIN IMMEDIATE".to_owned(),
                Step::Commit => "COMMIT".to_owned(),
                Step::Rollback => "ROLLBACK".to_owned(),
                Step::WriteLatest(_) => return Ok(()),
                _ => step.savepoint_sql().join("; "),
            };
            if let Err(error) = self.send(sql).await {
                if step == Step::Commit && may_have_committed(&error) {
                    let message = format!("the commit failed, and may have taken effect: {error}");
                    return Err(Error::Connection(message).into());
                }
                return Err(self.failure(error, None).await);
            }
            self.is_in_transaction = !matches!(step, Step::Commit | Step::Rollback);
            Ok(())
        })
    }

    fn is_outdated(&self) -> bool {
        self.file.is_outdated()
    }

    fn refresh(&mut self) -> Attempt<'_, ()> {
        Box::pin(async move {
            let file = Arc::clone(&self.file);
            file.refresh(self.inner()).await.map_err(|error| classify(error, None))
        })
    }

    fn check(&mut self) -> Attempt<'_, ()> {
        self.refresh()
    }

    fn is_reusable(&self, _: Duration) -> bool {
        !self.was_lent && !self.file.is_shared.load(Ordering::Relaxed)
    }

    fn test(&mut self, _: Duration) -> Option<BoxFuture<'_, bool>> {
        None
    }

    /// The commit hook turns the commit of a stopped statement into a rollback.
    fn may_commit(&self) -> bool {
        self.file.origin == Origin::Adopted
    }

    /// Keeps the connection if it can, since a database in memory would end with it.
    fn stop(mut self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn PhysicalConnection>>> {
        self.is_stopping.store(true, Ordering::Relaxed);
        Box::pin(async move {
            // The driver's thread answers when the statement has ended.
            self.inner().ping().await.ok()?;
            self.is_stopping.store(false, Ordering::Relaxed);
            self.probe().await;
            self.control(Step::Rollback).await.ok()?;
            Some(self as _)
        })
    }

    fn close(mut self: Box<Self>) -> BoxFuture<'static, ()> {
        if self.was_lent {
            self.file.forget();
        }
        // This returns the connection to sqlx's pool.
        self.inner = None;
        Box::pin(async {})
    }
}

/// Closes the connection, whose transaction may still be open.
impl Drop for SqlitePhysical {
    fn drop(&mut self) {
        drop(self.inner.take().map(PoolConnection::detach));
    }
}
