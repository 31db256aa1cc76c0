//! The built-in steps before all layers: request id, client address, metrics and logs.

mod access;
pub(super) mod cors;
mod failed;
pub(super) mod headers;
mod recorded;

use std::net::{IpAddr, SocketAddr};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use doudou_context::overload::{Ticket, Verdict};
use doudou_context::random;
use doudou_context::recording::Recorder;
use http::header::{CONTENT_LENGTH, HeaderMap, HeaderName, USER_AGENT};
use http::{Method, Request, StatusCode};
use tracing::Level;

use crate::body::tee::{BODIES, Direction, Tee};
use crate::config::Network;
use crate::context::Current;
use crate::context::TraceContext;
use crate::context::bookmark;
use crate::context::deadline;
use crate::context::forwarded::{Forwarded, Origin};
use crate::context::input::Input;
use crate::context::propagation;
use crate::context::redact::Redactor;
use crate::context::request_id::RequestIds;
use crate::context::secrets::SecretNames;
use crate::layer::Defaults;
use crate::manage::{self, Failures, Manage};
use crate::metrics::{Metrics, OpenConnection};
use crate::overload::Entrance;
use crate::path::RootPath;
use crate::service::{BoxFuture, Match, Router};
use crate::{Config, Problem, Response, Route};
pub(super) use access::{ACCESS, Record};
use headers::{PUBLIC, Present};

/// Runs the built-in steps for each request.
///
/// A disabled step costs one comparison. Ids and timing need no allocation per request.
pub(super) struct Pipeline {
    metrics: Option<Arc<Metrics>>,
    ids: Option<RequestIds>,
    /// Whether a generated id is added to the request headers.
    adds_id_header: bool,
    trusted_proxies: Vec<Network>,
    /// The names of the headers that calls pass on.
    pub(super) propagated: Box<[HeaderName]>,
    logs: Option<Box<Logs>>,
    recorder: Option<Arc<Recorder>>,
    pub(super) failures: Option<Arc<Failures>>,
    /// `None` without load shedding.
    pub(super) entrance: Option<Arc<Entrance>>,
    secret_names: Arc<SecretNames>,
    /// Whether a route has a secret path parameter.
    has_secret_paths: bool,
    /// Whether even the [`PUBLIC`] headers may be secret.
    copies_all_headers: bool,
    root: RootPath,
    pub(super) router: Arc<Router>,
    /// Whether a step or the router has a use for the route of a request.
    pub(super) needs_route: bool,
    /// The service routes, followed by the management routes.
    routes: Box<[&'static Route]>,
    /// Number of service routes in `routes`.
    service_route_count: usize,
    /// The management routes.
    pages: &'static [Route],
    /// The second path of the readiness check.
    pub(super) ready_path: Option<String>,
    /// Each route's `timeout` annotation; empty if no route has one.
    pub(super) timeouts: Box<[Option<Duration>]>,
}

/// Settings of the access log and the body log.
struct Logs {
    access: bool,
    /// Sampling threshold: `GDD_LOG_BODIES` scaled to the range of `u64`.
    body_threshold: u64,
    /// The number that is compared with the threshold for the next request.
    next_sample: AtomicU64,
}

impl Logs {
    /// Returns `None` if both logs are off.
    fn new(config: &Config) -> Option<Box<Self>> {
        let Config { access_log: access, log_bodies, .. } = *config;
        // The conversion saturates, so 1.0 becomes `u64::MAX`.
        let body_threshold = (log_bodies * u64::MAX as f64) as u64;
        let logs = Self { access, body_threshold, next_sample: AtomicU64::new(random()) };
        if access || body_threshold > 0 { Some(Box::new(logs)) } else { None }
    }

    /// Decides whether the bodies of the next request are logged.
    fn samples_bodies(&self) -> bool {
        if self.body_threshold == 0 || !tracing::enabled!(target: BODIES, Level::DEBUG) {
            return false;
        }
        // A Weyl sequence spreads the samples evenly.
        let sample = self.next_sample.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
        self.body_threshold == u64::MAX || sample < self.body_threshold
    }
}

/// State of a request from its arrival to its response.
pub(super) struct Arrival {
    /// `None` without metrics, which saves reading the clock.
    start: Option<Instant>,
    /// Index among the routes of the services and the management.
    pub(super) route: Option<usize>,
    pub(super) current: Current,
    pub(super) notes: Option<Box<Notes>>,
}

/// State needed only with trusted proxies or logging.
#[derive(Default)]
pub(super) struct Notes {
    /// The client, if a trusted proxy has forwarded the request.
    origin: Option<Origin>,
    /// The entry of the access log.
    record: Option<Record>,
    /// Set if the bodies are logged. It removes their secrets.
    body_redactor: Option<Arc<Redactor>>,
}

/// Counts and copies a response body for the logs.
pub(super) struct Watch {
    record: Option<Arc<Record>>,
    /// Number of bytes that the body has produced.
    produced: u64,
    tee: Option<Tee>,
}

impl Pipeline {
    /// Creates the steps that both `config` and `defaults` enable. `services` are the routes of all
    /// services, and `pages` those of the management.
    pub(super) fn new(
        config: &Config,
        defaults: Defaults,
        metrics: Option<Arc<Metrics>>,
        router: Arc<Router>,
        services: Vec<&'static Route>,
        pages: &'static [Route],
        timeouts: Box<[Option<Duration>]>,
    ) -> Self {
        let trusted_proxies =
            if defaults.forwarded { config.trusted_proxies.clone() } else { Vec::new() };
        let secret_names = Arc::new(SecretNames::new(&config.log_redact, &services));
        let has_secret_paths = services.iter().any(|route| secret_names.in_template(route.path));
        let metrics = if defaults.metrics { metrics } else { None };
        let logs = if defaults.access_log { Logs::new(config) } else { None };
        let needs_route =
            router.uses_matches() || metrics.is_some() || logs.is_some() || has_secret_paths;

        Self {
            needs_route,
            copies_all_headers: PUBLIC.iter().any(|name| secret_names.contains(name)),
            metrics,
            ids: if defaults.request_id { Some(RequestIds::new()) } else { None },
            adds_id_header: true,
            trusted_proxies,
            propagated: Box::default(),
            logs,
            recorder: None,
            failures: None,
            entrance: None,
            secret_names,
            has_secret_paths,
            root: config.route_root_path.clone(),
            router,
            service_route_count: services.len(),
            routes: services.into_iter().chain(pages).collect(),
            pages,
            ready_path: None,
            timeouts,
        }
    }

    /// Stops adding ids to request headers, for servers in which no code reads them.
    pub(super) fn omit_id_header(&mut self) {
        self.adds_id_header = false;
    }

    /// Turns the recording of requests on.
    pub(super) fn record_to(&mut self, recorder: Arc<Recorder>) {
        self.recorder = Some(recorder);
        self.needs_route = true;
    }

    /// Turns load shedding on.
    pub(super) fn shed_load(&mut self) {
        self.entrance = Some(Entrance::new(self.service_route_count));
        self.needs_route = true;
    }

    /// Returns the ticket of a request, and its work behind any load shedding.
    #[inline(always)]
    pub(super) fn admit(
        &self,
        route: Option<usize>,
        method: &Method,
        has_layers: bool,
        work: BoxFuture<Response>,
    ) -> (Ticket, BoxFuture<Response>) {
        let writes = !method.is_safe();
        let sheds = self.entrance.is_some();
        let mut ticket = Ticket::new(route, writes, sheds);
        if let Some(entrance) = &self.entrance {
            return (ticket, entrance.admit(route, has_layers, work));
        }

        // Writes keep their order: one that ran late could undo a newer change.
        if writes {
            ticket.add_effect();
        }
        (ticket, work)
    }

    /// Counts and logs a request that has met an overload.
    pub(super) fn observe_overload(&self, route: Option<usize>, ticket: Ticket) {
        let Some((resource, verdict)) = ticket.overload else { return };
        if verdict == Verdict::Shed && self.entrance.as_deref().is_some_and(Entrance::should_warn) {
            let method = self.route(route).map_or("a request without a route", |route| route.name);
            let [_, trouble, cure] = resource.texts();
            tracing::warn!(target: "doudou_rt::overload", "shedding load: {method} {trouble}; {cure}");
        }

        let Some(metrics) = &self.metrics else { return };
        match self.route(route) {
            Some(route) => {
                let path = self.root.join(route.path);
                metrics.observe_overload(Some([&*path, route.method]), resource, verdict);
            }
            None => metrics.observe_overload(None, resource, verdict),
        }
    }

    /// Whether [`note_origin`](Self::note_origin) or [`routed`](Self::routed) has any work.
    pub(super) fn has_optional_steps(&self) -> bool {
        !self.trusted_proxies.is_empty() || self.has_secret_paths || self.logs.is_some()
    }

    /// Starts tracking a request. `found` is its route, if that is already known.
    #[inline(always)]
    pub(super) fn arrive(
        &self,
        headers: &mut HeaderMap,
        present: Present,
        found: Option<Match>,
    ) -> Arrival {
        let start = if self.metrics.is_some() { Some(Instant::now()) } else { None };
        let route = match found {
            Some(found) if self.needs_route => Some(self.router.index(found)),
            _ => None,
        };
        Arrival { start, route, current: self.current(headers, present), notes: None }
    }

    /// Runs the steps that need the route of a request.
    #[inline]
    pub(super) fn routed<B>(
        &self,
        arrival: &mut Arrival,
        input: &mut Input,
        request: &Request<B>,
        peer: SocketAddr,
    ) {
        if self.has_secret_paths {
            input.set_route(self.root.as_str(), self.route(arrival.route));
        }
        if let Some(logs) = &self.logs {
            self.note_logs(logs, arrival, input, request, peer);
        }
    }

    /// Finds the client of a request that a trusted proxy has forwarded.
    #[inline]
    pub(super) fn note_origin<B>(
        &self,
        request: &mut Request<B>,
        peer: SocketAddr,
    ) -> Option<Box<Notes>> {
        if self.trusted_proxies.is_empty() {
            return None;
        }
        let mut origin = Origin::find(request.headers_mut(), peer, &self.trusted_proxies)?;
        let forwarded = std::mem::take(&mut origin.forwarded);
        if forwarded != Forwarded::default() {
            request.extensions_mut().insert(forwarded);
        }
        Some(Box::new(Notes { origin: Some(origin), ..Notes::default() }))
    }

    /// Adds the entry of the access log and the redactor of the body log to the notes of a request,
    /// each only if the request is to be logged there.
    #[cold]
    fn note_logs<B>(
        &self,
        logs: &Logs,
        arrival: &mut Arrival,
        input: &Input,
        request: &Request<B>,
        peer: SocketAddr,
    ) {
        let logs_access = logs.access && tracing::enabled!(target: ACCESS, Level::INFO);
        let logs_bodies = logs.samples_bodies();
        if !logs_access && !logs_bodies {
            return;
        }

        let Arrival { current, notes, route, .. } = arrival;
        let notes = notes.get_or_insert_default();
        let method = request.method();
        let route = self.route(*route);

        // The redactor remembers the secrets of the head, so it hides them in the bodies too.
        let redactor = Arc::new(Redactor::new(self.secret_names.clone()));
        redactor.remember_headers(request.headers());
        let template = route.or_else(|| self.similar_secret_route(input.path()));
        let target = redactor.target(input.target(), self.root.as_str(), template);

        if logs_access {
            notes.record = Some(Record {
                start: Instant::now(),
                route,
                root: self.root.clone(),
                method: method.clone(),
                target,
                peer: notes.origin.as_ref().map_or(peer, |origin| origin.peer),
                request_id: current.id.clone(),
                tenant: None,
                trace_id: TraceContext::from_headers(request.headers())
                    .map(|trace| trace.trace_id()),
                user_agent: request.headers().get(USER_AGENT).cloned(),
                status: None,
                sent: AtomicU64::new(0),
                length: OnceLock::new(),
            });
        }
        if logs_bodies {
            notes.body_redactor = Some(redactor);
        }
    }

    /// Finds a route that matches `path` up to a secret parameter. A CORS preflight, a wrong method
    /// or a trailing slash matches no route, but still carries the secret.
    fn similar_secret_route(&self, path: &str) -> Option<&'static Route> {
        if !self.has_secret_paths {
            return None;
        }
        let path = path.strip_prefix(self.root.as_str())?;
        self.routes.iter().copied().find(|route| {
            crate::path::template::reaches(route.path, path, |segment| {
                self.secret_names.in_template(segment)
            })
        })
    }

    /// Copies the request head, so that its secrets can be removed from logged errors. Also returns
    /// which of the headers that the server reads are present.
    #[inline]
    pub(super) fn input<B>(&self, request: &Request<B>) -> (Input, Present) {
        let target = request.uri().path_and_query().map_or("", |target| target.as_str());
        let mut input = Input::new(&self.secret_names, target);
        let present = Present::scan(request.headers(), &mut input, self.copies_all_headers);
        (input, present)
    }

    /// Hides the secret parameters of a path, which includes the root path.
    pub(super) fn loggable_path(&self, method: &Method, path: String) -> String {
        if !self.has_secret_paths {
            return path;
        }
        let matched = self.route(self.index(method, &path));
        let route = matched.or_else(|| self.similar_secret_route(&path));
        Redactor::new(self.secret_names.clone()).target(&path, self.root.as_str(), route)
    }

    /// Logs a panic, or the error of a layer or a body, with its request but without its secrets.
    #[cold]
    pub(super) fn log_failure(
        &self,
        request: &Current,
        method: &Method,
        input: &Input,
        message: &str,
        error: &str,
    ) {
        let path = self.loggable_path(method, input.path().to_owned());
        let error = input.loggable(error);
        tracing::error!(
            request_id = request.request_id(),
            trace_id = request.trace_id(),
            tenant = request.tenant.as_deref(),
            %method,
            path,
            %error,
            "{message}"
        );
    }

    /// Reads the id, trace, deadline, bookmark and propagated headers of a request.
    #[inline(always)]
    fn current(&self, headers: &mut HeaderMap, present: Present) -> Current {
        let needs_bookmark = present.bookmark || bookmark::is_used();
        let caller = if needs_bookmark { Some(bookmark::caller(headers)) } else { None };
        let propagated = if self.propagated.is_empty() {
            None
        } else {
            propagation::take(&self.propagated, headers)
        };
        // The step of request ids also reads the trace and the deadline.
        let Some(ids) = &self.ids else {
            return Current { caller, propagated, ..Current::NOTHING };
        };

        let id = if present.request_id {
            ids.keep(headers)
        } else if self.adds_id_header {
            ids.give(headers)
        } else {
            ids.new_id()
        };
        let trace = if present.traceparent {
            TraceContext::from_headers(headers).map(Box::new)
        } else {
            None
        };
        let deadline = if present.request_timeout { deadline::of(headers) } else { None };
        Current { id, trace, deadline, tenant: None, caller, propagated }
    }

    /// Counts a connection as open until the returned guard is dropped.
    pub(super) fn connection(&self) -> Option<OpenConnection> {
        self.metrics.as_ref().map(|metrics| metrics.connection())
    }

    /// Records the metrics of a request once its response head is ready.
    #[inline]
    pub(super) fn observe(&self, arrival: &Arrival, status: StatusCode) {
        if let (Some(metrics), Some(start)) = (&self.metrics, arrival.start) {
            // Requests without a route share the index after the last route.
            let route = arrival.route.unwrap_or(self.routes.len());
            metrics.observe(route, status, start.elapsed());
        }
    }

    /// Returns the route with this index among those of the services and the management.
    pub(super) fn route(&self, index: Option<usize>) -> Option<&'static Route> {
        self.routes.get(index?).copied()
    }

    /// Returns the match of a request. If a hand-written `route` panics, there is none.
    #[inline]
    pub(super) fn find(&self, method: &Method, path: &str) -> Option<Match> {
        catch_unwind(AssertUnwindSafe(|| self.router.find(method, path))).unwrap_or(None)
    }

    /// Returns the index of the matching route in `routes`. `path` includes the root path.
    #[cold]
    pub(super) fn index(&self, method: &Method, path: &str) -> Option<usize> {
        if self.root.is_empty() {
            return self.index_below_root(method, path);
        }
        let below_root = self.root.strip(path)?;
        self.index_below_root(method, &below_root)
    }

    /// Like [`index`](Self::index), for a path without the root path.
    fn index_below_root(&self, method: &Method, path: &str) -> Option<usize> {
        // Both paths of the readiness check count as one route.
        let path = if self.ready_path.as_deref() == Some(path) { manage::READY } else { path };
        if Manage::owns(path) {
            let page = manage::route(self.pages, path)?;
            return Some(self.service_route_count + page);
        }
        let found = self.find(method, path)?;
        Some(self.router.index(found))
    }
}

impl Arrival {
    /// Returns the state of a request that is neither counted nor logged. It is for the outer
    /// request of a gRPC or MCP call, whose inner request is counted and logged instead.
    #[cfg(any(feature = "grpc", feature = "mcp"))]
    pub(super) fn unobserved() -> Self {
        let caller =
            if bookmark::is_used() { Some(bookmark::caller(&HeaderMap::new())) } else { None };
        Self {
            start: None,
            route: None,
            current: Current { caller, ..Current::NOTHING },
            notes: None,
        }
    }

    /// Returns the client address derived from forwarding headers, if there were any.
    #[inline]
    pub(super) fn peer(&self) -> Option<SocketAddr> {
        self.notes.as_ref()?.origin.as_ref().map(|origin| origin.peer)
    }

    /// Returns the address to use for access control, if the request was forwarded.
    pub(super) fn address(&self) -> Option<IpAddr> {
        self.notes.as_ref()?.origin.as_ref().map(Origin::address)
    }

    /// Returns a tee that copies the request body to the body log, if the request is sampled.
    #[inline]
    pub(super) fn tee(&self, headers: &HeaderMap) -> Option<Tee> {
        let redactor = self.notes.as_ref()?.body_redactor.clone()?;
        Some(Tee::new(Direction::Request, self.current.id.clone(), headers, redactor))
    }

    /// Logs that the head of the request was refused.
    #[cold]
    pub(super) fn log_refusal(&self, peer: SocketAddr, problem: &Problem) {
        tracing::warn!(
            request_id = self.current.request_id(),
            peer = %self.peer().unwrap_or(peer),
            status = problem.status.as_u16(),
            error = problem.detail.as_deref(),
            "refused a request"
        );
    }

    /// Returns the observer of a response body of `length` bytes, if the request is logged.
    pub(super) fn watch(
        &mut self,
        status: StatusCode,
        headers: &HeaderMap,
        length: Option<u64>,
    ) -> Option<Watch> {
        let Notes { mut record, body_redactor, .. } = *self.notes.take()?;
        if record.is_none() && body_redactor.is_none() {
            return None;
        }

        if let Some(record) = &mut record {
            record.status = Some(status);
            // The tenant and the trace may have been set since the arrival.
            record.tenant.clone_from(&self.current.tenant);
            if let Some(trace) = &self.current.trace {
                record.trace_id = Some(trace.trace_id());
            }
            if let Some(length) = length.or_else(|| content_length(headers)) {
                record.length = OnceLock::from(length);
            }
        }

        let tee = body_redactor.map(|redactor| {
            Tee::new(Direction::Response, self.current.id.clone(), headers, redactor)
                .with_status(status)
        });
        Some(Watch { record: record.map(Arc::new), produced: 0, tee })
    }
}

/// Returns the value of `content-length`, if it is a number.
fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

impl Watch {
    /// Returns the access log entry, which is written when its last reference is dropped.
    pub(super) fn record(&self) -> Option<Arc<Record>> {
        self.record.clone()
    }

    /// Records bytes passed to the connection.
    pub(super) fn pass(&mut self, bytes: &bytes::Bytes) {
        self.produced += bytes.len() as u64;
        if let Some(tee) = &mut self.tee {
            tee.pass(bytes);
        }
    }

    /// Records that the body has produced its last byte.
    pub(super) fn end(&self) {
        if let Some(record) = &self.record {
            record.length.get_or_init(|| self.produced);
        }
    }
}
