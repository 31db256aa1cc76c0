//! Runs the statements of one operation, with metrics and logs.

use std::sync::atomic::Ordering;
use std::time::Instant;

use doudou_context::recording;

use super::any_row::{AnyRow, RowType};
use super::checkout::Checkout;
use super::handle::Shared;
use super::operation::Operation;
use crate::driver::{Outcome, Script, Search};
use crate::error::{Error, Result};
use crate::metrics::{Labels, METRICS, observe_statement};
use crate::sql::tree::{Rows, Select};
use crate::sql::{Builder, Effect, Lock, Statement};
use crate::value::Fetched;

/// One operation, with the connection that is reserved for it.
pub(super) struct Session<'a> {
    pub(super) checkout: Checkout,
    pub(super) builder: Builder,
    pub(super) shared: &'a Shared,
    pub(super) operation: Operation,
    /// The transaction depth at which the operation started.
    pub(super) depth: usize,
    /// Whether the latest statement changed rows.
    pub(super) has_written: bool,
    /// Whether the rows that the operation returns are locked, also if it doesn't change them.
    pub(super) locks_results: bool,
}

impl Session<'_> {
    /// Runs a statement with the settings of the handle. `fetch` says that its rows are needed.
    pub(super) async fn run(&mut self, mut statement: Statement, fetch: bool) -> Result<Outcome> {
        if self.depth == 0 && statement.reads.lock == Lock::ForUpdate {
            return Err(Error::Unsupported(format!(
                "`for_update` on `{}` would hold no lock outside a transaction; run the query and its \
                 writes in `Db::transaction`",
                statement.shape.name()
            )));
        }
        if self.builder.unchecked_table().is_some() {
            Box::pin(self.check_widths()).await?;
        }
        if let Some(view) = &self.builder.view {
            let is_raw = self.builder.has_raw_query.load(Ordering::Relaxed);
            if is_raw || !view.settings.is_empty() {
                statement.settings = self.settings(is_raw)?;
            }
            self.shared.tenant_tables.note_use(statement.shape);
        }
        let has_new_name = self.builder.has_raw_query.load(Ordering::Relaxed)
            && self.may_leak_through_views()
            && Box::pin(self.check_views(statement.text.as_str())).await?;
        statement.has_raw_arguments = self.builder.has_raw_arguments.load(Ordering::Relaxed);

        let table = statement.shape.name();
        let text = statement.text.clone();
        let start = Instant::now();
        self.builder.can.check_size(text.as_str(), &statement.values)?;
        self.has_written = statement.effect == Effect::Lasting;
        recording::begin_statement(self.builder.can.name, text.as_str(), start);
        let result = self.checkout.connection()?.run(statement, fetch).await;
        self.record(table, text.as_str(), start, result.is_ok());
        result.inspect_err(|_| self.doubt_views(has_new_name))
    }

    /// Runs a query of the catalogue that the caller hasn't asked for.
    pub(super) async fn search_catalogue(&mut self, search: Search) -> Result<Fetched> {
        // The query would take the snapshot of the caller's transaction, or replace the last result
        // of its connection. That is accepted only if the spare connection fails.
        let is_callers = self.depth > 0 || matches!(self.checkout, Checkout::Nested(_));
        if is_callers && let Some(rows) = self.shared.pool.search_aside(search.clone()).await {
            return Ok(rows);
        }

        let (text, arguments) = search;
        Ok(self.checkout.connection()?.run_script(Script::new(text, arguments, true)).await?.rows)
    }

    pub(super) fn record(&self, table: &'static str, sql: &str, start: Instant, is_ok: bool) {
        self.shared.record(&self.builder, [table, self.operation.label()], sql, start, is_ok);
    }

    pub(super) async fn select(&mut self, select: &Select) -> Result<Fetched> {
        Ok(self.run(self.builder.select(select)?, true).await?.rows)
    }

    /// Makes the following statements atomic until [`Self::end`], unless they are already.
    pub(super) async fn begin(&mut self) -> Result<()> {
        let connection = self.checkout.connection()?;
        if connection.depth == self.depth { connection.begin(None).await } else { Ok(()) }
    }

    /// Undoes the statements since [`Self::begin`], if it was called and the result is an error.
    pub(super) async fn undo_failed<T>(&mut self, result: Result<T>) -> Result<T> {
        if result.is_err() {
            // A failed rollback leaves the connection unusable; the first error explains more.
            let _ = self.checkout.connection()?.roll_back(self.depth).await;
        }
        result
    }

    /// Commits or undoes the statements since [`Self::begin`], if it was called.
    pub(super) async fn end<T>(&mut self, mut result: Result<T>) -> Result<T> {
        if result.is_ok()
            && let Ok(connection) = self.checkout.connection()
            && connection.depth > self.depth
            && let Err(error) = connection.commit(self.depth).await
        {
            result = Err(error);
        }
        self.undo_failed(result).await
    }

    /// Reads the row that a write returned, and then ends the write. A row that cannot be read
    /// undoes it, or else is [`Error::Unreturned`].
    pub(super) async fn end_with_row(
        &mut self,
        row_type: RowType,
        row: Result<Fetched>,
    ) -> Result<AnyRow> {
        let row = row.and_then(|row| self.decode(row_type, &row));
        self.end(row).await
    }

    /// Reads the row that a write returned.
    pub(super) fn decode(&mut self, row_type: RowType, row: &Fetched) -> Result<AnyRow> {
        let is_final = self.has_written && !self.can_undo();
        row_type.read(row, 0).map_err(|error| if is_final { error.after_write() } else { error })
    }

    /// Whether [`Self::begin`] was called.
    fn can_undo(&mut self) -> bool {
        self.checkout.connection().is_ok_and(|connection| connection.depth > self.depth)
    }

    /// Makes a query see the current versions of its rows.
    pub(super) fn latest(&self, select: Select) -> Select {
        if self.locks_results || !self.builder.can.sees_conflicts {
            select.locked()
        } else {
            select
        }
    }

    /// Reads the current version of a row, even if the transaction's snapshot is older.
    pub(super) async fn read_back(&mut self, rows: Rows) -> Result<Fetched> {
        let table = rows.shape.name();
        let found = self.select(&self.latest(Select::new(rows))).await?;
        if found.is_empty() { Err(Error::NotFound { table }) } else { Ok(found) }
    }
}

impl Shared {
    /// Records a statement that has run from `start` until now.
    pub(super) fn record(
        &self,
        builder: &Builder,
        [table, operation]: Labels,
        sql: &str,
        start: Instant,
        is_ok: bool,
    ) {
        let elapsed = start.elapsed();
        observe_statement([table, operation], elapsed.as_secs_f64());
        if !is_ok {
            METRICS.errors.with_label_values(&[table, operation]).inc();
        }
        recording::add_statement(builder.can.name, sql, start, elapsed, is_ok);
        tracing::debug!(target: "doudou_db::statements", table, operation, ?elapsed, "{sql:.2000}");

        if elapsed >= self.options.slow {
            let is_truncated = sql.chars().nth(2000).is_some();
            let ellipsis = if is_truncated { "…" } else { "" };
            let message = format!("slow statement: {sql:.2000}{ellipsis}");
            match doudou_context::Current::get().request_id() {
                Some(request_id) => {
                    doudou_text::log!(WARN, table, operation, request_id, ?elapsed, "{message}");
                }
                None => doudou_text::log!(WARN, table, operation, ?elapsed, "{message}"),
            }
        }
    }
}
