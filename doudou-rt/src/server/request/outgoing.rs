//! The body of a response on its way to the client.

use std::error::Error as _;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::{fmt, mem};

use bytes::{Buf, Bytes};
use http::Method;
use http_body::{Body, Frame, SizeHint};

use super::event_streams::StreamStop;
use crate::BoxError;
use crate::body::buffer::{Buffer, SMALL};
use crate::context::Current;
use crate::context::input::Input;
use crate::server::connection::Connection;
use crate::server::connection::pieces::Pieces;
use crate::server::panic::catch_panic_now;
use crate::server::pipeline::{Pipeline, Record, Watch};

/// Size in bytes above which HTTP/2 data takes several frames.
const H2_FRAME: usize = 16 * 1024;

/// Counts a request as open, from the end of its head to the end of its response.
pub(crate) struct InFlight {
    pub(crate) connection: Arc<Connection>,
    /// Whether a response frame is waiting for the client.
    is_waiting: bool,
    is_event_stream: bool,
    /// Unset for the inner request of a bridge, whose outer request is counted.
    is_counted: bool,
}

impl InFlight {
    pub(crate) fn begin(connection: Arc<Connection>) -> Self {
        connection.activity.begin();
        Self { connection, is_waiting: false, is_event_stream: false, is_counted: true }
    }

    /// Returns the state of a request that runs within another.
    pub(crate) fn inner(connection: Arc<Connection>) -> Self {
        Self { connection, is_waiting: false, is_event_stream: false, is_counted: false }
    }

    /// Counts this request once more, for data that waits for HTTP/2 flow control and may outlive
    /// the body.
    #[inline]
    fn for_waiting_data(&self) -> Box<Self> {
        let mut in_flight = Self::begin(self.connection.clone());
        in_flight.set_waiting(true);
        if self.is_event_stream {
            in_flight.mark_event_stream();
        }
        Box::new(in_flight)
    }

    /// Whether this is an HTTP/1 request whose body hasn't been read to its end.
    #[inline]
    pub(crate) fn has_open_body(&self) -> bool {
        self.connection.request_body.is_open() && self.is_counted
    }

    /// Marks the request as an event stream, which must not delay a shutdown.
    pub(crate) fn mark_event_stream(&mut self) {
        if self.is_counted {
            self.is_event_stream = true;
            self.connection.activity.begin_event_stream();
        }
    }

    /// Records whether a frame is waiting for HTTP/2 flow control. For HTTP/1 the socket tracks
    /// this.
    fn set_waiting(&mut self, is_waiting: bool) {
        let activity = &self.connection.activity;
        if is_waiting != self.is_waiting && activity.is_multiplexed() {
            self.is_waiting = is_waiting;
            if is_waiting { activity.offer() } else { activity.take() }
        }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.set_waiting(false);
        if self.is_event_stream {
            self.connection.activity.end_event_stream();
        }
        if self.is_counted {
            self.connection.activity.end();
        }
    }
}

/// The request of a response, kept for the log in case the body fails or panics.
pub(crate) struct LogContext {
    pub(crate) current: Current,
    pub(crate) method: Method,
    pub(crate) input: Input,
}

/// The state of a body that is logged, streamed or large.
#[derive(Default)]
pub(crate) struct Observers {
    pub(crate) watch: Option<Watch>,
    /// Set for an event stream.
    pub(crate) stop: Option<StreamStop>,
    /// Set unless the body is in memory.
    pub(crate) request: Option<LogContext>,
    /// Whether the body leaves hyper once the head is sent.
    pub(crate) detaches: bool,
    /// Whether the body has no keep-alive, so that only reading shows that the client has left.
    pub(crate) is_silent: bool,
    pieces: Pieces,
}

/// The result of polling a body.
type Polled<T> = Poll<Option<Result<Frame<T>, BoxError>>>;

impl Observers {
    /// Polls the body. A panic is logged and becomes the error that aborts the response.
    fn poll(
        &mut self,
        body: &mut crate::Body,
        pipeline: &Pipeline,
        context: &mut Context<'_>,
    ) -> Polled<Bytes> {
        const MESSAGE: &str = "a response body panicked";
        if let Some(rest) = self.pieces.rest.take() {
            return Poll::Ready(Some(Ok(Frame::data(rest))));
        }
        self.swap_request();
        let frame = catch_panic_now(|| self.poll_watched(Pin::new(body), context));
        self.swap_request();
        frame.unwrap_or_else(|panic| {
            self.log_failure(pipeline, MESSAGE, panic.message());
            Poll::Ready(Some(Err(MESSAGE.into())))
        })
    }

    /// Logs why the response is aborted, unless that is logged already.
    #[cold]
    fn log_failure(&mut self, pipeline: &Pipeline, message: &str, error: &str) {
        if let Some(LogContext { current, method, input }) = self.request.take() {
            pipeline.log_failure(&current, &method, &input, message, error);
        }
    }

    /// Exchanges the request's input and context with those of the thread. Call it before and after
    /// polling the body.
    fn swap_request(&mut self) {
        if let Some(request) = &mut self.request {
            request.input.swap();
            request.current.swap();
        }
    }

    /// Polls the body until a shutdown stops it, and passes its data to the logs.
    fn poll_watched(
        &mut self,
        mut body: Pin<&mut crate::Body>,
        context: &mut Context<'_>,
    ) -> Polled<Bytes> {
        let poll = match &mut self.stop {
            Some(stop) => stop.poll_until(context, |context| body.as_mut().poll_frame(context)),
            None => body.as_mut().poll_frame(context),
        };
        let Some(watch) = &mut self.watch else { return poll };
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

/// A response's body, which keeps its request in flight until it has been sent or dropped.
pub(crate) struct Outgoing {
    pub(crate) body: crate::Body,
    /// Boxed, because hyper moves a response many times.
    pub(crate) observers: Option<Box<Observers>>,
    pub(crate) in_flight: InFlight,
}

/// The error that carries a body out of hyper; see [`detached`](super::detached).
#[derive(thiserror::Error)]
#[error("the response continues without hyper")]
pub(crate) struct Detached(Mutex<Option<Outgoing>>);

impl Detached {
    /// Takes the body from the error of a connection.
    pub(crate) fn take(error: &hyper::Error) -> Option<Outgoing> {
        error.source()?.downcast_ref::<Self>()?.0.lock().ok()?.take()
    }
}

impl fmt::Debug for Detached {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Detached")
    }
}

impl Outgoing {
    /// Returns the data of a body that stays in the process, and so waits for no socket. The logs
    /// count it as sent.
    #[cfg(any(feature = "grpc", feature = "mcp"))]
    pub(super) fn into_data(
        self,
    ) -> impl futures_util::Stream<Item = Result<Bytes, BoxError>> + Unpin {
        let Self { mut body, observers, in_flight } = self;
        let mut observers = observers.unwrap_or_default();
        let record = observers.watch.as_ref().and_then(Watch::record);
        let shared = in_flight.connection.shared.clone();
        futures_util::stream::poll_fn(move |context| {
            observers.poll(&mut body, &shared.pipeline, context).map_ok(|frame| {
                let data = frame.into_data().unwrap_or_default();
                if let Some(record) = &record {
                    record.add_sent(data.len());
                }
                data
            })
        })
    }

    /// Takes a body that is in memory, if no log wants to see it.
    #[cfg(feature = "grpc")]
    pub(super) fn take_unobserved(&mut self) -> Option<Bytes> {
        if self.observers.is_some() || !self.body.is_in_memory() {
            return None;
        }
        Some(self.body.take_bytes().unwrap_or_default())
    }

    /// Collects [`into_data`](Self::into_data), up to `limit` bytes.
    #[cfg(any(feature = "grpc", feature = "mcp"))]
    pub(super) async fn read(self, limit: u64) -> Result<Bytes, BoxError> {
        let mut stream = self.into_data();
        let mut bytes = Vec::new();
        while let Some(data) = futures_util::TryStreamExt::try_next(&mut stream).await? {
            if (bytes.len() + data.len()) as u64 > limit {
                return Err(crate::body::BodyError::TooLarge { limit }.into());
            }
            bytes.extend_from_slice(&data);
        }
        Ok(bytes.into())
    }

    /// Moves the body into the error that carries it out of hyper.
    #[cold]
    fn detach(&mut self) -> BoxError {
        let mut in_flight = InFlight::begin(self.in_flight.connection.clone());
        in_flight.mark_event_stream();
        let body =
            Self { body: mem::take(&mut self.body), observers: self.observers.take(), in_flight };
        Box::new(Detached(Mutex::new(Some(body))))
    }

    /// Polls a body with its observers and flow control.
    #[inline(never)]
    fn poll_tracked(&mut self, context: &mut Context<'_>) -> Polled<Chunk> {
        let Self { body, observers, in_flight } = self;
        // The flush wakes the task.
        if in_flight.connection.activity.awaits_flush() {
            return Poll::Pending;
        }
        if observers.as_mut().is_some_and(|observers| mem::take(&mut observers.detaches)) {
            return Poll::Ready(Some(Err(self.detach())));
        }

        // A frame counts as waiting until hyper polls for the next one.
        in_flight.set_waiting(false);
        let mut frame = match observers {
            Some(observers) => observers.poll(body, &in_flight.connection.shared.pipeline, context),
            None => Pin::new(body).poll_frame(context),
        };
        // hyper aborts the response, and its own error names neither the cause nor the request.
        if let (Poll::Ready(Some(Err(error))), Some(observers)) = (&frame, &mut *observers) {
            let pipeline = &in_flight.connection.shared.pipeline;
            observers.log_failure(pipeline, "a response body failed", &error.to_string());
        }
        in_flight.set_waiting(matches!(frame, Poll::Ready(Some(Ok(_)))));

        // Large data is handed over in pieces, if hyper would copy it into its buffer.
        if let Poll::Ready(Some(Ok(frame))) = &mut frame
            && let Some(data) = frame.data_mut()
            && (observers.is_some() || data.len() > SMALL)
        {
            observers.get_or_insert_default().pieces.cut(data, &in_flight.connection.activity);
        }
        let watch = observers.as_ref().and_then(|observers| observers.watch.as_ref());
        frame.map_ok(|frame| frame.map_data(|bytes| Chunk::new(bytes, watch, in_flight)))
    }
}

impl Body for Outgoing {
    type Data = Chunk;
    type Error = BoxError;

    #[inline]
    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Polled<Chunk> {
        if self.observers.is_none()
            && !self.in_flight.connection.activity.is_multiplexed()
            && let Some(buffer) = self.body.take_buffer()
        {
            return Poll::Ready(Some(Ok(Frame::data(Chunk::Reused { buffer, sent: 0 }))));
        }
        self.poll_tracked(context)
    }

    #[inline]
    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
            && self.observers.as_ref().is_none_or(|observers| observers.pieces.rest.is_none())
    }

    /// Valid before the first frame, which is when hyper calls it.
    #[inline]
    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Response data. It can outlive its body, because hyper takes data before the client does.
pub(crate) enum Chunk {
    Reused {
        buffer: Buffer,
        sent: usize,
    },
    Shared {
        bytes: Bytes,
        /// Counts the written bytes, and delays the access log entry until the last one.
        record: Option<Arc<Record>>,
        /// Keeps the write timeout in force while the data waits for HTTP/2 flow control.
        _in_flight: Option<Box<InFlight>>,
    },
}

impl Chunk {
    #[inline]
    fn new(bytes: Bytes, watch: Option<&Watch>, request: &InFlight) -> Self {
        let may_wait = bytes.len() > H2_FRAME && request.connection.activity.is_multiplexed();
        let in_flight = if may_wait { Some(request.for_waiting_data()) } else { None };
        Self::Shared { bytes, record: watch.and_then(Watch::record), _in_flight: in_flight }
    }
}

impl Buf for Chunk {
    #[inline]
    fn remaining(&self) -> usize {
        self.chunk().len()
    }

    #[inline]
    fn chunk(&self) -> &[u8] {
        match self {
            Self::Reused { buffer, sent } => &buffer.0[*sent..],
            Self::Shared { bytes, .. } => bytes,
        }
    }

    #[inline]
    fn advance(&mut self, count: usize) {
        match self {
            Self::Reused { sent, .. } => *sent += count,
            Self::Shared { bytes, record, .. } => {
                bytes.advance(count);
                if let Some(record) = record {
                    record.add_sent(count);
                }
            }
        }
    }
}
