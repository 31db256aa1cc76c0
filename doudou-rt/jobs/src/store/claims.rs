//! Finds due jobs and claims them for a worker. Jobs whose lease has expired come first, and then
//! the waiting jobs by priority.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use doudou_db::{Cells, Read, Result};

use super::format::{self, READY};
use super::{Durability, JOBS, NextDue, Note, Store, Text, lock, may_be_one_row, millis};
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

/// A job's row, as [`Store::claimed_columns`] selects it.
struct Row {
    id: String,
    payload: Text,
    context: Text,
    attempts: i64,
    errors: Option<Text>,
    /// The token of the previous worker, if the job is taken over.
    expired_lease: Option<i64>,
    due_at: i64,
    /// The database's time when the row was read.
    now: i64,
}

impl Read for Row {
    const WIDTH: usize = 8;

    fn read(cells: &mut Cells<'_>) -> Result<Self> {
        Ok(Self {
            id: cells.read()?,
            payload: cells.read()?,
            context: cells.read()?,
            attempts: cells.read()?,
            errors: cells.read()?,
            expired_lease: cells.read()?,
            due_at: cells.read()?,
            now: cells.read()?,
        })
    }
}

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
        let context = Context::read(&row.context.0);
        let safe_until =
            if context.key.is_some() { Some(Arc::new(Mutex::new(safe_until))) } else { None };
        Self {
            lease: Lease { id: row.id.into(), token, safe_until },
            payload: row.payload.0.into(),
            context,
            attempt: u32::try_from(row.attempts).unwrap_or(0).saturating_add(1),
            notes: Note::read(row.errors),
            is_taken_over: row.expired_lease.is_some(),
            was_due_at: row.due_at,
            claimed_at: row.now,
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

/// The result of a claim.
pub(crate) struct ClaimOutcome {
    pub(crate) jobs: Vec<Claimed>,
    /// Whether an immediate further claim may find more.
    pub(crate) has_more: bool,
}

/// A job that a scan has found with an expired lease.
struct ExpiredJob {
    id: String,
    /// Whether the job's previous attempt also lost its lease, so that it may be crashing its
    /// workers.
    is_suspect: bool,
}

/// A worker's scan positions for one job kind, which are kept from one claim to the next.
#[derive(Default)]
pub(crate) struct ClaimCursor {
    pub(crate) outlook: NextDue,
    /// For each priority, the `due_at` at which the last claim stopped. The next claim starts
    /// there, to skip the index entries of deleted jobs, which remain until a vacuum.
    reached: [i64; 3],
    /// The jobs found with an expired lease, oldest last.
    expired: Vec<ExpiredJob>,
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

    /// Updates the cursor for a new claim. Returns how many of the `wanted` jobs it may take.
    fn begin_claim(&mut self, wanted: usize) -> usize {
        let outlook = self.outlook;
        if self.restarts_at <= outlook.now {
            *self = Self { outlook, restarts_at: outlook.now + RESTART, ..Self::default() };
        }
        self.unwritable.retain(|_, until| *until > outlook.now);
        if self.singles > 0 {
            self.singles -= 1;
            return 1;
        }
        wanted
    }

    /// Whether it is time to scan for expired leases.
    fn is_scan_due(&self) -> bool {
        let time_left = self.next_scan - self.outlook.now;
        // More than `SCAN` is left only if the database's clock has gone back.
        time_left <= 0 || time_left > SCAN
    }

    /// Records the result of a scan for expired leases, which has each job's `due_at`, id and
    /// context. The jobs that this worker holds or can't write are left out.
    fn record_scan(&mut self, mut rows: Vec<(i64, String, Text)>, held: &[Arc<str>]) {
        rows.sort_by_key(|(due_at, ..)| std::cmp::Reverse(*due_at));
        // The next scan must find these jobs again if no worker has taken them over.
        if let Some((oldest_due_at, ..)) = rows.last() {
            self.scanned = self.scanned.min(*oldest_due_at);
        }

        let held: HashSet<&str> = held.iter().map(|id| &**id).collect();
        rows.retain(|(_, id, _)| !held.contains(&**id) && !self.unwritable.contains_key(id));
        self.expired = rows
            .into_iter()
            .map(|(_, id, context)| {
                let is_suspect = Context::read(&context.0).tally.lost_in_a_row > 0;
                ExpiredJob { id, is_suspect }
            })
            .collect();
    }

    /// Removes up to `limit` of the oldest jobs from `expired`, and returns their ids. They include
    /// at most one suspect, and none without `takes_suspect`.
    fn take_expired(&mut self, limit: usize, mut takes_suspect: bool) -> Vec<String> {
        let mut ids = Vec::new();
        for at in (0..self.expired.len()).rev() {
            if ids.len() == limit {
                break;
            }
            if self.expired[at].is_suspect {
                if !takes_suspect {
                    continue;
                }
                takes_suspect = false;
            }
            ids.push(self.expired.remove(at).id);
        }
        ids
    }
}

impl Store {
    /// Claims due jobs of a kind for this worker.
    pub(crate) async fn claim(
        &self,
        kind: &str,
        cursor: &mut ClaimCursor,
        request: &ClaimRequest,
    ) -> Result<ClaimOutcome> {
        let outlook = cursor.outlook;
        if !outlook.is_due(outlook.claim()) {
            return Ok(ClaimOutcome { jobs: Vec::new(), has_more: false });
        }
        let limit = cursor.begin_claim(request.limit);

        // The transaction only borrows these two, because they are needed again if it fails.
        let mut chosen = Vec::new();
        let borrowed = (&mut *cursor, &mut chosen);
        let claim = self.transaction(|store| async move {
            let (cursor, chosen) = borrowed;
            let safe_until = Instant::now() + request.lease;
            // A claim may commit without waiting for the disk, unless concurrency keys are in use.
            // If a database crash undoes the claim, another worker can start the job while it still
            // runs here, which a key must prevent.
            let durability =
                if outlook.has_lines { Durability::Normal } else { Durability::MayBeLost };
            store.tune(durability).await?;

            let mut rows = store.lock_expired(kind, cursor, request, limit).await?;
            let has_skipped = cursor.reached != [0; 3];
            store.lock_due(kind, cursor, limit, &mut rows).await?;
            let has_more = rows.len() == limit || has_skipped;
            if !has_more {
                cursor.scanned = 0;
            }

            let token = doudou_context::random().cast_signed();
            let mut jobs: Vec<_> =
                rows.into_iter().map(|row| Claimed::new(row, token, safe_until)).collect();
            // A job can have a key although no other job waits in a key's queue.
            if durability == Durability::MayBeLost
                && jobs.iter().any(|job| job.context.key.is_some())
            {
                store.tune(Durability::Normal).await?;
            }
            chosen.extend(jobs.iter().map(|job| Arc::clone(&job.lease.id)));
            store.take(&mut jobs, token, request.lease).await?;
            Ok(ClaimOutcome { jobs, has_more })
        });

        match claim.await {
            // In a database cluster, a worker on another node has claimed one of these jobs first.
            // Scan again from the beginning.
            Err(doudou_db::Error::Deadlock) => cursor.reached = [0; 3],
            Err(error) if may_be_one_row(&error) && cursor.unwritable.len() < MOST_REFUSED => {
                match &chosen[..] {
                    [] => return Err(error),
                    [id] => {
                        tracing::warn!(id = &**id, "cannot claim a job; will retry later: {error}");
                        cursor.unwritable.insert(id.to_string(), outlook.now + REFUSED);
                    }
                    _ => cursor.singles = chosen.len(),
                }
            }
            result => return result,
        }
        // The failed claim may have removed jobs from `expired`, so scan for them again.
        cursor.next_scan = outlook.now;
        Ok(ClaimOutcome { jobs: Vec::new(), has_more: true })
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
        cursor: &mut ClaimCursor,
        request: &ClaimRequest,
        limit: usize,
    ) -> Result<Vec<Row>> {
        let is_expired =
            format!("{} AND lease IS NOT NULL AND due_at <= {}", format::is_ready(), self.now());
        if cursor.is_scan_due() {
            let now = cursor.outlook.now;
            cursor.next_scan = now + SCAN;
            cursor.reached = [0; 3];
            // Advance the scan position before the query. If the claim times out because the range
            // is too long, the next claim skips that range, instead of timing out again.
            let from = std::mem::replace(&mut cursor.scanned, now - SCAN);
            let sql = format!(
                "SELECT due_at, id, context FROM {} WHERE kind = ? AND {is_expired} AND due_at >= ?",
                self.by(JOBS, "due")
            );
            let rows: Vec<(i64, String, Text)> =
                self.db.query(&sql, (kind, from)).await.inspect_err(|_| cursor.scanned = from)?;
            cursor.record_scan(rows, &request.held);
        }

        let ids = cursor.take_expired(limit, request.takes_suspect);
        // Select by id only, so that the database uses the primary key. Whether the lease is still
        // expired is checked on the returned rows.
        let columns = self.claimed_columns(&format!("CASE WHEN {is_expired} THEN lease END"));
        let mut rows: Vec<Row> = self.lock_rows(JOBS, &columns, &ids).await?;
        rows.retain(|row| row.expired_lease.is_some());
        Ok(rows)
    }

    /// Locks due jobs and appends them to `rows` until it has `limit` entries: highest priority
    /// first, and within a priority the longest due first.
    async fn lock_due(
        &self,
        kind: &str,
        cursor: &mut ClaimCursor,
        limit: usize,
        rows: &mut Vec<Row>,
    ) -> Result<()> {
        for (at, format) in READY.into_iter().enumerate() {
            let room = limit - rows.len();
            let from = std::mem::take(&mut cursor.reached[at]);
            if room == 0 || cursor.outlook.ready[at].is_none() {
                continue;
            }
            let sql = format!(
                "SELECT {} FROM {} AND due_at >= ? AND lease IS NULL ORDER BY due_at LIMIT ?{}",
                self.claimed_columns("lease"),
                self.due_rows(format),
                self.dialect.skip_locked
            );
            // Ask for extra rows, because the unwritable jobs are dropped from the result.
            let most = (room + cursor.unwritable.len()) as i64;
            let mut due: Vec<Row> = self.db.query(&sql, (kind, from, most)).await?;
            due.retain(|row| !cursor.unwritable.contains_key(&row.id));
            due.sort_by(|one, other| (one.due_at, &one.id).cmp(&(other.due_at, &other.id)));
            due.truncate(room);
            // After a full batch, the next claim continues at its last job. Otherwise it starts
            // from the beginning.
            cursor.reached[at] = due.get(room - 1).map_or(0, |last| last.due_at);
            rows.append(&mut due);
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
