//! The operating system interface of a node, replaceable in tests.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::thread;
use std::time::SystemTime;

use rand::SeedableRng;
use rand::rngs::{StdRng, SysError, SysRng};
use socket2::{Domain, Socket, Type};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};
use tokio::sync::{Semaphore, oneshot};

use super::Routes;

/// Number of further ephemeral ports to try. A free TCP port may be taken for UDP.
const MAX_BIND_RETRIES: usize = 31;

/// Maximum number of connections that wait to be accepted, as in the standard library.
const BACKLOG: i32 = 128;

/// Maximum concurrent DNS lookups.
const LOOK_UPS: usize = 4;

/// Provides sockets, name resolution, wall-clock time and randomness.
pub trait Sockets: Routes + Clone + Send + Sync + 'static {
    /// A UDP socket.
    type Udp: Send + Sync + 'static;
    /// A TCP listener.
    type Listener: Send + Sync + 'static;
    /// A TCP connection.
    type Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static;

    /// Binds UDP and TCP to the same port. Port 0 picks one that is free for both.
    fn bind(
        &self,
        ip: IpAddr,
        port: u16,
    ) -> impl Future<Output = io::Result<(Self::Udp, Self::Listener)>> + Send;

    /// Returns the local address of the socket.
    fn local_addr(udp: &Self::Udp) -> io::Result<SocketAddr>;

    /// Sends a datagram without blocking.
    fn try_send(udp: &Self::Udp, datagram: &[u8], to: SocketAddr) -> io::Result<()>;

    /// Receives a datagram without blocking.
    fn try_receive(udp: &Self::Udp, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)>;

    /// Waits until the socket may be readable. Cancel safe.
    fn readable(udp: &Self::Udp) -> impl Future<Output = io::Result<()>> + Send;

    /// Accepts a connection. Cancel safe.
    fn accept(
        listener: &Self::Listener,
    ) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;

    /// Connects from `ip`, unless it is unspecified, so that peers see the node's own address.
    fn connect(
        &self,
        ip: IpAddr,
        to: SocketAddr,
    ) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Resolves all addresses of a host.
    fn look_up(
        &self,
        host: &str,
        port: u16,
    ) -> impl Future<Output = io::Result<Vec<SocketAddr>>> + Send;

    /// Returns the wall-clock time in Unix milliseconds.
    fn unix_millis(&self) -> u64;

    /// Returns a random number generator, which must be securely seeded outside tests.
    fn random(&self) -> Result<StdRng, SysError>;
}

/// The sockets and the resolver of the system.
#[derive(Debug, Clone)]
pub struct System {
    look_ups: Arc<Semaphore>,
}

impl Default for System {
    fn default() -> Self {
        Self { look_ups: Arc::new(Semaphore::new(LOOK_UPS)) }
    }
}

impl Sockets for System {
    type Udp = UdpSocket;
    type Listener = TcpListener;
    type Stream = TcpStream;

    async fn bind(&self, ip: IpAddr, port: u16) -> io::Result<(UdpSocket, TcpListener)> {
        match bind_both(ip, port) {
            // Fall back to IPv4 on hosts without IPv6.
            Err(error) if ip.is_ipv6() && ip.is_unspecified() && !is_taken(&error) => {
                bind_both(Ipv4Addr::UNSPECIFIED.into(), port)
            }
            result => result,
        }
    }

    fn local_addr(udp: &UdpSocket) -> io::Result<SocketAddr> {
        udp.local_addr()
    }

    fn try_send(udp: &UdpSocket, datagram: &[u8], to: SocketAddr) -> io::Result<()> {
        udp.try_send_to(datagram, to).map(drop)
    }

    fn try_receive(udp: &UdpSocket, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        udp.try_recv_from(buffer)
    }

    async fn readable(udp: &UdpSocket) -> io::Result<()> {
        udp.readable().await
    }

    async fn accept(listener: &TcpListener) -> io::Result<(TcpStream, SocketAddr)> {
        listener.accept().await
    }

    async fn connect(&self, ip: IpAddr, to: SocketAddr) -> io::Result<TcpStream> {
        let socket = if to.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        if !ip.is_unspecified() && ip.is_ipv4() == to.is_ipv4() {
            socket.bind(SocketAddr::new(ip, 0))?;
        }
        let stream = socket.connect(to).await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    async fn look_up(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = host.parse() {
            return Ok(vec![SocketAddr::new(ip, port)]);
        }
        let permit = self.look_ups.clone().acquire_owned().await.map_err(io::Error::other)?;
        let host = host.to_owned();
        let (sender, receiver) = oneshot::channel();
        // The system resolver cannot be cancelled, so a runtime thread could block shutdown.
        thread::Builder::new().name("doudou-resolver".to_owned()).spawn(move || {
            let found = (host, port).to_socket_addrs().map(Iterator::collect);
            drop(permit);
            // The caller may have timed out.
            let _ = sender.send(found);
        })?;
        receiver.await.map_err(io::Error::other)?
    }

    fn unix_millis(&self) -> u64 {
        let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        since.as_millis().try_into().unwrap_or(u64::MAX)
    }

    fn random(&self) -> Result<StdRng, SysError> {
        StdRng::try_from_rng(&mut SysRng)
    }
}

/// Binds both sockets. With port 0, retries until a port is free for both.
fn bind_both(ip: IpAddr, port: u16) -> io::Result<(UdpSocket, TcpListener)> {
    let address = SocketAddr::new(ip, port);
    if port != 0 {
        return bind_tcp_first(address);
    }
    // Windows gives out ports in sequence, and Hyper-V reserves hundreds in a row for one protocol.
    // The socket that is bound first picks the port, and skips only the ports reserved for its own
    // protocol. So TCP and UDP take turns at going first.
    let mut result = bind_tcp_first(address);
    for bind in [bind_udp_first, bind_tcp_first].into_iter().cycle().take(MAX_BIND_RETRIES) {
        match &result {
            Err(error) if is_taken(error) => result = bind(address),
            _ => break,
        }
    }
    result
}

fn bind_tcp_first(address: SocketAddr) -> io::Result<(UdpSocket, TcpListener)> {
    let listener = bind_tcp(address)?;
    Ok((bind_udp(listener.local_addr()?)?, listener))
}

fn bind_udp_first(address: SocketAddr) -> io::Result<(UdpSocket, TcpListener)> {
    let udp = bind_udp(address)?;
    let listener = bind_tcp(udp.local_addr()?)?;
    Ok((udp, listener))
}

fn bind_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = new_socket(address, Type::STREAM)?;
    // On Windows, this option would allow binding a port that is in use.
    socket.set_reuse_address(cfg!(not(windows)))?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = new_socket(address, Type::DGRAM)?;
    // macOS sends no datagram that is larger than this buffer, which has 9 KiB by default.
    if cfg!(target_os = "macos") {
        socket.set_send_buffer_size(1 << 16)?;
    }
    socket.bind(&address.into())?;
    UdpSocket::from_std(socket.into())
}

fn new_socket(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, None)?;
    socket.set_nonblocking(true)?;
    // By default, `[::]` excludes IPv4 on Windows.
    if address.ip() == Ipv6Addr::UNSPECIFIED {
        socket.set_only_v6(false)?;
    }
    Ok(socket)
}

/// Returns whether a lookup showed that the name has no address, as opposed to getting no response.
pub(crate) fn is_unknown_name(error: &io::Error) -> bool {
    // On Unix, std exposes only the text of `EAI_NONAME` and `EAI_NODATA`. These are the texts of
    // glibc, musl and BSD.
    const TEXTS: [&str; 5] = [
        "Name or service not known",
        "No address associated with",
        "Name does not resolve",
        "Name has no usable address",
        "nor servname provided",
    ];
    let text = error.to_string();
    // `WSAHOST_NOT_FOUND` and `WSANO_DATA`.
    matches!(error.raw_os_error(), Some(11_001 | 11_004))
        || TEXTS.iter().any(|phrase| text.contains(phrase))
}

/// Whether a port is in use, or reserved.
fn is_taken(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied)
}

/// Maps an IPv4 address to IPv6, for sending from an IPv6 socket.
pub(super) fn to_mapped(to: SocketAddr) -> SocketAddr {
    match to {
        SocketAddr::V4(to) => SocketAddr::new(to.ip().to_ipv6_mapped().into(), to.port()),
        SocketAddr::V6(_) => to,
    }
}

/// Converts an IPv4-mapped address back to IPv4.
pub(super) fn to_canonical(from: SocketAddr) -> SocketAddr {
    SocketAddr::new(from.ip().to_canonical(), from.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_free_port_is_free_for_datagrams_and_for_streams() {
        let system = System::default();
        let ip = Ipv4Addr::LOCALHOST.into();
        let (udp, listener) = system.bind(ip, 0).await.unwrap();
        let address = udp.local_addr().unwrap();
        assert_eq!(address, listener.local_addr().unwrap());
        let taken = system.bind(ip, address.port()).await;
        assert_eq!(taken.unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[tokio::test]
    async fn hosts_are_looked_up_and_addresses_are_themselves() {
        let system = System::default();
        let found = system.look_up("localhost", 7).await.unwrap();
        assert!(
            !found.is_empty() && found.iter().all(|address| address.ip().is_loopback()),
            "{found:?}"
        );
        let address = system.look_up("2001:db8::1", 7).await.unwrap();
        assert_eq!(address, ["[2001:db8::1]:7".parse().unwrap()]);
        assert!(system.look_up("no\0name", 7).await.is_err());
        assert_eq!(system.look_ups.available_permits(), LOOK_UPS);
    }

    #[test]
    fn ipv4_within_ipv6_is_ipv4() {
        let narrow = "10.0.0.1:5".parse().unwrap();
        let wide = "[::ffff:10.0.0.1]:5".parse().unwrap();
        assert_eq!((to_mapped(narrow), to_canonical(wide)), (wide, narrow));
        let other = "[2001:db8::1]:5".parse().unwrap();
        assert_eq!((to_mapped(other), to_canonical(other)), (other, other));
    }
}
