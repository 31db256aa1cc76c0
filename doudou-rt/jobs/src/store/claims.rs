//! Finds due jobs and claims them for a worker. Jobs whose lease has expired come first, and then
//! the waiting jobs by priority.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use doudou_db::Result;

use super::format::{self, READY};
use super::{JOBS, NextDue, Note, Store, Text, lock, may_be_one_row, millis};
use crate::context::Context;

/// The minimum interval between two scans for expired leases, in milliseconds. The time ranges of
/// consecutive scans overlap by the same amount.
const SCAN: i64 = 500;
/// The interval, in milliseconds, at which a worker restarts its scans from the beginning. This
/// finds expired leases that earlier scans missed because their rows were committed late.
const RESTART: i64 = 300_000;
/// How long a worker skips a job after the database has rejected the update that claims it, in
/// milliseconds.
const REFUSED: i64 = 30_000;
/// The maximum number of jobs that are skipped because their rows can't be updated. If more fail,
/// the problem is assumed to affect the whole table, and the error is returned.
const MOST_REFUSED: usize = 256;

const LOST: &str = "the worker stopped or was out of reach until its lease expired";

type Row = (String, Text, Text, i64, Option<Text>, Option<i64>, i64, i64);

/// A worker's lease on a job: the token that it needs to write the result of its attempt.
#[derive(Debug, Clone)]
pub(crate) struct Lease {
    pub(crate) id: Arc<str>,
    pub(super) token: i64,
    /// The time before which the lease can't expire, so no other worker can take the job over. It
    /// is tracked only for jobs with a concurrency key.
    pub(crate) safe_until: Option<Arc<Mutex<Instant>>>,
}

impl Lease {
    /// Waits until the lease may have expired. Never returns for a job without a concurrency key,
    /// whose expiry isn't tracked.
    pub(crate) async fn lapse(&self) {
        let Some(time) = &self.safe_until else { return std::future::pending().await };
        while !self.has_lapsed() {
            let time = *lock(time);
            tokio::time::sleep_until(time.into()).await;
        }
    }

    pub(crate) fn has_lapsed(&self) -> bool {
        self.safe_until.as_ref().is_some_and(|time| *lock(time) <= Instant::now())
    }
}

pub(crate) struct Claimed {
    pub(crate) lease: Lease,
    pub(crate) payload: Arc<str>,
    pub(crate) context: Context,
    /// The number of this attempt, counted from 1.
    pub(crate) attempt: u32,
    pub(crate) notes: Vec<Note>,
    /// Whether the job was taken over from a worker whose lease had expired.
    pub(crate) is_taken_over: bool,
    pub(crate) was_due_at: i64,
    pub(crate) claimed_at: i64,
}

impl Claimed {
    fn new(row: Row, token: i64, safe_until: Instant) -> Self {
        let (id, payload, context, attempts, errors, former, was_due_at, claimed_at) = row;
        let context = Context::read(&context.0);
        let safe_until = context.key.as_ref().map(|_| Arc::new(Mutex::new(safe_until)));
        Self {
            lease: Lease { id: id.into(), token, safe_until },
            payload: payload.0.into(),
            context,
            attempt: u32::try_from(attempts).unwrap_or(0).saturating_add(1),
            notes: Note::read(errors),
            is_taken_over: former.is_some(),
            was_due_at,
            claimed_at,
        }
    }

    /// Whether the job's lease has expired in at least two consecutive attempts, which suggests
    /// that the job itself crashes its workers.
    pub(crate) fn is_suspect(&self) -> bool {
        self.is_taken_over && self.context.tally.lost_in_a_row > 1
    }
}

/// The parameters of a claim: how many jobs a worker wants, and for how long.
pub(crate) struct ClaimRequest {
    pub(crate) limit: usize,
    pub(crate) lease: Duration,
    /// Whether the claim may include one [suspect](Claimed::is_suspect), a job that may have
    /// crashed its previous workers.
    pub(crate) takes_suspect: bool,
    /// The ids of the jobs that this worker already holds. It doesn't claim them again, even if
    /// their leases have expired.
    pub(crate) held: Vec<Arc<str>>,
}

/// A worker's scan positions for one job kind, which are kept from one claim to the next.
#[derive(Default)]
pub(crate) struct ClaimCursor {
    pub(crate) outlook: NextDue,
    /// For each priority, the `due_at` at which the last claim stopped. The next claim starts
    /// there, to skip the index entries of deleted jobs, which remain until a vacuum.
    reached: [i64; 3],
    /// The ids of the jobs found with an expired lease, oldest last. The flag is set if the job's
    /// previous attempt also lost its lease, so that it may be crashing its workers.
    expired: Vec<(String, bool)>,
    /// The `due_at` at which the next scan for expired leases starts. None is left before it, so a
    /// backlog of waiting jobs is scanned only once.
    scanned: i64,
    next_scan: i64,
    /// The jobs whose rows the database refused to update in a claim, each with the time at which
    /// to try again.
    unwritable: HashMap<String, i64>,
    /// How many of the following claims take only one job each, to find the row that made a batch
    /// fail.
    singles: usize,
    restarts_at: i64,
}

impl ClaimCursor {
    /// Resets the scan positions, so that the next claim starts with the job that has been due the
    /// longest.
    pub(crate) fn rewind(&mut self, outlook: NextDue) {
        self.outlook = outlook;
        self.reached = [0; 3];
    }
}

impl Store {
    /// Claims due jobs of a kind for this worker. Also returns whether an immediate further claim
    /// may find more.
    pub(crate) async fn claim(
        &self,
        kind: &str,
        search: &mut ClaimCursor,
        demand: &ClaimRequest,
    ) -> Result<(Vec<Claimed>, bool)> {
        let outlook = search.outlook;
        if !outlook.is_due(outlook.claim()) {
            return Ok((Vec::new(), false));
        }
        if search.restarts_at <= outlook.now {
            *search = ClaimCursor {
                outlook,
                restarts_at: outlook.now + RESTART,
                ..ClaimCursor::default()
            };
        }
        search.unwritable.retain(|_, until| *until > outlook.now);
        let limit = if search.singles > 0 { 1 } else { demand.limit };
        search.singles = search.singles.saturating_sub(1);
        let mut chosen = Vec::new();
        let state = (&mut *search, &mut chosen);
        let claim = self.transaction(|store| async move {
            let (search, chosen) = state;
            let safe_until = Instant::now() + demand.lease;
            // A claim may commit without waiting for the disk, unless concurrency keys are in use.
            // If a database crash undoes the claim, another worker can start the job while it still
            // runs here, which a key must prevent.
            let may_be_lost = !outlook.has_lines;
            store.tune(may_be_lost).await?;
            let mut rows = store.lock_expired(kind, search, demand, limit).await?;
            let has_skipped = search.reached != [0; 3];
            store.lock_due(kind, search, limit, &mut rows).await?;
            let has_more = rows.len() == limit || has_skipped;
            if !has_more {
                search.scanned = 0;
            }
            let token = doudou_context::random().cast_signed();
            let mut jobs: Vec<_> =
                rows.into_iter().map(|row| Claimed::new(row, token, safe_until)).collect();
            if may_be_lost && jobs.iter().any(|job| job.context.key.is_some()) {
                store.tune(false).await?;
            }
            chosen.extend(jobs.iter().map(|job| Arc::clone(&job.lease.id)));
            store.take(&mut jobs, token, demand.lease).await.map(|()| (jobs, has_more))
        });
        let error = match claim.await {
            // In a database cluster, a worker on another node has claimed one of these jobs first.
            // Scan again from the beginning.
            Err(doudou_db::Error::Deadlock) => {
                search.reached = [0; 3];
                search.next_scan = outlook.now;
                return Ok((Vec::new(), true));
            }
            Err(error) if may_be_one_row(&error) && search.unwritable.len() < MOST_REFUSED => error,
            result => return result,
        };
        match &chosen[..] {
            [] => return Err(error),
            [id] => {
                tracing::warn!(id = &**id, "cannot claim a job; will retry later: {error}");
                search.unwritable.insert(id.to_string(), outlook.now + REFUSED);
            }
            _ => search.singles = chosen.len(),
        }
        search.next_scan = outlook.now;
        Ok((Vec::new(), true))
    }

    /// Returns the select list for a [`Row`], with the SQL expression `lease` in place of the lease
    /// column.
    fn claimed_columns(&self, lease: &str) -> String {
        format!(
            "id, payload, context, attempts, errors, {lease}, coalesce(due_at, 0), {}",
            self.now()
        )
    }

    /// Locks and returns up to `limit` jobs whose leases have expired, so that this worker can take
    /// them over.
    async fn lock_expired(
        &self,
        kind: &str,
        search: &mut ClaimCursor,
        demand: &ClaimRequest,
        limit: usize,
    ) -> Result<Vec<Row>> {
        let is_expired =
            format!("{} AND lease IS NOT NULL AND due_at <= {}", format::is_ready(), self.now());
        let now = search.outlook.now;
        if (search.next_scan - now).abs() > SCAN || search.next_scan <= now {
            search.next_scan = now + SCAN;
            search.reached = [0; 3];
            // Advance the scan position before the query. If the claim times out because the range
            // is too long, the next claim skips that range, instead of timing out again.
            let from = std::mem::replace(&mut search.scanned, now - SCAN);
            let sql = format!(
                "SELECT due_at, id, context FROM {} WHERE kind = ? AND {is_expired} AND due_at >= ?",
                self.by(JOBS, "due")
            );
            let mut rows: Vec<(i64, String, Text)> =
                self.db.query(&sql, (kind, from)).await.inspect_err(|_| search.scanned = from)?;
            rows.sort_by_key(|(due, ..)| std::cmp::Reverse(*due));
            search.scanned =
                rows.last().map_or(search.scanned, |(due, ..)| search.scanned.min(*due));
            let held: HashSet<&str> = demand.held.iter().map(|id| &**id).collect();
            rows.retain(|(_, id, _)| !held.contains(&**id) && !search.unwritable.contains_key(id));
            let suspect =
                |(_, id, text): (_, _, Text)| (id, Context::read(&text.0).tally.lost_in_a_row > 0);
            search.expired = rows.into_iter().map(suspect).collect();
        }
        let mut takes_suspect = demand.takes_suspect;
        let mut ids = Vec::new();
        for at in (0..search.expired.len()).rev() {
            if ids.len() < limit && (!search.expired[at].1 || std::mem::take(&mut takes_suspect)) {
                ids.push(search.expired.remove(at).0);
            }
        }
        // Select by id only, so that the database uses the primary key. Whether the lease is still
        // expired is checked on the returned rows.
        let columns = self.claimed_columns(&format!("CASE WHEN {is_expired} THEN lease END"));
        let mut rows: Vec<Row> = self.lock_rows(JOBS, &columns, &ids).await?;
        rows.retain(|(.., lease, _, _)| lease.is_some());
        Ok(rows)
    }

    /// Locks due jobs and appends them to `rows` until it has `limit` entries: highest priority
    /// first, and within a priority the longest due first.
    async fn lock_due(
        &self,
        kind: &str,
        search: &mut ClaimCursor,
        limit: usize,
        rows: &mut Vec<Row>,
    ) -> Result<()> {
        for (at, format) in READY.into_iter().enumerate() {
            let room = limit - rows.len();
            let from = std::mem::take(&mut search.reached[at]);
            if room == 0 || search.outlook.ready[at].is_none() {
                continue;
            }
            let sql = format!(
                "SELECT {} FROM {} AND due_at >= ? AND lease IS NULL ORDER BY due_at LIMIT ?{}",
                self.claimed_columns("lease"),
                self.due_rows(format),
                self.dialect.skip_locked
            );
            let most = (room + search.unwritable.len()) as i64;
            let mut found: Vec<Row> = self.db.query(&sql, (kind, from, most)).await?;
            found.retain(|(id, ..)| !search.unwritable.contains_key(id));
            found.sort_by(|(id, .., due, _), (other, .., other_due, _)| {
                (due, id).cmp(&(other_due, other))
            });
            found.truncate(room);
            search.reached[at] = found.get(room - 1).map_or(0, |(.., due, _)| *due);
            rows.append(&mut found);
        }
        Ok(())
    }

    /// Writes the lease token and its expiry to the locked jobs, and counts the attempt.
    async fn take(&self, jobs: &mut [Claimed], token: i64, lease: Duration) -> Result<()> {
        let set = format!("lease = ?, due_at = {} + ?, attempts = attempts + 1", self.now());
        let ids: Vec<&str> = jobs.iter().map(|job| &*job.lease.id).collect();
        self.update_rows(JOBS, &set, &[token.into(), millis(lease).into()], &ids).await?;
        for job in jobs {
            // Record now that the previous attempt lost its worker, because this attempt may also
            // crash before it writes a result.
            if job.is_taken_over {
                job.context.tally.lost += 1;
                job.context.tally.lost_in_a_row += 1;
                let note =
                    Note { attempt: job.attempt - 1, at: job.claimed_at, error: LOST.into() };
                let arguments = [note.append(&mut job.notes).into(), job.context.write().into()];
                self.update_rows(JOBS, "errors = ?, context = ?", &arguments, &[&job.lease.id])
                    .await?;
            }
        }
        Ok(())
    }
}
