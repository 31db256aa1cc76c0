//! Connects with TLS to a server that only the CA file may vouch for.
//!
//! sqlx always trusts the system's roots too, and accepts neither a verifier nor a stream. So the
//! driver connects without TLS to a loopback port of this process, and a relay continues from
//! there with TLS. A relay has a thread of its own and lasts as long as the process, because a pool
//! may connect at any time. It serves only clients that know its random token.

mod handshake;
mod trust;

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use tokio::net::TcpStream;
use tokio_rustls::rustls::crypto::ring;

use super::ConnectOptions;
pub(super) use handshake::failure;

struct Relay {
    /// The server and the TLS settings, without an account.
    target: ConnectOptions,
    port: u16,
    token: String,
}

/// Returns `driver`, changed to connect through the relay for `options`.
pub(super) fn route(
    driver: MySqlConnectOptions,
    options: &ConnectOptions,
) -> io::Result<MySqlConnectOptions> {
    static RELAYS: Mutex<Vec<Arc<Relay>>> = Mutex::new(Vec::new());
    let (user, schema) = Default::default();
    let target = ConnectOptions { user, password: None, schema, ..options.clone() };
    let mut relays = RELAYS.lock().unwrap_or_else(PoisonError::into_inner);
    let relay = match relays.iter().find(|relay| relay.target == target) {
        Some(relay) => Arc::clone(relay),
        None => {
            let relay = start(target).map_err(|error| {
                io::Error::other(format!("a CA file needs a port on 127.0.0.1: {error}"))
            })?;
            relays.push(Arc::clone(&relay));
            relay
        }
    };
    let driver = driver.host("127.0.0.1").port(relay.port).ssl_mode(MySqlSslMode::Disabled);
    Ok(driver.username(&handshake::ticket(&relay.token, options)))
}

fn start(target: ConnectOptions) -> io::Result<Arc<Relay>> {
    let mut random = [0; 16];
    let filled = ring::default_provider().secure_random.fill(&mut random);
    filled.map_err(|_| io::Error::other("the system has no random numbers"))?;
    let token = format!("{:032x}", u128::from_ne_bytes(random));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    let relay = Arc::new(Relay { target, port: listener.local_addr()?.port(), token });
    let (shared, (started, result)) = (Arc::clone(&relay), std::sync::mpsc::channel());
    let run = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        io::Result::Ok((runtime, listener))
    };
    std::thread::Builder::new().name("database-tls".to_owned()).spawn(move || match run() {
        Ok((runtime, listener)) => {
            let _ = started.send(Ok(()));
            runtime.block_on(accept(listener, shared));
        }
        Err(error) => drop(started.send(Err(error))),
    })?;
    result.recv().map_err(io::Error::other)?.map(|()| relay)
}

async fn accept(listener: tokio::net::TcpListener, relay: Arc<Relay>) {
    loop {
        match listener.accept().await {
            Ok((client, _)) => drop(tokio::spawn(serve(client, Arc::clone(&relay)))),
            // The process may be out of file descriptors for a while.
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

/// Carries one connection until either side closes it.
async fn serve(mut client: TcpStream, relay: Arc<Relay>) {
    let _ = client.set_nodelay(true);
    let Some(server) = handshake::run(&mut client, &relay.target, &relay.token).await else {
        return;
    };
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = tokio::io::split(server);
    tokio::select! {
        _ = tokio::io::copy(&mut from_client, &mut to_server) => {}
        _ = tokio::io::copy(&mut from_server, &mut to_client) => {}
    }
}
