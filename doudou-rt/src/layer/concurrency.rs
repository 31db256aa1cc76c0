//! A limit on concurrent requests.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::header::{HeaderValue, RETRY_AFTER};
use http::{Request, Response};
use http_body::{Frame, SizeHint};
use pin_project_lite::pin_project;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tower_layer::Layer;
use tower_service::Service;

use super::Answer;
use crate::{Body, BoxError, Problem};

/// Serves at most `most` requests at once. Further requests get a 503 with `retry-after: 1`.
///
/// A request counts until the last byte of its response is passed to the connection. Requests
/// aren't queued, because a queue adds latency under overload. To queue them anyway, acquire a
/// `tokio::sync::Semaphore` in the handler.
///
/// The layer changes the type of the response body, so tower's `option_layer` doesn't accept it.
/// To turn it off, pass `usize::MAX`:
///
/// ```
/// # let configured: Option<usize> = None;
/// let limit = doudou_rt::layer::concurrency_limit(configured.unwrap_or(usize::MAX));
/// ```
pub fn concurrency_limit(most: usize) -> ConcurrencyLimitLayer {
    let permits = most.min(Semaphore::MAX_PERMITS);
    ConcurrencyLimitLayer { permits: Arc::new(Semaphore::new(permits)) }
}

/// The layer returned by [`concurrency_limit`]. Clones share the limit.
#[derive(Debug, Clone)]
pub struct ConcurrencyLimitLayer {
    permits: Arc<Semaphore>,
}

impl<S> Layer<S> for ConcurrencyLimitLayer {
    type Service = ConcurrencyLimit<S>;

    fn layer(&self, inner: S) -> ConcurrencyLimit<S> {
        ConcurrencyLimit { inner, permits: self.permits.clone() }
    }
}

/// A service wrapped by [`concurrency_limit`].
#[derive(Debug, Clone)]
pub struct ConcurrencyLimit<S> {
    inner: S,
    permits: Arc<Semaphore>,
}

impl<S, Q, B> Service<Request<Q>> for ConcurrencyLimit<S>
where
    S: Service<Request<Q>, Response = Response<B>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Permitted>;
    type Error = S::Error;
    type Future = Counted<S::Future>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        match self.permits.clone().try_acquire_owned() {
            Ok(permit) => {
                Counted { answer: Answer::passed(self.inner.call(request)), permit: Some(permit) }
            }
            Err(_) => Counted { answer: Answer::refused(refusal()), permit: None },
        }
    }
}

fn refusal() -> Response<Body> {
    let detail = "too many concurrent requests; try again later";
    let mut response = Problem::new(503).with_detail(detail).into_response();
    response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    response
}

pin_project! {
    /// The response future of [`ConcurrencyLimit`].
    pub struct Counted<F> {
        #[pin]
        answer: Answer<F>,
        permit: Option<OwnedSemaphorePermit>,
    }
}

impl<F> fmt::Debug for Counted<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Counted").field("answer", &self.answer).finish_non_exhaustive()
    }
}

impl<F, B, E> Future for Counted<F>
where
    F: Future<Output = Result<Response<B>, E>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Output = Result<Response<Permitted>, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        this.answer.poll(context).map_ok(|response| {
            let permit = this.permit.take();
            response.map(|body| Permitted { body, permit })
        })
    }
}

pin_project! {
    /// A response body that holds its request's permit until it is sent or dropped.
    #[derive(Debug, Default)]
    pub struct Permitted {
        #[pin]
        body: Body,
        permit: Option<OwnedSemaphorePermit>,
    }
}

impl http_body::Body for Permitted {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        self.project().body.poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
