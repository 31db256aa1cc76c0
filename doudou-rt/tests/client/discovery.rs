//! Changing and unknown endpoints.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use doudou_rt::Error;
use doudou_rt::client::{AddressError, Balance, Client, ClientError, reqwest};
use doudou_rt::http::Method;
use doudou_rt::registry::{Endpoint, StaticList};

use crate::client::node::{AMPLE_RETRIES, Act, Manual, Node, get, post, round_robin, until};

#[tokio::test]
async fn a_call_waits_until_the_provider_knows_something() {
    let node = Node::answering(1).await;
    let told = Manual::nothing();
    let client = Client::builder("numbers").discover(told.clone()).build().unwrap();
    let calls: Vec<_> = (0..3)
        .map(|_| {
            let client = client.clone();
            tokio::spawn(async move { post(&client).await })
        })
        .collect();
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(calls.iter().all(|call| !call.is_finished()));
    told.set([node.endpoint()]);
    for call in calls {
        assert_eq!(call.await.unwrap().unwrap(), 1);
    }
}

#[tokio::test]
async fn the_no_node_error_names_the_provider_and_has_a_hint() {
    let client = Client::builder("numbers").discover(Manual::of([])).build().unwrap();
    let error = get(&client).await.unwrap_err();
    let ClientError::NoNode { service, .. } = &error else { panic!("{error:?}") };
    assert_eq!(service, "numbers");
    let text = error.to_string();
    assert!(text.starts_with("no node of `numbers` is known: Manual("), "{text}");
    assert!(text.ends_with(
        " has none; is one running, reachable from here, and registered under this name?"
    ));

    let client = Client::builder("numbers").discover(Manual::nothing());
    let client = client.timeout(Duration::from_millis(20)).build().unwrap();
    let error = get(&client).await.unwrap_err();
    assert!(error.to_string().ends_with(" has no result yet; check the log for errors"), "{error}");
}

#[tokio::test]
async fn nodes_come_and_go_and_no_call_fails() {
    let told = Manual::nothing();
    let client =
        Client::builder("numbers").discover(told.clone()).retries(AMPLE_RETRIES).build().unwrap();
    let first = Node::answering(1).await;
    let second = Node::answering(2).await;
    told.set([first.endpoint(), second.endpoint()]);
    let ends = Arc::new(AtomicBool::new(false));
    let callers: Vec<_> = (0..4)
        .map(|_| {
            let client = client.clone();
            let ends = ends.clone();
            tokio::spawn(async move {
                let mut calls = 0;
                while !ends.load(Ordering::Relaxed) {
                    get(&client).await.unwrap();
                    calls += 1;
                }
                calls
            })
        })
        .collect();
    let mut nodes = vec![first, second];
    for number in 3..20 {
        let node = Node::answering(number).await;
        let endpoint = node.endpoint();
        told.set([nodes[nodes.len() - 1].endpoint(), endpoint]);
        nodes.push(node);
        tokio::time::sleep(Duration::from_millis(20)).await;
        // Every other round, stop a node while it is still listed.
        if number % 2 == 0 {
            nodes.drain(..nodes.len() - 1);
        }
    }
    told.set([nodes[nodes.len() - 1].endpoint()]);
    until(|| nodes[nodes.len() - 1].requests() > 0).await;
    ends.store(true, Ordering::Relaxed);
    for caller in callers {
        assert!(caller.await.unwrap() > 0);
    }
}

#[tokio::test]
async fn calls_of_a_key_go_to_one_node() {
    let nodes = [Node::answering(0).await, Node::answering(1).await, Node::answering(2).await];
    let told = Manual::of(nodes.iter().map(Node::endpoint));
    let clients = [0, 1].map(|_| {
        let client = Client::builder("numbers").discover(told.clone());
        client.balance(Balance::ConsistentHash).build().unwrap()
    });
    let mut reached = [false; 3];
    for key in 0..30 {
        let mut answers = Vec::new();
        for client in &clients {
            let request = client.request(Method::GET).literal("/number");
            answers.push(request.send::<u32, Error>().key(&key).await.unwrap());
        }
        assert_eq!(answers[0], answers[1], "{key}");
        reached[answers[0] as usize] = true;
    }
    assert_eq!(reached, [true; 3]);
}

#[tokio::test]
async fn one_call_too_many_is_refused() {
    let node = Node::start(|_| Act::Wait).await;
    let client = round_robin([node.endpoint()]).concurrency(1).build().unwrap();
    let other = client.clone();
    let call = tokio::spawn(async move { get(&other).await });
    until(|| node.requests() == 1).await;
    let error = get(&client).await.unwrap_err();
    assert_eq!(error.to_string(), "`numbers` is busy: the client's concurrency limit is reached");
    assert!(matches!(error, ClientError::Busy { .. }));
    call.abort();
}

#[tokio::test]
async fn an_endpoint_with_an_invalid_url_is_skipped() {
    let node = Node::answering(1).await;
    let client = round_robin([Endpoint::new("nonsense"), node.endpoint()]).build().unwrap();
    for _ in 0..4 {
        assert_eq!(post(&client).await.unwrap(), 1);
    }
}

#[cfg(not(feature = "client-tls"))]
#[tokio::test]
async fn https_without_the_feature_is_named_at_once_unless_another_node_answers() {
    let secure = |port: &str| Endpoint::new(&format!("https://127.0.0.1:{port}"));
    let node = Node::answering(1).await;
    let port = node.endpoint().base_url.rsplit(':').next().unwrap().to_owned();
    let alone = round_robin([secure(&port)]).build().unwrap();
    let custom = Client::with_http(
        &secure(&port).base_url,
        reqwest::Client::builder().no_proxy().build().unwrap(),
    )
    .unwrap();
    let mixed = round_robin([secure(&port), node.endpoint()]).build().unwrap();
    for _ in 0..4 {
        for client in [&alone, &custom] {
            let error = get(client).await.unwrap_err();
            assert!(matches!(error, ClientError::Address(_)), "{error:?}");
            assert!(error.to_string().contains("needs the feature `client-tls`"), "{error}");
        }
        assert_eq!(post(&mixed).await.unwrap(), 1);
    }
}

#[test]
fn a_builder_says_what_is_missing() {
    let text = |result: Result<Client, AddressError>| result.unwrap_err().to_string();
    assert_eq!(
        text(Client::builder("users").build()),
        "client of `users`: no endpoint provider; call `discover`"
    );
    let list = || StaticList::new(["http://127.0.0.1:1"]).unwrap();
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    assert_eq!(
        text(Client::builder("users").discover(list()).http(http).http2(true).build()),
        "client of `users`: with `http`, set `connect_timeout` and `http2` on the `reqwest::Client`"
    );
}
