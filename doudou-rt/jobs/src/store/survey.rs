//! Shows the stored jobs to an operator, who may retry or cancel them.

use doudou_db::Result;

use super::{Note, Store, Text};
use crate::context::Context;

/// The state of a stored job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// It is due, delayed, or pausing between attempts.
    Waiting,
    /// A worker has a lease that hasn't expired.
    Running,
    /// No further attempt follows.
    Failed,
}

impl State {
    fn condition(self, now: &str) -> String {
        match self {
            Self::Waiting => format!("due_at IS NOT NULL AND (lease IS NULL OR due_at <= {now})"),
            Self::Running => format!("lease IS NOT NULL AND due_at > {now}"),
            Self::Failed => "due_at IS NULL".to_owned(),
        }
    }
}

/// The numbers of stored jobs of one kind.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Count {
    /// The name of the kind.
    pub kind: String,
    /// The waiting jobs whose time has come.
    pub due: u64,
    /// The other waiting jobs.
    pub delayed: u64,
    /// See [`State::Running`].
    pub running: u64,
    /// See [`State::Failed`].
    pub failed: u64,
    /// The milliseconds for which the oldest due job has been due, or 0.
    pub oldest: i64,
}

/// A stored job.
#[derive(Debug, Clone)]
pub struct Listed {
    /// A UUID.
    pub id: String,
    /// The name of the kind.
    pub kind: String,
    /// The JSON text, not redacted.
    pub payload: String,
    /// The id of the request that stored the job.
    pub request_id: Option<String>,
    /// The time at which it was stored.
    pub created_at: i64,
    /// The time of the next attempt, or the end of the lease.
    pub due_at: Option<i64>,
    /// The number of attempts that have begun.
    pub attempts: i64,
    /// The first error and the latest ones.
    pub notes: Vec<Note>,
}

impl Store {
    /// Counts the jobs of every kind, in the order of their names. It reads the whole table.
    pub async fn counts(&self) -> Result<Vec<Count>> {
        let now = self.now();
        let count = |condition: &str| format!("count(CASE WHEN {condition} THEN 1 END)");
        let sql = format!(
            "SELECT kind, {}, {}, {}, {}, {now} - min(due_at) FROM {} GROUP BY kind ORDER BY kind",
            count(&format!("due_at <= {now}")),
            count(&format!("lease IS NULL AND due_at > {now}")),
            count(&State::Running.condition(&now)),
            count(&State::Failed.condition(&now)),
            self.jobs()
        );
        let rows: Vec<(Text, u64, u64, u64, u64, Option<i64>)> = self.db.query(&sql, ()).await?;
        let counts = rows.into_iter().map(|(kind, due, delayed, running, failed, oldest)| {
            let oldest = oldest.unwrap_or(0).max(0);
            Count { kind: kind.0, due, delayed, running, failed, oldest }
        });
        Ok(counts.collect())
    }

    /// Returns some jobs in a state: the newest failed ones, or the others that are due first.
    pub async fn list(&self, state: State, kind: Option<&str>, limit: u32) -> Result<Vec<Listed>> {
        type Row = (String, Text, Text, Text, i64, Option<i64>, i64, Option<Text>);
        let sql = format!(
            "SELECT id, kind, payload, context, created_at, due_at, attempts, errors FROM {} \
             WHERE {}{} ORDER BY {} LIMIT {limit}",
            self.jobs(),
            state.condition(&self.now()),
            if kind.is_some() { " AND kind = ?" } else { "" },
            if state == State::Failed { "id DESC" } else { "due_at, id" },
        );
        let arguments: Vec<doudou_db::Bound> = kind.into_iter().map(Into::into).collect();
        let listed =
            |(id, kind, payload, context, created_at, due_at, attempts, errors): Row| Listed {
                id,
                kind: kind.0,
                payload: payload.0,
                request_id: Context::read(&context.0).request_id,
                created_at,
                due_at,
                attempts,
                notes: Note::read(errors),
            };
        Ok(self.db.query(&sql, arguments).await?.into_iter().map(listed).collect())
    }

    /// Makes a waiting or failed job due. A failed one gets all its attempts again. Returns whether
    /// there is such a job.
    pub async fn retry(&self, id: &str) -> Result<bool> {
        let sql = format!(
            "UPDATE {} SET attempts = CASE WHEN due_at IS NULL THEN 0 ELSE attempts END, \
             due_at = {} WHERE id = ? AND lease IS NULL",
            self.jobs(),
            self.now()
        );
        Ok(self.db.execute(&sql, (id,)).await? > 0)
    }

    /// Retries all failed jobs of a kind, and returns their number.
    pub async fn retry_failed(&self, kind: &str) -> Result<u64> {
        let sql = format!(
            "UPDATE {} SET attempts = 0, due_at = {} WHERE kind = ? AND due_at IS NULL",
            self.jobs(),
            self.now()
        );
        self.transaction(|store| async move { store.db.execute(&sql, (kind,)).await }).await
    }

    /// Deletes all failed jobs of a kind, and returns their number.
    pub async fn cancel_failed(&self, kind: &str) -> Result<u64> {
        let sql = format!("DELETE FROM {} WHERE kind = ? AND due_at IS NULL", self.jobs());
        self.transaction(|store| async move { store.db.execute(&sql, (kind,)).await }).await
    }

    /// Deletes a job in any state. Returns whether it existed.
    pub async fn cancel(&self, id: &str) -> Result<bool> {
        Ok(self.db.execute(&format!("{} WHERE id = ?", self.delete()), (id,)).await? > 0)
    }
}
