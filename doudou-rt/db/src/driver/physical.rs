//! The traits that a database implements to run statements.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use doudou_model::declared::TableName;
use doudou_model::lexer::Syntax;
use futures_util::future::BoxFuture;
use sea_query::Value;
use sqlx::SqlStr;
use tokio::sync::Notify;

use crate::error::{Error, Result};
use crate::options::Isolation;
use crate::sql::tokens::{self, Token};
use crate::sql::{Builder, Statement};
use crate::table::Shape;
use crate::value::{Bound, Fetched};

/// A database that connections can be opened to.
pub(crate) trait ConnectionSource: Any + Send + Sync {
    /// Opens a connection. Fails if that takes longer than `limit`.
    ///
    /// It notifies `stalled` if a login is refused or slow.
    fn connect<'a>(
        &'a self,
        limit: Duration,
        stalled: &'a Notify,
    ) -> BoxFuture<'a, Result<Box<dyn PhysicalConnection>>>;

    /// Returns the builder of statements, as of the last [`PhysicalConnection::refresh`].
    fn builder(&self) -> Builder;

    /// Returns the numbers of open and of idle connections, if the source has a pool of its own.
    fn size(&self) -> Option<(usize, usize)>;

    /// Returns whether the server is one of a cluster or of a host list.
    fn has_peers(&self) -> bool {
        false
    }

    /// Returns whether the latest login failed, and not because the server was full.
    fn is_down(&self) -> bool {
        false
    }

    /// Makes the connections prepare their statements anew, because tables may have changed.
    fn forget_statements(&self) {}

    /// Ends the source after its connections were closed.
    fn close(&self) -> BoxFuture<'_, ()>;

    /// Returns the limits of [`PhysicalConnection::run_together`], if its connections implement it.
    fn batching(&self) -> Option<Batching> {
        None
    }

    /// Returns whether the writers of a pool take turns, because the database has one write lock.
    fn queues_writers(&self) -> bool {
        false
    }

    /// Returns the needs of raw SQL. It is asked only if writers take turns.
    fn access(&self, _sql: &str) -> Access {
        Access::Unqueued
    }

    /// Returns whether a constraint is checked only at the commit, as of the last
    /// [`PhysicalConnection::refresh`]. It is asked only if writers take turns.
    fn defers_checks(&self) -> bool {
        false
    }

    /// Returns a query of the catalogue that finds such code, unless there can be none.
    fn search(&self, code: StoredCode<'_>) -> Option<Search>;
}

/// The reads that a connection can run in one round trip.
#[derive(Clone, Copy)]
pub(crate) struct Batching {
    pub(crate) max_reads: usize,
    /// Whether they become one statement. Each must then find at most one row, by a unique key.
    pub(crate) merges: bool,
}

/// One read of a batch.
pub(crate) struct BatchedRead {
    pub(crate) text: SqlStr,
    pub(crate) values: Vec<Value>,
    /// The table, unless it is one of doudou's own.
    pub(crate) shape: Option<&'static Shape>,
    /// If the batch is merged, the columns of a unique key. The condition requires `column = ?` of each.
    pub(crate) key: Vec<&'static str>,
}

/// Code in the database through which a statement may write more than it reports.
#[derive(Clone, Copy)]
pub(crate) enum StoredCode<'a> {
    /// The functions that raw SQL calls and that may write.
    Functions(&'a str),
    /// The triggers and rules of a table that can take the place of a delete, or else of an update.
    Triggers { table: &'a TableName, on_delete: bool },
    /// The triggers that can change a written row, where writes have no `RETURNING`. The query has
    /// no names, but a number for each: 1 if it may set one of the columns, or else 0, descending.
    #[cfg_attr(not(feature = "mysql"), expect(dead_code, reason = "the others have `RETURNING`"))]
    Assignments { table: &'a TableName, columns: &'a [&'a str], event: Event },
}

/// The kind of write that fires a trigger.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Event {
    Insert,
    Update,
}

/// A query for names, with its arguments.
pub(crate) type Search = (String, Vec<Bound>);

/// The needs of an operation where writers take turns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// It runs concurrently with the writer, as reads do.
    Unqueued,
    /// It can share a transaction with other writes, and can be repeated if that is rolled back.
    Shared,
    /// It needs a turn of its own.
    Alone,
}

/// A connection. After a future of it was dropped, only [`PhysicalConnection::may_commit`] and [`PhysicalConnection::stop`]
/// may be called.
pub(crate) trait PhysicalConnection: Any + Send {
    /// Runs a statement, and returns its rows if `fetch` is set.
    fn run(&mut self, statement: Statement, fetch: bool) -> Attempt<'_, Outcome>;

    /// Runs reads with one text and without settings in one round trip, outside a transaction.
    /// Returns the rows of each, or `None` for one that must run alone. The list is empty if all must.
    fn run_together(&mut self, _reads: Vec<BatchedRead>) -> Attempt<'_, Vec<Option<Fetched>>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Runs raw SQL. It fails if the SQL would end a transaction or leaves one open.
    fn run_script(&mut self, script: Script) -> Attempt<'_, Outcome>;

    /// Runs a step. A commit that fails and may have taken effect is [`Error::Connection`].
    fn control(&mut self, step: Step) -> Attempt<'_, ()>;

    /// Returns whether a step only waits for the next statement, and so ends without any I/O.
    fn defers(&self, _step: Step) -> bool {
        false
    }

    /// Returns sqlx's connection.
    fn driver(&mut self) -> &mut dyn Any;

    /// Brings the session up to date before other code uses [`PhysicalConnection::driver`].
    fn lend(&mut self) -> Attempt<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Returns whether the next statement runs in the same session of the server as the last one.
    fn keeps_session(&self) -> bool {
        true
    }

    /// Returns whether the next statement may have to wait until a pooler has a free session.
    fn lacks_session(&self) -> bool {
        false
    }

    /// Whether a statement of the open transaction has had settings.
    fn has_settings(&self) -> bool {
        false
    }

    /// Returns whether raw SQL counts as a read when it takes too long. `is_query` is set if
    /// it is known to write only through functions.
    fn only_reads(&self, _sql: &str, _is_query: bool) -> bool {
        false
    }

    /// Returns the lexical rules of raw SQL.
    fn syntax(&self) -> Syntax;

    /// Returns the means to cancel a running statement while its answer is still awaited.
    fn canceller(&self) -> Option<Arc<dyn Cancel>> {
        None
    }

    /// Returns whether a dropped write outside a transaction may commit in spite of [`PhysicalConnection::stop`].
    fn may_commit(&self) -> bool;

    /// Returns whether the reads of the open transaction take shared locks.
    fn reads_lock(&self) -> bool {
        false
    }

    /// Returns whether all plain reads of the open transaction share the snapshot of the first,
    /// although the program has stated no isolation level.
    fn keeps_snapshot(&self) -> bool {
        false
    }

    /// Replaces a transaction that [keeps a snapshot](Self::keeps_snapshot) and has only read by a
    /// new one, with the savepoints of this transaction depth.
    fn begin_anew(&mut self, _depth: usize) -> Attempt<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Makes all later statements of the session fail after five seconds behind a change of a table.
    fn limit_waits_for_ddl(&mut self) -> Attempt<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Notes a query of the program in the open transaction. Fails if its lock wouldn't hold.
    fn note_query(&mut self, _query: &Statement) -> Result<()> {
        Ok(())
    }

    /// Returns whether [`PhysicalConnection::refresh`] is due.
    fn is_outdated(&self) -> bool {
        false
    }

    /// Reads what the builder of statements must know about the tables.
    fn refresh(&mut self) -> Attempt<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Returns the log position of the server. On the primary's pool, it fails unless the server is
    /// the primary.
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    fn position(&mut self) -> Attempt<'_, super::replicas::Position> {
        Box::pin(async { Err(Error::Config("this database has no read replicas".into()).into()) })
    }

    /// Returns the account's other sessions that are running a statement.
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    fn activity(&mut self) -> Attempt<'_, Vec<super::remote::Activity>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Returns the state of the session, if the database is a server.
    #[cfg(any(feature = "mysql", feature = "postgres"))]
    fn tenure(&mut self) -> Option<&mut super::remote::Tenure> {
        None
    }

    /// Fails unless the database can do the service's work.
    fn check(&mut self) -> Attempt<'_, ()>;

    /// Returns whether the pool may keep the connection, which has been unused for `idle`.
    fn is_reusable(&self, idle: Duration) -> bool;

    /// Returns whether [`PhysicalConnection::reset`] must run before the next user gets the connection.
    fn needs_reset(&self) -> bool;

    /// Undoes the session state of the last user, outside a transaction.
    fn reset(&mut self) -> BoxFuture<'_, sqlx::Result<()>>;

    /// Returns a test for whether the connection still works, if one is due after `idle`.
    fn test(&mut self, idle: Duration) -> Option<BoxFuture<'_, bool>>;

    /// Frees the buffers that a large statement or row has left.
    fn shrink(&mut self) {}

    /// Ends the running statement and the open transaction. The future completes when the database
    /// has done so or is out of reach, and returns the connection if it can be used again.
    fn stop(self: Box<Self>) -> BoxFuture<'static, Option<Box<dyn PhysicalConnection>>>;

    /// Gives up a connection that is idle and outside a transaction. Needs a runtime.
    fn close(self: Box<Self>) -> BoxFuture<'static, ()>;
}

/// Cancels the statement of one session from another connection.
pub(crate) trait Cancel: Send + Sync {
    /// Returns whether the server got the request.
    fn cancel<'a>(&'a self, through: &'a mut dyn PhysicalConnection) -> BoxFuture<'a, bool>;
}

pub(crate) type Attempt<'a, T> = BoxFuture<'a, Result<T, Failure>>;

pub(crate) struct Failure {
    pub(crate) error: Error,
    pub(crate) damage: Damage,
}

/// The extent of the work that a failure may have undone.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Damage {
    Statement,
    Transaction,
    /// The state of the connection is unknown.
    Connection,
}

impl Failure {
    /// Returns the failure of a statement that was not sent.
    pub(crate) fn refused(error: Error) -> Self {
        Self { error, damage: Damage::Statement }
    }
}

/// Assumes that errors in the data undo only their own statement.
impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        use Error::{Decode, Duplicate, ForeignKey, Invalid, Schema};
        let damage = match error {
            Duplicate(_) | ForeignKey { .. } | Invalid { .. } | Schema(_) | Decode { .. } => {
                Damage::Statement
            }
            Error::Connection(_) => Damage::Connection,
            _ => Damage::Transaction,
        };
        Self { error, damage }
    }
}

/// A statement that controls the transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Begin(Option<Isolation>),
    Commit,
    Rollback,
    /// Sets the savepoint with this number.
    Savepoint(usize),
    Release(usize),
    /// Rolls back to a savepoint, and releases it.
    RollbackTo(usize),
    /// Sets whether a write goes ahead on a row that changed since the transaction's snapshot,
    /// on a server that would otherwise end the transaction.
    WriteLatest(bool),
}

impl Step {
    /// Returns the standard statements of a step that concerns a savepoint, or else none.
    pub(crate) fn savepoint_sql(self) -> Vec<String> {
        match self {
            Self::Savepoint(number) => vec![format!("SAVEPOINT doudou_{number}")],
            Self::Release(number) => vec![format!("RELEASE SAVEPOINT doudou_{number}")],
            Self::RollbackTo(number) => vec![
                format!("ROLLBACK TO SAVEPOINT doudou_{number}"),
                format!("RELEASE SAVEPOINT doudou_{number}"),
            ],
            _ => Vec::new(),
        }
    }
}

/// Raw SQL.
pub(crate) struct Script {
    pub(crate) settings: crate::sql::Settings,
    pub(crate) text: String,
    pub(crate) arguments: Vec<Bound>,
    /// Whether the rows are needed.
    pub(crate) fetch: bool,
    /// Whether the caller keeps the connection afterwards.
    pub(crate) is_pinned: bool,
    /// Whether doudou wrote the SQL, and not the user.
    pub(crate) is_own: bool,
}

impl Script {
    /// Creates a statement of doudou's own, which needs no settings.
    pub(crate) fn new(text: String, arguments: Vec<Bound>, fetch: bool) -> Self {
        Self { text, arguments, fetch, is_pinned: false, is_own: true, settings: Vec::new() }
    }
}

pub(crate) struct Outcome {
    pub(crate) rows: Fetched,
    pub(crate) affected: u64,
    /// The generated id, where an insert cannot return its row.
    pub(crate) id: u64,
    /// Whether raw SQL selects `*`.
    pub(crate) has_star: bool,
    /// Whether raw SQL changes rows.
    pub(crate) writes: bool,
}

impl Outcome {
    /// Adds the facts about raw SQL.
    pub(crate) fn of_script(self, tokens: &[Token<'_>]) -> Self {
        let has = |words| tokens.iter().any(|token| token.is(words));
        // With `ANALYZE`, the statement that is explained also runs.
        let analyzes_write = || {
            tokens::is_at(tokens, 0, "EXPLAIN ANALYZE")
                && has("ANALYZE")
                && has("INSERT SET DELETE")
        };
        let writes = tokens::writes(tokens)
            || tokens::is_at(tokens, 0, "INSERT REPLACE")
            || analyzes_write();
        Self { has_star: tokens::has_star(tokens), writes, ..self }
    }
}
