//! Ejection and restoration of failing nodes.

use super::*;

const ROUND_ROBIN: [Balance; 2] = [Balance::RoundRobin, Balance::WeightedRoundRobin];

/// Returns an outcome function under which only `victim` fails.
fn fails(victim: &str) -> impl Fn(&str) -> Outcome {
    move |node| if node == victim { FAILED } else { Outcome::Success }
}

#[test]
fn five_consecutive_failures_eject_a_node() {
    for balance in ROUND_ROBIN {
        let cluster = Cluster::new(balance, &numbered(3));
        let shares = count((0..300).map(|_| cluster.request(fails("n1"))));
        assert_eq!(shares["n1"], 5, "{balance:?} {shares:?}");
    }
}

#[test]
fn a_success_resets_the_consecutive_failure_count() {
    let cluster = Cluster::new(Balance::RoundRobin, &numbered(2));
    for number in 0..8 {
        let victim = if number % 5 == 4 { "nobody" } else { "n0" };
        cluster.request(fails(victim));
        cluster.request(fails(victim));
    }
    assert!(!cluster.is_ejected("n0"));
}

#[test]
fn an_unreachable_node_is_ejected_immediately() {
    for balance in ALL {
        let cluster = Cluster::new(balance, &numbered(3));
        let dead = |node: &str| if node == "n1" { Outcome::Unreachable } else { Outcome::Success };
        let shares = count((0..300).map(|_| cluster.request(dead)));
        assert_eq!(shares["n1"], 1, "{balance:?} {shares:?}");
    }
}

#[test]
fn an_ejected_node_gets_one_trial_request_at_a_time() {
    for balance in ALL {
        let cluster = Cluster::new(balance, &numbered(2));
        cluster.eject("n0");
        cluster.env.pass(Duration::from_secs(1));
        let held: Vec<_> = (0..50).map(|_| cluster.pick()).collect();
        assert_eq!(count(held.iter().map(name))["n0"], 1, "{balance:?}");
        // A cancelled trial frees the slot.
        drop(held);
        let held: Vec<_> = (0..50).map(|_| cluster.pick()).collect();
        assert_eq!(count(held.iter().map(name))["n0"], 1, "{balance:?}");
        for pick in held {
            pick.finish(Outcome::Success);
        }
        assert!(!cluster.is_ejected("n0"), "{balance:?}");
    }
}

#[test]
fn ejection_time_doubles_up_to_a_maximum() {
    let cluster = Cluster::new(Balance::RoundRobin, &numbered(2));
    cluster.eject("n0");
    for seconds in [1, 2, 4, 8, 16, 32, 32] {
        cluster.env.pass(Duration::from_millis(seconds * 1000 - 100));
        let early = count((0..10).map(|_| cluster.request(fails("n0"))));
        assert_eq!(early.get("n0"), None, "before {seconds} s");
        cluster.env.pass(Duration::from_millis(100));
        // Most of its turns are diverted.
        let tried = count((0..70).map(|_| cluster.request(fails("n0"))));
        assert_eq!(tried["n0"], 1, "after {seconds} s");
    }
}

#[test]
fn ejection_time_resets_after_a_healthy_period() {
    let cluster = Cluster::new(Balance::RoundRobin, &numbered(2));
    for _ in 0..2 {
        cluster.eject("n0");
        cluster.env.pass(Duration::from_secs(1));
        cluster.shares(100);
        assert!(!cluster.is_ejected("n0"));
        cluster.env.pass(Duration::from_secs(40));
    }
}

#[test]
fn a_restored_node_gets_a_slow_start() {
    let cluster = Cluster::new(Balance::LeastLatency, &numbered(4));
    cluster.shares(100);
    let dead = |node: &str| if node == "n0" { Outcome::Unreachable } else { Outcome::Success };
    while cluster.request(dead) != "n0" {}
    cluster.env.pass(Duration::from_secs(1));
    let at_first = cluster.shares(200).get("n0").copied().unwrap_or(0);
    assert!((1..30).contains(&at_first), "{at_first}");
    cluster.env.pass(Duration::from_secs(10));
    let shares = cluster.shares(1000);
    assert!(shares["n0"] > 150, "{shares:?}");
}

#[test]
fn outcomes_of_requests_started_before_an_ejection_are_ignored() {
    let cluster = Cluster::new(Balance::RoundRobin, &numbered(2));
    let late: Vec<_> = (0..40).map(|_| cluster.pick()).collect();
    cluster.eject("n0");
    let mut bad = Vec::new();
    let mut good = Vec::new();
    for (number, pick) in late.into_iter().filter(|pick| name(pick) == "n0").enumerate() {
        if number % 2 == 0 { bad.push(pick) } else { good.push(pick) }
    }
    good.into_iter().for_each(|pick| pick.finish(Outcome::Success));
    assert!(cluster.is_ejected("n0"));
    cluster.env.pass(Duration::from_secs(1));
    cluster.shares(2);
    assert!(!cluster.is_ejected("n0"));
    bad.into_iter().for_each(|pick| pick.finish(FAILED));
    assert!(!cluster.is_ejected("n0"));
    // Old failures do not count as consecutive ones either.
    while cluster.request(fails("n0")) != "n0" {}
    assert!(!cluster.is_ejected("n0"));
}

#[test]
fn at_most_half_of_the_nodes_are_ejected() {
    for balance in ALL {
        for nodes in 0..8 {
            let cluster = Cluster::new(balance, &numbered(nodes));
            for number in 0..500 {
                let outcome = if number % 3 == 0 { FAILED } else { Outcome::Unreachable };
                if nodes > 0 {
                    cluster.request(|_| outcome);
                }
                cluster.env.pass(Duration::from_millis(10));
                assert!(cluster.out() <= nodes / 2, "{balance:?}: {} of {nodes}", cluster.out());
            }
            if nodes > 0 {
                assert_eq!(cluster.out(), nodes / 2, "{balance:?} {nodes}");
                // All nodes are restored once they succeed.
                cluster.env.pass(Duration::from_secs(32));
                for _ in 0..200 * nodes {
                    cluster.request(|_| Outcome::Success);
                }
                assert_eq!(cluster.out(), 0, "{balance:?} {nodes}");
            }
        }
    }
}

#[test]
fn ejected_nodes_are_restored_when_healthy_nodes_leave() {
    for balance in ALL {
        let cluster = Cluster::new(balance, &numbered(4));
        cluster.eject("n0");
        cluster.eject("n1");
        cluster.know(&numbered(2));
        drop(cluster.pick());
        assert_eq!(cluster.out(), 1, "{balance:?}");
        assert!(cluster.is_ejected("n1"), "{balance:?}: the first comes in first");
    }
}

#[test]
fn an_ejected_node_is_the_last_resort_for_a_retry() {
    for balance in ALL {
        let cluster = Cluster::new(balance, &numbered(2));
        let dead = |node: &str| if node == "n0" { Outcome::Unreachable } else { Outcome::Success };
        while cluster.request(dead) != "n0" {}
        let first = cluster.pick();
        let second = cluster.pick_but(&[first.node()]);
        assert_eq!((&*name(&first), &*name(&second)), ("n1", "n0"), "{balance:?}");
        // A success restores the node before its ejection expires.
        second.finish(Outcome::Success);
        assert!(!cluster.is_ejected("n0"), "{balance:?}");
    }
}

#[test]
fn a_node_that_fails_half_of_its_requests_is_ejected() {
    for balance in ROUND_ROBIN {
        let cluster = Cluster::new(balance, &numbered(5));
        let mut turn = 0;
        for _ in 0..500 {
            let pick = cluster.pick();
            let is_victim = name(&pick) == "n2";
            turn += usize::from(is_victim);
            cluster.env.pass(Duration::from_millis(1));
            pick.finish(if is_victim && turn % 2 == 0 { FAILED } else { Outcome::Success });
        }
        assert!(cluster.is_ejected("n2"), "{balance:?}");
        assert!(turn < 60, "{balance:?}: only after {turn} requests");
    }
}

#[test]
fn equal_failure_rates_eject_no_node() {
    let cluster = Cluster::new(Balance::RoundRobin, &numbered(5));
    for number in 0..5000 {
        let outcome = if number / 5 % 2 == 0 { FAILED } else { Outcome::Success };
        cluster.request(|_| outcome);
        assert_eq!(cluster.out(), 0);
    }
}
