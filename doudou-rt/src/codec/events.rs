//! Responses with server-sent events.

use super::Rejection;
use super::reply::with_status;
use crate::{Body, BoxError, EventStream, Problem, Response, StreamError};
use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use http::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderMap, HeaderValue};
use http_body::Frame;
use pin_project_lite::pin_project;
use serde::Serialize;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::{Instant, Sleep, sleep};

/// Idle time after which a keep-alive comment is sent.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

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
    let texts = events.map(|value| {
        let text = value.and_then(|value| Ok(serde_json::to_string(&value)?));
        text.map_err(StreamError::into_problem)
    });
    let body = Events { texts, ended: false, keep_alive: None };
    let mut response = with_status(status, Body::stream(body))?;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    disable_buffering(headers);
    Ok(response)
}

/// Asks proxies to pass each event on at once. nginx buffers by default, and others buffer in order
/// to compress. Existing headers are kept.
pub(crate) fn disable_buffering(headers: &mut HeaderMap) {
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-cache, no-transform"));
    headers.entry("x-accel-buffering").or_insert(HeaderValue::from_static("no"));
}

pin_project! {
    struct Events<S> {
        #[pin]
        texts: S,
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
        let this = self.project();
        if *this.ended {
            return Poll::Ready(None);
        }
        let text = match this.texts.poll_next(context) {
            Poll::Ready(Some(Ok(json))) => format!("data: {json}\n\n"),
            Poll::Ready(Some(Err(problem))) => {
                *this.ended = true;
                // A problem always serialises.
                let json = serde_json::to_string(&problem).unwrap_or_default();
                format!("event: error\ndata: {json}\n\n")
            }
            Poll::Ready(None) => return Poll::Ready(None),
            Poll::Pending => {
                let keep_alive = this.keep_alive.get_or_insert_with(|| Box::pin(sleep(KEEP_ALIVE)));
                ready!(keep_alive.as_mut().poll(context));
                ":\n\n".to_owned()
            }
        };
        if let Some(keep_alive) = this.keep_alive {
            keep_alive.as_mut().reset(Instant::now() + KEEP_ALIVE);
        }
        Poll::Ready(Some(Ok(Frame::data(text.into()))))
    }
}
