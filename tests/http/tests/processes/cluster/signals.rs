//! Reactions to signals. The simulator checks the time bounds, in virtual time.

use std::time::Duration;

use crate::cluster::process::Node;

/// Makes the suspicion timeout outlast any delay on an overloaded machine.
const LONG_SUSPICION: &[(&str, &str)] = &[("GDD_MEM_SUSPICION_MULT", "600")];

/// Three nodes that know each other.
fn three(variables: &[(&str, &str)]) -> [Node; 3] {
    let a = Node::start("a", &[], variables);
    let b = Node::start("b", &[&a], variables);
    let c = Node::start("c", &[&a], variables);
    for node in [&a, &b, &c] {
        node.sees_alive(&["a", "b", "c"]);
    }
    [a, b, c]
}

#[test]
fn a_node_that_is_terminated_leaves_and_exits_with_0() {
    let [a, mut b, c] = three(LONG_SUSPICION);
    b.signal("TERM");
    assert_eq!(b.exit_code(), Some(0));
    for node in [&a, &c] {
        node.sees_as("b", "left");
        let past = node.member("b").unwrap().past;
        assert!(past.ends_with("left") && !past.contains("died"), "{past}");
    }
    // Gossip must not revive it.
    std::thread::sleep(Duration::from_secs(3));
    assert_eq!(a.member("b").unwrap().state, "left");
}

#[test]
fn a_node_that_is_killed_is_declared_dead_and_can_rejoin() {
    let [a, mut b, c] = three(&[]);
    b.signal("KILL");
    b.exit_code();
    for node in [&a, &c] {
        node.sees_as("b", "dead");
    }
    let b = Node::start("b", &[&a], &[]);
    for node in [&a, &b, &c] {
        node.sees_alive(&["a", "b", "c"]);
    }
}

#[test]
fn a_node_that_is_killed_and_restarted_at_once_was_never_dead() {
    let [a, mut b, c] = three(LONG_SUSPICION);
    b.signal("KILL");
    b.exit_code();
    // Restart at another address, as a container does.
    let again = Node::start("b", &[&a], &[]);
    again.sees_alive(&["a", "b", "c"]);
    for node in [&a, &c] {
        node.sees_alive(&["a", "b", "c"]);
        let past = node.member("b").unwrap().past;
        assert!(!past.contains("died") && !past.contains("left"), "{past}");
    }
}

#[test]
fn a_node_paused_within_the_suspicion_timeout_is_not_declared_dead() {
    let [a, b, c] = three(LONG_SUSPICION);
    b.signal("STOP");
    a.sees_as("b", "suspect");
    b.signal("CONT");
    for (node, others) in [(&a, ["b", "c"]), (&c, ["a", "b"]), (&b, ["a", "c"])] {
        node.sees_alive(&["a", "b", "c"]);
        for other in others {
            let past = node.member(other).unwrap().past;
            assert!(!past.contains("died"), "{}: {other} {past}", node.ip);
        }
    }
}

#[test]
fn a_node_paused_too_long_is_declared_dead_and_rejoins() {
    let [a, b, c] = three(&[]);
    b.signal("STOP");
    a.sees_as("b", "dead");
    b.signal("CONT");
    for node in [&a, &b, &c] {
        node.sees_alive(&["a", "b", "c"]);
    }
    for (node, other) in [(&a, "c"), (&c, "a"), (&b, "a"), (&b, "c")] {
        let past = node.member(other).unwrap().past;
        assert!(!past.contains("died"), "{}: {other} {past}", node.ip);
    }
}

#[test]
fn a_second_signal_ends_a_node_that_drains_at_once() {
    let a = Node::start("a", &[], &[("GDD_MEM_DRAIN", "1h")]);
    let mut b = Node::start("b", &[&a], &[("GDD_MEM_DRAIN", "1h")]);
    b.sees_alive(&["a", "b"]);
    b.signal("TERM");
    a.waits_for("b draining", |members| members.iter().any(|member| member.is_draining));
    assert!(b.get("/ping").is_some(), "a draining node still serves");
    b.signal("TERM");
    assert_eq!(b.exit_code(), Some(1));
}
