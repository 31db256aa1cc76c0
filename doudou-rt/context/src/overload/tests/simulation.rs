//! Simulates requests that compete for the permits of one pool.

use std::collections::BTreeMap;
use std::mem;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::{Random, new_order};
use crate::overload::order::{Claim, Decision, MAX_SHEDDABLE_WAIT, Order};
use crate::overload::throttle::Throttle;
use crate::overload::ticket::{Flow, Resource};

/// The default of `DB_WAIT_MS`. All times here are in milliseconds.
const DB_WAIT: u64 = 30_000;

/// The method that causes the load. Only this one has a throttle.
pub(super) const BUSY_METHOD: u16 = 3;

#[derive(Clone)]
pub(super) struct Request {
    pub(super) flow: Flow,
    pub(super) arrival: u64,
    /// The time of each statement.
    statements: &'static [u64],
    pub(super) timeout: Option<u64>,
    /// The time of a side effect before the first statement.
    pub(super) effect: Option<u64>,
    /// The number of times that the caller sends it again after a response.
    pub(super) repeats: u32,
    pub(super) is_bulk: bool,
    /// The number of statements that have finished.
    pub(super) done: usize,
    /// If the request is repeated and always succeeds, this is its slowest response.
    pub(super) response: Option<Response>,
}

/// Responses are ordered by their latency first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Response {
    pub(super) latency: u64,
    pub(super) is_ok: bool,
}

/// Returns `count` requests that arrive at random times.
pub(super) fn arrivals(
    method: u16,
    count: u64,
    time: Range<u64>,
    statements: &'static [u64],
) -> Vec<Request> {
    let mut random = Random(u64::from(method) + count);
    (0..count)
        .map(|_| Request {
            flow: Flow { method, ..Flow::OTHER },
            arrival: time.start + random.below(time.end - time.start),
            statements,
            timeout: None,
            effect: None,
            repeats: 0,
            is_bulk: false,
            done: 0,
            response: None,
        })
        .collect()
}

/// Whether the server sheds load.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shedding {
    On,
    Off,
}

/// A step in the life of a request.
enum Event {
    Arrive,
    /// The request asks for a permit for its next statement.
    Acquire,
    /// The statement has finished, and returns the permit with this id.
    Release(u64),
    /// The time limit of the waiter with this id has passed.
    Expire(u64),
}

/// Requests that compete for the permits of one pool. Each is identified by its index.
struct Simulation {
    size: usize,
    shedding: Shedding,
    order: Order<usize>,
    throttle: Throttle,
    requests: Vec<Request>,
    /// The future events by their time, each with its request.
    events: BTreeMap<u64, Vec<(usize, Event)>>,
    start: Instant,
    time: u64,
}

impl Simulation {
    fn new(size: usize, shedding: Shedding, requests: Vec<Request>) -> Self {
        let mut events = BTreeMap::<u64, Vec<(usize, Event)>>::new();
        for (index, request) in requests.iter().enumerate() {
            events.entry(request.arrival).or_default().push((index, Event::Arrive));
        }
        Self {
            size,
            shedding,
            order: new_order(size),
            throttle: Throttle::default(),
            requests,
            events,
            start: Instant::now(),
            time: 0,
        }
    }

    /// Handles all events, and returns the requests with their responses.
    fn run(mut self) -> Vec<Request> {
        while let Some((time, due)) = self.events.pop_first() {
            self.time = time;
            for (index, event) in due {
                match event {
                    Event::Arrive => self.arrive(index),
                    Event::Acquire => self.acquire(index),
                    Event::Release(id) => self.release(index, id),
                    Event::Expire(id) => self.expire(index, id),
                }
                assert!(self.order.held() <= self.size);
            }

            for (index, decision) in mem::take(&mut self.order.decided) {
                match decision {
                    Decision::Granted(id) => self.start_statement(index, id),
                    Decision::Shed | Decision::TimedOut => self.fail(index),
                }
            }
        }

        assert!(self.requests.iter().all(|request| request.response.is_some()));
        assert_eq!(self.order.held(), 0);
        self.requests
    }

    fn instant(&self, time: u64) -> Instant {
        self.start + Duration::from_millis(time)
    }

    fn now(&self) -> Instant {
        self.instant(self.time)
    }

    fn schedule(&mut self, delay: u64, index: usize, event: Event) {
        self.events.entry(self.time + delay).or_default().push((index, event));
    }

    /// Begins a request, unless the throttle refuses it.
    fn arrive(&mut self, index: usize) {
        let now = self.now();
        let Request { flow, effect, .. } = self.requests[index];
        if flow.method == BUSY_METHOD && self.throttle.refuses(now).is_some() {
            self.fail(index);
        } else {
            self.schedule(effect.unwrap_or(0), index, Event::Acquire);
        }
    }

    /// Starts the request's next statement, or makes it wait for a permit.
    fn acquire(&mut self, index: usize) {
        let now = self.now();
        let Request { flow, arrival, timeout, effect, is_bulk, done, .. } = self.requests[index];
        if let Some(id) = self.order.try_take(flow, now) {
            self.start_statement(index, id);
            return;
        }

        let sheds = self.shedding == Shedding::On;
        let is_started = done > 0 || effect.is_some();
        let may_shed = sheds && !is_started;
        let claim = Claim {
            flow,
            is_started,
            may_shed,
            is_counted: sheds && !is_bulk,
            is_bulk,
            is_first: done == 0,
            deadline: timeout.map(|timeout| self.instant(arrival + timeout)),
        };
        let (id, _) = self.order.join(claim, index, now);

        // Requests that have started can't be shed, so their backlog throttles new ones instead.
        if sheds && is_started {
            let backlog = self.order.backlog(flow, now);
            self.throttle.note(Resource::Pool, backlog, now);
        }

        let limit = if may_shed { MAX_SHEDDABLE_WAIT.as_millis() as u64 } else { DB_WAIT };
        self.schedule(limit, index, Event::Expire(id));
    }

    /// Holds the permit `id` for the duration of the request's next statement.
    fn start_statement(&mut self, index: usize, id: u64) {
        let Request { statements, done, .. } = self.requests[index];
        self.schedule(statements[done], index, Event::Release(id));
    }

    /// Ends a statement. The request goes on with its next statement, is sent again, or ends.
    fn release(&mut self, index: usize, id: u64) {
        let now = self.now();
        self.order.release(id, None, || now);

        let request = &mut self.requests[index];
        request.done += 1;
        if request.done == request.statements.len() {
            let response = Response { latency: self.time - request.arrival, is_ok: true };
            request.response = request.response.max(Some(response));
            if request.repeats == 0 {
                return;
            }
            request.repeats -= 1;
            request.arrival = self.time;
            request.done = 0;
        }
        self.schedule(0, index, Event::Acquire);
    }

    /// Tells the order that the time of the waiter `id` is up, and starts it again if the order
    /// asks for that.
    fn expire(&mut self, index: usize, id: u64) {
        let now = self.now();
        let is_extended = self.order.expire(id, now);
        if is_extended {
            self.schedule(DB_WAIT, index, Event::Expire(id));
        }
    }

    fn fail(&mut self, index: usize) {
        let request = &mut self.requests[index];
        request.response = Some(Response { latency: self.time - request.arrival, is_ok: false });
    }
}

/// Runs the groups of requests together on a pool with `size` permits, and returns them with their
/// responses.
pub(super) fn run<const N: usize>(
    size: usize,
    shedding: Shedding,
    groups: [Vec<Request>; N],
) -> [Vec<Request>; N] {
    let mut requests = Simulation::new(size, shedding, groups.concat()).run();
    groups.map(|group| requests.drain(..group.len()).collect())
}
