//! Graceful shutdowns during non-idempotent calls.

use std::collections::HashMap;
use std::iter::once;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_rt::client::{Client, ClientError};
use doudou_rt::http::{Method, Request};
use doudou_rt::registry::EndpointState;
use doudou_rt::{Body, Description, Error, Response, Route, Service};

use crate::client::deadlines::Running;
use crate::client::node::{Manual, until};

/// Counts the executions of each order.
#[derive(Clone, Default)]
struct Orders(Arc<Mutex<HashMap<String, u32>>>);

impl Service for Orders {
    fn descriptions() -> impl Iterator<Item = Description> {
        const ROUTES: &[Route] = &[Route::new("order", "POST", "/orders/{id}")];
        once(Description { name: "Orders", routes: ROUTES, openapi: None, peer: false })
    }

    fn route(_: &Method, path: &str) -> Option<usize> {
        path.starts_with("/orders/").then_some(0)
    }

    async fn call(self, request: Request<Body>) -> Response {
        *self.0.lock().unwrap().entry(request.uri().path().to_owned()).or_default() += 1;
        tokio::time::sleep(Duration::from_millis(2)).await;
        Response::new(Body::from("true"))
    }
}

/// Tasks that place orders continuously.
struct Customers {
    ends: Arc<AtomicBool>,
    tasks: Vec<tokio::task::JoinHandle<Result<(), ClientError>>>,
    ordered: Arc<AtomicU32>,
}

impl Customers {
    fn of(client: &Client) -> Self {
        let ends = Arc::new(AtomicBool::new(false));
        let ordered = Arc::new(AtomicU32::new(0));
        let tasks = (0..8).map(|_| {
            let client = client.clone();
            let ends = ends.clone();
            let ordered = ordered.clone();
            tokio::spawn(async move {
                while !ends.load(Ordering::Relaxed) {
                    let id = ordered.fetch_add(1, Ordering::Relaxed);
                    let order = client.request(Method::POST).literal("/orders/").path("id", &id);
                    order.send::<bool, Error>().await?;
                }
                Ok(())
            })
        });
        Self { tasks: tasks.collect(), ends, ordered }
    }

    /// Waits for about ten more orders per task.
    async fn progress(&self) {
        let goal = self.ordered.load(Ordering::Relaxed) + 80;
        until(|| self.ordered.load(Ordering::Relaxed) >= goal).await;
    }

    /// Stops the tasks and asserts that every order ran exactly once.
    async fn end(self, orders: &Orders) {
        self.ends.store(true, Ordering::Relaxed);
        for task in self.tasks {
            task.await.unwrap().unwrap();
        }
        let orders = orders.0.lock().unwrap();
        assert_eq!(orders.len(), self.ordered.load(Ordering::Relaxed) as usize);
        assert!(orders.values().all(|times| *times == 1));
    }
}

/// `GOAWAY` identifies the requests that were not processed.
#[tokio::test]
async fn unannounced_shutdown_of_http2_nodes_loses_no_request() {
    let orders = Orders::default();
    let told = Manual::nothing();
    let client = Client::builder("orders").discover(told.clone()).http2(true).build().unwrap();
    let customers = Customers::of(&client);
    let mut node = Running::start(orders.clone()).await;
    told.set([node.endpoint()]);
    for _ in 0..5 {
        let next = Running::start(orders.clone()).await;
        told.set([node.endpoint(), next.endpoint()]);
        customers.progress().await;
        node.end().await;
        told.set([next.endpoint()]);
        node = next;
    }
    customers.end(&orders).await;
}

/// HTTP/1 has no such signal, so nodes must drain before closing idle connections.
#[tokio::test]
async fn shutdown_of_draining_nodes_loses_no_request() {
    let orders = Orders::default();
    let told = Manual::nothing();
    let client = Client::builder("orders").discover(told.clone()).build().unwrap();
    let customers = Customers::of(&client);
    let mut node = Running::start(orders.clone()).await;
    told.set([node.endpoint()]);
    for _ in 0..5 {
        let next = Running::start(orders.clone()).await;
        told.set([node.endpoint(), next.endpoint()]);
        customers.progress().await;
        let mut draining = node.endpoint();
        draining.state = EndpointState::Draining;
        told.set([draining, next.endpoint()]);
        customers.progress().await;
        node.end().await;
        told.set([next.endpoint()]);
        node = next;
    }
    customers.end(&orders).await;
}
