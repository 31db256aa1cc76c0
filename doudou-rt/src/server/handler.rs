//! Adapts a [`Service`] to tower.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::Request;
use pin_project_lite::pin_project;

use super::panic::{HANDLER_PANICKED, Panic, catch_panic_now};
use super::refusal;
use crate::body::Incoming;
use crate::context::input;
use crate::service::Panicked;
use crate::{Body, BoxError, Problem, Response, Service};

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

/// The innermost tower service. It creates the responses to panics and refused requests, so that
/// they pass the layers. It does not box its future.
#[derive(Clone)]
struct Handler<F>(F);

impl<F, A> tower_service::Service<Request<Incoming>> for Handler<F>
where
    F: FnMut(Request<Body>) -> A,
    A: Future<Output = Response>,
{
    type Response = Response;
    type Error = Infallible;
    type Future = Answer<A>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Incoming>) -> Answer<A> {
        match refusal::of(&request) {
            Some(problem) => Answer::Refused { problem: Box::new(problem.clone()) },
            None => Answer::Called { future: (self.0)(request.map(Body::new)) },
        }
    }
}

pin_project! {
    /// The response future of [`Handler`].
    #[project = AnswerProjection]
    enum Answer<A> {
        Called { #[pin] future: A },
        Refused { problem: Box<Problem> },
    }
}

impl<A: Future<Output = Response>> Future for Answer<A> {
    type Output = Result<Response, Infallible>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.project() {
            AnswerProjection::Called { future } => catch_panic_now(|| future.poll(context).map(Ok))
                .unwrap_or_else(|panic| Poll::Ready(Ok(after_panic(&panic)))),
            AnswerProjection::Refused { problem } => {
                Poll::Ready(Ok(problem.clone().into_response()))
            }
        }
    }
}

#[cold]
fn after_panic(panic: &Panic) -> Response {
    // The connection logs the panic with its request, unless a layer moved the call to another
    // task.
    if !input::keep_panic(panic.message()) {
        tracing::error!(error = %input::loggable(panic.message()), "{HANDLER_PANICKED}");
    }
    let mut response = Problem::logged().into_response();
    response.extensions_mut().insert(Panicked);
    response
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
