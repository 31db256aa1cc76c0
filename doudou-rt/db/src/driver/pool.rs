//! The pool of connections.
//!
//! sqlx's pool pings every connection that it gets back, which doubles the round trips of a short
//! operation and never ends on a frozen server. It also frees a place when a socket closes, while
//! the statement may still run on the server.
//!
//! SQLite's connections still come from sqlx's pool, because programs can share that.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::{Notify, OnceCell, OwnedSemaphorePermit, Semaphore, SemaphorePermit, oneshot};

use super::connection::Connection;
use super::errors::closed;
use super::link::{Link, Source};
use crate::error::{Error, Result};
use crate::options::Options;

/// The interval at which connections are closed that have been idle for too long.
const SWEEP: Duration = Duration::from_secs(30);
/// The time that opening a connection gets even if the limit for statements is shorter.
const MIN_CONNECT: Duration = Duration::from_secs(2);
/// The time after which a login gives way to a connection that becomes free.
pub(super) const SLOW_LOGIN: Duration = Duration::from_secs(1);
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

fn share_of(size: u32) -> u32 {
    (size / 2).max(1)
}

pub(crate) struct Pool {
    pub(crate) source: Box<dyn Source>,
    /// One permit per connection that may be in use.
    permits: Semaphore,
    /// One permit per connection that background work may use. It takes one of `permits` too.
    background: Arc<Semaphore>,
    /// The one permit to write, if writers take turns. They wait for it without a connection, so
    /// that the others remain for readers.
    turn: Option<Arc<Semaphore>>,
    size: u32,
    /// The longest wait for a connection.
    wait: Duration,
    /// The longest time of a statement.
    pub(super) timeout: Option<Duration>,
    /// The most recently used connection is the last.
    idle: Mutex<Vec<Idle>>,
    /// The callers whose login is refused or slow, oldest first. It is locked after `idle`.
    stalled: Mutex<VecDeque<oneshot::Sender<Idle>>>,
    warmed: OnceCell<()>,
    is_swept: AtomicBool,
    is_closed: AtomicBool,
}

struct Idle {
    link: Box<dyn Link>,
    since: Instant,
    runtime: Handle,
}

impl Idle {
    /// Returns the connection if it still works.
    async fn revive(self, now: Instant) -> Option<Box<dyn Link>> {
        let Self { mut link, since, .. } = self;
        let idle = now.saturating_duration_since(since);
        if !link.is_reusable(idle) {
            link.close().await;
            return None;
        }
        let works = match link.test(idle) {
            Some(test) => test.await,
            None => true,
        };
        works.then_some(link)
    }
}

/// The right to hold one connection. Dropping it wakes the next waiting caller.
pub(crate) struct Place(pub(super) Arc<Pool>, Extras);

/// The further permits that the user of a connection holds.
#[derive(Default)]
struct Extras {
    _background: Option<OwnedSemaphorePermit>,
    _turn: Option<OwnedSemaphorePermit>,
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.permits.add_permits(1);
    }
}

impl Place {
    /// Keeps a connection that is outside a transaction for the next caller, or closes it.
    pub(super) fn release(self, link: Box<dyn Link>, runtime: Handle) {
        if !link.is_reusable(Duration::ZERO) {
            let closing = link.close();
            runtime.spawn(async move {
                closing.await;
                drop(self);
            });
            return;
        }
        if !self.0.is_swept.load(Ordering::Relaxed)
            && !self.0.is_swept.swap(true, Ordering::Relaxed)
        {
            runtime.spawn(sweep_regularly(Arc::downgrade(&self.0)));
        }
        let mut free = Idle { link, since: Instant::now(), runtime };
        let mut idle = self.0.idle();
        while let Some(waiter) = self.0.stalled().pop_front() {
            let Err(declined) = waiter.send(free) else { return };
            free = declined;
        }
        idle.push(free);
    }
}

async fn sweep_regularly(pool: Weak<Pool>) {
    loop {
        tokio::time::sleep(SWEEP).await;
        let Some(pool) = pool.upgrade() else { return };
        pool.sweep();
    }
}

impl Pool {
    pub(crate) fn new(source: Box<dyn Source>, size: u32, options: &Options) -> Arc<Self> {
        Arc::new(Self {
            turn: source.queues_writers().then(|| Arc::new(Semaphore::new(1))),
            source,
            permits: Semaphore::new(size as usize),
            background: Arc::new(Semaphore::new(share_of(size) as usize)),
            size,
            wait: options.wait,
            timeout: options.timeout,
            idle: Mutex::default(),
            stalled: Mutex::default(),
            warmed: OnceCell::new(),
            is_swept: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
        })
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Idle>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn stalled(&self) -> MutexGuard<'_, VecDeque<oneshot::Sender<Idle>>> {
        self.stalled.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn place(self: &Arc<Self>, permit: SemaphorePermit<'_>) -> Place {
        permit.forget();
        Place(Arc::clone(self), Extras::default())
    }

    /// Returns the number of connections that background work may use.
    pub(crate) fn share(&self) -> u32 {
        share_of(self.size)
    }

    /// Returns whether several statements of one caller finish sooner at the same time.
    pub(crate) fn can_overlap(&self) -> bool {
        self.source.size().is_none() && self.permits.available_permits() > 1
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
        let waited = Box::pin(tokio::time::timeout(self.wait, permit)).await;
        Ok(waited.map_err(|_| Error::PoolTimeout)?.ok())
    }

    /// Returns a connection to a caller that has waited since `start`. If it `writes` and writers
    /// take turns, it has the turn until the connection is back in the pool.
    pub(crate) async fn acquire(
        self: &Arc<Self>,
        start: Instant,
        writes: bool,
    ) -> Result<Connection> {
        let mut extras = Extras { _background: self.admit().await?, _turn: None };
        if let Some(turn) = self.turn.as_ref().filter(|_| writes) {
            let left = self.wait.saturating_sub(start.elapsed());
            let waited = Box::pin(tokio::time::timeout(left, Arc::clone(turn).acquire_owned()));
            extras._turn = waited.await.map_err(|_| Error::LockTimeout)?.ok();
        }
        let mut place = self.wait_for_place(self.wait).await?;
        place.1 = extras;
        self.occupy(place, start).await
    }

    /// Returns whether the caller is background work.
    #[cfg(feature = "pipeline")]
    pub(crate) fn serves_background() -> bool {
        BACKGROUND.try_with(|()| ()).is_ok()
    }

    pub(crate) async fn wait_for_place(self: &Arc<Self>, limit: Duration) -> Result<Place> {
        Ok(match self.permits.try_acquire() {
            Ok(permit) => self.place(permit),
            Err(_) => {
                // Boxed, since this future would make that of every operation larger.
                let waited = Box::pin(tokio::time::timeout(limit, self.permits.acquire())).await;
                self.place(waited.map_err(|_| Error::PoolTimeout)?.map_err(|_| closed())?)
            }
        })
    }

    /// Returns the connection for a place, to a caller that has waited since `start`.
    pub(crate) async fn occupy(&self, place: Place, start: Instant) -> Result<Connection> {
        loop {
            let Some(idle) = self.idle().pop() else { break };
            if let Some(link) = idle.revive(start).await {
                return Ok(Connection::new(link, place));
            }
        }
        let left = self.wait.saturating_sub(start.elapsed());
        let limit = self.timeout.map_or(left, |timeout| left.min(timeout)).max(MIN_CONNECT);
        Ok(Connection::new(Box::pin(self.connect(limit)).await?, place))
    }

    /// Opens a connection. If that stalls, it takes one that becomes free meanwhile.
    async fn connect(&self, limit: Duration) -> Result<Box<dyn Link>> {
        let stalled = Notify::new();
        let freed = async {
            stalled.notified().await;
            loop {
                if let Ok(idle) = self.next_free().await
                    && let Some(link) = idle.revive(Instant::now()).await
                {
                    return link;
                }
            }
        };
        tokio::select! {
            biased;
            link = freed => Ok(link),
            opened = self.source.connect(limit, &stalled) => opened,
        }
    }

    fn next_free(&self) -> oneshot::Receiver<Idle> {
        let (sender, receiver) = oneshot::channel();
        let mut idle = self.idle();
        if let Some(free) = idle.pop() {
            let _ = sender.send(free);
        } else {
            let mut stalled = self.stalled();
            stalled.retain(|waiter| !waiter.is_closed());
            stalled.push_back(sender);
        }
        receiver
    }

    /// Opens connections ahead of their use, once. Later calls wait for the first.
    pub(crate) async fn warm(self: Arc<Self>) {
        if self.source.size().is_none() {
            self.warmed.get_or_init(|| self.fill()).await;
        }
    }

    async fn fill(self: &Arc<Self>) {
        let wanted = self.size.min(MAX_WARM) as usize;
        for _ in 0..wanted {
            let Ok(permit) = self.permits.try_acquire() else { return };
            let place = self.place(permit);
            // The count includes this place.
            if self.size().0 > wanted || self.is_closed() {
                return;
            }
            let start = Instant::now();
            let stalled = Notify::new();
            tokio::select! {
                Ok(link) = self.source.connect(MIN_CONNECT, &stalled) => {
                    place.release(link, Handle::current());
                    continue;
                }
                () = stalled.notified() => {}
            }
            if start.elapsed() >= SLOW_LOGIN {
                return;
            }
            // The server may be full, and other processes need their first connection.
            let spare = std::mem::take(&mut *self.idle());
            for Idle { link, .. } in spare {
                link.close().await;
            }
            return;
        }
    }

    /// Closes the idle connections that cannot be used again.
    pub(crate) fn sweep(&self) {
        let is_spent = |idle: &mut Idle| !idle.link.is_reusable(idle.since.elapsed());
        for Idle { link, runtime, .. } in self.idle().extract_if(.., is_spent) {
            let runtime = Handle::try_current().unwrap_or(runtime);
            let _entered = runtime.enter();
            runtime.spawn(link.close());
        }
    }

    /// Whether all connections are in use.
    pub(crate) fn is_full(&self) -> bool {
        self.permits.available_permits() == 0
    }

    /// Returns the numbers of open and of idle connections.
    pub(crate) fn size(&self) -> (usize, usize) {
        let idle = self.idle().len();
        let own = || (idle + self.size as usize - self.permits.available_permits(), 0);
        let (open, idle_in_source) = self.source.size().unwrap_or_else(own);
        (open, idle + idle_in_source)
    }

    /// Closes all connections, after waiting for those that are in use.
    pub(crate) async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        // The writers in the queue have no connection yet.
        if let Some(turn) = &self.turn {
            drop(turn.acquire().await);
        }
        let _all = self.permits.acquire_many(self.size).await;
        self.permits.close();
        let idle = std::mem::take(&mut *self.idle());
        for Idle { link, .. } in idle {
            link.close().await;
        }
        self.source.close().await;
    }
}
