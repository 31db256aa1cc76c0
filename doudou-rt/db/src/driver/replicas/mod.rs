//! The read replicas of a pool, and the choice of one that is recent enough for a read.
//!
//! # Design
//!
//! A *sample* is the primary's log position, with the time just before it was read. A replica that
//! has reached a sample has every commit that ended before that time. `monitor` takes samples and
//! compares the replicas with them. A read states the time whose commits it *needs*, so all times
//! come from this process's monotonic clock, and only log positions are compared between servers.
//!
//! # Example
//!
//! ```text
//! ms  event
//!  0  another instance commits a write at position 70, and responds with the bookmark B
//!  9  a read arrives here with B, which is new, so B needs the commits up to 9 ms
//! 10  the read has asked for a sample: the primary is at 72
//! 11  replica 1 is at 69, and replica 2 at 72; so replica 2 serves the read
//! 40  the next read with B still needs 9 ms, and waits for nothing
//! ```

mod monitor;
mod position;
mod probe;
mod watchdog;

use std::collections::HashMap;
use std::fmt::Display;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use doudou_context::bookmark::{Bookmark, ReadHistory};
use doudou_context::overload::harmless;
use futures_util::future::BoxFuture;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

pub(crate) use self::position::{Position, Replication};
use self::probe::Probe;
use super::connection::Connection;
use super::pool::Pool;
use crate::error::Result;
use crate::options::Options;

/// The most bookmarks that are remembered. One that is forgotten only costs another sample.
const MAX_BOOKMARKS: usize = 50_000;
/// The longest time for which the startup waits for the replicas.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(1);
/// The time for which reads avoid a replica after one has given up on it.
const EJECTION_TIME: Duration = Duration::from_secs(3);
/// The time without trouble after which the next one is logged again.
const LOG_AGAIN_AFTER: Duration = Duration::from_mins(1);

/// The time for which an answer through a pooler shows that the next read will begin too.
const LIVENESS_WINDOW: Duration = Duration::from_millis(5);

/// Opens the pool of a replica.
pub(crate) type Open = fn(&Options) -> BoxFuture<'_, Result<Arc<Pool>>>;

pub(crate) struct Replicas {
    pub(crate) nodes: Vec<Arc<Node>>,
    signals: Arc<Signals>,
    /// The time at which each bookmark was first used.
    bookmarks: Mutex<HashMap<Bookmark, Instant>>,
    /// The end of the latest schema migration, whose changes every read needs.
    migrated: Mutex<Instant>,
    /// The counter by which the suitable replicas are taken in turn.
    next: AtomicUsize,
    /// The tasks of the monitor, which end on drop.
    tasks: Mutex<JoinSet<()>>,
}

#[derive(Default)]
struct Signals {
    latest: watch::Sender<Option<Arc<Sample>>>,
    /// Asks for a sample now.
    demand: Notify,
    /// Reports that a replica was compared with the samples.
    progress: Notify,
}

struct Sample {
    time: Instant,
    position: Position,
}

/// One replica.
pub(crate) struct Node {
    /// The host and the port.
    pub(crate) name: String,
    options: Options,
    /// Empty until the first login has succeeded.
    pub(crate) pool: OnceLock<Arc<Pool>>,
    progress: Mutex<Progress>,
    probe: Arc<tokio::sync::Mutex<Probe>>,
    troubles: Mutex<LatestTroubles>,
    /// The time of the latest answer to a read behind a pooler.
    answered: Mutex<Option<Instant>>,
}

/// The reason why a read has given up on a replica.
#[derive(Clone, Copy)]
enum Trouble {
    /// The pool is busy, or logins fail. Its idle connections still serve reads.
    NoConnection,
    /// The replica has shown no work on a read.
    Stall,
}

/// The latest time of each [`Trouble`].
#[derive(Default, Clone, Copy)]
struct LatestTroubles {
    no_connection: Option<Instant>,
    stall: Option<Instant>,
}

impl LatestTroubles {
    /// Notes that a trouble occurs now, and returns its previous time.
    fn record(&mut self, trouble: Trouble) -> Option<Instant> {
        let latest = match trouble {
            Trouble::NoConnection => &mut self.no_connection,
            Trouble::Stall => &mut self.stall,
        };
        latest.replace(Instant::now())
    }
}

#[derive(Default)]
struct Progress {
    /// The latest sample that the replica has reached. It is `None` after a failure.
    reached: Option<Arc<Sample>>,
    /// The time of the oldest sample that it has not reached.
    behind_since: Option<Instant>,
}

/// A replica that was chosen for a read.
pub(crate) struct Choice<'a> {
    pub(crate) node: &'a Node,
    pub(crate) pool: &'a Arc<Pool>,
    /// The latest sample that the replica had reached when it was chosen.
    reached: Arc<Sample>,
    /// The time up to which the read needs the primary's commits.
    needed: Instant,
    has_bookmark: bool,
    /// Whether the server, behind a pooler, has answered just before the read.
    is_underway: AtomicBool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Replicas {
    /// Starts to monitor the named replicas. It fails only if the primary has no log position.
    pub(crate) async fn start(
        primary: &Arc<Pool>,
        replicas: Vec<(String, Options)>,
        open: Open,
    ) -> Result<Self> {
        let migrated = Mutex::new(Instant::now());
        let signals = Arc::<Signals>::default();
        let mut tasks = JoinSet::new();
        tasks.spawn(monitor::sample_primary(Arc::clone(primary), Arc::clone(&signals)).await?);

        let mut nodes = Vec::new();
        for (name, options) in replicas {
            let node = Arc::new(Node::new(name, options));
            tasks.spawn(monitor::follow_replica(Arc::clone(&node), Arc::clone(&signals), open));
            nodes.push(node);
        }

        let are_ready = || if nodes.iter().all(|node| node.is_usable()) { Some(()) } else { None };
        let _ = timeout(STARTUP_TIMEOUT, signals.until(are_ready)).await;
        Ok(Self {
            nodes,
            signals,
            bookmarks: Mutex::default(),
            migrated,
            next: AtomicUsize::new(0),
            tasks: Mutex::new(tasks),
        })
    }

    /// Returns a replica that has the commits of `bookmark`, and all that the reads of `history`
    /// have seen. It waits for up to `patience`, unless all replicas lag by more than that.
    pub(crate) async fn choose(
        &self,
        bookmark: Option<Bookmark>,
        history: &ReadHistory,
        patience: Duration,
    ) -> Option<Choice<'_>> {
        let migrated = *lock(&self.migrated);
        let needed = bookmark.map_or(migrated, |bookmark| self.first_use(bookmark).max(migrated));

        let mut has_asked_for_sample = false;
        // The closure returns `Some` to end the wait, with or without a replica.
        let decision = self.signals.until(|| {
            let choice = self.find(needed, history, bookmark.is_some());
            if choice.is_some() || !self.is_worth_waiting(patience) {
                return Some(choice);
            }
            if !has_asked_for_sample {
                has_asked_for_sample = true;
                self.signals.demand.notify_one();
            }
            None
        });
        harmless(pin!(timeout(patience, decision))).await.ok()?
    }

    /// Whether a replica that is in use lags by less than `patience`.
    fn is_worth_waiting(&self, patience: Duration) -> bool {
        self.nodes
            .iter()
            .any(|node| node.is_usable() && !node.is_avoided() && node.lag() < patience)
    }

    /// Returns the time at which this process first saw a bookmark, which is now for a new one.
    fn first_use(&self, bookmark: Bookmark) -> Instant {
        let mut bookmarks = lock(&self.bookmarks);
        if bookmarks.len() == MAX_BOOKMARKS {
            bookmarks.clear();
        }
        *bookmarks.entry(bookmark).or_insert_with(Instant::now)
    }

    /// Takes the suitable replicas in turn, and prefers those with a free connection. Among those, it
    /// prefers the ones with little lag, so that a client that polls doesn't alternate between states.
    fn find(
        &self,
        needed: Instant,
        history: &ReadHistory,
        has_bookmark: bool,
    ) -> Option<Choice<'_>> {
        let available = self.nodes.iter().filter(|node| !node.is_avoided());
        let mut suitable: Vec<_> =
            available.filter_map(|node| node.candidate(needed, history, has_bookmark)).collect();

        // Of equally good replicas, `min_by_key` takes the first.
        let count = suitable.len();
        if count > 1 {
            suitable.rotate_left(self.next.fetch_add(1, Ordering::Relaxed) % count);
        }
        let lags = |node: &Node| node.lag() > node.options.replica_max_lag / 10;
        suitable.into_iter().min_by_key(|choice| (choice.pool.is_exhausted(), lags(choice.node)))
    }

    /// Keeps reads from the replicas that lack the schema migration that has just ended.
    pub(crate) fn note_migration(&self) {
        *lock(&self.migrated) = Instant::now();
        self.signals.demand.notify_one();
        self.pools().for_each(|pool| pool.source.forget_statements());
    }

    fn pools(&self) -> impl Iterator<Item = &Arc<Pool>> {
        self.nodes.iter().filter_map(|node| node.pool.get())
    }

    pub(crate) async fn close(&self) {
        let mut tasks = std::mem::take(&mut *lock(&self.tasks));
        tasks.shutdown().await;
        for node in &self.nodes {
            *node.probe.lock().await = Probe::default();
        }
        for pool in self.pools().collect::<Vec<_>>() {
            pool.close().await;
        }
    }
}

impl Signals {
    /// Calls `decide` now and after each report of progress, until it has a result.
    async fn until<T>(&self, mut decide: impl FnMut() -> Option<T>) -> T {
        loop {
            let progress = self.progress.notified();
            match decide() {
                Some(result) => return result,
                None => progress.await,
            }
        }
    }
}

impl Node {
    fn new(name: String, options: Options) -> Self {
        Self {
            name,
            options,
            pool: OnceLock::new(),
            progress: Mutex::default(),
            probe: Arc::default(),
            troubles: Mutex::default(),
            answered: Mutex::default(),
        }
    }

    /// Returns this replica as a choice, if it has the commits up to `needed`, is within the lag
    /// limit, and has all that the reads of `history` have seen on other servers.
    fn candidate(
        &self,
        needed: Instant,
        history: &ReadHistory,
        has_bookmark: bool,
    ) -> Option<Choice<'_>> {
        let other_needs = [self.oldest_allowed(), history.last_elsewhere(self.id())];
        let needed = other_needs.into_iter().flatten().fold(needed, Instant::max);
        let reached = lock(&self.progress).reached.clone()?;
        if reached.time <= needed {
            return None;
        }
        let pool = self.pool.get()?;
        Some(Choice { node: self, pool, reached, needed, has_bookmark, is_underway: false.into() })
    }

    /// Returns the number of this server in a [`ReadHistory`].
    pub(crate) fn id(&self) -> usize {
        std::ptr::from_ref(self).addr()
    }

    /// Returns the time since the primary was first seen to have a commit that this replica lacks.
    pub(crate) fn lag(&self) -> Duration {
        lock(&self.progress).behind_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Returns whether the replica serves the reads that have no bookmark.
    pub(crate) fn is_usable(&self) -> bool {
        let progress = lock(&self.progress);
        let Some(reached) = &progress.reached else { return false };
        self.oldest_allowed().is_none_or(|oldest| reached.time > oldest)
    }

    /// Sends the next reads elsewhere, so that they don't each wait for this replica first.
    fn avoid(&self, trouble: Trouble, cause: impl Display) {
        let last = lock(&self.troubles).record(trouble);
        if last.is_none_or(|last| last.elapsed() >= LOG_AGAIN_AFTER) {
            let name = &self.name;
            doudou_text::log!(WARN, "reads move away from the read replica {name}: {cause}");
        }
    }

    /// Whether a recent [`Trouble`] keeps reads from this replica.
    fn is_avoided(&self) -> bool {
        let LatestTroubles { no_connection, stall } = *lock(&self.troubles);
        let is_recent = |time: Instant| time.elapsed() < EJECTION_TIME;
        if stall.is_some_and(is_recent) {
            return true;
        }
        no_connection.is_some_and(is_recent) && !self.has_idle_connection()
    }

    fn has_idle_connection(&self) -> bool {
        let Some(pool) = self.pool.get() else { return false };
        let (_, idle) = pool.size();
        idle > 0 && !pool.is_exhausted()
    }

    /// Returns the current time minus `DB_REPLICA_MAX_LAG`, or `None` if that underflows.
    fn oldest_allowed(&self) -> Option<Instant> {
        Instant::now().checked_sub(self.options.replica_max_lag)
    }
}

impl Choice<'_> {
    /// Returns whether the server of this connection has the needed commits. It asks the server
    /// unless the session is known to have them.
    ///
    /// The monitor's result isn't enough: the address may be a load balancer, or the server may
    /// have restarted from an earlier state. A pooler hides such a restart, so behind one, a read
    /// with a bookmark always asks. Another read asks there unless the server has just answered,
    /// because the watchdog can't tell a frozen server from a full pool.
    pub(crate) async fn confirm(&self, connection: &mut Connection) -> Result<bool> {
        if connection.physical()?.keeps_session() {
            return self.has_commits(connection, true).await;
        }
        let is_alive =
            lock(&self.node.answered).is_some_and(|time| time.elapsed() < LIVENESS_WINDOW);
        let has_commits = self.has_commits(connection, is_alive && !self.has_bookmark).await?;
        self.is_underway.store(true, Ordering::Relaxed);
        Ok(has_commits)
    }

    /// Returns whether the server has the needed commits. If `may_remember` is set, an earlier
    /// answer in the same session may save the query.
    async fn has_commits(&self, connection: &mut Connection, may_remember: bool) -> Result<bool> {
        let physical = connection.physical()?;
        if may_remember
            && let Some(tenure) = physical.tenure()
            && tenure.reached.is_some_and(|reached| reached > self.needed)
        {
            return Ok(true);
        }

        let mut position = connection.position().await?;
        position.recognize(&self.reached.position);
        let has_all = position.replication != Replication::Restoring
            && position.lacks(&self.reached.position).is_none();
        if let Some(tenure) = connection.physical()?.tenure() {
            tenure.reached = if has_all { Some(self.reached.time) } else { None };
        }
        Ok(has_all)
    }

    /// Returns whether a read has run on the server that [`Self::confirm`] has accepted.
    pub(crate) async fn confirm_again(&self, connection: &mut Connection) -> Result<bool> {
        // A connection that was lost may have logged in again by itself.
        let physical = connection.physical()?;
        let is_same_login = physical.tenure().is_some_and(|tenure| tenure.reached.is_some());
        let may_remember = physical.keeps_session() || !self.has_bookmark;
        if !physical.keeps_session() {
            *lock(&self.node.answered) = Some(Instant::now());
        }
        Ok(is_same_login && self.has_commits(connection, may_remember).await?)
    }
}
