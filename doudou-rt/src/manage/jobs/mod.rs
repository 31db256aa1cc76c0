//! The page of the stored jobs and the schedules.

mod actions;
mod html;
#[cfg(feature = "topics")]
mod subscriptions;

use std::time::{Duration, SystemTime};

use doudou_jobs::{Cause, Count, Listed, State};
use http::request::Parts;
use serde_json::{Value, json};

pub(super) use self::actions::act;
pub(super) use self::html::page;
use super::times::Utc;
use crate::jobs::Queue;

/// The most jobs that are listed per state.
const MAX_LISTED_JOBS: u32 = 50;
/// The most bytes of a job's arguments that are shown.
const MAX_ARGUMENT_BYTES: usize = 1000;
/// The most jobs of one kind and state that are grouped by their error.
const MAX_GROUPED_JOBS: usize = 1000;
/// The most groups that are shown of them.
const MAX_ERROR_GROUPS: usize = 10;

const STATES: [(State, &str); 5] = [
    (State::Failed, "failed"),
    (State::Running, "running"),
    (State::Waiting, "waiting"),
    (State::Scheduled, "scheduled"),
    (State::Done, "done"),
];

/// The jobs of one database.
pub(super) struct View<'a> {
    queue: &'a Queue,
    /// The database's time.
    now: i64,
    counts: Vec<Count>,
    /// The URL of the page, without `from`.
    url: String,
    /// Whether the lists begin at a chosen job.
    has_start: bool,
    errors: Errors,
    /// Some jobs in each of [`STATES`].
    lists: Vec<Vec<Listed>>,
    #[cfg(feature = "topics")]
    subscriptions: subscriptions::Subscriptions,
}

pub(super) type Views<'a> = Vec<doudou_db::Result<View<'a>>>;

/// The failed and the retried jobs, grouped by their errors.
#[derive(Default)]
struct Errors {
    groups: Vec<ErrorGroup>,
    /// A sentence for each kind whose groups lack jobs.
    notes: Vec<String>,
}

/// The jobs of one kind and state that have the same error.
struct ErrorGroup {
    kind: String,
    /// `failed` or `retried`.
    state: &'static str,
    cause: Cause,
}

impl Errors {
    /// Adds the most frequent causes among the jobs of one kind and state.
    fn add(&mut self, kind: &str, state: &'static str, causes: Vec<Cause>) {
        let jobs: usize = causes.iter().map(|cause| cause.jobs).sum();
        if jobs == MAX_GROUPED_JOBS || causes.len() > MAX_ERROR_GROUPS {
            self.notes.push(format!(
                "Of {kind}, these are only the most frequent errors of the newest {jobs} {state} \
                 jobs."
            ));
        }
        for cause in causes.into_iter().take(MAX_ERROR_GROUPS) {
            self.groups.push(ErrorGroup { kind: kind.to_owned(), state, cause });
        }
    }
}

/// Returns the value of a parameter in the query.
fn parameter(head: &Parts, wanted: &str) -> Option<String> {
    let mut pairs = form_urlencoded::parse(head.uri.query()?.as_bytes());
    pairs.find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned())
}

/// Reads the databases. The query of the request may select the listed kind.
pub(super) async fn read<'a>(queues: &'a [Queue], head: &Parts) -> Views<'a> {
    let kind = parameter(head, "kind");
    let mut views = Vec::new();
    for queue in queues {
        if matches!(queue.exists().await, Ok(false)) {
            continue;
        }
        views.push(View::read(queue, kind.as_deref(), parameter(head, "from").as_deref()).await);
    }
    views
}

pub(super) fn json(views: &Views<'_>) -> Value {
    let databases = views.iter().map(|view| match view {
        Ok(view) => view.json(),
        Err(error) => json!({ "error": error.to_string() }),
    });
    json!({ "databases": databases.collect::<Value>() })
}

fn has_due_time(state: State) -> bool {
    matches!(state, State::Waiting | State::Scheduled)
}

/// Returns the time at which a job is due. The `due_at` of a running job is the end of its lease.
fn due_time(job: &Listed, state: State) -> Option<i64> {
    if has_due_time(state) { job.due_at } else { None }
}

pub(super) fn duration(millis: i64) -> Duration {
    Duration::from_millis(millis.try_into().unwrap_or(0))
}

fn utc(millis: i64) -> Utc {
    Utc(SystemTime::UNIX_EPOCH + duration(millis))
}

fn rfc3339(millis: i64) -> String {
    format!("{:#}", utc(millis))
}

impl<'a> View<'a> {
    async fn read(
        queue: &'a Queue,
        kind: Option<&str>,
        from: Option<&str>,
    ) -> doudou_db::Result<Self> {
        let mut lists = Vec::new();
        for (state, _) in STATES {
            lists.push(queue.store.list_from(state, kind, from, MAX_LISTED_JOBS).await?);
        }

        let counts = queue.counts().await?;
        let mut errors = Errors::default();
        for count in counts.iter().filter(|count| kind.is_none_or(|kind| kind == count.kind)) {
            let kind = &count.kind;
            if count.failed > 0 {
                let causes = queue.store.causes(kind, State::Failed, MAX_GROUPED_JOBS).await?;
                errors.add(kind, "failed", causes);
            }
            if count.oldest_retried > 0 {
                let causes = queue.store.causes(kind, State::Waiting, MAX_GROUPED_JOBS).await?;
                errors.add(kind, "retried", causes);
            }
        }

        let url = match kind {
            Some(kind) => super::requests::url("jobs", "kind", kind),
            None => "jobs".to_owned(),
        };
        Ok(Self {
            queue,
            now: queue.store.time().await?,
            counts,
            url,
            has_start: from.is_some(),
            errors,
            lists,
            #[cfg(feature = "topics")]
            subscriptions: subscriptions::Subscriptions::read(queue).await?,
        })
    }

    /// Returns the start of a job's redacted arguments.
    fn arguments(&self, job: &Listed) -> Option<String> {
        let mut text = self.queue.shown(&job.kind, &job.payload)?;
        // Redaction may shorten a payload of which only the start was read.
        if text.len() > MAX_ARGUMENT_BYTES
            || serde_json::from_str::<serde::de::IgnoredAny>(&job.payload).is_err()
        {
            text.replace_range(text.floor_char_boundary(MAX_ARGUMENT_BYTES).., "…");
        }
        Some(text)
    }

    fn json(&self) -> Value {
        let kinds: Value = self.counts.iter().map(|count| self.kind_json(count)).collect();
        let schedules = self.queue.worker.schedules(self.now).map(|([kind, cron, zone], next)| {
            json!({ "kind": kind, "cron": cron, "zone": zone, "nextTick": next.map(rfc3339) })
        });
        let errors = self.errors.groups.iter().map(|ErrorGroup { kind, state, cause }| {
            json!({
                "kind": kind,
                "state": state,
                "jobs": cause.jobs,
                "error": cause.note.error,
                "requestId": cause.request_id,
            })
        });
        let mut database = json!({
            "kinds": kinds,
            "schedules": schedules.collect::<Value>(),
            "errors": errors.collect::<Value>(),
            "notes": self.errors.notes,
        });

        for ((state, name), jobs) in STATES.iter().zip(&self.lists) {
            database[name] = jobs.iter().map(|job| self.job_json(job, *state)).collect();
        }
        #[cfg(feature = "topics")]
        {
            database["subscriptions"] = self.subscriptions.json();
        }
        database
    }

    fn kind_json(&self, count: &Count) -> Value {
        json!({
            "kind": count.kind,
            "runsHere": self.queue.runs(&count.kind),
            "due": count.due,
            "delayed": count.delayed,
            "running": count.running,
            "failed": count.failed,
            "done": count.done,
            "paused": count.is_paused,
            "oldestDueSeconds": duration(count.oldest).as_secs(),
        })
    }

    fn job_json(&self, job: &Listed, state: State) -> Value {
        let errors = job.notes.iter().map(
            |note| json!({ "attempt": note.attempt, "at": rfc3339(note.at), "error": note.error }),
        );
        let schedule = job
            .schedule
            .as_ref()
            .map(|[name, cron, zone]| json!({ "name": name, "cron": cron, "zone": zone }));
        json!({
            "id": job.id,
            "kind": job.kind,
            "key": job.key,
            "schedule": schedule,
            "arguments": self.arguments(job),
            "requestId": job.request_id,
            "storedAt": rfc3339(job.created_at),
            "dueAt": due_time(job, state).map(rfc3339),
            "attempts": job.attempts,
            "errors": errors.collect::<Value>(),
        })
    }
}
