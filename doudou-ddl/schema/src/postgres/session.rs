//! A connection that sends only simple queries.
//!
//! Without prepared statements, and with all settings local to a transaction, the session works
//! through a pooler. All values arrive as text.

use std::str::FromStr;

use doudou_connect::postgres;
use futures_util::TryStreamExt as _;
use sqlx::postgres::{PgDatabaseError, PgRow};
use sqlx::{AssertSqlSafe, Either, Executor as _, PgConnection, Row as _};

use super::citus;
use crate::plan::Error;

/// The settings under which SQL is read, printed and run.
const SETTINGS: [(&str, &str); 7] = [
    ("TimeZone", "'UTC'"),
    ("DateStyle", "'ISO, MDY'"),
    ("IntervalStyle", "postgres"),
    ("extra_float_digits", "3"),
    ("bytea_output", "hex"),
    ("standard_conforming_strings", "on"),
    ("statement_timeout", "0"),
];

#[derive(Debug)]
pub(super) struct Session {
    pub(super) connection: PgConnection,
    /// The server's major version.
    pub(super) version: u32,
    /// See [`postgres::Opened::is_balanced`].
    pub(super) is_balanced: bool,
    /// Whether the database has the extension Citus.
    pub(super) is_citus: bool,
}

/// A row of a result.
#[derive(Debug)]
pub(super) struct Row(PgRow);

impl Row {
    pub(super) fn optional(&self, column: &str) -> Option<&str> {
        self.0.try_get_unchecked(column).expect("the query has the column")
    }

    pub(super) fn text(&self, column: &str) -> &str {
        self.optional(column).unwrap_or_default()
    }

    pub(super) fn flag(&self, column: &str) -> bool {
        self.text(column) == "t"
    }

    pub(super) fn number<T: FromStr + Default>(&self, column: &str) -> T {
        self.text(column).parse().unwrap_or_default()
    }

    /// Returns all columns.
    pub(super) fn texts(&self) -> Vec<Option<String>> {
        (0..self.0.len()).map(|at| self.0.try_get_unchecked(at).unwrap_or_default()).collect()
    }

    /// Returns the first column.
    pub(super) fn value(&self) -> &str {
        self.0.try_get_unchecked(0).unwrap_or_default()
    }
}

/// A failed query.
#[derive(Debug, Clone)]
pub(super) struct Fault {
    /// The SQLSTATE. Empty if the connection failed.
    pub(super) code: String,
    pub(super) message: String,
}

impl Fault {
    /// Whether a value or a row is the cause: a data exception, or a violated constraint.
    pub(super) fn is_about_rows(&self) -> bool {
        self.code.starts_with("22") || self.code.starts_with("23")
    }

    /// Whether the rows, or objects that depend on the changed one, forbid a statement.
    pub(super) fn is_refusal(&self) -> bool {
        self.is_about_rows() || self.code == "2BP01"
    }

    /// Whether the SQL itself is wrong. Its class of codes also has that for a missing privilege.
    pub(super) fn is_about_sql(&self) -> bool {
        self.code.starts_with("42") && self.code != "42501"
    }

    /// Whether another session's lock is the cause: through a timeout, or a deadlock.
    pub(super) fn is_about_locks(&self) -> bool {
        matches!(&*self.code, "55P03" | "40P01")
    }

    pub(super) fn during(self, doing: &str) -> Error {
        Error::Server { doing: doing.to_owned(), code: None, message: self.message }
    }
}

impl From<sqlx::Error> for Fault {
    fn from(error: sqlx::Error) -> Self {
        let found =
            error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>());
        let Some(error) = found else {
            return Self { code: String::new(), message: postgres::describe(&error) };
        };
        let mut message = error.message().to_owned();
        if let Some(detail) = error.detail() {
            message += &format!(" ({})", detail.replace('\n', "; "));
        }
        message += advice(error);
        Self { code: error.code().to_owned(), message }
    }
}

/// Returns the end of a message that tells what to do about an error, or nothing.
fn advice(error: &PgDatabaseError) -> &'static str {
    match error.code() {
        "25006" => "; connect to the primary server to change tables",
        // The server adds a hint only for the owner. Unlike the message, neither sign is translated.
        "42501" if error.routine() == Some("check_enable_rls") && error.hint().is_some() => {
            "; the table forces row-level security on its owner: use a role with BYPASSRLS, or \
             run `ALTER TABLE … NO FORCE ROW LEVEL SECURITY` until the change is done"
        }
        "42501" => "; connect as the owner of the tables, or grant the missing right",
        "42704" | "42883" => "; if it belongs to an extension, run `CREATE EXTENSION` first",
        "53200" => "; raise `max_locks_per_transaction`, or change fewer tables at once",
        "55P03" => "; end the long transaction that uses the table, or raise the timeout",
        _ => "",
    }
}

impl Session {
    /// Returns SQL in a form that reaches only the primary. Pgpool-II sends a message with several
    /// statements there, and also DDL, which may have to stand alone.
    fn for_primary(&self, sql: &str) -> String {
        let is_ddl =
            ["ALTER ", "CREATE ", "DROP ", "REINDEX "].iter().any(|verb| sql.starts_with(verb));
        if self.is_balanced && !is_ddl {
            format!("{sql}\n; UNLISTEN doudou")
        } else {
            sql.to_owned()
        }
    }

    /// Runs one or more statements, and returns the rows of all of them.
    pub(super) async fn query(&mut self, sql: &str) -> Result<Vec<Row>, Fault> {
        let messages =
            if self.is_citus { citus::sql::statements(sql).collect() } else { vec![sql] };
        let mut all = Vec::new();
        for sql in messages {
            let rows = self.connection.fetch_all(AssertSqlSafe(self.for_primary(sql))).await?;
            all.extend(rows.into_iter().map(Row));
        }
        Ok(all)
    }

    /// Returns the first value of a query.
    pub(super) async fn value(&mut self, sql: &str) -> Result<String, Fault> {
        Ok(self.query(sql).await?.first().map_or_default(Row::value).to_owned())
    }

    /// Returns [`SETTINGS`], and those that only some servers have.
    pub(super) fn settings(&self) -> Vec<(&'static str, &'static str)> {
        let mut settings = Vec::new();
        // These come first, because they pass the later ones on to the workers.
        if self.is_citus {
            settings.extend(citus::sql::SETTINGS);
        }
        settings.extend(SETTINGS);
        if self.version >= 17 {
            settings.push(("transaction_timeout", "0"));
        }
        settings
    }

    /// Begins a transaction with the [settings](Self::settings).
    pub(super) async fn begin(&mut self, isolation: &str) -> Result<(), Fault> {
        // With row security off, a query fails where it would otherwise miss rows.
        let own = [
            ("row_security", "off"),
            ("jit", "off"),
            ("client_min_messages", "error"),
            ("idle_in_transaction_session_timeout", "0"),
        ];
        let settings = [&*self.settings(), &own].concat();
        let mut sql = format!("BEGIN ISOLATION LEVEL {isolation}");
        sql.extend(settings.iter().map(|(name, value)| format!("; SET LOCAL {name} = {value}")));
        self.query(&sql).await.map(drop)
    }

    /// Runs queries that may fail, many in each round trip. Needs a transaction.
    ///
    /// # Errors
    /// The connection has failed, or a table stays locked.
    pub(super) async fn try_all(
        &mut self,
        queries: &[String],
    ) -> Result<Vec<Result<Vec<Row>, Fault>>, Fault> {
        const BATCH: usize = 200;
        let mut results = Vec::with_capacity(queries.len());
        if queries.is_empty() {
            return Ok(results);
        }

        self.query("SAVEPOINT attempt").await?;
        let mut size = BATCH;
        while results.len() < queries.len() {
            let done = results.len();
            let batch = &queries[done..queries.len().min(done + size)];
            let Err(fault) = self.run_batch(batch, &mut results).await else { continue };

            if fault.is_about_locks() {
                return Err(fault);
            }
            // The failure has aborted the transaction, and skipped the rest of the batch.
            self.query("ROLLBACK TO attempt").await.map_err(|_| fault.clone())?;

            // A syntax error fails a batch before its first query, so it must be searched for.
            let is_syntax_error = fault.code == "42601" && results.len() == done;
            if is_syntax_error && batch.len() > 1 {
                size = batch.len() / 2;
            } else {
                results.push(Err(fault));
                size = BATCH;
            }
        }
        self.query("RELEASE attempt").await?;
        Ok(results)
    }

    /// Sends queries in one message, and adds the rows of each to `results` until one fails.
    async fn run_batch(
        &mut self,
        batch: &[String],
        results: &mut Vec<Result<Vec<Row>, Fault>>,
    ) -> Result<(), Fault> {
        let length_after_batch = results.len() + batch.len();
        let sql = self.for_primary(&batch.join(";\n"));
        let mut stream = self.connection.fetch_many(AssertSqlSafe(sql));

        let mut rows = Vec::new();
        let outcome = loop {
            match stream.try_next().await {
                Ok(Some(Either::Right(row))) => rows.push(Row(row)),
                // This marks the end of a query's rows.
                Ok(Some(Either::Left(_))) => results.push(Ok(std::mem::take(&mut rows))),
                Ok(None) => break Ok(()),
                Err(error) => break Err(Fault::from(error)),
            }
        };

        // `for_primary` may have added a statement, whose result isn't wanted.
        results.truncate(length_after_batch);
        outcome
    }
}
