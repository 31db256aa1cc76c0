//! The future of a generated server.

use std::pin::Pin;
use std::task::{Context, Poll};

use pin_project_lite::pin_project;

use super::{Envelope, Rejection};
use crate::Response;
use crate::service::{Allocation, BoxFuture};

pin_project! {
    /// Turns a rejection into a response. An `async` block would copy each response twice more.
    #[derive(Debug)]
    pub struct Respond<F> {
        #[pin]
        answer: F,
        envelope: Option<Envelope>,
    }
}

impl<F: Future<Output = Result<Response, Rejection>> + Send + 'static> Allocation<Respond<F>> {
    /// Stores the future of a method, whose errors are sent in `envelope`.
    #[inline]
    pub fn respond(self, envelope: Option<Envelope>, answer: F) -> BoxFuture<Response> {
        self.pin(Respond { answer, envelope })
    }
}

impl<F: Future<Output = Result<Response, Rejection>>> Future for Respond<F> {
    type Output = Response;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Response> {
        let this = self.project();
        match this.answer.poll(context) {
            Poll::Ready(Ok(response)) if this.envelope.is_none() => Poll::Ready(response),
            Poll::Ready(answer) => Poll::Ready(convert(answer, *this.envelope)),
            Poll::Pending => Poll::Pending,
        }
    }
}

#[inline(never)]
fn convert(answer: Result<Response, Rejection>, envelope: Option<Envelope>) -> Response {
    let response = answer.unwrap_or_else(Rejection::into_response);
    match envelope {
        Some(envelope) => envelope.apply(response),
        None => response,
    }
}
