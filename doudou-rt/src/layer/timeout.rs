//! A time limit for handlers.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use pin_project_lite::pin_project;
use tokio::time::{Sleep, sleep};
use tower_layer::Layer;
use tower_service::Service;

use super::any_body;
use crate::{Body, BoxError, Problem};

/// Cancels a handler that takes longer than `default`, or than the annotation of its route:
///
/// ```text
/// #[annotation(timeout = "2s")]
/// async fn report(&self) -> Result<Report>;
/// ```
///
/// The handler is dropped at its current await point, and the response is a 504. The limit includes
/// reading the request body, but not sending the response body. A zero `default` limits only
/// annotated routes.
///
/// An invalid annotation is an error at server start, even without this layer. The generated client
/// uses the annotation as its timeout too. Outside of a [`Server`](crate::Server), the layer knows
/// no routes and always uses `default`.
///
/// A timer is created only if the handler is pending.
pub fn timeout(default: Duration) -> TimeoutLayer {
    TimeoutLayer { default }
}

/// The layer returned by [`timeout()`].
#[derive(Debug, Clone, Copy)]
pub struct TimeoutLayer {
    default: Duration,
}

impl<S> Layer<S> for TimeoutLayer {
    type Service = Timeout<S>;

    fn layer(&self, inner: S) -> Timeout<S> {
        Timeout { inner, default: self.default }
    }
}

/// A service wrapped by [`timeout()`].
#[derive(Debug, Clone, Copy)]
pub struct Timeout<S> {
    inner: S,
    default: Duration,
}

impl<S, Q, B> Service<Request<Q>> for Timeout<S>
where
    Q: 'static,
    S: Service<Request<Q>, Response = Response<B>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = TimeoutFuture<S::Future>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        let of_the_route = any_body::native(&request)
            .and_then(|request| request.body().timeout(request.method(), request.uri().path()));
        let limit = of_the_route.unwrap_or(self.default);
        TimeoutFuture { answer: Some(self.inner.call(request)), timer: None, limit }
    }
}

pin_project! {
    /// The response future of [`Timeout`].
    pub struct TimeoutFuture<F> {
        #[pin]
        answer: Option<F>,
        #[pin]
        timer: Option<Sleep>,
        limit: Duration,
    }
}

impl<F> std::fmt::Debug for TimeoutFuture<F> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TimeoutFuture").field("limit", &self.limit).finish_non_exhaustive()
    }
}

impl<F, B, E> Future for TimeoutFuture<F>
where
    F: Future<Output = Result<Response<B>, E>>,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Output = Result<Response<Body>, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut this = self.project();
        if let Some(answer) = this.answer.as_mut().as_pin_mut()
            && let Poll::Ready(answer) = answer.poll(context)
        {
            return Poll::Ready(answer.map(|response| response.map(Body::new)));
        }
        if this.limit.is_zero() {
            return Poll::Pending;
        }
        if this.timer.is_none() {
            this.timer.set(Some(sleep(*this.limit)));
        }
        if let Some(timer) = this.timer.as_pin_mut() {
            ready!(timer.poll(context));
        }
        this.answer.set(None);
        let detail = format_args!("the service took longer than {:?}", this.limit);
        Poll::Ready(Ok(Problem::new(504).with_detail(detail).into_response()))
    }
}
