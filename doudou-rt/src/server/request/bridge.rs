//! Runs a call of another protocol as the method's own HTTP request, inside the process.
//!
//! The outer request passes no step of the server. Exactly one inner request passes them all, so
//! layers, metrics, logs and the recording see each message once. A message that calls no method
//! passes them too, because a layer may guard the whole server.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use doudou_context::overload::Ticket;
use http::header::{
    ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, EXPECT, TRANSFER_ENCODING,
};
use http::request::Parts;
use http::uri::PathAndQuery;
use http::{HeaderName, HeaderValue, Method, Uri};

use super::dispatch::{Payload, Request, Steps};
use super::exchange::{Exchange, State};
use super::outgoing::InFlight;
use crate::body::tee::Tee;
use crate::body::{Incoming, Receiver};
use crate::codec::arguments::{self, Content, Encoded};
use crate::codec::{self, BodyKind, Rejection};
use crate::context::input::Input;
use crate::manage::Manage;
use crate::server::connection::Connection;
use crate::server::connection::head::HeadLimit;
use crate::server::connection::port::Shared;
use crate::server::pipeline::Arrival;
use crate::server::pipeline::headers::Present;
use crate::service::{BoxFuture, Match, Router};
use crate::{Body, BoxError, Problem, Response, Route, envelope};

/// The headers that describe only the outer message.
static OUTER_HEADERS: [HeaderName; 6] = [
    ACCEPT_ENCODING,
    HeaderName::from_static("content-digest"),
    CONTENT_ENCODING,
    CONTENT_LENGTH,
    EXPECT,
    TRANSFER_ENCODING,
];

/// An inner response with its whole body, or with the error of reading it.
type Buffered = http::Response<Result<Bytes, BoxError>>;

/// The way into the server for one outer request.
#[derive(Clone)]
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
            ticket: Ticket::NONE,
            is_bridged: true,
        };
        let body = Body::new(Incoming::new(body, steps.connection.clone(), None, None));
        let work = Box::pin(work(Self { steps: steps.clone(), head }, body));
        Exchange::new(work, InFlight::begin(steps.connection.clone()), state)
    }

    pub(super) fn shared(&self) -> &Shared {
        &self.steps.connection.shared
    }

    /// Builds the request for a route. Fails if it is too long, or if it would reach another route,
    /// as the id `me` in `/users/{id}` may.
    pub(super) fn prepare(
        &self,
        route: &'static Route,
        Encoded { path, mut query, content }: Encoded,
    ) -> Result<MethodRequest, Rejection> {
        let shared = self.shared();
        if let Some(outer) = self.head.uri.query() {
            arguments::append_api_keys(&mut query, route, outer);
        }
        let method = route.method.parse().unwrap_or_default();
        let is_intended = |found: &Match| {
            shared.pipeline.router.route(*found) == Some(route) && !Manage::owns(&path)
        };
        let found = shared.pipeline.find(&method, &path).filter(is_intended);
        let found = found.ok_or_else(|| other_route(route))?;

        let target = join_target(shared.config.route_root_path.as_str(), path, &query);
        let length = target.len();
        let limit = HeadLimit::of(&shared.config);
        match PathAndQuery::try_from(target) {
            Ok(target) if length < limit.0 => Ok(MethodRequest { found, method, target, content }),
            _ => Err(limit.too_large(length).into()),
        }
    }

    /// Passes a request through the steps and the layers to `call`, which calls its method.
    pub(super) fn start(
        mut self,
        request: MethodRequest,
        call: impl FnOnce(&Router, Match, Parts, Body) -> BoxFuture<Response> + Send + Sync + 'static,
    ) -> Exchange {
        let MethodRequest { found, method, target, mut content } = request;
        let passed = content.as_mut().and_then(|content| content.passed.take());
        self.head.method = method;
        self.set_target(target);

        // The innermost service calls the receiver, after the request has passed the layers.
        let router = self.steps.connection.shared.pipeline.router.clone();
        let receiver = move |mut head: Parts, mut body| -> BoxFuture<Response> {
            // A layer may have changed the path, for example by removing a final slash.
            if router.find(&head.method, head.uri.path()) != Some(found)
                && let Some(route) = router.route(found)
            {
                return Box::pin(ready(other_route(route).into_response()));
            }
            envelope::mark_bridged(&mut head);
            let Some(passed) = passed else { return call(&router, found, head, body) };
            Box::pin(async move {
                // Reading the body applies its limit, and shows its secrets to the redaction.
                if let Err(rejection) = codec::read(BodyKind::JSON, &head.headers, &mut body).await
                {
                    return rejection.into_response();
                }
                head.extensions.insert(passed);
                call(&router, found, head, Body::default()).await
            })
        };
        self.send(content, Box::new(receiver))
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
        buffer(self.send(None, Box::new(|head, _| Box::pin(answer(head)))), u64::MAX).await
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
        let mut parts = std::mem::take(&mut self.head.uri).into_parts();
        parts.path_and_query = Some(target);
        // Only the target of a CONNECT can take no path, and it is never bridged.
        self.head.uri = Uri::from_parts(parts).unwrap_or_default();
    }

    /// Starts the inner request. It has the outer head, with the headers that describe `content`.
    fn send(self, content: Option<Content>, receiver: Receiver) -> Exchange {
        let Self { steps, mut head } = self;
        let is_outer = |name: &&HeaderName| OUTER_HEADERS.contains(name);
        while let Some(name) = head.headers.keys().find(is_outer).cloned() {
            head.headers.remove(name);
        }

        let mut bytes = Bytes::new();
        if let Some(content) = content {
            let media_type = Bytes::from_static(content.media_type.as_bytes());
            match HeaderValue::from_maybe_shared(media_type) {
                Ok(media_type) => head.headers.insert(CONTENT_TYPE, media_type),
                Err(_) => head.headers.remove(CONTENT_TYPE),
            };
            head.headers.insert(CONTENT_LENGTH, content.bytes.len().into());
            bytes = content.bytes;
        } else {
            head.headers.remove(CONTENT_TYPE);
        }

        let request = http::Request::from_parts(head, Inner { bytes, receiver });
        let (input, present) = steps.connection.shared.pipeline.input(&request);
        steps.call_in_steps(request, input, present)
    }
}

/// Reads at most `limit` bytes of an inner response.
pub(super) async fn buffer(exchange: Exchange, limit: u64) -> Buffered {
    let Ok(response) = exchange.await;
    let (head, body) = response.into_parts();
    Buffered::from_parts(head, body.read(limit).await)
}

/// Joins the root path, the path and the query of a request.
#[inline]
fn join_target(root: &str, path: String, query: &str) -> String {
    if root.is_empty() && query.is_empty() {
        return path;
    }
    let separator = if query.is_empty() { "" } else { "?" };
    // With spare capacity, the conversion to a `PathAndQuery` would allocate again.
    let length = root.len() + path.len() + separator.len() + query.len();
    let mut target = String::with_capacity(length);
    target.extend([root, &path, separator, query]);
    target
}

/// Returns the 400 for a request that was built for `route`, but doesn't reach it.
fn other_route(route: &Route) -> Rejection {
    let parameters: Vec<_> = arguments::pieces(route.path).filter_map(|(_, name)| name).collect();
    let names = parameters.join("` or `").replace('*', "");
    let detail = if names.is_empty() {
        "a layer of the server has changed the route".to_owned()
    } else {
        format!("the value of `{names}` is reserved for another route; use another value")
    };
    Problem::new(400).with_detail(detail).into()
}

/// The body of an inner request.
struct Inner {
    bytes: Bytes,
    receiver: Receiver,
}

impl Payload for Inner {
    const IS_BRIDGED: bool = true;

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
