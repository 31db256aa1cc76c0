//! Enqueues jobs by inserting their rows.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::SystemTime;

use doudou_db::{Bound, Error, Result};

use super::batch::{CHUNK, runs};
use super::format::{self, IN_LINE, JOINING};
use super::id::new_id;
use super::turns::Turn;
use super::{FOREVER, Store, duration, since_1970};
use crate::context::Context;

/// The maximum total size of the payloads in one multi-row `INSERT`, in bytes.
const LARGEST_BATCH: usize = 2 << 20;

pub(super) const COLUMNS: &str =
    "(id, kind, format, payload, context, unique_key, created_at, due_at, attempts)";

#[derive(Debug, Clone, Copy)]
pub(crate) enum Due {
    /// Due this many milliseconds after the statement runs, by the database's clock.
    After(i64),
    At(i64),
}

impl Due {
    /// Returns the milliseconds until the job is due. An absolute time is compared with the local
    /// clock.
    pub(crate) fn delay(self) -> i64 {
        match self {
            Self::After(delay) => delay,
            Self::At(time) => time - since_1970(SystemTime::now()),
        }
    }

    /// Returns the two parameters of the SQL expression `now * ? + ?`, which computes the due time:
    /// 1 and the delay, or 0 and the absolute time.
    pub(super) fn arguments(self) -> [Bound; 2] {
        match self {
            Self::After(delay) => [1_i64.into(), delay.into()],
            Self::At(time) => [0_i64.into(), time.into()],
        }
    }
}

/// A job to insert.
#[derive(Debug, Clone)]
pub(crate) struct NewJob {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) payload: String,
    pub(crate) context: Context,
    pub(crate) unique: Option<String>,
    /// Whether it takes the unique key from a running job, instead of being its duplicate.
    pub(crate) follows_running: bool,
    pub(crate) due: Due,
}

impl NewJob {
    pub(crate) fn of(kind: &str, payload: String, context: Context, due: Due) -> Self {
        Self {
            id: new_id(),
            kind: kind.to_owned(),
            payload,
            context,
            unique: None,
            follows_running: false,
            due,
        }
    }

    fn format(&self) -> i64 {
        match (&self.context.key, self.due) {
            (None, _) => format::of(self.context.priority),
            (Some(_), Due::After(0)) => IN_LINE,
            (Some(_), _) => JOINING,
        }
    }
}

/// Extends the error about a missing job table with instructions for creating it.
pub(super) fn explained(kind: &str, error: Error) -> Error {
    let Error::Schema(cause) = error else { return error };
    Error::Schema(format!(
        "cannot store the job `{kind}`: {cause}; `Db::release`, `Db::sync` and `doudou ddl sync` \
         create the table if the package of the domain enables doudou-rt's feature `jobs`"
    ))
}

impl Store {
    /// Inserts jobs atomically. Returns the ids of the jobs that were skipped as duplicates,
    /// because another job holds their unique key.
    pub(crate) async fn insert(&self, jobs: &[NewJob]) -> Result<HashSet<String>> {
        let is_one_statement = |job: &NewJob| {
            job.context.key.is_none()
                && !job.follows_running
                && (job.unique.is_none() || self.dialect.gap_lock.is_none())
        };
        let result = match jobs {
            [] => return Ok(HashSet::new()),
            [job] if is_one_statement(job) => self.insert_all(jobs).await,
            _ => {
                Box::pin(self.atomically(|store| async move { store.insert_all(jobs).await })).await
            }
        };
        result.map_err(|error| explained(&jobs[0].kind, error))
    }

    async fn insert_all(&self, jobs: &[NewJob]) -> Result<HashSet<String>> {
        // Sort by unique key, so that all transactions lock the keys in the same order and can't
        // deadlock.
        let mut sorted: Vec<_> = jobs.iter().collect();
        sorted.sort_by_key(|job| (&job.unique, &job.kind));
        let (plain, unique) = sorted.split_at(sorted.partition_point(|job| job.unique.is_none()));

        for jobs in plain.chunk_by(|one, next| one.kind == next.kind).collect::<Vec<_>>() {
            let largest = jobs.iter().map(|job| job.payload.len()).fold(1, usize::max);
            for jobs in runs(jobs, CHUNK.min(LARGEST_BATCH / largest)) {
                self.insert_rows(jobs, ("INSERT", "")).await?;
            }
        }
        let mut duplicates = HashSet::new();
        for job in unique {
            if !Box::pin(self.insert_unique(job)).await? {
                duplicates.insert(job.id.clone());
            }
        }

        if jobs.iter().any(|job| job.format() == JOINING) {
            self.require_turns().await?;
        }
        let turns: Vec<_> = jobs
            .iter()
            .filter(|job| job.format() == IN_LINE && !duplicates.contains(&job.id))
            .map(|job| Turn::new(&job.kind, &job.id, &job.context))
            .collect();
        self.line_up(turns).await?;
        Ok(duplicates)
    }

    /// Inserts a job with a unique key. Returns `false` if it is a duplicate.
    async fn insert_unique(&self, job: &NewJob) -> Result<bool> {
        loop {
            let is_free = match job.unique.as_deref() {
                Some(key) if job.follows_running => self.take_from_running(&job.kind, key).await?,
                key => self.reserve(&job.kind, key).await?,
            };
            if !is_free {
                return Ok(false);
            }
            let is_stored = self.insert_rows(&[job], self.dialect.insert_or_ignore).await? > 0;
            // Without gap locks, another transaction may have stored the key meanwhile. The next
            // round locks its job.
            if is_stored || !job.follows_running || self.dialect.gap_lock.is_some() {
                return Ok(is_stored);
            }
        }
    }

    /// Inserts jobs of one kind with one statement, which begins with `insert` and ends with `end`.
    async fn insert_rows(&self, jobs: &[&NewJob], (insert, end): (&str, &str)) -> Result<u64> {
        let row = format!("(?, ?, ?, ?, ?, ?, {0}, {0} * ? + ?, 0)", self.now());
        let rows = vec![row; jobs.len()].join(", ");
        let sql = format!("{insert} INTO {} {COLUMNS} VALUES {rows}{end}", self.jobs());
        let mut arguments: Vec<Bound> = Vec::new();
        for job in jobs {
            arguments.extend([(&job.id).into(), (&job.kind).into(), job.format().into()]);
            arguments.extend([(&job.payload).into(), job.context.write().into()]);
            arguments.push(job.unique.clone().into());
            arguments.extend(job.due.arguments());
        }
        let delay = jobs.iter().map(|job| job.due.delay()).min().unwrap_or(0);
        self.db.execute_then(&sql, arguments, self.announcement(&jobs[0].kind, delay)).await
    }

    /// Inserts a placeholder row that is never due. If a row with this id exists, locks that row
    /// instead.
    pub(super) async fn occupy(&self, id: &str, kind: &str, format: i64) -> Result<()> {
        let sql = format!(
            "INSERT INTO {} {COLUMNS} VALUES (?, ?, {format}, '{{}}', '{{}}', NULL, {}, {FOREVER}, 0) \
             {} attempts = 0",
            self.jobs(),
            self.now(),
            self.dialect.or_update
        );
        let arguments = vec![id.into(), kind.into()];
        let result = self.db.execute_then(&sql, arguments, self.announcement(kind, 0)).await;
        result.map(drop).map_err(|error| explained(kind, error))
    }

    /// Returns a callback that wakes the workers for a job that is due in `delay` milliseconds.
    /// Workers in other processes are notified only if the job is due now and the database has
    /// notifications.
    pub(super) fn announcement(
        &self,
        kind: &str,
        delay: i64,
    ) -> impl FnOnce() + Clone + Send + use<> {
        let signals = Arc::clone(self.signals());
        let kind = Arc::<str>::from(kind);
        let notify = match self.dialect.notify {
            Some(sql) if delay <= 0 => Some((self.db.pool(), sql)),
            _ => None,
        };
        move || {
            signals.wake(Arc::clone(&kind), duration(delay));
            if let Some((db, sql)) = notify {
                signals.notify(db, sql, kind);
            }
        }
    }
}
