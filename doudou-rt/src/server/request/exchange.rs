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
use crate::overload::Entrance;
use crate::server::connection::Connection;
use crate::server::connection::port::Shared;
use crate::server::connection::request_body::{self, Rest};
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
    /// The complete response, while the rest of the request's body is read.
    delayed: Option<BoxFuture<http::Response<Outgoing>>>,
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
        Self { work, in_flight: Some(in_flight), state, delayed: None }
    }
}

impl Future for Exchange {
    type Output = Result<http::Response<Outgoing>, Infallible>;

    /// Polls the work with the request's state on the thread. Then it logs failures, applies load
    /// shedding, and completes the response if there is one.
    #[inline(always)] // Saves a copy of the response.
    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        // The spawner is only checking whether the client has reset this HTTP/2 request.
        if super::spawner::is_paused() {
            return Poll::Pending;
        }
        let Self { work, in_flight: slot, state, delayed } = self.get_mut();
        let Some(in_flight) = slot else {
            let delayed = delayed.as_mut().expect("a finished future isn't polled");
            return delayed.as_mut().poll(context).map(Ok);
        };
        let pipeline = &in_flight.connection.shared.pipeline;

        // A readiness check must not inherit the deadline of a probe, because its result is cached.
        let current = &state.arrival.current;
        let has_context =
            (current.is_known() || current.caller.is_some()) && !state.is_management();
        state.swap_with_thread(has_context);
        let mut poll = Poll::Pending;
        // Returning the response through the guard would copy it twice. `Pending` owns nothing.
        let run = || mem::forget(mem::replace(&mut poll, work.as_mut().poll(context)));
        if let Err(panic) = catch_panic_now(run) {
            poll = Poll::Ready(after_panic(&panic));
        }
        state.swap_with_thread(has_context);

        if state.input.has_failures() {
            state.log_failures(pipeline);
        }
        // A 5xx may relay the overload of another service.
        if state.ticket.overload.is_some()
            || matches!(&poll, Poll::Ready(response) if response.status().as_u16() >= 500)
        {
            state.handle_overload(&mut poll, pipeline);
        }

        let Poll::Ready(response) = &mut poll else {
            if let Some(entrance) = &pipeline.entrance {
                state.note_wait(entrance);
            }
            if state.ticket.is_waiting_write()
                && in_flight.connection.activity.has_client_left(take_waiter())
            {
                abandon(work, &mut state.ticket);
                // The work must be polled again, so that its queue sees the new ticket.
                context.waker().wake_by_ref();
            }
            return Poll::Pending;
        };

        let observers = state.finish(response, in_flight);
        let in_flight = slot.take().expect("checked above");
        if in_flight.has_open_body() {
            let response = mem::take(response).map(|body| Outgoing { body, observers, in_flight });
            return delayed.insert(after_body(work, response)).as_mut().poll(context).map(Ok);
        }
        poll.map(|response| Ok(response.map(|body| Outgoing { body, observers, in_flight })))
    }
}

/// Returns a response to an HTTP/1 request whose body is still open. It says that the connection
/// closes, unless the rest of the body is read.
#[cold]
fn after_body(
    work: &mut BoxFuture<Response>,
    mut response: http::Response<Outgoing>,
) -> BoxFuture<http::Response<Outgoing>> {
    // The finished work may still own the body.
    *work = Box::pin(std::future::pending());
    let connection = &response.body().in_flight.connection;
    let rest = connection.request_body.take_rest();
    let is_upgraded = connection.upgrade.get().is_some();
    let is_http_10 = connection.is_http_10.load(Ordering::Relaxed);
    let closes_anyway = response.headers().get(CONNECTION).is_some_and(|value| value == "close");

    Box::pin(async move {
        if is_upgraded || closes_anyway {
            return response;
        }
        let is_read = match rest {
            Rest::Held => response.status().is_success(),
            Rest::Small(rest) => request_body::discard(rest).await,
            Rest::Lost => false,
        };
        if !is_read {
            if is_http_10 {
                // To a response of HTTP/1.1, hyper would add `keep-alive`.
                *response.version_mut() = Version::HTTP_10;
            }
            // Fails only if the header map is full.
            let _ =
                response.headers_mut().try_insert(CONNECTION, HeaderValue::from_static("close"));
        }
        response
    })
}

impl State {
    fn is_management(&self) -> bool {
        self.special.as_ref().is_some_and(|special| special.is_management)
    }

    /// Exchanges the request's input, ticket and recording with those of the thread, and its context
    /// too if `has_context` is set. Call it before and after running the request's code.
    #[inline(always)]
    fn swap_with_thread(&mut self, has_context: bool) {
        self.input.swap();
        self.ticket.swap();
        if has_context {
            self.arrival.current.swap();
        }
        if let Some(recording) = &mut self.recording {
            recording.swap();
        }
    }

    /// Tells load shedding about a poll that has ended in a wait: whether the request may now have
    /// a side effect, and whether a queue has reported a backlog.
    #[inline(always)]
    fn note_wait(&mut self, entrance: &Entrance) {
        // A handler that awaits unknown work may be sending a mail or a payment.
        let waits_harmlessly = mem::take(&mut self.ticket.waits_harmlessly);
        if !waits_harmlessly && !self.method.is_safe() {
            self.ticket.add_effect();
        }
        if let Some(backlog) = Backlog::take(&mut self.ticket) {
            entrance.note(self.arrival.route, backlog);
        }
    }

    /// Answers an unfinished request with a 503 if a queue has refused it, or marks a finished one
    /// that an overload has failed. The overload is counted once the request has a response.
    #[cold]
    fn handle_overload(&mut self, poll: &mut Poll<Response>, pipeline: &Pipeline) {
        let Self { ticket, arrival, method, .. } = self;
        if let Poll::Ready(response) = poll {
            overload::mark_failure(ticket, response);
        } else {
            let Some(response) = overload::shed(ticket) else { return };
            *poll = Poll::Ready(response);
        }

        if let Poll::Ready(response) = poll
            && !method.is_idempotent()
        {
            overload::forbid_retry(ticket, response);
        }
        pipeline.observe_overload(arrival.route, *ticket);
    }

    /// Logs the panics and the errors of layers that the request's code has stored, and passes them
    /// to the recording and the overview.
    #[cold]
    fn log_failures(&mut self, pipeline: &Pipeline) {
        for (message, error) in self.input.take_failures() {
            pipeline.log_failure(&self.arrival.current, &self.method, &self.input, message, &error);

            let description = format!("{message}: {error}");
            if let Some(recording) = &mut self.recording {
                recording.add_error(&self.input.loggable(&description));
            }
            if let Some(blame) = self.input.blame() {
                blame.error = Some(description);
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
        // A layer may have answered a refused request itself.
        if let Some(special) = &mut self.special
            && let Some(problem) = special.refusal.take()
        {
            refusal::enforce(response, *problem);
        }

        let Connection { shared, activity, .. } = &*in_flight.connection;
        let is_failure = matches!(response.status().as_u16(), 429 | 500..);
        if is_failure && !self.is_management() {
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

        let mut closes_connection = shared.draining.load(Ordering::Relaxed);
        if let Some(special) = &mut self.special {
            closes_connection |= special.is_bad_head;
            // A route that isn't public must look like a missing one, also in an envelope.
            if special.is_bad_head && response.status() == StatusCode::NOT_FOUND {
                envelope::keep_status(response);
            }
            if let Some(cors) = special.cors.take() {
                cors.apply(response.headers_mut());
            }
        }
        let switches_protocols = response.status() == StatusCode::SWITCHING_PROTOCOLS
            || (self.method == Method::CONNECT && response.status().is_success());
        if switches_protocols {
            in_flight.connection.begin_upgrade();
        } else if closes_connection && !activity.is_multiplexed() {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }

        let is_multiplexed = activity.is_multiplexed();
        let is_observed = self.arrival.notes.is_some() || !response.body().is_in_memory();
        let observers = if is_observed { Some(self.observers(response, in_flight)) } else { None };

        // An envelope may send an error with status 200. The metrics and the logs above have seen
        // its real status.
        envelope::hide_status(response);
        if is_multiplexed && !self.allows_body(response.status()) {
            remove_body(response);
        }
        self.add_request_id(response);
        observers
    }

    /// Moves the request's id into the response, unless that has an id already.
    #[inline(always)]
    fn add_request_id(&mut self, response: &mut Response) {
        let headers = response.headers_mut();
        if let Some(id) = self.arrival.current.id.take()
            && !headers.keys().any(|name| *name == ID_NAME)
        {
            // Fails only if the header map is full.
            let _ = headers.try_append(X_REQUEST_ID, id);
        }
    }

    /// Whether HTTP lets the response to this request have a body.
    fn allows_body(&self, status: StatusCode) -> bool {
        self.method != Method::HEAD
            && !matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED)
    }

    /// Converts the problem details of a layer or of the server to the service's error format.
    /// If the conversion panics, the response is a 500 with problem details.
    #[cold]
    fn apply_error_format(&mut self, response: &mut Response, shared: &Shared) {
        let full_path = self.input.path().to_owned();
        let id = self.arrival.current.id.clone();
        let path = shared.config.route_root_path.strip(&full_path).unwrap_or_default();

        // The conversion runs the service's code, which may read the request's path and context.
        let has_context = true;
        self.swap_with_thread(has_context);
        let converted =
            catch_panic_now(|| match shared.pipeline.router.error_format(&self.method, &path) {
                // A call of gRPC or MCP has no envelope.
                Some(ErrorFormat::Envelope(_)) if self.is_bridged => {}
                Some(format) => format.convert(response, id),
                None => {}
            });
        if let Err(panic) = converted {
            *response = after_panic(&panic);
        }
        self.swap_with_thread(has_context);

        self.log_failures(&shared.pipeline);
    }

    /// Creates the observers of a response that is logged or streamed.
    #[inline(never)]
    fn observers(&mut self, response: &mut Response, in_flight: &mut InFlight) -> Box<Observers> {
        let mut observers = Box::<Observers>::default();
        let status = response.status();
        let length = response.body().size_hint().exact();

        // An event stream has no end of its own, so a shutdown stops it instead of waiting.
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

        // The stream of a topic or of a gRPC method stays open for hours. Over HTTP/1 it leaves
        // hyper, which would keep its buffers for all that time.
        let has_body = self.allows_body(status) && !response.body().is_end_stream();
        let is_topic = observers.stop.is_some()
            && response.headers().contains_key(X_STREAM_START)
            && self.method == Method::GET
            // The inner response of a gRPC call has no socket.
            && media_type::of(response.headers()) != MESSAGES;
        let is_long_stream = is_topic || observers.is_silent;
        if is_long_stream && has_body && !in_flight.connection.activity.is_multiplexed() {
            prepare_to_detach(response, &in_flight.connection);
            observers.detaches = true;
        }

        let sent_length = if has_body { length } else { Some(0) };
        observers.watch = self.arrival.watch(status, response.headers(), sent_length);

        // A streamed body may still fail or panic, and the log then needs its request.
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

/// Prepares a response whose body is sent [without hyper](super::detached) once hyper has flushed
/// its head. The connection closes with that body.
fn prepare_to_detach(response: &mut Response, connection: &Connection) {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    // hyper announces the framing by this version.
    let is_http_10 = connection.is_http_10.load(Ordering::Relaxed);
    *response.version_mut() = if is_http_10 { Version::HTTP_10 } else { Version::HTTP_11 };
    connection.activity.await_flush();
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

/// Tells the queues that the client of a write has left. The work goes on, unless a queue
/// sheds it.
#[cold]
fn abandon(work: &mut BoxFuture<Response>, ticket: &mut Ticket) {
    ticket.is_abandoned = true;
    // The pending future is only a placeholder, while the work is moved into its wrapper.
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
