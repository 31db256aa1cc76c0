//! Nodes die, fail, or become slow.

use std::time::Instant;

use doudou_rt::client::Balance;

use crate::fleet::load::Load;
use crate::fleet::process::{Fleet, Node, WAIT_TIMEOUT, say};

/// Waits for a run of 500 calls of which the node gets less than 2 %. Its fair share is 20 %.
fn wait_until_avoided(load: &Load, node: &Node) {
    let start = Instant::now();
    loop {
        let before = node.pings();
        load.wait_for_more(500);
        let received = node.pings() - before;
        if received < 10 {
            return;
        }
        assert!(start.elapsed() < WAIT_TIMEOUT * 2, "the node still gets {received} of 500 calls");
    }
}

#[test]
fn a_node_that_is_killed_fails_no_call() {
    let mut fleet = Fleet::start(5);
    for balance in [Balance::LeastLatency, Balance::RoundRobin] {
        // Gossip takes seconds to detect the crash, so the client must cope meanwhile.
        let load = Load::in_cluster(&fleet, balance);
        load.wait_for_calls(500);
        fleet.nodes[2].end("KILL");
        load.wait_for_more(2000);
        let calls = load.end();
        say(&format!("{balance:?}, one node killed: {} calls", calls.0.len()));
        calls.assert_none_failed();
        fleet.nodes[2].start_again();
    }
}

#[test]
fn a_node_that_becomes_much_slower_is_avoided() {
    // A slow ping must take much longer than scheduling noise times the calls in flight.
    let fleet = Fleet::start(20);
    let load = Load::on(&fleet, Balance::LeastLatency);
    load.wait_for_more(500);
    fleet.nodes[1].tell("slow");
    wait_until_avoided(&load, &fleet.nodes[1]);
    load.end().assert_none_failed();
}

#[test]
fn a_node_that_fails_at_once_is_avoided() {
    let fleet = Fleet::start(5);
    for balance in [Balance::LeastLatency, Balance::RoundRobin] {
        let load = Load::on(&fleet, balance);
        load.wait_for_calls(500);
        let node = &fleet.nodes[3];
        node.tell("failing");
        wait_until_avoided(&load, node);
        let calls = load.end();
        node.tell("well");
        let failed = calls.0.iter().filter(|call| call.answer.is_err()).count();
        // Calls in flight, the five failures before the ejection, and later trials.
        assert!(failed <= 40, "{failed} calls failed");
    }
}
