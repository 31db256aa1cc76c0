//! Calls to the address of a dead node, which another server has taken.

use std::iter::once;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use doudou_rt::client::{Client, ClientError};
use doudou_rt::config::Mode;
use doudou_rt::http::{HeaderMap, Method, Request, StatusCode};
use doudou_rt::registry::{Discover, Endpoint, Endpoints};
use doudou_rt::{Body, Config, Description, Response, Route, Server, Service};

use crate::client::node::{Manual, get, post};
use crate::registry::node::{Node, config};

const OLD_KEY: &str = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";
const KEY: &str = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";

/// Counts its calls, and answers with a status and headers.
#[derive(Clone, Default)]
struct Counter {
    calls: Arc<AtomicU32>,
    status: StatusCode,
    headers: HeaderMap,
}

impl Service for Counter {
    fn descriptions() -> impl Iterator<Item = Description> {
        const ROUTES: &[Route] =
            &[Route::new("get", "GET", "/number"), Route::new("post", "POST", "/number")];
        once(Description { name: "Counter", routes: ROUTES, openapi: None, peer: false })
    }

    fn route(method: &Method, _: &str) -> Option<usize> {
        Some(usize::from(method == Method::POST))
    }

    async fn call(self, request: Request<Body>) -> Response {
        assert!(!request.headers().contains_key("x-doudou-callee"));
        self.calls.fetch_add(1, Relaxed);
        let mut response = Response::new(Body::from("1"));
        *response.status_mut() = self.status;
        *response.headers_mut() = self.headers;
        response
    }
}

fn production() -> Config {
    Config { service_name: "Stock".into(), mem_secret_key: KEY.into(), ..config("stock-0", &[]) }
}

/// Starts a node, and returns it with the endpoint that its cluster knows.
async fn discovered(counter: Counter) -> (Node, Endpoint) {
    let node = Node::run(Server::new(counter), production()).await;
    node.sees_alive(&["stock-0"]).await;
    let Endpoints::Known(known) = node.registry.watch("stock").borrow().clone() else { panic!() };
    (node, known[0].clone())
}

fn client(endpoints: impl IntoIterator<Item = Endpoint>) -> Client {
    Client::builder("stock").discover(Manual::of(endpoints)).build().unwrap()
}

#[tokio::test]
async fn only_the_same_cluster_and_service_answers() {
    let (_node, alive) = discovered(Counter::default()).await;
    for (is_same, config) in [
        (false, Config { mem_secret_key: OLD_KEY.into(), ..production() }),
        (false, Config { mem_secret_key: "".into(), ..production() }),
        (false, Config { mem_cluster: "staging".into(), ..production() }),
        (false, Config { service_name: "orders".into(), ..production() }),
        (false, Config { mode: Mode::Mono, mem_secret_key: "".into(), ..production() }),
        (true, production()),
        (true, Config { mem_secret_key: format!("{OLD_KEY},{KEY}").into(), ..production() }),
    ] {
        let counter = Counter::default();
        let successor = Node::run(Server::new(counter.clone()), config).await;
        let plain = Endpoint::new(&format!("http://{}", successor.address));
        let mut dead = alive.clone();
        dead.id = "dead".into();
        dead.base_url = plain.base_url.clone();

        match post(&client([dead.clone()])).await {
            Ok(_) => assert!(is_same),
            Err(error) => assert!(matches!(error.last(), ClientError::NoNode { .. }), "{error}"),
        }
        assert_eq!(counter.calls.load(Relaxed), u32::from(is_same));
        for _ in 0..10 {
            post(&client([dead.clone(), alive.clone()])).await.unwrap();
            get(&client([dead.clone(), alive.clone()])).await.unwrap();
        }
        assert!(is_same || counter.calls.load(Relaxed) == 0);
        // A released client names no callee.
        get(&client([plain])).await.unwrap();
    }
}

#[tokio::test]
async fn the_421_of_a_handler_is_not_retried() {
    let counter = Counter { status: StatusCode::MISDIRECTED_REQUEST, ..Counter::default() };
    let (_node, endpoint) = discovered(counter.clone()).await;
    let error = post(&client([endpoint])).await.unwrap_err();
    assert_eq!((error.status(), counter.calls.load(Relaxed)), (Some(counter.status), 1));
}

#[tokio::test]
async fn a_refusal_that_a_proxy_passes_on_is_not_retried() {
    let mut counter = Counter { status: StatusCode::MISDIRECTED_REQUEST, ..Counter::default() };
    counter.headers.insert("x-doudou-callee", "other".parse().unwrap());
    let (_node, endpoint) = discovered(counter.clone()).await;
    let error = post(&client([Endpoint::new(&endpoint.base_url)])).await.unwrap_err();
    assert_eq!((error.status(), counter.calls.load(Relaxed)), (Some(counter.status), 1));
}
