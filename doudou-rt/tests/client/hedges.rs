//! Hedged requests.

use std::time::Duration;

use doudou_rt::client::{Hedge, Retries};

use crate::client::node::{AMPLE_RETRIES, Act, Node, get, post, round_robin, until};

const HEDGE: Hedge = Hedge::After(Duration::from_millis(20));

#[tokio::test]
async fn a_winning_hedge_cancels_the_first_request() {
    let slow = Node::start(|_| Act::Wait).await;
    let fast = Node::answering(1).await;
    let client = round_robin([slow.endpoint(), fast.endpoint()]).hedge(HEDGE).build().unwrap();
    for _ in 0..6 {
        assert_eq!(get(&client).await.unwrap(), 1);
    }
    until(|| slow.requests() > 0 && slow.seen.given_up() == slow.requests()).await;
    assert_eq!(fast.requests(), 6);
}

#[tokio::test]
async fn a_failed_hedge_does_not_cancel_the_first_request() {
    let slow = Node::start(|_| Act::After(Duration::from_millis(300), 1)).await;
    let broken = Node::start(|_| Act::Answer(503, 0)).await;
    let client = round_robin([slow.endpoint(), broken.endpoint()]).hedge(HEDGE).build().unwrap();
    for _ in 0..2 {
        assert_eq!(get(&client).await.unwrap(), 1);
    }
    assert!(broken.requests() > 0);
}

#[tokio::test]
async fn non_idempotent_calls_are_not_hedged() {
    let slow = Node::start(|_| Act::After(Duration::from_millis(100), 1)).await;
    let other = Node::start(|_| Act::After(Duration::from_millis(100), 1)).await;
    let client = round_robin([slow.endpoint(), other.endpoint()]).hedge(HEDGE).build().unwrap();
    for calls in 1..=4 {
        assert_eq!(post(&client).await.unwrap(), 1);
        assert_eq!(slow.requests() + other.requests(), calls);
    }
}

#[tokio::test]
async fn hedges_consume_the_retry_budget() {
    let slow = || Node::start(|_| Act::After(Duration::from_millis(40), 1));
    let one = slow().await;
    let two = slow().await;
    let retries = Retries { per_second: 0, ..Retries::default() };
    let client = round_robin([one.endpoint(), two.endpoint()]);
    let client = client.hedge(Hedge::After(Duration::from_millis(1))).retries(retries);
    let client = client.build().unwrap();
    for _ in 0..40 {
        assert_eq!(get(&client).await.unwrap(), 1);
    }
    let sent = one.requests() + two.requests();
    // The budget allows 8 of 40 hedges. A hedge may lose the race.
    assert!((41..=52).contains(&sent), "{sent}");
}

#[tokio::test]
async fn the_p95_hedge_delay_is_learned_from_earlier_calls() {
    let slow = Node::start(|nth| if nth < 100 { Act::Answer(200, 1) } else { Act::Wait }).await;
    let fast = Node::answering(1).await;
    let client = round_robin([slow.endpoint(), fast.endpoint()]).hedge(Hedge::P95);
    let client = client.retries(AMPLE_RETRIES).build().unwrap();
    for _ in 0..220 {
        assert_eq!(get(&client).await.unwrap(), 1);
    }
    assert!(slow.requests() > 100);
}
