//! Writes the results of job attempts, and renews leases. A row that is locked or can't be written
//! doesn't delay the other jobs.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_db::{Bound, Result};

use super::format::{ENDED, JOINING};
use super::{Due, Durability, JOBS, Lease, NewJob, Store, lock, may_be_one_row, millis};
use crate::context::Context;

/// An update of a claimed job, which takes effect only while the worker still holds its lease.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    /// Completes the job: deletes it or, if a duration is given, keeps it as done for that long.
    Complete(Option<Duration>),
    /// Extends the lease of a job that is still running.
    Renew,
    /// Returns the job to the queue without counting the attempt.
    Release,
    Record(Arc<Record>),
}

/// The result of an attempt that failed or was postponed, and so didn't complete its job.
#[derive(Debug)]
pub(crate) struct Record {
    /// The new value of the column `errors`. `None` means that the attempt didn't fail, and isn't
    /// counted.
    pub(crate) errors: Option<String>,
    pub(crate) context: Context,
    /// When the next attempt is due. `None` means that the job has failed permanently.
    pub(crate) next: Option<Due>,
    /// The failure hook: a job that is enqueued in the same transaction if this one has failed
    /// permanently.
    pub(crate) hook: Option<NewJob>,
}

impl Store {
    /// Returns the beginning of the statement that completes jobs: a `DELETE` or, with a retention
    /// time `keep`, an `UPDATE` that marks them as done. The caller appends a condition on `id`.
    fn completion(&self, keep: Option<Duration>) -> String {
        let Some(keep) = keep else { return self.delete(JOBS) };
        format!(
            "UPDATE {} SET format = {ENDED}, lease = NULL, unique_key = NULL, \
             due_at = {} + {} WHERE",
            self.by_id(JOBS),
            self.now(),
            millis(keep)
        )
    }

    /// Completes a job inside its handler's own transaction. Returns `false` if the lease was lost
    /// or the job was cancelled.
    pub(crate) async fn complete(&self, lease: &Lease, keep: Option<Duration>) -> Result<bool> {
        let sql = format!("{} id = ? AND lease = ? AND format <> {ENDED}", self.completion(keep));
        Ok(self.db.execute(&sql, (&*lease.id, lease.token)).await? > 0)
    }

    /// Writes a batch of results and lease renewals.
    ///
    /// Returns the ids of the jobs that must be written again later, because their rows were locked
    /// or unwritable. A change whose lease is gone has no effect, so the whole batch can safely be
    /// repeated after an error.
    pub(crate) async fn write(
        &self,
        changes: &[(Lease, Change)],
        lease: Duration,
    ) -> Result<HashSet<String>> {
        let mut unwritten = HashSet::new();
        let mut parts = vec![changes];
        while let Some(part) = parts.pop() {
            let safe_until = Instant::now() + lease;
            let write = |store: Self| async move { store.write_unlocked(part, lease).await };
            match self.repeated(write).await {
                Ok((renewed, locked)) => {
                    for time in renewed.iter().filter_map(|lease| lease.safe_until.as_ref()) {
                        *lock(time) = safe_until;
                    }
                    unwritten.extend(locked);
                }
                Err(error) if part.is_empty() || !may_be_one_row(&error) => return Err(error),
                Err(error) if part.len() == 1 => {
                    let (bad_lease, _) = &part[0];
                    let id = &*bad_lease.id;
                    tracing::warn!(id, "cannot update a job's row; will retry: {error}");
                    unwritten.insert(id.to_owned());
                }
                Err(_) => {
                    // Before splitting the batch to find the bad row, run an update that matches no
                    // row. It fails if the whole table is unusable.
                    self.update_rows(JOBS, "attempts = 0", &[], &[""]).await?;
                    parts.extend(part.chunks(part.len().div_ceil(2)));
                }
            }
        }
        Ok(unwritten)
    }

    /// Applies the changes to those jobs whose rows can be locked without waiting. Returns the
    /// renewed leases, and the ids of the jobs that other transactions have locked.
    async fn write_unlocked<'a>(
        &self,
        changes: &'a [(Lease, Change)],
        lease_time: Duration,
    ) -> Result<(Vec<&'a Lease>, Vec<String>)> {
        self.tune(Durability::Normal).await?;

        let mut ids: Vec<&str> = changes.iter().map(|(lease, _)| &*lease.id).collect();
        let columns = "id, lease, format, length(unique_key)";
        let rows: Vec<(String, Option<i64>, i64, Option<i64>)> =
            self.lock_rows(JOBS, columns, &ids).await?;
        let with_unique_key = rows
            .iter()
            .filter(|(.., key_length)| key_length.is_some())
            .map(|(id, ..)| id.clone())
            .collect();
        let pinned = self.pinned(with_unique_key).await?;
        let rows: HashMap<_, _> =
            rows.into_iter().map(|(id, token, format, _)| (id, (token, format))).collect();

        // A row that wasn't returned is deleted or locked. A read without locks finds the latter.
        ids.retain(|id| !rows.contains_key(*id));
        let sql = format!("SELECT id FROM {} WHERE id IN (IDS)", self.by_id(JOBS));
        let mut locked: Vec<String> = self.query_on(&sql, &ids).await?;

        let mut completed = HashMap::<_, Vec<&str>>::new();
        let mut renewed = Vec::new();
        let mut released = Vec::new();
        for (lease, change) in changes {
            let id = &*lease.id;
            let Some(&(token, format)) = rows.get(id) else { continue };
            let has_lost_lease = token != Some(lease.token);
            if has_lost_lease {
                continue;
            }
            match change {
                Change::Renew => renewed.push(lease),
                // The job was cancelled while it ran, so delete it whatever the attempt's result
                // is.
                _ if format == ENDED => completed.entry(None).or_default().push(id),
                Change::Release => released.push(id),
                // The result may have to release the job's unique key, which another transaction
                // has locked. Keep the lease, and write the result later.
                _ if pinned.iter().any(|other| other == id) => {
                    renewed.push(lease);
                    locked.push(id.to_owned());
                }
                Change::Complete(keep) => completed.entry(*keep).or_default().push(id),
                Change::Record(record) => Box::pin(self.record(id, record)).await?,
            }
        }

        for (keep, ids) in completed {
            self.execute_on(&format!("{} id IN (IDS)", self.completion(keep)), &[], &ids).await?;
        }
        let now = self.now();
        let ids: Vec<&str> = renewed.iter().map(|lease| &*lease.id).collect();
        // Renew only rows that still have a lease. A batch can contain both a job's delayed result
        // and its renewal, and that result may have just ended the lease.
        let jobs = self.by_id(JOBS);
        let renew =
            format!("UPDATE {jobs} SET due_at = {now} + ? WHERE id IN (IDS) AND lease IS NOT NULL");
        self.execute_on(&renew, &[millis(lease_time).into()], &ids).await?;
        let release = format!("lease = NULL, due_at = {now}, attempts = attempts - 1");
        self.update_rows(JOBS, &release, &[], &released).await?;
        Ok((renewed, locked))
    }

    /// Writes the result of a failed or snoozed attempt, and ends the job's lease.
    async fn record(
        &self,
        id: &str,
        Record { errors, context, next, hook }: &Record,
    ) -> Result<()> {
        let mut arguments: Vec<Bound> = vec![context.write().into()];
        arguments.extend(errors.as_ref().map(Into::into));
        arguments.extend(next.iter().flat_map(|due| due.arguments()));
        let outcome = if errors.is_some() { "errors = ?" } else { "attempts = attempts - 1" };
        let due = match (next, &context.key) {
            (Some(_), _) => format!("{} * ? + ?", self.now()),
            (None, None) => "NULL, unique_key = NULL".to_owned(),
            // A failed job with a key must enter that key's queue again if it is retried by hand.
            (None, Some(_)) => format!("NULL, unique_key = NULL, format = {JOINING}"),
        };
        let set = format!("lease = NULL, context = ?, {outcome}, due_at = {due}");
        self.update_rows(JOBS, &set, &arguments, &[id]).await?;
        self.insert(hook.as_slice()).await.map(drop)
    }
}
