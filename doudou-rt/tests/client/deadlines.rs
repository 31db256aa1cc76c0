//! Deadline propagation between services.

use std::iter::once;
use std::time::{Duration, Instant};

use doudou_rt::client::{Client, ClientError, reqwest};
use doudou_rt::http::{Method, Request};
use doudou_rt::registry::Endpoint;
use doudou_rt::server::Handle;
use doudou_rt::{
    Body, Config, Context, Description, Error, Response, Route, Server, Service, testing,
};
use serde::{Deserialize, Serialize};
use tokio::task::AbortHandle;

use crate::client::node::{Node, round_robin, until};

/// The deadline of a call as seen by the service.
#[derive(Debug, Serialize, Deserialize, PartialEq)]
pub(crate) struct Known {
    pub(crate) version: String,
    /// Value of the timeout header.
    pub(crate) header: Option<String>,
    /// Remaining milliseconds.
    pub(crate) left: Option<u64>,
}

impl Known {
    fn told(&self) -> u64 {
        self.header.as_ref().unwrap().parse().unwrap()
    }
}

/// A service that returns the deadline it sees.
#[derive(Clone)]
pub(crate) struct Tells;

const TELL: Route = Route::new("tell", "GET", "/tell");

impl Service for Tells {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Tells", routes: &[TELL], openapi: None, peer: false })
    }

    fn route(_: &Method, path: &str) -> Option<usize> {
        (path == "/tell").then_some(0)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (mut parts, _) = request.into_parts();
        let version = format!("{:?}", parts.version);
        let context = Context::new(&TELL, &mut parts, ());
        let header = context.headers().get("x-request-timeout");
        let left =
            context.deadline().map(|deadline| deadline.saturating_duration_since(Instant::now()));
        let known = Known {
            version,
            header: header.map(|value| value.to_str().unwrap().to_owned()),
            left: left.map(|left| left.as_millis() as u64),
        };
        Response::new(Body::from(serde_json::to_vec(&known).unwrap()))
    }
}

pub(crate) async fn tell(client: &Client) -> Result<Known, ClientError> {
    client.request(Method::GET).literal("/tell").send().await
}

/// A service that calls another and returns the result.
#[derive(Clone)]
struct Relays(Client);

const RELAY: Route = Route::new("relay", "GET", "/relay/{how}");

impl Service for Relays {
    fn descriptions() -> impl Iterator<Item = Description> {
        once(Description { name: "Relays", routes: &[RELAY], openapi: None, peer: false })
    }

    fn route(_: &Method, path: &str) -> Option<usize> {
        path.starts_with("/relay/").then_some(0)
    }

    async fn call(self, request: Request<Body>) -> Response {
        let (mut parts, _) = request.into_parts();
        let context = Context::new(&RELAY, &mut parts, ());
        let known = match context.uri().path() {
            "/relay/late" => {
                tokio::time::sleep(Duration::from_millis(300)).await;
                tell(&self.0).await
            }
            "/relay/spawned" => tokio::spawn(async move { tell(&self.0).await }).await.unwrap(),
            "/relay/told" => {
                let client = self.0.with_context(&context);
                tokio::spawn(async move { tell(&client).await }).await.unwrap()
            }
            _ => tell(&self.0).await,
        };
        let answer = known.map_err(|error| error.to_string());
        Response::new(Body::from(serde_json::to_vec(&answer).unwrap()))
    }
}

/// A server that stops when dropped.
pub(crate) struct Running {
    address: String,
    handle: Handle,
    serving: AbortHandle,
}

impl Running {
    pub(crate) async fn start(service: impl Service) -> Self {
        let config = Config {
            host: "127.0.0.1".to_owned(),
            port: 0,
            banner: false,
            manage_enable: true,
            ..Config::default()
        };
        let bound = Server::new(service).config(config).bind().await.unwrap();
        let address = bound.local_addr().to_string();
        let handle = bound.handle();
        let serving = tokio::spawn(bound.serve(std::future::pending())).abort_handle();
        Self { address, handle, serving }
    }

    /// Shuts down gracefully.
    pub(crate) async fn end(&self) {
        self.handle.shutdown();
        until(|| self.serving.is_finished()).await;
    }

    pub(crate) fn endpoint(&self) -> Endpoint {
        Endpoint::new(&self.url())
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

type Relayed = Result<Known, String>;

async fn relay(client: &Client, how: &str, time: Option<Duration>) -> Relayed {
    let request = client.request(Method::GET).literal("/relay/").literal(how);
    let call = request.send::<Relayed, Error>();
    match time {
        Some(time) => call.timeout(time).await.unwrap(),
        None => call.await.unwrap(),
    }
}

#[tokio::test]
async fn the_deadline_propagates_between_services() {
    let last = Running::start(Tells).await;
    for of_nodes in [false, true] {
        let second = if of_nodes {
            round_robin([last.endpoint()]).build().unwrap()
        } else {
            Client::new(&last.url()).unwrap()
        };
        let first = Running::start(Relays(second)).await;
        let client = Client::new(&first.url()).unwrap();
        for how in ["awaited", "told"] {
            let time = Duration::from_secs(30);
            let known = relay(&client, how, Some(time)).await.unwrap();
            assert!((1..=30_000).contains(&known.told()), "{known:?}");
            assert!(known.left.unwrap() <= known.told(), "{known:?}");
            // The client's own timeout applies if it is shorter.
            let known = relay(&client, how, Some(Duration::MAX)).await.unwrap();
            assert_eq!(known.told(), 60_000);
        }
        for (how, time) in [("spawned", Some(Duration::from_secs(30))), ("awaited", None)] {
            let known = relay(&client, how, time).await.unwrap();
            let unbounded = if of_nodes { Some("60000") } else { None };
            assert_eq!(known.header.as_deref(), unbounded, "{how}");
        }
    }
}

#[tokio::test]
async fn a_handler_past_its_deadline_continues_but_its_calls_fail() {
    let node = Node::answering(1).await;
    let second = round_robin([node.endpoint()]).build().unwrap();
    let one = Client::new(&format!("http://{}", node.address)).unwrap();
    for client in [second, one] {
        let first = Running::start(Relays(client)).await;
        let http = reqwest::Client::builder().no_proxy().build().unwrap();
        let url = format!("{}/relay/late", first.url());
        for time in ["100", "0"] {
            let answer = http.get(&url).header("x-request-timeout", time).send().await.unwrap();
            let answer: Relayed = answer.json().await.unwrap();
            let expected = "the deadline expired before the request was sent";
            assert_eq!(answer.unwrap_err(), expected);
        }
    }
    assert_eq!(node.requests(), 0);
}

#[tokio::test]
async fn a_service_in_memory_knows_the_time_of_a_call_too() {
    let client = testing::client(Relays(testing::client(Tells)));
    for how in ["awaited", "told"] {
        let known = relay(&client, how, Some(Duration::from_secs(30))).await.unwrap();
        assert!(known.told() <= 30_000 && known.left.unwrap() <= known.told(), "{known:?}");
        assert_eq!(relay(&client, how, None).await.unwrap().left, None);
    }
}
