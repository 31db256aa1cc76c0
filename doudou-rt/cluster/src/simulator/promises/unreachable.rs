//! Unreachable nodes do not harm healthy ones.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use super::super::cluster::{PORT, name};
use super::super::report;
use super::{Cluster, Duration, SECOND, size};
use crate::EventKind;

/// Moves `count` nodes away from their advertised addresses, and asserts that healthy nodes declare
/// only those dead. Every second one also gets no TCP responses, so it suspects every peer.
pub(super) fn check_unreachable(cluster: &mut Cluster, count: usize, time: Duration) {
    let running = cluster.running();
    let (healthy, lost) = running.split_at(running.len() - count);
    for &machine in lost {
        let [.., high, low] = machine.to_be_bytes();
        cluster.world.move_to(machine, SocketAddr::from(([10, 9, high, low], PORT)));
    }
    for &machine in lost.iter().step_by(2) {
        running.iter().for_each(|&from| cluster.world.network.set_link(from, machine, 1.0));
    }
    cluster.world.run(time);
    let (seen, claimed): (Vec<_>, Vec<_>) = cluster
        .noticed(EventKind::Died)
        .into_iter()
        .partition(|(_, at, _)| healthy.binary_search(at).is_ok());
    let [seen, claimed] = [seen, claimed]
        .map(|deaths| deaths.into_iter().map(|death| death.2).collect::<BTreeSet<_>>());
    let among = |nodes: &[usize], dead: &BTreeSet<_>| {
        nodes.iter().filter(|&&node| dead.contains(&name(node))).count()
    };
    let accused = among(healthy, &claimed);
    let evicted = among(healthy, &seen);
    let detected = among(lost, &seen);
    report(&format!(
        "{count} of {} unreachable for {time:?}: {detected} detected, {accused} healthy nodes \
         accused, {evicted} declared dead",
        running.len()
    ));
    assert!(detected > 0 && accused > 0, "the scenario is too short");
    assert_eq!(evicted, 0);
}

#[test]
#[ignore = "needs an optimised build"]
fn no_healthy_node_is_declared_dead_beside_unreachable_ones() {
    for seed in 1..=size(1, 20) {
        for (nodes, count, loss) in [(5, 3, 0.0), (7, 3, 0.1), (50, 5, 0.05)] {
            let mut cluster = Cluster::quiet(seed, nodes);
            cluster.world.network.loss = loss;
            check_unreachable(&mut cluster, count, size(90, 300) * SECOND);
        }
    }
}
