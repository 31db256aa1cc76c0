//! Connects with TLS to a server that only the CA file may vouch for.
//!
//! sqlx always trusts the system's roots too, and accepts neither a verifier nor a stream. So the
//! driver connects without TLS to a loopback port of this process, and a relay continues from
//! there with TLS. A relay has a thread of its own and lasts as long as the process, because a pool
//! may connect at any time. It serves only clients that know its random token.

mod keepalives;
mod trust;

use std::any::TypeId;
use std::io;
use std::net::{IpAddr, Ipv4Addr, TcpListener};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio_rustls::rustls::crypto::ring;

pub(crate) use keepalives::Keepalives;
pub(crate) use trust::encrypt;
#[cfg(all(feature = "postgres", feature = "pipeline"))]
pub(crate) use trust::{Trust, encrypt_with};

/// The length of a relay's token, in bytes.
pub(crate) const TOKEN_LENGTH: usize = 32;

pub(crate) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// The start of a database's protocol, between a driver without TLS and a server with it.
pub(crate) trait Handshake: 'static {
    /// Returns the encrypted stream to the server. After a failure, the client has been told the
    /// cause.
    fn run(
        client: &mut TcpStream,
        relay: &Relay,
    ) -> impl Future<Output = Option<Box<dyn Stream>>> + Send;
}

/// A server and its TLS settings.
#[derive(PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) host: String,
    /// The address to connect to instead of resolving `host`.
    pub(crate) address: Option<IpAddr>,
    pub(crate) port: u16,
    /// A Unix socket, which takes precedence over the address.
    pub(crate) socket: Option<PathBuf>,
    /// A PEM file with the trusted CAs, for `Trust::File`.
    pub(crate) ca: PathBuf,
    /// PEM files with the client's certificate and its key.
    pub(crate) identity: Option<(PathBuf, PathBuf)>,
    /// Whether the server's certificate must name `host`.
    pub(crate) checks_name: bool,
    /// The time limit of the handshake.
    pub(crate) timeout: Duration,
    pub(crate) keepalives: Option<Keepalives>,
}

impl Route {
    /// Opens an unencrypted stream to the server.
    pub(crate) async fn connect(&self) -> io::Result<Box<dyn Stream>> {
        let stream = match (&self.socket, self.address) {
            #[cfg(unix)]
            (Some(path), _) => return Ok(Box::new(tokio::net::UnixStream::connect(path).await?)),
            #[cfg(not(unix))]
            (Some(_), _) => return Err(io::Error::other("this system has no Unix sockets")),
            (None, Some(address)) => TcpStream::connect((address, self.port)).await?,
            (None, None) => TcpStream::connect((&*self.host, self.port)).await?,
        };
        stream.set_nodelay(true)?;
        if let Some(keepalives) = self.keepalives {
            keepalives.set(&stream);
        }
        Ok(Box::new(stream))
    }
}

/// A running relay to one server.
pub(crate) struct Relay {
    pub(crate) route: Route,
    /// The port on 127.0.0.1.
    pub(crate) port: u16,
    /// The secret that a client must present.
    pub(crate) token: String,
}

impl Relay {
    /// Returns the relay for a route, and starts it at the first call.
    pub(crate) fn of<H: Handshake>(route: Route) -> io::Result<Arc<Self>> {
        static RELAYS: Mutex<Vec<(TypeId, Arc<Relay>)>> = Mutex::new(Vec::new());
        let protocol = TypeId::of::<H>();
        let mut relays = RELAYS.lock().unwrap_or_else(PoisonError::into_inner);
        for (known_protocol, relay) in relays.iter() {
            if *known_protocol == protocol && relay.route == route {
                return Ok(Arc::clone(relay));
            }
        }

        let relay = start::<H>(route).map_err(|error| {
            io::Error::other(format!("a CA file needs a port on 127.0.0.1: {error}"))
        })?;
        relays.push((protocol, Arc::clone(&relay)));
        Ok(relay)
    }

    /// Fails unless `given` is the token.
    pub(crate) fn admit(&self, given: &[u8]) -> io::Result<()> {
        check_token(given, &self.token)
    }
}

/// Fails unless `given` is the token. The time of the comparison doesn't depend on the token.
pub(crate) fn check_token(given: &[u8], token: &str) -> io::Result<()> {
    // All bytes are compared, also after the first one that differs.
    let differing_bits = given.iter().zip(token.bytes()).fold(0, |bits, (a, b)| bits | (a ^ b));
    if differing_bits != 0 || given.len() != TOKEN_LENGTH {
        return Err(io::Error::other("this port serves only the process that opened it"));
    }
    Ok(())
}

/// Returns [`TOKEN_LENGTH`] random hexadecimal digits.
pub(crate) fn random_token() -> io::Result<String> {
    let mut random = [0; 16];
    #[allow(deprecated, reason = "the driver and the server use ring")]
    let filled = ring::default_provider().secure_random.fill(&mut random);
    filled.map_err(|_| io::Error::other("the system has no random numbers"))?;
    Ok(format!("{:0TOKEN_LENGTH$x}", u128::from_ne_bytes(random)))
}

/// Opens a loopback port, and starts the thread that serves it.
fn start<H: Handshake>(route: Route) -> io::Result<Arc<Relay>> {
    let token = random_token()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    let relay = Arc::new(Relay { route, port: listener.local_addr()?.port(), token });

    // The new thread sets up the runtime, because `block_on` panics in a thread that already runs
    // one, as the caller's does. It reports the outcome through the channel.
    let (report, outcome) = std::sync::mpsc::channel::<io::Result<()>>();
    let shared = Arc::clone(&relay);
    let thread = std::thread::Builder::new().name("database-tls".to_owned());
    thread.spawn(move || match runtime_for(listener) {
        Ok((runtime, listener)) => {
            let _ = report.send(Ok(()));
            runtime.block_on(accept::<H>(listener, shared));
        }
        Err(error) => {
            let _ = report.send(Err(error));
        }
    })?;

    outcome.recv().map_err(io::Error::other)??;
    Ok(relay)
}

/// Builds the runtime of a relay's thread, and registers the listener with it.
fn runtime_for(listener: TcpListener) -> io::Result<(Runtime, tokio::net::TcpListener)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
    Ok((runtime, listener))
}

async fn accept<H: Handshake>(listener: tokio::net::TcpListener, relay: Arc<Relay>) {
    loop {
        match listener.accept().await {
            Ok((client, _)) => drop(tokio::spawn(serve::<H>(client, Arc::clone(&relay)))),
            // The process may be out of file descriptors for a while.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

async fn serve<H: Handshake>(mut client: TcpStream, relay: Arc<Relay>) {
    let _ = client.set_nodelay(true);
    if let Some(server) = H::run(&mut client, &relay).await {
        carry(client, server).await;
    }
}

/// Carries one connection until either side closes it.
async fn carry(client: impl Stream, server: impl Stream) {
    let (mut from_client, mut to_client) = tokio::io::split(client);
    let (mut from_server, mut to_server) = tokio::io::split(server);
    tokio::select! {
        _ = tokio::io::copy(&mut from_client, &mut to_server) => {}
        _ = tokio::io::copy(&mut from_server, &mut to_client) => {}
    }
}
