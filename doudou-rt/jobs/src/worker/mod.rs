//! The worker, which claims and runs background jobs.

mod attempt;
mod running;
#[cfg(feature = "topics")]
mod subscriptions;
mod supervisor;
mod upkeep;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use doudou_db::{Db, Error, Result};

pub use self::running::Running;
pub(crate) use self::upkeep::Upkeep;
use crate::cron::Ticks;
use crate::kind::Kind;
use crate::store::{LONGEST_NAME, NextDue, Store, prepare};

/// Hides secrets in the error of an attempt. It takes the payload and the error.
pub type Redact = Arc<dyn Fn(&str, &str) -> String + Send + Sync>;

/// The kinds of jobs that a process runs. `#[jobs]` generates a type that converts into it.
///
/// An idle worker sends one query a second, whatever the number of its methods, and a few more for
/// each method with jobs that wait behind their key.
///
/// ```
/// # use doudou_jobs::Worker;
/// # fn f(chores: Worker, webhooks: Worker) {
/// // Joins the generated workers of two traits, for `Server::jobs`.
/// let worker = Worker::from(chores).and(webhooks);
/// # }
/// ```
#[derive(Clone)]
#[must_use = "a worker does nothing until it is passed to `Server::jobs`"]
pub struct Worker {
    kinds: Vec<Kind>,
    /// For each kind, a number that it shares with the other methods of its trait.
    traits: Vec<usize>,
    #[cfg(feature = "topics")]
    subscriptions: Vec<crate::topics::Subscription>,
    lease: Duration,
    poll: Duration,
    redact: Option<Redact>,
}

impl Default for Worker {
    fn default() -> Self {
        // The interval is slightly above one second, so that the polls and the heartbeat of
        // `Db::release` together stay within one query a second.
        let poll = Duration::from_millis(1020);
        Self {
            kinds: Vec::new(),
            traits: Vec::new(),
            #[cfg(feature = "topics")]
            subscriptions: Vec::new(),
            lease: Duration::from_secs(30),
            poll,
            redact: None,
        }
    }
}

impl Worker {
    /// Adds the jobs of another worker.
    pub fn and(mut self, other: impl Into<Self>) -> Self {
        let other = other.into();
        // Renumber the other worker's traits, so that they stay distinct from this one's.
        let offset = self.traits.iter().max().unwrap_or(&0) + 1;
        self.traits.extend(other.traits.iter().map(|number| offset + number));
        self.kinds.extend(other.kinds);
        #[cfg(feature = "topics")]
        self.subscriptions.extend(other.subscriptions);
        self
    }

    /// Adds a kind.
    #[doc(hidden)]
    pub fn with(mut self, kind: Kind) -> Self {
        self.kinds.push(kind);
        self.traits.push(0);
        self
    }

    /// Sets the lease: the time without a renewal after which other processes take over this
    /// worker's jobs. Default: 30 s.
    #[doc(hidden)]
    pub fn lease(self, lease: Duration) -> Self {
        Self { lease, ..self }
    }

    /// Sets the time between two polls, for tests of the wake-ups.
    #[doc(hidden)]
    pub fn poll(self, poll: Duration) -> Self {
        Self { poll, ..self }
    }

    /// Sets the redaction of errors.
    #[doc(hidden)]
    pub fn redact(self, redact: Redact) -> Self {
        Self { redact: Some(redact), ..self }
    }

    /// Returns the name of each kind.
    #[doc(hidden)]
    pub fn kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().map(|kind| &*kind.name)
    }

    /// Returns the kind, expression and zone of each schedule, and its first tick after `now`.
    #[doc(hidden)]
    pub fn schedules(&self, now: i64) -> impl Iterator<Item = ([&str; 3], Option<i64>)> {
        self.kinds.iter().filter_map(move |kind| {
            let (rule, _) = kind.schedule.as_ref()?;
            Some(([&*kind.name, &rule.cron, &rule.zone], rule.ticks().ok()?.after(now)))
        })
    }

    /// Returns the names of all kinds from the same trait as the kind with the index `at`.
    fn siblings(&self, at: usize) -> Vec<&str> {
        let kinds = self.kinds().zip(&self.traits);
        kinds.filter(|(_, number)| **number == self.traits[at]).map(|(name, _)| name).collect()
    }

    /// Checks the kinds, and creates or requires the tables.
    pub(crate) async fn prepare(self, db: &Db) -> Result<Prepared> {
        let mut ticks = Vec::new();
        for (at, Kind { name, schedule, .. }) in self.kinds.iter().enumerate() {
            let refused = |problem| Error::Config(format!("the job `{name}`: {problem}"));
            if self.kinds[..at].iter().any(|kind| kind.name == *name) {
                return Err(refused(
                    "two methods have this name, or a worker is added twice; `#[job(name = \"…\")]` \
                     sets another name"
                        .into(),
                ));
            }
            if name.chars().count() > LONGEST_NAME {
                return Err(refused(format!("a name may have {LONGEST_NAME} characters")));
            }
            match schedule {
                Some((rule, _)) => ticks.push(Some(rule.ticks().map_err(refused)?)),
                None => ticks.push(None),
            }
        }

        prepare(db).await?;
        let store = Store::of(&db.pool());
        Ok(Prepared {
            worker: self,
            ticks,
            own: store.clone(),
            store,
            #[cfg(feature = "topics")]
            followers: Vec::new(),
        })
    }
}

impl fmt::Debug for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Worker").field(&self.kinds).finish()
    }
}

/// A worker whose kinds have been checked and whose tables exist.
#[derive(Debug)]
pub(crate) struct Prepared {
    worker: Worker,
    /// The parsed schedule of each kind.
    ticks: Vec<Option<Ticks>>,
    /// The job store on the program's connection pool. Attempts use it.
    pub(crate) store: Store,
    /// The job store on the worker's own connections.
    own: Store,
    #[cfg(feature = "topics")]
    followers: Vec<Arc<crate::topics::Follower>>,
}

impl Prepared {
    pub(crate) fn kinds(&self) -> &[Kind] {
        &self.worker.kinds
    }

    pub(crate) fn lease(&self) -> Duration {
        self.worker.lease
    }

    /// Returns the job store for the worker's own statements. They fail once the program's
    /// connection pool is closed.
    fn own(&self) -> &Store {
        if self.store.db.is_closed() { &self.store } else { &self.own }
    }

    /// Records the schedules, and retires those of kinds that were removed or no longer have one.
    pub(crate) async fn register(&self) -> Result<()> {
        let names: Vec<_> = self.worker.kinds().collect();
        let removed = self.store.removed_from(&names).await?;
        let mut unscheduled: Vec<_> = removed.iter().map(String::as_str).collect();
        for (at, Kind { name, schedule, .. }) in self.kinds().iter().enumerate() {
            let Some((rule, missed)) = schedule else {
                unscheduled.push(name);
                continue;
            };
            self.store.record_siblings(name, &self.worker.siblings(at)).await?;
            self.store.register(name, rule, *missed).await?;
        }
        self.store.retire(&unscheduled).await
    }

    /// Returns the times at which each of these kinds next has work due.
    pub(crate) async fn peek(&self, kinds: &[Kind]) -> Result<Vec<NextDue>> {
        let kinds: Vec<_> = kinds
            .iter()
            .map(|kind| (&*kind.name, kind.schedule.as_ref().map(|(rule, _)| rule)))
            .collect();
        self.own().peek(&kinds).await
    }

    async fn outlook(&self, at: usize) -> Result<NextDue> {
        Ok(self.peek(&self.kinds()[at..=at]).await?.pop().unwrap_or_default())
    }
}
