//! Simulates the order of service in virtual time, with seeded random arrivals.

use std::collections::BTreeMap;
use std::mem;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::abandoned::Barrier;
use super::order::{Claim, Decision, MAX_SHEDDABLE_WAIT, Order};
use super::throttle::Throttle;
use super::ticket::{Flow, Resource};

/// The default of `DB_WAIT_MS`. All times here are in milliseconds.
const DB_WAIT: u64 = 30_000;
/// The period in which the requests of a surge arrive.
const SURGE: Range<u64> = 0..15_000;

/// The method that causes the load. Only this one has a throttle.
const BUSY_METHOD: u16 = 3;
const OTHER_METHOD: u16 = 4;

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) % end
    }

    fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    fn flip_coin(&mut self) -> bool {
        self.below(2) == 0
    }
}

#[derive(Clone)]
struct Request {
    flow: Flow,
    arrival: u64,
    /// The time of each statement.
    statements: &'static [u64],
    timeout: Option<u64>,
    /// The time of a side effect before the first statement.
    effect: Option<u64>,
    /// The number of times that the caller sends it again after a response.
    repeats: u32,
    is_bulk: bool,
    /// The number of statements that have finished.
    done: usize,
    /// If the request is repeated and always succeeds, this is its slowest response.
    response: Option<Response>,
}

/// Responses are ordered by their latency first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Response {
    latency: u64,
    is_ok: bool,
}

/// Returns `count` requests that arrive at random times.
fn arrivals(method: u16, count: u64, time: Range<u64>, statements: &'static [u64]) -> Vec<Request> {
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

/// Applies a change to each request.
fn with(mut requests: Vec<Request>, change: impl Fn(&mut Request)) -> Vec<Request> {
    requests.iter_mut().for_each(change);
    requests
}

/// Returns an order with `size` permits. From four on, the last one is a reserve.
fn new_order<T>(size: usize) -> Order<T> {
    let has_reserve = size >= 4;
    Order::new(size, has_reserve)
}

/// Whether the server sheds load.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shedding {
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
fn run<const N: usize>(
    size: usize,
    shedding: Shedding,
    groups: [Vec<Request>; N],
) -> [Vec<Request>; N] {
    let mut requests = Simulation::new(size, shedding, groups.concat()).run();
    groups.map(|group| requests.drain(..group.len()).collect())
}

/// Asserts that at least `least` requests succeeded within `max_latency`.
#[track_caller]
fn assert_served(requests: &[Request], max_latency: u64, least: usize) {
    let served = requests
        .iter()
        .filter_map(|request| request.response)
        .filter(|response| response.is_ok && response.latency <= max_latency)
        .count();
    assert!(served >= least, "{served} of {}, not {least}", requests.len());
}

#[test]
fn a_surge_keeps_its_goodput_and_spares_other_requests() {
    // Each has a capacity of 750 requests during the surge.
    let shapes: [(usize, &[u64]); 4] =
        [(10, &[200]), (10, &[2, 99, 99]), (1, &[20]), (2, &[10, 10, 10, 10])];
    for (size, statements) in shapes {
        for (load, shedding) in
            [(2, Shedding::On), (10, Shedding::On), (2, Shedding::Off), (10, Shedding::Off)]
        {
            let surge = arrivals(BUSY_METHOD, 750 * load, SURGE, statements);
            let after = arrivals(BUSY_METHOD, 150, 17_000..23_000, statements);
            let [surge, reads, after] =
                run(size, shedding, [surge, arrivals(OTHER_METHOD, 300, SURGE, &[1]), after]);
            assert_served(&surge, 2000, 700);
            assert_served(&reads, 300, 300);
            assert_served(&after, 2000, 150);

            if shedding == Shedding::On {
                // A refusal comes soon, and before the first statement.
                for request in &surge {
                    if let Some(Response { latency, is_ok: false }) = request.response {
                        assert!(request.done == 0 && latency < 1200);
                    }
                }
            }
        }
    }
}

#[test]
fn a_burst_only_waits() {
    let groups =
        [arrivals(BUSY_METHOD, 200, 1000..1200, &[200]), arrivals(BUSY_METHOD, 300, SURGE, &[200])];
    assert_served(&run(10, Shedding::On, groups).concat(), 5000, 500);
}

#[test]
fn a_huge_burst_is_shed_in_the_end() {
    let groups = [
        arrivals(BUSY_METHOD, 5000, 0..100, &[200]),
        arrivals(BUSY_METHOD, 200, 5500..15_000, &[200]),
    ];
    let [_, after] = run(10, Shedding::On, groups);
    assert_served(&after, 1000, 200);
}

#[test]
fn short_deadlines_are_met() {
    let surge =
        with(arrivals(BUSY_METHOD, 3000, SURGE, &[200]), |request| request.timeout = Some(300));
    let [surge] = run(10, Shedding::On, [surge]);
    assert_served(&surge, 300, 680);
}

#[test]
fn requests_that_cannot_be_shed_throttle_their_method() {
    let shapes: [(u64, &[u64], u64); 4] =
        [(0, &[200], 2000), (500, &[400], 2000), (1000, &[1000], 5000), (100, &[50; 4], 2000)];
    for (effect, statements, max_latency) in shapes {
        for load in [2, 10] {
            let capacity = 300_000 / statements.iter().sum::<u64>();
            // The requests that entered before the limit must run first.
            let phases = [
                (capacity * load, 0..30_000),
                (capacity * load, 30_000..60_000),
                (capacity / 2, 63_000..93_000),
            ];
            let groups = phases.map(|(count, time)| {
                with(arrivals(BUSY_METHOD, count, time, statements), |request| {
                    request.effect = Some(effect);
                })
            });
            let [_, surge, after] = run(10, Shedding::On, groups);
            assert_served(&surge, max_latency, capacity as usize * 85 / 100);
            assert_served(&after, max_latency, after.len());
        }
    }
}

#[test]
fn without_shedding_patient_callers_get_no_new_failure() {
    let groups = [
        arrivals(BUSY_METHOD, 1500, SURGE, &[200]),
        arrivals(BUSY_METHOD, 2000, 15_000..65_000, &[200]),
    ];
    assert_served(&run(10, Shedding::Off, groups).concat(), u64::MAX, 3500);

    // A fixed number of callers is served in the order of arrival.
    let callers = with(arrivals(BUSY_METHOD, 200, 0..100, &[200]), |request| request.repeats = 30);
    let [callers] = run(10, Shedding::Off, [callers]);
    assert_served(&callers, 4500, 200);
}

#[test]
fn a_slow_method_leaves_a_connection_to_the_others() {
    for (time, tenants) in [(0..1, 1), (SURGE, 1), (SURGE, 50)] {
        let slow = arrivals(BUSY_METHOD, 60, time, &[1, 3000]);
        let slow = with(slow, |request| request.flow.tenant = (request.arrival % tenants) as u32);
        let quick = arrivals(OTHER_METHOD, 500, SURGE, &[1]);
        let [_, quick] = run(10, Shedding::Off, [slow, quick]);
        assert_served(&quick, 50, 500);
    }
}

#[test]
fn a_busy_tenant_leaves_a_share_to_the_others() {
    for (statements, methods) in [(&[200], 1), (&[3000], 1), (&[3000], 20)] {
        let busy = with(arrivals(BUSY_METHOD, 3000, SURGE, statements), |request| {
            let method = BUSY_METHOD + (request.arrival % methods) as u16;
            request.flow = Flow { method, tenant: 1, ..Flow::OTHER };
        });
        let quiet =
            with(arrivals(BUSY_METHOD, 100, SURGE, &[20]), |request| request.flow.tenant = 2);
        let [_, quiet] = run(10, Shedding::On, [busy, quiet]);
        assert_served(&quiet, 500, 100);
    }
}

#[test]
fn a_surge_of_many_tenants_keeps_its_goodput() {
    for (size, statements) in [(10, &[200]), (1, &[20])] {
        let surge = arrivals(BUSY_METHOD, 3000, SURGE, statements);
        let surge = with(surge, |request| request.flow.tenant = request.arrival as u32);
        let [surge, reads] =
            run(size, Shedding::On, [surge, arrivals(OTHER_METHOD, 300, SURGE, &[1])]);
        assert_served(&surge, 2000, 700);
        assert_served(&reads, 500, 300);
    }
}

#[test]
fn random_arrivals_below_the_capacity_only_wait() {
    let cases: [(usize, u64, &[u64]); 3] =
        [(1, 8000, &[20]), (10, 8000, &[200]), (10, 700, &[2000])];
    for (size, count, statements) in cases {
        let [all] = run(size, Shedding::On, [arrivals(BUSY_METHOD, count, 0..200_000, statements)]);
        assert_served(&all, u64::MAX, all.len());
    }

    let stalled =
        [arrivals(BUSY_METHOD, 30, SURGE, &[1]), arrivals(OTHER_METHOD, 1, 5000..5001, &[2000])];
    let [quick, _] = run(1, Shedding::On, stalled);
    assert_served(&quick, 2100, 30);
}

#[test]
fn the_slow_method_of_a_tenant_spares_its_other_methods() {
    for tenants in [1, 3] {
        let groups =
            [arrivals(BUSY_METHOD, 100, SURGE, &[3000]), arrivals(OTHER_METHOD, 300, SURGE, &[1])];
        let assign =
            |request: &mut Request| request.flow.tenant = 1 + (request.arrival % tenants) as u32;
        let [_, quick] = run(10, Shedding::On, groups.map(|group| with(group, assign)));
        assert_served(&quick, 50, 300);
    }
}

#[test]
fn an_overtaken_request_does_not_run_after_its_deadline() {
    let surge =
        with(arrivals(BUSY_METHOD, 1500, SURGE, &[200]), |request| request.timeout = Some(2000));
    let [surge] = run(10, Shedding::Off, [surge]);

    // A statement of 200 ms may still start at the deadline.
    let too_late = Some(Response { latency: 2201, is_ok: true });
    assert!(surge.iter().all(|request| request.done == 0 || request.response < too_late));
}

#[test]
fn an_import_takes_turns_with_the_new_requests_of_its_method() {
    let import = with(arrivals(BUSY_METHOD, 200, 0..1, &[50; 20]), |branch| {
        branch.is_bulk = true;
        branch.effect = Some(0);
    });
    let new = arrivals(BUSY_METHOD, 150, SURGE, &[50]);
    let [_, new] = run(10, Shedding::On, [import, new]);
    assert_served(&new, 500, 150);
}

/// A request that has not been told a decision yet.
#[derive(Clone, Copy)]
struct Waiter {
    id: u64,
    flow: Flow,
    is_abandoned: bool,
}

/// An unfinished write whose caller has left. Its times are steps of the [`RandomRun`].
struct AbandonedWrite {
    arrived_at: u32,
    abandoned_at: u32,
    barrier: Barrier,
}

/// Random operations on an order, one per step. A request is identified by the step of its arrival.
struct RandomRun {
    random: Random,
    order: Order<u32>,
    now: Instant,
    waiting: BTreeMap<u32, Waiter>,
    /// The ids of the permits that are held.
    held: Vec<u64>,
    abandoned: Vec<AbandonedWrite>,
}

impl RandomRun {
    fn new(seed: u64) -> Self {
        let mut random = Random(seed);
        let size = [1, 4][random.index(2)];
        Self {
            random,
            order: new_order(size),
            now: Instant::now(),
            waiting: BTreeMap::new(),
            held: Vec::new(),
            abandoned: Vec::new(),
        }
    }

    /// Advances the time, and performs a random operation. After the first 200 steps it only
    /// finishes work, so that the queue drains.
    fn step(&mut self, step: u32) {
        self.now += Duration::from_millis(self.random.below(60));
        // The position may be past the last waiter, so that none is drawn.
        let position = self.random.index(self.waiting.len() + 1);
        let drawn = self.waiting.keys().nth(position).copied();
        if step >= 200 {
            self.finish_work();
            return;
        }

        match (self.random.below(9), drawn) {
            (0..4, _) => self.arrive(step),
            (4 | 5, Some(request)) if self.can_abandon(request) => self.abandon(request, step),
            (6, Some(request)) => self.expire_or_leave(request),
            _ => self.finish_work(),
        }
    }

    /// Adds a read or a write of one of two tenants.
    fn arrive(&mut self, step: u32) {
        let method = [3, 4 | Flow::WRITES, 5 | Flow::WRITES][self.random.index(3)];
        let flow = Flow { method, tenant: self.random.below(2) as u32, ..Flow::OTHER };
        let is_started = self.random.flip_coin();

        let id = if let Some(id) = self.order.try_take(flow, self.now) {
            // An immediate permit is checked like any other grant.
            self.order.decided.push((step, Decision::Granted(id)));
            id
        } else {
            let claim = Claim {
                flow,
                is_started,
                may_shed: !is_started,
                is_counted: true,
                is_bulk: false,
                is_first: true,
                deadline: None,
            };
            let (id, _) = self.order.join(claim, step, self.now);
            id
        };
        self.waiting.insert(step, Waiter { id, flow, is_abandoned: false });
    }

    fn can_abandon(&self, request: u32) -> bool {
        let waiter = self.waiting[&request];
        waiter.flow.writes() && !waiter.is_abandoned
    }

    /// Lets the caller of a waiting write leave, which raises a barrier.
    fn abandon(&mut self, request: u32, step: u32) {
        let waiter = self.waiting.get_mut(&request).unwrap();
        let may_shed = self.random.flip_coin();
        let barrier = self.order.abandon(waiter.id, may_shed, self.now).unwrap();
        waiter.is_abandoned = true;
        self.abandoned.push(AbandonedWrite { arrived_at: request, abandoned_at: step, barrier });
    }

    /// Either lets the time of a waiter run out, or drops the waiter.
    fn expire_or_leave(&mut self, request: u32) {
        if self.random.flip_coin() {
            self.order.expire(self.waiting[&request].id, self.now);
        } else {
            let waiter = self.waiting.remove(&request).unwrap();
            self.order.leave(waiter.id, self.now);
        }
    }

    /// Lifts the barrier of an abandoned write that no longer waits. If there is none, releases a
    /// random permit.
    fn finish_work(&mut self) {
        let now = self.now;
        if let Some(position) = self.find_running_write() {
            let write = self.abandoned.remove(position);
            self.order.lift(write.barrier, now);
        } else if !self.held.is_empty() {
            let position = self.random.index(self.held.len());
            let id = self.held.swap_remove(position);
            self.order.release(id, None, || now);
        }
    }

    /// Returns the position of an abandoned write that no longer waits, but still has its barrier.
    fn find_running_write(&self) -> Option<usize> {
        self.abandoned.iter().position(|write| !self.waiting.contains_key(&write.arrived_at))
    }

    /// Takes the order's decisions. Asserts that no write gets a permit while its tenant has an
    /// unfinished write that was abandoned before it arrived, unless it is abandoned too.
    fn check_decisions(&mut self) {
        for (arrived_at, decision) in self.order.decided.drain(..) {
            let Waiter { id, flow, is_abandoned } = self.waiting.remove(&arrived_at).unwrap();
            if matches!(decision, Decision::Granted(_)) {
                let overtakes = self.abandoned.iter().any(|write| {
                    write.abandoned_at < arrived_at && write.barrier.tenant == flow.tenant
                });
                assert!(!flow.writes() || is_abandoned || !overtakes);
                self.held.push(id);
            }
        }
    }
}

#[test]
fn no_write_overtakes_an_abandoned_one_and_none_is_stranded() {
    for seed in 0..200 {
        let mut run = RandomRun::new(seed);
        for step in 0..500 {
            run.step(step);
            run.check_decisions();

            // A waiter needs running work whose end can wake it.
            let has_running_work = !run.held.is_empty() || run.find_running_write().is_some();
            assert!(run.waiting.is_empty() || has_running_work);
        }
        assert!(run.waiting.is_empty());
    }
}
