//! The connections of a pool that are idle or on their way.
//!
//! Logins and tests run in tasks of their own, so a caller that gives up, or that gets another
//! connection first, loses none. A login begins only if more callers wait than connections are on
//! their way. Each of these callers has a place, so the pool never exceeds its size.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use doudou_context::boxed;
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;

use super::errors::closed;
use super::physical::{ConnectionSource, PhysicalConnection};
use crate::error::{Error, Result};

/// An unused connection.
pub(super) struct Idle {
    pub(super) physical: Box<dyn PhysicalConnection>,
    pub(super) since: Instant,
    /// The runtime that closes it, if it is discarded outside of any.
    runtime: Handle,
}

impl Idle {
    pub(super) fn new(physical: Box<dyn PhysicalConnection>, runtime: Handle) -> Self {
        Self { physical, since: Instant::now(), runtime }
    }

    /// Returns the connection if it still works.
    pub(super) async fn revive(self) -> Option<Box<dyn PhysicalConnection>> {
        let Self { mut physical, since, .. } = self;
        if !physical.is_reusable(since.elapsed()) {
            physical.close().await;
            return None;
        }
        let works = match physical.test(since.elapsed()) {
            Some(test) => test.await,
            None => true,
        };
        if works { Some(physical) } else { None }
    }

    /// Closes the connection in the background.
    pub(super) fn discard(self) {
        let runtime = Handle::try_current().unwrap_or(self.runtime);
        let _entered = runtime.enter();
        runtime.spawn(self.physical.close());
    }
}

/// The message that a waiting caller receives.
type Delivery = Result<Idle, FailedLogin>;

struct FailedLogin {
    error: Error,
    /// The time at which the login began.
    began: Instant,
}

pub(super) struct IdleConnections {
    source: Arc<dyn ConnectionSource>,
    state: Mutex<State>,
    /// Ends the running logins.
    closing: watch::Sender<bool>,
}

#[derive(Default)]
struct State {
    /// The most recently used connection is the last.
    idle: Vec<Idle>,
    /// The waiting callers, the oldest first. A caller whose sender is dropped tries again.
    waiters: VecDeque<oneshot::Sender<Delivery>>,
    /// The number of running logins and tests.
    pending: usize,
    /// The time at which a working connection last became free.
    last_offer: Option<Instant>,
}

impl State {
    /// Gives a connection to the oldest caller that still waits, or else keeps it as idle.
    fn offer(&mut self, mut free: Idle) {
        self.last_offer = Some(free.since);
        while let Some(waiter) = self.waiters.pop_front() {
            // A send to a caller that has given up fails, and returns the connection.
            let Err(Ok(declined)) = waiter.send(Ok(free)) else { return };
            free = declined;
        }
        self.idle.push(free);
    }

    /// Returns whether more callers wait than connections are on their way. It first removes the
    /// callers that have given up.
    fn needs_login(&mut self) -> bool {
        self.waiters.retain(|waiter| !waiter.is_closed());
        self.pending < self.waiters.len()
    }
}

/// A connection on its way. It delivers its result on drop, and so also if its runtime ends.
struct PendingConnection {
    connections: Arc<IdleConnections>,
    /// `None` if the test has failed, or the work was interrupted.
    delivery: Option<Delivery>,
}

impl Drop for PendingConnection {
    fn drop(&mut self) {
        let mut state = self.connections.state();
        state.pending -= 1;
        match self.delivery.take() {
            Some(Ok(_)) if *self.connections.closing.borrow() => {}
            Some(Ok(idle)) => state.offer(idle),
            failure if state.needs_login() => {
                // One caller is left without a connection. The oldest gets the error. If there is
                // none, its sender is dropped, so that it tries again.
                if let Some(waiter) = state.waiters.pop_front()
                    && let Some(failure) = failure
                {
                    let _ = waiter.send(failure);
                }
            }
            _ => {}
        }
    }
}

/// A waiting caller. If it is dropped just after a delivery, it passes the connection on.
struct Waiter<'a> {
    connections: &'a IdleConnections,
    receiver: oneshot::Receiver<Delivery>,
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.receiver.close();
        if let Ok(Ok(idle)) = self.receiver.try_recv() {
            self.connections.offer(idle);
        }
    }
}

impl IdleConnections {
    pub(super) fn new(source: Arc<dyn ConnectionSource>) -> Arc<Self> {
        Arc::new(Self { source, state: Mutex::default(), closing: watch::Sender::new(false) })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn idle(&self) -> usize {
        self.state().idle.len()
    }

    pub(super) fn last_offer(&self) -> Option<Instant> {
        self.state().last_offer
    }

    pub(super) fn offer(&self, free: Idle) {
        self.state().offer(free);
    }

    /// Returns an idle connection that needs no test.
    pub(super) fn try_take(&self, now: Instant) -> Option<Box<dyn PhysicalConnection>> {
        let is_fresh = |Idle { physical, since, .. }: &mut Idle| {
            // Zero would skip the check of its age.
            let idle = now.saturating_duration_since(*since).max(Duration::from_nanos(1));
            physical.is_reusable(idle) && physical.test(idle).is_none()
        };
        Some(self.state().idle.pop_if(is_fresh)?.physical)
    }

    /// Waits for the next connection that is free, tested or new. A login may take until `limit`.
    pub(super) async fn take(
        self: &Arc<Self>,
        limit: Duration,
    ) -> Result<Box<dyn PhysicalConnection>> {
        let start = Instant::now();
        while !*self.closing.borrow() {
            let (sender, receiver) = oneshot::channel();
            let mut waiter = Waiter { connections: self, receiver };
            {
                let mut state = self.state();
                state.waiters.push_back(sender);
                if let Some(idle) = state.idle.pop() {
                    self.supply(state, async { idle.revive().await.map(Ok) });
                } else if state.needs_login() {
                    let left = limit.saturating_sub(start.elapsed()).max(limit / 4);
                    self.log_in(state, left, Arc::default());
                }
            }

            match (&mut waiter.receiver).await {
                Ok(Ok(idle)) => return Ok(idle.physical),
                Ok(Err(FailedLogin { error, began })) if began >= start => return Err(error),
                // Try again after a dropped sender, and after the failed login of an earlier
                // caller, which had less time left.
                _ => {}
            }
        }
        Err(closed())
    }

    /// Begins a login, unless `missing` connections are idle or on their way.
    pub(super) fn grow(
        self: &Arc<Self>,
        missing: impl FnOnce() -> usize,
        limit: Duration,
        stalled: Arc<Notify>,
    ) -> Option<JoinHandle<()>> {
        let state = self.state();
        let unclaimed = state.idle.len() + state.pending.saturating_sub(state.waiters.len());
        if unclaimed >= missing() {
            return None;
        }
        Some(self.log_in(state, limit, stalled))
    }

    fn log_in(
        self: &Arc<Self>,
        state: MutexGuard<'_, State>,
        limit: Duration,
        stalled: Arc<Notify>,
    ) -> JoinHandle<()> {
        let source = Arc::clone(&self.source);
        self.supply(state, async move { Some(source.connect(limit, &stalled).await) })
    }

    /// Runs a login or a test in a task, and delivers its result. `work` yields `None` for a failed
    /// test. It counts as pending before `state` is unlocked.
    fn supply(
        self: &Arc<Self>,
        mut state: MutexGuard<'_, State>,
        work: impl Future<Output = Option<Result<Box<dyn PhysicalConnection>>>> + Send + 'static,
    ) -> JoinHandle<()> {
        state.pending += 1;
        drop(state);

        let mut pending = PendingConnection { connections: Arc::clone(self), delivery: None };
        let mut closing = self.closing.subscribe();
        let began = Instant::now();
        tokio::spawn(boxed(async move {
            let result = tokio::select! {
                result = work => result,
                _ = closing.wait_for(|is_closed| *is_closed) => None,
            };
            pending.delivery = result.map(|result| match result {
                Ok(physical) => Ok(Idle::new(physical, Handle::current())),
                Err(error) => Err(FailedLogin { error, began }),
            });
            drop(pending);
        }))
    }

    /// Closes the idle connections that cannot be used again, and shrinks the buffers of the others.
    pub(super) fn sweep(&self) {
        let mut state = self.state();
        let is_spent = |idle: &mut Idle| !idle.physical.is_reusable(idle.since.elapsed());
        state.idle.extract_if(.., is_spent).for_each(Idle::discard);
        state.idle.iter_mut().for_each(|idle| idle.physical.shrink());
    }

    pub(super) async fn close_idle(&self) {
        let idle = mem::take(&mut self.state().idle);
        for Idle { physical, .. } in idle {
            physical.close().await;
        }
    }

    /// Ends the running logins, and begins no more.
    pub(super) fn end_logins(&self) {
        self.closing.send_replace(true);
    }
}
