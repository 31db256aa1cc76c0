//! The statements of a worker: it finds due jobs, claims them, and records what became of them.

use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Bound, Result};

use super::{FORMAT, Note, Store, Text, millis};

/// The most ids in one statement. It is a power of 4.
const CHUNK: usize = 256;

/// The right to write the result of one attempt.
#[derive(Debug, Clone)]
pub(crate) struct Lease {
    pub(crate) id: Arc<str>,
    token: i64,
}

pub(crate) struct Claimed {
    pub(crate) lease: Lease,
    pub(crate) payload: Arc<str>,
    pub(crate) context: String,
    /// The number of this attempt.
    pub(crate) attempt: u32,
    pub(crate) notes: Vec<Note>,
    /// Whether the lease of the attempt before has expired.
    pub(crate) is_taken_over: bool,
    pub(crate) was_due_at: i64,
    pub(crate) claimed_at: i64,
}

/// A write under a lease.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    Complete,
    /// Extends the lease.
    Renew,
    /// Gives the job back, and doesn't count the attempt.
    Release,
    /// Stores the column `errors`. Without a pause, the job has failed for good.
    Fail(String, Option<Duration>),
}

/// Returns a list of placeholders, and adds their arguments. The last value is repeated up to a
/// power of 4, so that few statements need to be prepared.
fn list(values: impl Iterator<Item = Bound>, arguments: &mut Vec<Bound>) -> String {
    let start = arguments.len();
    arguments.extend(values);
    let (count, mut padded) = (arguments.len() - start, 1);
    while padded < count {
        padded *= 4;
    }
    arguments.resize(start + padded, arguments.last().cloned().unwrap_or(Bound::Null));
    format!("(?{})", ",?".repeat(padded - 1))
}

impl Store {
    /// Returns the time, and the earliest `due_at` of each kind, with one query.
    pub(crate) async fn peek(&self, kinds: &[&str]) -> Result<(i64, Vec<Option<i64>>)> {
        let (mut sql, jobs) = (format!("SELECT -1, {}", self.now()), self.jobs());
        for at in 0..kinds.len() {
            sql += &format!(
                " UNION ALL SELECT {at}, min(due_at) FROM {jobs} WHERE kind = ? AND format = {FORMAT}"
            );
        }
        let arguments: Vec<Bound> = kinds.iter().map(|kind| (*kind).into()).collect();
        let mut rows: Vec<(i64, Option<i64>)> = self.db.query(&sql, arguments).await?;
        rows.sort_unstable();
        let mut times = rows.into_iter().map(|(_, time)| time);
        Ok((times.next().flatten().unwrap_or_default(), times.collect()))
    }

    pub(super) async fn tune(&self, may_be_lost: bool) -> Result<()> {
        match self.dialect.tune {
            Some(sql) => self.db.execute(sql, (may_be_lost,)).await.map(drop),
            None => Ok(()),
        }
    }

    /// Claims the longest due jobs of a kind that became due at `from` or later.
    pub(crate) async fn claim(
        &self,
        kind: &str,
        (from, limit): (i64, usize),
        lease: Duration,
    ) -> Result<Vec<Claimed>> {
        type Row = (String, Text, Text, i64, Option<Text>, Option<i64>, i64, i64);
        let token = doudou_context::random().cast_signed();
        let claim = |store: Self| async move {
            // If a crash undoes the claim, the attempt has lost its lease, as after a takeover.
            store.tune(true).await?;
            let now = store.now();
            let sql = format!(
                "SELECT id, payload, context, attempts, errors, lease, due_at, {now} FROM {} \
                 WHERE kind = ? AND format = {FORMAT} AND due_at BETWEEN ? AND {now} \
                 ORDER BY due_at LIMIT ?{}",
                store.jobs_by(&store.table("doudou_jobs_due")),
                store.dialect.skip_locked
            );
            let rows: Vec<Row> = store.db.query(&sql, (kind, from, limit as i64)).await?;
            for rows in rows.chunks(CHUNK) {
                let mut arguments = vec![token.into(), millis(lease).into()];
                let sql = format!(
                    "UPDATE {} SET lease = ?, due_at = {now} + ?, attempts = attempts + 1 \
                     WHERE id IN {}",
                    store.jobs_by("PRIMARY"),
                    list(rows.iter().map(|row| (&row.0).into()), &mut arguments)
                );
                store.db.execute(&sql, arguments).await?;
            }
            Ok::<_, doudou_db::Error>(rows)
        };
        let claimed = |(id, payload, context, attempts, errors, former, due, now): Row| Claimed {
            lease: Lease { id: id.into(), token },
            payload: payload.0.into(),
            context: context.0,
            attempt: u32::try_from(attempts).unwrap_or(0).saturating_add(1),
            notes: Note::read(errors),
            is_taken_over: former.is_some(),
            was_due_at: due,
            claimed_at: now,
        };
        let mut jobs: Vec<_> = self.transaction(claim).await?.into_iter().map(claimed).collect();
        jobs.sort_by(|a, b| (a.was_due_at, &a.lease.id).cmp(&(b.was_due_at, &b.lease.id)));
        Ok(jobs)
    }

    /// Deletes a job in the transaction of its attempt. Returns whether the lease still held.
    pub(crate) async fn complete(&self, lease: &Lease) -> Result<bool> {
        Ok(self.update(&self.delete(), &[], &[lease]).await? > 0)
    }

    /// Makes changes in one transaction. Those whose lease is lost have no effect, so it can be
    /// repeated after an error.
    pub(crate) async fn write(&self, changes: &[(Lease, Change)], lease: Duration) -> Result<()> {
        let write = |store: Self| async move {
            store.tune(false).await?;
            let (update, now) = (format!("UPDATE {} SET", store.jobs_by("PRIMARY")), store.now());
            let (mut completed, mut renewed, mut released) = (Vec::new(), Vec::new(), Vec::new());
            for (lease, change) in changes {
                match change {
                    Change::Complete => completed.push(lease),
                    Change::Renew => renewed.push(lease),
                    Change::Release => released.push(lease),
                    Change::Fail(errors, Some(pause)) => {
                        let sql = format!("{update} lease = NULL, errors = ?, due_at = {now} + ?");
                        store
                            .update(&sql, &[errors.into(), millis(*pause).into()], &[lease])
                            .await?;
                    }
                    Change::Fail(errors, None) => {
                        let sql = format!(
                            "{update} lease = NULL, errors = ?, due_at = NULL, unique_key = NULL"
                        );
                        store.update(&sql, &[errors.into()], &[lease]).await?;
                    }
                }
            }
            store.update(&store.delete(), &[], &completed).await?;
            let renew = format!("{update} due_at = {now} + ?");
            store.update(&renew, &[millis(lease).into()], &renewed).await?;
            let release = format!("{update} lease = NULL, due_at = {now}, attempts = attempts - 1");
            store.update(&release, &[], &released).await.map(drop)
        };
        self.transaction(write).await
    }

    /// Runs a statement on the jobs whose leases still hold, and returns their number.
    async fn update(&self, start: &str, arguments: &[Bound], leases: &[&Lease]) -> Result<u64> {
        let mut rows = 0;
        for leases in leases.chunks(CHUNK) {
            let mut arguments = arguments.to_vec();
            let ids = list(leases.iter().map(|lease| (*lease.id).into()), &mut arguments);
            let is_one_claim = leases.iter().all(|lease| lease.token == leases[0].token);
            let tokens = leases.iter().take(if is_one_claim { 1 } else { CHUNK });
            let tokens = list(tokens.map(|lease| lease.token.into()), &mut arguments);
            let sql = format!("{start} WHERE id IN {ids} AND lease IN {tokens}");
            rows += self.db.execute(&sql, arguments).await?;
        }
        Ok(rows)
    }

    /// Deletes the rows of a table by their ids.
    pub(super) async fn delete_from(&self, table: &str, ids: &[String], and: &str) -> Result<()> {
        for ids in ids.chunks(CHUNK) {
            let mut arguments = Vec::new();
            let ids = list(ids.iter().map(Into::into), &mut arguments);
            let sql = format!("DELETE FROM {table} WHERE id IN {ids} AND {and}");
            self.db.execute(&sql, arguments).await?;
        }
        Ok(())
    }
}
