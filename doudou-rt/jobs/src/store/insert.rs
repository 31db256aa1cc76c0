//! Stores jobs.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use doudou_context::random;
use doudou_db::{Bound, Error, Result};

use super::batch::{CHUNK, runs};
use super::format::{self, IN_LINE, JOINING};
use super::turns::Turn;
use super::{FOREVER, Store, duration, since_1970};
use crate::context::Context;

/// The most bytes of payloads in one statement.
const LARGEST_BATCH: usize = 2 << 20;

pub(super) const COLUMNS: &str =
    "(id, kind, format, payload, context, unique_key, created_at, due_at, attempts)";

#[derive(Debug, Clone, Copy)]
pub(crate) enum Due {
    /// This long after the statement.
    After(i64),
    At(i64),
}

impl Due {
    /// Returns the milliseconds from now, by this machine's clock.
    pub(crate) fn delay(self) -> i64 {
        match self {
            Self::After(delay) => delay,
            Self::At(time) => time - since_1970(SystemTime::now()),
        }
    }

    /// Returns the arguments of `now * ? + ?`.
    pub(super) fn arguments(self) -> [Bound; 2] {
        match self {
            Self::After(delay) => [1_i64.into(), delay.into()],
            Self::At(time) => [0_i64.into(), time.into()],
        }
    }
}

/// A job to insert.
#[derive(Debug, Clone)]
pub(crate) struct New {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) payload: String,
    pub(crate) context: Context,
    pub(crate) unique: Option<String>,
    pub(crate) due: Due,
}

impl New {
    pub(crate) fn of(kind: &str, payload: String, context: Context, due: Due) -> Self {
        Self { id: new_id(), kind: kind.to_owned(), payload, context, unique: None, due }
    }

    fn format(&self) -> i64 {
        match (&self.context.key, self.due) {
            (None, _) => format::of(self.context.priority),
            (Some(_), Due::After(0)) => IN_LINE,
            (Some(_), _) => JOINING,
        }
    }
}

/// Adds the cure to the error of a missing table.
pub(super) fn explained(kind: &str, error: Error) -> Error {
    let Error::Schema(cause) = error else { return error };
    Error::Schema(format!(
        "cannot store the job `{kind}`: {cause}; `Db::release`, `Db::sync` and `doudou ddl sync` \
         create the table if the package of the domain enables doudou-rt's feature `jobs`"
    ))
}

/// Returns a UUID of version 7 that is greater than the last one of this process.
pub(super) fn new_id() -> String {
    /// The time in milliseconds, followed by a counter of 12 bits.
    static LAST: AtomicU64 = AtomicU64::new(0);
    let now = since_1970(SystemTime::now()).cast_unsigned() << 12;
    LAST.fetch_max(now, Ordering::Relaxed);
    let stamp = LAST.fetch_add(1, Ordering::Relaxed);
    let (high, low) = (stamp >> 12 << 16 | 0x7000 | stamp & 0xfff, 1 << 63 | random() >> 2);
    uuid::Uuid::from_u64_pair(high, low).to_string()
}

impl Store {
    /// Inserts all jobs or none. Returns the ids of those whose unique key is taken.
    pub(crate) async fn insert(&self, jobs: &[New]) -> Result<HashSet<String>> {
        let is_one_statement = |job: &New| {
            job.context.key.is_none() && (job.unique.is_none() || self.dialect.gap_lock.is_none())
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

    async fn insert_all(&self, jobs: &[New]) -> Result<HashSet<String>> {
        // Transactions that take their unique keys in the same order can't deadlock.
        let mut sorted = Vec::from_iter(jobs);
        sorted.sort_by_key(|job| (&job.unique, &job.kind));
        let (plain, unique) = sorted.split_at(sorted.partition_point(|job| job.unique.is_none()));
        for jobs in Vec::from_iter(plain.chunk_by(|one, next| one.kind == next.kind)) {
            let largest = jobs.iter().map(|job| job.payload.len()).fold(1, usize::max);
            for jobs in runs(jobs, CHUNK.min(LARGEST_BATCH / largest)) {
                self.insert_rows(jobs, ("INSERT", "")).await?;
            }
        }
        let mut duplicates = HashSet::new();
        for job in unique {
            if !Box::pin(self.reserve(&job.kind, job.unique.as_deref())).await?
                || self.insert_rows(&[job], self.dialect.insert_or_ignore).await? == 0
            {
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
        self.line_up(turns).await.map(|()| duplicates)
    }

    /// Inserts jobs of one kind with one statement.
    async fn insert_rows(&self, jobs: &[&New], (insert, end): (&str, &str)) -> Result<u64> {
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

    /// Inserts an empty row that is never due, or locks the one with this id.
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

    /// Returns a function that tells the workers of a job that is due after `delay`.
    pub(super) fn announcement(
        &self,
        kind: &str,
        delay: i64,
    ) -> impl FnOnce() + Clone + Send + use<> {
        let (signals, kind) = (Arc::clone(self.signals()), Arc::<str>::from(kind));
        let notify = self.dialect.notify.filter(|_| delay <= 0).map(|sql| (self.db.pool(), sql));
        move || {
            signals.wake(Arc::clone(&kind), duration(delay));
            if let Some((db, sql)) = notify {
                signals.notify(db, sql, kind);
            }
        }
    }
}
