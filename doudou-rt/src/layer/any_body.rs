//! Lets layers accept any request body, and use the server's data if the body is its own.

use std::any::Any;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use http::Request;
use http_body::{Frame, SizeHint};

use crate::body::Incoming;
use crate::{Body, BoxError, Peer, RequestBody};

/// Returns the request if a [`Server`](crate::Server) received it.
pub(super) fn native<Q: 'static>(request: &Request<Q>) -> Option<&Request<Incoming>> {
    let request: &Request<Incoming> = (request as &dyn Any).downcast_ref()?;
    (!request.body().is_foreign()).then_some(request)
}

/// Returns the client address from the server, or else from the [`Peer`] extension.
pub(super) fn peer<Q: 'static>(request: &Request<Q>) -> Option<SocketAddr> {
    match native(request) {
        Some(request) => Some(request.body().peer()),
        None => request.extensions().get().map(|&Peer(address)| address),
    }
}

/// Converts the body of a request to [`Incoming`].
pub(super) fn into_incoming<Q: RequestBody>(request: Request<Q>) -> Request<Incoming> {
    let peer = peer(&request);
    request.map(|body| match Body::new(body).into_incoming() {
        Ok(incoming) => incoming,
        Err(body) => Incoming::foreign(SyncBody(Mutex::new(body)), peer),
    })
}

/// Calls `read` with the head of a request. A foreign body is replaced by an empty one meanwhile.
pub(super) fn inspect<Q: 'static, T>(
    request: Request<Q>,
    read: impl FnOnce(&Request<Incoming>) -> T,
) -> (T, Request<Q>) {
    if let Some(native) = native(&request) {
        return (read(native), request);
    }
    let (head, body) = request.into_parts();
    let request = into_incoming(Request::from_parts(head, Body::empty()));
    (read(&request), request.map(|_| body))
}

/// Makes a body `Sync`, as [`Incoming`] requires.
struct SyncBody(Mutex<Body>);

impl SyncBody {
    fn lock(&self) -> MutexGuard<'_, Body> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl http_body::Body for SyncBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        Pin::new(&mut *self.lock()).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.lock().is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.lock().size_hint()
    }
}
