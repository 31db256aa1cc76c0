//! The tower side of a server: its services within their layers, with the type of the layers hidden.

pub(super) mod fallback;
pub(super) mod handler;
pub(super) mod refusal;

use std::future::poll_fn;

use bytes::Bytes;
use http::Request;

use super::pipeline::cors::extend_default_list;
use crate::body::Incoming;
use crate::context::input;
use crate::service::{BoxFuture, allocate};
use crate::{Body, BoxError, Problem, Response};

/// A service wrapped in its layers. Implemented for every cloneable tower HTTP service.
#[diagnostic::on_unimplemented(
    message = "a layer or a fallback doesn't fit the server's request and response types",
    label = "not a tower service for `Request<doudou_rt::server::Incoming>`",
    note = "a layer must accept the body type `Incoming` and pass it on, unlike axum's \
            `middleware::from_fn`",
    note = "the service must be `Clone + Send + 'static`, its future must be `Send`, its response \
            must have a body of `Bytes`, and its error must convert to `BoxError`"
)]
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

#[diagnostic::do_not_recommend]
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

/// The layers of a server around its [`Handler`](handler::Handler); `None` without layers.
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

#[cold]
fn after_error(error: &BoxError) -> Response {
    input::keep_failure("a layer failed", &error.to_string());
    Problem::logged().into_response()
}
