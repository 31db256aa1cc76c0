//! The body of a request, with its limit and its deadline.

use std::fmt;
use std::mem;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use doudou_context::overload::Ticket;
use http::Method;
use http::request::Parts;
use http::uri::PathAndQuery;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;

use super::BodyError;
use super::pace::Pace;
use super::tee::Tee;
use crate::service::{Match, Router};
use crate::{BoxError, Config, Problem};

/// The connection that a request arrived on, as its body and the layers need it.
pub(crate) trait ServerConnection: Send + Sync {
    /// The address of the other end of the socket.
    fn peer(&self) -> SocketAddr;

    /// The settings of the server.
    fn config(&self) -> &Config;

    /// The services of the server.
    fn router(&self) -> &Router;

    /// The `timeout` annotation of each route; empty if no route has one.
    fn timeouts(&self) -> &[Option<Duration>];

    /// Returns the URL scheme of the connection: `http` or `https`.
    #[cfg(feature = "otel")]
    fn scheme(&self) -> &'static str;

    /// Hides the secret parameters of a path, which includes the root path.
    #[cfg(feature = "otel")]
    fn loggable_path(&self, method: &Method, path: String) -> String;

    /// Records that a request body has been read to its end.
    fn end_body(&self);

    /// Takes a request body that was dropped before its end.
    fn leave_unread(&self, body: hyper::body::Incoming);
}

/// The body of a request as the server hands it to the layers and the service.
///
/// Reading fails with [`BodyError::TooLarge`] when the body is, or says it is, larger than
/// `GDD_BODY_LIMIT`, and with [`BodyError::TooSlow`] when it stalls for `GDD_READ_TIMEOUT` or falls
/// that far behind a rate of 500 bytes per second.
pub struct Incoming {
    source: InnerBody,
    /// Bytes left before the limit.
    remaining: u64,
    /// Created on the first wait, so a body that arrives with its head needs no timer.
    pace: Option<Box<Pace>>,
    /// Whether the body has ended or failed.
    ended: bool,
    /// The connection of the request; `None` if another server, such as axum, received it.
    connection: Option<Arc<dyn ServerConnection>>,
    extra: Option<Box<Extra>>,
}

/// The source of the bytes.
enum InnerBody {
    Wire(hyper::body::Incoming),
    /// A body transformed or wrapped by a layer, limited to `limit` bytes.
    Layer {
        body: Pin<Box<dyn Body<Data = Bytes, Error = BoxError> + Send + Sync>>,
        limit: u64,
    },
}

/// Answers a bridged request after the layers, in place of the router.
#[cfg(any(feature = "grpc", feature = "mcp"))]
pub(crate) type Receiver =
    Box<dyn FnOnce(Parts, crate::Body) -> crate::service::BoxFuture<crate::Response> + Send + Sync>;

/// Rarely used state, boxed to keep the body small.
#[derive(Default)]
struct Extra {
    /// The client address reported by a trusted proxy.
    client: Option<SocketAddr>,
    tee: Option<Tee>,
    /// The response to a request that the server has refused.
    refusal: Option<Box<Problem>>,
    stored_match: Option<StoredMatch>,
    /// Whether the request goes to the fallback because its path is outside the root path.
    is_outside_root: bool,
    #[cfg(any(feature = "grpc", feature = "mcp"))]
    receiver: Option<Receiver>,
}

/// The route that the server found, with the method and path for which it is valid.
#[derive(Clone)]
struct StoredMatch {
    route: Match,
    method: Method,
    target: PathAndQuery,
}

impl Incoming {
    #[inline]
    pub(crate) fn new(
        body: hyper::body::Incoming,
        connection: Arc<impl ServerConnection + 'static>,
        client: Option<SocketAddr>,
        tee: Option<Tee>,
    ) -> Self {
        let remaining = connection.config().body_limit;
        let extra = if client.is_some() || tee.is_some() {
            Some(Box::new(Extra { client, tee, ..Extra::default() }))
        } else {
            None
        };
        let source = InnerBody::Wire(body);
        Self { source, remaining, pace: None, ended: false, connection: Some(connection), extra }
    }

    /// Wraps a body that another server received. It has no limits, and without a `client` its
    /// peer is `0.0.0.0:0`.
    pub(crate) fn foreign<B>(body: B, client: Option<SocketAddr>) -> Self
    where
        B: Body<Data = Bytes, Error = BoxError> + Send + Sync + 'static,
    {
        let extra =
            client.map(|client| Box::new(Extra { client: Some(client), ..Extra::default() }));
        let source = InnerBody::Layer { body: Box::pin(body), limit: u64::MAX };
        Self { source, remaining: u64::MAX, pace: None, ended: false, connection: None, extra }
    }

    /// Creates the body of a request that the server sends to itself.
    #[cfg(any(feature = "grpc", feature = "mcp"))]
    pub(crate) fn bridged(
        bytes: Bytes,
        receiver: Receiver,
        connection: Arc<dyn ServerConnection>,
        client: Option<SocketAddr>,
        tee: Option<Tee>,
    ) -> Self {
        use http_body_util::Full;
        let limit = connection.config().body_limit;
        let source =
            InnerBody::Layer { body: Box::pin(Full::new(bytes).map_err(Into::into)), limit };
        let extra =
            Some(Box::new(Extra { client, tee, receiver: Some(receiver), ..Extra::default() }));
        let connection = Some(connection);
        Self { source, remaining: limit, pace: None, ended: false, connection, extra }
    }

    /// Takes the receiver of a bridged request.
    #[cfg(any(feature = "grpc", feature = "mcp"))]
    #[inline]
    pub(crate) fn take_receiver(&mut self) -> Option<Receiver> {
        self.extra.as_mut()?.receiver.take()
    }

    /// Marks the request as refused. The body then can't be read.
    pub(crate) fn refuse(&mut self, problem: Problem) {
        self.extra.get_or_insert_default().refusal = Some(Box::new(problem));
    }

    /// Returns the problem of a refused request.
    #[inline]
    pub(crate) fn refusal(&self) -> Option<&Problem> {
        self.extra.as_ref()?.refusal.as_deref()
    }

    /// Records that the path is outside the root path, and so has no route.
    pub(crate) fn mark_outside_root(&mut self) {
        self.extra.get_or_insert_default().is_outside_root = true;
    }

    fn is_outside_root(&self) -> bool {
        self.extra.as_ref().is_some_and(|extra| extra.is_outside_root)
    }

    /// Stores the route of the request for the layers and the service.
    pub(crate) fn store_match(&mut self, head: &Parts, route: Match) {
        let stored = head.uri.path_and_query().map(|target| StoredMatch {
            route,
            method: head.method.clone(),
            target: target.clone(),
        });
        self.extra.get_or_insert_default().stored_match = stored;
    }

    fn stored_match(&self) -> Option<&StoredMatch> {
        self.extra.as_ref()?.stored_match.as_ref()
    }

    /// Returns the matching route. A stored one is used unless a layer has changed the request.
    pub(crate) fn find(&self, router: &Router, method: &Method, path: &str) -> Option<Match> {
        if let Some(stored) = self.stored_match()
            && stored.method == *method
            && stored.target.path() == path
        {
            return Some(stored.route);
        }
        if self.is_outside_root() {
            return None;
        }
        router.find(method, path)
    }

    /// Returns whether another server received this body.
    pub(crate) fn is_foreign(&self) -> bool {
        self.connection.is_none()
    }

    /// Wraps this body with `remake` and limits the result to `limit` bytes.
    #[cfg(feature = "compression")]
    pub(crate) fn remade<B>(self, limit: u64, remake: impl FnOnce(Self) -> B) -> Self
    where
        B: Body<Data = Bytes, Error = BoxError> + Send + Sync + 'static,
    {
        let connection = self.connection.clone();
        let client = self.peer();
        let extra = Some(Box::new(Extra {
            client: Some(client),
            tee: None,
            refusal: self.refusal().cloned().map(Box::new),
            stored_match: self.stored_match().cloned(),
            is_outside_root: self.is_outside_root(),
            // A bridged request has no content encoding.
            #[cfg(any(feature = "grpc", feature = "mcp"))]
            receiver: None,
        }));
        let source = InnerBody::Layer { body: Box::pin(remake(self)), limit };
        Self { source, remaining: limit, pace: None, ended: false, connection, extra }
    }

    /// Returns the address of the client, or of the nearest proxy that is not in
    /// `GDD_TRUSTED_PROXIES`. The port is 0 if a trusted proxy did not report it.
    pub fn peer(&self) -> SocketAddr {
        if let Some(extra) = &self.extra
            && let Some(client) = extra.client
        {
            return client;
        }
        match &self.connection {
            Some(connection) => connection.peer(),
            None => SocketAddr::from(([0, 0, 0, 0], 0)),
        }
    }

    /// Returns the `timeout` annotation of the matching route.
    pub(crate) fn timeout(&self, method: &Method, path: &str) -> Option<Duration> {
        let connection = self.connection.as_ref()?;
        let timeouts = connection.timeouts();
        if timeouts.is_empty() {
            return None;
        }
        let router = connection.router();
        let route = self.find(router, method, path)?;
        timeouts.get(router.index(route)).copied().flatten()
    }

    /// Returns the matching route.
    #[cfg(feature = "otel")]
    pub(crate) fn route(&self, method: &Method, path: &str) -> Option<&'static crate::Route> {
        let router = self.connection.as_ref()?.router();
        router.route(self.find(router, method, path)?)
    }

    /// Returns the prefix that the server has removed from the path.
    pub(crate) fn root(&self) -> Option<&crate::path::RootPath> {
        if self.refusal().is_some() || self.is_outside_root() {
            return None;
        }
        Some(&self.connection.as_ref()?.config().route_root_path)
    }

    /// Returns the path with the root path and without secret parameters.
    #[cfg(feature = "otel")]
    pub(crate) fn loggable_path(&self, method: &Method, path: &str) -> Option<String> {
        let root = self.root().map_or("", crate::path::RootPath::as_str);
        Some(self.connection.as_ref()?.loggable_path(method, [root, path].concat()))
    }

    /// Returns `http` or `https`.
    #[cfg(feature = "otel")]
    pub(crate) fn scheme(&self) -> Option<&'static str> {
        Some(self.connection.as_ref()?.scheme())
    }

    /// Records a frame that has arrived. Fails if it takes the body over its limit.
    fn record_frame(&mut self, frame: &Frame<Bytes>) -> Result<(), BodyError> {
        let length = frame.data_ref().map_or(0, |bytes| bytes.len() as u64);
        if let Some(pace) = &mut self.pace {
            pace.received(length);
        }
        if let Some(tee) = self.extra.as_mut().and_then(|extra| extra.tee.as_mut())
            && let Some(bytes) = frame.data_ref()
        {
            tee.pass(bytes);
            if self.source.is_end_stream() {
                tee.inspect();
            }
        }
        if self.source.is_end_stream() {
            self.end();
        }

        if length > self.remaining {
            return Err(self.too_large());
        }
        self.remaining -= length;
        Ok(())
    }

    /// Records that all bytes have been read. The connection is told only once, because it may be
    /// serving its next request when this body is polled again.
    fn end(&mut self) {
        if self.ended {
            return;
        }
        self.ended = true;
        if let (InnerBody::Wire(_), Some(connection)) = (&self.source, &self.connection) {
            connection.end_body();
        }
    }

    fn too_large(&self) -> BodyError {
        let limit = match &self.source {
            InnerBody::Wire(_) => self
                .connection
                .as_ref()
                .map_or(u64::MAX, |connection| connection.config().body_limit),
            InnerBody::Layer { limit, .. } => *limit,
        };
        BodyError::TooLarge { limit }
    }

    fn poll_deadline(&mut self, context: &mut Context<'_>) -> Poll<BodyError> {
        let Some(connection) = &self.connection else { return Poll::Pending };
        let timeout = connection.config().read_timeout;
        // The wrapped body enforces the timeout itself.
        if timeout.is_zero() || matches!(self.source, InnerBody::Layer { .. }) {
            return Poll::Pending;
        }
        let pace = self.pace.get_or_insert_with(|| Box::new(Pace::new(timeout)));
        pace.poll_expired(context).map(|()| BodyError::TooSlow { timeout })
    }
}

impl InnerBody {
    fn poll_frame(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        match self {
            Self::Wire(body) => Pin::new(body).poll_frame(context).map_err(Into::into),
            Self::Layer { body, .. } => body.as_mut().poll_frame(context),
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Wire(body) => body.is_end_stream(),
            Self::Layer { body, .. } => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Wire(body) => body.size_hint(),
            Self::Layer { body, .. } => body.size_hint(),
        }
    }
}

impl Body for Incoming {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let this = &mut *self;
        if this.refusal().is_some() {
            return Poll::Ready(Some(Err("the server has refused the request".into())));
        }
        if this.source.size_hint().lower() > this.remaining {
            return Poll::Ready(Some(Err(this.too_large().into())));
        }
        let poll = match this.source.poll_frame(context) {
            // hyper doesn't signal the end of a body whose response is complete already.
            Poll::Pending if this.source.is_end_stream() => Poll::Ready(None),
            poll => poll,
        };
        Ticket::update(|ticket| ticket.waits_harmlessly = poll.is_pending());
        match poll {
            Poll::Ready(Some(Ok(frame))) => match this.record_frame(&frame) {
                Ok(()) => Poll::Ready(Some(Ok(frame))),
                Err(error) => Poll::Ready(Some(Err(error.into()))),
            },
            Poll::Ready(Some(Err(error))) => {
                this.ended = true;
                Poll::Ready(Some(Err(error)))
            }
            Poll::Ready(None) => {
                if let Some(tee) = this.extra.as_ref().and_then(|extra| extra.tee.as_ref()) {
                    tee.inspect();
                }
                this.end();
                Poll::Ready(None)
            }
            Poll::Pending => this.poll_deadline(context).map(|error| Some(Err(error.into()))),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.source.is_end_stream()
    }

    /// Returns the announced size. A size above the limit is withheld, so that no reader reserves
    /// memory for it.
    fn size_hint(&self) -> SizeHint {
        let hint = self.source.size_hint();
        if hint.lower() > self.remaining { SizeHint::new() } else { hint }
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        if self.ended || self.source.is_end_stream() {
            return;
        }
        let Some(connection) = &self.connection else { return };
        let empty = http_body_util::Empty::new().map_err(Into::into);
        let placeholder = InnerBody::Layer { body: Box::pin(empty), limit: 0 };
        if let InnerBody::Wire(body) = mem::replace(&mut self.source, placeholder) {
            connection.leave_unread(body);
        }
    }
}

impl fmt::Debug for Incoming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Incoming").field("peer", &self.peer()).finish_non_exhaustive()
    }
}
