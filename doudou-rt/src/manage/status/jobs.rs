//! Finds failed and late jobs, and subscriptions that lag.

use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

#[cfg(feature = "topics")]
use doudou_jobs::topics::SubscriptionStatus;
use doudou_jobs::{Cause, Count, State};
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
pub(super) struct Cache(Arc<Mutex<Cached>>);

#[derive(Default)]
struct Cached {
    findings: Vec<Finding>,
    /// `None` before the first reading.
    expires_at: Option<Instant>,
}

impl Cache {
    pub(super) async fn findings(&self, queues: &[Queue], service: &str) -> Vec<Finding> {
        let refresh = async {
            let mut cache = self.0.clone().lock_owned().await;
            let queues = queues.to_vec();
            let service = service.to_owned();
            // The task outlasts the wait, so that the next report has its result.
            let task = tokio::spawn(async move {
                let start = Instant::now();
                let Cached { findings, expires_at } = &mut *cache;
                if expires_at.is_none_or(|expires_at| expires_at < start) {
                    findings.clear();
                    for queue in &queues {
                        if let Err(error) = read(queue, &service, findings).await {
                            findings.push(unreadable(&service, &error.to_string()));
                        }
                    }
                    let cache_time = (20 * start.elapsed()).min(MAX_CACHE_TIME);
                    *expires_at = Some(Instant::now() + cache_time);
                }
                findings.clone()
            });
            task.await.ok()
        };
        match tokio::time::timeout(DATABASE_TIMEOUT, refresh).await {
            Ok(Some(findings)) => findings,
            _ => vec![unreadable(service, "no connection is free, or the database is slow")],
        }
    }
}

fn unreadable(service: &str, error: &str) -> Finding {
    let finding = Finding::new("database", "Jobs", "can't be counted", "jobs");
    Finding { service: service.into(), cause: Some(error.into()), ..finding }
}

/// Adds the findings of one database. After an error, those that were added before it remain.
async fn read(queue: &Queue, service: &str, findings: &mut Vec<Finding>) -> doudou_db::Result<()> {
    if !queue.exists().await? {
        return Ok(());
    }
    for count in queue.backlog().await? {
        let jobs = JobKind { count: &count, service, runs_here: queue.runs(&count.kind) };
        if count.failed > 0 {
            let causes = queue.store.causes(&count.kind, State::Failed, SAMPLE).await?;
            findings.push(jobs.failed(&causes));
        }
        if count.oldest_retried > 0 {
            let causes = queue.store.causes(&count.kind, State::Waiting, SAMPLE).await?;
            findings.push(jobs.retried(&causes));
        }
        if count.is_paused {
            findings.push(jobs.paused());
        } else if count.due > 0 && duration(count.oldest) >= TOLERATED_DELAY {
            findings.push(jobs.late());
        }
    }
    #[cfg(feature = "topics")]
    for subscription in queue.subscriptions().await? {
        findings.extend(lagging(queue, service, subscription));
    }
    Ok(())
}

/// The stored jobs of one kind, as this node sees them.
struct JobKind<'a> {
    count: &'a Count,
    /// The service of this node.
    service: &'a str,
    runs_here: bool,
}

impl JobKind<'_> {
    fn failed(&self, causes: &[Cause]) -> Finding {
        let text = format!("has failed for good: {} to retry or cancel", self.count.failed);
        let first = causes.iter().map(|cause| UNIX_EPOCH + duration(cause.note.at)).min();
        let age = first.and_then(|time| time.elapsed().ok()).unwrap_or_default();
        self.finding("failed", text, causes.first()).lasting(age)
    }

    fn retried(&self, causes: &[Cause]) -> Finding {
        let age = duration(self.count.oldest_retried);
        let note =
            age < TOLERATED_DELAY && causes.iter().all(|cause| cause.note.attempt < ATTEMPTS);
        let text = format!("fails and is retried: the first error was {} ago", Span(age));
        Finding { note, ..self.finding("retried", text, causes.first()).lasting(age) }
    }

    fn paused(&self) -> Finding {
        let text = format!("is paused: {} due", self.count.due);
        Finding { note: true, ..self.finding("paused", text, None) }
    }

    fn late(&self) -> Finding {
        let age = duration(self.count.oldest);
        let text = format!("is late: {} due, the oldest for {}", self.count.due, Span(age));
        let mut late = self.finding("late", text, None).lasting(age);
        if self.count.running == 0 && !self.runs_here {
            late.text += ", and no worker is running it";
            // By default, the name of a job begins with that of its service.
            let owner = self.count.kind.split('.').next().map(Dependency::service);
            late = late.variant(Some(UNATTENDED)).blaming(owner);
        }
        late
    }

    fn finding(&self, rule: &str, text: String, cause: Option<&Cause>) -> Finding {
        let subject = format!("Job {}", self.count.kind);
        let page = url("jobs", "kind", &self.count.kind);
        Finding {
            service: if self.runs_here { self.service.into() } else { String::new() },
            cause: cause.map(|cause| cause.note.error.clone()),
            request: cause.and_then(|cause| cause.request_id.clone()),
            ..Finding::new(rule, &subject, text, &page)
        }
    }
}

/// Returns the finding of a subscription that lags or has lost events. An error alone is a note.
#[cfg(feature = "topics")]
fn lagging(queue: &Queue, service: &str, subscription: SubscriptionStatus) -> Option<Finding> {
    let lag = duration(subscription.lag);
    let is_problem = subscription.is_gone || lag >= TOLERATED_DELAY;
    if !is_problem && subscription.problem.is_none() {
        return None;
    }

    let subject = format!("Subscription {}", subscription.name);
    let text = format!("lags by {}", Span(lag));
    let mut finding = Finding::new("lag", &subject, text, "jobs").lasting(lag);
    if queue.has_worker() {
        finding.service = service.into();
    } else {
        finding = finding.variant(Some(UNATTENDED));
    }
    Some(Finding { note: !is_problem, cause: subscription.problem, ..finding })
}
