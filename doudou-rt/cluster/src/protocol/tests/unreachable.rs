//! Nodes that can send but cannot be reached.

use foca::{Member, Message, State};

use super::{Net, SECOND, addr, settings};
use crate::protocol::wire::gossip;
use crate::{EventKind, MemberState};

/// Adds a node that advertises an address which it does not have.
fn add_unreachable(net: &mut Net) -> usize {
    let node = net.add(settings(&format!("lost{}", net.nodes.len())));
    net.nodes[node].addr = addr(100 + node);
    node
}

#[track_caller]
fn assert_no_healthy_node_died(net: &mut Net, observers: usize) {
    for node in 0..observers {
        let mut events = net.core(node).take_events();
        events.retain(|event| event.kind == EventKind::Died && event.member.starts_with('n'));
        assert_eq!(events, [], "at node {node}");
    }
}

#[test]
fn unreachable_nodes_neither_evict_nor_lose_healthy_ones() {
    for healthy in [1, 2, 4] {
        let mut net = Net::of(healthy, 1);
        net.run(3 * SECOND);
        for _ in 0..3 {
            add_unreachable(&mut net);
        }
        net.run(180 * SECOND);
        assert_no_healthy_node_died(&mut net, healthy + 3);
        assert!(net.core(0).counters().deaths >= 3);
        assert_eq!(net.core(0).counters().rejoins, 0);
    }
}

/// Released nodes send these reports when they are unreachable.
#[test]
fn repeated_false_reports_do_not_evict_a_responding_member() {
    for (is_tcp_blocked, later) in [(false, 0), (true, 0), (false, 1)] {
        let mut net = Net::of(4, 2);
        net.run(3 * SECOND);
        net.is_tcp_blocked = is_tcp_blocked;
        for _ in 0..40 {
            let [peer, victim, accuser] = [0, 1, 3].map(|node| net.core(node).id.clone());
            for (state, later) in [(State::Suspect, 0), (State::Down, later)] {
                let update =
                    Member::new(victim.with_generation(victim.generation + later), 0, state);
                for to in [&peer, &victim] {
                    net.core(3).send(to.addr, &gossip(&accuser, 0, to, &update));
                }
            }
            net.core(3).send_message(victim, Message::TurnUndead);
            net.collect(3);
            net.run(SECOND);
        }
        assert_no_healthy_node_died(&mut net, 4);
        assert_eq!(net.state(0, "n1"), Some(MemberState::Alive));
    }
}

#[test]
fn blocked_udp_and_a_wrong_address_get_different_advice() {
    let mut net = Net::of(2, 3);
    let lost = add_unreachable(&mut net);
    net.run(20 * SECOND);
    assert_eq!(net.core(0).probe_problem(), None);
    let problem = net.core(lost).probe_problem().unwrap();
    assert!(problem.contains("GDD_MEM_HOST") && !problem.contains("UDP"), "{problem}");
    net.is_udp_blocked = true;
    net.run(20 * SECOND);
    assert!(net.core(0).probe_problem().unwrap().contains("allow UDP"));
}
