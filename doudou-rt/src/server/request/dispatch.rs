//! Passes a request from hyper to the service.
//!
//! Requests are large, so this code avoids moving them. It isn't generic, so hyper and tokio are
//! compiled once in this crate and not again for each program.

use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;

use doudou_context::overload::Ticket;
use http::request::Parts;
use http_body::Body as _;

use super::exchange::{Exchange, Special, State};
use super::outgoing::{InFlight, Outgoing};
use crate::body::Incoming;
use crate::body::tee::Tee;
use crate::config::origin::AdmittedByCors;
use crate::context::input::Input;
use crate::manage::{Endpoints, Manage};
use crate::server::connection::Connection;
use crate::server::connection::port::Shared;
use crate::server::pipeline::Arrival;
use crate::server::pipeline::cors::Grant;
use crate::server::pipeline::headers::Present;
use crate::server::stack::fallback::Unrouted;
use crate::server::stack::handler::Handler;
use crate::server::stack::refusal;
use crate::server::stack::{DynStack, Layers};
use crate::service::{BoxFuture, Match, RouteError};
use crate::{Body, Peer, Problem, Response};

pub(super) type Request<B = hyper::body::Incoming> = http::Request<B>;

/// The body of a request that enters the steps: hyper's, or that of the bridge.
pub(super) trait Payload: Sized {
    /// Whether the request stands for a call of gRPC or MCP. Its body then carries the code that
    /// answers it, which only [`Handler`] calls.
    const IS_BRIDGED: bool = false;

    fn is_empty(&self) -> bool;

    /// Returns the problem of a head that must be refused.
    fn check_head(
        request: &Request<Self>,
        connection: &Connection,
        present: Present,
    ) -> Option<Box<Problem>>;

    /// Adds the server's limits.
    fn into_incoming(
        self,
        connection: Arc<Connection>,
        arrival: &Arrival,
        tee: Option<Tee>,
    ) -> Incoming;
}

impl Payload for hyper::body::Incoming {
    #[inline(always)]
    fn is_empty(&self) -> bool {
        self.is_end_stream()
    }

    #[inline(always)]
    fn check_head(
        request: &Request,
        connection: &Connection,
        present: Present,
    ) -> Option<Box<Problem>> {
        connection.check_head(request, present)
    }

    #[inline(always)]
    fn into_incoming(
        self,
        connection: Arc<Connection>,
        arrival: &Arrival,
        tee: Option<Tee>,
    ) -> Incoming {
        Incoming::new(self, connection, arrival.peer(), tee)
    }
}

/// The hyper service of a connection.
pub(crate) struct Dispatcher {
    pub(crate) steps: Steps,
}

/// Runs the steps of the server and its layers for the requests of a connection.
#[derive(Clone)]
pub(crate) struct Steps {
    pub(crate) connection: Arc<Connection>,
    pub(crate) layers: Layers,
}

impl Drop for Dispatcher {
    /// hyper 1.12 next hands the socket to any handler that awaits an upgrade, even after a 403.
    fn drop(&mut self) {
        // Fails if a response has switched protocols.
        let _ = self.steps.connection.upgrade.set(None);
    }
}

impl hyper::service::Service<Request> for Dispatcher {
    type Response = http::Response<Outgoing>;
    type Error = Infallible;
    type Future = Exchange;

    /// Starts a request. One that needs no optional step goes directly to its service. Any other
    /// goes to the gRPC or MCP endpoint, or through [`Steps::call_in_steps`].
    #[inline]
    fn call(&self, mut request: Request) -> Exchange {
        let connection = &*self.steps.connection;
        let Shared { pipeline, needs_peer, .. } = &*connection.shared;
        let (input, mut present) = pipeline.input(&request);
        // From here on, `present.callee` means that the request was meant for another node.
        if present.callee {
            present.callee = !connection.shared.is_callee(request.headers_mut());
        }
        if !request.body().is_end_stream() && !connection.activity.is_multiplexed() {
            connection.request_body.begin(present.expect);
        }

        let Some(found) = self.steps.direct_route(&request, present) else {
            #[cfg(feature = "grpc")]
            if let Some((endpoint, target)) = self.steps.rpc_for(&request, present) {
                return self.steps.call_rpc(request, endpoint, target);
            }
            #[cfg(feature = "mcp")]
            if let Some((endpoint, target)) = self.steps.tools_for(&request, present) {
                return self.steps.call_tools(request, endpoint, target);
            }
            return self.steps.call_in_steps(request, input, present);
        };

        if *needs_peer {
            request.extensions_mut().insert(Peer(connection.peer));
        }
        let mut arrival = pipeline.arrive(request.headers_mut(), present, Some(found));
        let recording = pipeline.record(&request, &input, &mut arrival, &connection.peer);
        let method = request.method().clone();

        // Splitting the request before the branch, or in a function, would copy it once more.
        let work = if request.body().is_end_stream() {
            let (parts, _empty) = request.into_parts();
            pipeline.router.call(Some(found), parts, Body::empty())
        } else {
            let (parts, body) = request.into_parts();
            let body = Incoming::new(body, self.steps.connection.clone(), None, None);
            pipeline.router.call(Some(found), parts, Body::new(body))
        };
        let has_layers = false;
        let (ticket, work) = pipeline.admit(arrival.route, &method, has_layers, work);

        let state =
            State { method, input, arrival, recording, special: None, ticket, is_bridged: false };
        Exchange::new(work, InFlight::begin(self.steps.connection.clone()), state)
    }
}

impl Steps {
    /// Returns the route of a request that needs none of the optional steps.
    #[inline(always)]
    fn direct_route(&self, request: &Request, present: Present) -> Option<Match> {
        let shared = &*self.connection.shared;
        let path = request.uri().path();
        let is_direct = shared.is_direct
            && self.layers.is_empty()
            && self.connection.is_plain_head(request, present)
            && !Manage::owns(path);
        if is_direct { shared.pipeline.router.find(request.method(), path) } else { None }
    }

    /// Runs all steps of the server, then calls the management, the layers or the service.
    #[inline(never)]
    pub(super) fn call_in_steps<B: Payload>(
        &self,
        mut request: Request<B>,
        mut input: Input,
        present: Present,
    ) -> Exchange {
        let connection = &*self.connection;
        let shared = &*connection.shared;
        let pipeline = &shared.pipeline;
        let in_flight = if B::IS_BRIDGED {
            // The connection already counts the outer request.
            InFlight::inner(self.connection.clone())
        } else {
            InFlight::begin(self.connection.clone())
        };
        let mut arrival = pipeline.arrive(request.headers_mut(), present, None);
        arrival.notes = pipeline.note_origin(&mut request, connection.peer);

        // Check the head and strip the root path. A refused request continues, so that it passes
        // the layers, the metrics and the logs like any other.
        let root = &shared.config.route_root_path;
        let mut refusal = B::check_head(&request, connection, present);
        let is_bad_head = refusal.is_some();
        if let Some(problem) = &refusal {
            connection.activity.leave_unread();
            arrival.log_refusal(connection.peer, problem);
        } else if !root.is_empty() && !connection.root_path.strip(root, request.uri_mut()) {
            refusal = Some(Box::new(RouteError::not_found()));
        }

        // Find the route.
        let method = request.method().clone();
        let path = request.uri().path();
        let endpoints =
            shared.manage.as_ref().filter(|manage| refusal.is_none() && manage.owns(path));
        let is_management = endpoints.is_some() || shared.only_manage;
        let mut found = None;
        if is_management || refusal.is_some() {
            // No service is called, so the route only labels the metrics and the logs.
            arrival.route = pipeline.index(&method, input.path());
        } else if pipeline.needs_route {
            found = pipeline.find(&method, path);
            arrival.route = found.map(|found| pipeline.router.index(found));
        }
        pipeline.routed(&mut arrival, &mut input, &request, connection.peer);
        if shared.needs_peer {
            request.extensions_mut().insert(Peer(arrival.peer().unwrap_or(connection.peer)));
        }

        let cors = match &shared.cors {
            Some(settings) if !is_management => Some(settings.grant(request.headers())),
            _ => None,
        };
        if cors.as_ref().is_some_and(Grant::admits_credentials) {
            request.extensions_mut().insert(AdmittedByCors);
        }

        // The fallback travels with the request, because a layer may still rewrite the path to
        // that of a route.
        let mut has_fallback = false;
        if let Some(fallback) = &shared.fallback
            && found.is_none()
            && !is_bad_head
            && Unrouted::may_have(request.uri().path())
        {
            // The only other refusal is the 404 outside the root path.
            let is_outside_root = refusal.take().is_some();
            let full_path = if root.is_empty() { None } else { input.target().parse().ok() };
            let fallback = fallback.clone();
            request.extensions_mut().insert(Unrouted { fallback, full_path, is_outside_root });
            has_fallback = true;
        }

        let recording = if is_management {
            None
        } else {
            pipeline.record(&request, &input, &mut arrival, &connection.peer)
        };

        // `Handler` answers the requests that are refused, go to the fallback or are bridged.
        let has_layers = !self.layers.is_empty();
        let needs_handler = has_layers || refusal.is_some() || has_fallback || B::IS_BRIDGED;
        let work = if is_management {
            self.call_management(request, endpoints, &arrival)
        } else if let Some(cors) = &cors
            && let Some(response) = cors.preflight(&method, request.headers())
        {
            Box::pin(ready(response))
        } else if needs_handler {
            self.call_layers(request, found, refusal.as_deref(), &arrival)
        } else if request.body().is_empty()
            && arrival.notes.is_none()
            && pipeline.router.is_generated()
        {
            let (parts, _empty) = request.into_parts();
            pipeline.router.call(found, parts, Body::empty())
        } else {
            let (parts, body) = self.split(request, &arrival);
            pipeline.router.call(found, parts, Body::new(body))
        };

        // Health checks are never shed, and a bridged request without a route may be one.
        let is_never_shed = is_management || (B::IS_BRIDGED && found.is_none());
        let (ticket, work) = if is_never_shed {
            (Ticket::NONE, work)
        } else {
            pipeline.admit(arrival.route, &method, has_layers, work)
        };

        let special = if refusal.is_some() || cors.is_some() || is_management {
            Some(Box::new(Special { refusal, cors, is_bad_head, is_management }))
        } else {
            None
        };
        let is_bridged = B::IS_BRIDGED;
        let state = State { method, input, arrival, recording, special, ticket, is_bridged };
        Exchange::new(work, in_flight, state)
    }

    /// Returns the head of a request, and its body with the server's limits.
    #[inline]
    fn split(&self, request: Request<impl Payload>, arrival: &Arrival) -> (Parts, Incoming) {
        let tee = arrival.tee(request.headers());
        let (parts, body) = request.into_parts();
        (parts, body.into_incoming(self.connection.clone(), arrival, tee))
    }

    /// Answers a request for a management path. `endpoints` is `None` for any other request to a
    /// port that serves only the management, which gets a 404.
    #[cold]
    fn call_management(
        &self,
        request: Request<impl Payload>,
        endpoints: Option<&Arc<Endpoints>>,
        arrival: &Arrival,
    ) -> BoxFuture<Response> {
        // No page reads a body. The connection gets it back, and may read it to stay open.
        let (head, body) = request.into_parts();
        drop(body.into_incoming(self.connection.clone(), arrival, None));

        let Some(endpoints) = endpoints.cloned() else {
            return Box::pin(ready(RouteError::NotFound.into_response()));
        };
        let peer = arrival.address().unwrap_or(self.connection.peer.ip());
        Box::pin(async move { endpoints.answer(head, peer).await })
    }

    /// Passes a request through the layers, if there are any, to [`Handler`]. The request carries
    /// its route or its refusal there.
    #[inline(never)]
    fn call_layers(
        &self,
        request: Request<impl Payload>,
        found: Option<Match>,
        refusal: Option<&Problem>,
        arrival: &Arrival,
    ) -> BoxFuture<Response> {
        let router = &self.connection.shared.pipeline.router;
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
