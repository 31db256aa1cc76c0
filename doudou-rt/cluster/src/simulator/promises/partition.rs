//! Recovery from network partitions.

use rand::RngExt as _;

use super::super::cluster::SEED;
use super::super::report;
use super::{Cluster, Duration, Measured, SECOND, check, size};

/// The shape of a partition.
#[derive(Debug, Clone, Copy)]
enum Split {
    Halves,
    OneAlone,
    EachAlone,
    /// Nodes are assigned randomly to this many partitions.
    Sides(usize),
    /// Each directed link fails with this probability.
    Links(f64),
    /// One node can send but not receive.
    Deaf,
    /// One node can receive but not send.
    Mute,
}

pub(super) const MAX_HEALING_TIME: Duration = Duration::from_secs(30);

fn part(cluster: &mut Cluster, shape: Split) {
    let nodes = cluster.world.machines.len();
    let one = cluster.world.rng().random_range(0..nodes);
    let all = 0..nodes;
    match shape {
        Split::Halves => cluster.world.network.part(all.map(|machine| machine % 2).collect()),
        Split::OneAlone => {
            cluster.world.network.part(all.map(|machine| usize::from(machine == one)).collect());
        }
        Split::EachAlone => cluster.world.network.part(all.collect()),
        Split::Sides(sides) => {
            let sides = all.map(|_| cluster.world.rng().random_range(0..sides)).collect();
            cluster.world.network.part(sides);
        }
        Split::Links(chance) => {
            for from in all.clone() {
                for to in all.clone() {
                    if cluster.world.rng().random_bool(chance) {
                        cluster.world.network.set_link(from, to, 1.0);
                    }
                }
            }
        }
        Split::Deaf => all.for_each(|from| cluster.world.network.set_link(from, one, 1.0)),
        Split::Mute => all.for_each(|to| cluster.world.network.set_link(one, to, 1.0)),
    }
}

/// Partitions and repairs the network, and returns the time from repair to convergence.
fn heal(cluster: &mut Cluster, shape: Split, lasting: Duration) -> Measured {
    part(cluster, shape);
    cluster.world.run(lasting);
    cluster.world.network.heal();
    let healed = cluster.all_see_all(SECOND / 20, 120 * SECOND);
    // Convergence must be stable.
    cluster.world.run(10 * SECOND);
    assert!(cluster.all_see_all(SECOND, 5 * SECOND).is_some() || healed.is_none());
    healed
}

/// Runs a partition of random size, shape and duration, sometimes with loss or without seeds.
pub(super) fn anything(seed: u64, most: usize) -> Measured {
    let mut rng = rand::SeedableRng::seed_from_u64(seed);
    let rng: &mut rand::rngs::StdRng = &mut rng;
    let nodes = rng.random_range(2..=most);
    let mut cluster = Cluster::quiet(seed, nodes);
    let shape = match rng.random_range(0..7) {
        0 => Split::Halves,
        1 => Split::OneAlone,
        2 => Split::EachAlone,
        3 => Split::Sides(rng.random_range(2..=nodes)),
        4 => Split::Links(rng.random_range(0.1..1.0)),
        5 => Split::Deaf,
        _ => Split::Mute,
    };
    let lasting = Duration::from_secs(rng.random_range(1..300));
    let forgets_seeds = rng.random_bool(0.3);
    if forgets_seeds {
        cluster.world.network.names.insert(SEED.to_owned(), Vec::new());
    }
    if rng.random_bool(0.5) {
        cluster.world.network.loss = 0.05;
    }
    let healed = heal(&mut cluster, shape, lasting);
    if healed.is_none_or(|healed| healed > MAX_HEALING_TIME) {
        report(&format!(
            "{healed:?}: {nodes} nodes, {shape:?} for {lasting:?}, {} lost, {}",
            cluster.world.network.loss,
            if forgets_seeds { "without seeds" } else { "with seeds" }
        ));
    }
    healed
}

#[test]
#[ignore = "needs an optimised build"]
fn small_cluster_partitions_heal_within_30_seconds() {
    for nodes in [2, 3, 5] {
        for shape in [Split::Halves, Split::OneAlone, Split::EachAlone] {
            let promise = format!("{nodes} nodes, {shape:?} for 2 min");
            check(&promise, MAX_HEALING_TIME, 3, |seed| {
                heal(&mut Cluster::quiet(seed, nodes), shape, 120 * SECOND)
            });
        }
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn parts_of_any_shape_find_each_other_again_within_30_seconds() {
    check("random partition of 2 to 12", MAX_HEALING_TIME, 25, |seed| anything(seed, 12));
}

#[test]
#[ignore = "needs an optimised build"]
fn larger_parts_of_any_shape_find_each_other_again_within_30_seconds() {
    check("random partition of 2 to 60", MAX_HEALING_TIME, size(4, 60), |seed| anything(seed, 60));
    for shape in [Split::Halves, Split::OneAlone, Split::EachAlone] {
        let nodes = size(100, 200);
        let promise = format!("{nodes} nodes, {shape:?} for 2 min");
        check(&promise, MAX_HEALING_TIME, 1, |seed| {
            heal(&mut Cluster::quiet(seed, nodes), shape, 120 * SECOND)
        });
    }
}
