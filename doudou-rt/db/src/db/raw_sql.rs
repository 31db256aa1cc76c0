//! Raw SQL.

use std::time::Instant;

use super::checkout::Checkout;
use super::handle::Db;
use super::operation::Operation;
#[cfg(any(feature = "mysql", feature = "postgres"))]
use super::read::Reading;
use super::session::Session;
use crate::driver::snapshot::Usage;
use crate::driver::{Access, Outcome, Script, Search, StoredCode};
use crate::error::{Error, Result};
use crate::sql::Use;
use crate::value::{Arguments, Bound, Read};

/// Whether SQL is a single write, which has no effect if it fails. A procedure or a script may
/// have committed a part.
fn is_one_write(sql: &str) -> bool {
    const KEYWORDS: [&str; 5] = ["INSERT", "UPDATE", "DELETE", "REPLACE", "WITH"];
    let first_word = sql.split_whitespace().next().unwrap_or_default();
    if !KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(first_word)) {
        return false;
    }
    let may_be_script = sql.trim_end().trim_end_matches(';').contains(';');
    !may_be_script
}

impl Db {
    /// Runs raw SQL with a `?` for each argument, and returns its rows. The rules of
    /// [`execute`](Self::execute) apply.
    ///
    /// A single value or a tuple is read by position. A tuple of table structs reads a join, such
    /// as `(User, Option<Team>)` for a left join. sqlx's `FromRow` is not used.
    ///
    /// A table's struct is read by the names of its columns. Extra columns are ignored, and a
    /// missing one is an error, even for an `Option`. If the statement lists all columns in the
    /// order of the fields, a column whose name matches no field is read by position, and a warning
    /// suggests adding `AS field`.
    ///
    /// If the rows of a write, or of a stored function that may write, cannot be read, the error is
    /// `Error::Unreturned`, and the write is not undone.
    ///
    /// To get the id of an insert, except on MySQL, pass `INSERT … RETURNING id`. For several
    /// result sets, or for columns that are known only at run time, use `Db::sqlx`.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
    /// # let db = Db::connect("sqlite::memory:").await?;
    /// let rows: Vec<(i64, String)> = db.query("SELECT ? + 1, upper(?)", (1, "ada")).await?;
    /// assert_eq!(rows, [(2, "ADA".to_owned())]);
    /// # Ok(()) }
    /// ```
    #[doc(alias("raw SQL", "query_as"))]
    pub async fn query<R: Read>(&self, sql: &str, arguments: impl Arguments) -> Result<Vec<R>> {
        self.note_raw_sql(sql);
        let outcome =
            self.run_script(Operation::Query, sql, arguments.into_arguments(), true).await?;
        let error = match outcome.rows.all_by_name(outcome.has_star) {
            Ok(rows) => return Ok(rows),
            Err(error) if outcome.writes => return Err(error.after_write()),
            Err(error) => error,
        };
        Err(Box::pin(self.after_query(sql, error)).await)
    }

    /// Like [`query`](Self::query), for a read of doudou's own tables that a busy pool may batch.
    ///
    /// The SQL must be `SELECT … WHERE …`, with a condition that requires `id = ?` of a primary key.
    #[doc(hidden)]
    pub async fn query_by_id<R: Read>(&self, sql: &str, id: &str) -> Result<Option<R>> {
        let db = self.internal();
        #[cfg(feature = "mysql")]
        if let Some(waiting) = db.join_lane_by_id(sql, id) {
            let arguments = [id.into()];
            let reading = Reading::Raw(sql, &arguments);
            return Box::pin(db.read_in_lane(Operation::Query, reading, waiting)).await?.first();
        }
        Ok(db.query(sql, (id,)).await?.pop())
    }

    /// Turns the failure to read the rows of a query into [`Error::Unreturned`], if the query calls
    /// a function that may write.
    async fn after_query(&self, sql: &str, error: Error) -> Error {
        let Some(search) = self.0.shared.pool.source.search(StoredCode::Functions(sql)) else {
            return error;
        };
        let found = async { self.session(Operation::Query).await?.find_name(search).await }.await;
        let function = match found {
            Ok(None) => return error,
            Ok(Some(name)) => format!("the function `{name}`"),
            Err(_) => "a function".to_owned(),
        };
        Error::Unreturned(format!("{function} may have written, but the result is lost: {error}"))
    }

    /// Runs raw SQL with a `?` for each argument. Returns the number of affected rows.
    ///
    /// PostgreSQL's operator `?` is written `??`. SQL that names a table with `#[dd(tenant)]` needs
    /// `{tenant}`, which stands for the id of the handle's tenant, or [`all_tenants`](Self::all_tenants).
    /// With a tenant's handle, each such table in the statement is limited to that tenant, unless
    /// its condition names further ones, as `org_id IN ({tenant}, 0)` does.
    ///
    /// The SQL text can be built at run time, but untrusted values belong in `arguments`, to
    /// prevent SQL injection. The call fails with `Error::Unsupported` if the SQL would end the
    /// open transaction. If the SQL leaves a transaction open, that transaction is rolled back, and
    /// the call fails with the same error. On a cluster, a single `INSERT`, `UPDATE` or `DELETE`
    /// outside a transaction is retried after a conflict.
    ///
    /// PostgreSQL, MySQL and MariaDB accept one statement per call. SQLite accepts a script, and
    /// runs it atomically unless it contains `PRAGMA`, `VACUUM`, `ATTACH`, `DETACH` or a
    /// transaction statement such as `BEGIN`, `COMMIT` or `SAVEPOINT`.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<()> {
    /// # let db = Db::connect("sqlite::memory:").await?;
    /// db.execute("CREATE TABLE tag (name text)", ()).await?;
    /// assert_eq!(db.execute("INSERT INTO tag VALUES (?), (?)", ("a", "b")).await?, 2);
    /// # Ok(()) }
    /// ```
    ///
    #[doc = include_str!("raw_sql.md")]
    #[doc(alias("raw SQL"))]
    pub async fn execute(&self, sql: &str, arguments: impl Arguments) -> Result<u64> {
        self.note_raw_sql(sql);
        let arguments = arguments.into_arguments();
        let outcome = self.run_script(Operation::Execute, sql, arguments, false).await?;
        Ok(outcome.affected)
    }

    /// Warns of raw SQL that runs on a test's SQLite, in place of the program's server.
    fn note_raw_sql(&self, sql: &str) {
        if self.0.shared.options.is_stand_in {
            crate::sql::stand_in::warn(sql, self.0.view.as_deref());
        }
    }

    pub(super) async fn run_script(
        &self,
        operation: Operation,
        sql: &str,
        arguments: Vec<Bound>,
        fetch: bool,
    ) -> Result<Outcome> {
        #[cfg(any(feature = "mysql", feature = "postgres"))]
        if let Some(route) = self.replica_route() {
            return Box::pin(self.read_anywhere(route, operation, Reading::Raw(sql, &arguments)))
                .await;
        }

        let access = self.access(sql);
        let is_queued_or_repeated =
            access != Access::Unqueued || self.repeats_writes() && is_one_write(sql);
        if !is_queued_or_repeated {
            let mut session = self.session(operation).await?;
            if session.has_snapshot() && !session.is_own() {
                let syntax = session.checkout.connection()?.physical()?.syntax();
                let usage = Usage::of_sql(sql, syntax, false);
                Box::pin(session.avoid_old_snapshot(self, usage, sql)).await?;
            }
            return session.run_script(sql, arguments, fetch).await;
        }

        let sql = sql.to_owned();
        self.write(operation, access, move |session| {
            Box::pin(async move { session.run_script(&sql, arguments, fetch).await })
        })
        .await
    }

    /// Returns how raw SQL on this handle takes part in the queue of writes.
    pub(super) fn access(&self, sql: &str) -> Access {
        if self.is_queued() { self.0.shared.pool.source.access(sql) } else { Access::Unqueued }
    }
}

impl Session<'_> {
    /// Whether the statements are doudou's, on its own tables.
    fn is_own(&self) -> bool {
        self.builder.view.as_ref().is_some_and(|view| matches!(view.usage, Use::OwnTables))
    }

    /// Returns the first name that a query of the catalogue finds.
    pub(super) async fn find_name(&mut self, (text, arguments): Search) -> Result<Option<String>> {
        let settings = self.settings(false)?;
        let script = Script { settings, ..Script::new(text, arguments, true) };
        self.checkout.connection()?.run_script(script).await?.rows.first()
    }

    pub(super) async fn run_script(
        &mut self,
        sql: &str,
        mut arguments: Vec<Bound>,
        fetch: bool,
    ) -> Result<Outcome> {
        let is_pinned = matches!(self.checkout, Checkout::Nested(_));
        let known = &self.shared.tenant_tables;
        let is_own = self.is_own();
        if !is_own {
            known.check_known(&self.builder, sql)?;
        }
        let text = self.builder.bind_tenant(sql, &mut arguments, &known.all(), None)?.into_owned();

        let has_new_name =
            !is_own && self.may_leak_through_views() && Box::pin(self.check_views(sql)).await?;
        let settings = self.settings(true)?;
        let script = Script { text, arguments, fetch, is_pinned, is_own, settings };

        let start = Instant::now();
        doudou_context::recording::begin_statement(self.builder.can.name, sql, start);
        let result = self.checkout.connection()?.run_script(script).await;
        self.record("", sql, start, result.is_ok());
        result.inspect_err(|_| self.doubt_views(has_new_name))
    }
}
