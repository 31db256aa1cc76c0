//! Server-sent events.

#[cfg(any(feature = "client", test))]
mod parser;
#[cfg(any(feature = "client", test))]
mod receiver;

use crate::{BoxError, Error, Problem, ProblemType};
use futures_util::{Stream, StreamExt, stream};
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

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
/// the connection.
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
pub struct EventStream<T> {
    /// The remaining events; `None` after an error.
    items: Option<Items<T>>,
    pub(crate) id_of: Option<IdOf<T>>,
}

type IdOf<T> = Box<dyn FnMut(&T) -> String + Send>;

type Items<T> = Pin<Box<dyn Stream<Item = Result<T, StreamError>> + Send>>;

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
        Self { id_of: Some(Box::new(move |event| id_of(event).to_string())), ..self }
    }

    fn of(items: impl Stream<Item = Result<T, StreamError>> + Send + 'static) -> Self {
        Self { items: Some(Box::pin(items)), id_of: None }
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
        let Some(items) = &mut self.items else { return Poll::Ready(None) };
        let item = items.as_mut().poll_next(context);
        if matches!(item, Poll::Ready(None | Some(Err(_)))) {
            self.items = None;
        }
        item
    }
}

impl<T> fmt::Debug for EventStream<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EventStream(..)")
    }
}

#[cfg(test)]
mod tests;
