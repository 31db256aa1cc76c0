//! Passes the requests whose path has no route to another tower service.

use std::sync::{Arc, Mutex, PoisonError};

use http::uri::PathAndQuery;
use http::{Request, Uri};

use super::Stack;
use super::handler::DynStack;
use crate::body::Incoming;
use crate::service::{BoxFuture, Router};
use crate::{Peer, Response};

/// The service of [`Server::fallback`](super::Server::fallback). It need not be `Sync`.
#[derive(Clone)]
pub(super) struct Fallback(Arc<Mutex<dyn DynStack>>);

impl Fallback {
    pub(super) fn new(service: impl Stack) -> Self {
        Self(Arc::new(Mutex::new(service)))
    }
}

/// An extension that carries the fallback through the layers, on a request that matched no route.
#[derive(Clone)]
pub(super) struct Unrouted {
    pub(super) fallback: Fallback,
    /// The path as the client sent it; `None` if the server has no root path.
    pub(super) full_path: Option<PathAndQuery>,
    pub(super) is_outside_root: bool,
}

impl Unrouted {
    /// Removes the extension, and returns it unless the path belongs to a service. A layer may
    /// have rewritten the path, and a wrong method must get its 405.
    #[inline]
    pub(super) fn take(request: &mut Request<Incoming>, router: &Router) -> Option<Self> {
        let unrouted = request.extensions_mut().remove::<Self>()?;
        (unrouted.is_outside_root || !router.has_path(request.method(), request.uri().path()))
            .then_some(unrouted)
    }

    /// Returns the future of the fallback's response.
    pub(super) fn answer(self, mut request: Request<Incoming>) -> BoxFuture<Response> {
        if let Some(path) = self.full_path {
            let mut parts = request.uri().clone().into_parts();
            parts.path_and_query = Some(path);
            if let Ok(uri) = Uri::from_parts(parts) {
                *request.uri_mut() = uri;
            }
        }
        let peer = Peer(request.body().peer());
        request.extensions_mut().insert(peer);
        // The lock is held only to clone the service.
        self.fallback.0.lock().unwrap_or_else(PoisonError::into_inner).answer(request)
    }
}
