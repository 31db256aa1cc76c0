//! Listening and accepting.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener as StdListener};
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::{ServeError, cores};
use crate::Config;
use crate::config::unless_secret;

/// Pause after an accept error such as "too many open files".
const ACCEPT_PAUSE: Duration = Duration::from_millis(500);

/// Splits the argument of `Server::listen` into host and port.
pub(super) fn split_address(address: &str) -> Result<(String, u16), ServeError> {
    if let Some((host, port)) = address.rsplit_once(':')
        && let Ok(port) = port.parse()
        && (!host.contains(':') || host.starts_with('[') && host.ends_with(']'))
    {
        return Ok((host.to_owned(), port));
    }
    let expected = "expected `host:port`, like `127.0.0.1:8080`, `[::1]:8080` or `:8080`";
    let source = io::Error::new(io::ErrorKind::InvalidInput, expected);
    Err(ServeError::Listen { address: unless_secret(address).to_owned(), source })
}

/// Binds `host` and `port`. An error names `variable` as the setting for the port.
async fn listen(host: &str, port: u16, variable: &'static str) -> Result<StdListener, ServeError> {
    let listener = if host.is_empty() {
        // On most systems this takes IPv4 as well.
        match TcpListener::bind((Ipv6Addr::UNSPECIFIED, port)).await {
            Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
                TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).await
            }
            listener => listener,
        }
    } else {
        let host = host.trim_start_matches('[').trim_end_matches(']');
        TcpListener::bind((host, port)).await
    };
    listener.and_then(TcpListener::into_std).map_err(|source| {
        let host = if host.is_empty() { "all interfaces" } else { unless_secret(host) };
        ServeError::Bind { address: format!("{host}, port {port}"), variable, source }
    })
}

/// Creates `count` listeners with `SO_REUSEPORT`, among which the kernel distributes connections.
///
/// `first` was bound without that option, which proves that no other program uses the port.
#[cfg(any(target_os = "linux", target_os = "android"))]
fn spread(first: StdListener, count: usize) -> io::Result<Vec<StdListener>> {
    use tokio::net::TcpSocket;

    /// Backlog of each listener.
    const BACKLOG: u32 = 1024;
    let address = first.local_addr()?;
    drop(first);
    let listener = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.set_reuseport(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)?.into_std()
    };
    (0..count).map(|_| listener()).collect()
}

/// Shares one listener, because `SO_REUSEPORT` does not distribute connections on this system.
#[cfg(not(any(target_os = "linux", target_os = "android")))]
fn spread(first: StdListener, count: usize) -> io::Result<Vec<StdListener>> {
    share(first, count)
}

/// The same listener for each of `count` runtimes.
fn share(first: StdListener, count: usize) -> io::Result<Vec<StdListener>> {
    let mut listeners =
        (1..count).map(|_| first.try_clone()).collect::<io::Result<Vec<StdListener>>>()?;
    listeners.push(first);
    Ok(listeners)
}

/// The listeners of a server.
pub(super) struct Sockets {
    pub(super) service: Listeners,
    pub(super) address: SocketAddr,
    /// The separate management port, if any.
    pub(super) manage: Option<StdListener>,
}

/// The listeners of the service port.
pub(super) enum Listeners {
    /// One listener on the caller's runtime.
    One(StdListener),
    /// One listener per core.
    PerCore(Vec<StdListener>),
}

/// Binds the service and management ports, except those for which a socket is passed.
pub(super) async fn open(
    config: &Config,
    per_core: bool,
    [service, manage]: [Option<StdListener>; 2],
) -> Result<Sockets, ServeError> {
    let Config { host, port, .. } = config;
    // systemd keeps its socket open, so the address cannot be bound again.
    let several = if service.is_some() { share } else { spread };
    let first = match service {
        Some(socket) => socket,
        None => listen(host, *port, "GDD_PORT").await?,
    };
    let address = first.local_addr().map_err(ServeError::Listener)?;
    let service = if per_core {
        Listeners::PerCore(several(first, cores::count()).map_err(ServeError::Listener)?)
    } else {
        Listeners::One(first)
    };
    let manage = match config.manage_port.filter(|_| config.manage_enable) {
        None => None,
        Some(_) if manage.is_some() => manage,
        Some(port) => Some(listen(host, port, "GDD_MANAGE_PORT").await?),
    };
    Ok(Sockets { service, address, manage })
}

/// Accepts a connection. Errors are logged, and accepting goes on.
///
/// # Cancel safety
///
/// Dropping the future loses no connection.
pub(super) async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(error) if is_of_one_connection(&error) => {}
            Err(error) => {
                tracing::warn!("couldn't accept a connection: {error}");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Whether the error says only that a connection was gone before it was accepted.
fn is_of_one_connection(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset)
}

/// Accepts the connections in the backlog, up to the connection limit, and closes the listener.
pub(super) fn accept_backlog(
    listener: TcpListener,
    has_capacity: impl Fn() -> bool,
    mut open: impl FnMut(TcpStream, SocketAddr),
) {
    // Bypass tokio, which may not have seen the latest readiness event.
    let Ok(listener) = listener.into_std() else { return };
    while has_capacity() {
        match listener.accept() {
            Ok((stream, peer)) => {
                let stream =
                    stream.set_nonblocking(true).and_then(|()| TcpStream::from_std(stream));
                if let Ok(stream) = stream {
                    open(stream, peer);
                }
            }
            Err(error) if is_of_one_connection(&error) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(unix)]
    #[tokio::test]
    async fn the_runtimes_race_for_a_listener_that_was_handed_over() {
        let socket = StdListener::bind("127.0.0.1:0").unwrap();
        socket.set_nonblocking(true).unwrap();
        let config = Config { port: 1, ..Config::default() };
        let doors = open(&config, true, [Some(socket), None]).await.unwrap();
        let Listeners::PerCore(listeners) = doors.service else { panic!("it is shared") };
        assert_eq!(listeners.len(), cores::count());
        for listener in listeners {
            let client = TcpStream::connect(doors.address).await.unwrap();
            let (_, peer) = accept(&TcpListener::from_std(listener).unwrap()).await;
            assert_eq!(client.local_addr().unwrap(), peer);
        }
    }
}
