use std::time::Duration;

use doudou_rt::registry::{EventKind, MemberState};
use doudou_rt::{Config, Server};
use tokio::net::UdpSocket;
use tokio::time::sleep;

use crate::registry::node::{Node, Ping, config};

/// Test keys from `openssl rand -base64 32`.
const KEYS: [&str; 2] = [
    "q1cXlO0AVu1o2SeFjn7pxZ2lWm1mYw9x1k9kq0Q0Hf4=",
    "Zz0b8m2r7v4m3J3rW0cVw3hX0x2o8rK0f3r1qgI5n1k=",
];

#[tokio::test]
async fn a_port_that_is_taken_fails_the_start_and_is_named() {
    let taken = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = taken.local_addr().unwrap();
    let config =
        Config { host: "127.0.0.1".to_owned(), mem_port: address.port(), ..config("a", &[]) };
    let error = Server::new(Ping).config(config).bind().await.unwrap_err();
    let error = format!("{error:?}");
    assert!(error.contains(&format!("{address} for the other nodes")), "{error}");
    assert!(error.contains("set GDD_MEM_PORT"), "{error}");
}

#[tokio::test]
async fn outside_development_a_node_beyond_loopback_needs_a_key_or_says_that_it_has_none() {
    let open = || Config { env: "prod".to_owned(), host: String::new(), ..config("a", &[]) };
    let error = Server::new(Ping).config(open()).bind().await.unwrap_err();
    let joined = doudou_rt::registry::Registry::join(&open()).await.unwrap_err();
    for error in [format!("{error:?}"), format!("{joined:?}")] {
        for cure in ["GDD_MEM_SECRET_KEY", "`none,KEY`", "GDD_MEM_UNENCRYPTED=on"] {
            assert!(error.contains(cure), "{error}");
        }
    }
    for allowed in [
        Config { mem_secret_key: format!("none,{}", KEYS[0]).into(), ..open() },
        Config { mem_unencrypted: true, ..open() },
        Config { host: "127.0.0.1".to_owned(), ..open() },
        Config { env: "dev".to_owned(), host: "0.0.0.0".to_owned(), ..open() },
    ] {
        Server::new(Ping).config(allowed).bind().await.unwrap();
    }
}

#[cfg(debug_assertions)]
#[tokio::test]
async fn a_debug_build_on_loopback_refuses_the_settings_of_a_cluster_across_machines() {
    let local = || Config { host: String::new(), ..config("a", &[]) };
    for remote in [
        Config { mem_seed: vec!["node.invalid:7946".to_owned()], ..local() },
        Config { mem_host: "node.invalid".to_owned(), ..local() },
    ] {
        let error = format!("{:?}", Server::new(Ping).config(remote).bind().await.unwrap_err());
        assert!(error.contains("node.invalid") && error.contains("GDD_HOST=0.0.0.0"), "{error}");
    }
    let node = Node::start(local()).await;
    assert!(node.gossip().await.ip().is_loopback());
}

#[tokio::test]
async fn a_name_that_is_in_use_is_refused_and_its_owner_is_not_disturbed() {
    let a = Node::start(Config { manage_enable: true, ..config("a", &[]) }).await;
    let seeds = [a.gossip().await];
    let owner = Node::start(config("b", &seeds)).await;
    a.sees_alive(&["a", "b"]).await;
    let place = owner.gossip().await;
    let other = Node::start(config("b", &seeds)).await;
    a.counts("gdd_mem_name_conflicts_total", 2.0).await;
    a.sees_alive(&["a", "b"]).await;
    let members = a.registry.members();
    let b = members.get("b").unwrap();
    assert_eq!((b.address, b.state), (place, MemberState::Alive));
    let events = a.registry.recent_events();
    assert!(!events.iter().any(|event| matches!(event.kind, EventKind::Died | EventKind::Left)));
    // Both nodes keep serving requests.
    assert!(owner.answers().await && other.answers().await);
    // The name is free when its owner has left.
    owner.stop().await;
    a.sees(|members| {
        members.get("b").is_some_and(|b| b.state == MemberState::Alive && b.address != place)
    })
    .await;
}

#[tokio::test]
async fn a_name_that_is_in_use_gets_a_suffix_where_that_is_asked_for() {
    let a = Node::start(config("a", &[])).await;
    let suffix = doudou_rt::registry::OnConflict::Suffix;
    let second = Config { mem_on_conflict: suffix, ..config("a", &[a.gossip().await]) };
    let second = Node::start(second).await;
    let members = a.sees(|members| members.active().count() == 2).await;
    let name = members.active().find(|member| &*member.name != "a").unwrap().name.clone();
    assert!(name.starts_with('a'), "{name}");
    second.sees(|members| *members.this == *name && members.active().count() == 2).await;
}

#[tokio::test]
async fn wrong_keys_and_clusters_are_rejected_and_keys_can_be_rotated() {
    let keyed = |name: &str, keys: &[&str], cluster: &str, seeds: &[_]| Config {
        mem_secret_key: keys.join(",").into(),
        mem_cluster: cluster.to_owned(),
        ..config(name, seeds)
    };
    let [old, new] = KEYS;
    let first = Config { manage_enable: true, ..keyed("a", &[old], "shop", &[]) };
    let a = Node::start(first).await;
    let seeds = [a.gossip().await];
    let strangers = [
        Node::start(keyed("key", &[new], "shop", &seeds)).await,
        Node::start(keyed("plain", &[], "shop", &seeds)).await,
        Node::start(keyed("label", &[old], "bakery", &seeds)).await,
    ];
    // This node encrypts with the old key and also accepts the new one.
    let b = Node::start(keyed("b", &[old, new], "shop", &seeds)).await;
    a.sees_alive(&["a", "b"]).await;
    b.sees_alive(&["a", "b"]).await;
    a.counts("gdd_mem_rejected_total", 6.0).await;
    a.sees_alive(&["a", "b"]).await;
    for stranger in &strangers {
        stranger.sees_alive(&[&stranger.name]).await;
        assert!(stranger.answers().await);
    }
}

#[tokio::test]
async fn only_nodes_of_allowed_networks_are_heard() {
    let first = Config {
        mem_cidrs_allowed: vec!["127.0.0.1".parse().unwrap(), "127.99.0.0/16".parse().unwrap()],
        ..config("a", &[])
    };
    let a = Node::start(Config { host: "127.0.0.1".to_owned(), ..first }).await;
    let seeds = [a.gossip().await];
    let stranger = Node::start(config("stranger", &seeds)).await;
    let friend = Config { host: "127.99.0.1".to_owned(), ..config("friend", &seeds) };
    let friend = Node::start(friend).await;
    a.sees_alive(&["a", "friend"]).await;
    friend.sees_alive(&["a", "friend"]).await;
    sleep(Duration::from_secs(1)).await;
    a.sees_alive(&["a", "friend"]).await;
    stranger.sees_alive(&["stranger"]).await;
}
