//! Finds failed and late jobs, and subscriptions that lag.

use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use doudou_jobs::{Cause, State};
use tokio::sync::Mutex;

use super::report::{Finding, UNATTENDED};
use crate::context::blame::Dependency;
use crate::jobs::Queue;
use crate::manage::jobs::duration;
use crate::manage::requests::url;
use crate::manage::times::Span;

/// The time for which a report waits for the databases.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest time for which the findings of one reading are reused.
const MAX_CACHE_TIME: Duration = Duration::from_mins(1);

/// The time from which a retried job, a due job or the lag of a subscription is a problem.
const TOLERATED_DELAY: Duration = Duration::from_mins(1);

/// The number of jobs among which the most frequent error is chosen.
const SAMPLE: usize = 100;

/// The number of failed attempts from which retries are a problem.
const ATTEMPTS: u32 = 3;

/// The last findings, and the time until which they are used. Counting reads the whole table, so
/// however many pages are open, it runs only a twentieth of the time, or once a minute.
#[derive(Default)]
pub(super) struct Cache(Arc<Mutex<(Vec<Finding>, Option<Instant>)>>);

impl Cache {
    pub(super) async fn findings(&self, queues: &[Queue], service: &str) -> Vec<Finding> {
        let read = async {
            let mut cache = self.0.clone().lock_owned().await;
            let queues = queues.to_vec();
            let service = service.to_owned();
            // The task outlasts the wait, so that the next report has its result.
            let task = tokio::spawn(async move {
                let start = Instant::now();
                let (found, until) = &mut *cache;
                if *until < Some(start) {
                    found.clear();
                    for queue in &queues {
                        if let Err(error) = read(queue, &service, found).await {
                            found.push(unreadable(&service, &error.to_string()));
                        }
                    }
                    *until = Some(Instant::now() + (20 * start.elapsed()).min(MAX_CACHE_TIME));
                }
                found.clone()
            });
            task.await.ok()
        };
        let found = tokio::time::timeout(DATABASE_TIMEOUT, read).await.ok().flatten();
        found.unwrap_or_else(|| {
            vec![unreadable(service, "no connection is free, or the database is slow")]
        })
    }
}

fn unreadable(service: &str, error: &str) -> Finding {
    let finding = Finding::new("database", "Jobs", "can't be counted", "jobs");
    Finding { service: service.into(), cause: Some(error.into()), ..finding }
}

async fn read(queue: &Queue, service: &str, found: &mut Vec<Finding>) -> doudou_db::Result<()> {
    if !queue.exists().await? {
        return Ok(());
    }
    for count in queue.counts().await? {
        let finding = |kind, text: String, cause: Option<&Cause>| Finding {
            service: if queue.runs(&count.kind) { service.into() } else { String::new() },
            cause: cause.map(|cause| cause.note.error.clone()),
            request: cause.and_then(|cause| cause.request_id.clone()),
            ..Finding::new(
                kind,
                &format!("Job {}", count.kind),
                text,
                &url("jobs", "kind", &count.kind),
            )
        };
        if count.failed > 0 {
            let causes = queue.store.causes(&count.kind, State::Failed, SAMPLE).await?;
            let text = format!("has failed for good: {} to retry or cancel", count.failed);
            let first = causes.iter().map(|cause| UNIX_EPOCH + duration(cause.note.at)).min();
            let age = first.and_then(|time| time.elapsed().ok()).unwrap_or_default();
            found.push(finding("failed", text, causes.first()).lasting(age));
        }
        if count.oldest_retried > 0 {
            let causes = queue.store.causes(&count.kind, State::Waiting, SAMPLE).await?;
            let age = duration(count.oldest_retried);
            let note =
                age < TOLERATED_DELAY && causes.iter().all(|cause| cause.note.attempt < ATTEMPTS);
            let text = format!("fails and is retried: the first error was {} ago", Span(age));
            found.push(Finding { note, ..finding("retried", text, causes.first()).lasting(age) });
        }
        if count.is_paused {
            let text = format!("is paused: {} due", count.due);
            found.push(Finding { note: true, ..finding("paused", text, None) });
        } else if count.due > 0 && duration(count.oldest) >= TOLERATED_DELAY {
            let age = duration(count.oldest);
            let text = format!("is late: {} due, the oldest for {}", count.due, Span(age));
            let mut late = finding("late", text, None).lasting(age);
            if count.running == 0 && !queue.runs(&count.kind) {
                late.text += ", and no worker is running it";
                // By default, the name of a job begins with that of its service.
                let owner = count.kind.split('.').next().map(Dependency::service);
                late = late.variant(Some(UNATTENDED)).blaming(owner);
            }
            found.push(late);
        }
    }
    #[cfg(feature = "topics")]
    for standing in queue.subscriptions().await? {
        let note = !standing.is_gone && duration(standing.lag) < TOLERATED_DELAY;
        if !note || standing.problem.is_some() {
            let text = format!("lags by {}", Span(duration(standing.lag)));
            let finding =
                Finding::new("lag", &format!("Subscription {}", standing.name), text, "jobs");
            let finding = finding
                .variant((!queue.has_worker()).then_some(UNATTENDED))
                .lasting(duration(standing.lag));
            found.push(Finding {
                service: if queue.has_worker() { service.into() } else { String::new() },
                note,
                cause: standing.problem,
                ..finding
            });
        }
    }
    Ok(())
}
