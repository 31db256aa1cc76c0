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
}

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

    fn of(items: impl Stream<Item = Result<T, StreamError>> + Send + 'static) -> Self {
        Self { items: Some(Box::pin(items)) }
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
