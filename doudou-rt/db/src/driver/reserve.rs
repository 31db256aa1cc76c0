//! Keeps recently used connections out of sqlx's pool.
//!
//! That pool pings every connection that it gets back, which doubles the round trips of a short
//! operation. A connection without errors skips the pool for [`LOAN`] at a time, so the pool's idle
//! timeout, maximum lifetime and tests still apply.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use sqlx::pool::PoolConnection;
use sqlx::{MySql, Sqlite};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit};

/// The time after leaving sqlx's pool during which a connection is reused.
const LOAN: Duration = Duration::from_millis(250);

pub(super) enum Link {
    Sqlite(PoolConnection<Sqlite>),
    MySql(PoolConnection<MySql>),
}

pub(super) struct Reserve {
    /// One permit per connection. Callers queue here: sqlx's queue would miss the kept connections.
    pub(super) permits: Semaphore,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The connections, each with the time at which it left sqlx's pool.
    idle: Vec<(Link, Instant)>,
    /// The runtime of the task that will return the idle connections to sqlx's pool, if one runs.
    timer: Option<Handle>,
    disabled: bool,
}

impl State {
    /// Returns all connections to sqlx's pool, which needs a runtime for that.
    fn flush(&mut self) {
        let runtime = self.timer.take();
        let _entered = runtime.as_ref().map(Handle::enter);
        self.idle.clear();
    }
}

impl Reserve {
    pub(super) fn new(size: u32) -> Arc<Self> {
        Arc::new(Self { permits: Semaphore::new(size as usize), state: Mutex::default() })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Turns a permit into a loan, with the most recently used connection if one is kept.
    pub(super) fn take(
        self: &Arc<Self>,
        permit: SemaphorePermit<'_>,
        now: Instant,
    ) -> (Loan, Option<Link>) {
        permit.forget();
        let mut kept = std::iter::from_fn(|| self.state().idle.pop());
        let (link, since) = kept.find(|(_, since)| now - *since < LOAN).unzip();
        (Loan { reserve: Arc::clone(self), since: since.unwrap_or(now) }, link)
    }

    pub(super) fn idle(&self) -> usize {
        self.state().idle.len()
    }

    /// Stops keeping connections, because sqlx's pool is closing or has other users.
    pub(super) fn disable(&self) {
        let mut state = self.state();
        state.disabled = true;
        state.flush();
    }
}

impl Drop for Reserve {
    fn drop(&mut self) {
        self.state().flush();
    }
}

/// The right to hold one connection. Dropping it wakes the next waiting caller.
pub(super) struct Loan {
    reserve: Arc<Reserve>,
    since: Instant,
}

impl Loan {
    /// Keeps a healthy connection for the next caller.
    pub(super) fn keep(&self, link: Link, runtime: Handle) {
        let mut state = self.reserve.state();
        if state.disabled {
            return;
        }
        state.idle.push((link, self.since));
        if state.timer.is_none() {
            let reserve = Arc::downgrade(&self.reserve);
            state.timer.insert(runtime).spawn(async move {
                tokio::time::sleep(LOAN).await;
                if let Some(reserve) = reserve.upgrade() {
                    reserve.state().flush();
                }
            });
        }
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        self.reserve.permits.add_permits(1);
    }
}
