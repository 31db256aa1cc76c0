//! Scripted nodes in memory, for load-balanced calls in virtual time.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::{HeaderValue, Method};
use http_body::Frame;
use http_body_util::StreamBody;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::client::transport::Channel;
use crate::client::{Balance, Call, Client, ClientBuilder};
use crate::context::no_route;
use crate::registry::{Discover, Endpoint, EndpointState, Endpoints};
use crate::{Body, Error, EventStream};

/// The reaction to a request. Times are in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) enum Act {
    /// Responds after a time with a status and the node's number.
    After(u64, u16),
    /// Responds with a status and `Retry-After: 1`.
    Refuse(u16),
    /// Responds with a 503 that has these values of `x-overloaded` and `x-handler-began`.
    Shed(&'static str, Option<&'static str>),
    /// Responds as a router does that has no route, with this status.
    NoRoute(u16),
    /// Sends two events, each after this time.
    Events(u64),
}

pub(super) const OK: Act = Act::After(0, 200);
pub(super) const HANG: Act = Act::After(1 << 32, 200);

#[derive(Debug)]
pub(super) struct Fleet {
    endpoints: watch::Sender<Endpoints>,
    /// The timeout header of each request.
    timeouts: Mutex<Vec<u64>>,
    start: Instant,
}

impl Discover for Fleet {
    fn watch(&self, _: &str) -> watch::Receiver<Endpoints> {
        self.endpoints.subscribe()
    }
}

impl Fleet {
    /// Returns nodes that always react alike, and a round-robin client that starts at the first.
    pub(super) fn of(acts: &[Act]) -> (Arc<Self>, ClientBuilder) {
        let acts = acts.to_vec();
        Self::scripted(acts.len(), move |node, _| acts[node])
    }

    /// Like [`of`](Self::of). The script receives the node's number and the path.
    pub(super) fn scripted(
        nodes: usize,
        script: impl FnMut(usize, &str) -> Act + Send + 'static,
    ) -> (Arc<Self>, ClientBuilder) {
        let endpoints = watch::Sender::new(Endpoints::Unknown);
        let fleet = Arc::new(Self { endpoints, timeouts: Mutex::default(), start: Instant::now() });
        fleet.resize(nodes);
        let mut builder = Client::builder("fleet").discover(fleet.clone());
        let this = fleet.clone();
        let script = Mutex::new(script);
        builder.http = Some(Channel::Memory(Arc::new(move |request| {
            let node = request.uri().host().unwrap()[1..].parse().unwrap();
            let timeout = request.headers()["x-request-timeout"].to_str().unwrap();
            this.timeouts.lock().unwrap().push(timeout.parse().unwrap());
            let act = script.lock().unwrap()(node, request.uri().path());
            Box::pin(respond(node, act, no_route::mark(request.method(), request.uri().path())))
        })));
        (fleet, builder.balance(Balance::RoundRobin))
    }

    pub(super) fn resize(&self, nodes: usize) {
        self.announce(&vec![EndpointState::Alive; nodes]);
    }

    pub(super) fn announce(&self, states: &[EndpointState]) {
        let endpoints = states.iter().enumerate().map(|(node, state)| {
            let mut endpoint = Endpoint::new(&format!("http://n{node}"));
            endpoint.state = *state;
            endpoint
        });
        self.endpoints.send_replace(Endpoints::Known(endpoints.collect()));
    }

    /// Drops the first node from the list, as the cluster does with a dead one.
    pub(super) fn drop_first(&self) {
        self.endpoints.send_modify(|endpoints| {
            if let Endpoints::Known(listed) = endpoints {
                *listed = listed[1..].into();
            }
        });
    }

    pub(super) fn timeouts(&self) -> Vec<u64> {
        self.timeouts.lock().unwrap().clone()
    }

    pub(super) fn requests(&self) -> usize {
        self.timeouts().len()
    }

    /// Returns the virtual milliseconds since the start.
    pub(super) fn millis(&self) -> u128 {
        self.start.elapsed().as_millis()
    }
}

async fn respond(node: usize, act: Act, mark: HeaderValue) -> crate::Response {
    let response = http::Response::builder();
    let response = match act {
        Act::After(millis, status) => {
            sleep(Duration::from_millis(millis)).await;
            response.status(status).body(Body::from(node.to_string()))
        }
        Act::Refuse(status) => response.status(status).header("retry-after", 1).body(Body::empty()),
        Act::Shed(place, began) => {
            let response = began
                .iter()
                .fold(response, |response, began| response.header("x-handler-began", *began));
            response.status(503).header("x-overloaded", place).body(Body::empty())
        }
        Act::NoRoute(status) => {
            response.status(status).header("x-doudou-no-route", mark).body(Body::empty())
        }
        Act::Events(millis) => {
            let events = stream::iter(0..2).then(move |_| async move {
                sleep(Duration::from_millis(millis)).await;
                Ok::<_, std::io::Error>(Frame::data(Bytes::from("data: 1\n\n")))
            });
            let body = Body::stream(StreamBody::new(events));
            response.header("content-type", "text/event-stream").body(body)
        }
    };
    response.unwrap()
}

pub(super) fn get(client: &Client) -> Call<usize, Error> {
    client.request(Method::GET).send()
}

pub(super) fn events(client: &Client) -> Call<EventStream<u8>, Error> {
    client.request(Method::GET).send_events()
}

pub(super) fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}
