//! Limits on members and memory.

use foca::{Member, State};

use super::net::Settings;
use super::{Net, SECOND, addr, settings};
use crate::MemberState;
use crate::protocol::wire::Id;

#[test]
fn more_members_than_allowed_are_refused() {
    let mut net = Net::new(1);
    for node in 0..5 {
        net.add(Settings { max_members: 3, ..settings(&format!("n{node}")) });
        net.run(5 * SECOND);
    }
    net.run(30 * SECOND);
    assert_eq!(net.core(0).members().active().count(), 3);
    assert_eq!(net.core(4).members().all.len(), 1);
}

#[test]
fn the_dead_are_listed_for_a_while_and_then_no_more() {
    let mut net = Net::of(4, 2);
    net.run(5 * SECOND);
    net.kill(3);
    net.run(25 * SECOND);
    assert_eq!(net.state(0, "n3"), Some(MemberState::Dead));
    net.run(35 * SECOND);
    assert_eq!(net.state(0, "n3"), None);
    // The member is still remembered, so stale gossip cannot revive it.
    assert_eq!(net.core(0).members().all.len(), 3);
    net.run(10 * SECOND);
    assert!(net.is_converged());
}

#[test]
fn ten_thousand_names_that_come_and_go_leave_nothing_behind() {
    let mut net = Net::new(3);
    net.add(Settings { max_members: 500, ..settings("n0") });
    net.add(Settings { max_members: 500, ..settings("n1") });
    net.run(3 * SECOND);
    for round in 0..100 {
        for at in 0..100 {
            let name = format!("job-{}", round * 100 + at);
            let id = Id::new(&name, addr(100 + at), 1).unwrap();
            net.core(0).apply([Member::new(id.clone(), 0, State::Alive)]);
            net.core(0).apply([Member::new(id, 0, State::Down)]);
        }
        net.collect(0);
        net.run(SECOND);
    }
    for node in 0..2 {
        let core = net.core(node);
        assert!(core.known_names() <= 500 + 1024, "{}", core.known_names());
        assert!(core.counters().backlog_updates <= 10_000);
    }
    net.run(400 * SECOND);
    for node in 0..2 {
        assert_eq!(net.core(node).members().all.len(), 2);
        assert_eq!(net.core(node).counters().backlog_updates, 0);
        assert!(net.core(node).known_names() <= 1024 + 1);
    }
}

#[test]
fn packets_from_disallowed_addresses_are_rejected() {
    let mut net = Net::new(4);
    let allowed = crate::AddressFilter::new(|ip| ip == addr(0).ip() || ip == addr(1).ip());
    let strict = |name: &str| Settings { allowed: allowed.clone(), ..settings(name) };
    net.add(strict("n0"));
    net.add(strict("n1"));
    net.run(3 * SECOND);
    assert!(net.is_converged());
    net.add(settings("n2"));
    net.run(15 * SECOND);
    assert_eq!(net.core(0).members().all.len(), 2);
    use crate::protocol::wire::Rejected;
    assert!(net.core(0).counters().rejected(Rejected::Cidr) > 0);
}
