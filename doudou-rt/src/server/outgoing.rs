//! The body of a response on its way to the client.

use std::any::Any;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::{Buf, Bytes};
use http::Method;
use http::uri::PathAndQuery;
use http_body::{Body, Frame, SizeHint};
use http_body_util::Either;
use pin_project_lite::pin_project;

use super::connection::Connection;
use super::event_streams::StreamStop;
use super::panic::catch_panic_now;
use super::pipeline::{Record, Watch};
use crate::BoxError;
use crate::context::Current;
use crate::context::input::Input;

/// Size in bytes above which HTTP/2 data takes several frames.
const H2_FRAME: usize = 16 * 1024;

/// The path of a request, kept for the log while the service has the request.
pub(super) struct Path(pub(super) Option<PathAndQuery>);

impl Path {
    pub(super) fn as_str(&self) -> &str {
        self.0.as_ref().map_or("", PathAndQuery::path)
    }
}

/// Counts a request as open, from the end of its head to the end of its response.
pub(super) struct InFlight {
    pub(super) connection: Arc<Connection>,
    /// Whether a response frame is waiting for the client.
    offers: bool,
    is_event_stream: bool,
}

impl InFlight {
    pub(super) fn begin(connection: Arc<Connection>) -> Self {
        connection.activity.begin();
        Self { connection, offers: false, is_event_stream: false }
    }

    /// Marks the request as an event stream, which must not delay a shutdown.
    pub(super) fn mark_event_stream(&mut self) {
        self.is_event_stream = true;
        self.connection.activity.begin_event_stream();
    }

    /// Records whether a frame is waiting for HTTP/2 flow control. For HTTP/1 the socket tracks
    /// this.
    fn offer(&mut self, offers: bool) {
        let activity = &self.connection.activity;
        if offers != self.offers && activity.is_multiplexed() {
            self.offers = offers;
            if offers { activity.offer() } else { activity.take() }
        }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.offer(false);
        if self.is_event_stream {
            self.connection.activity.end_event_stream();
        }
        self.connection.activity.end();
    }
}

/// The request of a response, kept for the log in case the body fails or panics.
pub(super) struct LogContext {
    pub(super) current: Current,
    pub(super) method: Method,
    pub(super) path: Path,
    pub(super) input: Input,
}

pin_project! {
    /// A response's body, which keeps its request in flight until it has been sent or dropped.
    pub(super) struct Outgoing<B> {
        #[pin]
        body: Either<B, crate::Body>,
        pub(super) watch: Option<Box<Watch>>,
        // Set for an event stream.
        pub(super) stop: Option<Box<StreamStop>>,
        // Set unless the body is in memory. Boxed, because hyper moves a response many times.
        pub(super) request: Option<Box<LogContext>>,
        pub(super) in_flight: InFlight,
    }
}

impl<B> Outgoing<B>
where
    B: Body<Data = Bytes, Error: Into<BoxError>>,
{
    pub(super) fn new(body: Either<B, crate::Body>, in_flight: InFlight) -> Self {
        Self { body, watch: None, stop: None, request: None, in_flight }
    }

    /// Whether the body is known to be bytes in memory, so that polling it runs no user code.
    pub(super) fn is_in_memory(&self) -> bool
    where
        B: 'static,
    {
        let body = match &self.body {
            Either::Left(body) => (body as &dyn Any).downcast_ref(),
            Either::Right(body) => Some(body),
        };
        body.is_some_and(crate::Body::is_in_memory)
    }

    fn swap_input(self: Pin<&mut Self>) {
        if let Some(request) = self.project().request {
            request.input.swap();
        }
    }

    /// Logs a panic of the body and returns the error that aborts the response.
    #[cold]
    fn panicked(&self, error: &str) -> BoxError {
        const MESSAGE: &str = "a response body panicked";
        if let Some(LogContext { current, method, path, input }) = self.request.as_deref() {
            let front = &self.in_flight.connection.shared.front;
            front.log_failure(current, method, path.as_str(), MESSAGE, &input.loggable(error));
        }
        MESSAGE.into()
    }

    #[cold]
    fn poll_watched(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let this = self.project();
        let mut body = this.body;
        let poll = match this.stop {
            Some(stop) => stop.poll_until(context, |context| body.as_mut().poll_frame(context)),
            None => body.as_mut().poll_frame(context),
        };
        let Some(watch) = this.watch else { return poll };
        match &poll {
            Poll::Ready(Some(Ok(frame))) => {
                if let Some(bytes) = frame.data_ref() {
                    watch.pass(bytes);
                }
                // hyper does not poll a body again after its last frame.
                if body.is_end_stream() {
                    watch.end();
                }
            }
            Poll::Ready(None) => watch.end(),
            Poll::Ready(Some(Err(_))) | Poll::Pending => {}
        }
        poll
    }
}

impl<B> Body for Outgoing<B>
where
    B: Body<Data = Bytes, Error: Into<BoxError>>,
{
    type Data = Chunk;
    type Error = BoxError;

    #[inline]
    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Chunk>, BoxError>>> {
        // A frame counts as waiting until hyper polls for the next one.
        self.as_mut().project().in_flight.offer(false);
        self.as_mut().swap_input();
        let frame = catch_panic_now(|| {
            if self.watch.is_some() || self.stop.is_some() {
                self.as_mut().poll_watched(context)
            } else {
                self.as_mut().project().body.poll_frame(context)
            }
        });
        self.as_mut().swap_input();
        let frame =
            frame.unwrap_or_else(|panic| Poll::Ready(Some(Err(self.panicked(panic.message())))));
        let this = self.project();
        this.in_flight.offer(matches!(frame, Poll::Ready(Some(Ok(_)))));
        let chunk = |bytes| Chunk::new(bytes, this.watch.as_deref(), this.in_flight);
        frame.map_ok(|frame| frame.map_data(chunk))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Response data. It can outlive its body, because hyper takes data before the client does.
pub(super) struct Chunk {
    bytes: Bytes,
    /// Counts the written bytes, and delays the access log entry until the last one.
    record: Option<Arc<Record>>,
    /// Keeps the write timeout in force while the data waits for HTTP/2 flow control.
    _in_flight: Option<InFlight>,
}

impl Chunk {
    #[inline]
    fn new(bytes: Bytes, watch: Option<&Watch>, request: &InFlight) -> Self {
        let connection = &request.connection;
        let in_flight =
            (bytes.len() > H2_FRAME && connection.activity.is_multiplexed()).then(|| {
                let mut in_flight = InFlight::begin(connection.clone());
                in_flight.offer(true);
                if request.is_event_stream {
                    in_flight.mark_event_stream();
                }
                in_flight
            });
        Self { bytes, record: watch.and_then(Watch::record), _in_flight: in_flight }
    }
}

impl Buf for Chunk {
    #[inline]
    fn remaining(&self) -> usize {
        self.bytes.len()
    }

    #[inline]
    fn chunk(&self) -> &[u8] {
        &self.bytes
    }

    #[inline]
    fn advance(&mut self, count: usize) {
        self.bytes.advance(count);
        if let Some(record) = &self.record {
            record.add_sent(count);
        }
    }
}
