//! Adapts the services to tower.

use std::convert::Infallible;
use std::future::{pending, ready};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use doudou_context::overload::Ticket;
use http::Request;

use super::fallback::Unrouted;
use super::refusal;
use crate::body::Incoming;
use crate::context::input;
use crate::server::panic::{Panic, catch_panic_now};
use crate::service::{BoxFuture, Panicked, Router};
use crate::{Body, Problem, Response, overload};

/// The innermost tower service. It creates the responses to panics and refused requests, so that
/// they pass the layers.
#[derive(Clone)]
pub(crate) struct Handler(pub(crate) Arc<Router>);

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
        #[cfg(any(feature = "grpc", feature = "mcp"))]
        if let Some(receiver) = request.body_mut().take_receiver() {
            let (parts, body) = request.into_parts();
            return Answer(receiver(parts, Body::new(body)));
        }
        if let Some(unrouted) = Unrouted::take(&mut request, &self.0) {
            return Answer(unrouted.answer(request));
        }
        let found = if self.0.uses_matches() {
            request.body().find(&self.0, request.method(), request.uri().path())
        } else {
            None
        };
        let (parts, body) = request.into_parts();
        Answer(self.0.call(found, parts, Body::new(body)))
    }
}

/// The response future of [`Handler`].
pub(crate) struct Answer(BoxFuture<Response>);

impl Future for Answer {
    type Output = Result<Response, Infallible>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        // A request that was refused before this poll is shed here, so that its response passes the
        // layers.
        if Ticket::get().overload.is_some() {
            if let Some(response) = self.shed() {
                return Poll::Ready(Ok(response));
            }
            Ticket::update(|ticket| ticket.set_at_entrance(false));
        }

        let mut poll = catch_panic_now(|| self.0.as_mut().poll(context).map(Ok))
            .unwrap_or_else(|panic| Poll::Ready(Ok(after_panic(&panic))));

        // The handler may have met an overload during this poll.
        if Ticket::get().overload.is_some() {
            if let Poll::Ready(Ok(response)) = &mut poll {
                Ticket::update(|ticket| overload::mark_failure(ticket, response));
            } else if let Some(response) = self.shed() {
                poll = Poll::Ready(Ok(response));
            }
        }
        poll
    }
}

impl Answer {
    /// Drops the handler if its request is shed, and returns the response.
    #[cold]
    fn shed(&mut self) -> Option<Response> {
        let response = Ticket::update(overload::shed)?;
        self.0 = Box::pin(pending());
        Some(response)
    }
}

/// Logs a panic and returns its 500.
#[cold]
pub(crate) fn after_panic(panic: &Panic) -> Response {
    input::keep_failure("a handler panicked", panic.message());
    let mut response = Problem::logged().into_response();
    response.extensions_mut().insert(Panicked);
    response
}
