//! Counts and lists the stored jobs, for operators.

use doudou_db::{Bound, Result};
use doudou_model::declared::names::JOBS;

use super::format::{self, ENDED, IN_LINE, PAUSE, SCHEDULE};
use super::{Note, Store, Text};
use crate::context::Context;

/// The maximum number of characters of a payload that a job listing includes.
const EXCERPT: usize = 4000;

/// The state of a stored job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The job waits to run: it is due, delayed, or in the pause before a retry.
    Waiting,
    /// A worker holds an unexpired lease on the job.
    Running,
    /// The job has failed permanently, and isn't retried automatically.
    Failed,
    /// The job has completed, and is kept for its kind's retention time.
    Done,
    /// The row is a cron schedule that was created at run time.
    Scheduled,
}

impl State {
    pub(super) fn condition(self, now: &str) -> String {
        let job = format::is_job();
        match self {
            Self::Waiting => {
                format!("{job} AND due_at IS NOT NULL AND (lease IS NULL OR due_at <= {now})")
            }
            Self::Running => format!("{job} AND lease IS NOT NULL AND due_at > {now}"),
            Self::Failed => "due_at IS NULL".to_owned(),
            Self::Done => format!("format = {ENDED} AND lease IS NULL"),
            Self::Scheduled => format!("format = {SCHEDULE}"),
        }
    }
}

/// The numbers of stored jobs of one kind, by state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Count {
    /// The name of the job kind.
    pub kind: String,
    /// The number of waiting jobs that are already due.
    pub due: u64,
    /// The number of waiting jobs that are not due yet.
    pub delayed: u64,
    /// The number of jobs on which a worker holds an unexpired lease.
    pub running: u64,
    /// The number of jobs that have failed permanently.
    pub failed: u64,
    /// How long the oldest due job has been due, in milliseconds, or 0 if none is due.
    pub oldest: i64,
    /// The age of the oldest job that has had an error and is still being retried, in milliseconds
    /// since its first failed attempt began, or 0 if there is none.
    pub oldest_retried: i64,
    /// The number of completed jobs that are still kept.
    pub done: u64,
    /// Whether the kind is paused, so that workers start none of its jobs.
    pub is_paused: bool,
}

/// A stored job, as shown in a listing.
#[derive(Debug, Clone)]
pub struct Listed {
    /// The job's id, a UUID.
    pub id: String,
    /// The name of the job kind.
    pub kind: String,
    /// The beginning of the job's JSON payload. Secrets in it are not redacted.
    pub payload: String,
    /// The job's concurrency key, which orders the jobs that share it and limits how many run at
    /// once.
    pub key: Option<String>,
    /// If the row is a schedule: its name, cron expression and time zone.
    pub schedule: Option<[String; 3]>,
    /// The id of the request that enqueued the job.
    pub request_id: Option<String>,
    /// When the job was enqueued, in milliseconds since 1970.
    pub created_at: i64,
    /// When the next attempt is due or, for a running job, when its lease expires, in milliseconds
    /// since 1970. `None` for a failed job.
    pub due_at: Option<i64>,
    /// The number of attempts that have begun.
    pub attempts: i64,
    /// The job's first error and its most recent ones.
    pub notes: Vec<Note>,
}

/// The columns that a listing reads. [`Listed::from_row`] names them.
type ListedRow = (String, Text, Text, Text, i64, Option<i64>, i64, Option<Text>);

impl Listed {
    fn from_row(row: ListedRow) -> Self {
        let (id, Text(kind), Text(payload), context, created_at, due_at, attempts, errors) = row;
        let context = Context::read(&context.0);
        Self {
            id,
            kind,
            payload,
            request_id: context.request_id,
            key: context.key,
            schedule: context
                .schedule
                .map(|schedule| [schedule.name, schedule.rule.cron, schedule.rule.zone]),
            created_at,
            due_at,
            attempts,
            notes: Note::read(errors),
        }
    }
}

/// Returns the condition that a row has one of some kinds and hasn't ended, with its arguments. The
/// index on `due_at` has two ranges of such rows for each kind.
fn unended(kinds: &[String]) -> (String, Vec<Bound>) {
    if kinds.is_empty() {
        return ("FALSE".to_owned(), Vec::new());
    }
    let list = vec!["?"; kinds.len()].join(", ");
    let condition =
        format!("(kind IN ({list}) AND format < {ENDED} OR kind IN ({list}) AND format > {ENDED})");
    (condition, kinds.iter().chain(kinds).map(|kind| kind.as_str().into()).collect())
}

impl Store {
    /// Whether the table of jobs exists and may be read.
    pub async fn exists(&self) -> Result<bool> {
        self.has_table(JOBS).await
    }

    /// Asks the catalogue, because a failed query would show in the metrics and the server's log.
    pub(super) async fn has_table(&self, name: &str) -> Result<bool> {
        let name = format!("{}{name}", self.db.options().prefix);
        Ok(!self.db.is_closed()
            && !self.db.query::<(i64,)>(self.dialect.finds_table, (name,)).await?.is_empty())
    }

    /// Returns the sorted names of the stored kinds. It reads one entry of an index for each.
    pub async fn kinds(&self) -> Result<Vec<String>> {
        let jobs = self.jobs();
        let sql = if self.dialect.skips_in_index {
            format!("SELECT DISTINCT kind FROM {jobs} ORDER BY kind")
        } else {
            format!(
                "WITH RECURSIVE kinds (name) AS (SELECT min(kind) FROM {jobs} UNION ALL \
                 SELECT (SELECT min(kind) FROM {jobs} WHERE kind > name) FROM kinds \
                 WHERE name IS NOT NULL) SELECT name FROM kinds WHERE name IS NOT NULL"
            )
        };
        let kinds = self.db.query::<(Text,)>(&sql, ()).await?;
        Ok(kinds.into_iter().map(|(Text(kind),)| kind).collect())
    }

    /// Counts the jobs of every kind, sorted by the kind's name. This scans the whole table.
    pub async fn counts(&self) -> Result<Vec<Count>> {
        self.counts_where("TRUE", Vec::new()).await
    }

    /// Like [`Self::counts`], but neither reads nor counts the jobs that have ended.
    pub async fn backlog(&self) -> Result<Vec<Count>> {
        let kinds = self.kinds().await?;
        let (condition, arguments) = unended(&kinds);
        let counts = self.counts_where(&condition, arguments).await?;
        let count_of = |kind: String| {
            let found = counts.iter().find(|count| count.kind == kind);
            found.cloned().unwrap_or(Count { kind, ..Count::default() })
        };
        Ok(kinds.into_iter().map(count_of).collect())
    }

    async fn counts_where(&self, rows: &str, arguments: Vec<Bound>) -> Result<Vec<Count>> {
        type Row = (Text, u64, u64, u64, u64, u64, u64, Option<i64>, Option<i64>);
        let now = self.now();
        let job = format::is_job();
        let count = |condition: &str| format!("count(CASE WHEN {condition} THEN 1 END)");
        let columns = [
            count(&format!("{job} AND due_at <= {now}")),
            count(&format!("{job} AND lease IS NULL AND due_at > {now}")),
            count(&State::Running.condition(&now)),
            count(&State::Failed.condition(&now)),
            count(&State::Done.condition(&now)),
            count(&format!("format = {PAUSE}")),
            // For the age of the oldest due job, ignore the jobs that wait in their key's queue.
            // Count them only if the kind has no claimable or running job, since those queues are
            // then stuck.
            format!(
                "{now} - CASE WHEN count(CASE WHEN {} THEN due_at END) > 0 \
                 THEN min(CASE WHEN format NOT IN ({ENDED}, {IN_LINE}) THEN due_at END) \
                 ELSE min(CASE WHEN format <> {ENDED} THEN due_at END) END",
                format::is_ready()
            ),
            format!(
                "{now} - min(CASE WHEN {job} AND due_at IS NOT NULL AND errors IS NOT NULL \
                 THEN coalesce(nullif({}, 0), created_at) END)",
                self.dialect.first_error_at
            ),
        ];
        let sql = format!(
            "SELECT kind, {} FROM {} WHERE {rows} GROUP BY kind ORDER BY kind",
            columns.join(", "),
            self.jobs()
        );
        let counts = self.db.query::<Row>(&sql, arguments).await?.into_iter().map(|row| {
            let (kind, due, delayed, running, failed, done, pauses, oldest, retried) = row;
            Count {
                kind: kind.0,
                due,
                delayed,
                running,
                failed,
                oldest: oldest.unwrap_or(0).max(0),
                oldest_retried: retried.unwrap_or(0).max(0),
                done,
                is_paused: pauses > 0,
            }
        });
        Ok(counts.collect())
    }

    /// Lists up to `limit` jobs in a state. Failed and completed jobs are sorted newest first, and
    /// all others by their due time.
    pub async fn list(&self, state: State, kind: Option<&str>, limit: u32) -> Result<Vec<Listed>> {
        self.list_from(state, kind, None, limit).await
    }

    /// Like [`list`](Self::list), with pagination: if `from` is a job's id, lists that job and
    /// older ones, newest first.
    pub async fn list_from(
        &self,
        state: State,
        kind: Option<&str>,
        from: Option<&str>,
        limit: u32,
    ) -> Result<Vec<Listed>> {
        let is_by_id = from.is_some() || matches!(state, State::Failed | State::Done);
        let (range, mut arguments) = match (state, kind) {
            (State::Done, None) => ("TRUE".to_owned(), Vec::new()),
            (State::Done, Some(kind)) => ("kind = ?".to_owned(), vec![kind.into()]),
            (_, None) => unended(&self.kinds().await?),
            (_, Some(kind)) => unended(&[kind.to_owned()]),
        };
        let sql = format!(
            "SELECT id, kind, substr(payload, 1, {EXCERPT}), context, created_at, due_at, attempts, \
             errors FROM {} WHERE {} AND {range}{} ORDER BY {} LIMIT {limit}",
            self.jobs(),
            state.condition(&self.now()),
            if from.is_some() { " AND id <= ?" } else { "" },
            if is_by_id { "id DESC" } else { "due_at, id" },
        );
        arguments.extend(from.map(Bound::from));
        let rows: Vec<ListedRow> = self.db.query(&sql, arguments).await?;
        Ok(rows.into_iter().map(Listed::from_row).collect())
    }
}
