//! TCP keepalives, with which a client notices that its server has vanished.
//!
//! sqlx neither sets them nor exposes its socket. So the driver connects to an abstract Unix socket,
//! and a task copies its bytes to a TCP socket of our own. TLS passes through unchanged.

use std::io;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

/// The settings of TCP keepalives. Each is `None` unless the connection string gives it.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Keepalives {
    /// The idle time before the first probe, in seconds.
    pub(crate) idle: Option<u32>,
    /// The time between two probes, in seconds.
    pub(crate) interval: Option<u32>,
    /// The number of unanswered probes after which the connection counts as lost.
    pub(crate) count: Option<u32>,
}

impl Keepalives {
    /// The values that are used unless others are given.
    pub(crate) const USUAL_IDLE: u32 = 60;
    pub(crate) const USUAL_INTERVAL: u32 = 10;
    pub(crate) const USUAL_COUNT: u32 = 6;
    /// The largest values that Linux accepts.
    const MAX_SECONDS: u32 = 32_767;
    const MAX_COUNT: u32 = 127;

    /// Turns keepalives on for a socket. A value that is missing or 0 gets the usual one.
    pub(super) fn set(self, stream: &TcpStream) {
        let given_or =
            |given: Option<u32>, usual: u32| given.filter(|value| *value > 0).unwrap_or(usual);
        let idle = given_or(self.idle, Self::USUAL_IDLE).min(Self::MAX_SECONDS);
        let interval = given_or(self.interval, Self::USUAL_INTERVAL).min(Self::MAX_SECONDS);
        let count = given_or(self.count, Self::USUAL_COUNT).min(Self::MAX_COUNT);

        let probes = TcpKeepalive::new()
            .with_time(Duration::from_secs(idle.into()))
            .with_interval(Duration::from_secs(interval.into()))
            .with_retries(count);
        // A sandbox that lacks these options must still be able to connect.
        let _ = SockRef::from(stream).set_tcp_keepalive(&probes);
    }

    /// Connects to a server, and returns a name at which this process can take that connection once.
    /// The socket's path is the name followed by `suffix`.
    ///
    /// Returns `None` if abstract sockets are not available.
    #[cfg(target_os = "linux")]
    pub(crate) async fn tunnel(
        self,
        host: &str,
        port: u16,
        suffix: &str,
    ) -> io::Result<Option<String>> {
        let name = format!("\0doudou-{}", super::random_token()?);
        let Ok(listener) = tokio::net::UnixListener::bind(format!("{name}{suffix}")) else {
            return Ok(None);
        };
        let server = TcpStream::connect((host, port)).await?;
        server.set_nodelay(true)?;
        self.set(&server);

        tokio::spawn(async move {
            // The time limit frees both sockets if the driver never connects.
            let accepted =
                tokio::time::timeout(Duration::from_mins(1), accept_own_process(listener)).await;
            if let Ok(Ok(client)) = accepted {
                super::carry(client, server).await;
            }
        });
        Ok(Some(name))
    }

    #[cfg(not(target_os = "linux"))]
    pub(crate) async fn tunnel(self, _: &str, _: u16, _: &str) -> io::Result<Option<String>> {
        Ok(None)
    }
}

/// Waits for a client of this process, and drops all others. An abstract socket has no permissions,
/// so any process may connect to it.
#[cfg(target_os = "linux")]
async fn accept_own_process(
    listener: tokio::net::UnixListener,
) -> io::Result<tokio::net::UnixStream> {
    loop {
        let (client, _) = listener.accept().await?;
        if client.peer_cred()?.pid() == Some(std::process::id().cast_signed()) {
            return Ok(client);
        }
    }
}
