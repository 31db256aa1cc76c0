//! Which requests are served, and how soon, under each kind of load. All times are in milliseconds.

use std::ops::Range;

use super::simulation::{BUSY_METHOD, Request, Response, Shedding, arrivals, run};
use crate::overload::ticket::Flow;

/// The period in which the requests of a surge arrive.
const SURGE: Range<u64> = 0..15_000;
/// A method that shares the pool with [`BUSY_METHOD`].
const OTHER_METHOD: u16 = 4;

/// Applies a change to each request.
fn with(mut requests: Vec<Request>, change: impl Fn(&mut Request)) -> Vec<Request> {
    requests.iter_mut().for_each(change);
    requests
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
