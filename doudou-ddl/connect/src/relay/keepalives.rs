//! TCP keepalives, with which a client notices that its server has vanished.
//!
//! sqlx neither sets them nor exposes its socket. So the driver connects to an abstract Unix socket,
//! and a task copies its bytes to a TCP socket of our own. TLS passes through unchanged.

use std::io;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

/// The idle time and the interval in seconds, and the number of probes, where they are given.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Keepalives(pub(crate) [Option<u32>; 3]);

impl Keepalives {
    /// The values that are used unless others are given.
    pub(crate) const USUAL: [u32; 3] = [60, 10, 6];
    /// The largest values that Linux accepts.
    const LARGEST: [u32; 3] = [32_767, 32_767, 127];

    pub(super) fn set(self, stream: &TcpStream) {
        let [idle, interval, count] = [0, 1, 2].map(|at| {
            self.0[at].filter(|given| *given > 0).unwrap_or(Self::USUAL[at]).min(Self::LARGEST[at])
        });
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
        let accept = async move {
            loop {
                // An abstract socket has no permissions.
                let (client, _) = listener.accept().await?;
                if client.peer_cred()?.pid() == Some(std::process::id().cast_signed()) {
                    return io::Result::Ok(client);
                }
            }
        };
        tokio::spawn(async move {
            let accepted = tokio::time::timeout(Duration::from_mins(1), accept).await;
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
