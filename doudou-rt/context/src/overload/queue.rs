//! A semaphore whose waiters are served as [`Order`] decides.

use std::any::Any;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use std::{fmt, mem};

use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::abandoned::{self, Barrier};
use super::order::{Claim, Decision, MAX_SHEDDABLE_WAIT, Order, TARGET_WAIT};
use super::ticket::{Flow, Resource, Ticket, Verdict, harmless};
use crate::current::Current;

/// The size from which a pool keeps its last connection from slow flows.
const MIN_SIZE_FOR_RESERVE: usize = 4;

/// The number of a request's waiters that count toward a backlog. One import must not cause any.
const MAX_COUNTED_WAITERS: u8 = 4;

/// Work with a side effect that starts without its caller, whose future may be left unpolled.
pub trait Parcel: Any + Send {
    /// Starts the work. It must not block.
    fn start(self: Box<Self>, permit: Permit);
}

struct Reply {
    /// Dropped without a message if the parcel has started.
    sender: oneshot::Sender<Message>,
    parcel: Option<Box<dyn Parcel>>,
}

enum Message {
    Granted(Permit),
    Shed(Option<Box<dyn Parcel>>),
    TimedOut,
}

/// The reason why a waiter wakes up before its time limit.
enum Wakeup {
    /// The wait has ended. There is no message if a parcel has started.
    Decided(Option<Message>),
    /// The caller of a write has disconnected.
    Abandoned,
}

/// The permits to use a resource, and the work that waits for one.
pub struct Queue {
    resource: Resource,
    order: Mutex<Order<Reply>>,
    /// A counter of the permits whose login is stalled: each holds a clone.
    stalled: Arc<()>,
    /// The same, while the database seems to be down.
    down: Arc<()>,
}

/// The right to use the resource, until it is dropped.
#[derive(Debug)]
pub struct Permit {
    queue: Arc<Queue>,
    id: u64,
}

/// Removes a waiter whose future is dropped.
struct Waiting<'a> {
    queue: &'a Arc<Queue>,
    id: u64,
    /// Whether the order has ended the wait, and so has removed the waiter already.
    is_decided: bool,
    /// See [`Queue::acquire_or_share`].
    is_served: Option<&'a AtomicBool>,
}

/// Lifts a barrier when it is dropped.
struct Precedence {
    queue: Arc<Queue>,
    barrier: Barrier,
}

impl Queue {
    /// Creates a queue with `size` permits.
    pub fn new(resource: Resource, size: usize) -> Arc<Self> {
        let has_reserve = resource == Resource::Pool && size >= MIN_SIZE_FOR_RESERVE;
        Arc::new(Self {
            resource,
            stalled: Arc::default(),
            down: Arc::default(),
            order: Mutex::new(Order::new(size, has_reserve)),
        })
    }

    #[inline]
    fn order(&self) -> MutexGuard<'_, Order<Reply>> {
        self.order.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of permits in use.
    pub fn held(&self) -> usize {
        self.order().held()
    }

    /// Blames any overload on the logins, until the result is dropped.
    pub fn blame_logins(&self, is_down: bool) -> impl Send + use<> {
        Arc::clone(if is_down { &self.down } else { &self.stalled })
    }

    fn cause(&self) -> Resource {
        if Arc::strong_count(&self.down) > 1 {
            Resource::Database
        } else if Arc::strong_count(&self.stalled) > 1 {
            Resource::Login
        } else {
            self.resource
        }
    }

    /// Whether any work waits for a permit.
    pub fn has_waiters(&self) -> bool {
        self.order().has_waiters()
    }

    /// Waits until no permit is in use. It polls, so that returning a permit has nothing to notify.
    pub async fn drained(&self) {
        while self.held() > 0 {
            sleep(Duration::from_millis(2)).await;
        }
    }

    /// Changes the order, and tells the waiters its decisions outside the lock.
    #[inline]
    fn change<T>(self: &Arc<Self>, change: impl FnOnce(&mut Order<Reply>) -> T) -> T {
        let mut order = self.order();
        let result = change(&mut order);
        if !order.decided.is_empty() && !order.is_telling {
            self.tell_all(order);
        }
        result
    }

    /// Tells the waiters all pending decisions, without holding the lock.
    ///
    /// A permit whose waiter is gone is released at once, which causes the next decision. This loop
    /// picks that up, and `is_telling` keeps the release from recursing into it.
    fn tell_all<'a>(self: &'a Arc<Self>, mut order: MutexGuard<'a, Order<Reply>>) {
        order.is_telling = true;
        while !order.decided.is_empty() {
            let mut decided = mem::take(&mut order.decided);
            drop(order);
            decided.drain(..).for_each(|(reply, decision)| self.tell(reply, &decision));
            order = self.order();
            // Keeps the allocation for the next decision.
            decided.append(&mut order.decided);
            order.decided = decided;
        }
        order.is_telling = false;
    }

    fn tell(self: &Arc<Self>, Reply { sender, parcel }: Reply, decision: &Decision) {
        let permit = |id| Permit { queue: Arc::clone(self), id };
        let _ = sender.send(match (decision, parcel) {
            (Decision::Granted(id), Some(parcel)) => return parcel.start(permit(*id)),
            (Decision::Granted(id), None) => Message::Granted(permit(*id)),
            (Decision::Shed, parcel) => Message::Shed(parcel),
            (Decision::TimedOut, _) => Message::TimedOut,
        });
    }

    /// Returns a permit if the flow need not wait.
    #[inline]
    pub fn try_acquire(self: &Arc<Self>, flow: Flow, now: Instant) -> Option<Permit> {
        let id = self.order().try_take(flow, now)?;
        flow.note_served(self.resource);
        Some(Permit { queue: Arc::clone(self), id })
    }

    /// Waits for a permit, or returns `None` after `limit`. The request may be shed meanwhile.
    pub async fn acquire(self: &Arc<Self>, flow: Flow, limit: Duration) -> Option<Permit> {
        match self.try_acquire(flow, Instant::now()) {
            None => self.wait(flow, limit).await,
            permit => permit,
        }
    }

    /// Like [`acquire`](Self::acquire), after [`try_acquire`](Self::try_acquire) has failed.
    pub async fn wait(self: &Arc<Self>, flow: Flow, limit: Duration) -> Option<Permit> {
        self.wait_for_permit(flow, limit, None).await
    }

    /// Like [`acquire`](Self::acquire), for work that may also be done under another waiter's permit.
    /// The caller then sets `is_served` and drops the future, so that it doesn't count as giving up.
    pub async fn acquire_or_share(
        self: &Arc<Self>,
        flow: Flow,
        limit: Duration,
        is_served: &AtomicBool,
    ) -> Option<Permit> {
        match self.try_acquire(flow, Instant::now()) {
            None => self.wait_for_permit(flow, limit, Some(is_served)).await,
            permit => permit,
        }
    }

    async fn wait_for_permit(
        self: &Arc<Self>,
        flow: Flow,
        limit: Duration,
        is_served: Option<&AtomicBool>,
    ) -> Option<Permit> {
        // Boxed, since this future would make that of every operation larger.
        match harmless(Box::pin(self.stand(flow, limit, None, is_served))).await {
            Some(Message::Granted(permit)) => Some(permit),
            _ => None,
        }
    }

    /// Like [`acquire`](Self::acquire), for a parcel. Returns whether it has started.
    pub async fn submit(
        self: &Arc<Self>,
        flow: Flow,
        limit: Duration,
        parcel: Box<dyn Parcel>,
    ) -> bool {
        let Some(permit) = self.try_acquire(flow, Instant::now()) else {
            return harmless(Box::pin(self.stand(flow, limit, Some(parcel), None))).await.is_none();
        };
        Ticket::update(Ticket::add_effect);
        parcel.start(permit);
        true
    }

    /// Waits in the queue for a permit or a timeout. Returns `None` if the parcel has started.
    ///
    /// If the order sheds the waiter but the server doesn't drop this future, it queues again.
    async fn stand(
        self: &Arc<Self>,
        flow: Flow,
        limit: Duration,
        mut parcel: Option<Box<dyn Parcel>>,
        is_served: Option<&AtomicBool>,
    ) -> Option<Message> {
        let stage = flow.stage(self.resource);
        // A task may wait on behalf of a request.
        let is_request = flow.is_request() && Ticket::get().is_request();
        let has_started = || !is_request || Ticket::get().has_started(stage);
        loop {
            let now = Instant::now();
            let claim = new_claim(flow, stage, has_started());
            let sheds = Ticket::get().sheds;
            let has_parcel = parcel.is_some();
            let (sender, mut receiver) = oneshot::channel();
            let reply = Reply { sender, parcel };
            let mut waiting = self.join(claim, reply, is_request, is_served, now);
            let id = waiting.id;

            let mut time_limit = first_time_limit(claim, limit, now);
            let mut is_abandoned = false;
            let mut precedence = None;
            let message = loop {
                let detects_disconnect = !is_abandoned && flow.writes();
                let wakeup =
                    poll_fn(|context| poll_wakeup(&mut receiver, detects_disconnect, context));
                match timeout(time_limit, wakeup).await {
                    Ok(Wakeup::Decided(message)) => break message,
                    Ok(Wakeup::Abandoned) => {
                        is_abandoned = true;
                        // The parcel was counted as an effect, but it hasn't started yet.
                        let may_shed = sheds && Ticket::get().effects == u16::from(has_parcel);
                        precedence = self.abandon(id, may_shed);
                        let left = time_limit.saturating_sub(now.elapsed());
                        time_limit = if may_shed { left.min(TARGET_WAIT) } else { left };
                    }
                    Err(_) => {
                        let is_extended = self.change(|order| order.expire(id, Instant::now()));
                        if !is_extended {
                            // The order has made its decision, and sends it like any other.
                            break (&mut receiver).await.ok();
                        }
                        time_limit = limit;
                    }
                }
            };
            if let Some(precedence) = precedence {
                abandoned::keep(precedence);
            }
            waiting.is_decided = true;
            drop(waiting);

            let Some(Message::Shed(returned)) = message else {
                Ticket::update(|ticket| ticket.admitted |= stage);
                return message;
            };
            parcel = returned;
            if parcel.is_some() {
                Ticket::update(Ticket::remove_effect);
            }
            // The server drops this future, unless another branch of the handler has begun its work.
            if !has_started() || (is_abandoned && !Ticket::get().has_effect()) {
                self.report(Verdict::Refused);
                tokio::task::yield_now().await;
                self.report(Verdict::Delayed);
            }
            // The request goes on, so it queues again as one that has started.
            Ticket::update(|ticket| ticket.admitted |= stage);
        }
    }

    /// Adds a waiter to the order. Records the wait, and any overload, in the current ticket.
    fn join<'a>(
        self: &'a Arc<Self>,
        claim: Claim,
        reply: Reply,
        is_request: bool,
        is_served: Option<&'a AtomicBool>,
        now: Instant,
    ) -> Waiting<'a> {
        let has_parcel = reply.parcel.is_some();
        let earlier_parcel = Ticket::get().parcel;
        let mut backlog = None;
        let (id, is_overloaded) = self.change(|order| {
            if self.resource == Resource::Writer && earlier_parcel != 0 {
                order.promote(earlier_parcel);
            }
            let joined = order.join(claim, reply, now);
            if claim.is_started && claim.is_counted {
                backlog = Some(order.backlog(claim.flow, now));
            }
            joined
        });
        let waiting = Waiting { queue: self, id, is_decided: false, is_served };

        Ticket::update(|ticket| {
            ticket.waiters = ticket.waiters.saturating_add(1);
            if has_parcel {
                ticket.add_effect();
                ticket.parcel = if claim.is_started { 0 } else { id as u32 };
            }
        });
        if let Some(backlog) = backlog {
            backlog.report(self.cause());
        }
        if is_request && (is_overloaded || backlog.is_some_and(|backlog| backlog.is_long)) {
            self.report(Verdict::Delayed);
        }
        waiting
    }

    /// Raises a barrier for a write whose caller has left. Returns `None` if it no longer waits.
    fn abandon(self: &Arc<Self>, id: u64, may_shed: bool) -> Option<Precedence> {
        let barrier = self.change(|order| order.abandon(id, may_shed, Instant::now()))?;
        Some(Precedence { queue: Arc::clone(self), barrier })
    }

    /// Records the effect of this queue's overload in the current ticket.
    fn report(&self, verdict: Verdict) {
        Ticket::update(|ticket| ticket.overload = Some((self.cause(), verdict)));
    }
}

/// Returns the claim of the code on this thread. `stage` is from [`Flow::stage`].
fn new_claim(flow: Flow, stage: u8, is_started: bool) -> Claim {
    let ticket = Ticket::get();
    let is_bulk = ticket.waiters >= MAX_COUNTED_WAITERS;
    Claim {
        flow,
        is_started,
        may_shed: ticket.sheds && !is_started,
        is_counted: ticket.sheds && !is_bulk,
        is_bulk,
        is_first: ticket.admitted & stage == 0 && ticket.waiters == 0,
        deadline: Current::own_deadline(),
    }
}

/// Returns the time after which a new waiter expires. It is below `limit` only if it can be shed.
fn first_time_limit(claim: Claim, limit: Duration, now: Instant) -> Duration {
    if !claim.may_shed {
        return limit;
    }
    let limit = limit.min(MAX_SHEDDABLE_WAIT);
    match claim.deadline {
        Some(deadline) => limit.min(deadline - now),
        None => limit,
    }
}

/// Polls for the order's decision, and optionally for a disconnect of the request's caller.
fn poll_wakeup(
    receiver: &mut oneshot::Receiver<Message>,
    detects_disconnect: bool,
    context: &mut Context<'_>,
) -> Poll<Wakeup> {
    if let Poll::Ready(message) = Pin::new(receiver).poll(context) {
        return Poll::Ready(Wakeup::Decided(message.ok()));
    }
    if detects_disconnect {
        if Ticket::get().is_abandoned {
            return Poll::Ready(Wakeup::Abandoned);
        }
        abandoned::WAITER.set(Some(context.waker().clone()));
    }
    Poll::Pending
}

impl Permit {
    /// Takes the next parcel that `fits` under this permit too, and is first in its lane. Its
    /// [`Queue::submit`] returns when the second value is dropped, so that its caller needs only one
    /// wakeup.
    pub fn pass_on<P: Parcel>(&self, fits: &dyn Fn(&P) -> bool) -> Option<(P, impl Send + use<P>)> {
        let can_follow = |reply: &Reply| {
            let parcel = reply.parcel.as_deref().map(|parcel| parcel as &dyn Any);
            parcel.and_then(<dyn Any>::downcast_ref).is_some_and(fits)
        };
        let reply =
            self.queue.change(|order| order.pass_on(self.id, can_follow, Instant::now()))?;
        Some((*(reply.parcel? as Box<dyn Any>).downcast().ok()?, reply.sender))
    }

    /// Returns the permit as if it had been held for `cost`.
    pub fn release_as(self, cost: Duration) {
        self.queue.change(|order| order.release(self.id, Some(cost), Instant::now));
    }
}

impl Drop for Permit {
    #[inline]
    fn drop(&mut self) {
        self.queue.change(|order| order.release(self.id, None, Instant::now));
    }
}

impl Drop for Precedence {
    fn drop(&mut self) {
        self.queue.change(|order| order.lift(self.barrier, Instant::now()));
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        Ticket::update(|ticket| ticket.waiters = ticket.waiters.saturating_sub(1));
        if self.is_decided {
            return;
        }
        let is_served = self.is_served.is_some_and(|flag| flag.load(Ordering::Relaxed));
        let remove = if is_served { Order::serve_aside } else { Order::leave };
        // A parcel is dropped outside the lock.
        let _reply = self.queue.change(|order| remove(order, self.id, Instant::now()));
    }
}

impl fmt::Debug for Queue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Queue").field(&self.resource).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use super::*;

    /// Drops its permit at once, as a task does that is spawned on a closing runtime.
    struct Numbered {
        number: u32,
        started: Arc<Mutex<Vec<u32>>>,
    }

    impl Parcel for Numbered {
        fn start(self: Box<Self>, _: Permit) {
            self.started.lock().unwrap().push(self.number);
        }
    }

    #[tokio::test]
    async fn the_parcels_of_a_request_start_in_order_without_recursion_or_a_backlog() {
        let queue = Queue::new(Resource::Writer, 1);
        let held = queue.try_acquire(Flow::OTHER, Instant::now()).unwrap();
        let started = Arc::default();
        let mut ticket = Ticket::new(Some(0), true, true);
        let submit = |number| {
            let parcel = Box::new(Numbered { number, started: Arc::clone(&started) });
            let mut wait = Box::pin(queue.submit(Flow::current(None), Duration::MAX, parcel));
            assert!(wait.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
            wait
        };
        let _first = ticket.during(|| (0..10).map(submit).collect::<Vec<_>>());
        let other = queue.order().pass_on(held.id, |_| true, Instant::now());
        // The lane learns that a write is slow.
        let slow = queue.order().pass_on(held.id, |_| true, Instant::now() + MAX_SHEDDABLE_WAIT);
        let number = |reply: Option<Reply>| {
            (reply.unwrap().parcel.unwrap() as Box<dyn Any>).downcast::<Numbered>().unwrap().number
        };
        assert_eq!([other, slow].map(number), [0, 1]);
        let _rest = ticket.during(|| (10..20_000).map(submit).collect::<Vec<_>>());
        drop(held);
        assert!(started.lock().unwrap().iter().copied().eq(2..20_000));
        assert_eq!(ticket.overload, None);
    }
}
