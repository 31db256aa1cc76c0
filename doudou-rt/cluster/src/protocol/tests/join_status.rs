//! The reasons that a node and its seed give for a failed join.

use super::*;
use crate::{JoinFailure, JoinState, JoinStatus, OnConflict, Seed, Settings};

fn failure(net: &mut Net, node: usize) -> JoinFailure {
    match net.core(node).join_status().state {
        JoinState::Failed(failure) => failure,
        other => panic!("the state is {other:?}"),
    }
}

fn seed(node: usize) -> Seed {
    Seed { host: addr(node).ip().to_string(), port: addr(node).port() }
}

#[test]
fn both_sides_name_the_cause_of_a_rejection_until_it_ends() {
    let small = |name| Settings { max_members: 2, ..settings(name) };
    for (newcomer, own_advice, seed_cause) in [
        (sealed("new"), "GDD_MEM_SECRET_KEY", "the sender uses encryption"),
        (Settings { cluster: "other".into(), ..settings("new") }, "GDD_MEM_CLUSTER", "label"),
        (settings("n1"), "GDD_MEM_NAME", "name is taken: n1"),
        (settings("new"), "GDD_MEM_MAX_MEMBERS", "too many members"),
    ] {
        let mut net = Net::new(1);
        net.add(small("n0"));
        net.add(small("n1"));
        net.run(3 * SECOND);
        // A seed that is down must not hide the rejection.
        let node = net.add(Settings { seeds: vec![seed(0), seed(9)], ..newcomer });
        let mut since = None;
        for _ in 0..20 {
            net.run(5 * SECOND);
            let own = failure(&mut net, node);
            assert!(own.is_rejection && own.advice.contains(own_advice), "{own}");
            let [rejected] = &net.core(0).join_status().rejected[..] else { panic!("{own}") };
            assert_eq!(rejected.from, addr(node).ip());
            assert!(rejected.cause.contains(seed_cause), "{rejected}");
            assert_eq!(*since.get_or_insert(rejected.since), rejected.since);
        }
        net.kill(node);
        net.run(31 * SECOND);
        assert_eq!(net.core(0).join_status().rejected, []);
    }
}

#[test]
fn a_rejection_ends_when_the_corrected_node_joins() {
    let mut net = Net::of(2, 5);
    net.run(3 * SECOND);
    let wrong = net.add(sealed("new"));
    net.run(3 * SECOND);
    assert_eq!(net.core(0).join_status().rejected.len(), 1);
    net.kill(wrong);
    net.add_at(addr(wrong), settings("new"), 0);
    net.run(SECOND);
    assert_eq!(net.core(0).join_status().rejected, []);
}

#[test]
fn a_missing_seed_is_named_until_it_starts() {
    let mut net = Net::new(2);
    let node = net.add_at(addr(5), settings("early"), 0);
    net.run(60 * SECOND);
    let own = failure(&mut net, node);
    assert!(!own.is_rejection && own.cause.contains(&addr(0).to_string()), "{own}");
    assert!(!net.core(node).join_status().has_joined);

    net.add_at(addr(0), settings("seed"), 0);
    net.run(11 * SECOND);
    let joined = JoinStatus { state: JoinState::Joined, has_joined: true, ..JoinStatus::default() };
    assert_eq!(net.core(node).join_status(), joined);
}

#[test]
fn the_first_node_has_no_failure_before_or_after_its_peers() {
    let mut net = Net::of(1, 3);
    net.run(20 * SECOND);
    let alone = JoinStatus { is_own_only_seed: true, ..JoinStatus::default() };
    assert_eq!(net.core(0).join_status(), alone);
    let peer = net.add(settings("n1"));
    net.run(SECOND);
    assert_eq!(net.core(0).join_status().state, JoinState::Joined);
    net.kill(peer);
    net.run(40 * SECOND);
    let status = net.core(0).join_status();
    assert_eq!((status.state, status.has_joined), (JoinState::Alone, true));
}

#[test]
fn nodes_with_the_default_name_add_their_port_and_count_as_no_rejection() {
    let mut net = Net::new(4);
    for _ in 0..3 {
        let on_conflict = OnConflict::Suffix;
        net.add(Settings { has_default_name: true, on_conflict, ..settings("host") });
        net.run(3 * SECOND);
    }
    let port = record("").port;
    let names: Vec<_> = (0..3).map(|node| net.core(node).members().this.to_string()).collect();
    assert_eq!(names, ["host".to_owned(), format!("host-{port}"), format!("host-{port}-2")]);
    assert_eq!(net.core(0).join_status().rejected, []);
}

/// A request with the old name may reach a seed, even the node itself, after it has a new one.
#[test]
fn a_late_request_of_a_renamed_node_is_no_rejection() {
    let mut net = Net::new(6);
    let unnamed =
        || Settings { has_default_name: true, on_conflict: OnConflict::Suffix, ..settings("host") };
    net.add(unnamed());
    let renamed = net.add(unnamed());
    net.run(3 * SECOND);
    for seed in [0, renamed] {
        net.core(seed).note_rejected_join(addr(renamed), "the node name is taken".to_owned(), "");
        assert_eq!(net.core(seed).join_status().rejected, []);
    }
}

#[test]
fn a_node_is_its_own_only_seed_if_all_seeds_resolve_to_it() {
    let named = |host: &str| Seed { host: host.to_owned(), port: addr(0).port() };
    for (seeds, expected) in [
        (vec![seed(0)], true),
        (vec![seed(0), named("own.test")], true),
        (vec![], false),
        (vec![seed(0), seed(7)], false),
        (vec![seed(0), named("both.test")], false),
        (vec![seed(0), named("missing.test")], false),
    ] {
        let mut net = Net::new(1);
        net.hosts.insert("own.test".to_owned(), vec![addr(0)]);
        net.hosts.insert("both.test".to_owned(), vec![addr(0), addr(7)]);
        let node = net.add(Settings { seeds: seeds.clone(), ..settings("n0") });
        net.core(node).set_snapshot_peers(vec![addr(7)]);
        let mut was_ever = false;
        for _ in 0..3000 {
            net.run(SECOND / 1000);
            was_ever |= net.core(node).join_status().is_own_only_seed;
        }
        let is_now = net.core(node).join_status().is_own_only_seed;
        assert_eq!([was_ever, is_now], [expected; 2], "{seeds:?}");
    }
}
