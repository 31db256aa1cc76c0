//! Runs statements that are no part of a plan.

use std::time::Duration;

use doudou_connect::mysql::batch::Row;
use doudou_connect::mysql::error;

use super::Connection;
use crate::dialect::Rows;
use crate::lexer::{self, Syntax};
use crate::mysql::apply::cluster_lock::Lease;
use crate::mysql::apply::lock;
use crate::mysql::sql::string;
use crate::plan::Error;

/// Triggers need more rights while the binary log is on.
const NEEDS_SUPER: u16 = 1419;
/// The account lacks a right on the table.
const DENIED: u16 = 1142;

impl Connection {
    /// Opens a second connection that holds the advisory lock.
    pub(crate) async fn lock_holder(
        &mut self,
        wait: Duration,
    ) -> Result<(Option<Lease>, Self), Error> {
        let mut holder = Self::open(&self.options).await?;
        holder.is_pooled = Some(self.is_pooled().await?);
        holder.allows_unsafe_topology = self.allows_unsafe_topology;
        // It is idle for as long as the sync takes, which may be days.
        holder.query("SET wait_timeout = 2147483".to_owned()).await;
        let lease = Box::pin(lock::lock(&mut holder, wait)).await?;
        self.lease = lease.as_ref().map_or_default(Lease::watch);
        Ok((lease, holder))
    }

    /// Returns the rows of a query, or none if it fails.
    pub(crate) async fn rows(&mut self, query: String) -> Vec<Row> {
        self.query(query).await.sets.pop().unwrap_or_default()
    }

    /// Returns columns of a table's row in `information_schema.tables`.
    pub(crate) async fn catalogue(&mut self, table: &str, columns: &str) -> Option<Row> {
        let query = format!(
            "SELECT {columns} FROM information_schema.tables \
             WHERE table_schema = DATABASE() AND table_name = {}",
            string(table)
        );
        self.rows(query).await.pop()
    }

    /// Returns the rows of the last statement, or `None` if another session held a lock.
    pub(crate) async fn attempt(&mut self, doing: &str, sql: &str) -> Result<Option<Rows>, Error> {
        // A read may wait longer for a lock, because no request queues behind it.
        let mut answer = if is_single_read(sql) {
            self.query(sql.to_owned()).await
        } else {
            self.query_briefly(sql).await
        };
        let Some(failure) = answer.error else {
            let rows = answer.sets.pop().unwrap_or_default();
            return Ok(Some(rows.iter().map(Row::texts).collect()));
        };
        self.query("ROLLBACK; UNLOCK TABLES".to_owned()).await;
        if error::is_busy(&failure) {
            return Ok(None);
        }

        let code = error::code(&failure);
        let cure = match code {
            Some(NEEDS_SUPER) => "; set `log_bin_trust_function_creators = 1` on the server",
            Some(DENIED) => "; grant the account that right",
            _ => "",
        };
        let doing = doing.to_owned();
        Err(Error::Server { doing, code, message: error::describe(&failure) + cure })
    }
}

/// Whether SQL is one statement that only reads. Callers outside this crate pass SQL of their own.
fn is_single_read(sql: &str) -> bool {
    let mut tokens = lexer::code(sql, Syntax::BACKTICKS);
    tokens.next().is_some_and(|first| first.is("SELECT SHOW")) && !tokens.any(|token| token.is(";"))
}
