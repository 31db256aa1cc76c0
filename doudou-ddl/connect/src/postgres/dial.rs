//! Opens a [`SharedSocket`] to the server, and lets sqlx log in through it by way of a local
//! listener.

use std::io;
use std::net::Ipv4Addr;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use sqlx::ConnectOptions as _;
use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::error::NO_TLS;
use super::options::{Host, Options};
use super::relay::{SSL_REQUEST, read_startup, route_to};
use super::shared_socket::SharedSocket;
use crate::relay::{self, Stream, Trust};

/// Connects to `host`, negotiates TLS according to the `ssl_mode` of `driver`, and lets sqlx log
/// in.
///
/// If `options` has a CA file, the server's certificate is verified against it whenever TLS is
/// used.
pub(super) async fn connect(
    driver: PgConnectOptions,
    options: &Options,
    host: &Host,
) -> sqlx::Result<(PgConnection, SharedSocket)> {
    let server = open(driver.get_ssl_mode(), options, host).await?;
    log_in(driver, server, host).await
}

/// Lets sqlx log in over `server`, a socket that is already connected to `host`. sqlx connects to a
/// local listener and identifies itself with a random token.
pub(super) async fn log_in(
    driver: PgConnectOptions,
    mut server: Box<dyn Stream>,
    host: &Host,
) -> sqlx::Result<(PgConnection, SharedSocket)> {
    let token = relay::random_token()?;
    let name = format!("{token}{}", driver.get_application_name().unwrap_or_default());
    // TLS is already set up on `server` if it is wanted, so sqlx itself must not ask for it.
    let driver = driver.ssl_mode(PgSslMode::Disable).application_name(&name);
    let Some((local_listener, driver)) = LocalListener::open(driver, host).await else {
        return Err(io::Error::other("cannot open a local socket for the driver").into());
    };

    // sqlx connects to the listener only while its login is polled. The login can't succeed yet,
    // because nothing answers it.
    let mut login = Box::pin(driver.connect());
    let (client, startup) = tokio::select! {
        admitted = local_listener.admit(&token) => admitted?,
        Err(error) = &mut login => return Err(error),
    };

    // After the `StartupMessage`, the shared socket carries the rest of the login.
    server.write_all(&startup).await?;
    server.flush().await?;
    let shared_socket = SharedSocket::new(client, server);
    let connection = login.await.map_err(|error| shared_socket.explain(error))?;
    Ok((connection, shared_socket))
}

/// Connects to `host`, and negotiates TLS as `mode` says. It doesn't log in.
pub(super) async fn open(
    mode: PgSslMode,
    options: &Options,
    host: &Host,
) -> sqlx::Result<Box<dyn Stream>> {
    let route = route_to(options, host);
    let mut server = route.connect().await?;
    let trust = match mode {
        PgSslMode::Disable => return Ok(server),
        _ if options.tls.ca.is_some() => Trust::File,
        PgSslMode::Prefer | PgSslMode::Require => Trust::Any,
        _ => Trust::System,
    };

    // The server answers with one byte: `S` if it offers TLS, and `N` if it doesn't.
    server.write_all(&SSL_REQUEST).await?;
    match server.read_u8().await? {
        b'S' => Ok(Box::new(relay::encrypt_with(server, &route, trust).await?)),
        b'N' if matches!(mode, PgSslMode::Prefer) => Ok(server),
        b'N' => Err(sqlx::Error::Tls(NO_TLS.into())),
        other => {
            Err(sqlx::Error::Protocol(format!("unexpected response to SSLRequest: {other:#04x}")))
        }
    }
}

/// A local listening socket to which sqlx connects instead of the server. It is closed as soon as
/// sqlx has connected.
enum LocalListener {
    #[cfg(unix)]
    Unix {
        listener: tokio::net::UnixListener,
        _folder: Option<Folder>,
    },
    Tcp(TcpListener),
}

/// The temporary directory that holds a Unix socket file. It is deleted on drop.
#[cfg(unix)]
struct Folder(std::path::PathBuf);

#[cfg(unix)]
impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl LocalListener {
    /// Opens a Unix socket, or else a loopback TCP port. Returns the listener, and the sqlx options
    /// changed to connect to it.
    async fn open(driver: PgConnectOptions, host: &Host) -> Option<(Self, PgConnectOptions)> {
        #[cfg(unix)]
        if let Ok((local_listener, path)) = Self::unix(host.port) {
            return Some((local_listener, driver.socket(path)));
        }
        // sqlx's options can't be switched from a Unix socket path back to TCP, so there is no TCP
        // fallback for such a host.
        if host.is_socket() {
            return None;
        }
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.ok()?;
        let port = listener.local_addr().ok()?.port();
        Some((Self::Tcp(listener), driver.hostaddr(Ipv4Addr::LOCALHOST).port(port)))
    }

    /// Binds a Unix socket with a random name. On Linux it is an abstract socket, which needs no
    /// writable directory; elsewhere it is in a new directory under `/tmp`.
    #[cfg(unix)]
    fn unix(port: u16) -> io::Result<(Self, String)> {
        let is_abstract = cfg!(target_os = "linux");
        let parent = if is_abstract { "\0" } else { "/tmp/" };
        let path = format!("{parent}doudou-{}", relay::random_token()?);
        let _folder = if is_abstract {
            None
        } else {
            std::fs::create_dir(&path)?;
            Some(Folder(path.clone().into()))
        };

        // sqlx takes the path of a directory, and appends the socket's name as libpq does.
        let listener = tokio::net::UnixListener::bind(format!("{path}/.s.PGSQL.{port}"))?;
        Ok((Self::Unix { listener, _folder }, path))
    }

    async fn accept(&self) -> io::Result<Box<dyn Stream>> {
        match self {
            #[cfg(unix)]
            Self::Unix { listener, .. } => Ok(Box::new(listener.accept().await?.0)),
            Self::Tcp(listener) => {
                let (client, _) = listener.accept().await?;
                let _ = client.set_nodelay(true);
                Ok(Box::new(client))
            }
        }
    }

    /// Accepts local clients until one presents `token` in its `StartupMessage`. Returns that
    /// client, and its `StartupMessage` with the token removed.
    async fn admit(self, token: &str) -> io::Result<(Box<dyn Stream>, Vec<u8>)> {
        // The clients are read concurrently, so that one that sends nothing can't block sqlx.
        let mut clients = FuturesUnordered::new();
        let greet = |mut client: Box<dyn Stream>| async move {
            let (startup, given) = read_startup(&mut client).await.ok()?;
            relay::check_token(&given, token).ok()?;
            Some((client, startup))
        };
        loop {
            tokio::select! {
                client = self.accept() => clients.push(greet(client?)),
                Some(greeted) = clients.next() => if let Some(admitted) = greeted {
                    return Ok(admitted);
                },
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    #[tokio::test]
    async fn only_the_client_with_the_token_is_admitted() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut clients = vec![TcpStream::connect(address).await.unwrap()];
        for (token, name) in [("a", "other"), ("b", "own")] {
            let startup = format!("\0\x03\0\0application_name\0{}{name}\0\0", token.repeat(32));
            let mut client = TcpStream::connect(address).await.unwrap();
            client.write_u32(startup.len() as u32 + 4).await.unwrap();
            client.write_all(startup.as_bytes()).await.unwrap();
            clients.push(client);
        }
        let (_, startup) = LocalListener::Tcp(listener).admit(&"b".repeat(32)).await.unwrap();
        assert!(startup.ends_with(b"application_name\0own\0\0"));
    }
}
