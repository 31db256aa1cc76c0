//! Sheds requests before their handlers begin: if the CPU is saturated, or a queue has asked for it.
//!
//! Handlers that compute keep the runtime from reading its sockets, so their queue would form in the
//! kernel, in front of probes and gossip. A method with long polls therefore waits in a queue of
//! ours, and starts when the runtime has nothing else to do. The polls of the other methods are
//! timed only now and then, because the clock would cost them too much.

use std::cell::Cell;
use std::collections::HashMap;
use std::fs::File;
use std::future::poll_fn;
use std::io::{Read as _, Seek as _};
use std::pin::pin;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::{Duration, Instant};

use doudou_context::boxed;
use doudou_context::overload::{
    Backlog, Flow, Queue, Resource, Throttle, Ticket, Verdict, harmless,
};
use tokio::runtime::{Handle, Id};
use tokio::task::yield_now;

use crate::Response;
use crate::service::BoxFuture;

/// The length from which a poll counts as computing.
const LONG_POLL_THRESHOLD: Duration = Duration::from_millis(1);
/// One in this many requests is timed. It is prime, so that regular traffic hides no method.
const SAMPLE_PERIOD: u8 = 97;
/// The turns of the runtime before a handler computes. A probe needs several, one after the other.
const TURNS: usize = 4;
/// The shortest and the longest time between two starts of a method that computes after a wait.
const MIN_START_INTERVAL: Duration = Duration::from_millis(2);
const MAX_START_INTERVAL: Duration = Duration::from_millis(20);
/// Minimum time between two warnings about shed requests.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

// The phases of a request, as indexes of `Method::costs`.
const FIRST_POLL: usize = 0;
const LATER_POLLS: usize = 1;

thread_local! {
    /// The number of requests to light methods that pass before the next one is timed.
    static UNTIL_SAMPLE: Cell<u8> = const { Cell::new(0) };
}

pub(crate) struct Entrance {
    /// One per route, and a last one for all other requests.
    methods: Box<[Method]>,
    /// In per-core mode, a server has several runtimes.
    queues: Mutex<HashMap<Id, Arc<Queue>>>,
    warned_at: Mutex<Option<Instant>>,
}

#[derive(Default)]
struct Method {
    /// Whether it is known neither to compute nor to be throttled.
    is_light: AtomicBool,
    /// The moving averages of the microseconds of computing: in the first poll, and in later ones.
    costs: [AtomicU32; 2],
    throttle: Mutex<Throttle>,
}

impl Method {
    fn costs(&self) -> [Duration; 2] {
        self.costs.each_ref().map(|cost| Duration::from_micros(cost.load(Relaxed).into()))
    }

    /// Whether the average cost of a request is below what one long poll adds to it.
    fn is_cheap(&self) -> bool {
        let [first, later] = self.costs();
        first + later < LONG_POLL_THRESHOLD / 16
    }

    fn throttle(&self) -> MutexGuard<'_, Throttle> {
        self.throttle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Times a poll without its waits for a core, which on a starved host would look like computing.
    /// Reading them takes system calls, so that begins only after a long poll.
    fn time<T>(
        &self,
        delay: impl Fn() -> Option<Duration>,
        poll: impl FnOnce() -> T,
    ) -> (T, Duration) {
        let delay_before = if self.is_cheap() { None } else { delay() };
        let start = Instant::now();
        let result = poll();
        let mut time = start.elapsed();

        if time >= LONG_POLL_THRESHOLD
            && let Some(delay_before) = delay_before
            && let Some(delay_after) = delay()
        {
            let waited_for_core = delay_after.saturating_sub(delay_before);
            time = time.saturating_sub(waited_for_core);
        }
        (result, time)
    }

    /// Adds the computing time of a request to the average of [`FIRST_POLL`] or [`LATER_POLLS`].
    fn note(&self, phase: usize, time: Duration) {
        let average = self.costs()[phase];
        // A single long poll may only show that the system has preempted the thread.
        let capped_time = time.min(average * 16 + LONG_POLL_THRESHOLD * 12);
        let average = (average * 15 + capped_time) / 16;
        self.costs[phase].store(average.as_micros().try_into().unwrap_or(u32::MAX), Relaxed);

        let is_cheap = self.is_cheap();
        // After a cheap first poll, the later ones are still unknown.
        if !is_cheap || phase == LATER_POLLS {
            self.is_light.store(is_cheap && !self.throttle().is_active(), Relaxed);
        }
    }
}

/// Returns the total time for which this thread has waited for a core, or `None` outside Linux.
fn run_delay() -> Option<Duration> {
    thread_local! {
        /// It stays open, because opening it costs several times as much as reading it.
        static STATISTICS: Option<File> = File::open("/proc/thread-self/schedstat").ok();
    }
    let mut text = [0; 96];
    let read = |mut file: &File| file.rewind().and_then(|()| file.read(&mut text)).ok();
    let length = STATISTICS.try_with(|file| file.as_ref().and_then(read)).ok()??;

    // The second field is the time on the run queue, in nanoseconds.
    let mut fields = str::from_utf8(&text[..length]).ok()?.split(' ');
    let nanos = fields.nth(1)?.parse().ok()?;
    Some(Duration::from_nanos(nanos))
}

impl Entrance {
    pub(crate) fn new(routes: usize) -> Arc<Self> {
        let methods = (0..=routes).map(|_| Method::default()).collect();
        Arc::new(Self { methods, queues: Mutex::default(), warned_at: Mutex::default() })
    }

    #[inline]
    fn method(&self, route: Option<usize>) -> &Method {
        let of_route = route.and_then(|route| self.methods.get(route));
        of_route.unwrap_or_else(|| &self.methods[self.methods.len() - 1])
    }

    /// Notes the backlog of a route, which may limit its new requests.
    #[cold]
    pub(crate) fn note(&self, route: Option<usize>, (resource, backlog): (Resource, Backlog)) {
        let method = self.method(route);
        let mut throttle = method.throttle();
        throttle.note(resource, backlog, Instant::now());
        if throttle.is_active() {
            method.is_light.store(false, Relaxed);
        }
    }

    /// Returns whether a shed request is the first one for some time, and so should be logged.
    pub(crate) fn should_warn(&self) -> bool {
        let mut last = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = last.is_none_or(|last| last.elapsed() >= WARNING_INTERVAL);
        if is_due {
            *last = Some(Instant::now());
        }
        is_due
    }

    /// Returns the work of a request, behind the checks that its route needs.
    #[inline]
    pub(crate) fn admit(
        self: &Arc<Self>,
        route: Option<usize>,
        has_layers: bool,
        work: BoxFuture<Response>,
    ) -> BoxFuture<Response> {
        if self.method(route).is_light.load(Relaxed)
            && let Some(left) = UNTIL_SAMPLE.get().checked_sub(1)
        {
            UNTIL_SAMPLE.set(left);
            return work;
        }
        self.watch(route, has_layers, work)
    }

    /// Returns work that first waits for its turn, and whose polls are timed.
    #[cold]
    #[inline(never)]
    fn watch(
        self: &Arc<Self>,
        route: Option<usize>,
        has_layers: bool,
        mut work: BoxFuture<Response>,
    ) -> BoxFuture<Response> {
        if self.method(route).is_light.load(Relaxed) {
            UNTIL_SAMPLE.set(SAMPLE_PERIOD - 1);
        }
        let entrance = Arc::clone(self);
        Box::pin(async move {
            let method = entrance.method(route);
            Ticket::update(|ticket| ticket.set_at_entrance(true));
            let mut turn = pin!(entrance.turn(method));
            // The innermost service answers a refused request, so that it passes the layers.
            let is_refused = || matches!(Ticket::get().overload, Some((_, Verdict::Refused)));
            harmless(poll_fn(|context| match turn.as_mut().poll(context) {
                Poll::Pending if has_layers && is_refused() => Poll::Ready(()),
                poll => poll,
            }))
            .await;
            Ticket::update(|ticket| ticket.set_at_entrance(has_layers && is_refused()));
            if is_refused() {
                return work.await;
            }

            let mut is_first_poll = true;
            let mut later_cost = Duration::ZERO;
            let response = poll_fn(|context| {
                let (poll, time) = method.time(run_delay, || work.as_mut().poll(context));
                let cost = if time >= LONG_POLL_THRESHOLD { time } else { Duration::ZERO };
                if is_first_poll {
                    method.note(FIRST_POLL, cost);
                    is_first_poll = false;
                } else {
                    later_cost += cost;
                }
                poll
            });
            let response = response.await;
            method.note(LATER_POLLS, later_cost);
            response
        })
    }

    /// Waits until a request may begin. A refused one is dropped meanwhile.
    async fn turn(&self, method: &Method) {
        let refusal = method.throttle().refuses(Instant::now());
        if let Some(resource) = refusal {
            Ticket::update(|ticket| ticket.overload = Some((resource, Verdict::Refused)));
            return yield_now().await;
        }
        let [first, later] = method.costs();
        if first + later < LONG_POLL_THRESHOLD {
            return;
        }
        let Some(permit) = self.queue().acquire(Flow::current(None), Duration::MAX).await else {
            return;
        };
        Ticket::update(|ticket| ticket.admitted = 0);
        for _ in 0..TURNS {
            yield_now().await;
        }
        // The next request waits for an idle thread too, so no permit is held while one computes.
        // Work that comes after a wait occupies no thread yet, so its starts are spaced.
        if later / 2 < MIN_START_INTERVAL {
            return permit.release_as(first + later);
        }
        let pace = tokio::time::sleep(MAX_START_INTERVAL.min(later / 2));
        tokio::spawn(boxed(async move {
            pace.await;
            permit.release_as(first + later);
        }));
    }

    fn queue(&self) -> Arc<Queue> {
        let runtime = Handle::current();
        let new = || Queue::new(Resource::Cpu, runtime.metrics().num_workers());
        let mut queues = self.queues.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(queues.entry(runtime.id()).or_insert_with(new))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_for_a_core_is_not_computing() {
        for is_starved in [true, false] {
            let method = Method::default();
            let start = Instant::now();
            let delay = || Some(start.elapsed() * u32::from(is_starved));
            for _ in 0..4 {
                method
                    .note(0, method.time(delay, || std::thread::sleep(LONG_POLL_THRESHOLD * 10)).1);
            }
            assert_eq!(method.costs()[0] < LONG_POLL_THRESHOLD, is_starved);
        }
    }
}
