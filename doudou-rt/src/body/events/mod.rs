//! Server-sent events.

#[cfg(any(feature = "client", test))]
mod parser;
#[cfg(any(feature = "client", test))]
pub(crate) mod receiver;

use crate::{BoxError, Error, Problem, ProblemType};
use futures_util::{Stream, StreamExt, stream};
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

/// A stream of values that a service sends one by one, as server-sent events.
///
/// A service creates it from a stream or an iterator. Each value is sent as soon as it is ready. An
/// error is sent as problem details and ends the stream. After the client disconnects, the stream
/// is dropped when the next event or keep-alive comment (every 15 seconds) can't be sent. A server
/// that shuts down ends the stream without an error.
///
/// After the last value or an error, a browser's `EventSource` closes. If the connection breaks or
/// the server shuts down, it reconnects; see [`with_ids`](Self::with_ids).
///
/// A client reads it as a [`Stream`] of results that ends at the first error. Dropping it closes
/// the connection. If the stream of a topic breaks, the client reconnects and resumes it, with up
/// to ten attempts in a row.
///
/// ```
/// use doudou_rt::{Error, EventStream};
/// use futures_util::{StreamExt, stream};
///
/// # async fn show() {
/// let mut numbers = EventStream::from_iter([1, 2]);
/// assert_eq!(numbers.next().await.unwrap().unwrap(), 1);
///
/// let failing = stream::iter([Ok(1), Err(Error::unavailable("no more today"))]);
/// let mut failing = EventStream::new(failing);
/// assert_eq!(failing.next().await.unwrap().unwrap(), 1);
/// let error = failing.next().await.unwrap().unwrap_err();
/// assert_eq!(error.to_string(), "the stream ended: 503 Service Unavailable: no more today");
/// # }
/// # tokio::runtime::Runtime::new().unwrap().block_on(show());
/// ```
///
#[doc = include_str!("stream.md")]
#[doc(alias("SSE", "server-sent events"))]
pub struct EventStream<T> {
    /// The remaining events; `None` after an error.
    items: Option<Items<T>>,
    pub(crate) id_of: Option<IdOf<T>>,
    /// Set on a server, for the stream of a topic.
    pub(crate) start: Option<Box<Start>>,
    pub(crate) max_age: Option<Duration>,
}

/// The beginning of a topic's stream.
pub(crate) struct Start {
    /// The id that the method has passed to the topic.
    pub(crate) requested: Option<String>,
    /// Whether the method has passed a tenant's handle.
    pub(crate) has_tenant: bool,
    /// The id of the position before the first event.
    pub(crate) id: String,
}

/// A value of a stream, a position in a topic, or both.
pub(crate) struct Item<T> {
    pub(crate) value: Option<T>,
    pub(crate) source: Option<Box<TopicEntry>>,
}

/// The place of an item in its topic.
pub(crate) struct TopicEntry {
    pub(crate) id: String,
    /// The facts for subscriptions, in a stream of all keys.
    pub(crate) origin: Option<String>,
    /// The text to send in place of the value. It may have fields of a later version.
    pub(crate) json: Option<String>,
}

/// The response header that marks the stream of a topic. It has the id before the first event.
pub(crate) const X_STREAM_START: &str = "x-stream-start";

/// The media type of a gRPC stream inside the server.
pub(crate) const MESSAGES: &str = "application/x-doudou-messages";

type IdOf<T> = Box<dyn FnMut(&T) -> String + Send>;

type Items<T> = Pin<Box<dyn Stream<Item = Result<Item<T>, StreamError>> + Send>>;

/// The error that ended an event stream early.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StreamError {
    /// The service sent an error.
    #[error("the stream ended: {0}")]
    Problem(Problem),
    /// The connection failed or delivered a malformed event.
    #[error("the stream broke off: {}", crate::error::Chain(.0.as_ref()))]
    Broken(#[source] BoxError),
    /// The data of an event couldn't be decoded.
    #[error("an event couldn't be decoded: {0}")]
    Decode(#[from] serde_json::Error),
}

impl StreamError {
    /// Returns the problem to send to the caller. Transport and decoding errors are logged and
    /// become a 500.
    pub(crate) fn into_problem(self) -> Problem {
        match self {
            Self::Problem(problem) => problem,
            other => Problem::internal(&other),
        }
    }
}

impl<T> EventStream<T> {
    /// Wraps a stream. The events end at its first error.
    pub fn new(stream: impl Stream<Item = Result<T, Error>> + Send + 'static) -> Self {
        Self::of(stream.map(|item| item.map_err(|error| StreamError::Problem(error.to_problem()))))
    }

    /// Sends each event with the id that `id_of` returns for it. Default: no ids.
    ///
    /// A client that reconnects sends the last id that it received as `Last-Event-ID`. Give the
    /// method the parameter `#[header] last_event_id: Option<_>`, and continue after that event.
    ///
    /// An id must be usable as a header. One that is empty, has control characters or surrounding
    /// spaces, or is the reserved `doudou-end`, is logged and ends the stream with a 500.
    ///
    /// A browser's `EventSource` also reconnects after a stream has finished. To stop that, the last
    /// event, `end` or `error`, has the id `doudou-end`. A request with that `Last-Event-ID` gets a
    /// 204 without a call of the method, which closes the `EventSource`.
    ///
    /// ```
    /// use doudou_rt::EventStream;
    ///
    /// fn count(last_event_id: Option<u32>) -> EventStream<u32> {
    ///     let unseen = (1..=10).filter(|number| Some(*number) > last_event_id);
    ///     EventStream::from_iter(unseen).with_ids(|number| *number)
    /// }
    /// ```
    #[must_use]
    pub fn with_ids<I: fmt::Display>(
        self,
        mut id_of: impl FnMut(&T) -> I + Send + 'static,
    ) -> Self {
        Self { id_of: Some(Box::new(move |event| id_of(event).to_string())), start: None, ..self }
    }

    /// Interrupts the stream with a 503 in the last quarter of `age`. The client then resumes it, so
    /// the method checks the caller again. [`Duration::MAX`] turns that off.
    ///
    /// Default: one minute for a topic's stream, if its method takes `Last-Event-ID`, and has
    /// `#[security]` or passes a tenant's handle. Other streams have no limit.
    #[must_use]
    pub fn with_max_age(self, age: Duration) -> Self {
        Self { max_age: Some(age), ..self }
    }

    /// Leaves out the values for which `keeps` returns `false`, such as those that the caller may
    /// not see. Unlike a filter of the [`Stream`], it keeps the ids.
    ///
    /// ```
    /// let even = doudou_rt::EventStream::from_iter(1..=10).retain(|number| number % 2 == 0);
    /// ```
    #[must_use]
    pub fn retain(self, mut keeps: impl FnMut(&T) -> bool + Send + 'static) -> Self
    where
        T: 'static,
    {
        let items = self.items.map(|mut items| -> Items<T> {
            Box::pin(stream::poll_fn(move |context| {
                loop {
                    match ready!(items.as_mut().poll_next(context)) {
                        Some(Ok(Item { value: Some(value), .. })) if !keeps(&value) => {}
                        item => return Poll::Ready(item),
                    }
                }
            }))
        });
        Self { items, ..self }
    }

    fn of(values: impl Stream<Item = Result<T, StreamError>> + Send + 'static) -> Self {
        Self::of_items(values.map(|value| Ok(Item { value: Some(value?), source: None })))
    }

    pub(crate) fn of_items(
        items: impl Stream<Item = Result<Item<T>, StreamError>> + Send + 'static,
    ) -> Self {
        Self { items: Some(Box::pin(items)), id_of: None, start: None, max_age: None }
    }

    /// Returns the next item, also if it has no value.
    pub(crate) fn poll_item(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Item<T>, StreamError>>> {
        let Some(items) = &mut self.items else { return Poll::Ready(None) };
        let item = items.as_mut().poll_next(context);
        if matches!(item, Poll::Ready(None | Some(Err(_)))) {
            self.items = None;
        }
        item
    }
}

impl<T: Send + 'static> FromIterator<T> for EventStream<T> {
    /// Creates a stream with one event per value.
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let values: Vec<T> = values.into_iter().collect();
        Self::of(stream::iter(values.into_iter().map(Ok)))
    }
}

impl<T> Stream for EventStream<T> {
    type Item = Result<T, StreamError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            match ready!(self.poll_item(context)) {
                Some(Ok(Item { value: Some(value), .. })) => return Poll::Ready(Some(Ok(value))),
                // The item is only a position in a topic.
                Some(Ok(Item { value: None, .. })) => {}
                Some(Err(error)) => return Poll::Ready(Some(Err(error))),
                None => return Poll::Ready(None),
            }
        }
    }
}

impl<T> fmt::Debug for EventStream<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EventStream(..)")
    }
}

#[cfg(test)]
mod tests;
