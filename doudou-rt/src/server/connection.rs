//! Serves one connection with hyper.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Version};
use hyper::server::conn::http1::{self, UpgradeableConnection};
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, watch};

use super::activity::Activity;
use super::cors::Cors;
use super::dispatch::Dispatcher;
use super::fallback::Fallback;
use super::framing;
use super::handler::Layers;
use super::head::HeadLimit;
use super::headers::Present;
use super::intercept::Intercept;
use super::pipeline::Front;
use super::root_path::RootStripper;
use super::socket::Socket;
use super::tls::Tls;
use super::upgrade::Upgrade;
use super::worker::ConnectionLimit;
use crate::body::ServerConnection;
use crate::manage::{Endpoints, Health};
use crate::metrics::OpenConnection;
use crate::service::{BoxFuture, Router, allocate};
use crate::{Config, Problem};

/// Start of the HTTP/2 preface, up to the byte at which the HTTP/1 parser can first fail.
const PREFACE: &[u8] = b"PRI * HTTP/2";

/// State shared by all connections of a server.
pub(super) struct Shared {
    pub(super) config: Config,
    http1: http1::Builder,
    http2: http2::Builder<TokioExecutor>,
    pub(super) front: Front,
    pub(super) manage: Option<Arc<Endpoints>>,
    pub(super) health: Arc<Health>,
    /// Whether requests get the [`Peer`](crate::Peer) extension.
    pub(super) peer: bool,
    /// Whether this port serves only the management pages.
    pub(super) only_manage: bool,
    /// Whether connections may copy responses; see [`pieces`](super::pieces).
    pub(super) may_copy: bool,
    /// Whether the services are generated, and no setting adds a step before them.
    pub(super) is_direct: bool,
    pub(super) cors: Option<Cors>,
    pub(super) fallback: Option<Fallback>,
    /// Set during shutdown. Each HTTP/1 response then closes its connection.
    pub(super) draining: AtomicBool,
    /// Becomes true when the server stops listening, which ends the event streams.
    pub(super) stop_streams: watch::Sender<bool>,
    pub(super) connection_limit: ConnectionLimit,
    pub(super) tls: Option<Arc<Tls>>,
}

/// Options for the connections of one port.
#[derive(Default)]
pub(super) struct PortOptions {
    pub(super) cancel_on_disconnect: bool,
    pub(super) per_core: bool,
    /// Whether this port serves only the management pages.
    pub(super) only_manage: bool,
    pub(super) cors: Option<Cors>,
    pub(super) fallback: Option<Fallback>,
}

impl Shared {
    pub(super) fn new(
        config: Config,
        front: Front,
        manage: Option<Endpoints>,
        health: Arc<Health>,
        peer: bool,
        options: PortOptions,
        tls: Option<Arc<Tls>>,
    ) -> Self {
        let (http1, http2) = protocols(&config, &options);
        let (draining, connection_limit) =
            (AtomicBool::new(false), ConnectionLimit::new(config.max_connections));
        let PortOptions { only_manage, cors, fallback, per_core, .. } = options;
        // A copy slows down files, and the access log would count copied bytes as sent.
        let has_files = !front.router.sends_only_json || fallback.is_some();
        let may_copy = (per_core || !has_files) && !config.access_log;
        let is_direct = front.router.is_generated()
            && !front.has_optional_steps()
            && config.route_root_path.is_empty()
            && cors.is_none()
            && !only_manage;
        Self {
            config,
            http1,
            http2,
            front,
            manage: manage.map(Arc::new),
            health,
            peer,
            only_manage,
            may_copy,
            is_direct,
            cors,
            fallback,
            draining,
            stop_streams: watch::Sender::new(false),
            connection_limit,
            tls,
        }
    }

    /// Returns `http` or `https`.
    pub(super) fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }
}

/// Configures hyper for HTTP/1 and HTTP/2.
fn protocols(
    config: &Config,
    options: &PortOptions,
) -> (http1::Builder, http2::Builder<TokioExecutor>) {
    /// hyper's default maximum buffer size for HTTP/1, in bytes.
    const BUFFER: usize = 8192 + 4096 * 100;
    let head @ HeadLimit(header_limit) = HeadLimit::of(config);
    let mut http1 = http1::Builder::new();
    // With `half_close` hyper doesn't read ahead to notice a client that leaves, which would
    // take an 8 KiB buffer and a system call for every request. The timeout for the head is
    // kept by `Activity`; hyper's allocates a timer for every request.
    http1.half_close(!options.cancel_on_disconnect).header_read_timeout(None);
    http1.max_header_size(header_limit);
    if header_limit > BUFFER {
        http1.max_buf_size(header_limit);
    }
    if let Some(count) = head.max_headers() {
        http1.max_headers(count);
    }
    let mut http2 = http2::Builder::new(TokioExecutor::new());
    // hyper allows 200 concurrent streams, and a client may cancel them all at once. With h2's
    // default of 20, that would close the connection under the client's other requests.
    http2.max_pending_accept_reset_streams(400);
    http2.max_header_list_size(head.for_h2());
    (http1, http2)
}

/// State shared by a connection's socket and requests.
pub(super) struct Connection {
    pub(super) shared: Arc<Shared>,
    pub(super) peer: SocketAddr,
    pub(super) activity: Activity,
    pub(super) root_path: RootStripper,
    /// The response to a head that hyper refused. The next request is its substitute.
    bad_head: OnceLock<Box<Problem>>,
    /// Set once a response has switched protocols, or to `None` when HTTP ends without that.
    pub(super) upgrade: OnceLock<Option<Box<Upgrade>>>,
}

impl ServerConnection for Connection {
    fn peer(&self) -> SocketAddr {
        self.peer
    }

    fn config(&self) -> &Config {
        &self.shared.config
    }

    fn router(&self) -> &Router {
        &self.shared.front.router
    }

    fn timeouts(&self) -> &[Option<Duration>] {
        &self.shared.front.timeouts
    }

    #[cfg(feature = "otel")]
    fn scheme(&self) -> &'static str {
        self.shared.scheme()
    }

    #[cfg(feature = "otel")]
    fn loggable_path(&self, method: &http::Method, path: String) -> String {
        self.shared.front.loggable_path(method, path)
    }

    fn leave_unread(&self) {
        self.activity.leave_unread();
    }
}

impl Connection {
    pub(super) fn new(shared: Arc<Shared>, peer: SocketAddr, activity: Activity) -> Self {
        Self {
            shared,
            peer,
            activity,
            root_path: RootStripper::default(),
            bad_head: OnceLock::new(),
            upgrade: OnceLock::new(),
        }
    }

    /// Records that the response switches protocols. From then on the connection counts as an
    /// event stream: it is never idle, and doesn't make a shutdown fail.
    #[cold]
    pub(super) fn begin_upgrade(&self) {
        if !self.activity.is_multiplexed() && self.upgrade.set(Some(Box::default())).is_ok() {
            self.activity.begin();
            self.activity.begin_event_stream();
        }
    }

    /// Whether a head is known to pass [`check_head`](Self::check_head).
    #[inline]
    pub(super) fn is_plain_head<B>(&self, request: &Request<B>, present: Present) -> bool {
        self.bad_head.get().is_none()
            && present.hosts == 1
            && !present.transfer_encoding
            && request.version() != Version::HTTP_2
    }

    /// Returns the problem for a head that is too large, malformed or ambiguous.
    #[inline]
    pub(super) fn check_head(
        &self,
        request: &Request<hyper::body::Incoming>,
        present: Present,
    ) -> Option<Box<Problem>> {
        if let Some(problem) = self.bad_head.get() {
            return Some(problem.clone());
        }
        if self.is_plain_head(request, present) {
            return None;
        }
        let too_large = || HeadLimit::of(&self.shared.config).check(request);
        framing::refusal(request).or_else(too_large).map(Box::new)
    }
}

/// Counts a connection as open, for the limit and the metrics.
type Counted = (Option<OwnedSemaphorePermit>, Option<OpenConnection>);

/// Returns the task that serves a connection until it closes, and then releases its permit. It is
/// boxed, because spawning would copy the large future several times.
pub(super) fn serve(
    stream: TcpStream,
    connection: Arc<Connection>,
    layers: Layers,
    permit: Option<OwnedSemaphorePermit>,
) -> BoxFuture<()> {
    let counted = (permit, connection.shared.front.connection());
    let socket = Socket::new(stream, connection.clone());
    let Some(tls) = connection.shared.tls.clone() else {
        return allocate().pin(serve_http(socket, None, connection, layers, counted));
    };
    allocate().pin(async move {
        connection.activity.watch(waker().await);
        match tls.handshake(socket, &connection.activity).await {
            Ok(Some((stream, version))) => {
                serve_http(stream, Some(version), connection.clone(), layers, counted).await;
            }
            Ok(None) => {}
            Err(error) => tracing::debug!(peer = %connection.peer, %error, "a handshake failed"),
        }
    })
}

/// Returns the waker of the current task.
fn waker() -> impl Future<Output = Waker> {
    poll_fn(|context| Poll::Ready(context.waker().clone()))
}

/// A socket, with or without TLS.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for T {}

/// Runs the HTTP protocol until the connection closes.
///
/// Without a negotiated `version`, the connection starts as HTTP/1 and switches if that parser
/// rejects the HTTP/2 preface. Peeking at the first bytes would cost a system call.
async fn serve_http(
    stream: impl Stream,
    version: Option<Version>,
    connection: Arc<Connection>,
    layers: Layers,
    _counted: Counted,
) {
    let Connection { shared, peer, activity, .. } = &*connection;
    activity.watch(waker().await);
    let service = Dispatcher { connection: connection.clone(), layers };
    let stream = Intercept::new(stream, connection.clone());
    // The rare cases are boxed to keep the task of an HTTP/1 connection small.
    let end = if version == Some(Version::HTTP_2) {
        Box::pin(serve_http2(stream, Bytes::new(), service)).await
    } else {
        let mut http = shared.http1.serve_connection(TokioIo::new(stream), service).with_upgrades();
        match drive(Pin::new(&mut http), activity, UpgradeableConnection::graceful_shutdown).await {
            Err(error) if error.is_parse() => {
                Box::pin(after_parse_error(error, http.into_parts(), version.is_none())).await
            }
            end => end,
        }
    };
    if let Err(error) = end {
        tracing::debug!(%peer, %error, "a connection ended with an error");
    }
    if let Some(Some(upgrade)) = connection.upgrade.get() {
        upgrade.supervise().await;
    }
}

/// Continues with HTTP/2 after its preface, and otherwise answers the head that hyper refused.
async fn after_parse_error(
    error: hyper::Error,
    parts: Option<http1::Parts<TokioIo<Intercept<impl Stream>>, Dispatcher>>,
    may_switch: bool,
) -> hyper::Result<()> {
    let Some(http1::Parts { mut io, read_buf, service, .. }) = parts else { return Err(error) };
    let connection = service.connection.clone();
    let Connection { shared, activity, bad_head, .. } = &*connection;
    if may_switch && read_buf.starts_with(PREFACE) && activity.is_before_first_request() {
        return serve_http2(io.into_inner(), read_buf, service).await;
    }
    let (problem, head) = HeadLimit::of(&shared.config).explain(&error, &read_buf);
    if !io.inner_mut().substitute(head) {
        return Err(error);
    }
    bad_head.get_or_init(|| Box::new(problem));
    let http = shared.http1.serve_connection(io, service).with_upgrades();
    drive(pin!(http), activity, UpgradeableConnection::graceful_shutdown).await
}

/// Runs HTTP/2 on a stream from which the bytes `received` were already read.
async fn serve_http2(
    mut stream: Intercept<impl Stream>,
    received: Bytes,
    service: Dispatcher,
) -> hyper::Result<()> {
    let connection = service.connection.clone();
    connection.activity.multiplex();
    stream.replay(received);
    let http = connection.shared.http2.serve_connection(TokioIo::new(stream), service);
    drive(pin!(http), &connection.activity, http2::Connection::graceful_shutdown).await
}

/// Polls a connection to completion, and shuts it down gracefully on request.
fn drive<C: Future>(
    mut http: Pin<&mut C>,
    activity: &Activity,
    shut_down: fn(Pin<&mut C>),
) -> impl Future<Output = C::Output> {
    let mut closing = false;
    poll_fn(move |context| {
        let poll = http.as_mut().poll(context);
        // Checked after polling, because the poll may have read a new request.
        if poll.is_pending()
            && activity.is_close_requested()
            && !closing
            && !activity.is_within_head()
        {
            closing = true;
            shut_down(http.as_mut());
            return http.as_mut().poll(context);
        }
        poll
    })
}
