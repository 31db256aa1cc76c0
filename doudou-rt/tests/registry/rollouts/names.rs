//! The names, ports and zones under which nodes register.

use std::collections::BTreeSet;

use doudou_rt::client::{Balance, Client};
use doudou_rt::registry::Registry;
use doudou_rt::{Config, Server};
use doudou_test_support::{ran_in_own_process, ran_with_variables};
use tokio::net::{TcpListener, TcpStream};

use super::system::*;
use crate::registry::node::Node;

/// Returns the nodes that answer a round of calls for a service.
async fn answering(caller: &Node, service: &str) -> Vec<String> {
    let builder = Client::builder(service).discover(caller.registry.clone());
    let client = builder.balance(Balance::RoundRobin).build().unwrap();
    let mut names = BTreeSet::new();
    for _ in 0..40 {
        names.insert(call(&client, "/price").await.unwrap());
    }
    names.into_iter().collect()
}

#[tokio::test]
async fn services_with_the_default_name_meet_and_the_first_keeps_it() {
    let stock = start_stock("stock", config("", &[])).await;
    let seed = stock.gossip().await;
    let host_name = stock.registry.members().this.clone();
    let orders = start_orders(config("", &[seed])).await;
    until("orders is ready", async || is_ready(&orders).await).await;
    assert_eq!(call_node(&orders, "/price").await.unwrap(), "stock");
    assert_eq!(stock.registry.members().this, host_name);
    assert!(orders.registry.members().this.ends_with(&format!("-{}", orders.address.port())));
}

#[tokio::test]
async fn a_set_conflict_rule_wins_over_the_default() {
    if ran_with_variables(&[("GDD_MEM_ON_CONFLICT", "fail")]) {
        return;
    }
    let stock = start_stock("stock", config("", &[])).await;
    let orders = start_orders(config("", &[stock.gossip().await])).await;
    let found = findings_from(&orders, "unjoined").await;
    assert!(found[0]["advice"].as_str().unwrap().contains("GDD_MEM_NAME"), "{found:#?}");
}

#[tokio::test]
async fn a_second_deployment_is_kept_apart_or_else_noted() {
    // The overview has the calls of the whole process.
    if ran_in_own_process() {
        return;
    }
    let real = start_stock("real", config("real", &[])).await;
    let seeds = [real.gossip().await];
    let named = |node, name: &str| Config { service_name: name.into(), ..config(node, &seeds) };
    let server = Server::new(Stock::<false>("apart")).register_as("stock-sandbox");
    let apart = Node::run(server, named("apart", "stock")).await;
    real.sees_alive(&["apart", "real"]).await;
    assert_eq!(answering(&real, "Stock").await, ["real"]);
    assert_eq!(answering(&real, "stock-sandbox").await, ["apart"]);
    assert!(page(&apart, "status.json").await.contains(r#"["stock-sandbox","apart"]"#));
    assert!(findings(&real).await.is_empty());

    let _alias = start_stock("alias", named("alias", "stock-v2")).await;
    real.sees_alive(&["alias", "apart", "real"]).await;
    assert_eq!(answering(&real, "Stock").await, ["alias", "real"]);
    let note = &findings_from(&real, "shared").await[0];
    assert_eq!((&note["subject"], &note["note"]), (&"Calls to stock".into(), &true.into()));
    assert!(note["text"].as_str().unwrap().contains("stock and stock-v2"), "{note}");
}

/// Forwards a TCP port of an address to another, as Docker does, until the test ends.
async fn forward(host: &str, published: u16, inner: u16) {
    let listener = TcpListener::bind((host, published)).await.unwrap();
    let target = format!("{host}:{inner}");
    tokio::spawn(async move {
        loop {
            let (mut outside, _) = listener.accept().await.unwrap();
            let mut inside = TcpStream::connect(&target).await.unwrap();
            tokio::spawn(
                async move { tokio::io::copy_bidirectional(&mut outside, &mut inside).await },
            );
        }
    });
}

#[tokio::test]
async fn published_ports_are_registered_in_place_of_the_listening_ones() {
    let orders = start_orders(config("orders", &[])).await;
    let inner = Config {
        port: 6060,
        manage_port: Some(6061),
        mem_port: 7946,
        ..config("stock", &[orders.gossip().await])
    };
    let host = inner.host.clone();
    forward(&host, 8081, 6060).await;
    // Probes fall back to TCP.
    forward(&host, 7001, 7946).await;
    let stock = || Server::new(Stock::<false>("stock"));
    // This start fails after it has bound a gossip port, so it doesn't get that of the next one.
    let any_gossip_port = Config { mem_port: 0, ..inner.clone() };
    let reversed = stock().published_ports("6060:8081").config(any_gossip_port).bind().await;
    assert!(format!("{:?}", reversed.unwrap_err()).contains("write the published port first"));

    let pairs = "8081:6060, 8082:6061, 7001:7946/tcp, 7001:7946/udp";
    let _stock = Node::run(stock().published_ports(pairs), inner).await;
    orders.sees_alive(&["orders", "stock"]).await;
    let members = orders.registry.members();
    let member = members.get("stock").unwrap();
    let record = member.record.as_ref().unwrap();
    assert_eq!((record.port, record.manage_port, member.address.port()), (8081, Some(8082), 7001));
    assert_eq!(call_node(&orders, "/price").await.unwrap(), "stock");
}

#[tokio::test]
async fn two_nodes_that_register_one_address_are_noted() {
    let first = Config { port: 6060, ..config("first", &[]) };
    let host = first.host.clone();
    let first = start_stock("first", first).await;
    let second = Config { host, port: 6061, ..config("second", &[first.gossip().await]) };
    let server = Server::new(Stock::<false>("second")).published_ports("6060:6061");
    let _second = Node::run(server, second).await;
    first.sees_alive(&["first", "second"]).await;
    let found = findings(&first).await;
    assert!(found.iter().any(|finding| finding["kind"] == "address"), "{found:#?}");
}

/// Returns the nodes that a caller uses, of one in the zone `a` and one in `b`.
async fn nodes_of_two_zones() -> Vec<String> {
    let in_zone = |zone: &str, seeds| Config { mem_zone: zone.into(), ..config(zone, seeds) };
    let a = start_stock("a", in_zone("a", &[])).await;
    let seeds = [a.gossip().await];
    let _b = start_stock("b", in_zone("b", &seeds)).await;
    a.sees_alive(&["a", "b"]).await;
    answering(&a, "Stock").await
}

#[tokio::test]
async fn one_setting_makes_clients_prefer_the_zone_of_their_node() {
    if !ran_with_variables(&[("GDD_MEM_ZONE", "b"), ("GDD_PREFER_ZONE", "on")]) {
        assert_eq!(nodes_of_two_zones().await, ["b"]);
    }
}

#[tokio::test]
async fn the_field_sets_the_zone_of_a_client_that_was_built_before_its_node() {
    if ran_with_variables(&[("GDD_MEM_ZONE", "b"), ("GDD_PREFER_ZONE", "on")]) {
        return;
    }
    let in_zone = |name, zone: &str, seeds| Config { mem_zone: zone.into(), ..config(name, seeds) };
    let a = start_stock("a", in_zone("a", "a", &[])).await;
    let seeds = [a.gossip().await];
    let _b = start_stock("b", in_zone("b", "b", &seeds)).await;
    let registry = Registry::new();
    let builder = Client::builder("Stock").discover(registry.clone());
    let client = builder.balance(Balance::RoundRobin).build().unwrap();

    let config = Config { prefer_zone: Some(true), ..in_zone("caller", "a", &seeds) };
    let server = Server::new(Stock::<false>("caller")).register_as("caller");
    let bound = server.registry(registry.clone()).config(config).bind().await.unwrap();
    tokio::spawn(bound.serve(std::future::pending()));
    let mut members = registry.watch_members();
    members.wait_for(|members| members.active().count() == 3).await.unwrap();
    for _ in 0..20 {
        assert_eq!(call(&client, "/price").await.unwrap(), "a");
    }
}

#[tokio::test]
async fn a_zone_alone_moves_no_call() {
    if !ran_with_variables(&[("GDD_MEM_ZONE", "b")]) {
        assert_eq!(nodes_of_two_zones().await, ["a", "b"]);
    }
}
