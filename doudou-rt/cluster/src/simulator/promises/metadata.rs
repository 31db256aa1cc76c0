//! Propagation of records.

use super::super::cluster::{name, record};
use super::{Cluster, Measured, SECOND, check, size};
use crate::Record;

/// Returns a record with `data` bytes of application data.
fn record_with(data: usize) -> Record {
    Record { data: format!("\"{}\"", "x".repeat(data - 2)), ..record("node") }
}

/// Returns the time until all nodes have a changed record.
pub(super) fn change(seed: u64, nodes: usize, data: usize, loss: f64) -> Measured {
    let mut cluster = Cluster::quiet(seed, nodes);
    cluster.world.network.loss = loss;
    let machine = cluster.any();
    let said = record_with(data);
    cluster.world.call(machine, |node| node.set_record(said.clone())).unwrap().unwrap();
    let everybody = cluster.running();
    cluster.until_each(everybody, 60 * SECOND, |cluster, at| {
        cluster.member(at, machine).unwrap().record.is_some_and(|record| *record == said)
    })
}

fn check_change(nodes: usize, trials: u64) {
    for loss in [0.0, 0.05] {
        for (data, bound) in [(600, 2 * SECOND), (65_000, 5 * SECOND)] {
            let promise = format!("{data} B of metadata at {nodes} nodes, {loss} lost");
            check(&promise, bound, trials, |seed| change(seed, nodes, data, loss));
        }
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn records_propagate_in_2_seconds_and_64_kib_in_5() {
    check_change(3, 5);
    check_change(30, 2);
}

#[test]
#[ignore = "needs an optimised build"]
fn records_reach_200_nodes_in_2_seconds_and_64_kib_in_5() {
    check_change(200, size(1, 3));
}

#[test]
#[ignore = "needs an optimised build"]
fn a_record_over_64_kib_is_rejected_and_the_old_one_is_kept() {
    let mut cluster = Cluster::quiet(1, 3);
    let before = cluster.member(1, 0).unwrap().record.unwrap();
    let refused = cluster.world.call(0, |node| node.set_record(record_with(65 * 1024))).unwrap();
    assert!(refused.is_err());
    cluster.world.run(20 * SECOND);
    for at in 0..3 {
        assert_eq!(cluster.member(at, 0).unwrap().record, Some(before.clone()));
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn repeated_concurrent_record_updates_converge() {
    let mut cluster = Cluster::quiet(1, 20);
    for round in 0..10 {
        for machine in 0..20 {
            let said = record_with(200 + round);
            cluster.world.call(machine, |node| node.set_record(said)).unwrap().unwrap();
        }
        cluster.world.run(5 * SECOND);
    }
    for at in 0..20 {
        for of in 0..20 {
            let record = cluster.member(at, of).unwrap().record.unwrap();
            assert_eq!(record.data.len(), 209, "of {} at {at}", name(of));
        }
    }
}
