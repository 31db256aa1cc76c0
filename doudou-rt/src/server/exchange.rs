//! One request on its way from hyper to the service, and its response on the way back.
//!
//! Requests and responses are large, so this code avoids moving them. It isn't generic, so hyper
//! and tokio are compiled once in this crate and not again for each program.

use std::convert::Infallible;
use std::future::ready;
use std::mem;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use http::header::{CONNECTION, CONTENT_LENGTH, HeaderName, HeaderValue};
use http::request::Parts;
use http::{Method, StatusCode};
use http_body::Body as _;

use super::connection::{Connection, Shared};
use super::cors::Grant;
use super::event_streams::{StreamStop, is_event_stream};
use super::fallback::Unrouted;
use super::handler::{DynStack, Handler, Layers, after_panic};
use super::outgoing::{InFlight, LogContext, Observers, Outgoing};
use super::panic::catch_panic_now;
use super::pipeline::{Arrival, Front};
use super::refusal;
use crate::body::Incoming;
use crate::codec::disable_buffering;
use crate::context::X_REQUEST_ID;
use crate::context::input::Input;
use crate::error::Envelope;
use crate::service::{BoxFuture, Match, RouteError};
use crate::{Body, Peer, Problem, Response};

type Request = http::Request<hyper::body::Incoming>;

/// The `x-request-id` header name. It is a static so that comparisons need no temporary value.
static ID_NAME: HeaderName = X_REQUEST_ID;

/// The hyper service of a connection.
pub(super) struct Dispatcher {
    pub(super) connection: Arc<Connection>,
    pub(super) layers: Layers,
}

impl Drop for Dispatcher {
    /// hyper next hands the socket to any handler that awaits an upgrade, even after a 403.
    fn drop(&mut self) {
        // Fails if a response has switched protocols.
        let _ = self.connection.upgrade.set(None);
    }
}

/// The future of a response. Errors and panics become responses.
pub(super) struct Exchange {
    work: BoxFuture<Response>,
    /// `None` once the response has taken it.
    in_flight: Option<InFlight>,
    state: State,
}

/// The facts about a request that its response needs.
struct State {
    method: Method,
    input: Input,
    arrival: Arrival,
    /// The response that the request gets, whatever the layers do.
    refusal: Option<Box<Problem>>,
    cors: Option<Box<Grant>>,
    is_bad_head: bool,
    is_management: bool,
}

impl hyper::service::Service<Request> for Dispatcher {
    type Response = http::Response<Outgoing>;
    type Error = Infallible;
    type Future = Exchange;

    #[inline]
    fn call(&self, mut request: Request) -> Exchange {
        let connection = &*self.connection;
        let shared = &*connection.shared;
        let in_flight = Some(InFlight::begin(self.connection.clone()));
        let (mut input, present) = shared.front.input(&request);
        let mut arrival = shared.front.arrive(&mut request, present, connection.peer);

        let root = &shared.config.route_root_path;
        let mut refusal = connection.check_head(&request, present);
        let is_bad_head = refusal.is_some();
        if let Some(problem) = &refusal {
            connection.activity.leave_unread();
            arrival.log_refusal(connection.peer, problem);
        } else if !root.is_empty() && !connection.root_path.strip(root, request.uri_mut()) {
            refusal = Some(Box::new(RouteError::not_found()));
        }

        let (method, path) = (request.method().clone(), request.uri().path());
        let manage = shared.manage.as_ref().filter(|it| refusal.is_none() && it.owns(path));
        let is_management = manage.is_some() || shared.only_manage;
        let mut found = None;
        if is_management || refusal.is_some() {
            arrival.route = shared.front.index(&method, input.path());
        } else if shared.front.needs_route {
            found = shared.front.find(&method, path);
            arrival.route = found.map(|found| shared.front.router.index(found));
        }
        shared.front.routed(&mut arrival, &mut input, &request, connection.peer);
        if shared.peer {
            request.extensions_mut().insert(Peer(arrival.peer().unwrap_or(connection.peer)));
        }

        let cors = shared.cors.as_ref().filter(|_| !is_management);
        let cors = cors.map(|cors| Box::new(cors.grant(request.headers())));
        let fallback = shared.fallback.as_ref().filter(|_| found.is_none() && !is_bad_head);
        let fallback = fallback.filter(|_| Unrouted::may_have(request.uri().path()));
        if let Some(fallback) = fallback {
            // The only other refusal is the 404 outside the root path.
            let is_outside_root = refusal.take().is_some();
            let full_path = if root.is_empty() { None } else { input.target().parse().ok() };
            let fallback = fallback.clone();
            request.extensions_mut().insert(Unrouted { fallback, full_path, is_outside_root });
        }

        let work = if is_management {
            self.manage(request, manage.is_some(), &arrival)
        } else if let Some(cors) = &cors
            && let Some(response) = cors.preflight(&method, request.headers())
        {
            Box::pin(ready(response))
        } else if self.layers.is_empty() && refusal.is_none() && fallback.is_none() {
            let router = &shared.front.router;
            if request.body().is_end_stream() && arrival.notes.is_none() && router.is_generated() {
                let (parts, _empty) = request.into_parts();
                router.call(found, parts, Body::empty())
            } else {
                let (parts, body) = self.split(request, &arrival);
                router.call(found, parts, Body::new(body))
            }
        } else {
            self.call_layers(request, found, refusal.as_deref(), &arrival)
        };
        let state = State { method, input, arrival, refusal, cors, is_bad_head, is_management };
        Exchange { work, in_flight, state }
    }
}

impl Dispatcher {
    /// Returns the head of a request, and its body with the server's limits.
    #[inline]
    fn split(&self, request: Request, arrival: &Arrival) -> (Parts, Incoming) {
        let tee = arrival.tee(request.headers());
        let (parts, body) = request.into_parts();
        (parts, Incoming::new(body, self.connection.clone(), arrival.peer(), tee))
    }

    /// Answers a request for a management path, or else with 404.
    #[cold]
    fn manage(&self, request: Request, has_path: bool, arrival: &Arrival) -> BoxFuture<Response> {
        let Some(manage) = self.connection.shared.manage.clone().filter(|_| has_path) else {
            return Box::pin(ready(RouteError::NotFound.into_response()));
        };
        let peer = arrival.address().unwrap_or(self.connection.peer.ip());
        let head = request.into_parts().0;
        Box::pin(async move { manage.answer(head, peer).await })
    }

    #[inline(never)]
    fn call_layers(
        &self,
        request: Request,
        found: Option<Match>,
        refusal: Option<&Problem>,
        arrival: &Arrival,
    ) -> BoxFuture<Response> {
        let router = &self.connection.shared.front.router;
        let (parts, mut body) = self.split(request, arrival);
        // Finding a route without parameters again is cheaper than storing it.
        if let Some(found) = found
            && router.route(found).is_some_and(|route| route.path != parts.uri.path())
        {
            body.store_match(&parts, found);
        }
        let mut request = http::Request::from_parts(parts, body);
        if let Some(problem) = refusal {
            refusal::mark(&mut request, problem);
        } else if found.is_none() {
            Unrouted::mark_body(&mut request);
        }
        match &self.layers.0 {
            Some(layers) => layers.answer(request),
            None => Handler(router.clone()).answer(request),
        }
    }
}

impl Future for Exchange {
    type Output = Result<http::Response<Outgoing>, Infallible>;

    #[inline(always)] // Saves a copy of the response.
    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Self { work, in_flight: slot, state } = self.get_mut();
        let mut in_flight = slot.take().expect("a finished future isn't polled");
        let front = &in_flight.connection.shared.front;

        // A readiness check must not inherit the deadline of a probe, because its result is cached.
        let has_context = state.arrival.current.is_known() && !state.is_management;
        state.swap(has_context);
        let mut poll = catch_panic_now(|| work.as_mut().poll(context))
            .unwrap_or_else(|panic| Poll::Ready(after_panic(&panic)));
        state.swap(has_context);
        if state.input.has_failures() {
            state.log_failures(front);
        }

        let Poll::Ready(response) = &mut poll else {
            *slot = Some(in_flight);
            return Poll::Pending;
        };
        let observers = state.finish(response, &mut in_flight);
        poll.map(|response| Ok(response.map(|body| Outgoing { body, observers, in_flight })))
    }
}

impl State {
    /// Exchanges the request's input, and its context if it has one, with those of the thread.
    #[inline(always)]
    fn swap(&mut self, has_context: bool) {
        self.input.swap();
        if has_context {
            self.arrival.current.swap();
        }
    }

    #[cold]
    fn log_failures(&mut self, front: &Front) {
        for (message, error) in self.input.take_failures() {
            front.log_failure(&self.arrival.current, &self.method, &self.input, message, &error);
        }
    }

    /// Counts the response and adds the server's headers. Returns the observers of its body.
    #[inline(always)]
    fn finish(
        &mut self,
        response: &mut Response,
        in_flight: &mut InFlight,
    ) -> Option<Box<Observers>> {
        if let Some(problem) = self.refusal.take() {
            refusal::enforce(response, *problem);
        }
        let Connection { shared, activity, .. } = &*in_flight.connection;
        if Envelope::applies_to(response) && !self.is_management {
            self.apply_envelope(response, shared);
        }
        shared.front.observe(&self.arrival, response.status());
        if let Some(cors) = self.cors.take() {
            cors.apply(response.headers_mut());
        }
        if response.status() == StatusCode::SWITCHING_PROTOCOLS
            || self.method == Method::CONNECT && response.status().is_success()
        {
            in_flight.connection.begin_upgrade();
        } else if (self.is_bad_head || shared.draining.load(Ordering::Relaxed))
            && !activity.is_multiplexed()
        {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        let is_multiplexed = activity.is_multiplexed();
        let is_observed = self.arrival.notes.is_some() || !response.body().is_in_memory();
        let observers = is_observed.then(|| self.observers(response, in_flight));
        if is_multiplexed && !self.allows_body(response.status()) {
            remove_body(response);
        }
        let headers = response.headers_mut();
        if let Some(id) = self.arrival.current.id.take()
            && !headers.keys().any(|name| *name == ID_NAME)
        {
            // Fails only if the header map is full.
            let _ = headers.try_append(X_REQUEST_ID, id);
        }
        observers
    }

    fn allows_body(&self, status: StatusCode) -> bool {
        self.method != Method::HEAD
            && !matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED)
    }

    /// Puts the problem details of a layer or of the server into the service's envelope.
    /// If the conversion panics, the response is a 500 without an envelope.
    #[cold]
    fn apply_envelope(&mut self, response: &mut Response, shared: &Shared) {
        let (path, id) = (self.input.path().to_owned(), self.arrival.current.id.clone());
        let path = shared.config.route_root_path.strip(&path).unwrap_or_default();
        self.swap(true);
        let converted = catch_panic_now(|| {
            if let Some(envelope) = shared.front.router.envelope(&self.method, &path) {
                envelope.convert(response, id);
            }
        });
        if let Err(panic) = converted {
            *response = after_panic(&panic);
        }
        self.swap(true);
        self.log_failures(&shared.front);
    }

    /// Creates the observers of a response that is logged or streamed.
    #[inline(never)]
    fn observers(&mut self, response: &mut Response, in_flight: &mut InFlight) -> Box<Observers> {
        let mut observers = Box::<Observers>::default();
        let (status, length) = (response.status(), response.body().size_hint().exact());
        if length.is_none() && is_event_stream(response.headers()) {
            let signal = in_flight.connection.shared.stop_streams.subscribe();
            observers.stop = Some(StreamStop::new(signal));
            in_flight.mark_event_stream();
            disable_buffering(response.headers_mut());
        }
        let has_body = self.allows_body(status) && !response.body().is_end_stream();
        let length = if has_body { length } else { Some(0) };
        observers.watch = self.arrival.watch(status, response.headers(), length);
        if !response.body().is_in_memory() {
            self.input.release_large_body();
            observers.request = Some(LogContext {
                current: self.arrival.current.clone(),
                method: self.method.clone(),
                input: mem::take(&mut self.input),
            });
        }
        observers
    }
}

/// Removes a body that must not be sent; hyper does this only for HTTP/1. HEAD keeps the length.
#[cold]
fn remove_body(response: &mut Response) {
    let body = mem::take(response.body_mut());
    if matches!(response.status(), StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
        response.headers_mut().remove(CONTENT_LENGTH);
    } else if let Some(length @ 1..) = body.size_hint().exact() {
        // Fails only if the header map is full.
        let _ = response.headers_mut().try_insert(CONTENT_LENGTH, length.into());
    }
}
