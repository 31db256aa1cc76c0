//! Adapts the services to tower, and hides the type of the layers around them.

use std::convert::Infallible;
use std::future::{poll_fn, ready};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::Request;

use super::cors::extend_default_list;
use super::fallback::Unrouted;
use super::panic::{Panic, catch_panic_now};
use super::refusal;
use crate::body::Incoming;
use crate::context::input;
use crate::service::{BoxFuture, Panicked, Router, allocate};
use crate::{Body, BoxError, Problem, Response};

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

/// A [`Stack`] as a trait object.
pub(super) trait DynStack: Send {
    fn boxed_clone(&self) -> Box<dyn DynStack>;

    /// Returns the future that answers a request. An error of a layer becomes a 500.
    fn answer(&self, request: Request<Incoming>) -> BoxFuture<Response>;
}

impl<S: Stack> DynStack for S {
    fn boxed_clone(&self) -> Box<dyn DynStack> {
        Box::new(self.clone())
    }

    fn answer(&self, request: Request<Incoming>) -> BoxFuture<Response> {
        let mut stack = self.clone();
        allocate().pin(async move {
            if let Err(error) = poll_fn(|context| stack.poll_ready(context)).await {
                return after_error(&error.into());
            }
            match stack.call(request).await {
                Ok(mut response) => {
                    extend_default_list(response.headers_mut());
                    response.map(Body::new)
                }
                Err(error) => after_error(&error.into()),
            }
        })
    }
}

/// The layers of a server around its [`Handler`]; `None` without layers.
#[derive(Default)]
pub(super) struct Layers(pub(super) Option<Box<dyn DynStack>>);

impl Layers {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_none()
    }
}

impl Clone for Layers {
    fn clone(&self) -> Self {
        Self(self.0.as_deref().map(DynStack::boxed_clone))
    }
}

/// The innermost tower service. It creates the responses to panics and refused requests, so that
/// they pass the layers.
#[derive(Clone)]
pub(super) struct Handler(pub(super) Arc<Router>);

impl tower_service::Service<Request<Incoming>> for Handler {
    type Response = Response;
    type Error = Infallible;
    type Future = Answer;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: Request<Incoming>) -> Answer {
        if let Some(problem) = refusal::of(&request) {
            return Answer(Box::pin(ready(problem.clone().into_response())));
        }
        if let Some(unrouted) = Unrouted::take(&mut request, &self.0) {
            return Answer(unrouted.answer(request));
        }
        let find = || request.body().find(&self.0, request.method(), request.uri().path());
        let found = self.0.uses_matches().then(find).flatten();
        let (parts, body) = request.into_parts();
        Answer(self.0.call(found, parts, Body::new(body)))
    }
}

/// The response future of [`Handler`].
pub(super) struct Answer(BoxFuture<Response>);

impl Future for Answer {
    type Output = Result<Response, Infallible>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        catch_panic_now(|| self.0.as_mut().poll(context).map(Ok))
            .unwrap_or_else(|panic| Poll::Ready(Ok(after_panic(&panic))))
    }
}

/// Logs a panic and returns its 500.
#[cold]
pub(super) fn after_panic(panic: &Panic) -> Response {
    input::keep_failure("a handler panicked", panic.message());
    let mut response = Problem::logged().into_response();
    response.extensions_mut().insert(Panicked);
    response
}

#[cold]
fn after_error(error: &BoxError) -> Response {
    input::keep_failure("a layer failed", &error.to_string());
    Problem::logged().into_response()
}
