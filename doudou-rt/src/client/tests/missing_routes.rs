//! Calls of a method that only some nodes have, in virtual time.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use http::Method;
use tokio::time::sleep;

use super::fleet::{Act, Fleet, OK, secs};
use crate::Error;
use crate::client::{Balance, Call, Client, ClientError, Retries};

fn post(client: &Client, path: &str) -> Call<usize, Error> {
    client.request(Method::POST).literal(path).send()
}

#[tokio::test(start_paused = true)]
async fn every_write_finds_the_one_canary_and_other_methods_still_use_all_nodes() {
    for balance in [Balance::LeastLatency, Balance::RoundRobin, Balance::ConsistentHash] {
        let (fleet, builder) = Fleet::scripted(10, |node, path| match (node, path) {
            (0..=4, "/new") => Act::NoRoute(404),
            (5..=8, "/new") => Act::NoRoute(405),
            _ => OK,
        });
        let client = builder.balance(balance).build().unwrap();
        for key in 0..200 {
            assert_eq!(post(&client, "/new").key(&key).await.unwrap(), 9, "{balance:?}");
        }
        assert!(fleet.requests() <= 200 + 9, "{balance:?}: {}", fleet.requests());
        let mut nodes = BTreeSet::new();
        for key in 0..500 {
            nodes.insert(post(&client, "/old").key(&key).await.unwrap());
        }
        assert_eq!(nodes.len(), 10, "{balance:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn without_any_route_the_404_is_returned_after_one_try_of_each_node() {
    let (fleet, builder) = Fleet::of(&[Act::NoRoute(404); 4]);
    let client = builder.build().unwrap();
    for requests in [4, 5, 6] {
        let error = post(&client, "/new").await.unwrap_err();
        assert!(!matches!(error, ClientError::Retried { .. }), "{error:?}");
        assert_eq!((error.status().unwrap().as_u16(), fleet.requests()), (404, requests));
    }
}

#[tokio::test(start_paused = true)]
async fn an_unmarked_404_or_a_client_without_retries_makes_one_attempt() {
    let no_retries = Retries { attempts: 1, ..Retries::default() };
    for (act, retries) in
        [(Act::After(0, 404), Retries::default()), (Act::NoRoute(404), no_retries)]
    {
        let (fleet, builder) = Fleet::of(&[act, OK]);
        let error = post(&builder.retries(retries).build().unwrap(), "/new").await.unwrap_err();
        assert_eq!((error.status().unwrap().as_u16(), fleet.requests()), (404, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_upgraded_in_place_gets_the_method_again() {
    let is_upgraded = Arc::new(AtomicBool::new(false));
    let has_route = Arc::clone(&is_upgraded);
    let (_, builder) = Fleet::scripted(2, move |node, _| {
        if node == 1 || has_route.load(Relaxed) { OK } else { Act::NoRoute(404) }
    });
    let client = builder.build().unwrap();
    assert_eq!(post(&client, "/new").await.unwrap(), 1);
    is_upgraded.store(true, Relaxed);
    sleep(secs(31)).await;
    let nodes = [post(&client, "/new").await.unwrap(), post(&client, "/new").await.unwrap()];
    assert!(nodes.contains(&0));
}

#[tokio::test(start_paused = true)]
async fn a_retry_returns_to_the_only_node_with_the_route() {
    let mut canary = [Act::After(0, 503), OK].into_iter();
    let (_, builder) =
        Fleet::scripted(
            3,
            move |node, _| {
                if node == 0 { canary.next().unwrap() } else { Act::NoRoute(404) }
            },
        );
    let read = builder.build().unwrap().request(Method::GET).send::<usize, Error>();
    assert_eq!(read.await.unwrap(), 0);
}

#[tokio::test(start_paused = true)]
async fn one_wrong_value_in_a_path_leaves_the_calls_spread() {
    let (_, builder) =
        Fleet::scripted(3, |_, path| if path == "/wrong" { Act::NoRoute(404) } else { OK });
    let client = builder.build().unwrap();
    let get =
        |value| client.request(Method::GET).literal("/").path("what", value).send::<usize, Error>();
    get("wrong").await.unwrap_err();
    let mut nodes = BTreeSet::new();
    for _ in 0..6 {
        nodes.insert(get("right").await.unwrap());
    }
    assert_eq!(nodes.len(), 3);
}
