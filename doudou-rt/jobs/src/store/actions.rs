//! An operator's actions: retrying and cancelling jobs, and pausing a kind of job.

use doudou_db::Result;

use super::batch::CHUNK;
use super::format::{self, ENDED, PAUSE, READY};
use super::turns::Turn;
use super::{JOBS, Note, State, Store, Text, digest};
use crate::context::Context;

/// An action that an operator applies to many jobs at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Makes the jobs due now. See [`Store::retry`].
    Retry,
    /// Deletes the jobs. See [`Store::cancel`].
    Cancel,
}

/// The conditions that select jobs of one kind for a bulk retry or cancellation.
#[derive(Debug, Clone, Copy)]
pub struct Filter<'a> {
    /// The name of the job kind.
    pub kind: &'a str,
    /// The state of the jobs to select: [`State::Waiting`] or [`State::Failed`].
    pub state: State,
    /// If set, selects only the jobs with this concurrency key.
    pub key: Option<&'a str>,
    /// If set, selects only the jobs whose last error contains this text.
    pub error: Option<&'a str>,
}

impl Filter<'_> {
    fn matches(&self, context: &Text, errors: Option<Text>) -> bool {
        if let Some(key) = self.key
            && Context::read(&context.0).key.as_deref() != Some(key)
        {
            return false;
        }
        let Some(text) = self.error else { return true };
        Note::read(errors).last().is_some_and(|note| note.error.contains(text))
    }
}

impl Store {
    /// Makes a waiting or failed job due now, and returns whether such a job exists. A failed job's
    /// attempt count is reset, and it gets its unique key back unless another job holds that.
    pub async fn retry(&self, id: &str) -> Result<bool> {
        let retry = |store: Self| async move { store.retry_rows(&[id.to_owned()]).await };
        Ok(self.atomically(retry).await? > 0)
    }

    async fn retry_rows(&self, ids: &[String]) -> Result<u64> {
        Box::pin(self.restore_unique_keys(ids)).await?;
        let sql = format!(
            "UPDATE {} SET attempts = CASE WHEN due_at IS NULL THEN 0 ELSE attempts END, \
             due_at = {} WHERE id IN (IDS) AND lease IS NULL AND {}",
            self.by_id(JOBS),
            self.not_after_now("due_at"),
            format::is_job()
        );
        self.execute_on(&sql, &[], ids).await
    }

    /// Cancels a job that isn't done by deleting it, and returns whether there was such a job.
    pub async fn cancel(&self, id: &str) -> Result<bool> {
        let cancel = |store: Self| async move { store.cancel_rows(&[id.to_owned()]).await };
        Ok(self.atomically(cancel).await? > 0)
    }

    /// Whether the job `id` was enqueued through the database handle of `tenant`.
    pub(crate) async fn belongs_to(&self, id: &str, tenant: &str) -> Result<bool> {
        let sql = format!("SELECT context FROM {} WHERE id = ?", self.jobs());
        let context: Option<Text> = self.db.query(&sql, (id,)).await?.pop();
        Ok(context
            .is_some_and(|context| Context::read(&context.0).tenant.as_deref() == Some(tenant)))
    }

    async fn cancel_rows(&self, ids: &[String]) -> Result<u64> {
        let sql = format!(
            "SELECT id, kind, format, context, lease FROM {} WHERE id IN (IDS) AND format <> {ENDED}{}",
            self.by_id(JOBS),
            self.dialect.for_update
        );
        let rows: Vec<(String, Text, i64, Text, Option<i64>)> = self.query_on(&sql, ids).await?;

        let mut deleted = Vec::new();
        let mut running = Vec::new();
        let mut reminders = Vec::new();
        for (id, Text(kind), format, context, lease) in rows {
            // Only a job that has been admitted holds a slot of its concurrency key.
            let is_admitted = READY.contains(&format);
            let slot_key = if is_admitted { Context::read(&context.0).key } else { None };
            match slot_key {
                // Cancelling doesn't interrupt a running attempt. The job is therefore only marked
                // as ended, so that it counts against the key's limit until the attempt finishes.
                Some(_) if lease.is_some() => running.push(id),
                // The slot becomes free, so make a worker check the key's queue.
                Some(key) => {
                    reminders.push(Turn::reminder(&kind, digest(&[&kind, &key])));
                    deleted.push(id);
                }
                None => deleted.push(id),
            }
        }

        self.line_up(reminders).await?;
        let end = format!("format = {ENDED}, unique_key = NULL");
        let ended_rows = self.update_rows(JOBS, &end, &[], &running).await?;
        let deleted_rows = self.delete_rows(JOBS, &deleted).await?;
        Ok(ended_rows + deleted_rows)
    }

    /// Retries or cancels all jobs that match `filter`, in batches, and returns how many were
    /// changed. Jobs whose rows are locked are skipped.
    pub async fn change_all(&self, filter: Filter<'_>, action: Action) -> Result<u64> {
        let state = &filter.state.condition(&self.now());
        let sql = format!(
            "SELECT id, context, errors FROM {} WHERE id > ? AND kind = ? AND created_at <= ? \
             AND {state} ORDER BY id LIMIT {CHUNK}",
            self.by_id(JOBS)
        );
        let start = self.time().await?;
        let mut after = String::new();
        let mut changed = 0;
        loop {
            let rows: Vec<(String, Text, Option<Text>)> =
                self.db.query(&sql, (&after, filter.kind, start)).await?;
            let Some((last, ..)) = rows.last() else { return Ok(changed) };
            after.clone_from(last);

            let mut matching = Vec::new();
            for (id, context, errors) in rows {
                if filter.matches(&context, errors) {
                    matching.push(id);
                }
            }

            let ids: &[String] = &matching;
            let change = |store: Self| async move {
                // Check the state again under the lock, because it may have changed since the read.
                let column = format!("CASE WHEN {state} THEN id END");
                let locked: Vec<Option<String>> = store.lock_rows(JOBS, &column, ids).await?;
                let ids: Vec<String> = locked.into_iter().flatten().collect();
                match action {
                    Action::Retry => store.retry_rows(&ids).await,
                    Action::Cancel => store.cancel_rows(&ids).await,
                }
            };
            changed += self.repeated(change).await?;
        }
    }

    /// Pauses a job kind: no worker starts its jobs until it is resumed.
    pub async fn pause(&self, kind: &str) -> Result<()> {
        self.occupy(&pause_id(kind), kind, PAUSE).await
    }

    /// Resumes a paused job kind, and wakes the workers.
    pub async fn resume(&self, kind: &str) -> Result<()> {
        self.delete_rows(JOBS, &[pause_id(kind)]).await?;
        let wake_workers = self.announcement(kind, 0);
        wake_workers();
        Ok(())
    }
}

fn pause_id(kind: &str) -> String {
    format!("pause-{}", digest(&[kind]))
}
