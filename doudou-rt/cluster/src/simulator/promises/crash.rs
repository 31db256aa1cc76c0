//! Failure detection and false positives.

use std::cell::RefCell;
use std::collections::HashMap;

use rand::RngExt as _;

use super::super::report;
use super::{Cluster, Duration, Measured, SECOND, check, size};
use crate::{EventKind, MemberState};

/// Crashes a node. Returns the times until all peers suspect it and until all declare it dead.
pub(super) fn crash(cluster: &mut Cluster, with_machine: bool) -> (Measured, Measured) {
    let victim = cluster.any();
    if with_machine {
        cluster.world.turn_off(victim);
    } else {
        cluster.world.kill(victim);
    }
    let begin = cluster.world.now();
    let others = cluster.running();
    let suspected = cluster.until_each(others.clone(), 60 * SECOND, |cluster, machine| {
        cluster.state(machine, victim) != Some(MemberState::Alive)
    });
    let dead = cluster.until_each(others, 60 * SECOND, |cluster, machine| {
        cluster.state(machine, victim).is_none_or(|state| state == MemberState::Dead)
    });
    let end = cluster.world.now();
    (suspected, dead.map(|_| end - begin))
}

/// Returns the numbers of false deaths and suspicions over `node_hours`.
pub(super) fn falsely_dead(seed: u64, nodes: usize, loss: f64, node_hours: f64) -> (usize, usize) {
    let mut cluster = Cluster::quiet(seed, nodes);
    cluster.world.network.loss = loss;
    cluster.world.run(Duration::from_secs_f64(node_hours * 3600.0 / nodes as f64));
    let noticed = [EventKind::Died, EventKind::Left, EventKind::Suspected]
        .map(|kind| cluster.noticed(kind).len());
    (noticed[0] + noticed[1], noticed[2])
}

/// Repeatedly pauses processes for less than half the suspicion timeout. Returns the false deaths.
fn stalled(seed: u64, nodes: usize, stops: u32) -> usize {
    let mut cluster = Cluster::quiet(seed, nodes);
    let suspicion = 4.0 * (nodes as f64).log10().max(1.0);
    for _ in 0..stops {
        let stopped: Vec<_> = (0..1 + nodes / 10).map(|_| cluster.any()).collect();
        for &machine in &stopped {
            cluster.world.stall(machine);
        }
        let share: f64 = cluster.world.rng().random_range(0.1..0.5);
        cluster.world.run(Duration::from_secs_f64(suspicion * share));
        for machine in stopped {
            cluster.world.resume(machine);
        }
        let pause = cluster.world.rng().random_range(0..5_000);
        cluster.world.run(Duration::from_millis(pause));
    }
    cluster.world.run(20 * SECOND);
    cluster.noticed(EventKind::Died).len()
}

/// Checks both detection bounds, alternating process crashes and machine failures.
pub(super) fn check_crash(nodes: usize, trials: u64, dead: Duration) {
    let results = RefCell::new(HashMap::new());
    check(&format!("suspected among {nodes}"), 10 * SECOND, trials, |seed| {
        let (suspected, dead) = crash(&mut Cluster::quiet(seed, nodes), seed % 2 == 0);
        results.borrow_mut().insert(seed, dead);
        suspected
    });
    check(&format!("dead among {nodes}"), dead, trials, |seed| results.borrow()[&seed]);
}

/// Asserts that no node is declared dead.
fn check_alive(nodes: usize, loss: f64, node_hours: f64, seeds: u64) {
    for seed in 1..=seeds {
        let (deaths, suspicions) = falsely_dead(seed, nodes, loss, node_hours / seeds as f64);
        report(&format!(
            "{nodes} nodes, {loss} lost, {node_hours} node-hours: {deaths} false deaths, \
             {suspicions} suspicions (seed {seed})"
        ));
        assert_eq!(deaths, 0, "with seed {seed}");
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn a_crash_is_suspected_within_10_seconds_and_known_as_death_within_12() {
    check_crash(3, 10, 12 * SECOND);
    check_crash(50, 2, 12 * SECOND);
}

#[test]
#[ignore = "needs an optimised build"]
fn a_crash_among_50_and_200_is_known_in_time() {
    check_crash(50, size(6, 50), 12 * SECOND);
    check_crash(200, size(2, 8), 20 * SECOND);
}

#[test]
#[ignore = "needs an optimised build"]
fn nobody_is_taken_for_dead_because_packets_are_lost() {
    check_alive(10, 0.1, 2.0, 1);
    check_alive(10, 0.2, 1.0, 1);
}

#[test]
#[ignore = "needs an optimised build"]
fn nobody_is_taken_for_dead_among_50_with_a_tenth_lost() {
    check_alive(50, 0.1, size(10.0, 100.0), 1);
}

#[test]
#[ignore = "needs an optimised build"]
fn nobody_is_taken_for_dead_among_50_with_a_fifth_lost() {
    check_alive(50, 0.2, size(3.0, 25.0), 1);
}

#[test]
#[ignore = "needs an optimised build"]
fn a_process_that_was_stopped_for_less_than_half_of_the_suspicion_is_not_taken_for_dead() {
    for (nodes, stops) in [(3, 50), (20, 20)] {
        let deaths = stalled(1, nodes, stops);
        report(&format!("{stops} stops among {nodes}: {deaths} false deaths"));
        assert_eq!(deaths, 0);
    }
}
