//! A pooled connection that tracks its transaction.
//!
//! sqlx's transactions do not notice a rollback by the server, after which further statements
//! would commit one by one. On MySQL, a cancelled `BEGIN` would return to the pool still open.

use sea_query::Value;
use sqlx::{Arguments as _, AssertSqlSafe, Executor as _, MySql, Sqlite, SqliteConnection};

use super::classify::{classify, is_multirow_subquery};
use super::reserve::{Link, Loan};
use crate::error::{Error, Result};
use crate::sql::Statement;
use crate::value::Row;

pub(crate) struct Connection {
    /// The driver's connection. It is `None` only while this value is being dropped.
    link: Option<Link>,
    /// Transaction depth: 0 outside a transaction, 1 inside, and one more for each savepoint.
    pub(crate) depth: usize,
    /// Whether the open transaction was begun as `SERIALIZABLE`, where reads take shared locks.
    pub(crate) reads_lock: bool,
    state: State,
    /// Whether the pool must test the connection before its next use.
    needs_test: bool,
    loan: Loan,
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

#[derive(Default)]
pub(crate) struct Outcome {
    pub(crate) rows: Vec<Row>,
    pub(crate) affected: u64,
    /// The generated id, on MySQL.
    pub(crate) id: u64,
}

/// Binds the values of a statement. `$unsigned` converts a `u64` for the driver.
macro_rules! bound {
    ($database:ty, $statement:expr, $unsigned:expr) => {{
        let mut arguments = <$database as sqlx::Database>::Arguments::default();
        arguments.reserve($statement.values.len(), $statement.values.len() * 16);
        for value in $statement.values {
            match value {
                Value::BigInt(number) => arguments.add(number),
                Value::BigUnsigned(Some(number)) => arguments.add($unsigned(number)),
                Value::Double(number) => arguments.add(number),
                Value::String(text) => arguments.add(text),
                Value::Bytes(bytes) => arguments.add(bytes),
                _ => arguments.add(None::<i64>),
            }
            .map_err(Error::Other)?;
        }
        sqlx::query_with::<$database, _>($statement.text, arguments)
    }};
}

impl Connection {
    pub(super) fn new(link: Link, loan: Loan) -> Self {
        Self {
            link: Some(link),
            depth: 0,
            reads_lock: false,
            state: State::Ready,
            needs_test: false,
            loan,
        }
    }

    /// Returns the driver's connection, if the database is SQLite.
    pub(crate) fn sqlite(&mut self) -> Option<&mut SqliteConnection> {
        self.needs_test = true;
        if let Some(Link::Sqlite(link)) = &mut self.link { Some(link) } else { None }
    }

    pub(crate) fn is_deadlocked(&self) -> bool {
        self.state == State::Failed { deadlock: true }
    }

    fn start(&mut self) -> Result<&mut Link> {
        let link =
            self.link.as_mut().filter(|_| self.state == State::Ready).ok_or(Error::Aborted)?;
        self.state = State::Unknown;
        Ok(link)
    }

    fn finish<T>(&mut self, result: Result<T>) -> Result<T> {
        use Error::{Duplicate, ForeignKey, Invalid, Schema};
        self.needs_test |= result.is_err();
        self.state = match &result {
            // These errors undo only their own statement.
            Ok(_) | Err(Duplicate(_) | ForeignKey { .. } | Invalid { .. } | Schema(_)) => {
                State::Ready
            }
            Err(Error::Connection(_)) => State::Unknown,
            Err(_) if self.depth == 0 => State::Ready,
            Err(error) => State::Failed { deadlock: matches!(error, Error::Deadlock) },
        };
        result
    }

    /// Runs a statement, and returns its rows if `fetch` is set.
    pub(crate) async fn run(&mut self, statement: Statement, fetch: bool) -> Result<Outcome> {
        let Statement { shape, conflict, .. } = statement;
        let rows = |rows| Outcome { rows, ..Outcome::default() };
        let done = |affected, id| Outcome { rows: Vec::new(), affected, id };
        let result = match self.start()? {
            Link::Sqlite(link) => match bound!(Sqlite, statement, u64::cast_signed) {
                query if fetch => link
                    .fetch_all(query)
                    .await
                    .map(|all| rows(all.into_iter().map(Row::Sqlite).collect())),
                query => link.execute(query).await.map(|result| done(result.rows_affected(), 0)),
            },
            Link::MySql(link) => match bound!(MySql, statement, std::convert::identity) {
                query if fetch => link
                    .fetch_all(query)
                    .await
                    .map(|all| rows(all.into_iter().map(Row::MySql).collect())),
                query => link
                    .execute(query)
                    .await
                    .map(|result| done(result.rows_affected(), result.last_insert_id())),
            },
        };
        self.finish(result.map_err(|error| match conflict {
            Some(index) if is_multirow_subquery(&error) => Error::Duplicate(index),
            _ => classify(error, shape),
        }))
    }

    /// Runs a statement such as `BEGIN` or `COMMIT`. On success, the transaction depth is `depth`.
    async fn control(&mut self, sql: String, depth: usize) -> Result<()> {
        let result = match self.start()? {
            Link::Sqlite(link) => link.execute(AssertSqlSafe(sql)).await.map(drop),
            Link::MySql(link) => link.execute(AssertSqlSafe(sql)).await.map(drop),
        };
        self.finish(result.map_err(|error| classify(error, None)))?;
        self.depth = depth;
        Ok(())
    }

    /// Begins a transaction or a savepoint.
    pub(crate) async fn begin(&mut self, isolation: Option<&str>) -> Result<()> {
        if self.depth == 0 {
            self.reads_lock = isolation == Some("SERIALIZABLE");
        }
        let sql = match (self.depth, &self.link, isolation) {
            // A deferred transaction fails without waiting when it upgrades its lock.
            (0, Some(Link::Sqlite(_)), _) => "BEGIN IMMEDIATE".to_owned(),
            (0, _, Some(level)) => format!("SET TRANSACTION ISOLATION LEVEL {level}; BEGIN"),
            (0, ..) => "BEGIN".to_owned(),
            (depth, ..) => format!("SAVEPOINT doudou_{depth}"),
        };
        self.control(sql, self.depth + 1).await
    }

    /// Commits the transaction or savepoint that was begun at `depth`.
    pub(crate) async fn commit(&mut self, depth: usize) -> Result<()> {
        self.roll_back(depth + 1).await?;
        let sql = if depth == 0 {
            "COMMIT".to_owned()
        } else {
            format!("RELEASE SAVEPOINT doudou_{depth}")
        };
        self.control(sql, depth).await
    }

    /// Rolls back everything that is deeper than `depth`.
    pub(crate) async fn roll_back(&mut self, depth: usize) -> Result<()> {
        if self.depth <= depth {
            return Ok(());
        }
        if depth > 0 {
            let sql =
                format!("ROLLBACK TO SAVEPOINT doudou_{depth}; RELEASE SAVEPOINT doudou_{depth}");
            return self.control(sql, depth).await;
        }
        if matches!(self.state, State::Failed { .. }) {
            self.state = State::Ready;
        }
        self.control("ROLLBACK".to_owned(), 0).await
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let is_clean = self.depth == 0 && self.state == State::Ready;
        match (self.link.take(), tokio::runtime::Handle::try_current()) {
            (Some(link), Ok(runtime)) if is_clean && !self.needs_test => {
                self.loan.keep(link, runtime);
            }
            (_, Ok(_)) if is_clean => {}
            // Closing would lose a database in memory.
            (Some(Link::Sqlite(mut link)), Ok(runtime)) => {
                runtime.spawn(async move { link.execute("ROLLBACK").await });
            }
            (Some(Link::Sqlite(link)), _) => drop(link.detach()),
            (Some(Link::MySql(link)), _) => drop(link.detach()),
            (None, _) => {}
        }
    }
}
