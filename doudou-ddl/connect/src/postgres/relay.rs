//! The PostgreSQL handshake of the TLS relay, a local proxy to which sqlx connects in plain text
//! and which connects to the server with TLS.
//!
//! sqlx authenticates to the relay with a token at the start of its `application_name`. The relay
//! removes the token and forwards everything else, so sqlx itself answers the server's password
//! request.

use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::error::{self, RELAY_FAILURE};
use super::options::{Host, Options};
use super::tls::Mode;
use crate::relay::{self, Handshake, Relay, Route, Stream, TOKEN_LENGTH};

/// The message that asks a server for TLS: its length, and the code 80877103.
pub(super) const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// Maximum size in bytes of a `StartupMessage` that the server accepts.
const LONGEST: u32 = 10_000;

pub(super) fn route_to(options: &Options, host: &Host) -> Route {
    let tls = &options.tls;
    Route {
        host: host.name.trim_matches(['[', ']']).to_owned(),
        address: host.address,
        port: host.port,
        socket: host.is_socket().then(|| format!("{}/.s.PGSQL.{}", host.name, host.port).into()),
        ca: tls.ca.clone().unwrap_or_default(),
        identity: tls.certificate.clone().zip(tls.key.clone()),
        checks_name: tls.mode == Mode::VerifyFull,
        timeout: options.connect_timeout,
        keepalives: options.keepalives,
    }
}

/// Returns the sqlx options, changed to connect to the local TLS relay that serves `route`.
pub(super) fn route(driver: PgConnectOptions, route: Route) -> io::Result<PgConnectOptions> {
    let relay = Relay::of::<Startup>(route)?;
    let name = format!("{}{}", relay.token, driver.get_application_name().unwrap_or_default());
    let driver = driver.hostaddr(Ipv4Addr::LOCALHOST).port(relay.port);
    Ok(driver.ssl_mode(PgSslMode::Disable).application_name(&name))
}

struct Startup;

impl Handshake for Startup {
    async fn run(client: &mut TcpStream, relay: &Relay) -> Option<Box<dyn Stream>> {
        let error = match tokio::time::timeout(relay.route.timeout, start(client, relay)).await {
            Ok(Ok(server)) => return Some(server),
            Ok(Err(error)) => error,
            Err(_elapsed) => sqlx::Error::Io(io::Error::from(ErrorKind::TimedOut)),
        };

        // sqlx learns the cause from an `ErrorResponse`, as if the server had sent it. Its fields
        // are the severity, the SQLSTATE and the message.
        let cause = error::describe(&error);
        let fields = format!("SFATAL\0C{RELAY_FAILURE}\0M{cause}\0\0");
        let message = [b"E", &framed(fields.as_bytes())[..]].concat();
        let _ = client.write_all(&message).await;
        None
    }
}

/// Reads sqlx's `StartupMessage`. Returns the message with the token removed from
/// `application_name`, and the token.
pub(super) async fn read_startup(client: &mut impl Stream) -> io::Result<(Vec<u8>, Vec<u8>)> {
    let length = client.read_u32().await?.clamp(8, LONGEST);
    let mut startup = vec![0; length as usize - 4];
    client.read_exact(&mut startup).await?;

    // A message without `application_name` gives an empty token, which is refused later.
    let token_start = token_position(&startup).unwrap_or(startup.len());
    let token_end = startup.len().min(token_start + TOKEN_LENGTH);
    let token = startup.drain(token_start..token_end).collect();
    Ok((framed(&startup), token))
}

/// Checks the client's token, connects to the server with TLS, and forwards the `StartupMessage`.
async fn start(client: &mut TcpStream, relay: &Relay) -> sqlx::Result<Box<dyn Stream>> {
    let (startup, token) = read_startup(client).await?;
    relay.admit(&token)?;

    let mut server = relay.route.connect().await?;
    server.write_all(&SSL_REQUEST).await?;
    if server.read_u8().await? != b'S' {
        return Err(sqlx::Error::Tls(error::NO_TLS.into()));
    }
    let mut server = relay::encrypt(server, &relay.route).await?;
    server.write_all(&startup).await?;
    server.flush().await?;
    Ok(Box::new(server))
}

/// Returns the offset of the value of `application_name` in a `StartupMessage`. The message has a
/// four-byte protocol version, followed by NUL-terminated names and values.
fn token_position(startup: &[u8]) -> Option<usize> {
    let mut position = 4;
    let mut texts = startup[position..].split_inclusive(|byte| *byte == 0);
    loop {
        let name = texts.next()?;
        position += name.len();
        if name == b"application_name\0" {
            return Some(position);
        }
        position += texts.next()?.len();
    }
}

/// Prefixes a message body with its four-byte length, which counts itself.
pub(super) fn framed(body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32 + 4).to_be_bytes(), body].concat()
}
