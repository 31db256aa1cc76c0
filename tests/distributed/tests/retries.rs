//! The Rust client repeats a POST that has a key.

use doudou_distributed_tests::dao::TABLES;
use doudou_distributed_tests::desk::Step;
use doudou_distributed_tests::desk::api::DeskClient;
use doudou_rt::db::Db;
use doudou_rt::registry::StaticList;
use doudou_test_support::{needs, postgres_server};

use crate::proxy::{Proxy, serve};
use crate::{Desk, order};

/// Returns a client for one URL, or one that discovers its nodes.
fn client(url: &str, is_balanced: bool) -> DeskClient {
    if is_balanced {
        DeskClient::discover(url.parse::<StaticList>().unwrap()).unwrap()
    } else {
        DeskClient::new(url).unwrap()
    }
}

#[tokio::test]
async fn a_call_with_a_key_is_repeated_after_a_lost_response_or_a_503() {
    for is_balanced in [false, true] {
        let desk = Desk::new(&Db::test_on("sqlite::memory:", TABLES).await);
        let proxy = Proxy::new(|number| number < 3).await;
        proxy.lead_to(Some(serve(desk.server.clone()).await));
        let client = client(&proxy.url, is_balanced);
        client.plain(Vec::new()).await.unwrap_err();
        assert_eq!(client.order(order("a")).await.unwrap(), 2);
        assert_eq!((proxy.dropped(), desk.calls()), (3, 2));

        desk.then(&[Step::Fail(503)]);
        assert_eq!(client.order(order("a")).await.unwrap(), 3, "each call has its own key");
        desk.then(&[Step::Fail(409)]);
        assert_eq!(client.order(order("b")).await.unwrap_err().status().unwrap(), 409);
        desk.then(&[Step::Fail(503); 3]);
        let error = client.order(order("b")).await.unwrap_err();
        assert!(error.to_string().contains("after 3 attempts"), "{error}");
        assert_eq!(desk.rows().await, ["plain", "a", "a"]);
    }
}

#[tokio::test]
async fn a_call_is_repeated_while_its_key_is_in_use() {
    needs!(Postgres);
    let run = async |is_balanced| {
        let desk = Desk::new(&Db::test_on(&postgres_server::servers()[0].url, TABLES).await);
        let proxy = Proxy::new(|_| false).await;
        proxy.lead_to(Some(serve(desk.server.clone()).await));
        desk.then(&[Step::Wait]);
        let first = tokio::spawn(desk.client.order(order("a")).idempotency_key("k"));
        desk.app.entered.notified().await;
        let repeat =
            tokio::spawn(client(&proxy.url, is_balanced).order(order("a")).idempotency_key("k"));
        proxy.wait_for_response().await;
        desk.app.proceed.notify_one();
        assert_eq!(repeat.await.unwrap().unwrap(), first.await.unwrap().unwrap());
        assert_eq!(desk.calls(), 1);
    };
    tokio::join!(run(false), run(true));
}
