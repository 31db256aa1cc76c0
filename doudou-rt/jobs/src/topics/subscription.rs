//! Turns the events of a stream into jobs, exactly once each.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Error, Result};
use futures_util::{FutureExt as _, Stream, StreamExt as _};
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout};

use crate::context::Context;
use crate::job::{Job, check_name};
use crate::store::subscriptions::Holder;
use crate::store::{Due, NewJob, Store, millis};

/// The most events whose jobs are stored in one transaction.
const BATCH: usize = 256;
/// The time for which a batch waits for each further event. Waiting is needed even during a
/// backlog: another task reads the response body, so events become ready only one at a time.
const NEXT_EVENT_TIMEOUT: Duration = Duration::from_millis(2);
/// The total time for which a batch waits for further events.
const MAX_BATCH_WAIT: Duration = Duration::from_millis(100);
/// The pause after a problem.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// Maximum length of a stored error message, in bytes.
const LONGEST_PROBLEM: usize = 2000;

/// The metadata that `stream_all` sends with each event or heartbeat.
#[derive(Deserialize)]
pub(super) struct Origin {
    /// The time at which the event was numbered, or up to which the stream is complete.
    at: i64,
    /// The event's key, tenant and request context. It is `None` for a heartbeat.
    context: Option<Context>,
}

impl Origin {
    pub(super) fn write(at: i64, context: &str) -> String {
        format!(r#"{{"at":{at},"context":{context}}}"#)
    }
}

/// An event or heartbeat of a stream, with the job to store for it.
#[derive(Debug)]
pub struct Delivery {
    /// The id from which the stream resumes after this delivery.
    pub id: String,
    /// The result of [`Entry::origin`](super::Entry::origin).
    pub origin: String,
    /// `None` if there is no event, or nothing to do for it.
    pub job: Option<Job>,
}

/// The reason why a subscription can't advance.
#[derive(Debug)]
pub struct Halt {
    /// The message for the log and the management page.
    pub problem: String,
    /// Whether the next events no longer exist.
    pub is_gone: bool,
}

impl From<Error> for Halt {
    fn from(error: Error) -> Self {
        Self { problem: error.to_string(), is_gone: false }
    }
}

/// A stream of the deliveries that follow a given event id.
pub type Deliveries = Pin<Box<dyn Stream<Item = Result<Delivery, Halt>> + Send>>;

/// A durable subscription to a topic. Pass it to `Server::jobs`, or to a `TestWorker`.
#[derive(Clone)]
#[must_use = "a subscription does nothing until it is passed to `Server::jobs`"]
pub struct Subscription {
    pub(crate) name: String,
    open: Arc<dyn Fn(String) -> Deliveries + Send + Sync>,
    pub(crate) is_from_oldest: bool,
}

impl Subscription {
    /// Creates a subscription from the function that opens its stream after an id.
    #[doc(hidden)]
    pub fn new(name: &str, open: impl Fn(String) -> Deliveries + Send + Sync + 'static) -> Self {
        Self { name: name.to_owned(), open: Arc::new(open), is_from_oldest: false }
    }

    /// Makes a new subscription begin with the oldest event that the topic keeps. By default, it
    /// begins with those that are published after its first start. This has no effect later.
    pub fn from_oldest(self) -> Self {
        Self { is_from_oldest: true, ..self }
    }
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Subscription").field(&self.name).finish()
    }
}

/// The jobs of some deliveries.
#[derive(Default)]
struct Batch {
    jobs: Vec<NewJob>,
    last_event: String,
    complete_at: Option<i64>,
    /// Whether the stream had no further event.
    has_caught_up: bool,
}

impl Batch {
    fn add(&mut self, Delivery { id, origin, job }: Delivery) -> Result<(), Halt> {
        let Origin { at, context } = serde_json::from_str(&origin).map_err(|error| {
            Error::Unsupported(format!("the origin of the event {id} is damaged: {error}"))
        })?;
        let has_event = context.is_some();
        if let Some(job) = job {
            let (kind, payload) = job.call?;
            let context = context.unwrap_or_default().inherited();
            check_name("key", context.key.as_deref(), &kind)?;
            self.jobs.push(NewJob::of(&kind, payload, context, Due::After(0)));
        }
        self.has_caught_up |= !has_event;
        self.complete_at = self.complete_at.max(Some(at));
        self.last_event = id;
        Ok(())
    }
}

/// Returns the next batch, which is empty after `wait`, or `None` at the end of the stream.
async fn receive<T>(
    stream: &mut (impl Stream<Item = T> + Unpin),
    wait: Duration,
) -> Option<Vec<T>> {
    let Ok(first) = timeout(wait, stream.next()).await else { return Some(Vec::new()) };
    let start = Instant::now();
    let mut batch = vec![first?];
    while batch.len() < BATCH
        && start.elapsed() < MAX_BATCH_WAIT
        && let Ok(Some(next)) = timeout(NEXT_EVENT_TIMEOUT, stream.next()).await
    {
        batch.push(next);
    }
    Some(batch)
}

/// A subscription in one process.
#[derive(Debug)]
pub(crate) struct Follower {
    subscription: Subscription,
    store: Store,
    token: i64,
    lease: Duration,
}

impl Follower {
    /// Records the subscription if it is new.
    pub(crate) async fn new(
        subscription: Subscription,
        store: Store,
        lease: Duration,
    ) -> Result<Self> {
        let token = (doudou_context::random() >> 1).cast_signed();
        let follower = Self { subscription, store, token, lease };
        follower.row().register(follower.subscription.is_from_oldest).await?;
        Ok(follower)
    }

    fn row(&self) -> Holder<'_> {
        let Self { subscription, store, token, lease } = self;
        Holder { store, name: &subscription.name, token: *token, lease: millis(*lease) }
    }

    /// Follows the stream whenever this process can get the subscription's lease. `poll` is the
    /// time between two attempts to get it.
    pub(crate) async fn run(&self, poll: Duration) {
        let subscription = &*self.subscription.name;
        loop {
            if let Err(error) = self.take_turn().await {
                tracing::warn!(subscription, "cannot access a subscription's row: {error}");
            }
            sleep(poll).await;
        }
    }

    /// Takes the lease if it is free, and follows the stream until the lease is lost or a problem
    /// occurs. The problem is recorded in the subscription's row.
    async fn take_turn(&self) -> Result<()> {
        let Some((last_event, mut known_problem)) = self.row().take().await? else { return Ok(()) };
        let followed = self.follow(last_event, |_| {
            // After progress, the same problem is logged again if it returns.
            known_problem = None;
            true
        });
        let followed = AssertUnwindSafe(followed).catch_unwind().await.unwrap_or_else(|_| {
            Err(Halt { problem: "one of its functions panicked".to_owned(), is_gone: false })
        });
        let Err(Halt { problem, is_gone }) = followed else { return Ok(()) };

        // A database of any encoding can store ASCII.
        let mut problem = problem.replace(|letter: char| letter == '\0' || !letter.is_ascii(), "?");
        problem.truncate(LONGEST_PROBLEM);
        if known_problem.as_ref() != Some(&problem) {
            tracing::error!(
                subscription = self.subscription.name,
                problem,
                "a subscription is stalled"
            );
        }
        self.row().halt(&problem, is_gone, millis(RETRY_DELAY)).await
    }

    /// Stores the jobs of the events that exist now, for a test. Returns whether there were any.
    pub(crate) async fn catch_up(&self) -> Result<bool> {
        let Some((last_event, _)) = self.row().take().await? else { return Ok(false) };
        let mut has_jobs = false;
        let followed = self.follow(last_event, |batch| {
            has_jobs |= !batch.jobs.is_empty();
            !batch.has_caught_up
        });
        if let Err(Halt { problem, .. }) = followed.await {
            let name = &self.subscription.name;
            return Err(Error::Unsupported(format!("the subscription `{name}` waits: {problem}")));
        }
        self.release().await?;
        Ok(has_jobs)
    }

    /// Lets another process take over at once.
    pub(crate) async fn release(&self) -> Result<()> {
        self.row().release().await
    }

    /// Stores jobs until another process takes over, or `goes_on` returns `false` for a stored batch.
    async fn follow(
        &self,
        mut last_event: String,
        mut goes_on: impl FnMut(&Batch) -> bool,
    ) -> Result<(), Halt> {
        let mut deliveries = (self.subscription.open)(last_event.clone()).fuse();
        let mut complete_at = None;
        loop {
            // An empty batch renews the lease.
            let Some(received) = receive(&mut deliveries, self.lease / 3).await else {
                return Err(Error::Connection("the stream of events has ended".into()).into());
            };
            let mut batch = Batch { last_event: last_event.clone(), ..Batch::default() };
            // An error is returned only after the deliveries before it have been stored.
            let added = received.into_iter().try_for_each(|next| batch.add(next?));

            complete_at = complete_at.max(batch.complete_at);
            let has_deliveries = batch.complete_at.is_some();
            let progress = if has_deliveries { complete_at } else { None };
            let is_held =
                self.row().advance(&last_event, &batch.last_event, &batch.jobs, progress).await?;
            if !is_held {
                return Ok(());
            }

            let is_done = has_deliveries && !goes_on(&batch);
            added?;
            if is_done {
                return Ok(());
            }
            last_event = batch.last_event;
        }
    }
}
