//! The pool of connections.
//!
//! sqlx's pool pings every connection that it gets back, which doubles the round trips of a short
//! operation and never ends on a frozen server. It also frees a place when a socket closes, while
//! the statement may still run on the server.
//!
//! SQLite's connections still come from sqlx's pool, because programs can share that.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use doudou_context::boxed;
use doudou_context::overload::{Flow, Parcel, Permit, Queue, Resource, harmless};
use futures_util::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::{Mutex, Notify, OnceCell, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::connection::Connection;
use super::errors::closed;
use super::idle::{Idle, IdleConnections};
use super::physical::{Cancel, ConnectionSource, PhysicalConnection, Script, Search};
use crate::error::{Error, Result};
use crate::options::Options;
use crate::value::Fetched;

/// The interval at which connections are closed that have been idle for too long.
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);
/// The number of sweeps after which statements are prepared anew, in case their tables have changed.
const STATEMENT_SWEEPS: u64 = 10;
/// The time that opening a connection gets even if the limit for statements is shorter.
const MIN_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The time after which a readiness check no longer waits for the first logins.
pub(super) const SLOW_LOGIN_TIME: Duration = Duration::from_secs(1);
/// The time for which a connection that has returned in good order shows that the database works.
const LIVENESS_WINDOW: Duration = Duration::from_secs(10);
/// The time after which the reset of a server's session is given up, and its connection closed.
const RESET_TIMEOUT: Duration = Duration::from_secs(10);
/// The most connections that are opened before they are needed.
const MAX_WARM: u32 = 10;

tokio::task_local! {
    /// Set during [`in_background`].
    static BACKGROUND: ();
}

/// Runs work that yields to requests: all such work together gets only half of a pool.
pub fn in_background<F: Future>(work: F) -> impl Future<Output = F::Output> {
    BACKGROUND.scope((), work)
}

/// Returns the number of connections that background work may use in a pool of this size.
fn share_of(size: u32) -> u32 {
    (size / 2).max(1)
}

pub(crate) struct Pool {
    pub(crate) source: Arc<dyn ConnectionSource>,
    /// Whether the database is a server, so that a connection costs a login.
    pub(crate) is_remote: bool,
    /// One permit per connection that may be in use.
    permits: Arc<Queue>,
    /// One permit per connection that background work may use. It takes one of `permits` too.
    background: Arc<Semaphore>,
    /// The one permit to write, if writers take turns. They wait for it without a connection, so
    /// that the others remain for readers.
    pub(crate) turn: Option<Arc<Queue>>,
    size: u32,
    /// The longest wait for a connection.
    wait: Duration,
    /// The longest time of a statement.
    pub(super) timeout: Option<Duration>,
    idle: Arc<IdleConnections>,
    /// A connection beyond the size, for cancellations and for the readiness of a full pool.
    spare: Mutex<Option<Idle>>,
    /// Set when [`Self::warm`] has finished.
    warmed: OnceCell<()>,
    /// Whether the task that runs [`sweep_regularly`] was started.
    is_swept: AtomicBool,
    is_closed: AtomicBool,
}

/// The right to hold one connection. Dropping it wakes the next waiting caller.
pub(crate) struct Place {
    pub(super) pool: Arc<Pool>,
    _permit: Permit,
    _background: Option<OwnedSemaphorePermit>,
    _turn: Option<Arc<Permit>>,
}

impl Place {
    /// Keeps a connection that is outside a transaction for the next caller, or closes it.
    pub(super) fn release(self, physical: Box<dyn PhysicalConnection>, runtime: Handle) {
        if physical.needs_reset() {
            runtime.spawn(self.reset(physical));
            return;
        }
        if !physical.is_reusable(Duration::ZERO) {
            let closing = physical.close();
            runtime.spawn(boxed(async move {
                closing.await;
                drop(self);
            }));
            return;
        }
        self.pool.start_sweeping(&runtime);
        self.pool.idle.offer(Idle::new(physical, runtime));
    }

    /// Releases a connection after undoing its session state. If that fails, it is dropped.
    fn reset(self, mut physical: Box<dyn PhysicalConnection>) -> BoxFuture<'static, ()> {
        let limit = if self.pool.is_remote { RESET_TIMEOUT } else { Duration::MAX };
        Box::pin(async move {
            if matches!(timeout(limit, physical.reset()).await, Ok(Ok(()))) {
                self.release(physical, Handle::current());
            }
        })
    }
}

async fn sweep_regularly(pool: Weak<Pool>) {
    for count in 1_u64.. {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(pool) = pool.upgrade() else { return };
        pool.sweep();
        pool.close_spare(SWEEP_INTERVAL);
        if count.is_multiple_of(STATEMENT_SWEEPS) {
            pool.source.forget_statements();
        }
    }
}

impl Pool {
    pub(crate) fn new(
        source: Box<dyn ConnectionSource>,
        size: u32,
        options: &Options,
    ) -> Arc<Self> {
        let source = Arc::<dyn ConnectionSource>::from(source);
        Arc::new(Self {
            turn: source.queues_writers().then(|| Queue::new(Resource::Writer, 1)),
            is_remote: source.size().is_none(),
            idle: IdleConnections::new(Arc::clone(&source)),
            source,
            permits: Queue::new(Resource::Pool, size as usize),
            background: Arc::new(Semaphore::new(share_of(size) as usize)),
            size,
            wait: options.wait,
            timeout: options.timeout,
            spare: Mutex::default(),
            warmed: OnceCell::new(),
            is_swept: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
        })
    }

    fn start_sweeping(self: &Arc<Self>, runtime: &Handle) {
        if !self.is_swept.load(Ordering::Relaxed) && !self.is_swept.swap(true, Ordering::Relaxed) {
            runtime.spawn(boxed(sweep_regularly(Arc::downgrade(self))));
        }
    }

    /// Returns the number of connections that background work may use.
    pub(crate) fn share(&self) -> u32 {
        share_of(self.size)
    }

    /// Returns whether several statements of one caller finish sooner at the same time.
    pub(crate) fn can_overlap(&self) -> bool {
        self.is_remote && self.permits.held() + 1 < self.size as usize
    }

    pub(crate) fn queues_writers(&self) -> bool {
        self.turn.is_some()
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// Waits for a permit of background work, if the caller is such work.
    pub(crate) async fn admit(&self) -> Result<Option<OwnedSemaphorePermit>> {
        if self.is_closed() {
            return Err(closed());
        }
        if BACKGROUND.try_with(|()| ()).is_err() {
            return Ok(None);
        }
        let permit = Arc::clone(&self.background).acquire_owned();
        let waited = Box::pin(timeout(self.wait, permit)).await;
        Ok(waited.map_err(|_| Error::PoolTimeout)?.ok())
    }

    /// Returns a connection to a caller that has waited since `start`. If it `writes` and writers
    /// take turns, it has the turn until the connection is back in the pool.
    pub(crate) async fn acquire(
        self: &Arc<Self>,
        start: Instant,
        writes: bool,
        tenant: Option<&str>,
    ) -> Result<Connection> {
        let background = self.admit().await?;
        let mut flow = if background.is_some() { Flow::JOBS } else { Flow::current(tenant) };

        let mut turn = None;
        if writes && let Some(writers) = &self.turn {
            let left = self.wait.saturating_sub(start.elapsed());
            turn = Some(Arc::new(writers.acquire(flow, left).await.ok_or(Error::LockTimeout)?));
            // All writers wait for this one, so it doesn't queue behind the rest of its own flow.
            flow = Flow::OTHER;
        }

        let permit = match self.permits.try_acquire(flow, start) {
            Some(permit) => permit,
            None => self.permits.wait(flow, self.wait).await.ok_or(Error::PoolTimeout)?,
        };
        let place =
            Place { pool: Arc::clone(self), _permit: permit, _background: background, _turn: turn };
        self.occupy(place, start).await
    }

    /// Like [`Self::acquire`], for a writer that has the turn.
    pub(crate) async fn acquire_in_turn(
        self: &Arc<Self>,
        start: Instant,
        turn: Arc<Permit>,
    ) -> Result<Connection> {
        let permit =
            self.permits.acquire(Flow::OTHER, self.wait).await.ok_or(Error::PoolTimeout)?;
        self.occupy(Place { _turn: Some(turn), ..self.place(permit) }, start).await
    }

    /// Returns whether the caller is background work.
    #[cfg(any(feature = "mysql", feature = "pipeline"))]
    pub(crate) fn serves_background() -> bool {
        BACKGROUND.try_with(|()| ()).is_ok()
    }

    /// Queues work that starts when it gets a permit. Returns `false` if the wait was too long.
    #[cfg_attr(not(feature = "mysql"), expect(dead_code, reason = "no insert is batched"))]
    pub(crate) async fn submit(&self, flow: Flow, parcel: Box<dyn Parcel>) -> bool {
        self.permits.submit(flow, self.wait, parcel).await
    }

    /// Returns the place for one of this pool's permits.
    pub(crate) fn place(self: &Arc<Self>, _permit: Permit) -> Place {
        Place { pool: Arc::clone(self), _permit, _background: None, _turn: None }
    }

    /// Returns a place if the flow need not wait.
    #[cfg(any(feature = "mysql", feature = "pipeline"))]
    pub(crate) fn try_place(self: &Arc<Self>, flow: Flow) -> Option<Place> {
        Some(self.place(self.permits.try_acquire(flow, Instant::now())?))
    }

    /// Waits for a place. See [`Queue::acquire_or_share`] for `is_served`.
    #[cfg(any(feature = "mysql", feature = "pipeline"))]
    pub(crate) async fn wait_for_place(
        self: &Arc<Self>,
        flow: Flow,
        is_served: &AtomicBool,
    ) -> Result<Place> {
        let permit = self.permits.acquire_or_share(flow, self.wait, is_served).await;
        Ok(self.place(permit.ok_or(Error::PoolTimeout)?))
    }

    /// Returns the connection for a place, to a caller that has waited since `start`.
    pub(crate) async fn occupy(&self, place: Place, start: Instant) -> Result<Connection> {
        let physical = match self.idle.try_take(start) {
            Some(physical) => physical,
            None => harmless(Box::pin(self.open(self.login_limit(start)))).await?,
        };
        Ok(Connection::new(physical, place))
    }

    /// Waits for a connection when no idle one can be used at once. A login may take until `limit`.
    async fn open(&self, limit: Duration) -> Result<Box<dyn PhysicalConnection>> {
        if !self.is_remote {
            // The source's own pool keeps its connections, and needs the spent ones back.
            self.idle.sweep();
            return self.source.connect(limit, &Notify::new()).await;
        }

        let mut taking = std::pin::pin!(self.idle.take(limit));
        if let Ok(taken) = timeout(SLOW_LOGIN_TIME / 4, &mut taking).await {
            return taken;
        }
        // For the rest of this wait, overload is attributed to the logins and not to the pool.
        let _blame = self.permits.blame_logins(!self.is_alive());
        taking.await
    }

    /// Returns the time that a login may take, for a caller that has waited since `start`.
    fn login_limit(&self, start: Instant) -> Duration {
        let left = self.wait.saturating_sub(start.elapsed());
        self.timeout.map_or(left, |timeout| left.min(timeout)).max(MIN_CONNECT_TIMEOUT)
    }

    /// Takes the spare connection out of its slot, or opens it.
    async fn take_spare(&self, slot: &mut Option<Idle>) -> Option<Box<dyn PhysicalConnection>> {
        if let Some(idle) = slot.take()
            && let Some(physical) = idle.revive().await
        {
            return Some(physical);
        }
        self.source.connect(MIN_CONNECT_TIMEOUT, &Notify::new()).await.ok()
    }

    /// Cancels a statement through the spare connection. Returns whether the server has confirmed
    /// the request, or `None` if that connection can't be opened.
    pub(super) async fn cancel(&self, statement: &dyn Cancel) -> Option<bool> {
        let mut slot = self.spare.lock().await;
        let mut physical = self.take_spare(&mut slot).await?;
        let is_confirmed = statement.cancel(&mut *physical).await;
        if is_confirmed {
            *slot = Some(Idle::new(physical, Handle::current()));
        }
        Some(is_confirmed)
    }

    /// Runs a query on the spare connection. Returns `None` if that fails.
    pub(crate) async fn search_aside(
        self: &Arc<Self>,
        (text, arguments): Search,
    ) -> Option<Fetched> {
        self.start_sweeping(&Handle::current());
        let mut slot = self.spare.lock().await;
        let mut physical = self.take_spare(&mut slot).await?;
        let query = physical.run_script(Script::new(text, arguments, true));
        let outcome = timeout(MIN_CONNECT_TIMEOUT, query).await.ok()?.ok()?;
        if !self.is_closed() {
            *slot = Some(Idle::new(physical, Handle::current()));
        }
        Some(outcome.rows)
    }

    /// Checks the database on the spare connection, which needs no place. Returns `None` if that
    /// connection can't be opened, or doesn't answer in time.
    pub(crate) async fn check_aside(self: Arc<Self>) -> Option<Result<()>> {
        // A file is open as long as its connections are in use.
        if !self.is_remote {
            return Some(Ok(()));
        }
        self.start_sweeping(&Handle::current());
        let mut slot = self.spare.lock().await;
        let mut physical = self.take_spare(&mut slot).await?;
        let result = timeout(MIN_CONNECT_TIMEOUT, physical.check()).await.ok()?;
        if result.is_ok() && !self.is_closed() {
            *slot = Some(Idle::new(physical, Handle::current()));
        }
        Some(result.map_err(|failure| failure.error))
    }

    /// Checks the server on a new connection. A server without room for it passes if a connection
    /// has returned in good order since `start`.
    pub(crate) async fn check_login(&self, start: Instant) -> Result<()> {
        let check = async {
            let mut physical = self.source.connect(MIN_CONNECT_TIMEOUT, &Notify::new()).await?;
            let result = physical.check().await.map_err(|failure| failure.error);
            tokio::spawn(physical.close());
            result
        };
        // The login's own limit ends first, because its error has the reason.
        let result = timeout(MIN_CONNECT_TIMEOUT + SLOW_LOGIN_TIME / 4, check)
            .await
            .unwrap_or_else(|_| Err(Error::Connection("a test query got no answer".into())));

        let is_only_full = matches!(result, Err(Error::Connection(_)))
            && self.is_alive()
            && self.idle.last_offer().is_some_and(|returned| returned > start);
        if is_only_full { Ok(()) } else { result }
    }

    /// Closes the spare connection if it has been unused for `idle`.
    pub(super) fn close_spare(&self, idle: Duration) {
        if let Ok(mut slot) = self.spare.try_lock()
            && let Some(spare) = slot.take_if(|spare| spare.since.elapsed() >= idle)
        {
            spare.discard();
        }
    }

    /// Opens connections ahead of their use, once. Later calls wait for the first.
    pub(crate) async fn warm(self: Arc<Self>) {
        if self.is_remote {
            self.start_sweeping(&Handle::current());
            self.warmed.get_or_init(|| self.fill()).await;
        }
    }

    /// Implements [`Self::warm`]. It logs in one connection at a time, and stops at the first login
    /// that is refused or slow.
    async fn fill(&self) {
        let wanted = self.size.min(MAX_WARM) as usize;
        for _ in 0..wanted {
            let start = Instant::now();
            let stalled = Arc::new(Notify::new());
            let missing = || wanted.saturating_sub(self.permits.held());
            let login = self.idle.grow(missing, self.login_limit(start), Arc::clone(&stalled));
            let Some(mut login) = login else { return };
            tokio::select! {
                biased;
                () = stalled.notified() => {}
                _ = &mut login => continue,
            }

            // A login that has stalled this early was refused, and not slow.
            if start.elapsed() < SLOW_LOGIN_TIME {
                // The server may be full, and other processes need their first connection.
                login.abort();
                self.idle.close_idle().await;
            }
            return;
        }
    }

    /// Closes the idle connections that cannot be used again.
    pub(crate) fn sweep(&self) {
        self.idle.sweep();
    }

    /// Whether connections are in use, and the database has lately shown that it works.
    pub(crate) fn is_working(&self) -> bool {
        // One permit may be that of the caller.
        self.permits.held() > 1 && self.is_alive()
    }

    fn is_alive(&self) -> bool {
        !self.source.is_down()
            && self.idle.last_offer().is_some_and(|time| time.elapsed() < LIVENESS_WINDOW)
    }

    /// Whether all connections are in use.
    pub(crate) fn is_full(&self) -> bool {
        self.permits.held() == self.size as usize
    }

    /// Whether all connections are in use, apart from one that waiting callers may not have.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.is_full() || self.permits.has_waiters()
    }

    /// Returns the numbers of open and of idle connections.
    pub(crate) fn size(&self) -> (usize, usize) {
        let idle = self.idle.idle();
        match self.source.size() {
            Some((open, idle_in_source)) => (open, idle + idle_in_source),
            None => (idle + self.permits.held(), idle),
        }
    }

    /// Closes all connections, after waiting for those that are in use.
    pub(crate) async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        // The writers in the queue have no connection yet.
        if let Some(turn) = &self.turn {
            turn.drained().await;
        }
        self.permits.drained().await;
        self.idle.end_logins();
        self.close_spare(Duration::ZERO);
        self.idle.close_idle().await;
        self.source.close().await;
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        self.idle.end_logins();
    }
}
