//! Accepts connections from the listeners of one runtime.

use std::future::poll_fn;
use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

/// Pause after an accept error such as "too many open files".
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Idle time after which TCP probes a client.
const TCP_KEEPALIVE_TIME: Duration = Duration::from_mins(1);

/// Interval of the further probes.
#[cfg(any(target_os = "linux", target_os = "macos", windows))]
const TCP_KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// A listener whose connections have `TCP_NODELAY` set.
pub(crate) struct Listener {
    socket: TcpListener,
    /// Whether a connection has inherited the option, which saves a system call for all later ones.
    passes_on_nodelay: bool,
}

impl Listener {
    /// Accepts a connection, and sets `TCP_NODELAY` on it until connections are known to inherit it.
    fn poll_accept(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        let (stream, peer) = ready!(self.socket.poll_accept(context))?;
        if !self.passes_on_nodelay {
            // Only an optimization, so a failure is ignored.
            self.passes_on_nodelay = stream.nodelay().unwrap_or(false);
            let _ = stream.set_nodelay(true);
        }
        // On macOS, a connection doesn't inherit the idle time.
        if cfg!(target_os = "macos") {
            set_keepalive(&SockRef::from(&stream));
        }
        Poll::Ready(Ok((stream, peer)))
    }
}

/// Sets the socket options that connections inherit, and registers a listener with the current
/// runtime. An option that the system refuses is skipped.
pub(crate) fn register(listener: StdListener) -> io::Result<Listener> {
    // By default, Linux queues megabytes and reports no progress until a third has been sent. A
    // slow reader would look stalled. Connections inherit this option; some sandboxes don't support
    // it.
    #[cfg(any(target_os = "linux", target_os = "android"))]
    let _ = SockRef::from(&listener).set_tcp_notsent_lowat(32 * 1024);
    let _ = SockRef::from(&listener).set_tcp_nodelay(true);
    set_keepalive(&SockRef::from(&listener));

    listener.set_nonblocking(true)?;
    Ok(Listener { socket: TcpListener::from_std(listener)?, passes_on_nodelay: false })
}

/// Turns on TCP keepalive, which finds a client that has vanished during a quiet stream or WebSocket.
fn set_keepalive(socket: &SockRef<'_>) {
    let keepalive = TcpKeepalive::new().with_time(TCP_KEEPALIVE_TIME);
    #[cfg(any(target_os = "linux", target_os = "macos", windows))]
    let keepalive = keepalive.with_interval(TCP_KEEPALIVE_INTERVAL);
    let _ = socket.set_tcp_keepalive(&keepalive);
}

/// Accepts a connection. Errors are logged, and accepting goes on.
///
/// # Cancel safety
///
/// Dropping the future loses no connection.
pub(crate) async fn accept(listeners: &mut [Listener]) -> (TcpStream, SocketAddr) {
    loop {
        // A busy listener must not starve the others.
        listeners.rotate_left(1);
        match poll_fn(|context| poll_accept_any(listeners, context)).await {
            Ok(accepted) => return accepted,
            Err(error) if is_connection_error(&error) => {}
            Err(error) => {
                tracing::warn!("couldn't accept a connection: {error}");
                sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
    }
}

/// Returns the result of the first listener that is ready.
fn poll_accept_any(
    listeners: &mut [Listener],
    context: &mut Context<'_>,
) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
    for listener in listeners {
        if let Poll::Ready(result) = listener.poll_accept(context) {
            return Poll::Ready(result);
        }
    }
    Poll::Pending
}

/// Whether the error says only that a connection was gone before it was accepted.
fn is_connection_error(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, InvalidInput};
    match error.kind() {
        ConnectionAborted | ConnectionRefused | ConnectionReset => true,
        // macOS accepts a reset IPv6 connection without an address, which mio and std then reject.
        InvalidInput => error.raw_os_error().is_none(),
        _ => false,
    }
}

/// Accepts the connections in the backlog, up to the connection limit, and closes the listener.
pub(crate) fn accept_backlog(
    listener: Listener,
    has_capacity: impl Fn() -> bool,
    mut open: impl FnMut(TcpStream, SocketAddr),
) {
    // Bypass tokio, which may not have seen the latest readiness event.
    let Ok(listener) = listener.socket.into_std() else { return };
    while has_capacity() {
        match listener.accept() {
            Ok((stream, peer)) => {
                if stream.set_nonblocking(true).is_ok()
                    && let Ok(stream) = TcpStream::from_std(stream)
                {
                    open(stream, peer);
                }
            }
            Err(error) if is_connection_error(&error) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            // This includes `WouldBlock`, which means that the backlog is empty.
            Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn connections_inherit_tcp_keepalive() {
        let listener = StdListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let mut listeners = [register(listener).unwrap()];
        let _client = std::net::TcpStream::connect(address).unwrap();
        let (stream, _) = accept(&mut listeners).await;
        let socket = SockRef::from(&stream);
        assert!(socket.keepalive().unwrap());
        assert_eq!(socket.tcp_keepalive_time().unwrap(), TCP_KEEPALIVE_TIME);
    }

    #[tokio::test]
    async fn connections_have_nodelay_even_if_they_arrived_before_the_start() {
        let listener = StdListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let connect = || [(); 2].map(|()| std::net::TcpStream::connect(address).unwrap());
        let _early = connect();
        let mut listeners = [register(listener).unwrap()];
        let _late = connect();
        for _ in 0..4 {
            assert!(accept(&mut listeners).await.0.nodelay().unwrap());
        }
    }
}
