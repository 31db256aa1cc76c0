//! Shares after failures and membership changes, for each strategy and two to ten nodes.

use super::*;

const CALL_DURATION: Duration = Duration::from_millis(5);

/// Makes sequential calls of 5 ms with the keys `0..calls`. Returns the share of `n0`.
fn share(cluster: &Cluster, calls: u32) -> f64 {
    let call = |key: &u32| {
        let pick = cluster.pick_key(u64::from(*key));
        let is_first = &**pick.base_url() == "http://n0:6060";
        cluster.env.pass(CALL_DURATION);
        pick.finish(Outcome::Success);
        is_first
    };
    (0..calls).filter(call).count() as f64 / f64::from(calls)
}

/// Makes successful calls until `n0` is picked.
fn pick_first(cluster: &Cluster, route: u64) -> Pick<Virtual> {
    for _ in 0..1000 {
        let pick = cluster.balancer.pick(&PickRequest { route, ..PickRequest::default() }).unwrap();
        if name(&pick) == "n0" {
            return pick;
        }
        cluster.env.pass(CALL_DURATION);
        pick.finish(Outcome::Success);
    }
    panic!("n0 is never picked");
}

#[test]
fn the_share_returns_after_each_kind_of_failure() {
    let retry_after =
        |seconds| Some(Outcome::Failed { retry_after: Some(Duration::from_secs(seconds)) });
    // Name, route, count, duration in ms, outcome (`None` cancels), seconds until the full share.
    let faults = [
        ("one error", 0, 1, 5, Some(FAILED), 1),
        ("short Retry-After", 0, 1, 5, retry_after(1), 1),
        ("long Retry-After", 0, 1, 5, retry_after(3600), 5),
        ("timeout", 0, 1, 15_000, Some(FAILED), 3),
        ("cancelled call", 0, 1, 15_000, None, 3),
        ("slow response", 0, 1, 15_000, Some(Outcome::Success), 3),
        ("slow method", 64, 1, 15_000, Some(Outcome::Success), 0),
        ("refused connection", 0, 1, 5, Some(Outcome::Unreachable), 11),
        ("five errors", 0, 5, 5, Some(FAILED), 11),
    ];
    for (balance, nodes) in
        ALL.into_iter().flat_map(|balance| (2..=10).map(move |nodes| (balance, nodes)))
    {
        let cluster = Cluster::new(balance, &numbered(nodes));
        let before = share(&cluster, 2000);
        for (fault, route, count, millis, outcome, seconds) in faults {
            cluster.env.pass(Duration::from_secs(40));
            for _ in 0..count {
                let pick = pick_first(&cluster, route);
                cluster.env.pass(Duration::from_millis(millis));
                if let Some(outcome) = outcome {
                    pick.finish(outcome);
                }
            }
            share(&cluster, seconds * 200);
            let ratio = share(&cluster, 600) / before;
            assert!((0.65..1.4).contains(&ratio), "{balance:?}, {nodes} nodes, {fault}: {ratio}");
        }
    }
}

#[test]
fn a_long_call_does_not_divert_other_methods() {
    let cluster = Cluster::new(Balance::LeastLatency, &numbered(2));
    let _long = pick_first(&cluster, 7);
    assert!(share(&cluster, 500) > 0.4);
}

#[test]
fn a_faster_canary_keeps_to_its_weight() {
    let cluster = Cluster::new(Balance::LeastLatency, &[weighing("n0", 1), weighing("n1", 20)]);
    let mut canary_calls = 0;
    for _ in 0..1000 {
        // Concurrent calls make the old node look busier too.
        let (canary, old): (Vec<_>, Vec<_>) =
            (0..3).map(|_| cluster.pick()).partition(|pick| name(pick) == "n0");
        canary_calls += canary.len();
        for picks in [canary, old] {
            cluster.env.pass(CALL_DURATION);
            picks.into_iter().for_each(|pick| pick.finish(Outcome::Success));
        }
    }
    // Its weight is worth 143 of the 3,000 calls.
    assert!((100..200).contains(&canary_calls), "{canary_calls}");
}

#[test]
fn slow_start_never_overloads_the_old_nodes() {
    for (balance, nodes) in
        ALL[..3].iter().flat_map(|balance| (2..=10).map(move |nodes| (*balance, nodes)))
    {
        for old in [1, nodes / 2] {
            let slow_start = Some(Duration::MAX);
            let options = BalanceOptions { balance, slow_start, ..BalanceOptions::default() };
            let cluster = Cluster::with(options, &numbered(old));
            cluster.env.pass(Duration::from_secs(11));
            cluster.know(&numbered(nodes));
            let load = share(&cluster, 3000) * nodes as f64;
            // The bound is 1.2, and the sample is random.
            assert!((1.05..1.35).contains(&load), "{balance:?}, {old} of {nodes}: {load}");
        }
    }
}

#[test]
fn a_change_of_one_node_moves_no_keys_between_the_others() {
    for nodes in [3, 10] {
        let others: Vec<_> =
            (1..nodes).map(|number| weighing(&format!("n{number}"), number % 3 + 1)).collect();
        let cluster = Cluster::new(Balance::ConsistentHash, &others);
        let owners = || (0..1000).map(|key| name(&cluster.pick_key(key))).collect::<Vec<_>>();
        let before = owners();
        for weight in [1, 4, 50] {
            cluster.know(&[&others[..], &[weighing("n0", weight)]].concat());
            assert!(owners().iter().zip(&before).all(|(now, before)| now == before || now == "n0"));
            let total = weight + others.iter().map(|other| other.weight).sum::<u32>();
            let ratio = share(&cluster, 2000) * f64::from(total) / f64::from(weight);
            assert!((0.75..1.25).contains(&ratio), "{nodes} nodes, weight {weight}: {ratio}");
        }
    }
}

#[test]
fn a_zone_whose_only_node_was_ejected_gets_its_traffic_back() {
    for balance in ALL {
        let options = BalanceOptions { balance, zone: "x".into(), ..BalanceOptions::default() };
        let cluster = Cluster::with(options, &[in_zone("n0", "x"), in_zone("n1", "y")]);
        pick_first(&cluster, 0).finish(Outcome::Unreachable);
        assert_eq!((share(&cluster, 200), share(&cluster, 200)), (0.0, 1.0), "{balance:?}");
    }
}
