//! A canary with a new method, and the header that marks a router's own 404.

use std::net::SocketAddr;

use doudou_rt::client::{Balance, Client};
use doudou_rt::http::{Method, StatusCode};
use doudou_rt::registry::StaticList;
use doudou_rt::{Error, Server};
use doudou_test_support::ran_in_own_process;

use super::system::*;
use crate::client::node::{Act, Node as Scripted};
use crate::registry::node::{Node, Ping, get};

const MARK: &str = "x-doudou-no-route";

/// Returns a client whose HTTP client follows redirects itself.
fn with_own_http(nodes: [SocketAddr; 2]) -> Client {
    let list = StaticList::new(nodes.map(|address| format!("http://{address}"))).unwrap();
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    Client::builder("listed")
        .discover(list)
        .balance(Balance::RoundRobin)
        .http(http)
        .build()
        .unwrap()
}

#[tokio::test]
async fn a_canary_serves_its_new_method_and_the_overview_names_the_old_node() {
    // The overview has the calls of the whole process.
    if ran_in_own_process() {
        return;
    }
    let orders = start_orders(config("orders", &[])).await;
    let seeds = [orders.gossip().await];
    let canary = Node::run(Server::new(Stock::<true>("canary")), config("canary", &seeds)).await;
    let _old = start_stock("old", config("old", &seeds)).await;
    orders.sees_alive(&["canary", "old", "orders"]).await;
    let direct = Client::new(&format!("http://{}", orders.address)).unwrap();
    let mut traffic = Traffic::start(direct, "/discount");
    let note = &findings_from(&orders, "unrouted").await[0];
    assert_eq!((&note["note"], &note["cause"]), (&true.into(), &"POST /discount".into()));
    assert!(note["text"].as_str().unwrap().ends_with("missing on old"), "{note}");
    traffic.assert_flows().await;

    // After a rollback, no node has the method.
    drop(traffic);
    canary.stop().await;
    orders.sees_alive(&["old", "orders"]).await;
    for _ in 0..30 {
        let error = call_node(&orders, "/discount").await.unwrap_err();
        assert!(error.to_string().contains("no route matches"), "{error}");
    }
    let found = findings_from(&orders, "unrouted").await;
    assert_eq!(found[0]["subject"], "Calls to stock");
    assert_eq!(
        (&found[1]["kind"], &found[1]["caused_by"][1]),
        (&"failing".into(), &"unrouted".into())
    );

    // The problem ends with the next canary.
    let _next = Node::run(Server::new(Stock::<true>("next")), config("next", &seeds)).await;
    orders.sees_alive(&["next", "old", "orders"]).await;
    let found = findings(&orders).await;
    assert!(
        found.iter().all(|finding| finding["kind"] != "unrouted" || finding["note"] == true),
        "{found:#?}"
    );
}

#[tokio::test]
async fn the_users_own_http_client_finds_the_canary_too() {
    let canary = Node::run(Server::new(Stock::<true>("canary")), config("canary", &[])).await;
    let old = start_stock("old", config("old", &[])).await;
    let client = with_own_http([old.address, canary.address]);
    for _ in 0..20 {
        assert_eq!(call(&client, "/discount").await.unwrap(), "canary");
    }
}

#[tokio::test]
async fn only_the_routers_own_response_has_the_mark() {
    let services = (Stock::<false>("stock"), Ping);
    let plain = Node::run(Server::new(services.clone()), config("plain", &[])).await;
    assert!(get(plain.address, "/discount").await.unwrap().contains(MARK));
    let client = Client::new(&format!("http://{}", plain.address)).unwrap();
    let wrong_method = client.request(Method::PUT).literal("/price").send_empty::<Error>().raw();
    let error = wrong_method.await.unwrap_err();
    assert_eq!(error.status().unwrap(), 405);
    assert!(error.headers().unwrap().contains_key(MARK));

    // This is what a proxy to another doudou service returns, perhaps after a side effect.
    let marked = async || (StatusCode::NOT_FOUND, [(MARK, "1")]);
    let forward = axum::Router::new().fallback(marked);
    let proxy = Node::run(Server::new(services).fallback(forward), config("proxy", &[])).await;
    let response = get(proxy.address, "/discount").await.unwrap();
    assert!(response.starts_with("HTTP/1.1 404") && !response.contains(MARK), "{response}");
}

#[tokio::test]
async fn a_post_is_not_repeated_because_its_redirect_leads_nowhere() {
    let target = start_stock("target", config("target", &[])).await;
    let location = format!("http://{}/order", target.address);
    for status in [303, 307] {
        let headers = vec![("location", location.clone())];
        let redirect = move |_| Act::Headers(status, headers.clone());
        let nodes = [Scripted::start(redirect.clone()).await, Scripted::start(redirect).await];
        let client = with_own_http(nodes.each_ref().map(|node| node.address));
        let error = call(&client, "/order").await.unwrap_err();
        assert!(error.headers().unwrap().contains_key(MARK), "{error:?}");
        assert_eq!(nodes.iter().map(Scripted::requests).sum::<usize>(), 1, "{status}");
    }
}

/// A proxy that isn't doudou's may pass on the response to a request of its own.
#[tokio::test]
async fn a_post_is_not_repeated_for_the_mark_of_another_request() {
    let copy = |_| Act::Headers(404, vec![(MARK, "1".to_owned())]);
    let nodes = [Scripted::start(copy).await, Scripted::start(copy).await];
    let urls = nodes.each_ref().map(|node| format!("http://{}", node.address));
    let client = Client::discover("proxies", StaticList::new(urls).unwrap()).unwrap();
    assert_eq!(call(&client, "/order").await.unwrap_err().status().unwrap(), 404);
    assert_eq!(nodes.iter().map(Scripted::requests).sum::<usize>(), 1);
}
