//! Responses with server-sent events.
//!
//! An `EventSource` reconnects after every response except a 204 (WHATWG HTML §9.2.3). A finished
//! stream therefore ends with a reserved id, and a request that presents this id gets a 204.

use super::Rejection;
use super::json::Writer;
use super::reply::with_status;
use crate::body::events::{Item, TopicEntry, X_STREAM_START};
use crate::service::BoxFuture;
use crate::service::admission::Validity;
use crate::{Authenticate, Body, BoxError, EventStream, Problem, Response, Route, StreamError};
use bytes::Bytes;
use futures_util::{Stream, StreamExt, stream};
use http::header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE, HeaderMap, HeaderValue};
use http::request::Parts;
use http_body::Frame;
use pin_project_lite::pin_project;
use serde::Serialize;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::{Instant, Sleep, sleep};

/// Idle time after which a keep-alive comment is sent.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);

/// Default age at which the protected stream of a topic is interrupted.
const DEFAULT_MAX_STREAM_AGE: Duration = Duration::from_mins(1);

const EVENT_STREAM: &str = "text/event-stream";

/// An empty comment, which clients ignore.
const EMPTY_COMMENT: &str = ":\n\n";

/// The id of the last event of a finished stream.
const END_ID: &str = "doudou-end";

/// The client that requests an event stream.
pub struct Subscriber {
    is_event_source: bool,
    /// Whether the method takes `Last-Event-ID`.
    is_resumable: bool,
    is_secured: bool,
    /// The id after which it asks to continue.
    pub(crate) last_id: Option<Box<[u8]>>,
    /// The header with which a gRPC caller asks for heartbeats.
    #[cfg(feature = "grpc")]
    pub(crate) heartbeat: Option<HeaderValue>,
    /// Completes when the client's credentials end, or when the stream reaches its maximum age.
    expiry: Option<BoxFuture<Problem>>,
}

impl fmt::Debug for Subscriber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscriber").finish_non_exhaustive()
    }
}

impl Subscriber {
    /// Reads the request's headers. Returns `None` if the client has received the whole stream.
    pub fn of(headers: &HeaderMap) -> Option<Self> {
        let has = |name: &str, value: &str| headers.get(name).is_some_and(|sent| sent == value);
        if has("last-event-id", END_ID) {
            return None;
        }

        let is_event_source =
            has(ACCEPT.as_str(), EVENT_STREAM) && has(CACHE_CONTROL.as_str(), "no-cache");
        let last_id = headers.get("last-event-id").filter(|id| !id.is_empty());
        let last_id = last_id.map(|id| id.as_bytes().into());
        Some(Self {
            is_event_source,
            is_resumable: false,
            is_secured: false,
            last_id,
            #[cfg(feature = "grpc")]
            heartbeat: headers.get("x-stream-heartbeat").cloned(),
            expiry: None,
        })
    }

    /// Limits the stream to the validity of the request's credentials.
    #[must_use]
    pub fn during<A: Authenticate>(
        self,
        validity: Validity,
        auth: &Arc<A>,
        route: &'static Route,
        parts: &Parts,
    ) -> Self {
        Self {
            expiry: super::expiry::watch(validity, auth, route, parts),
            is_secured: true,
            ..self
        }
    }

    /// Notes that the method takes the id after which a stream continues.
    #[must_use]
    pub fn resumable(self) -> Self {
        Self { is_resumable: true, ..self }
    }

    /// Makes the stream end at its maximum age, if it has one.
    pub(crate) fn limit_age<T>(&mut self, events: &EventStream<T>) {
        let is_protected_topic =
            events.start.as_ref().is_some_and(|start| self.is_secured || start.has_tenant);
        let max_age = match events.max_age {
            Some(max_age) => max_age,
            None if is_protected_topic && self.is_resumable => DEFAULT_MAX_STREAM_AGE,
            None => return,
        };
        self.expiry = Some(super::expiry::limit(self.expiry.take(), max_age));
    }

    /// Builds the response that closes an `EventSource`.
    pub fn finished() -> Response {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = http::StatusCode::NO_CONTENT;
        // A cache would otherwise give the 204 to new subscribers.
        response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }

    /// Like [`events`], and marks the end of the stream.
    ///
    /// # Errors
    ///
    /// 500 for an invalid status code, and for a topic's stream that doesn't continue after the
    /// client's last event.
    pub fn events<T: Serialize + 'static>(
        mut self,
        status: u16,
        events: EventStream<T>,
    ) -> Result<Response, Rejection> {
        self.check_start(&events)?;
        self.limit_age(&events);
        respond(status, events, Some(self))
    }

    /// Is ready once the client's credentials have ended, or the stream has reached its age limit.
    pub(crate) fn poll_expiry(&mut self, context: &mut Context<'_>) -> Poll<Problem> {
        match &mut self.expiry {
            Some(expiry) => expiry.as_mut().poll(context),
            None => Poll::Pending,
        }
    }

    /// Fails for a topic's stream that doesn't continue after the client's last event.
    pub(crate) fn check_start<T>(&self, events: &EventStream<T>) -> Result<(), Rejection> {
        if let (Some(start), Some(last_id)) = (&events.start, &self.last_id)
            && start.requested.as_deref().map(str::as_bytes) != Some(last_id)
        {
            let mistake = "a caller that reconnects would miss or repeat events; give the method \
                           `#[header] last_event_id: Option<String>`, and pass it to the topic";
            return Err(Problem::internal(&*BoxError::from(mistake)).into());
        }
        Ok(())
    }

    /// Returns the `end` event. An `EventSource` dispatches only events with data, while other
    /// clients may decode every `data` line as a value.
    fn end(&self) -> String {
        let data = if self.is_event_source { "data:\n" } else { "" };
        format!("event: end\n{data}id: {END_ID}\n\n")
    }
}

/// Builds a response that sends each value as a server-sent event with JSON data.
///
/// A stream or serialisation error ends the response with `event: error` and problem details.
///
/// # Errors
///
/// 500 for an invalid status code.
pub fn events<T: Serialize + 'static>(
    status: u16,
    events: EventStream<T>,
) -> Result<Response, Rejection> {
    respond(status, events, None)
}

fn respond<T: Serialize + 'static>(
    status: u16,
    mut events: EventStream<T>,
    subscriber: Option<Subscriber>,
) -> Result<Response, Rejection> {
    let mut id_of = events.id_of.take();
    let start_id = events.start.take().map(|start| start.id);
    let is_topic = start_id.is_some();

    // Firefox ignores the id of an event without data, so an `EventSource` gets empty data for a
    // position without a value.
    let is_event_source = subscriber.as_ref().is_some_and(|client| client.is_event_source);
    let no_value = if is_event_source { "event: position\ndata:\n" } else { "" };

    let texts = stream::poll_fn(move |context| events.poll_item(context)).map(move |item| {
        let text = item.and_then(|Item { value, source }| {
            if is_topic && let Some(source) = source {
                return topic_message(value.as_ref(), *source, no_value);
            }
            let Some(value) = value else { return Ok(EMPTY_COMMENT.to_owned()) };
            let id = id_of.as_mut().map(|id_of| id_of(&value));
            message(&value, id)
        });
        text.map_err(StreamError::into_problem)
    });
    // A client that loses its connection before the first event needs an id too.
    let first = start_id.as_ref().map(|id| Ok(format!("{no_value}id: {id}\n\n")));
    let texts = stream::iter(first).chain(texts);

    let body = Events { texts, subscriber, is_topic, ended: false, keep_alive: None };
    let mut response = with_status(status, Body::stream(body))?;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM));
    if let Some(id) = start_id.and_then(|id| id.try_into().ok()) {
        headers.insert(X_STREAM_START, id);
    }
    disable_buffering(headers);
    Ok(response)
}

fn to_json(value: &impl Serialize) -> Result<Vec<u8>, StreamError> {
    let mut json = Writer::new(Vec::with_capacity(128));
    value.serialize(&mut json)?;
    Ok(json.buffer)
}

/// Formats a field whose value is JSON.
fn field(name: &str, mut json: Vec<u8>) -> Result<String, StreamError> {
    // Turn control characters into spaces. The white space of a `RawValue` may have line breaks,
    // which would end the field.
    for byte in &mut json {
        *byte = b' '.max(*byte);
    }
    let json = str::from_utf8(&json).map_err(|error| StreamError::Broken(error.into()))?;
    Ok(format!("{name}: {json}\n"))
}

/// Formats the event of a value.
fn message(value: &impl Serialize, id: Option<String>) -> Result<String, StreamError> {
    let data = field("data", to_json(value)?)?;
    let Some(id) = id else { return Ok(data + "\n") };
    if id.is_empty() || id.contains(char::is_control) || id.trim_ascii() != id || id == END_ID {
        let reason = format!("{id:?} can't be an event id; see `EventStream::with_ids`");
        return Err(StreamError::Broken(reason.into()));
    }
    Ok(format!("{data}id: {id}\n\n"))
}

/// Formats a position of a topic, with its event if there is one. Otherwise, the lines in
/// `no_value` take the place of the data.
fn topic_message(
    value: Option<&impl Serialize>,
    source: TopicEntry,
    no_value: &str,
) -> Result<String, StreamError> {
    let TopicEntry { id, origin, json } = source;
    let data = match (value, json) {
        (Some(_), Some(json)) => Some(field("data", json.into_bytes())?),
        (Some(value), None) => Some(field("data", to_json(value)?)?),
        (None, _) => None,
    };
    let data = data.as_deref().unwrap_or(no_value);
    let origin = match origin {
        Some(origin) => field("origin", origin.into_bytes())?,
        None => String::new(),
    };
    Ok(format!("{data}{origin}id: {id}\n\n"))
}

fn error_event(problem: &Problem, id: Option<&str>) -> String {
    // A problem always serialises.
    let json = serde_json::to_string(problem).unwrap_or_default();
    let id = id.map_or_default(|id| format!("id: {id}\n"));
    format!("event: error\ndata: {json}\n{id}\n")
}

/// Asks proxies to pass each event on at once. nginx buffers by default, and others buffer in order
/// to compress. Existing headers are kept.
pub(crate) fn disable_buffering(headers: &mut HeaderMap) {
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-cache, no-transform"));
    headers.entry("x-accel-buffering").or_insert(HeaderValue::from_static("no"));
}

/// The size from which a frame takes no further event.
const FRAME_BYTES: usize = 8 << 10;

pin_project! {
    /// The body of an event stream: the formatted events, keep-alive comments and the final event.
    struct Events<S> {
        #[pin]
        texts: S,
        subscriber: Option<Subscriber>,
        is_topic: bool,
        ended: bool,
        // Keep-alive timer, created when the stream is first pending.
        keep_alive: Option<Pin<Box<Sleep>>>,
    }
}

impl<S: Stream<Item = Result<String, Problem>>> http_body::Body for Events<S> {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let mut this = self.project();
        if *this.ended {
            return Poll::Ready(None);
        }
        if let Some(subscriber) = this.subscriber
            && let Poll::Ready(problem) = subscriber.poll_expiry(context)
        {
            *this.ended = true;
            // Without the reserved id, the client reconnects and resumes.
            return Poll::Ready(Some(Ok(Frame::data(error_event(&problem, None).into()))));
        }

        // The events that are ready share a frame, because each frame wakes the client.
        let mut text = String::new();
        while !*this.ended && text.len() < FRAME_BYTES {
            let next = match this.texts.as_mut().poll_next(context) {
                Poll::Ready(Some(Ok(event))) => event,
                Poll::Ready(Some(Err(problem))) => {
                    *this.ended = true;
                    // Another replica, or this one later, may be able to continue a topic.
                    let may_resume = *this.is_topic && problem.status == 503;
                    let has_end = this.subscriber.is_some() && !may_resume;
                    error_event(&problem, has_end.then_some(END_ID))
                }
                Poll::Ready(None) => {
                    *this.ended = true;
                    this.subscriber.as_mut().map_or_default(|subscriber| subscriber.end())
                }
                Poll::Pending => break,
            };
            if text.is_empty() { text = next } else { text += &next }
        }

        if text.is_empty() {
            if *this.ended {
                return Poll::Ready(None);
            }
            let keep_alive =
                this.keep_alive.get_or_insert_with(|| Box::pin(sleep(KEEP_ALIVE_INTERVAL)));
            ready!(keep_alive.as_mut().poll(context));
            text = EMPTY_COMMENT.to_owned();
        }
        if let Some(keep_alive) = this.keep_alive {
            keep_alive.as_mut().reset(Instant::now() + KEEP_ALIVE_INTERVAL);
        }
        Poll::Ready(Some(Ok(Frame::data(text.into()))))
    }
}
