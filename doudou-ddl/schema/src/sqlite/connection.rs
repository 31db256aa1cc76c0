//! SQLite behind [`crate::Connection`].

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _, SqliteConnection};

use super::apply::script::{self, Basis};
use super::apply::{self, lock};
use super::dialect::Sqlite;
use super::diff::work;
use super::tokens::identifier;
use crate::declared::{Described, Table};
use crate::dialect::{Dialect, Rows};
use crate::mysql::lower;
use crate::mysql::model::{self, Mapping, Schema};
use crate::naming::Naming;
use crate::plan::blocking::{COUNTING, row_beyond};
use crate::plan::{
    AdvisoryLock, ApplyOptions, Cost, Effect, Error, Holder, Kept, Options, Plan, Progress, Report,
    Statement, TableLock, Waits, Work,
};

/// The default wait for other connections.
const DEFAULT_BUSY_TIMEOUT: Duration = Duration::from_secs(30);

/// `SQLITE_BUSY`.
const BUSY: u32 = 5;

/// The owner of an open connection, such as the only one to a database in memory.
pub trait Lender: Send {
    /// Returns the connection, unless it has been lost.
    fn lend(&mut self) -> Option<&mut SqliteConnection>;
}

/// A connection to one database. The methods are those of [`crate::Connection`].
pub struct Connection {
    handle: Handle,
    /// The present name of each table that the latest plan renames, by its new name.
    renamed: BTreeMap<String, String>,
    /// The state for which the latest plan was made.
    basis: Box<Basis>,
}

enum Handle {
    Own(SqliteConnection),
    Lent(Box<dyn Lender>),
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").finish_non_exhaustive()
    }
}

impl From<super::Error> for Error {
    fn from(error: super::Error) -> Self {
        match error {
            super::Error::Conflict(conflict) => Self::Conflicts(vec![conflict]),
            super::Error::Database(error) => failure(error),
        }
    }
}

fn failure(error: impl fmt::Display) -> Error {
    Error::Server {
        doing: "using the database file".into(),
        code: None,
        message: error.to_string(),
    }
}

fn model(tables: &[Table]) -> Result<Schema, Error> {
    lower::schema(tables).map_err(Error::Conflicts)
}

/// Returns the values of a row as texts.
fn texts(row: &SqliteRow) -> Vec<Option<String>> {
    (0..row.len()).map(|at| row.try_get_unchecked(at).unwrap_or_default()).collect()
}

impl Connection {
    /// SQLite has one lock, so the longer wait counts.
    pub(crate) async fn open(url: &str, waits: Waits) -> Result<Self, Error> {
        let busy_timeout = waits.run.max(waits.table).unwrap_or(DEFAULT_BUSY_TIMEOUT);
        Ok(Self::own(open(url, busy_timeout).await?))
    }

    /// Takes over an open connection.
    pub(crate) fn own(connection: SqliteConnection) -> Self {
        Self { handle: Handle::Own(connection), renamed: BTreeMap::new(), basis: Box::default() }
    }

    /// Uses the connection of `lender`.
    #[must_use]
    pub fn borrow(lender: Box<dyn Lender>) -> Self {
        Self { handle: Handle::Lent(lender), renamed: BTreeMap::new(), basis: Box::default() }
    }

    pub(crate) fn driver(&mut self) -> Result<&mut SqliteConnection, Error> {
        match &mut self.handle {
            Handle::Own(connection) => Ok(connection),
            Handle::Lent(lender) => lender.lend().ok_or_else(|| failure("the connection is lost")),
        }
    }

    pub(crate) fn database(&self) -> &str {
        "main"
    }

    pub(crate) fn naming(&self) -> Naming {
        super::NAMING
    }

    pub(crate) fn dialect(&self) -> &'static dyn Dialect {
        &Sqlite
    }

    /// Runs SQL in a transaction, and returns its rows, or `None` if another connection held the lock.
    pub(crate) async fn attempt(&mut self, doing: &str, sql: &str) -> Result<Option<Rows>, Error> {
        let driver = self.driver()?;
        let result = async {
            let begin = if sql.starts_with("SELECT") { "BEGIN" } else { "BEGIN IMMEDIATE" };
            let mut transaction = driver.begin_with(begin).await?;
            let rows = transaction.fetch_all(AssertSqlSafe(sql)).await?;
            transaction.commit().await.map(|()| rows)
        };
        let error = match result.await {
            Ok(rows) => return Ok(Some(rows.iter().map(texts).collect())),
            Err(error) => error,
        };

        let refusal = error.as_database_error();
        let code = refusal.and_then(|refusal| refusal.code()?.parse::<u32>().ok());
        // An extended result code has its primary code in the lowest byte.
        if code.is_some_and(|code| code & 0xff == BUSY) {
            return Ok(None);
        }
        let message =
            refusal.map_or_else(|| error.to_string(), |refusal| refusal.message().to_owned());
        Err(Error::Server { doing: doing.to_owned(), code: None, message })
    }

    pub(crate) async fn lock(&mut self, wait: Duration) -> Result<Box<dyn Send>, Error> {
        let query = sqlx::query_scalar("SELECT file FROM pragma_database_list WHERE name = 'main'");
        let file: String = query.fetch_one(self.driver()?).await.map_err(failure)?;
        // No other process sees a database in memory.
        if file.is_empty() {
            Ok(Box::new(()))
        } else {
            Ok(Box::new(lock::lock(&file, wait).await?))
        }
    }

    pub(crate) async fn foreign_tables(&mut self, tables: &[Table]) -> Result<Vec<String>, Error> {
        Ok(apply::foreign_tables(self.driver()?, &model(tables)?).await?)
    }

    pub(crate) async fn plan(
        &mut self,
        tables: &[Table],
        options: &Options,
    ) -> Result<Plan, Error> {
        let desired = model(tables)?;
        let (plan, basis) = apply::plan_with_basis(self.driver()?, &desired, options).await?;
        *self.basis = basis;

        // Until the plan runs, counts and scripts find a renamed table under its former name.
        let former = |table: model::Table| Some((table.name, table.renamed_from?));
        let mut former: BTreeMap<_, _> = desired.tables.into_iter().filter_map(former).collect();
        let renames =
            plan.statements.iter().filter(|statement| statement.effect() == Effect::Rename);
        self.renamed = renames.filter_map(|rename| former.remove_entry(&rename.table)).collect();
        Ok(plan)
    }

    pub(crate) fn cost(&self, statement: &Statement) -> Option<Cost> {
        let work = work::of(statement);
        Some(Cost::plain((work != Work::None).then_some(TableLock::Share), work, Some(1)))
    }

    /// Returns the work during which a statement blocks writes, if a table that it reads has more
    /// than `rows` rows or is locked.
    pub(crate) async fn blocking_work(
        &mut self,
        statement: &Statement,
        rows: u64,
    ) -> Result<Work, Error> {
        let work = work::beyond_new_columns(statement);
        if work == Work::None {
            return Ok(work);
        }

        let table = self.renamed.get(&statement.table).unwrap_or(&statement.table).clone();
        let mut tables = Vec::new();
        // After a rebuild, the foreign keys of the table's children are checked in all their rows.
        if work == Work::Rewrite {
            let children = "SELECT DISTINCT child.name FROM sqlite_schema child, \
                            pragma_foreign_key_list(child.name) key \
                            WHERE child.type = 'table' AND key.\"table\" = ? COLLATE NOCASE";
            let children = sqlx::query_scalar::<_, String>(children).bind(&table);
            tables = children.fetch_all(self.driver()?).await.map_err(failure)?;
        }

        for table in tables.iter().chain([&table]) {
            let beyond = self.attempt(COUNTING, &row_beyond(&identifier(table), rows)).await?;
            if beyond.is_none_or(|rows| !rows.is_empty()) {
                return Ok(work);
            }
        }
        Ok(Work::None)
    }

    /// SQLite's write lock is no advisory lock, so it is always taken.
    pub(crate) async fn apply_with(
        &mut self,
        _: AdvisoryLock,
        tables: &[Table],
        options: &Options,
        apply: &ApplyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Report, Error> {
        if apply.algorithm.is_some() || apply.lock.is_some() {
            let message =
                "SQLite has no `ALGORITHM` and no `LOCK`: omit `--algorithm` and `--lock`";
            return Err(Error::Unsupported(message.to_owned()));
        }
        apply::apply(self.driver()?, &model(tables)?, options, apply, progress).await
    }

    pub(crate) async fn describe(
        &mut self,
        declared: &[Table],
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        Ok(super::describe_declared(self.driver()?, declared, prefix, mapping).await?)
    }

    pub(crate) async fn views(
        &mut self,
        prefix: &str,
        mapping: Mapping,
    ) -> Result<Described, Error> {
        Ok(super::describe::declared::views(self.driver()?, prefix, mapping).await?)
    }

    pub(crate) async fn definitions(&mut self, prefix: &str) -> Result<(String, Vec<Kept>), Error> {
        let statements = apply::definitions(self.driver()?, prefix).await?;
        Ok((statements.into_iter().map(|sql| sql + ";\n").collect(), Vec::new()))
    }

    pub(crate) async fn lock_status(&mut self) -> Result<Option<Holder>, Error> {
        Err(Error::Unsupported("SQLite does not show which program holds its lock".to_owned()))
    }

    pub(crate) async fn vet(&mut self, plan: &Plan) -> Result<(), Error> {
        Ok(apply::rehearse(self.driver()?, plan).await?)
    }

    pub(crate) fn script(&self, plan: &Plan, show: &dyn Fn(&Statement, &str) -> String) -> String {
        script::write(plan, &self.basis, &self.renamed, DEFAULT_BUSY_TIMEOUT, show)
    }

    pub(crate) fn take_warnings(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Closing moves the write-ahead log into the file, so that a copy of the file is complete.
    pub(crate) async fn close(self) -> Result<(), Error> {
        match self.handle {
            Handle::Own(connection) => connection.close().await.map_err(failure),
            Handle::Lent(_) => Ok(()),
        }
    }
}

/// Opens the database at a `sqlite:` URL. Statements wait up to `wait` for other connections.
///
/// A new or empty file gets a write-ahead log (WAL), and any other file keeps its journal mode.
/// The URL parameter `journal_mode` sets the mode of any writable file: `wal`, `delete`,
/// `truncate` or `persist`.
///
/// # Errors
/// [`Error::Options`] if the URL is invalid, if the file is missing, unreadable or no database, or
/// if other connections prevent a change of the journal mode.
pub async fn open(url: &str, wait: Duration) -> Result<SqliteConnection, Error> {
    doudou_connect::sqlite::open(url, wait).await.map_err(|error| Error::Options(error.to_string()))
}
