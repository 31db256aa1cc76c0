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
const LISTED: u32 = 50;
/// The most bytes of a job's arguments that are shown.
const SHOWN: usize = 1000;
/// The most jobs of one kind and state that are grouped by their error.
const GROUPED: usize = 1000;
/// The most groups that are shown of them.
const GROUPS: usize = 10;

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
    /// The groups of jobs with errors, each with its kind and `failed` or `retried`.
    causes: Vec<(String, &'static str, Cause)>,
    /// A sentence for each kind whose groups lack jobs.
    notes: Vec<String>,
    /// Some jobs in each of [`STATES`].
    lists: Vec<Vec<Listed>>,
    #[cfg(feature = "topics")]
    subscriptions: subscriptions::Subscriptions,
}

pub(super) type Views<'a> = Vec<doudou_db::Result<View<'a>>>;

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

pub(super) fn duration(millis: i64) -> Duration {
    Duration::from_millis(millis.try_into().unwrap_or(0))
}

fn utc(millis: i64) -> Utc {
    Utc(SystemTime::UNIX_EPOCH + duration(millis))
}

impl<'a> View<'a> {
    async fn read(
        queue: &'a Queue,
        kind: Option<&str>,
        from: Option<&str>,
    ) -> doudou_db::Result<Self> {
        let mut lists = Vec::new();
        for (state, _) in STATES {
            lists.push(queue.store.list_from(state, kind, from, LISTED).await?);
        }
        let counts = queue.counts().await?;
        let mut causes = Vec::new();
        let mut notes = Vec::new();
        for count in counts.iter().filter(|count| kind.is_none_or(|kind| kind == count.kind)) {
            let failed = (count.failed > 0).then_some((State::Failed, "failed"));
            let retried = (count.oldest_retried > 0).then_some((State::Waiting, "retried"));
            for (state, name) in failed.into_iter().chain(retried) {
                let groups = queue.store.causes(&count.kind, state, GROUPED).await?;
                let jobs: usize = groups.iter().map(|group| group.jobs).sum();
                if jobs == GROUPED || groups.len() > GROUPS {
                    notes.push(format!("Of {}, these are only the most frequent errors of the newest {jobs} {name} jobs.", count.kind));
                }
                causes.extend(
                    groups.into_iter().take(GROUPS).map(|group| (count.kind.clone(), name, group)),
                );
            }
        }
        Ok(Self {
            queue,
            now: queue.store.time().await?,
            counts,
            url: kind
                .map_or_else(|| "jobs".into(), |kind| super::requests::url("jobs", "kind", kind)),
            has_start: from.is_some(),
            causes,
            notes,
            lists,
            #[cfg(feature = "topics")]
            subscriptions: subscriptions::Subscriptions::read(queue).await?,
        })
    }

    /// Returns the start of a job's redacted arguments.
    fn arguments(&self, job: &Listed) -> Option<String> {
        let mut text = self.queue.shown(&job.kind, &job.payload)?;
        // Redaction may shorten a payload of which only the start was read.
        if text.len() > SHOWN
            || serde_json::from_str::<serde::de::IgnoredAny>(&job.payload).is_err()
        {
            text.replace_range(text.floor_char_boundary(SHOWN).., "…");
        }
        Some(text)
    }

    fn json(&self) -> Value {
        let time = |millis| format!("{:#}", utc(millis));
        let kinds = self.counts.iter().map(|count| {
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
        });
        let schedules = self.queue.worker.schedules(self.now).map(|([kind, cron, zone], next)| {
            json!({ "kind": kind, "cron": cron, "zone": zone, "nextTick": next.map(time) })
        });
        let mut all =
            json!({ "kinds": kinds.collect::<Value>(), "schedules": schedules.collect::<Value>() });
        let causes = self.causes.iter().map(|(kind, state, Cause { jobs, note, request_id, .. })| {
            json!({ "kind": kind, "state": state, "jobs": jobs, "error": note.error, "requestId": request_id })
        });
        all["errors"] = causes.collect();
        all["notes"] = json!(self.notes);
        for ((state, name), jobs) in STATES.iter().zip(&self.lists) {
            let job = |job: &Listed| {
                let errors = job.notes.iter();
                let errors = errors.map(
                    |note| json!({ "attempt": note.attempt, "at": time(note.at), "error": note.error }),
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
                    "storedAt": time(job.created_at),
                    "dueAt": job.due_at.filter(|_| has_due_time(*state)).map(time),
                    "attempts": job.attempts,
                    "errors": errors.collect::<Value>(),
                })
            };
            all[name] = jobs.iter().map(job).collect();
        }
        #[cfg(feature = "topics")]
        {
            all["subscriptions"] = self.subscriptions.json();
        }
        all
    }
}
