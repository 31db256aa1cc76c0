//! Guarantees at the largest supported cluster size.

use super::super::report;
use super::{Cluster, SECOND, check, cost, crash, join, leave, unreachable};

const NODES: usize = 1000;

#[test]
#[ignore = "needs an optimised build"]
fn soak_a_thousand_nodes_that_start_at_once_find_each_other_within_30_seconds() {
    for loss in [0.0, 0.05] {
        let promise = format!("storm of {NODES}, {loss} lost");
        check(&promise, 30 * SECOND, 1, |seed| join::storm(seed, NODES, loss));
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn soak_a_thousand_nodes_meet_the_join_leave_crash_and_idle_bounds() {
    let mut cluster = Cluster::sealed(1, NODES);
    cost::check_idle(&mut cluster, 20 * SECOND);
    for _ in 0..2 {
        let took = join::newcomer(&mut cluster);
        report(&format!("newcomer among {NODES}: promised 1s, {took:.2?}"));
        assert!(took.is_some_and(|took| took <= SECOND));
    }
    for loss in [0.0, 0.05] {
        cluster.world.network.loss = loss;
        let took = leave::leave(&mut cluster, 8 * SECOND);
        report(&format!("leave among {NODES}, {loss} lost: promised 1s, {took:.2?}"));
        assert!(took.is_some_and(|took| took <= SECOND));
        cluster.world.network.loss = 0.0;
    }
    for with_machine in [false, true] {
        let (suspected, dead) = crash::crash(&mut cluster, with_machine);
        report(&format!(
            "crash among {NODES}: promised 10 s and 20 s, suspected {suspected:.2?}, dead \
             {dead:.2?}"
        ));
        assert!(suspected.is_some_and(|took| took <= 10 * SECOND));
        assert!(dead.is_some_and(|took| took <= 20 * SECOND));
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn soak_no_healthy_node_is_declared_dead_while_a_tenth_of_a_thousand_are_unreachable() {
    unreachable::check_unreachable(&mut Cluster::quiet(1, NODES), NODES / 10, 40 * SECOND);
}
