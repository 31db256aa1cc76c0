//! Transports that deliver requests.

use super::nodes::Nodes;
use crate::service::BoxFuture;
use crate::{Body, BoxError, Response};
use bytes::Bytes;
use http_body::{Frame, SizeHint};
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

/// A function that calls a service in this process.
pub(crate) type InMemory = dyn Fn(http::Request<Body>) -> BoxFuture<Response> + Send + Sync;

/// The destination of a client's requests.
#[derive(Debug, Clone)]
pub(super) enum Transport {
    /// A single base URL.
    Direct(Direct),
    /// A load-balanced set of nodes.
    Nodes(Arc<Nodes>),
}

/// The network, or a direct call as made by [`testing::client`](crate::testing::client).
#[derive(Clone)]
pub(super) enum Direct {
    /// An HTTP client and the idle timeout for streamed responses.
    Network(reqwest::Client, Option<Duration>),
    Memory(Arc<InMemory>),
}

/// Calls a service in this process and waits for the response head.
pub(super) async fn call(
    service: Arc<InMemory>,
    request: reqwest::Request,
) -> reqwest::Result<reqwest::Response> {
    let request = http::Request::try_from(request)?;
    let response = service(request.map(Body::new)).await;
    Ok(response.map(|body| reqwest::Body::wrap(Shared(Mutex::new(body)))).into())
}

impl fmt::Debug for Direct {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // reqwest would print default headers and proxy URLs.
            Self::Network(..) => f.write_str("Network"),
            Self::Memory(_) => f.write_str("InMemory"),
        }
    }
}

/// Makes a body `Sync`, as reqwest requires. Polling has exclusive access and takes no lock.
struct Shared(Mutex<Body>);

impl http_body::Body for Shared {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let body = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        Pin::new(body).poll_frame(context)
    }

    fn size_hint(&self) -> SizeHint {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).size_hint()
    }
}
