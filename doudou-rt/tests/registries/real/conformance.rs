//! The promises of every registry. No call may fail while a ready node exists.

use std::time::Duration;

use doudou_rt::registry::{Discover, EndpointState};
use doudou_rt::{Config, Server};

use super::backend::{Backend, Registry};
use super::instance::{Instance, Users, answering, client, count_alive, standalone};
use crate::registries::listed;
use crate::registry::node::Node;
use crate::registry::rollouts::system::{
    Orders, Stock, Traffic, findings, findings_from, is_ready, until,
};

/// Makes a test of each scenario for each registry. Each has a process of its own, because an
/// overview shows the outages of the whole process.
macro_rules! on_each_registry {
    ($($scenario:ident),* $(,)?) => {
        $(mod $scenario {
            use doudou_test_support::ran_in_own_process;

            use super::super::{consul::Agent, nacos::Group};
            use super::{Backend, Registry};

            #[tokio::test]
            async fn on_etcd() {
                if !ran_in_own_process() {
                    let process = crate::etcd::process::Process::start().await;
                    super::$scenario(Backend::new(Registry::Etcd(process)).await).await;
                }
            }

            #[tokio::test]
            async fn on_consul() {
                if !ran_in_own_process() {
                    let agent = Agent::start().await;
                    super::$scenario(Backend::new(Registry::Consul(agent)).await).await;
                }
            }

            #[tokio::test]
            async fn on_nacos() {
                if let Some(group) = Group::new_or_skip() && !ran_in_own_process() {
                    super::$scenario(Backend::new(Registry::Nacos(group)).await).await;
                }
            }
        })*
    };
}

on_each_registry!(
    an_endpoint_arrives_whole,
    the_probe_waits_for_the_registration,
    a_single_replica_is_replaced,
    a_successor_keeps_its_entry,
    a_crashed_node_is_removed,
    an_unready_node_gets_no_calls,
    two_services_swap_their_ports,
    the_registry_stops_until_its_entries_expire,
    the_registry_restarts_empty,
);

async fn an_endpoint_arrives_whole(backend: Backend) {
    let config = Config {
        route_root_path: "/api".parse().unwrap(),
        weight: 3,
        mem_zone: "eu-1".into(),
        service_name: "Shop".into(),
        ..standalone("a")
    };
    let server = Server::new(Stock::<true>("a")).announce(backend.provider());
    let node = Node::run(server, config).await;
    let provider = backend.provider();
    for name in ["Stock", "Shop"] {
        let found = listed(&mut provider.watch(name), |all| count_alive(all) == 1).await;
        assert_eq!(*found[0].base_url, format!("http://{}/api", node.address));
        assert_eq!((found.len(), found[0].weight, &*found[0].zone), (1, 3, "eu-1"));
    }
    assert_eq!(answering(&provider).await, ["a"]);
}

async fn the_probe_waits_for_the_registration(backend: Backend) {
    let start = async |name, mem_join_wait| {
        let server = Server::new(Stock::<true>(name)).announce(backend.provider());
        Node::run(server, Config { mem_join_wait, ..standalone(name) }).await
    };
    backend.proxy.cut();
    let patient = start("patient", Duration::from_hours(1)).await;
    let hasty = start("hasty", Duration::from_secs(1)).await;
    until("the wait has passed", async || is_ready(&hasty).await).await;
    assert!(!is_ready(&patient).await);

    backend.proxy.open();
    until("the server is registered", async || is_ready(&patient).await).await;
    listed(&mut backend.provider().watch("Stock"), |all| count_alive(all) == 2).await;
}

async fn a_single_replica_is_replaced(backend: Backend) {
    let provider = backend.provider();
    let mut endpoints = provider.watch("Stock");
    let mut stock = Instance::stock("first", backend.provider()).await;
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    // A POST is never repeated, so it also shows a request that is cut off.
    let mut traffic = Traffic::start(client(&provider), "/discount");
    for name in ["second", "third", "fourth"] {
        let next = Instance::stock(name, backend.provider()).await;
        std::mem::replace(&mut stock, next).stop().await;
        traffic.assert_flows().await;
        assert_eq!(answering(&provider).await, [name]);
    }

    // The last node leaves an empty list, but gets no grace period.
    drop(traffic);
    stock.stop().await;
    listed(&mut endpoints, |all| {
        assert!(all.iter().all(|endpoint| endpoint.state != EndpointState::Suspect), "{all:?}");
        all.is_empty()
    })
    .await;
}

async fn a_successor_keeps_its_entry(backend: Backend) {
    // The old server registers the port of the new one, as if both shared a socket.
    let new_config = standalone("stock");
    let old_config = Config { port: 6061, ..new_config.clone() };
    let old = Server::new(Stock::<true>("old")).published_ports("6060:6061");
    let old = Node::run(old.announce(backend.provider()), old_config).await;
    let mut endpoints = backend.provider().watch("Stock");
    let old_id = listed(&mut endpoints, |all| count_alive(all) == 1).await[0].id.clone();
    let _new = Instance::start(Stock::<true>("new"), backend.provider(), new_config).await;
    listed(&mut endpoints, |all| count_alive(all) == 1 && all[0].id != old_id).await;
    tokio::select! {
        () = old.stop() => {}
        found = listed(&mut endpoints, |all| count_alive(all) == 0) => panic!("{found:?}"),
    }
    let found = listed(&mut backend.provider().watch("Stock"), |_| true).await;
    assert_eq!(count_alive(&found), 1);
}

/// Starts the nodes `a` and `b`, and calls of both.
async fn two_nodes_under_traffic(
    backend: &Backend,
    provider: &super::backend::Provider,
) -> ([Instance; 2], Traffic) {
    let a = Instance::stock("a", backend.provider()).await;
    let b = Instance::stock("b", backend.provider()).await;
    let client = client(provider);
    listed(&mut provider.watch("Stock"), |all| count_alive(all) == 2).await;
    let mut traffic = Traffic::start(client, "/price");
    traffic.assert_flows().await;
    ([a, b], traffic)
}

async fn a_crashed_node_is_removed(backend: Backend) {
    let provider = backend.provider();
    let ([a, b], mut traffic) = two_nodes_under_traffic(&backend, &provider).await;
    b.crash().await;
    // The heartbeats of `a` must outlast those of `b`.
    let found = listed(&mut provider.watch("Stock"), |all| count_alive(all) < 2).await;
    assert_eq!(a.state_in(&found), Some(EndpointState::Alive));
    traffic.assert_flows().await;
}

async fn an_unready_node_gets_no_calls(backend: Backend) {
    let provider = backend.provider();
    let ([_a, b], mut traffic) = two_nodes_under_traffic(&backend, &provider).await;
    let mut endpoints = provider.watch("Stock");
    b.is_ready.send_replace(false);
    listed(&mut endpoints, |all| b.state_in(all) == Some(EndpointState::Unready)).await;
    // A heartbeat, which is due every 5 s, must not bring it back.
    for _ in 0..8 {
        assert_eq!(answering(&provider).await, ["a"]);
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    b.is_ready.send_replace(true);
    listed(&mut endpoints, |all| count_alive(all) == 2).await;
    assert_eq!(answering(&provider).await, ["a", "b"]);
    traffic.assert_flows().await;
}

async fn two_services_swap_their_ports(backend: Backend) {
    let provider = backend.provider();
    let ([_a, b], mut traffic) = two_nodes_under_traffic(&backend, &provider).await;
    let users = Instance::start(Users, backend.provider(), standalone("users")).await;
    let at = |old: &Instance, name| Config {
        host: old.node.address.ip().to_string(),
        ..standalone(name)
    };
    let users_config = at(&b, "users");
    let stock_config = at(&users, "c");
    b.crash().await;
    users.crash().await;
    let _users = Instance::start(Users, backend.provider(), users_config).await;
    // A new client hasn't ejected the old address.
    assert_eq!(answering(&provider).await, ["a"]);
    let _c = Instance::start(Stock::<true>("c"), backend.provider(), stock_config).await;
    until("the new node is called", async || answering(&provider).await == ["a", "c"]).await;
    traffic.assert_flows().await;
}

async fn the_registry_stops_until_its_entries_expire(backend: Backend) {
    let provider = backend.provider();
    let (_nodes, mut traffic) = two_nodes_under_traffic(&backend, &provider).await;
    let orders = Node::run(Server::new(Orders(client(&provider))), standalone("orders")).await;
    let mut registered = backend.direct_provider().watch("Stock");
    listed(&mut registered, |all| count_alive(all) == 2).await;

    backend.proxy.cut();
    let outage = &findings_from(&orders, "discovery").await[0];
    assert!(outage["note"] == false && outage["cause"].is_string(), "{outage}");
    listed(&mut registered, |all| count_alive(all) == 0).await;
    assert_eq!(answering(&provider).await, ["a", "b"]);

    backend.proxy.open();
    listed(&mut registered, |all| count_alive(all) == 2).await;
    until("the outage has ended", async || findings(&orders).await.is_empty()).await;
    traffic.assert_flows().await;
}

async fn the_registry_restarts_empty(mut backend: Backend) {
    let a = Instance::stock("a", backend.provider()).await;
    // The caller is back first, and so sees the empty registry.
    let provider = backend.direct_provider();
    let mut endpoints = provider.watch("Stock");
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    let mut traffic = Traffic::start(client(&provider), "/price");

    backend.proxy.cut();
    backend.restart_empty("Stock").await;
    let found = listed(&mut endpoints, |all| count_alive(all) == 0).await;
    assert_eq!(a.state_in(&found), Some(EndpointState::Suspect));
    traffic.assert_flows().await;

    backend.proxy.open();
    listed(&mut endpoints, |all| count_alive(all) == 1).await;
    traffic.assert_flows().await;
}
