//! Serves one connection with hyper.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Poll, Waker};

use bytes::Bytes;
use http::Version;
use hyper::server::conn::http1::{self, UpgradeableConnection};
use hyper::server::conn::http2;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::OwnedSemaphorePermit;

use crate::metrics::OpenConnection;
use crate::server::connection::Connection;
use crate::server::connection::activity::Activity;
use crate::server::connection::head::HeadLimit;
use crate::server::connection::intercept::Intercept;
use crate::server::connection::ping::Pinging;
use crate::server::connection::socket::Socket;
use crate::server::request::detached;
use crate::server::request::dispatch::{Dispatcher, Steps};
use crate::server::request::outgoing::Detached;
use crate::server::request::spawner::Spawner;
use crate::server::stack::Layers;
use crate::service::{BoxFuture, allocate};

/// Start of the HTTP/2 preface, up to the byte at which the HTTP/1 parser can first fail.
const PREFACE: &[u8] = b"PRI * HTTP/2";

/// Counts a connection as open until it is dropped.
struct OpenGuard {
    /// Its share of the connection limit.
    _permit: Option<OwnedSemaphorePermit>,
    /// Its entry in the metrics.
    _metric: Option<OpenConnection>,
}

/// Returns the task that serves a connection until it closes, and then releases its permit. It is
/// boxed, because spawning would copy the large future several times.
pub(crate) fn serve(
    stream: TcpStream,
    connection: Arc<Connection>,
    layers: Layers,
    permit: Option<OwnedSemaphorePermit>,
) -> BoxFuture<()> {
    let guard = OpenGuard { _permit: permit, _metric: connection.shared.pipeline.connection() };
    let socket = Socket::new(stream, connection.clone());
    let Some(tls) = connection.shared.tls.clone() else {
        return allocate().pin(serve_http(socket, None, connection, layers, guard));
    };

    allocate().pin(async move {
        // A request to close must wake this task even during the handshake.
        connection.activity.watch(current_waker().await);
        match tls.handshake(socket, &connection.activity).await {
            Ok(Some((stream, version))) => {
                serve_http(stream, Some(version), connection.clone(), layers, guard).await;
            }
            Ok(None) => {}
            Err(error) => tracing::debug!(peer = %connection.peer, %error, "a handshake failed"),
        }
    })
}

/// Returns the waker of the current task.
fn current_waker() -> impl Future<Output = Waker> {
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
    _guard: OpenGuard,
) {
    let Connection { shared, peer, activity, .. } = &*connection;
    activity.watch(current_waker().await);
    let service = Dispatcher { steps: Steps { connection: connection.clone(), layers } };
    let stream = Intercept::new(stream, connection.clone());

    // The rare cases are boxed to keep the task of an HTTP/1 connection small.
    let result = if version == Some(Version::HTTP_2) {
        Box::pin(serve_http2(stream, Bytes::new(), service)).await
    } else {
        let mut http = shared.http1.serve_connection(TokioIo::new(stream), service).with_upgrades();
        match drive(Pin::new(&mut http), activity, UpgradeableConnection::graceful_shutdown).await {
            Err(error) if error.is_parse() => {
                Box::pin(after_parse_error(error, http.into_parts(), version)).await
            }
            Err(error) => match detached_response(&error, http) {
                Some(sending) => return sending.await,
                None => Err(error),
            },
            Ok(()) => Ok(()),
        }
    };
    if let Err(error) = result {
        tracing::debug!(%peer, %error, "a connection ended with an error");
    }

    // After an upgrade, the application owns the socket. This task stays, so that the connection
    // is still counted, and the write timeout and the shutdown can close it.
    if let Some(Some(upgrade)) = connection.upgrade.get() {
        upgrade.supervise().await;
    }
}

/// Returns the future that sends the rest of a response without hyper, or `None` for a real error.
///
/// A long stream takes the socket from hyper by failing with an error that contains its body; see
/// [`detached`].
fn detached_response(
    error: &hyper::Error,
    http: UpgradeableConnection<TokioIo<Intercept<impl Stream>>, Dispatcher>,
) -> Option<BoxFuture<()>> {
    let body = Detached::take(error)?;
    let http1::Parts { io, service, .. } = http.into_parts()?;
    Some(Box::pin(async move {
        if let Err(error) = detached::send(body, io.into_inner()).await {
            let peer = service.steps.connection.peer;
            tracing::debug!(%peer, %error, "a stream ended with an error");
        }
        // From now on, the socket would refuse writes.
        drop(service);
    }))
}

/// Continues with HTTP/2 after its preface, and otherwise answers the head that hyper refused.
///
/// `negotiated` is the version that the TLS handshake has chosen, which rules out a switch.
async fn after_parse_error(
    error: hyper::Error,
    parts: Option<http1::Parts<TokioIo<Intercept<impl Stream>>, Dispatcher>>,
    negotiated: Option<Version>,
) -> hyper::Result<()> {
    let Some(http1::Parts { mut io, read_buf, service, .. }) = parts else { return Err(error) };
    let connection = service.steps.connection.clone();
    let Connection { shared, activity, bad_head, .. } = &*connection;

    if negotiated.is_none() && read_buf.starts_with(PREFACE) && activity.is_before_first_request() {
        return serve_http2(io.into_inner(), read_buf, service).await;
    }

    // hyper's own response to the head has been discarded. It now reads a valid substitute, which
    // the dispatcher refuses with `bad_head` like any other bad request.
    let (problem, substitute) = HeadLimit::of(&shared.config).explain(&error, &read_buf);
    let was_response_discarded = io.inner_mut().substitute(substitute);
    if !was_response_discarded {
        return Err(error);
    }
    bad_head.get_or_init(|| Box::new(problem));
    let http = shared.http1.serve_connection(io, service).with_upgrades();
    drive(pin!(http), activity, UpgradeableConnection::graceful_shutdown).await
}

/// Runs HTTP/2 on a stream from which the bytes `received` were already read.
async fn serve_http2(
    stream: Intercept<impl Stream>,
    received: Bytes,
    service: Dispatcher,
) -> hyper::Result<()> {
    let connection = service.steps.connection.clone();
    connection.activity.multiplex();
    let stream = Pinging::new(stream.into_inner(), received, connection.clone());
    let settings = &connection.shared.http2;
    let spawner = Spawner(connection.clone());
    let http = settings.builder(spawner).serve_connection(TokioIo::new(stream), service);

    let result =
        drive(pin!(http), &connection.activity, http2::Connection::graceful_shutdown).await;
    result.inspect_err(|error| settings.note_error(connection.peer, error))
}

/// Polls a connection to completion, and shuts it down gracefully on request.
fn drive<C: Future>(
    mut http: Pin<&mut C>,
    activity: &Activity,
    shut_down: fn(Pin<&mut C>),
) -> impl Future<Output = C::Output> {
    let mut is_closing = false;
    poll_fn(move |context| {
        let poll = http.as_mut().poll(context);
        // Checked after polling, because the poll may have read a new request. A request whose
        // head has partly arrived is still served.
        if poll.is_pending()
            && activity.is_close_requested()
            && !is_closing
            && !activity.is_within_head()
        {
            is_closing = true;
            shut_down(http.as_mut());
            // The shutdown takes effect only when the connection is polled.
            return http.as_mut().poll(context);
        }
        poll
    })
}
