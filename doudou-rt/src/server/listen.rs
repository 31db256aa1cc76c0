//! Binds the service and management ports.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener as StdListener};

use socket2::{Domain, Socket, Type};
use tokio::net::lookup_host;

use super::ServeError;
use super::worker::cores;
use crate::Config;
use crate::config::unless_secret;

/// Backlog of each listener.
const BACKLOG: i32 = 1024;

/// Number of further attempts to find a port that is free on all addresses of a host.
const FREE_PORT_RETRIES: usize = 10;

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

/// Binds `port` on all addresses of `host`. An error names `variable` as the setting for the port.
async fn listen(
    host: &str,
    port: u16,
    variable: &'static str,
) -> Result<Vec<StdListener>, ServeError> {
    let listeners = if host.is_empty() {
        bind_everywhere(port).map(|listener| vec![listener])
    } else {
        resolve(host).await.and_then(|addresses| bind_with_retries(&addresses, port))
    };
    listeners.map_err(|source| {
        let host = if host.is_empty() { "all interfaces" } else { unless_secret(host) };
        ServeError::Bind { address: format!("{host}, port {port}"), variable, source }
    })
}

/// Returns the distinct addresses of a host, with port 0.
async fn resolve(host: &str) -> io::Result<Vec<SocketAddr>> {
    // Browsers and curl try both addresses, whatever the hosts file says (RFC 6761, section 6.3).
    if host.eq_ignore_ascii_case("localhost") {
        let ips = [IpAddr::from(Ipv4Addr::LOCALHOST), Ipv6Addr::LOCALHOST.into()];
        return Ok(ips.map(|ip| (ip, 0).into()).into());
    }
    let mut addresses = Vec::new();
    for address in lookup_host((host.trim_start_matches('[').trim_end_matches(']'), 0)).await? {
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    Ok(addresses)
}

/// Like [`bind_all`], but tries again for port 0. The port that the system picks for the first
/// address may be in use on another.
fn bind_with_retries(addresses: &[SocketAddr], port: u16) -> io::Result<Vec<StdListener>> {
    let retries = if port == 0 { FREE_PORT_RETRIES } else { 0 };
    for _ in 0..retries {
        if let Ok(listeners) = bind_all(addresses, port) {
            return Ok(listeners);
        }
    }
    bind_all(addresses, port)
}

/// Binds one port on each address that this machine has. Fails if any of them is in use.
fn bind_all(addresses: &[SocketAddr], mut port: u16) -> io::Result<Vec<StdListener>> {
    let mut listeners = Vec::new();
    let mut first_error = None;
    for mut address in addresses.iter().copied() {
        address.set_port(port);
        match bind(address, |_| Ok(())) {
            Ok(listener) => {
                // For port 0, the other addresses get the port that the system has picked.
                port = listener.local_addr()?.port();
                listeners.push(listener);
            }
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    if listeners.is_empty() {
        return Err(first_error.unwrap_or_else(|| io::ErrorKind::AddrNotAvailable.into()));
    }
    Ok(listeners)
}

/// Binds all IPv4 addresses and, if the system has IPv6, all IPv6 addresses.
fn bind_everywhere(port: u16) -> io::Result<StdListener> {
    // Linux refuses the port in this case. These systems let `[::]` share it.
    if cfg!(any(target_os = "macos", windows)) && is_taken_on_ipv4(port) {
        tracing::warn!(
            "another program listens on port {port}, and gets the requests that use IPv4; stop \
             it, or choose another port"
        );
    }
    match bind((Ipv6Addr::UNSPECIFIED, port).into(), |socket| socket.set_only_v6(false)) {
        Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
            bind((Ipv4Addr::UNSPECIFIED, port).into(), |_| Ok(()))
        }
        listener => listener,
    }
}

/// Whether a program listens on this port at 127.0.0.1 or 0.0.0.0.
fn is_taken_on_ipv4(port: u16) -> bool {
    [Ipv4Addr::LOCALHOST, Ipv4Addr::UNSPECIFIED].into_iter().any(|ip| {
        let probe = bind((ip, port).into(), |_| Ok(()));
        probe.is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
    })
}

fn bind(
    address: SocketAddr,
    configure: impl Fn(&Socket) -> io::Result<()>,
) -> io::Result<StdListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    // On Windows, this option would allow binding a port that is in use.
    socket.set_reuse_address(cfg!(not(windows)))?;
    configure(&socket)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Creates `count` listeners with `SO_REUSEPORT`, among which the kernel distributes connections.
///
/// `first` was bound without that option, which proves that no other program uses the port. It
/// stays open, because closing it would reset the clients that have already connected.
#[cfg(any(target_os = "linux", target_os = "android"))]
fn spread(first: StdListener, count: usize) -> io::Result<Vec<StdListener>> {
    let address = first.local_addr()?;
    let socket = socket2::SockRef::from(&first);
    let is_dual_stack = address.is_ipv6() && !socket.only_v6()?;
    socket.set_reuse_port(true)?;
    let configure = |socket: &Socket| {
        if is_dual_stack {
            socket.set_only_v6(false)?;
        }
        socket.set_reuse_port(true)
    };
    match (1..count).map(|_| bind(address, configure)).collect::<io::Result<Vec<_>>>() {
        Ok(others) => Ok([first].into_iter().chain(others).collect()),
        // A sandbox may ignore the option on a socket that is already bound.
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => share(first, count),
        Err(error) => Err(error),
    }
}

/// Shares one listener, because `SO_REUSEPORT` does not distribute connections on this system.
#[cfg(not(any(target_os = "linux", target_os = "android")))]
fn spread(first: StdListener, count: usize) -> io::Result<Vec<StdListener>> {
    share(first, count)
}

/// Duplicates a listener so that `count` runtimes accept from the same socket.
fn share(first: StdListener, count: usize) -> io::Result<Vec<StdListener>> {
    let mut listeners =
        (1..count).map(|_| first.try_clone()).collect::<io::Result<Vec<StdListener>>>()?;
    listeners.push(first);
    Ok(listeners)
}

/// The listeners that a service manager has passed to the process.
#[derive(Default)]
pub(super) struct Inherited {
    pub(super) service: Vec<StdListener>,
    pub(super) manage: Vec<StdListener>,
}

/// The listeners of a server. No list is empty.
pub(super) struct Sockets {
    pub(super) service: Listeners,
    pub(super) address: SocketAddr,
    /// The separate management port, if any.
    pub(super) manage: Option<Vec<StdListener>>,
}

/// The listeners of the service port.
pub(super) enum Listeners {
    /// One listener per address, on the caller's runtime.
    One(Vec<StdListener>),
    /// For each core, one listener per address.
    PerCore(Vec<Vec<StdListener>>),
}

impl Listeners {
    /// Returns one listener per address.
    pub(super) fn distinct(&self) -> &[StdListener] {
        match self {
            Self::One(listeners) => listeners,
            Self::PerCore(cores) => &cores[0],
        }
    }
}

/// Binds the service and management ports on `host`, except those for which a socket is passed.
pub(super) async fn open(
    host: &str,
    config: &Config,
    per_core: bool,
    Inherited { service, manage }: Inherited,
) -> Result<Sockets, ServeError> {
    let is_inherited = !service.is_empty();
    let listeners =
        if is_inherited { service } else { listen(host, config.port, "GDD_PORT").await? };
    let address = listeners[0].local_addr().map_err(ServeError::Listener)?;
    let service = if per_core {
        Listeners::PerCore(copy_per_core(listeners, is_inherited).map_err(ServeError::Listener)?)
    } else {
        Listeners::One(listeners)
    };

    let manage = if !manage.is_empty() {
        Some(manage)
    } else if config.manage_enable
        && let Some(port) = config.manage_port
    {
        Some(listen(host, port, "GDD_MANAGE_PORT").await?)
    } else {
        None
    };
    Ok(Sockets { service, address, manage })
}

/// Returns a list for each core, with a listener for the address of each of `listeners`.
fn copy_per_core(
    listeners: Vec<StdListener>,
    is_inherited: bool,
) -> io::Result<Vec<Vec<StdListener>>> {
    let count = cores::count();
    let mut per_core: Vec<Vec<StdListener>> = (0..count).map(|_| Vec::new()).collect();
    for listener in listeners {
        // systemd keeps its socket open, so the address cannot be bound again.
        let copies = if is_inherited { share(listener, count)? } else { spread(listener, count)? };
        for (core, copy) in per_core.iter_mut().zip(copies) {
            core.push(copy);
        }
    }
    Ok(per_core)
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
    #[test]
    fn spreading_keeps_early_clients_and_reaches_every_listener() {
        let first = bind((Ipv4Addr::LOCALHOST, 0).into(), |_| Ok(())).unwrap();
        let address = first.local_addr().unwrap();
        let connect = || std::net::TcpStream::connect(address).unwrap();
        let early = connect();
        let listeners = spread(first, 3).unwrap();
        let _later: Vec<_> = (0..100).map(|_| connect()).collect();
        let accept_all = |listener: &StdListener| {
            listener.set_nonblocking(true).unwrap();
            std::iter::from_fn(|| Some(listener.accept().ok()?.1)).collect::<Vec<_>>()
        };
        let peers: Vec<_> = listeners.iter().map(accept_all).collect();
        assert_eq!(peers.iter().filter(|peers| !peers.is_empty()).count(), 3);
        assert!(peers.concat().contains(&early.local_addr().unwrap()));
    }

    #[tokio::test]
    async fn the_runtimes_race_for_a_listener_that_was_handed_over() {
        let socket = StdListener::bind("127.0.0.1:0").unwrap();
        let config = Config { port: 1, ..Config::default() };
        let doors =
            open("", &config, true, Inherited { service: vec![socket], manage: Vec::new() })
                .await
                .unwrap();
        let Listeners::PerCore(listeners) = doors.service else { panic!("it is shared") };
        assert_eq!(listeners.len(), cores::count());
        for listener in listeners {
            let client = std::net::TcpStream::connect(doors.address).unwrap();
            let (_, peer) = listener[0].accept().unwrap();
            assert_eq!(client.local_addr().unwrap(), peer);
        }
    }
}
