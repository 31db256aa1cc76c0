//! Passes the requests whose path has no route to another tower service.

use std::sync::{Arc, Mutex, PoisonError};

use http::uri::PathAndQuery;
use http::{Request, Uri};

use super::{DynStack, Stack};
use crate::body::Incoming;
use crate::manage::Manage;
use crate::service::{BoxFuture, Router};
use crate::{Peer, Response};

/// The service of [`Server::fallback`](crate::server::Server::fallback). It need not be `Sync`.
#[derive(Clone)]
pub(crate) struct Fallback(Arc<Mutex<dyn DynStack>>);

impl Fallback {
    pub(crate) fn new(service: impl Stack) -> Self {
        Self(Arc::new(Mutex::new(service)))
    }
}

/// An extension that carries the fallback through the layers, on a request that matched no route.
#[derive(Clone)]
pub(crate) struct Unrouted {
    pub(crate) fallback: Fallback,
    /// The path as the client sent it; `None` if the server has no root path.
    pub(crate) full_path: Option<PathAndQuery>,
    pub(crate) is_outside_root: bool,
}

impl Unrouted {
    /// Whether the fallback may get this path. Management paths are excluded even if they are
    /// disabled, because a catch-all page would pass every health check.
    pub(crate) fn may_have(path: &str) -> bool {
        !Manage::owns(path)
    }

    /// Keeps the layers from matching a path outside the root path against the routes.
    pub(crate) fn mark_body(request: &mut Request<Incoming>) {
        if request.extensions().get::<Self>().is_some_and(|unrouted| unrouted.is_outside_root) {
            request.body_mut().mark_outside_root();
        }
    }

    /// Removes the extension, and returns it unless the path belongs to a service. A layer may
    /// have rewritten the path, and a wrong method must get its 405.
    #[inline]
    pub(crate) fn take(request: &mut Request<Incoming>, router: &Router) -> Option<Self> {
        let unrouted = request.extensions_mut().remove::<Self>()?;
        let belongs_to_service =
            !unrouted.is_outside_root && router.has_path(request.method(), request.uri().path());
        if belongs_to_service { None } else { Some(unrouted) }
    }

    /// Returns the future of the fallback's response.
    pub(crate) fn answer(self, mut request: Request<Incoming>) -> BoxFuture<Response> {
        if let Some(uri) = self.full_path.and_then(|sent| with_root(&request, sent)) {
            *request.uri_mut() = uri;
        }
        let peer = Peer(request.body().peer());
        request.extensions_mut().insert(peer);
        // The lock is held only to clone the service.
        self.fallback.0.lock().unwrap_or_else(PoisonError::into_inner).answer(request)
    }
}

/// Returns the request's URI with the root path restored; `None` if none was removed.
/// The path is the one that was `sent`, unless a layer has rewritten it.
fn with_root(request: &Request<Incoming>, sent: PathAndQuery) -> Option<Uri> {
    let root = request.body().root()?;
    let current = request.uri().path_and_query()?;
    let is_same = root.strip(sent.path())? == current.path() && sent.query() == current.query();
    let path = if is_same { sent } else { format!("{root}{current}").parse().ok()? };
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = Some(path);
    Uri::from_parts(parts).ok()
}
