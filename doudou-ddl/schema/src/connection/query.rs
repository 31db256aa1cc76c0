//! Runs SQL outside of a plan, with short waits for locks.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::Connection;
use crate::declared::TableName;
use crate::declared::names::is_ours;
use crate::dialect::Rows;
use crate::plan::Error;

/// The time for which [`Connection::query`] keeps trying while another session holds a lock.
const LOCK_WAIT_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause between two attempts, in which the requests that waited behind the first can pass.
const RETRY_DELAY: Duration = Duration::from_millis(250);

impl Connection {
    /// Runs statements, and returns the rows of the last. Returns `None` if another session held a
    /// lock for too long. `doing` names the work in an error.
    pub(crate) async fn attempt(&mut self, doing: &str, sql: &str) -> Result<Option<Rows>, Error> {
        each!(self, own => own.attempt(doing, sql).await)
    }

    /// Runs statements, and returns the rows of the last. They wait only briefly for a lock, and are
    /// then repeated from the first. `doing` names the work in an error.
    ///
    /// # Errors
    /// A statement fails, or another session holds a lock for 30 s. No transaction and no
    /// `LOCK TABLES` stays open.
    pub async fn query(&mut self, doing: &str, sql: &str) -> Result<Rows, Error> {
        let start = Instant::now();
        while start.elapsed() < LOCK_WAIT_TIMEOUT {
            if let Some(rows) = self.attempt(doing, sql).await? {
                return Ok(rows);
            }
            tokio::time::sleep(RETRY_DELAY).await;

            // The lock may be an autovacuum's, which yields only to a longer wait.
            #[cfg(feature = "postgres")]
            #[allow(irrefutable_let_patterns, reason = "PostgreSQL may be the only database")]
            if let Self::Postgres(own) = self
                && let Some(rows) = own.attempt_after_vacuum(doing, sql).await?
            {
                return Ok(rows);
            }
        }

        let message =
            "another session holds a lock; end its long transaction, and run again".into();
        Err(Error::Server { doing: doing.to_owned(), code: None, message })
    }

    /// Returns the first value of a query as a number, or `None` if it has no row.
    pub(crate) async fn count(&mut self, query: &str) -> Result<Option<u64>, Error> {
        let rows = self.query("counting rows", query).await?;
        let mut values = rows.into_iter().flatten().flatten();
        Ok(values.next().and_then(|count| count.parse().ok()))
    }

    /// Returns the names of the tables that the account can see, as a plan has them, without
    /// doudou's own.
    ///
    /// # Errors
    /// The query fails.
    pub async fn table_names(&mut self) -> Result<BTreeSet<String>, Error> {
        let rows = self.query("reading the tables", self.dialect().tables()).await?;
        let names = rows.into_iter().filter_map(|row| row.into_iter().next()?);
        Ok(names.filter(|name| !is_ours(name)).collect())
    }

    /// Whether a table or a view has this name.
    pub(crate) async fn exists(&mut self, name: &TableName) -> Result<bool, Error> {
        Ok(!self.query("reading the tables", &self.dialect().exists(name)).await?.is_empty())
    }

    /// Whether an existing table has a row.
    pub(crate) async fn has_rows(&mut self, name: &TableName) -> Result<bool, Error> {
        let any_row = format!("SELECT 1 FROM {} LIMIT 1", self.dialect().table(name));
        Ok(self.count(&any_row).await?.is_some())
    }

    /// Returns the id and the statement of each session that is changing a table, as far as the
    /// account may see it. The statement of a killed sync may still run, without the lock.
    ///
    /// # Errors
    /// The query fails.
    pub async fn running_changes(&mut self) -> Result<Vec<(String, String)>, Error> {
        let Some(query) = self.dialect().running_changes() else { return Ok(Vec::new()) };
        let rows = self.query("reading the sessions", query).await?;

        let mut sessions = Vec::new();
        for mut row in rows {
            if let Some(id) = row.remove(0)
                && let Some(statement) = row.pop().flatten()
            {
                sessions.push((id, statement));
            }
        }
        Ok(sessions)
    }
}
