//! Keeps the waits for locks short.
//!
//! A statement that waits for a table makes all later requests wait behind it. So it gives up after
//! [`LOCK_ATTEMPT_TIMEOUT`], lets the requests pass, and tries again.

use std::time::{Duration, Instant};

use doudou_connect::mysql::batch::Answer;
use doudou_connect::mysql::{error, session};

use super::Connection;
use crate::mysql::sql::{identifier, string};

/// The shortest wait that MySQL can be set to.
const LOCK_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_millis(500);

impl Connection {
    /// Runs statements that each wait at most one [`LOCK_ATTEMPT_TIMEOUT`] for a lock.
    pub(crate) async fn query_briefly(&mut self, sql: &str) -> Answer {
        self.query_waiting(sql, LOCK_ATTEMPT_TIMEOUT).await
    }

    /// Runs statements that each wait at most `wait` for a lock, and then restores the timeouts.
    async fn query_waiting(&mut self, sql: &str, wait: Duration) -> Answer {
        let usual = session::lock_wait_seconds(self.options().lock_wait_timeout, self.server());
        let short = usual.min(wait.max(LOCK_ATTEMPT_TIMEOUT).as_secs());
        // MariaDB waits for the children of a table within InnoDB. A proxy may reject the settings.
        let set = format!("SET lock_wait_timeout = {short}, innodb_lock_wait_timeout = {short}");
        self.query(set).await;
        let answer = self.query(sql.to_owned()).await;
        let reset = format!("SET lock_wait_timeout = {usual}, innodb_lock_wait_timeout = DEFAULT");
        self.query(reset).await;
        answer
    }

    /// Runs a long statement, which may wait the whole `lock_wait_timeout` for the lock at its end.
    ///
    /// That setting holds for its first lock too. So brief attempts first find a moment at which no
    /// long transaction uses the table.
    pub(crate) async fn query_patiently(&mut self, table: &str, sql: &str) -> Answer {
        let name = identifier(table);
        let mut probe =
            self.query_yielding(&format!("LOCK TABLES {name} WRITE; UNLOCK TABLES")).await;
        if probe.error.as_ref().is_some_and(error::is_refusal)
            && let Some(row) = self.catalogue(table, "table_comment").await
        {
            // This takes the same lock without the privilege `LOCK TABLES`.
            let same =
                format!("ALTER TABLE {name} COMMENT={}, ALGORITHM=INPLACE", string(&row.text(0)));
            probe = self.query_yielding(&same).await;
        }
        // Give up if the table stayed busy. A refused probe shows nothing, so the statement runs.
        if probe.error.as_ref().is_some_and(|failure| !error::is_refusal(failure)) {
            return probe;
        }
        self.query_waiting(sql, self.options().lock_wait_timeout).await
    }

    /// Repeats a statement until it gets its locks, or the connection's `lock_wait_timeout` is over.
    pub(crate) async fn query_yielding(&mut self, sql: &str) -> Answer {
        let mut answer = self.query_briefly(sql).await;
        // An index build takes a lock at its end too, and the time before that is no wait.
        let start = Instant::now();
        while answer.error.as_ref().is_some_and(error::is_busy)
            && start.elapsed() + LOCK_ATTEMPT_TIMEOUT < self.options().lock_wait_timeout
        {
            tokio::time::sleep(RETRY_DELAY).await;
            answer = self.query_briefly(sql).await;
        }
        answer
    }
}
