//! Serves one connection with hyper, and dispatches its requests.

use std::convert::Infallible;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use http::header::{CONNECTION, HeaderValue};
use http::{Method, Request, Response, StatusCode, Version};
use http_body::Body;
use http_body_util::Either;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::graceful::GracefulConnection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::sleep;

use super::activity::Activity;
use super::event_streams::{StreamStop, is_event_stream};
use super::head::HeadLimit;
use super::intercept::Intercept;
use super::outgoing::{InFlight, LogContext, Outgoing, Path};
use super::panic::{HANDLER_PANICKED, catch_panic_now};
use super::pipeline::{Front, ID_NAME};
use super::root_path::RootStripper;
use super::socket::Socket;
use super::tls::Tls;
use super::worker::ConnectionLimit;
use super::{Stack, framing, refusal};
use crate::body::{Incoming, ServerConnection};
use crate::codec::{Rejection, disable_buffering};
use crate::context::X_REQUEST_ID;
use crate::context::input::Input;
use crate::manage::{Endpoints, Health};
use crate::service::RouteError;
use crate::{Config, Peer, Problem};

/// Polling interval while the HTTP/2 preface is incomplete.
const SPLIT_PREFACE_PAUSE: Duration = Duration::from_millis(10);

/// State shared by all connections of a server.
pub(super) struct Shared {
    pub(super) config: Config,
    http1: http1::Builder,
    http2: http2::Builder<TokioExecutor>,
    pub(super) front: Front,
    pub(super) manage: Option<Endpoints>,
    pub(super) health: Arc<Health>,
    /// Whether requests get the [`Peer`] extension.
    peer: bool,
    /// Whether this port serves only the management pages.
    only_manage: bool,
    /// Set during shutdown. Each HTTP/1 response then closes its connection.
    pub(super) draining: AtomicBool,
    /// Becomes true when the server stops listening, which ends the event streams.
    pub(super) stop_streams: watch::Sender<bool>,
    pub(super) connection_limit: ConnectionLimit,
    pub(super) tls: Option<Arc<Tls>>,
}

/// Options for the connections of one port.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct PortOptions {
    pub(super) cancel_on_disconnect: bool,
    pub(super) per_core: bool,
    /// Whether this port serves only the management pages.
    pub(super) only_manage: bool,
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
        let (http1, http2) = protocols(&config, options);
        let (draining, connection_limit) =
            (AtomicBool::new(false), ConnectionLimit::new(config.max_connections));
        let only_manage = options.only_manage;
        Self {
            config,
            http1,
            http2,
            front,
            manage,
            health,
            peer,
            only_manage,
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
    options: PortOptions,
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
    // The access log would count copied bytes as sent.
    if options.per_core && !config.access_log {
        // Copying a response into one buffer is cheaper for small ones. Large ones get slower, and
        // the buffer does not shrink. `pipeline_flush` is not used because it delays a response
        // while the next request is incomplete.
        http1.writev(false);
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
    root_path: RootStripper,
    /// The response to a head that hyper refused. The next request is its substitute.
    bad_head: OnceLock<Box<Problem>>,
}

impl ServerConnection for Connection {
    fn peer(&self) -> SocketAddr {
        self.peer
    }

    fn config(&self) -> &Config {
        &self.shared.config
    }

    fn timeout(&self, method: &Method, path: &str) -> Option<Duration> {
        self.shared.front.timeout(method, path)
    }

    #[cfg(feature = "otel")]
    fn route(&self, method: &Method, path: &str) -> Option<&'static crate::Route> {
        self.shared.front.route(method, path)
    }

    #[cfg(feature = "otel")]
    fn scheme(&self) -> &'static str {
        self.shared.scheme()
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
        }
    }

    /// Returns the problem for a head that is too large, malformed or ambiguous.
    fn check_head(&self, request: &Request<hyper::body::Incoming>) -> Option<Box<Problem>> {
        if let Some(problem) = self.bad_head.get() {
            return Some(problem.clone());
        }
        let too_large = || HeadLimit::of(&self.shared.config).check(request);
        framing::refusal(request).or_else(too_large).map(Box::new)
    }
}

/// Serves a connection until it closes, then releases its permit.
pub(super) async fn serve<S: Stack>(
    stream: TcpStream,
    connection: Arc<Connection>,
    service: S,
    _permit: Option<OwnedSemaphorePermit>,
) {
    let Connection { shared, peer, activity, .. } = &*connection;
    let _counted = shared.front.connection();
    activity.watch(poll_fn(|context| Poll::Ready(context.waker().clone())).await);
    let Some(tls) = &shared.tls else {
        let Some(version) = version(&stream, activity).await else { return };
        let socket = Socket::new(stream, connection.clone());
        return serve_http(socket, version, &connection, service).await;
    };
    // Boxed to keep the task of a plain connection small.
    let work = async {
        match tls.handshake(Socket::new(stream, connection.clone()), activity).await {
            Ok(Some((stream, version))) => serve_http(stream, version, &connection, service).await,
            Ok(None) => {}
            Err(error) => tracing::debug!(%peer, %error, "a handshake failed"),
        }
    };
    Box::pin(work).await;
}

/// Runs the HTTP protocol until the connection closes.
async fn serve_http<S: Stack>(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    version: Version,
    connection: &Arc<Connection>,
    service: S,
) {
    let Connection { shared, peer, activity, .. } = &**connection;
    let service = {
        let connection = connection.clone();
        service_fn(move |request| {
            answer(service.clone(), InFlight::begin(connection.clone()), request)
        })
    };
    let end = if version == Version::HTTP_2 {
        activity.multiplex();
        // Boxed to keep the task of an HTTP/1 connection small.
        let mut http = Box::pin(shared.http2.serve_connection(TokioIo::new(stream), service));
        drive(http.as_mut(), activity).await
    } else {
        let socket = TokioIo::new(Intercept::new(stream, connection.clone()));
        let mut http = shared.http1.serve_connection(socket, service);
        loop {
            let error = match drive(Pin::new(&mut http), activity).await {
                Err(error) if error.is_parse() => error,
                end => break end,
            };
            let http1::Parts { mut io, read_buf, service, .. } = http.into_parts();
            let (problem, head) = HeadLimit::of(&shared.config).explain(&error, &read_buf);
            if !io.inner_mut().substitute(head) {
                break Err(error);
            }
            connection.bad_head.get_or_init(|| Box::new(problem));
            http = shared.http1.serve_connection(io, service);
        }
    };
    if let Err(error) = end {
        tracing::debug!(%peer, %error, "a connection ended with an error");
    }
}

/// Detects the HTTP version by peeking at the first bytes; `None` if the connection closes first.
async fn version(stream: &TcpStream, activity: &Activity) -> Option<Version> {
    /// Start of the HTTP/2 preface.
    const PREFACE: &[u8] = b"PRI";
    let mut bytes = [0; PREFACE.len()];
    loop {
        let count =
            poll_fn(|context| match stream.poll_peek(context, &mut ReadBuf::new(&mut bytes)) {
                Poll::Pending if activity.is_close_requested() => Poll::Ready(Ok(0)),
                poll => poll,
            });
        let count = count.await.ok()?;
        match &bytes[..count] {
            [] => return None,
            PREFACE => return Some(Version::HTTP_2),
            part if PREFACE.starts_with(part) => sleep(SPLIT_PREFACE_PAUSE).await,
            _ => return Some(Version::HTTP_11),
        }
    }
}

/// Polls a connection to completion, and shuts it down gracefully on request.
async fn drive<C>(mut http: Pin<&mut C>, activity: &Activity) -> C::Output
where
    C: GracefulConnection,
{
    let mut closing = false;
    poll_fn(|context| {
        let poll = http.as_mut().poll(context);
        // Checked after polling, because the poll may have read a new request.
        if poll.is_pending()
            && activity.is_close_requested()
            && !closing
            && !activity.is_within_head()
        {
            closing = true;
            http.as_mut().graceful_shutdown();
            return http.as_mut().poll(context);
        }
        poll
    })
    .await
}

/// Handles a request. Errors and panics become responses.
///
/// Requests, responses and the service's future are large, so this function avoids moving them.
#[allow(clippy::manual_async_fn)] // An `async fn` would store its arguments twice.
fn answer<S: Stack>(
    mut service: S,
    in_flight: InFlight,
    mut request: Request<hyper::body::Incoming>,
) -> impl Future<Output = Result<Response<Outgoing<S::Body>>, Infallible>> {
    async move {
        let method = request.method().clone();
        let path = Path(request.uri().path_and_query().cloned());
        let connection = &in_flight.connection;
        let shared = &*connection.shared;
        let mut arrival = shared.front.arrive(&mut request, connection.peer);

        let root = &shared.config.route_root_path;
        let mut refusal = connection.check_head(&request);
        let is_bad_head = refusal.is_some();
        let mut input = Input::default();
        let mut outcome = Outcome::Failed(RouteError::NotFound.into());
        if let Some(problem) = &refusal {
            connection.activity.leave_unread();
            arrival.log_refusal(connection.peer, problem);
        } else if !root.is_empty() && !connection.root_path.strip(root, request.uri_mut()) {
            refusal = Some(Box::new(RouteError::not_found()));
        }
        if let Some(manage) = &shared.manage
            && refusal.is_none()
            && manage.owns(request.uri().path())
        {
            let peer = arrival.address().unwrap_or(connection.peer.ip());
            let head = request.into_parts().0;
            // Boxed, so that the requests of the service don't carry its size.
            let answer = Box::pin(manage.answer(head, peer));
            outcome = Outcome::Management(answer.await);
        } else if !shared.only_manage {
            input = shared.front.input(&request);
            let tee = arrival.tee(request.headers());
            let client = arrival.peer();
            let mut request =
                request.map(|body| Incoming::new(body, connection.clone(), client, tee));
            if shared.peer {
                request.extensions_mut().insert(Peer(client.unwrap_or(connection.peer)));
            }
            if let Some(problem) = &refusal {
                refusal::mark(&mut request, problem);
            }
            // Held until the service is ready.
            let mut request = Some(request);
            let mut work = pin!(None);
            let mut advance = |context: &mut Context<'_>| {
                if request.is_some() {
                    ready!(service.poll_ready(context))?;
                    work.set(request.take().map(|request| service.call(request)));
                }
                match work.as_mut().as_pin_mut() {
                    Some(work) => work.poll(context).map_ok(|it| outcome = Outcome::Service(it)),
                    None => Poll::Pending,
                }
            };
            let current = &mut arrival.current;
            let is_known = current.is_known();
            let end = poll_fn(|context| {
                if is_known {
                    current.swap();
                }
                input.swap();
                let poll = catch_panic_now(|| advance(context));
                input.swap();
                if is_known {
                    current.swap();
                }
                if let Some(panic) = input.take_panic() {
                    let error = input.loggable(&panic);
                    shared.front.log_failure(
                        current,
                        &method,
                        path.as_str(),
                        HANDLER_PANICKED,
                        &error,
                    );
                }
                poll.map_or_else(|panic| Poll::Ready(Err(panic)), |poll| poll.map(Ok))
            });
            let failure = match end.await {
                Ok(Ok::<(), S::Error>(())) => None,
                Ok(Err(error)) => Some(("a layer failed", error.into().to_string())),
                Err(panic) => Some((HANDLER_PANICKED, panic.message().to_owned())),
            };
            if let Some((message, error)) = failure {
                let error = input.loggable(&error);
                shared.front.log_failure(&arrival.current, &method, path.as_str(), message, &error);
                outcome = Outcome::Failed(Problem::logged().into());
            }
        }
        if let Some(problem) = refusal {
            outcome = outcome.refused(*problem);
        }
        let mut response = match outcome {
            Outcome::Service(response) => {
                response.map(|body| Outgoing::new(Either::Left(body), in_flight))
            }
            Outcome::Management(response) => {
                response.map(|body| Outgoing::new(Either::Right(body), in_flight))
            }
            Outcome::Failed(failure) => {
                failure.into_response().map(|body| Outgoing::new(Either::Right(body), in_flight))
            }
        };
        let status = response.status();
        let Connection { shared, activity, .. } = &*response.body().in_flight.connection;
        shared.front.observe(&arrival, &method, path.as_str(), status);
        let closes =
            (is_bad_head || shared.draining.load(Ordering::Relaxed)) && !activity.is_multiplexed();
        if response.body().size_hint().exact().is_none() && is_event_stream(response.headers()) {
            let stop = StreamStop::new(shared.stop_streams.subscribe());
            response.body_mut().stop = Some(Box::new(stop));
            response.body_mut().in_flight.mark_event_stream();
            disable_buffering(response.headers_mut());
        }
        if closes {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        if arrival.notes.is_some() {
            let has_body =
                method != Method::HEAD && !is_bodiless(status) && !response.body().is_end_stream();
            let length = if has_body { response.body().size_hint().exact() } else { Some(0) };
            response.body_mut().watch = arrival.watch(status, response.headers(), length);
        }
        if !response.body().is_in_memory() {
            input.release_large_body();
            let request = LogContext { current: arrival.current.clone(), method, path, input };
            response.body_mut().request = Some(Box::new(request));
        }
        let headers = response.headers_mut();
        if let Some(id) = arrival.current.id
            && !headers.keys().any(|name| *name == ID_NAME)
        {
            // Fails only if the header map is full.
            let _ = headers.try_append(X_REQUEST_ID, id);
        }
        Ok(response)
    }
}

/// Whether the status forbids a response body.
fn is_bodiless(status: StatusCode) -> bool {
    matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED)
}

/// The result of dispatching a request.
enum Outcome<B> {
    /// The response of the service within its layers.
    Service(Response<B>),
    /// A management response.
    Management(Response<crate::Body>),
    Failed(Rejection),
}

impl<B> Outcome<B> {
    /// Ensures that a refused request gets its `problem`, whatever the layers did.
    #[cold]
    fn refused(self, problem: Problem) -> Self {
        match &self {
            Self::Service(response) if response.status() == problem.status => self,
            Self::Service(response) => Self::Failed(refusal::overrule(response, problem)),
            _ => Self::Failed(problem.into()),
        }
    }
}
