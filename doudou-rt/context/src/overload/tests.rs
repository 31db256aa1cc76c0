//! Simulates the order of service in virtual time, with seeded random arrivals.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::order::{Claim, Decision, MAX_SHEDDABLE_WAIT, Order};
use super::throttle::Throttle;
use super::ticket::{Flow, Resource};

/// The default of `DB_WAIT_MS`. All times here are in milliseconds.
const WAIT: u64 = 30_000;
const SURGE: Range<u64> = 0..15_000;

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
    done: usize,
    /// The time until the response, and whether that was a success.
    end: Option<(u64, bool)>,
}

/// Returns `count` requests that arrive at random times.
fn arrivals(method: u16, count: u64, time: Range<u64>, statements: &'static [u64]) -> Vec<Request> {
    let mut seed = u64::from(method) + count;
    (0..count)
        .map(|_| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            Request {
                flow: Flow { method, ..Flow::OTHER },
                arrival: time.start + (seed >> 33) % (time.end - time.start),
                statements,
                timeout: None,
                effect: None,
                repeats: 0,
                is_bulk: false,
                done: 0,
                end: None,
            }
        })
        .collect()
}

fn with(mut requests: Vec<Request>, change: impl Fn(&mut Request)) -> Vec<Request> {
    requests.iter_mut().for_each(change);
    requests
}

enum Event {
    Begin,
    Ask,
    Release(u64),
    Expire(u64),
}

/// Runs the groups of requests together, and returns them with their results.
fn run<const N: usize>(size: usize, sheds: bool, groups: [Vec<Request>; N]) -> [Vec<Request>; N] {
    let start = Instant::now();
    let instant = |time| start + Duration::from_millis(time);
    let mut order = Order::new(size, size >= 4);
    let mut requests = groups.concat();
    let mut events = BTreeMap::<u64, Vec<(usize, Event)>>::new();
    let mut throttle = Throttle::default();
    for (at, request) in requests.iter().enumerate() {
        events.entry(request.arrival).or_default().push((at, Event::Begin));
    }
    while let Some((time, due)) = events.pop_first() {
        let now = instant(time);
        let mut plan = |delay, at, event| events.entry(time + delay).or_default().push((at, event));
        for (at, event) in due {
            let request = &mut requests[at];
            let flow = request.flow;
            match event {
                Event::Begin if flow.method == 3 && throttle.refuses(now).is_some() => {
                    request.end = Some((0, false));
                }
                Event::Begin => plan(request.effect.unwrap_or(0), at, Event::Ask),
                Event::Ask if let Some(id) = order.try_take(flow, now) => {
                    plan(request.statements[request.done], at, Event::Release(id));
                }
                Event::Ask => {
                    let is_started = request.done > 0 || request.effect.is_some();
                    let may_shed = sheds && !is_started;
                    let deadline = request.timeout.map(|time| instant(request.arrival + time));
                    let is_bulk = request.is_bulk;
                    let is_first = request.done == 0;
                    let claim = Claim {
                        flow,
                        is_started,
                        may_shed,
                        is_counted: sheds && !is_bulk,
                        is_bulk,
                        is_first,
                        deadline,
                    };
                    let (id, _) = order.join(claim, at, now);
                    if sheds && is_started {
                        throttle.note(Resource::Pool, order.backlog(flow, now), now);
                    }
                    let limit = if may_shed { MAX_SHEDDABLE_WAIT.as_millis() as u64 } else { WAIT };
                    plan(limit, at, Event::Expire(id));
                }
                Event::Expire(id) if order.expire(id, now) => plan(WAIT, at, Event::Expire(id)),
                Event::Expire(_) => {}
                Event::Release(id) => {
                    order.release(id, None, || now);
                    request.done += 1;
                    if request.done == request.statements.len() {
                        request.end = request.end.max(Some((time - request.arrival, true)));
                        let Some(repeats) = request.repeats.checked_sub(1) else { continue };
                        *request = Request { repeats, arrival: time, done: 0, ..*request };
                    }
                    plan(0, at, Event::Ask);
                }
            }
            assert!(order.held() <= size);
        }
        for (at, decision) in order.decided.drain(..) {
            let request = &mut requests[at];
            match decision {
                Decision::Granted(id) => {
                    plan(request.statements[request.done], at, Event::Release(id));
                }
                _ => request.end = Some((time - request.arrival, false)),
            }
        }
    }
    assert!(requests.iter().all(|request| request.end.is_some()) && order.held() == 0);
    groups.map(|group| requests.drain(..group.len()).collect())
}

/// Asserts that at least `least` requests succeeded within `patience`.
#[track_caller]
fn assert_served(requests: &[Request], patience: u64, least: usize) {
    let ends = requests.iter().filter_map(|request| request.end);
    let served = ends.filter(|(time, is_ok)| *is_ok && *time <= patience).count();
    assert!(served >= least, "{served} of {}, not {least}", requests.len());
}

#[test]
fn a_surge_keeps_its_goodput_and_spares_other_requests() {
    // Each has a capacity of 750 requests during the surge.
    let shapes: [(usize, &[u64]); 4] =
        [(10, &[200]), (10, &[2, 99, 99]), (1, &[20]), (2, &[10, 10, 10, 10])];
    for (size, statements) in shapes {
        for (load, sheds) in [(2, true), (10, true), (2, false), (10, false)] {
            let surge = arrivals(3, 750 * load, SURGE, statements);
            let after = arrivals(3, 150, 17_000..23_000, statements);
            let [surge, reads, after] =
                run(size, sheds, [surge, arrivals(4, 300, SURGE, &[1]), after]);
            assert_served(&surge, 2000, 700);
            assert_served(&reads, 300, 300);
            assert_served(&after, 2000, 150);
            let mut refused =
                surge.iter().filter(|request| matches!(request.end, Some((_, false))));
            assert!(!sheds || refused.all(|one| one.done == 0 && one.end < Some((1200, false))));
        }
    }
}

#[test]
fn a_burst_only_waits() {
    let groups = [arrivals(3, 200, 1000..1200, &[200]), arrivals(3, 300, SURGE, &[200])];
    assert_served(&run(10, true, groups).concat(), 5000, 500);
}

#[test]
fn a_huge_burst_is_shed_in_the_end() {
    let groups = [arrivals(3, 5000, 0..100, &[200]), arrivals(3, 200, 5500..15_000, &[200])];
    assert_served(&run(10, true, groups)[1], 1000, 200);
}

#[test]
fn short_deadlines_are_met() {
    let surge = with(arrivals(3, 3000, SURGE, &[200]), |request| request.timeout = Some(300));
    assert_served(&run(10, true, [surge])[0], 300, 680);
}

#[test]
fn requests_that_cannot_be_shed_throttle_their_method() {
    let shapes: [(u64, &[u64], u64); 4] =
        [(0, &[200], 2000), (500, &[400], 2000), (1000, &[1000], 5000), (100, &[50; 4], 2000)];
    for (effect, statements, patience) in shapes {
        for load in [2, 10] {
            let capacity = 300_000 / statements.iter().sum::<u64>();
            // The requests that entered before the limit must run first.
            let phases = [
                (capacity * load, 0..30_000),
                (capacity * load, 30_000..60_000),
                (capacity / 2, 63_000..93_000),
            ];
            let groups = phases.map(|(count, time)| {
                with(arrivals(3, count, time, statements), |one| one.effect = Some(effect))
            });
            let [_, surge, after] = run(10, true, groups);
            assert_served(&surge, patience, capacity as usize * 85 / 100);
            assert_served(&after, patience, after.len());
        }
    }
}

#[test]
fn without_shedding_patient_callers_get_no_new_failure() {
    let groups = [arrivals(3, 1500, SURGE, &[200]), arrivals(3, 2000, 15_000..65_000, &[200])];
    assert_served(&run(10, false, groups).concat(), u64::MAX, 3500);
    // A fixed number of callers is served in the order of arrival.
    let callers = with(arrivals(3, 200, 0..100, &[200]), |request| request.repeats = 30);
    assert_served(&run(10, false, [callers])[0], 4500, 200);
}

#[test]
fn a_slow_method_leaves_a_connection_to_the_others() {
    for (time, tenants) in [(0..1, 1), (SURGE, 1), (SURGE, 50)] {
        let slow = arrivals(3, 60, time, &[1, 3000]);
        let slow = with(slow, |request| request.flow.tenant = (request.arrival % tenants) as u32);
        assert_served(&run(10, false, [slow, arrivals(4, 500, SURGE, &[1])])[1], 50, 500);
    }
}

#[test]
fn a_busy_tenant_leaves_a_share_to_the_others() {
    for (statements, methods) in [(&[200], 1), (&[3000], 1), (&[3000], 20)] {
        let busy = with(arrivals(3, 3000, SURGE, statements), |request| {
            request.flow =
                Flow { method: 3 + (request.arrival % methods) as u16, tenant: 1, ..Flow::OTHER };
        });
        let quiet = with(arrivals(3, 100, SURGE, &[20]), |request| request.flow.tenant = 2);
        assert_served(&run(10, true, [busy, quiet])[1], 500, 100);
    }
}

#[test]
fn a_surge_of_many_tenants_keeps_its_goodput() {
    for (size, statements) in [(10, &[200]), (1, &[20])] {
        let surge = arrivals(3, 3000, SURGE, statements);
        let surge = with(surge, |request| request.flow.tenant = request.arrival as u32);
        let [surge, reads] = run(size, true, [surge, arrivals(4, 300, SURGE, &[1])]);
        assert_served(&surge, 2000, 700);
        assert_served(&reads, 500, 300);
    }
}

#[test]
fn random_arrivals_below_the_capacity_only_wait() {
    let cases: [(usize, u64, &[u64]); 3] =
        [(1, 8000, &[20]), (10, 8000, &[200]), (10, 700, &[2000])];
    for (size, count, statements) in cases {
        let [all] = run(size, true, [arrivals(3, count, 0..200_000, statements)]);
        assert_served(&all, u64::MAX, all.len());
    }
    let stalled = [arrivals(3, 30, SURGE, &[1]), arrivals(4, 1, 5000..5001, &[2000])];
    assert_served(&run(1, true, stalled)[0], 2100, 30);
}

#[test]
fn the_slow_method_of_a_tenant_spares_its_other_methods() {
    for tenants in [1, 3] {
        let groups = [arrivals(3, 100, SURGE, &[3000]), arrivals(4, 300, SURGE, &[1])];
        let assign = |one: &mut Request| one.flow.tenant = 1 + (one.arrival % tenants) as u32;
        assert_served(&run(10, true, groups.map(|group| with(group, assign)))[1], 50, 300);
    }
}

#[test]
fn an_overtaken_request_does_not_run_after_its_deadline() {
    let surge = with(arrivals(3, 1500, SURGE, &[200]), |request| request.timeout = Some(2000));
    assert!(
        run(10, false, [surge])[0].iter().all(|one| one.done == 0 || one.end < Some((2201, true)))
    );
}

#[test]
fn an_import_takes_turns_with_the_new_requests_of_its_method() {
    let import = with(arrivals(3, 200, 0..1, &[50; 20]), |branch| {
        branch.is_bulk = true;
        branch.effect = Some(0);
    });
    assert_served(&run(10, true, [import, arrivals(3, 150, SURGE, &[50])])[1], 500, 150);
}

#[test]
fn no_write_overtakes_an_abandoned_one_and_none_is_stranded() {
    for mut seed in 0..200_u64 {
        let mut random = |below: usize| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (seed >> 33) as usize % below
        };
        let size = [1, 4][random(2)];
        let mut order = Order::new(size, size >= 4);
        let mut now = Instant::now();
        // By the step of its arrival: a waiter's id, its flow, and whether it is abandoned.
        let mut waiting = BTreeMap::<u32, (u64, Flow, bool)>::new();
        let mut held = Vec::new();
        // The steps at which unfinished requests arrived and were abandoned.
        let mut barriers = Vec::new();
        for step in 0..500 {
            now += Duration::from_millis(random(60) as u64);
            let drawn = waiting.keys().nth(random(waiting.len() + 1)).copied();
            match (if step < 200 { random(9) } else { 8 }, drawn) {
                (0..4, _) => {
                    let method = [3, 4 | Flow::WRITES, 5 | Flow::WRITES][random(3)];
                    let flow = Flow { method, tenant: random(2) as u32, ..Flow::OTHER };
                    let is_started = random(2) == 0;
                    let claim = Claim {
                        flow,
                        is_started,
                        may_shed: !is_started,
                        is_counted: true,
                        is_bulk: false,
                        is_first: true,
                        deadline: None,
                    };
                    let taken = order.try_take(flow, now);
                    order.decided.extend(taken.map(|id| (step, Decision::Granted(id))));
                    let id = taken.unwrap_or_else(|| order.join(claim, step, now).0);
                    waiting.insert(step, (id, flow, false));
                }
                (4 | 5, Some(at)) if waiting[&at].1.writes() && !waiting[&at].2 => {
                    barriers.push((
                        at,
                        step,
                        order.abandon(waiting[&at].0, random(2) == 0, now).unwrap(),
                    ));
                    waiting.get_mut(&at).unwrap().2 = true;
                }
                (6, Some(at)) if random(2) == 0 => _ = order.expire(waiting[&at].0, now),
                (6, Some(at)) => _ = order.leave(waiting.remove(&at).unwrap().0, now),
                _ if let Some(done) =
                    barriers.iter().position(|barrier| !waiting.contains_key(&barrier.0)) =>
                {
                    order.lift(barriers.remove(done).2, now);
                }
                _ if held.is_empty() => {}
                _ => order.release(held.swap_remove(random(held.len())), None, || now),
            }
            for (at, decision) in order.decided.drain(..) {
                let (id, flow, is_abandoned) = waiting.remove(&at).unwrap();
                if matches!(decision, Decision::Granted(_)) {
                    let is_newer = barriers
                        .iter()
                        .any(|barrier| barrier.1 < at && barrier.2.tenant == flow.tenant);
                    assert!(!flow.writes() || is_abandoned || !is_newer);
                    held.push(id);
                }
            }
            let is_running = barriers.iter().any(|barrier| !waiting.contains_key(&barrier.0));
            assert!(waiting.is_empty() || !held.is_empty() || is_running);
        }
        assert!(waiting.is_empty());
    }
}
