//! The connection phase of MySQL's protocol, between a driver without TLS and a server with it.

use std::io::{self, ErrorKind};
use std::path::Path;

use percent_encoding::{NON_ALPHANUMERIC, percent_decode, utf8_percent_encode};
use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::error::{self, RELAY_FAILURE};
use super::{ConnectOptions, Tls};
use crate::relay::{self, Handshake, Keepalives, Relay, Route, Stream};

/// The first bytes of the packets that end or redirect a login.
const OK: u8 = 0x00;
const AUTH_SWITCH: u8 = 0xfe;
const ERR: u8 = 0xff;
/// The results of the fast path of `caching_sha2_password`.
const FAST_AUTH_SUCCESS: &[u8] = &[1, 3];
const PERFORM_FULL_AUTHENTICATION: &[u8] = &[1, 4];
/// The plugin that wants the password itself over TLS, and an RSA exchange otherwise.
const SHA256_PASSWORD: &[u8] = b"sha256_password\0";

/// `CLIENT_SSL`, in the second byte of the capability flags.
const CLIENT_SSL: u8 = 0x08;
/// The length of an `SSLRequest`, which equals the start of a `HandshakeResponse`.
const SSL_REQUEST: usize = 32;
/// The longest accepted packet, in bytes.
const LONGEST: usize = 1 << 16;

/// The relay's errors have the code of a server that shuts down, and an SQL state of their own.
const FAILURE_CODE: u16 = 1053;

/// Returns `driver`, changed to connect through the relay for `options`.
pub(super) fn route(
    driver: MySqlConnectOptions,
    options: &ConnectOptions,
    ca: &Path,
) -> io::Result<MySqlConnectOptions> {
    let relay = Relay::of::<Login>(Route {
        host: options.host.clone(),
        address: None,
        port: options.port,
        socket: options.socket.clone(),
        ca: ca.to_owned(),
        identity: options.tls_cert.clone().zip(options.tls_key.clone()),
        checks_name: options.tls == Tls::VerifyIdentity,
        timeout: options.connect_timeout,
        keepalives: Some(Keepalives::default()),
    })?;
    let driver = driver.host("127.0.0.1").port(relay.port).ssl_mode(MySqlSslMode::Disabled);
    Ok(driver.username(&ticket(&relay.token, options)))
}

/// Returns the user name for the driver: the token and the account. The relay needs the password,
/// because a driver without TLS doesn't send it when the server asks for it.
fn ticket(token: &str, options: &ConnectOptions) -> String {
    let encode = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
    let password = options.password.as_deref().unwrap_or_default();
    format!("{token}:{}:{}", encode(&options.user), encode(password))
}

/// The account in a [`ticket`]. Each part ends with a NUL, as the protocol sends it.
struct Account {
    user: Vec<u8>,
    password: Vec<u8>,
}

/// Returns the account in a ticket. Fails unless the ticket has the relay's token.
fn read_ticket(ticket: &[u8], relay: &Relay) -> io::Result<Account> {
    let mut parts = ticket.split(|byte| *byte == b':');
    let token = parts.next().unwrap_or_default();
    let user = parts.next().unwrap_or_default();
    let password = parts.next().unwrap_or_default();
    relay.admit(token)?;
    Ok(Account {
        user: percent_decode(user).chain([0]).collect(),
        password: percent_decode(password).chain([0]).collect(),
    })
}

/// One side of the login, with the sequence number of its next packet.
struct Peer<S> {
    stream: S,
    sequence: u8,
}

impl<S: Stream> Peer<S> {
    /// Reads the body of a packet. The header has three bytes of length, and the sequence number.
    async fn read(&mut self) -> io::Result<Vec<u8>> {
        let header = self.stream.read_u32_le().await?;
        let length = (header & 0xff_ffff) as usize;
        if length > LONGEST {
            return Err(malformed());
        }
        self.sequence = header.to_le_bytes()[3].wrapping_add(1);
        let mut packet = vec![0; length];
        self.stream.read_exact(&mut packet).await?;
        Ok(packet)
    }

    async fn write(&mut self, packet: &[u8]) -> io::Result<()> {
        let header = packet.len() as u32 | u32::from(self.sequence) << 24;
        self.sequence = self.sequence.wrapping_add(1);
        self.stream.write_all(&[&header.to_le_bytes(), packet].concat()).await?;
        self.stream.flush().await
    }
}

fn malformed() -> io::Error {
    io::Error::other("the peer doesn't speak MySQL's protocol")
}

struct Login;

impl Handshake for Login {
    async fn run(client: &mut TcpStream, relay: &Relay) -> Option<Box<dyn Stream>> {
        let mut client = Peer { stream: client, sequence: 0 };
        let login = tokio::time::timeout(relay.route.timeout, log_in(&mut client, relay));
        let cause = match login.await {
            Ok(Ok(server)) => return server,
            Ok(Err(cause)) => cause,
            Err(_elapsed) => io::Error::from(ErrorKind::TimedOut),
        };

        // The driver learns the cause from an error packet, as if the server had sent it.
        let text = format!("#{RELAY_FAILURE}{}", error::describe(&cause.into()));
        let packet = [&[ERR][..], &FAILURE_CODE.to_le_bytes(), text.as_bytes()].concat();
        let _ = client.write(&packet).await;
        None
    }
}

/// Logs the driver in, and returns the encrypted stream to the server. Returns `None` if the server
/// refused the client.
async fn log_in(
    client: &mut Peer<&mut TcpStream>,
    relay: &Relay,
) -> io::Result<Option<Box<dyn Stream>>> {
    let mut server = Peer { stream: relay.route.connect().await?, sequence: 0 };
    let greeting = server.read().await?;
    if greeting.first() == Some(&ERR) {
        client.write(&greeting).await?;
        return Ok(None);
    }
    let greeting = greeting_for_driver(greeting)?;
    client.write(&greeting).await?;

    // In the driver's `HandshakeResponse`, a start of fixed length is followed by the user name,
    // which is the ticket.
    let mut response = client.read().await?;
    let (request, rest) = response.split_at_mut_checked(SSL_REQUEST).ok_or_else(malformed)?;
    let ticket_end = rest.iter().position(|byte| *byte == 0).ok_or_else(malformed)?;
    let Account { user, password } = read_ticket(&rest[..ticket_end], relay)?;

    // That start alone, with the flag for TLS, is an `SSLRequest`. The whole response follows over
    // TLS, with the real user in place of the ticket.
    request[1] |= CLIENT_SSL;
    server.write(request).await?;
    let stream: Box<dyn Stream> = Box::new(relay::encrypt(server.stream, &relay.route).await?);
    let mut server = Peer { stream, sequence: server.sequence };
    server.write(&[request, &user[..], &rest[ticket_end + 1..]].concat()).await?;

    // Pass the authentication on until the server accepts or refuses it.
    loop {
        let packet = server.read().await?;
        match &*packet {
            [OK, ..] => return client.write(&packet).await.map(|()| Some(server.stream)),
            [ERR, ..] => return client.write(&packet).await.map(|()| None),
            // The `OK` follows without a reply.
            FAST_AUTH_SUCCESS => {}
            // These two ask for the password itself, which the driver doesn't send without TLS.
            PERFORM_FULL_AUTHENTICATION => server.write(&password).await?,
            [AUTH_SWITCH, plugin @ ..] if plugin.starts_with(SHA256_PASSWORD) => {
                server.write(&password).await?;
            }
            _ => {
                client.write(&packet).await?;
                server.write(&client.read().await?).await?;
            }
        }
    }
}

/// Returns the server's greeting as the driver must see it. Fails if the server offers no TLS.
fn greeting_for_driver(greeting: Vec<u8>) -> io::Result<Vec<u8>> {
    // After the version come its NUL, the connection id, 8 bytes of the nonce and a filler. The
    // capability flags follow.
    let version_end = greeting.iter().position(|byte| *byte == 0).ok_or_else(malformed)?;
    let second_flags_byte = *greeting.get(version_end + 15).ok_or_else(malformed)?;
    if second_flags_byte & CLIENT_SSL == 0 {
        return Err(io::Error::other(error::NO_TLS));
    }

    // The greeting ends with the name of a plugin. With this one, the driver would start an RSA
    // exchange. If it answers for another plugin, the server asks for a switch.
    if let Some(start) = greeting.strip_suffix(SHA256_PASSWORD) {
        return Ok([start, b"mysql_native_password\0"].concat());
    }
    Ok(greeting)
}
