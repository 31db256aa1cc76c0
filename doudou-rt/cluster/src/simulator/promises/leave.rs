//! Graceful leaves.

use super::super::cluster::{Process, name};
use super::{Cluster, Duration, Measured, SECOND, check, size};
use crate::{EventKind, MemberState};

/// Returns the time until all peers see a leave, and checks for `looks` that it is not undone.
pub(super) fn leave(cluster: &mut Cluster, looks: Duration) -> Measured {
    let leaver = cluster.any();
    let others = cluster.others(leaver);
    let begin = cluster.world.now();
    cluster.world.call(leaver, Process::leave);
    let known = cluster.until_each(others.clone(), 20 * SECOND, |cluster, machine| {
        cluster.state(machine, leaver) == Some(MemberState::Left)
    });
    let has_left = cluster.until_each(vec![leaver], 5 * SECOND, |cluster, machine| {
        cluster.world.machines[machine].process.as_ref().is_none_or(Process::has_left)
    });
    assert!(has_left.is_some(), "the leave never completed");
    cluster.world.run(looks / 2);
    cluster.world.kill(leaver);
    cluster.world.run(looks / 2);
    let died: Vec<_> = [EventKind::Joined, EventKind::Died, EventKind::Restored]
        .into_iter()
        .flat_map(|kind| cluster.noticed(kind))
        .filter(|(when, _, who)| *when > begin && *who == name(leaver))
        .collect();
    assert!(died.is_empty(), "a leaver came back or died: {died:?}");
    for machine in others {
        let state = cluster.state(machine, leaver);
        assert!(matches!(state, None | Some(MemberState::Left)), "{state:?} at {machine}");
    }
    known
}

fn lossy(seed: u64, nodes: usize, loss: f64) -> Measured {
    let mut cluster = Cluster::quiet(seed, nodes);
    cluster.world.network.loss = loss;
    leave(&mut cluster, if nodes < 200 { 60 * SECOND } else { size(10, 60) * SECOND })
}

#[test]
#[ignore = "needs an optimised build"]
fn a_leave_is_known_by_all_within_a_second_and_for_ever() {
    for (nodes, loss, trials) in [(3, 0.0, 10), (3, 0.05, 10), (50, 0.0, 2), (50, 0.05, 2)] {
        let promise = format!("leave among {nodes}, {loss} lost");
        check(&promise, SECOND, trials, |seed| lossy(seed, nodes, loss));
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn a_leave_among_50_and_200_is_known_within_a_second_even_if_a_fifth_is_lost() {
    for (nodes, loss, trials) in
        [(50, 0.2, size(2, 20)), (200, 0.05, size(1, 6)), (200, 0.2, size(1, 6))]
    {
        let promise = format!("leave among {nodes}, {loss} lost");
        check(&promise, SECOND, trials, |seed| lossy(seed, nodes, loss));
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_can_rejoin_after_leaving() {
    check("coming again after a leave", 2 * SECOND, 5, |seed| {
        let mut cluster = Cluster::quiet(seed, 5);
        let leaver = cluster.any();
        cluster.world.call(leaver, Process::leave);
        cluster.world.run(2 * SECOND);
        cluster.start(leaver);
        cluster.all_see_all(Duration::from_millis(10), 20 * SECOND)
    });
}
