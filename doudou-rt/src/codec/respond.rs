//! The future of a generated server.

use std::pin::Pin;
use std::task::{Context, Poll};

use pin_project_lite::pin_project;

use super::{ErrorFormat, Rejection};
use crate::Response;
use crate::service::{Allocation, BoxFuture};

pin_project! {
    /// Turns a rejection into a response. An `async` block would copy each response twice more.
    #[derive(Debug)]
    pub struct Respond<F> {
        #[pin]
        answer: F,
        format: Option<ErrorFormat>,
    }
}

impl<F: Future<Output = Result<Response, Rejection>> + Send + 'static> Allocation<Respond<F>> {
    /// Stores the future of a method, whose errors are sent in `format`.
    #[inline]
    pub fn respond(self, format: Option<ErrorFormat>, answer: F) -> BoxFuture<Response> {
        self.pin(Respond { answer, format })
    }
}

impl<F: Future<Output = Result<Response, Rejection>>> Future for Respond<F> {
    type Output = Response;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Response> {
        let this = self.project();
        match this.answer.poll(context) {
            // The usual case needs no conversion, and avoids the call.
            Poll::Ready(Ok(response)) if this.format.is_none() => Poll::Ready(response),
            Poll::Ready(answer) => Poll::Ready(convert(answer, *this.format)),
            Poll::Pending => Poll::Pending,
        }
    }
}

/// Turns a rejection into its response, and converts problem details to `format`, if there is one.
/// It isn't inlined, so that all methods share one copy.
#[inline(never)]
fn convert(answer: Result<Response, Rejection>, format: Option<ErrorFormat>) -> Response {
    let response = answer.unwrap_or_else(Rejection::into_response);
    match format {
        Some(format) => format.apply(response),
        None => response,
    }
}
