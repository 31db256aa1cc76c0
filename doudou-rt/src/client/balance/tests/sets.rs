//! Changing endpoint lists, states and zones.

use super::*;

#[test]
fn pick_fails_without_nodes() {
    for balance in ALL {
        let cluster = Cluster::new(balance, &[]);
        assert_eq!(cluster.balancer.pick(&PickRequest::default()).unwrap_err(), NoNode::None);
        cluster.know(&numbered(1));
        assert_eq!(cluster.succeed(), "n0");
        cluster.know(&[]);
        assert_eq!(cluster.balancer.pick(&PickRequest::default()).unwrap_err(), NoNode::None);
    }
}

#[tokio::test(start_paused = true)]
async fn calls_wait_for_the_first_discovery_result() {
    let (provider, receiver) = watch::channel(Endpoints::Unknown);
    let balancer = Balancer::within(receiver, BalanceOptions::default(), Virtual::new(1));
    assert_eq!(balancer.pick(&PickRequest::default()).unwrap_err(), NoNode::None);
    let waiting = tokio::time::timeout(Duration::from_secs(60), balancer.known());
    assert!(waiting.await.is_err());
    provider.send_replace(Endpoints::Known(numbered(1).into()));
    balancer.known().await;
    assert!(balancer.pick(&PickRequest::default()).is_ok());
    balancer.known().await;
}

#[tokio::test]
async fn calls_dont_wait_for_a_provider_that_is_gone() {
    let (provider, receiver) = watch::channel(Endpoints::Unknown);
    let balancer = Balancer::within(receiver, BalanceOptions::default(), Virtual::new(1));
    drop(provider);
    balancer.known().await;
    assert_eq!(balancer.pick(&PickRequest::default()).unwrap_err(), NoNode::None);
}

#[test]
fn the_last_endpoints_outlive_the_provider() {
    let Cluster { provider, balancer, .. } = Cluster::new(Balance::RoundRobin, &numbered(1));
    provider.send_replace(Endpoints::Known(numbered(3).into()));
    drop(provider);
    let went = count((0..9).map(|_| name(&balancer.pick(&PickRequest::default()).unwrap())));
    assert_eq!(went.len(), 3);
}

#[test]
fn suspect_nodes_get_a_tenth_of_their_weight() {
    let endpoints = [endpoint("a"), in_state("b", EndpointState::Suspect), endpoint("c")];
    for balance in [Balance::RoundRobin, Balance::WeightedRoundRobin, Balance::LeastLatency] {
        let shares = Cluster::new(balance, &endpoints).shares(2100);
        assert!((70..130).contains(&shares["b"]), "{balance:?} {shares:?}");
    }
    let cluster = Cluster::new(Balance::ConsistentHash, &endpoints);
    let shares = count((0..2100).map(|key| name(&cluster.pick_key(key))));
    assert!((30..250).contains(&shares["b"]), "{shares:?}");
}

#[test]
fn suspect_nodes_are_used_when_all_nodes_are_suspect() {
    for balance in ALL {
        let suspect = |name| in_state(name, EndpointState::Suspect);
        let shares = Cluster::new(balance, &[suspect("a"), suspect("b")]).shares(200);
        assert_eq!(shares.len(), 2, "{balance:?} {shares:?}");
    }
}

#[test]
fn draining_and_zero_weight_nodes_are_a_last_resort() {
    let draining = in_state("d", EndpointState::Draining);
    let weightless = weighing("w", 0);
    for balance in ALL {
        let all = [draining.clone(), weightless.clone(), endpoint("a")];
        let cluster = Cluster::new(balance, &all);
        assert_eq!(cluster.shares(100)["a"], 100, "{balance:?}");
        let first = cluster.pick();
        let second = cluster.pick_but(&[first.node()]);
        assert_eq!(name(&second), "w", "{balance:?}");
        assert_eq!(name(&cluster.pick_but(&[first.node(), second.node()])), "d", "{balance:?}");
        cluster.know(&all[..2]);
        assert_eq!(cluster.shares(100)["w"], 100, "{balance:?}");
        cluster.know(&all[..1]);
        assert_eq!(cluster.shares(100)["d"], 100, "{balance:?}");
    }
}

#[test]
fn ejection_state_is_tied_to_the_endpoint_id() {
    let cluster = Cluster::new(Balance::LeastLatency, &numbered(4));
    cluster.eject("n1");
    let mut endpoints = numbered(5);
    endpoints[1].weight = 7;
    cluster.know(&endpoints);
    cluster.succeed();
    assert!(cluster.is_ejected("n1"));
    endpoints[1].id = "n1 again".into();
    cluster.know(&endpoints);
    cluster.succeed();
    assert!(!cluster.is_ejected("n1"));
}

#[test]
fn a_new_node_gets_a_slow_start() {
    for balance in [Balance::LeastLatency, Balance::RoundRobin, Balance::WeightedRoundRobin] {
        let cluster = Cluster::new(balance, &numbered(4));
        let newcomer = |seconds: u64| {
            cluster.env.pass(Duration::from_millis(seconds * 1000 - 500));
            let shares = cluster.shares(1000);
            shares.get("n4").copied().unwrap_or(0)
        };
        cluster.shares(1000);
        cluster.env.pass(Duration::from_secs(10));
        cluster.know(&numbered(5));
        let at_once = cluster.shares(100).get("n4").copied().unwrap_or(0);
        assert!(at_once < 10, "{balance:?} {at_once}");
        let shares = [newcomer(2), newcomer(3), newcomer(8)];
        assert!((10..110).contains(&shares[0]), "{balance:?} {shares:?}");
        assert!((60..190).contains(&shares[1]), "{balance:?} {shares:?}");
        assert!((140..260).contains(&shares[2]), "{balance:?} {shares:?}");
    }
}

#[test]
fn initial_nodes_skip_slow_start() {
    let cluster = Cluster::new(Balance::RoundRobin, &numbered(1));
    cluster.know(&numbered(5));
    assert_eq!(cluster.shares(5).len(), 5);
}

fn zoned(balance: Balance, near: usize, far: usize) -> Cluster {
    let options = BalanceOptions { balance, zone: "x".into(), ..BalanceOptions::default() };
    let endpoints: Vec<Endpoint> = (0..near)
        .map(|number| in_zone(&format!("near{number}"), "x"))
        .chain((0..far).map(|number| in_zone(&format!("far{number}"), "y")))
        .collect();
    Cluster::with(options, &endpoints)
}

fn near(shares: &HashMap<String, usize>) -> usize {
    shares.iter().filter(|(name, _)| name.starts_with("near")).map(|(_, share)| share).sum()
}

#[test]
fn the_local_zone_is_preferred_up_to_its_capacity() {
    for balance in ALL {
        assert_eq!(near(&zoned(balance, 3, 3).shares(300)), 300, "{balance:?}");
        assert_eq!(near(&zoned(balance, 4, 2).shares(300)), 300, "{balance:?}");
        // A zone needs five of the ten nodes for its traffic, so one node keeps a fifth.
        let alone = zoned(balance, 1, 9).shares(3000);
        assert!((500..700).contains(&near(&alone)), "{balance:?} {alone:?}");
        assert_eq!(near(&zoned(balance, 0, 3).shares(300)), 0, "{balance:?}");
    }
}

#[test]
fn zone_traffic_drops_on_ejection_and_returns_on_recovery() {
    let cluster = zoned(Balance::RoundRobin, 4, 4);
    cluster.eject("near0");
    cluster.eject("near1");
    // The zone needs three of the six healthy nodes, so two keep two thirds.
    let shares = cluster.shares(500);
    assert!((260..420).contains(&near(&shares)), "{shares:?}");
    cluster.env.pass(Duration::from_secs(1));
    let shares = cluster.shares(2000);
    assert!(near(&shares) > 1800, "{shares:?}");
    assert_eq!(cluster.out(), 0);
}

#[test]
fn a_key_stays_in_a_zone_too() {
    let cluster = zoned(Balance::ConsistentHash, 1, 9);
    for key in 0..500 {
        assert_eq!(name(&cluster.pick_key(key)), name(&cluster.pick_key(key)));
    }
}
