//! Runs the work of a request, and completes its response for hyper.

use std::convert::Infallible;
use std::mem;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use doudou_context::overload::{Backlog, Ticket, finish_abandoned, take_waiter};
use doudou_context::recording::{Outcome, Root};
use http::header::{CACHE_CONTROL, CONNECTION, CONTENT_LENGTH, HeaderName, HeaderValue};
use http::{Method, StatusCode, Version};
use http_body::Body as _;

use super::event_streams::{StreamStop, is_event_stream};
use super::outgoing::{InFlight, LogContext, Observers, Outgoing};
use crate::body::events::{MESSAGES, X_STREAM_START};
use crate::body::media_type;
use crate::codec::disable_buffering;
use crate::context::input::Input;
use crate::context::{Current, X_REQUEST_ID, bookmark, no_route};
use crate::error::ErrorFormat;
use crate::server::connection::Connection;
use crate::server::connection::port::Shared;
use crate::server::panic::catch_panic_now;
use crate::server::pipeline::cors::Grant;
use crate::server::pipeline::{Arrival, Pipeline};
use crate::server::stack::handler::after_panic;
use crate::server::stack::refusal;
use crate::service::BoxFuture;
use crate::{Problem, Response, envelope, overload};

/// The `x-request-id` header name. It is a static so that comparisons need no temporary value.
static ID_NAME: HeaderName = X_REQUEST_ID;

/// The future of a response. Errors and panics become responses.
pub(crate) struct Exchange {
    work: BoxFuture<Response>,
    /// `None` once the response has taken it.
    in_flight: Option<InFlight>,
    state: State,
}

/// The facts about a request that its response needs.
pub(crate) struct State {
    pub(crate) method: Method,
    pub(crate) input: Input,
    pub(crate) arrival: Arrival,
    pub(crate) recording: Option<Root>,
    pub(crate) special: Option<Box<Special>>,
    pub(crate) ticket: Ticket,
    /// Whether this is a call of gRPC or MCP, or the request that stands for one.
    pub(crate) is_bridged: bool,
}

/// The facts about a request that is refused, subject to CORS, or meant for the management.
pub(crate) struct Special {
    /// The response that the request gets, whatever the layers do.
    pub(crate) refusal: Option<Box<Problem>>,
    pub(crate) cors: Option<Grant>,
    pub(crate) is_bad_head: bool,
    pub(crate) is_management: bool,
}

impl Exchange {
    #[inline(always)]
    pub(crate) fn new(work: BoxFuture<Response>, in_flight: InFlight, state: State) -> Self {
        Self { work, in_flight: Some(in_flight), state }
    }
}

impl Future for Exchange {
    type Output = Result<http::Response<Outgoing>, Infallible>;

    #[inline(always)] // Saves a copy of the response.
    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        if super::spawner::is_paused() {
            return Poll::Pending;
        }
        let Self { work, in_flight: slot, state } = self.get_mut();
        let in_flight = slot.as_mut().expect("a finished future isn't polled");
        let pipeline = &in_flight.connection.shared.pipeline;

        // A readiness check must not inherit the deadline of a probe, because its result is cached.
        let current = &state.arrival.current;
        let has_context =
            (current.is_known() || current.caller.is_some()) && !state.is_management();
        state.swap(has_context);
        let mut poll = Poll::Pending;
        // Returning the response through the guard would copy it twice. `Pending` owns nothing.
        let run = || mem::forget(mem::replace(&mut poll, work.as_mut().poll(context)));
        if let Err(panic) = catch_panic_now(run) {
            poll = Poll::Ready(after_panic(&panic));
        }
        state.swap(has_context);
        if state.input.has_failures() {
            state.log_failures(pipeline);
        }
        if state.ticket.overload.is_some()
            || matches!(&poll, Poll::Ready(response) if response.status().as_u16() >= 500)
        {
            state.meet_overload(&mut poll, pipeline);
        }

        let Poll::Ready(response) = &mut poll else {
            if let Some(entrance) = &pipeline.entrance {
                let ticket = &mut state.ticket;
                // A handler that awaits unknown work may be sending a mail or a payment.
                if !mem::take(&mut ticket.waits_harmlessly) && !state.method.is_safe() {
                    ticket.add_effect();
                }
                if let Some(backlog) = Backlog::take(ticket) {
                    entrance.note(state.arrival.route, backlog);
                }
            }
            if state.ticket.is_waiting_write()
                && in_flight.connection.activity.has_client_left(take_waiter())
            {
                abandon(work, &mut state.ticket);
                context.waker().wake_by_ref();
            }
            return Poll::Pending;
        };
        let observers = state.finish(response, in_flight);
        let in_flight = slot.take().expect("checked above");
        poll.map(|response| Ok(response.map(|body| Outgoing { body, observers, in_flight })))
    }
}

impl State {
    fn is_management(&self) -> bool {
        self.special.as_ref().is_some_and(|special| special.is_management)
    }

    /// Exchanges the request's input, ticket, context and recording with those of the thread.
    #[inline(always)]
    fn swap(&mut self, has_context: bool) {
        self.input.swap();
        self.ticket.swap();
        if has_context {
            self.arrival.current.swap();
        }
        if let Some(recording) = &mut self.recording {
            recording.swap();
        }
    }

    /// Sheds the request if a queue has refused it, and counts it at its end.
    #[cold]
    fn meet_overload(&mut self, poll: &mut Poll<Response>, pipeline: &Pipeline) {
        let Self { ticket, arrival, .. } = self;
        if let Poll::Ready(response) = poll {
            overload::mark_failure(ticket, response);
        } else {
            let Some(response) = overload::shed(ticket) else { return };
            *poll = Poll::Ready(response);
        }
        if let (Poll::Ready(response), false) = (poll, self.method.is_idempotent()) {
            overload::forbid_retry(ticket, response);
        }
        pipeline.observe_overload(arrival.route, *ticket);
    }

    #[cold]
    fn log_failures(&mut self, pipeline: &Pipeline) {
        for (message, error) in self.input.take_failures() {
            pipeline.log_failure(&self.arrival.current, &self.method, &self.input, message, &error);
            let error = format!("{message}: {error}");
            if let Some(recording) = &mut self.recording {
                recording.add_error(&self.input.loggable(&error));
            }
            if let Some(blame) = self.input.blame() {
                blame.error = Some(error);
            }
        }
    }

    /// Counts the response and adds the server's headers. Returns the observers of its body.
    #[inline(always)]
    fn finish(
        &mut self,
        response: &mut Response,
        in_flight: &mut InFlight,
    ) -> Option<Box<Observers>> {
        if let Some(problem) = self.special.as_mut().and_then(|special| special.refusal.take()) {
            refusal::enforce(response, *problem);
        }
        let Connection { shared, activity, .. } = &*in_flight.connection;
        if matches!(response.status().as_u16(), 429 | 500..) && !self.is_management() {
            let Self { arrival, ticket, input, recording, .. } = self;
            let status = response.status();
            shared.pipeline.observe_failure(
                arrival.route,
                status,
                *ticket,
                input,
                recording.as_mut(),
            );
        }
        if ErrorFormat::applies_to(response) && !self.is_management() {
            self.apply_error_format(response, shared);
        }
        if no_route::has_status(response.status()) {
            no_route::update_mark(response, &self.method, self.input.path());
        }
        shared.pipeline.observe(&self.arrival, response.status());
        if let Some(recording) = &mut self.recording {
            recording.end(Outcome::Status(response.status().as_u16()));
        }
        if bookmark::is_used() {
            let caller = self.arrival.current.caller.as_deref();
            bookmark::send(caller, &self.method, response.headers_mut());
        }
        if self.input.is_private() && self.method.is_safe() {
            keep_private(response);
        }
        let mut is_last = shared.draining.load(Ordering::Relaxed);
        if let Some(special) = &mut self.special {
            is_last |= special.is_bad_head;
            if let Some(cors) = special.cors.take() {
                cors.apply(response.headers_mut());
            }
        }
        if response.status() == StatusCode::SWITCHING_PROTOCOLS
            || self.method == Method::CONNECT && response.status().is_success()
        {
            in_flight.connection.begin_upgrade();
        } else if is_last && !activity.is_multiplexed() {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        let is_multiplexed = activity.is_multiplexed();
        let is_observed = self.arrival.notes.is_some() || !response.body().is_in_memory();
        let observers = is_observed.then(|| self.observers(response, in_flight));
        envelope::hide_status(response);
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

    /// Converts the problem details of a layer or of the server to the service's error format.
    /// If the conversion panics, the response is a 500 with problem details.
    #[cold]
    fn apply_error_format(&mut self, response: &mut Response, shared: &Shared) {
        let path = self.input.path().to_owned();
        let id = self.arrival.current.id.clone();
        let path = shared.config.route_root_path.strip(&path).unwrap_or_default();
        self.swap(true);
        let converted =
            catch_panic_now(|| match shared.pipeline.router.error_format(&self.method, &path) {
                Some(ErrorFormat::Envelope(_)) if self.is_bridged => {}
                Some(format) => format.convert(response, id),
                None => {}
            });
        if let Err(panic) = converted {
            *response = after_panic(&panic);
        }
        self.swap(true);
        self.log_failures(&shared.pipeline);
    }

    /// Creates the observers of a response that is logged or streamed.
    #[inline(never)]
    fn observers(&mut self, response: &mut Response, in_flight: &mut InFlight) -> Box<Observers> {
        let mut observers = Box::<Observers>::default();
        let status = response.status();
        let length = response.body().size_hint().exact();
        if length.is_none() && is_event_stream(response.headers()) {
            let signal = in_flight.connection.shared.stop_streams.subscribe();
            observers.stop = Some(StreamStop::new(signal));
            in_flight.mark_event_stream();
            disable_buffering(response.headers_mut());
        }
        #[cfg(feature = "grpc")]
        if response.extensions().get::<super::event_streams::Relayed>().is_some() {
            observers.is_silent = true;
            in_flight.mark_event_stream();
        }
        let has_body = self.allows_body(status) && !response.body().is_end_stream();
        let Connection { activity, is_http_10, .. } = &*in_flight.connection;
        let is_topic = observers.stop.is_some()
            && response.headers().contains_key(X_STREAM_START)
            && self.method == Method::GET
            // The inner response of a gRPC call has no socket.
            && media_type::of(response.headers()) != MESSAGES;
        if (is_topic || observers.is_silent) && has_body && !activity.is_multiplexed() {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            // hyper announces the framing by this version.
            *response.version_mut() = if is_http_10.load(Ordering::Relaxed) {
                Version::HTTP_10
            } else {
                Version::HTTP_11
            };
            observers.detaches = true;
            activity.await_flush();
        }
        let length = if has_body { length } else { Some(0) };
        observers.watch = self.arrival.watch(status, response.headers(), length);
        if !response.body().is_in_memory() {
            self.input.release_large_body();
            observers.request = Some(LogContext {
                // A stream may outlast the caller's deadline.
                current: Current { deadline: None, ..self.arrival.current.clone() },
                method: self.method.clone(),
                input: mem::take(&mut self.input),
            });
        }
        observers
    }
}

/// Keeps a response out of shared caches, unless the service has chosen how it is cached.
#[inline(never)]
fn keep_private(response: &mut Response) {
    let headers = response.headers_mut();
    // An event stream gets `no-cache` later.
    if !headers.contains_key(CACHE_CONTROL) && !is_event_stream(headers) {
        // Fails only if the header map is full.
        let _ = headers.try_insert(CACHE_CONTROL, HeaderValue::from_static("private"));
    }
}

/// Tells the queues that the client of a write has left.
#[cold]
fn abandon(work: &mut BoxFuture<Response>, ticket: &mut Ticket) {
    ticket.is_abandoned = true;
    let rest = mem::replace(work, Box::pin(std::future::pending()));
    *work = Box::pin(finish_abandoned(rest));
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
