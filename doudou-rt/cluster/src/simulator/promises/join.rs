//! Join times.

use super::super::cluster::SEED;
use super::{Cluster, Duration, Measured, SECOND, check, size};

/// Returns the time until a new node and all others know each other.
pub(super) fn newcomer(cluster: &mut Cluster) -> Measured {
    let newcomer = cluster.add_machine();
    cluster.start(newcomer);
    let everybody = cluster.running();
    cluster.until_each(everybody, 20 * SECOND, |cluster, machine| {
        if machine == newcomer {
            cluster.sees_all(machine)
        } else {
            cluster.offers(machine, newcomer)
        }
    })
}

/// Starts all nodes within a second and returns the time to convergence.
pub(super) fn storm(seed: u64, nodes: usize, loss: f64) -> Measured {
    let mut cluster = Cluster::new(seed);
    cluster.world.network.loss = loss;
    cluster.start_within(nodes, SECOND);
    let step = if nodes > 200 { SECOND / 4 } else { SECOND / 20 };
    Some(SECOND + cluster.all_see_all(step, 60 * SECOND)?)
}

/// Starts the only seed late and returns the time from then to convergence.
fn late_seed(seed: u64, resolves: bool) -> Measured {
    let mut cluster = Cluster::new(seed);
    let late = cluster.add_machine();
    let address = cluster.address(late);
    let others: Vec<_> = (0..5).map(|_| cluster.add_machine()).collect();
    let addresses = if resolves { vec![address] } else { Vec::new() };
    cluster.world.network.names.insert(SEED.to_owned(), addresses);
    for &machine in &others {
        cluster.start(machine);
    }
    cluster.world.run(300 * SECOND);
    // Without the seed, every node runs alone.
    assert!(others.iter().all(|&machine| cluster.members(machine).all.len() == 1));
    cluster.world.network.names.insert(SEED.to_owned(), vec![address]);
    cluster.start(late);
    cluster.all_see_all(SECOND / 20, 120 * SECOND)
}

#[test]
#[ignore = "needs an optimised build"]
fn a_newcomer_sees_all_and_is_seen_by_all_within_a_second() {
    for (nodes, trials) in [(3, 10), (50, 3)] {
        check(&format!("newcomer among {nodes}"), SECOND, trials, |seed| {
            newcomer(&mut Cluster::quiet(seed, nodes))
        });
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn a_newcomer_sees_200_and_is_seen_by_200_within_a_second() {
    check("newcomer among 200", SECOND, size(2, 10), |seed| {
        newcomer(&mut Cluster::quiet(seed, 200))
    });
}

#[test]
#[ignore = "needs an optimised build"]
fn nodes_that_all_start_at_once_find_each_other_within_6_seconds() {
    for loss in [0.0, 0.05] {
        check(&format!("storm of 50, {loss} lost"), 6 * SECOND, 3, |seed| storm(seed, 50, loss));
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn two_hundred_nodes_that_start_at_once_find_each_other_within_6_seconds() {
    for loss in [0.0, 0.05] {
        check(&format!("storm of 200, {loss} lost"), 6 * SECOND, size(1, 5), |seed| {
            storm(seed, 200, loss)
        });
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn a_seed_that_appears_late_is_joined_within_30_seconds() {
    let bound = Duration::from_secs(30);
    check("seed that is down for 5 min", bound, 5, |seed| late_seed(seed, true));
    check("seed that doesn't resolve for 5 min", bound, 5, |seed| late_seed(seed, false));
}
