//! Transports that deliver requests.

use super::connections::{Connection, Connections};
use super::exchange::ReadMode;
use super::nodes::Nodes;
use super::request::Prepared;
use super::{ClientError, recorded, redirect};
use crate::service::BoxFuture;
use crate::{Body, BoxError, Problem, Response};
use bytes::Bytes;
use futures_util::future::Either;
use http_body::{Frame, SizeHint};
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};

/// A function that calls a service in this process.
pub(crate) type InMemory = dyn Fn(http::Request<Body>) -> BoxFuture<Response> + Send + Sync;

/// The destination of a client's requests.
#[derive(Debug, Clone)]
pub(super) enum Transport {
    /// A single base URL.
    Direct(Channel),
    /// A load-balanced set of nodes.
    Nodes(Arc<Nodes>),
}

/// The means of sending one request.
#[derive(Clone)]
pub(super) enum Channel {
    /// The built-in HTTP clients.
    Default(Arc<Connections>),
    /// The user's HTTP client, with its own timeouts and redirect policy.
    Custom(reqwest::Client),
    /// A function call, as made by [`testing::client`](crate::testing::client).
    Memory(Arc<InMemory>),
}

impl Channel {
    /// Sends a request and waits for the response head. A custom client chooses its own connection.
    pub(super) fn send(
        &self,
        mut request: reqwest::Request,
        connection: Connection,
    ) -> impl Future<Output = reqwest::Result<reqwest::Response>> + use<> {
        type Boxed = BoxFuture<reqwest::Result<reqwest::Response>>;
        let http = match self {
            Self::Default(connections) => connections.http(connection),
            Self::Custom(http) => http,
            Self::Memory(service) => {
                return Either::Right(Box::pin(call(service.clone(), request)) as Boxed);
            }
        };
        match recorded::begin(&mut request) {
            None => Either::Left(http.execute(request)),
            Some(span) => {
                Either::Right(Box::pin(recorded::finish(span, http.execute(request))) as Boxed)
            }
        }
    }

    /// Follows the redirects that begin with `response` and returns the last response.
    pub(super) async fn follow(
        &self,
        request: &Prepared,
        base_url: &str,
        mode: ReadMode,
        connection: Connection,
        response: reqwest::Response,
    ) -> Result<reqwest::Response, ClientError<Problem>> {
        let Self::Default(connections) = self else { return Ok(response) };
        redirect::follow(connections.http(connection), request, base_url, mode, response).await
    }
}

/// Calls a service in this process and waits for the response head.
async fn call(
    service: Arc<InMemory>,
    request: reqwest::Request,
) -> reqwest::Result<reqwest::Response> {
    let request = http::Request::try_from(request)?;
    let response = service(request.map(Body::new)).await;
    Ok(response.map(|body| reqwest::Body::wrap(Shared(Mutex::new(body)))).into())
}

impl fmt::Debug for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // reqwest would print default headers and proxy URLs.
            Self::Default(_) | Self::Custom(_) => f.write_str("Network"),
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
