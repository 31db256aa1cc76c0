//! A kind of job: its handler and its limits.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use doudou_context::{Current, TraceContext};
use doudou_db::Db;
use doudou_text::backoff;
use serde::de::DeserializeOwned;

use crate::cron::{Missed, Rule};
use crate::store::{Due, millis, since_1970};

/// The time beyond which the pause between attempts doesn't grow.
const MAX_RETRY_DELAY: Duration = Duration::from_hours(1);

type Work = Pin<Box<dyn Future<Output = Result<(), Failure>> + Send>>;

/// The jobs of one name, and how they run.
#[derive(Clone)]
#[must_use]
pub struct Kind {
    pub(crate) name: String,
    pub(crate) handler: Arc<dyn Fn(Attempt) -> Work + Send + Sync>,
    pub(crate) attempts: u32,
    pub(crate) timeout: Duration,
    concurrency: Option<u32>,
    backoff: Duration,
    pub(crate) is_in_transaction: bool,
    pub(crate) schedule: Option<(Rule, Missed)>,
    pub(crate) per_key: usize,
    pub(crate) keep: Option<Duration>,
    pub(crate) on_failure: Option<String>,
}

impl Kind {
    /// Creates a kind with the default limits.
    pub fn new<F>(
        name: impl Into<String>,
        handler: impl Fn(Attempt) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), Failure>> + Send + 'static,
    {
        Self {
            name: name.into(),
            handler: Arc::new(move |attempt| Box::pin(handler(attempt))),
            attempts: 25,
            timeout: Duration::from_mins(5),
            concurrency: None,
            backoff: Duration::from_secs(1),
            is_in_transaction: false,
            schedule: None,
            per_key: 1,
            keep: None,
            on_failure: None,
        }
    }

    /// Sets the number of attempts after which a job has failed for good. Default: 25.
    pub fn attempts(self, attempts: u32) -> Self {
        Self { attempts: attempts.max(1), ..self }
    }

    /// Sets the time limit of an attempt. Default: 5 minutes.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sets the number of jobs that a process runs at once. Default: 10, or 1 with a schedule.
    pub fn concurrency(self, jobs: u32) -> Self {
        Self { concurrency: Some(jobs.max(1)), ..self }
    }

    /// Sets the pause after the first attempt. Each later one doubles, up to an hour. Default: 1 s.
    pub fn backoff(self, backoff: Duration) -> Self {
        Self { backoff, ..self }
    }

    /// Sets the number of jobs with the same key that all processes run at once. Default: 1.
    pub fn per_key(self, jobs: u32) -> Self {
        Self { per_key: jobs.max(1) as usize, ..self }
    }

    /// Keeps a job for this long after it is done. By default it is deleted at once.
    pub fn keep(self, time: Duration) -> Self {
        Self { keep: Some(time), ..self }
    }

    /// Stores a job of another kind, with the same payload, when a job fails for good.
    pub fn on_failure(self, kind: impl Into<String>) -> Self {
        Self { on_failure: Some(kind.into()), ..self }
    }

    /// Makes [`Attempt::db`] a transaction that commits together with the job's completion.
    pub fn in_transaction(self) -> Self {
        Self { is_in_transaction: true, ..self }
    }

    /// Stores a job with the payload `{}` at each tick. If the schedule is invalid, the worker
    /// fails at startup.
    pub fn schedule(self, cron: &str, zone: &str, missed: Missed) -> Self {
        Self { schedule: Some((Rule { cron: cron.into(), zone: zone.into() }, missed)), ..self }
    }

    /// Returns the number of jobs of this kind that a process runs at once.
    pub(crate) fn concurrency_limit(&self) -> usize {
        self.concurrency.unwrap_or(if self.schedule.is_some() { 1 } else { 10 }) as usize
    }

    /// Returns the pause after an attempt. Up to a fifth is taken off at random, so that jobs which
    /// failed together don't return together.
    pub(crate) fn pause(&self, attempt: u32) -> Duration {
        let longest = MAX_RETRY_DELAY.max(self.backoff);
        let pause = backoff::exponential(self.backoff, attempt.saturating_sub(1), longest);
        backoff::with_jitter(pause, 0.2)
    }
}

impl fmt::Debug for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Kind").field(&self.name).finish()
    }
}

/// One attempt to run a job. A job's method receives it in a parameter of this type.
///
/// ```
/// # use {doudou_db::Result, doudou_jobs::Attempt};
/// # async fn pay(cents: u32, idempotency_key: &str) -> Result<()> { Ok(()) }
/// # struct App;
/// # impl App {
/// async fn refund(&self, cents: u32, attempt: Attempt) -> Result<()> {
///     // The bank recognises a repeated attempt by this key.
///     pay(cents, attempt.id()).await
/// }
/// # }
/// ```
#[derive(Clone)]
pub struct Attempt {
    pub(crate) id: Arc<str>,
    pub(crate) number: u32,
    pub(crate) tick: Option<i64>,
    pub(crate) failure: Option<String>,
    pub(crate) failures: usize,
    pub(crate) payload: Arc<str>,
    pub(crate) request: Current,
    pub(crate) db: Db,
}

impl Attempt {
    /// Returns the id of the job, a UUID. It is the same in every attempt, so it suits as the
    /// idempotency key of a call to another system.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the number of this attempt, from 1.
    pub fn number(&self) -> u32 {
        self.number
    }

    /// Returns the time at which a cron job was due, although it may start much later. Other jobs
    /// get `None`; pass them the time as an argument if they need it.
    pub fn tick(&self) -> Option<SystemTime> {
        Some(SystemTime::UNIX_EPOCH + Duration::from_millis(self.tick?.try_into().ok()?))
    }

    /// Returns the id of the request that stored the job, or else that of the job. Generated clients
    /// send it by themselves.
    pub fn request_id(&self) -> &str {
        self.request.request_id().unwrap_or(&self.id)
    }

    /// Returns the trace of the request that stored the job. Generated clients continue it by
    /// themselves.
    pub fn trace(&self) -> Option<&TraceContext> {
        self.request.trace.as_deref()
    }

    /// Returns the last error of the failed job, in a method that `on_failure` names.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Returns the number of failed attempts, including those before a retry by hand.
    #[doc(hidden)]
    pub fn failures(&self) -> usize {
        self.failures
    }

    /// Returns the job's transaction, or the pool if its kind has none.
    #[doc(hidden)]
    pub fn db(&self) -> Db {
        self.db.clone()
    }

    /// Reads the payload. Valid JSON of another shape is retried, since a version that can read it
    /// may be about to start.
    #[doc(hidden)]
    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, Failure> {
        serde_json::from_str(&self.payload).map_err(|error| {
            let text = format!("cannot decode the arguments: {error}");
            if error.is_data() { Failure::retry(text) } else { Failure::permanent(text) }
        })
    }
}

/// Omits the payload, which may have secrets.
impl fmt::Debug for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, number, .. } = self;
        f.debug_struct("Attempt").field("id", id).field("number", number).finish_non_exhaustive()
    }
}

/// The reason why an attempt failed.
#[derive(Debug)]
#[must_use]
pub struct Failure {
    pub(crate) text: String,
    pub(crate) is_permanent: bool,
    pub(crate) least_pause: Duration,
    pub(crate) limit: Option<u32>,
    /// The time of the next attempt, if this one doesn't count.
    pub(crate) snooze: Option<Due>,
}

impl Failure {
    /// Creates a failure after which the job runs again, if it has attempts left.
    pub fn retry(text: impl fmt::Display) -> Self {
        Self {
            text: text.to_string(),
            is_permanent: false,
            least_pause: Duration::ZERO,
            limit: None,
            snooze: None,
        }
    }

    /// Creates a failure after which the job doesn't run again.
    pub fn permanent(text: impl fmt::Display) -> Self {
        Self { is_permanent: true, ..Self::retry(text) }
    }

    /// Ends an attempt without counting it. The job runs again after `delay`.
    pub fn snooze(delay: Duration) -> Self {
        Self { snooze: Some(Due::After(millis(delay))), ..Self::retry("") }
    }

    /// Like [`snooze`](Self::snooze), but the job runs again at `time`.
    pub fn snooze_until(time: SystemTime) -> Self {
        Self { snooze: Some(Due::At(since_1970(time))), ..Self::retry("") }
    }

    /// Sets the shortest pause before the next attempt, up to an hour.
    pub fn after(self, pause: Duration) -> Self {
        Self { least_pause: pause.min(MAX_RETRY_DELAY), ..self }
    }

    /// Fails the job for good once it has had this many failures that carry a limit.
    pub fn at_most(self, failures: u32) -> Self {
        Self { limit: Some(failures), ..self }
    }
}

impl From<doudou_db::Error> for Failure {
    fn from(error: doudou_db::Error) -> Self {
        Self::retry(error)
    }
}
