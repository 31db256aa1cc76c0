//! Shows the stored jobs to an operator.

use doudou_db::Result;

use super::format::{self, ENDED, IN_LINE, PAUSE, SCHEDULE};
use super::{Note, Store, Text};
use crate::context::Context;

/// The most characters of a payload that are listed.
const EXCERPT: usize = 4000;

/// The state of a stored job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// It is due, delayed, or pausing between attempts.
    Waiting,
    /// A worker has a lease that hasn't expired.
    Running,
    /// No further attempt follows.
    Failed,
    /// It is complete, and its kind keeps it for a time.
    Done,
    /// It is a schedule that was created at run time.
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
    /// The milliseconds since the oldest job was stored that has failed and is tried again, or 0.
    pub oldest_retried: i64,
    /// See [`State::Done`].
    pub done: u64,
    /// Whether workers start no job of the kind.
    pub is_paused: bool,
}

/// A stored job.
#[derive(Debug, Clone)]
pub struct Listed {
    /// A UUID.
    pub id: String,
    /// The name of the kind.
    pub kind: String,
    /// The start of the JSON text, not redacted.
    pub payload: String,
    /// The key that limits and orders the job.
    pub key: Option<String>,
    /// The name, expression and zone of a schedule.
    pub schedule: Option<[String; 3]>,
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
            // A job that waits behind its key is no backlog, unless no job has its turn.
            format!(
                "{now} - CASE WHEN count(CASE WHEN {} THEN due_at END) > 0 \
                 THEN min(CASE WHEN format NOT IN ({ENDED}, {IN_LINE}) THEN due_at END) \
                 ELSE min(CASE WHEN format <> {ENDED} THEN due_at END) END",
                format::is_ready()
            ),
            format!(
                "{now} - min(CASE WHEN {job} AND due_at IS NOT NULL AND errors IS NOT NULL \
                 THEN created_at END)"
            ),
        ];
        let sql = format!(
            "SELECT kind, {} FROM {} GROUP BY kind ORDER BY kind",
            columns.join(", "),
            self.jobs()
        );
        let counts = self.db.query::<Row>(&sql, ()).await?.into_iter().map(|row| {
            let (kind, due, delayed, running, failed, done, pauses, oldest, retried) = row;
            let [oldest, oldest_retried] = [oldest, retried].map(|age| age.unwrap_or(0).max(0));
            Count {
                kind: kind.0,
                due,
                delayed,
                running,
                failed,
                oldest,
                oldest_retried,
                done,
                is_paused: pauses > 0,
            }
        });
        Ok(counts.collect())
    }

    /// Returns some jobs in a state: the newest ended ones, or the others that are due first.
    pub async fn list(&self, state: State, kind: Option<&str>, limit: u32) -> Result<Vec<Listed>> {
        self.list_from(state, kind, None, limit).await
    }

    /// Like [`list`](Self::list). With an id in `from`, it returns that job and older ones.
    pub async fn list_from(
        &self,
        state: State,
        kind: Option<&str>,
        from: Option<&str>,
        limit: u32,
    ) -> Result<Vec<Listed>> {
        let is_by_id = from.is_some() || matches!(state, State::Failed | State::Done);
        type Row = (String, Text, Text, Text, i64, Option<i64>, i64, Option<Text>);
        let sql = format!(
            "SELECT id, kind, substr(payload, 1, {EXCERPT}), context, created_at, due_at, attempts, \
             errors FROM {} WHERE {}{}{} ORDER BY {} LIMIT {limit}",
            self.jobs(),
            state.condition(&self.now()),
            if kind.is_some() { " AND kind = ?" } else { "" },
            if from.is_some() { " AND id <= ?" } else { "" },
            if is_by_id { "id DESC" } else { "due_at, id" },
        );
        let arguments: Vec<doudou_db::Bound> =
            kind.into_iter().chain(from).map(Into::into).collect();
        let listed = |(id, kind, payload, context, created_at, due_at, attempts, errors): Row| {
            let context = Context::read(&context.0);
            Listed {
                id,
                kind: kind.0,
                payload: payload.0,
                request_id: context.request_id,
                key: context.key,
                schedule: context.schedule.map(|own| [own.name, own.rule.cron, own.rule.zone]),
                created_at,
                due_at,
                attempts,
                notes: Note::read(errors),
            }
        };
        Ok(self.db.query(&sql, arguments).await?.into_iter().map(listed).collect())
    }
}
