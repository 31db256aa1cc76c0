//! Server streaming: carries a stream's messages through the middleware layers, as length-prefixed
//! envelopes in the body of the route's HTTP response.
//!
//! The last envelope is empty on success, or has the problem details of an error. A body that ends
//! without it was interrupted by the server's shutdown, and the client gets an error instead of a
//! normal end.
//!
//! Heartbeats are sent only to a client that asks for them. Unlike server-sent events, protobuf has
//! no comments, and a client that doesn't know the field `heartbeat` would mistake such a message
//! for an event.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use connectrpc::ConnectError;
use connectrpc::envelope::Envelope;
use futures_util::{Stream, StreamExt as _, stream};
use http_body::Frame;
use http_body_util::StreamBody;
use serde::Serialize;
use tokio::time::{Instant, Sleep, sleep};

use super::encode::Slot;
use super::error::Error;
use super::{Rpc, status};
use crate::body::events::{Item, MESSAGES, X_STREAM_START};
use crate::codec::{self, Rejection, Subscriber};
use crate::{Body, BoxError, EventStream, Problem, Response};

// The indexes of the fields in a stream's response message.
const RESULT_FIELD: usize = 0;
const ID_FIELD: usize = 1;
const HEARTBEAT_FIELD: usize = 2;

/// The state of a stream's heartbeats: messages without an event, which tell the client the event
/// id from which to resume.
struct Heartbeat {
    interval: Duration,
    timer: Pin<Box<Sleep>>,
    /// The event id after which a reconnecting client would resume. It is empty if there is none.
    position: Vec<u8>,
    /// Whether the client has not yet been sent the current `position`, so that a heartbeat is due
    /// at once.
    is_due: bool,
}

impl Heartbeat {
    /// Creates the heartbeat state. Returns `None` unless the client has sent `x-stream-heartbeat`
    /// and the response message has a `heartbeat` field.
    fn of(rpc: &Rpc, caller: &Subscriber, start: Option<&str>) -> Result<Option<Self>, Problem> {
        let Some(header) = &caller.heartbeat else { return Ok(None) };
        let has_heartbeat_field = rpc.response.1.len() == HEARTBEAT_FIELD + 1;
        if !has_heartbeat_field {
            return Ok(None);
        }

        let seconds = header.to_str().ok().and_then(|text| text.parse().ok());
        let seconds = seconds.filter(|seconds| (1..=3600).contains(seconds)).ok_or_else(|| {
            Problem::new(400).with_detail("`x-stream-heartbeat` must be 1 to 3600 seconds, like 15")
        })?;
        let interval = Duration::from_secs(seconds);
        let last_id = || caller.last_id.as_deref().and_then(|id| str::from_utf8(id).ok());
        let position = start.or_else(last_id).unwrap_or_default().into();
        Ok(Some(Self {
            interval,
            timer: Box::pin(sleep(interval)),
            position,
            is_due: start.is_some(),
        }))
    }

    /// Updates the resume position to an item's `id`. A new position makes a heartbeat due.
    fn advance(&mut self, id: &str) {
        if id.as_bytes() != self.position {
            id.as_bytes().clone_into(&mut self.position);
            self.is_due = true;
        }
    }

    /// Records that the client gets a message now, which postpones the next heartbeat.
    fn restart(&mut self) {
        self.is_due = false;
        self.timer.as_mut().reset(Instant::now() + self.interval);
    }

    /// Encodes a heartbeat, and restarts the timer.
    fn message(&mut self, rpc: &'static Rpc) -> Result<Vec<u8>, Problem> {
        self.restart();
        let fields = rpc.response.1;
        let mut message = Vec::new();
        Slot::new(&mut message, &fields[ID_FIELD]).bytes(&self.position);
        Slot::new(&mut message, &fields[HEARTBEAT_FIELD]).put(&true).map_err(Error::internal)?;
        Ok(message)
    }
}

/// Encodes a handler's events as response messages, with heartbeats between them.
struct Encoder<T> {
    rpc: &'static Rpc,
    subscriber: Subscriber,
    heartbeat: Option<Heartbeat>,
    events: EventStream<T>,
    /// Whether this is a topic's stream, whose events have the ids of the topic's entries.
    is_topic: bool,
}

impl<T: Serialize + 'static> Encoder<T> {
    /// Returns the next response message, or `None` at the end of the stream.
    fn poll_message(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Option<Vec<u8>>, Problem>> {
        if let Poll::Ready(problem) = self.subscriber.poll_expiry(context) {
            return Poll::Ready(Err(problem));
        }
        loop {
            if let Some(heartbeat) = &mut self.heartbeat
                && heartbeat.is_due
            {
                return Poll::Ready(heartbeat.message(self.rpc).map(Some));
            }
            let Poll::Ready(item) = self.events.poll_item(context) else {
                let Some(heartbeat) = &mut self.heartbeat else { return Poll::Pending };
                ready!(heartbeat.timer.as_mut().poll(context));
                return Poll::Ready(heartbeat.message(self.rpc).map(Some));
            };
            let Some(item) = item else { return Poll::Ready(Ok(None)) };
            let Item { value, source } = item.map_err(crate::StreamError::into_problem)?;

            let id = if self.is_topic
                && let Some(entry) = source
            {
                Some(entry.id)
            } else if let Some(value) = &value
                && let Some(id_of) = &mut self.events.id_of
            {
                Some(id_of(value))
            } else {
                None
            };
            if let Some(heartbeat) = &mut self.heartbeat {
                if let Some(id) = &id {
                    heartbeat.advance(id);
                }
                if value.is_some() {
                    heartbeat.restart();
                }
            }

            // An item without a value only moves the position.
            let Some(value) = value else { continue };
            let fields = self.rpc.response.1;
            let mut message = Vec::with_capacity(128);
            Slot::new(&mut message, &fields[RESULT_FIELD]).put(&value).map_err(Error::internal)?;
            Slot::new(&mut message, &fields[ID_FIELD]).bytes(id.unwrap_or_default().as_bytes());
            return Poll::Ready(Ok(Some(message)));
        }
    }
}

/// Returns the route's HTTP response for an event stream, with one envelope per message.
pub(super) fn respond<T: Serialize + 'static>(
    rpc: &'static Rpc,
    mut subscriber: Subscriber,
    status: u16,
    mut events: EventStream<T>,
) -> Result<Response, Rejection> {
    subscriber.check_start(&events)?;
    subscriber.limit_age(&events);
    let start = events.start.take().map(|start| start.id);
    let heartbeat = Heartbeat::of(rpc, &subscriber, start.as_deref())?;
    let mut encoder = Encoder { rpc, subscriber, heartbeat, events, is_topic: start.is_some() };

    let mut has_ended = false;
    let frames = stream::poll_fn(move |context| {
        if has_ended {
            return Poll::Ready(None);
        }
        let envelope = match ready!(encoder.poll_message(context)) {
            Ok(Some(message)) => Envelope::data(message.into()),
            Ok(None) => Envelope::end_stream(Bytes::new()),
            Err(problem) => Envelope::end_stream(serde_json::to_vec(&problem)?.into()),
        };
        has_ended = envelope.is_end_stream();
        Poll::Ready(Some(Ok::<_, BoxError>(Frame::data(envelope.encode()))))
    });

    let mut response = codec::raw(status, Body::stream(StreamBody::new(frames)))?;
    codec::set_content_type(&mut response, MESSAGES);
    if let Some(id) = start.and_then(|id| id.try_into().ok()) {
        response.headers_mut().insert(X_STREAM_START, id);
    }
    Ok(response)
}

/// Splits the body of a route's streaming response into gRPC messages. The stream ends with an
/// error if the last envelope has one, or is missing.
pub(crate) fn messages(
    mut body: impl Stream<Item = Result<Bytes, BoxError>> + Unpin,
) -> impl Stream<Item = Result<Bytes, ConnectError>> {
    let mut received = BytesMut::new();
    stream::poll_fn(move |context| {
        let problem = loop {
            match Envelope::decode_with_limit(&mut received, usize::MAX)? {
                Some(message) if !message.is_end_stream() => {
                    return Poll::Ready(Some(Ok(message.data)));
                }
                Some(end) => {
                    // Poll the body once more so that it reaches its end, which is when the access
                    // log records the request.
                    let _ = body.poll_next_unpin(context);
                    if end.data.is_empty() {
                        return Poll::Ready(None);
                    }
                    break serde_json::from_slice(&end.data).unwrap_or_else(|_| Problem::logged());
                }
                None => {}
            }
            match ready!(body.poll_next_unpin(context)) {
                Some(Ok(bytes)) => received.extend_from_slice(&bytes),
                Some(Err(error)) => break Problem::internal(&*error),
                None => return Poll::Ready(Some(Err(status::shutdown()))),
            }
        };
        Poll::Ready(Some(Err(status::of_problem(None, &problem))))
    })
}
