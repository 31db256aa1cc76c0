use std::net::{Ipv6Addr, SocketAddr};
use std::time::Duration;

use doudou_rt::Config;
use doudou_rt::registry::{Discover, Endpoints, EventKind, MemberState, Registry};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use crate::registry::node::{Node, WAIT_TIMEOUT, config};

#[tokio::test]
async fn nodes_find_each_other_through_one_of_them() {
    let first = Node::start(config("a", &[])).await;
    let seeds = [first.gossip().await];
    let mut nodes = vec![first];
    for name in ["b", "c", "d", "e"] {
        nodes.push(Node::start(config(name, &seeds)).await);
    }
    for node in &nodes {
        node.sees_alive(&["a", "b", "c", "d", "e"]).await;
    }
}

#[tokio::test]
async fn a_node_that_stops_is_known_to_have_left() {
    let a = Node::start(config("a", &[])).await;
    let b = Node::start(config("b", &[a.gossip().await])).await;
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
    b.stop().await;
    a.sees_as("b", MemberState::Left).await;
    let kinds: Vec<EventKind> = a
        .registry
        .recent_events()
        .into_iter()
        .filter(|event| &*event.member == "b")
        .map(|event| event.kind)
        .collect();
    assert_eq!(kinds.first(), Some(&EventKind::Joined));
    assert_eq!(kinds.last(), Some(&EventKind::Left));
    assert!(!kinds.contains(&EventKind::Died));
}

#[tokio::test]
async fn a_node_that_vanishes_is_taken_for_dead_and_may_come_back() {
    let a = Node::start(config("a", &[])).await;
    let seeds = [a.gossip().await];
    let b = Node::start(config("b", &seeds)).await;
    a.sees_alive(&["a", "b"]).await;
    drop(b);
    a.sees_as("b", MemberState::Dead).await;
    let b = Node::start(config("b", &seeds)).await;
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
}

#[tokio::test]
async fn unreachable_seeds_are_retried() {
    // Find a free port for the node that starts later.
    let place = Node::start(config("place", &[])).await;
    let seed = place.gossip().await;
    drop(place);
    let b = Node::start(config("b", &[seed])).await;
    assert!(b.answers().await);
    sleep(Duration::from_secs(1)).await;
    let late = Config { host: seed.ip().to_string(), mem_port: seed.port(), ..config("a", &[]) };
    let a = Node::start(late).await;
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
}

#[tokio::test]
async fn a_program_that_only_calls_finds_services_and_leaves() {
    let a = Node::start(config("a", &[])).await;
    let caller = config("caller", &[a.gossip().await]);
    let membership = Registry::join(&caller).await.unwrap();
    timeout(WAIT_TIMEOUT, membership.joined()).await.unwrap();
    let mut endpoints = membership.registry().watch("ping");
    let fits = |endpoints: &Endpoints| match endpoints {
        Endpoints::Known(found) => found.len() == 1,
        Endpoints::Unknown => false,
    };
    let found = timeout(WAIT_TIMEOUT, endpoints.wait_for(fits)).await.unwrap().unwrap().clone();
    let Endpoints::Known(found) = found else { unreachable!() };
    assert_eq!(*found[0].base_url, format!("http://{}", a.address));
    a.sees_alive(&["a", "caller"]).await;
    let nobody = a.registry.watch("caller");
    assert_eq!(*nobody.borrow(), Endpoints::Known([].into()));
    membership.leave().await;
    a.sees_as("caller", MemberState::Left).await;
}

#[tokio::test]
async fn a_client_waits_until_the_first_seed_has_been_tried() {
    let a = Node::start(config("a", &[])).await;
    let seed = a.gossip().await;
    let registry = Registry::new();
    let mut endpoints = registry.watch("Ping");
    assert_eq!(*endpoints.borrow(), Endpoints::Unknown);
    let server = doudou_rt::Server::new(crate::registry::node::Ping).registry(registry);
    let bound = server.config(config("b", &[seed])).bind().await.unwrap();
    let serving = tokio::spawn(bound.serve(std::future::pending()));
    let is_known = |endpoints: &Endpoints| *endpoints != Endpoints::Unknown;
    let first = timeout(WAIT_TIMEOUT, endpoints.wait_for(is_known)).await.unwrap().unwrap().clone();
    let Endpoints::Known(first) = first else { unreachable!() };
    assert!(first.len() == 2, "it begins with all it was told: {first:?}");
    serving.abort();
}

#[tokio::test]
async fn a_node_on_all_interfaces_hears_both_families() {
    let everywhere = |name: &str, seeds: &[_]| Config {
        env: "prod".to_owned(),
        host: String::new(),
        mem_host: "localhost".to_owned(),
        mem_unencrypted: true,
        ..config(name, seeds)
    };
    let a = Node::start(everywhere("a", &[])).await;
    let port = a.gossip().await.port();
    let b = Node::start(config("b", &[SocketAddr::from(([127, 0, 0, 1], port))])).await;
    // Skip this part on hosts without IPv6.
    if TcpListener::bind("[::1]:0").await.is_ok() {
        let seed = SocketAddr::new(Ipv6Addr::LOCALHOST.into(), port);
        let c = Node::start(everywhere("c", &[seed])).await;
        c.sees_alive(&["a", "b", "c"]).await;
        a.sees_alive(&["a", "b", "c"]).await;
        c.stop().await;
        a.sees_as("c", MemberState::Left).await;
    }
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
}

#[cfg(unix)]
#[tokio::test]
async fn a_server_with_a_runtime_for_each_core_is_one_node() {
    let a = Node::start(config("a", &[])).await;
    let server = doudou_rt::Server::new(crate::registry::node::Ping).per_core();
    let b = Node::run(server, config("b", &[a.gossip().await])).await;
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
    assert!(b.answers().await);
    b.stop().await;
    a.sees_as("b", MemberState::Left).await;
}

#[tokio::test]
async fn a_server_that_stands_alone_finds_itself() {
    let mono = Config { mode: doudou_rt::config::Mode::Mono, ..config("a", &[]) };
    let node = Node::start(mono).await;
    let endpoints = node.registry.watch("ping").borrow().clone();
    let Endpoints::Known(found) = endpoints else { panic!("it is known at once") };
    assert_eq!(*found[0].base_url, format!("http://{}", node.address));

    node.stop().await;
}

#[tokio::test]
async fn readiness_waits_for_the_first_join_and_not_for_ever() {
    let a = Node::start(config("a", &[])).await;
    let seed = a.gossip().await;
    let waiting = |name: &str, seed, wait| Config {
        manage_enable: true,
        mem_join_wait: wait,
        ..config(name, &[seed])
    };
    let ready = |address| async move {
        let answer = crate::registry::node::get(address, "/go-doudou/health/ready").await.unwrap();
        answer.starts_with("HTTP/1.1 200")
    };
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let nowhere = silent.local_addr().unwrap();
    let stuck = Node::start(waiting("d", nowhere, Duration::from_secs(3_600))).await;
    let alone = Node::start(waiting("b", nowhere, Duration::from_millis(500))).await;
    let joins = Node::start(waiting("c", seed, Duration::from_secs(3_600))).await;
    assert!(!ready(stuck.address).await);
    joins.sees_alive(&["a", "c"]).await;
    for address in [joins.address, alone.address] {
        let wait = async {
            while !ready(address).await {
                sleep(Duration::from_millis(100)).await;
            }
        };
        timeout(WAIT_TIMEOUT, wait).await.unwrap();
    }
}

#[tokio::test]
async fn a_node_without_seeds_finds_the_members_that_it_wrote_down() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("members");
    let a = Node::start(config("a", &[])).await;
    let remembering = |seeds: &[_]| Config { mem_snapshot: file.clone(), ..config("b", seeds) };
    let b = Node::start(remembering(&[a.gossip().await])).await;
    b.sees_alive(&["a", "b"]).await;
    let is_written = async {
        while !std::fs::read_to_string(&file).is_ok_and(|text| text.ends_with(" a\n")) {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(WAIT_TIMEOUT, is_written).await.unwrap();
    b.stop().await;
    let b = Node::start(remembering(&[])).await;
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
}

#[tokio::test]
async fn a_draining_node_serves_for_the_longer_of_the_drain_and_the_shutdown_delay() {
    let hour = Duration::from_secs(3_600);
    for (mem_drain, shutdown_delay) in [(hour, Duration::ZERO), (Duration::ZERO, hour)] {
        let a = Node::start(config("a", &[])).await;
        let slow = Config { mem_drain, shutdown_delay, ..config("b", &[a.gossip().await]) };
        let b = Node::start(slow).await;
        b.sees_alive(&["a", "b"]).await;
        b.handle.shutdown();
        a.sees(|members| {
            let record = members.get("b").and_then(|member| member.record.clone());
            record.is_some_and(|record| record.draining)
        })
        .await;
        // Enough time for a premature leave to show.
        sleep(Duration::from_millis(500)).await;
        a.sees_alive(&["a", "b"]).await;
        assert!(b.answers().await && !b.handle.is_ready());
    }
}
