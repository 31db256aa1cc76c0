//! Adapts a [`Service`] to tower.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::Request;
use pin_project_lite::pin_project;

use crate::body::Incoming;
use crate::{Body, BoxError, RequestBody, Response, Service};

/// A service wrapped in its layers. Implemented for every cloneable tower HTTP service.
pub trait Stack:
    tower_service::Service<
        Request<Incoming>,
        Response = http::Response<Self::Body>,
        Error: Into<BoxError>,
        Future: Send,
    > + Clone
    + Send
    + 'static
{
    /// The body of its responses.
    type Body: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static;
}

impl<S, B> Stack for S
where
    S: tower_service::Service<
            Request<Incoming>,
            Response = http::Response<B>,
            Error: Into<BoxError>,
            Future: Send,
        > + Clone
        + Send
        + 'static,
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Body = B;
}

/// The innermost tower service. It accepts any request body and does not box its future.
#[derive(Clone)]
struct Handler<F>(F);

impl<F, A, B> tower_service::Service<Request<B>> for Handler<F>
where
    F: FnMut(Request<Body>) -> A,
    A: Future<Output = Response>,
    B: RequestBody,
{
    type Response = Response;
    type Error = Infallible;
    type Future = Answer<A>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<B>) -> Answer<A> {
        Answer { future: (self.0)(request.map(Body::new)) }
    }
}

pin_project! {
    /// Wraps a response future's output in `Ok`.
    struct Answer<A> {
        #[pin]
        future: A,
    }
}

impl<A: Future<Output = Response>> Future for Answer<A> {
    type Output = Result<Response, Infallible>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.project().future.poll(context).map(Ok)
    }
}

/// The tower service that calls `service`.
pub(super) fn handler<T: Service>(
    service: T,
) -> impl tower_service::Service<
    Request<Incoming>,
    Response = Response,
    Error = Infallible,
    Future: Send,
> + Clone
+ Send
+ Sync
+ 'static {
    Handler(move |request| service.clone().call(request))
}
