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

pub(super) struct Idle {
    pub(super) physical: Box<dyn PhysicalConnection>,
    pub(super) since: Instant,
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
        works.then_some(physical)
    }

    /// Closes the connection in the background.
    pub(super) fn discard(self) {
        let runtime = Handle::try_current().unwrap_or(self.runtime);
        let _entered = runtime.enter();
        runtime.spawn(self.physical.close());
    }
}

/// A connection, or the error of a login with the time at which that began.
type Delivery = Result<Idle, (Error, Instant)>;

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
    /// The oldest is the first. One whose sender is dropped tries again.
    waiters: VecDeque<oneshot::Sender<Delivery>>,
    /// The number of running logins and tests.
    coming: usize,
    last_offer: Option<Instant>,
}

impl State {
    fn offer(&mut self, mut free: Idle) {
        self.last_offer = Some(free.since);
        while let Some(waiter) = self.waiters.pop_front() {
            let Err(Ok(declined)) = waiter.send(Ok(free)) else { return };
            free = declined;
        }
        self.idle.push(free);
    }

    fn is_short(&mut self) -> bool {
        self.waiters.retain(|waiter| !waiter.is_closed());
        self.coming < self.waiters.len()
    }
}

/// A connection on its way. It delivers its result on drop, and so also if its runtime ends.
struct Coming(Arc<IdleConnections>, Option<Delivery>);

impl Drop for Coming {
    fn drop(&mut self) {
        let mut state = self.0.state();
        state.coming -= 1;
        match self.1.take() {
            Some(Ok(_)) if *self.0.closing.borrow() => {}
            Some(Ok(idle)) => state.offer(idle),
            failure if state.is_short() => {
                if let Some((waiter, failure)) = state.waiters.pop_front().zip(failure) {
                    let _ = waiter.send(failure);
                }
            }
            _ => {}
        }
    }
}

/// Returns the connection of a caller that is dropped just after its delivery.
struct Waiter<'a>(&'a IdleConnections, oneshot::Receiver<Delivery>);

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.1.close();
        if let Ok(Ok(idle)) = self.1.try_recv() {
            self.0.offer(idle);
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
            let mut waiter = Waiter(self, receiver);
            {
                let mut state = self.state();
                state.waiters.push_back(sender);
                if let Some(idle) = state.idle.pop() {
                    self.supply(state, async { idle.revive().await.map(Ok) });
                } else if state.is_short() {
                    let left = limit.saturating_sub(start.elapsed()).max(limit / 4);
                    self.log_in(state, left, Arc::default());
                }
            }
            match (&mut waiter.1).await {
                Ok(Ok(idle)) => return Ok(idle.physical),
                // The login of an earlier caller had less time left.
                Ok(Err((error, began))) if began >= start => return Err(error),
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
        let unclaimed = state.idle.len() + state.coming.saturating_sub(state.waiters.len());
        (unclaimed < missing()).then(|| self.log_in(state, limit, stalled))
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

    fn supply(
        self: &Arc<Self>,
        mut state: MutexGuard<'_, State>,
        work: impl Future<Output = Option<Result<Box<dyn PhysicalConnection>>>> + Send + 'static,
    ) -> JoinHandle<()> {
        state.coming += 1;
        drop(state);
        let mut coming = Coming(Arc::clone(self), None);
        let mut closing = self.closing.subscribe();
        let began = Instant::now();
        tokio::spawn(boxed(async move {
            let result = tokio::select! {
                result = work => result,
                _ = closing.wait_for(|is_closed| *is_closed) => None,
            };
            coming.1 = result.map(|result| match result {
                Ok(physical) => Ok(Idle::new(physical, Handle::current())),
                Err(error) => Err((error, began)),
            });
            drop(coming);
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
