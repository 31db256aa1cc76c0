//! Restarts, address changes and duplicate names.

use std::net::SocketAddr;

use super::super::cluster::{PORT, name};
use super::super::report;
use super::{Cluster, Duration, Measured, SECOND, check, size};
use crate::MemberState;

/// Restarts a node and returns the time until all nodes see its new generation and address.
pub(super) fn restart(
    seed: u64,
    nodes: usize,
    down: Duration,
    moves: bool,
    clock: i64,
) -> Measured {
    let mut cluster = Cluster::quiet(seed, nodes);
    let machine = cluster.any();
    let old = cluster.member(machine, machine).unwrap();
    cluster.world.kill(machine);
    cluster.world.run(down);
    if moves {
        let [.., low] = machine.to_be_bytes();
        cluster.world.move_to(machine, SocketAddr::from(([10, 9, 9, low], PORT)));
    }
    cluster.world.machines[machine].clock.set(clock);
    cluster.start(machine);
    let address = cluster.world.machines[machine].address;
    let everybody = cluster.running();
    let seen = cluster.until_each(everybody, 60 * SECOND, |cluster, at| {
        cluster.member(at, machine).is_some_and(|member| {
            member.state == MemberState::Alive
                && member.address == address
                && member.generation > old.generation
                && member.record.is_some()
        }) && (at != machine || cluster.sees_all(at))
    });
    cluster.world.run(20 * SECOND);
    assert!(cluster.all_see_all(SECOND, SECOND).is_some() || seen.is_none(), "it didn't stay");
    seen
}

fn check_restart(nodes: usize, trials: u64) {
    for (moves, clock) in [(false, 0), (true, 0), (false, -3_600_000), (true, -3_600_000)] {
        for down in [0, 1, 60] {
            let promise = format!(
                "restart among {nodes} after {down} s, at {} address, clock {} s",
                if moves { "another" } else { "the same" },
                clock / 1000
            );
            let down = Duration::from_secs(down);
            check(&promise, 2 * SECOND, trials, |seed| restart(seed, nodes, down, moves, clock));
        }
    }
}

/// Changes a running node's address and returns the time to convergence.
fn moved(seed: u64, nodes: usize) -> Measured {
    let mut cluster = Cluster::quiet(seed, nodes);
    let machine = cluster.any();
    let [.., low] = machine.to_be_bytes();
    let address = SocketAddr::from(([10, 9, 9, low], PORT));
    cluster.world.move_to(machine, address);
    cluster.world.run(20 * SECOND);
    cluster.world.call(machine, |node| node.set_address(address));
    cluster.all_see_all(SECOND / 100, 60 * SECOND)
}

/// Starts a node with a duplicate name. Returns the time until it is rejected, and the time it
/// takes to get the name after the holder crashes.
fn duplicate(seed: u64, nodes: usize) -> (Measured, Measured) {
    let mut cluster = Cluster::quiet(seed, nodes);
    let first = cluster.any();
    let before = cluster.member(first, first).unwrap();
    let second = cluster.add_machine();
    let mut settings = cluster.settings(second);
    settings.name = name(first);
    cluster.start_with(second, settings);
    let refused = cluster.until_each(vec![second], 30 * SECOND, |cluster, machine| {
        let node = cluster.world.machines[machine].process.as_ref();
        node.is_some_and(|node| node.counters().name_conflicts > 0)
    });
    cluster.world.run(60 * SECOND);
    for at in cluster.others(second) {
        let now = cluster.member(at, first).unwrap();
        assert_eq!(
            (now.state, now.address, now.generation),
            (MemberState::Alive, before.address, before.generation),
            "at {at}"
        );
    }
    cluster.world.kill(first);
    let address = cluster.world.machines[second].address;
    let others = cluster.running();
    let taken = cluster.until_each(others, 120 * SECOND, |cluster, at| {
        let member = cluster.member(at, first);
        member.is_some_and(|member| member.state.is_active() && member.address == address)
    });
    (refused, taken)
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_that_starts_again_is_seen_by_all_within_2_seconds() {
    check_restart(3, 3);
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_among_50_that_starts_again_is_seen_by_all_within_2_seconds() {
    check_restart(50, size(1, 5));
}

#[test]
#[ignore = "needs an optimised build"]
fn a_name_in_use_is_refused_within_5_seconds_and_its_owner_is_untouched() {
    for (nodes, trials) in [(2, 3), (10, 3)] {
        check(&format!("name in use among {nodes}"), 5 * SECOND, trials, |seed| {
            let (refused, taken) = duplicate(seed, nodes);
            report(&format!("the name was free {taken:?} after the death of its owner"));
            assert!(taken.is_some());
            refused
        });
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_whose_address_changes_is_seen_there_within_5_seconds() {
    for nodes in [2, 20] {
        check(&format!("new address among {nodes}"), 5 * SECOND, 5, |seed| moved(seed, nodes));
    }
}
