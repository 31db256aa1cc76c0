//! Runs a call of another protocol as the method's own HTTP request, inside the process.
//!
//! The outer request passes no step of the server. Exactly one inner request passes them all, so
//! layers, metrics, logs and the recording see each message once. A message that calls no method
//! passes them too, because a layer may guard the whole server.

mod encode;

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use http::header::{ACCEPT, CONTENT_LENGTH, CONTENT_TYPE};
use http::request::Parts;
use http::uri::PathAndQuery;
use http::{HeaderValue, Method, Uri};

use super::dispatch::{Payload, Request, Steps};
use super::exchange::{Exchange, State};
use super::outgoing::InFlight;
use crate::body::tee::Tee;
use crate::body::{Incoming, Receiver};
use crate::codec::Rejection;
use crate::context::input::Input;
use crate::manage::Manage;
use crate::server::connection::Connection;
use crate::server::connection::head::HeadLimit;
use crate::server::pipeline::Arrival;
use crate::server::pipeline::headers::Present;
use crate::service::tools::Location;
use crate::service::{BoxFuture, Match};
use crate::{Body, BoxError, Problem, Response, Route};
use encode::{Arguments, Content};

/// The headers that describe only the outer message. A client sends the same headers with each
/// call, so an idempotency key would make a second write a replay of the first.
const OUTER_HEADERS: [&str; 14] = [
    "accept-encoding",
    "content-digest",
    "content-encoding",
    "content-length",
    "content-type",
    "expect",
    "idempotency-key",
    "if-match",
    "if-modified-since",
    "if-none-match",
    "if-range",
    "if-unmodified-since",
    "range",
    "transfer-encoding",
];

/// An inner response with its whole body, or with the error of reading it.
type Buffered = http::Response<Result<Bytes, BoxError>>;

/// The way into the server for one outer request.
pub(super) struct Bridge {
    steps: Steps,
    /// The head of the outer request. The inner one inherits its headers.
    pub(super) head: Parts,
}

/// The request of a method, which is known to match its route.
pub(super) struct MethodRequest {
    found: Match,
    method: Method,
    target: PathAndQuery,
    content: Option<Content>,
}

impl Bridge {
    /// Answers an outer request with `work`, which gets its body with the server's limits.
    pub(super) fn serve<F: Future<Output = Response> + Send + 'static>(
        steps: &Steps,
        request: Request,
        work: impl FnOnce(Self, Body) -> F,
    ) -> Exchange {
        let (head, body) = request.into_parts();
        let state = State {
            method: head.method.clone(),
            input: Input::default(),
            arrival: Arrival::unobserved(),
            recording: None,
            special: None,
        };
        let body = Body::new(Incoming::new(body, steps.connection.clone(), None, None));
        let work = Box::pin(work(Self { steps: steps.clone(), head }, body));
        Exchange::new(work, InFlight::begin(steps.connection.clone()), state)
    }

    /// Builds the request for a route. Fails if it can't carry an argument, or if it would reach
    /// another route, as the id `me` in `/users/{id}` may.
    pub(super) fn encode(
        &self,
        route: &'static Route,
        locations: &[(&str, Location)],
        arguments: &Arguments<'_>,
    ) -> Result<MethodRequest, Rejection> {
        let shared = &*self.steps.connection.shared;
        let keys = encode::api_keys(route, self.head.uri.query().unwrap_or_default());
        let (query, content) = encode::query_and_body(keys, locations, arguments)?;
        let path = encode::path(route.path, arguments)?;
        let method = route.method.parse().unwrap_or_default();
        let is_intended = |found: &Match| {
            shared.pipeline.router.route(*found) == Some(route) && !Manage::owns(&path)
        };
        let found = shared.pipeline.find(&method, &path).filter(is_intended);
        let found = found.ok_or_else(|| other_route(route))?;
        let mark = if query.is_empty() { "" } else { "?" };
        let text = [shared.config.route_root_path.as_str(), &path, mark, &query].concat();
        let limit = HeadLimit::of(&shared.config);
        let target = text.parse().ok().filter(|_| text.len() < limit.0);
        let target = target.ok_or_else(|| limit.too_large(text.len()))?;
        Ok(MethodRequest { found, method, target, content })
    }

    /// Calls a method, and reads at most `limit` bytes of its response.
    pub(super) async fn call(mut self, request: MethodRequest, limit: u64) -> Buffered {
        let MethodRequest { found, method, target, content } = request;
        self.head.method = method;
        self.head.headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
        self.set_target(target);
        let router = self.steps.connection.shared.pipeline.router.clone();
        let receiver = move |head: Parts, body| -> BoxFuture<Response> {
            // A layer may have changed the path, for example by removing a final slash.
            if router.find(&head.method, head.uri.path()) != Some(found)
                && let Some(route) = router.route(found)
            {
                return Box::pin(ready(other_route(route).into_response()));
            }
            router.call(Some(found), head, body)
        };
        self.send(content, Box::new(receiver), limit).await
    }

    /// Passes the outer head through the steps and the layers to `answer`.
    pub(super) async fn pass<F: Future<Output = Response> + Send + 'static>(
        mut self,
        answer: impl FnOnce(Parts) -> F + Send + Sync + 'static,
    ) -> Buffered {
        let root = &self.steps.connection.shared.config.route_root_path;
        // The steps would refuse a well-known path, which is outside the root path.
        if root.strip(self.head.uri.path()).is_none()
            && let Ok(target) = [root.as_str(), self.head.uri.path()].concat().parse()
        {
            self.set_target(target);
        }
        self.send(None, Box::new(|head, _| Box::pin(answer(head))), u64::MAX).await
    }

    /// Like [`pass`](Self::pass), for a response that goes to the client as it is.
    pub(super) async fn answer<F: Future<Output = Response> + Send + 'static>(
        self,
        answer: impl FnOnce(Parts) -> F + Send + Sync + 'static,
    ) -> Response {
        match self.pass(answer).await.into_parts() {
            (head, Ok(body)) => Response::from_parts(head, body.into()),
            (_, Err(error)) => Problem::internal(&*error).into_response(),
        }
    }

    /// Replaces the path and query. The authority stays, because it is the host of HTTP/2.
    fn set_target(&mut self, target: PathAndQuery) {
        let mut parts = self.head.uri.clone().into_parts();
        parts.path_and_query = Some(target.clone());
        self.head.uri = Uri::from_parts(parts).unwrap_or_else(|_| target.into());
    }

    async fn send(self, content: Option<Content>, receiver: Receiver, limit: u64) -> Buffered {
        let Self { steps, mut head } = self;
        for name in OUTER_HEADERS {
            head.headers.remove(name);
        }
        let mut bytes = Bytes::new();
        if let Some(Content { media_type, text }) = content {
            head.headers.extend(media_type.parse().map(|value| (CONTENT_TYPE, value)));
            head.headers.insert(CONTENT_LENGTH, text.len().into());
            bytes = text.into();
        }
        let request = http::Request::from_parts(head, Inner { bytes, receiver });
        let (input, present) = steps.connection.shared.pipeline.input(&request);
        let exchange = steps.call_in_steps(request, input, present);
        let Ok(response) = exchange.await;
        let (head, body) = response.into_parts();
        Buffered::from_parts(head, body.read(limit).await)
    }
}

fn other_route(route: &Route) -> Rejection {
    let names = Vec::from_iter(encode::pieces(route.path).filter_map(|(_, name)| name));
    let detail = match names.join("` or `").replace('*', "") {
        names if names.is_empty() => "a layer of the server has changed the route".to_owned(),
        names => format!("the value of `{names}` is reserved for another route; use another value"),
    };
    Problem::new(400).with_detail(detail).into()
}

/// The body of an inner request.
struct Inner {
    bytes: Bytes,
    receiver: Receiver,
}

impl Payload for Inner {
    const HAS_RECEIVER: bool = true;

    fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// The outer head has been checked.
    fn check_head(_: &http::Request<Self>, _: &Connection, _: Present) -> Option<Box<Problem>> {
        None
    }

    fn into_incoming(
        self,
        connection: Arc<Connection>,
        arrival: &Arrival,
        tee: Option<Tee>,
    ) -> Incoming {
        Incoming::bridged(self.bytes, self.receiver, connection, arrival.peer(), tee)
    }
}
