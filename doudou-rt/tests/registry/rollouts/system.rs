//! The two services, and steady traffic for them.

use std::iter::once;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use doudou_rt::client::{Client, ClientError};
use doudou_rt::codec::{Rejection, RouteError};
use doudou_rt::http::{Method, Request};
use doudou_rt::registry::Registry;
use doudou_rt::{Body, Config, Description, Error, Problem, Response, Route, Server, Service};
use serde_json::Value;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::registry::node::{self, Node, WAIT_TIMEOUT};

/// Answers with its node's name. Only the next release has `POST /discount`.
#[derive(Clone)]
pub(crate) struct Stock<const IS_NEXT: bool>(pub(crate) &'static str);

impl<const IS_NEXT: bool> Stock<IS_NEXT> {
    const ROUTES: &[Route] = {
        const PRICE: Route = Route::new("price", "GET", "/price");
        const DISCOUNT: Route = Route::new("discount", "POST", "/discount");
        if IS_NEXT { &[PRICE, DISCOUNT] } else { &[PRICE] }
    };
}

impl<const IS_NEXT: bool> Service for Stock<IS_NEXT> {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Stock", routes: Self::ROUTES, openapi: None, peer: false })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        Self::ROUTES.iter().position(|route| route.path == path && route.method == method)
    }

    async fn call(self, request: Request<Body>) -> Response {
        match Self::route(request.method(), request.uri().path()) {
            Some(_) => Response::new(Body::from(format!("{:?}", self.0))),
            None => Rejection::from(RouteError::NotFound).into_response(),
        }
    }
}

/// Has the routes of the next stock, and passes each call on to a stock node.
#[derive(Clone)]
pub(crate) struct Orders(pub(crate) Client);

impl Service for Orders {
    fn descriptions() -> impl Iterator<Item = Description> {
        Stock::<true>::descriptions().map(|stock| Description { name: "Orders", ..stock })
    }

    fn route(method: &Method, path: &str) -> Option<usize> {
        Stock::<true>::route(method, path)
    }

    async fn call(self, request: Request<Body>) -> Response {
        match call(&self.0, request.uri().path()).await {
            Ok(name) => Response::new(Body::from(format!("{name:?}"))),
            Err(error) => Problem::new(500).with_detail(error).into_response(),
        }
    }
}

pub(crate) async fn call(client: &Client, path: &str) -> Result<String, ClientError<Error>> {
    let method = if path == "/price" { Method::GET } else { Method::POST };
    client.request(method).literal(path).send().await
}

/// Calls a node directly.
pub(crate) async fn call_node(node: &Node, path: &str) -> Result<String, ClientError<Error>> {
    call(&Client::new(&format!("http://{}", node.address)).unwrap(), path).await
}

/// Returns settings with the management pages.
pub(crate) fn config(name: &str, seeds: &[SocketAddr]) -> Config {
    Config { manage_enable: true, ..node::config(name, seeds) }
}

pub(crate) async fn start_stock(label: &'static str, config: Config) -> Node {
    Node::run(Server::new(Stock::<false>(label)), config).await
}

pub(crate) async fn start_orders(config: Config) -> Node {
    let registry = Registry::new();
    let stock = Client::discover("Stock", registry.clone()).unwrap();
    Node::run_with(Server::new(Orders(stock)), config, registry).await
}

pub(crate) async fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !condition().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(WAIT_TIMEOUT, wait).await.unwrap_or_else(|_| panic!("timeout: {what}"));
}

/// Returns the body of a management page, whatever its status.
pub(crate) async fn page(node: &Node, name: &str) -> String {
    let response = node::get(node.address, &format!("/go-doudou/{name}")).await.unwrap();
    response.split_once("\r\n\r\n").unwrap().1.to_owned()
}

pub(crate) async fn is_ready(node: &Node) -> bool {
    page(node, "health/ready").await.contains(r#""state":"ready""#)
}

/// Returns the findings of the overview in order, without the note that nothing is recorded.
pub(crate) async fn findings(node: &Node) -> Vec<Value> {
    let status: Value = serde_json::from_str(&page(node, "status.json").await).unwrap();
    let all = status["findings"].as_array().unwrap().iter();
    all.filter(|finding| finding["kind"] != "unrecorded").cloned().collect()
}

/// Waits until the overview begins with a finding of this kind, and returns them all.
pub(crate) async fn findings_from(node: &Node, kind: &str) -> Vec<Value> {
    let mut found = Vec::new();
    until(kind, async || {
        found = findings(node).await;
        found.first().is_some_and(|first| first["kind"] == kind)
    })
    .await;
    found
}

/// Calls that go on until one fails.
pub(crate) struct Traffic {
    calls: Arc<AtomicUsize>,
    task: JoinHandle<ClientError<Error>>,
}

impl Traffic {
    pub(crate) fn start(client: Client, path: &'static str) -> Self {
        let calls = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&calls);
        let task = tokio::spawn(async move {
            loop {
                if let Err(error) = call(&client, path).await {
                    return error;
                }
                counted.fetch_add(1, Relaxed);
                sleep(Duration::from_millis(5)).await;
            }
        });
        Self { calls, task }
    }

    /// Starts calls of the stock, as a node makes them.
    pub(crate) fn from(caller: &Node, path: &'static str) -> Self {
        Self::start(Client::discover("Stock", caller.registry.clone()).unwrap(), path)
    }

    /// Waits for 30 more calls, and asserts that none has failed so far.
    pub(crate) async fn assert_flows(&mut self) {
        let goal = self.calls.load(Relaxed) + 30;
        tokio::select! {
            biased;
            error = &mut self.task => panic!("a call has failed: {error:?}"),
            () = until("calls", async || self.calls.load(Relaxed) >= goal) => {}
        }
    }
}

impl Drop for Traffic {
    fn drop(&mut self) {
        self.task.abort();
    }
}
