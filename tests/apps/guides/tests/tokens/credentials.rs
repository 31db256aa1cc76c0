//! A generated client with client credentials.

use std::time::{Duration, Instant};

use bookshop::orders::{self, api::OrdersClient};
use doudou_rt::client::{ClientCredentials, ClientError, outbox};
use doudou_rt::db::Db;
use doudou_rt::jobs::{Run, TestWorker};
use doudou_test_support::provider::Provider;
use futures_util::future::join_all;

use crate::tokens::provider::verifier;
use crate::tokens::{assert_has, serve, until};

/// Basic credentials must encode these characters.
const SECRET: &str = "a+b c:d%e&f";
const REQUESTS: &str = "count('/token')";

async fn connect(provider: &Provider, secret: &str) -> OrdersClient {
    let url = serve(orders::server(verifier(provider, &[("JWT_REFRESH", "1s")]))).await;
    orders::client(&url, &ClientCredentials::new(&provider.url, "shop:1", secret).unwrap()).unwrap()
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn clones_share_one_token_which_outlasts_an_outage() {
    let mut provider = Provider::start("");
    let client = connect(&provider, SECRET).await;
    for answer in join_all((0..30).map(|_| client.clone().get_orders())).await {
        assert_eq!(answer.unwrap(), ["Dune for shop:1"]);
    }
    assert_eq!(client.refund(7).await.unwrap_err().status().unwrap(), 403);
    provider.ask("outage = true");
    client.get_orders().await.unwrap();
    assert_eq!(provider.ask(REQUESTS), 1);

    let shown = format!("{client:?} {:?}", ClientCredentials::new(&provider.url, "id", SECRET));
    assert!(!shown.contains(SECRET) && !shown.contains("eyJ"), "{shown}");
    let replaced = client.with_bearer("guess").get_orders().await.unwrap_err();
    assert_has(&replaced.to_string(), &["no JWT"]);
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_token_is_renewed_before_it_expires() {
    let mut provider = Provider::start("");
    provider.ask("lifetime = 10");
    let client = connect(&provider, SECRET).await;
    let start = Instant::now();
    // This outlasts the first token, and no call fails.
    until(async || client.get_orders().await.map(|_| start.elapsed().as_secs() > 11).unwrap())
        .await;
    let requests = provider.ask(REQUESTS).as_u64().unwrap();
    assert!((2..=1 + start.elapsed().as_secs() / 5).contains(&requests), "{requests} requests");
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_refused_token_is_replaced() {
    let mut provider = Provider::start("");
    provider.ask("methods = ['client_secret_post', 'none'], rebuild()");
    let client = connect(&provider, SECRET).await;
    client.get_orders().await.unwrap();
    provider.ask("rotate(), withdrawOldKeys()");
    until(async || client.get_orders().await.is_err()).await;
    until(async || client.get_orders().await.is_ok()).await;
    assert!(provider.ask(REQUESTS).as_u64().unwrap() >= 2);
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_failure_has_its_reason_and_does_not_flood_the_provider() {
    let mut provider = Provider::start("");
    let client = connect(&provider, "hunter2").await;
    let start = Instant::now();
    for _ in 0..50 {
        let Err(ClientError::Token(text)) = client.get_orders().await else { panic!("no error") };
        assert!(text.contains("invalid_client") && !text.contains("hunter2"), "{text}");
    }
    assert!(provider.ask(REQUESTS).as_u64().unwrap() <= 1 + start.elapsed().as_secs());

    provider.ask("outage = true");
    let client = connect(&provider, SECRET).await;
    assert!(matches!(client.get_orders().await, Err(ClientError::Token(_))));
    provider.ask("outage = false");
    until(async || client.get_orders().await.is_ok()).await;
}

#[tokio::test]
#[ignore = "run by `tests/run tokens`"]
async fn a_stored_call_gets_its_token_at_delivery() {
    let mut provider = Provider::start("");
    let (client, delivery) = outbox("shop.orders", connect(&provider, SECRET).await);
    let db = Db::test_on("sqlite::memory:", bookshop::dao::TABLES).await;
    let jobs = TestWorker::new(delivery, &db).await;
    client.get_orders().later(&db).await.unwrap();
    assert_eq!(provider.ask(REQUESTS), 0);

    provider.ask("outage = true");
    assert!(jobs.run_due().await[0].error.is_some());
    provider.ask("outage = false");
    let is_delivered = |run: &Run| run.error.is_none();
    until(async || jobs.advance(Duration::from_secs(1)).await.iter().any(is_delivered)).await;
}
