//! The protocol's `CancelRequest`. Unlike `pg_cancel_backend`, it needs no session, so it passes a
//! pooler whose sessions are all busy.

use std::fmt;
use std::time::Duration;

use sqlx::postgres::PgSslMode;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::relay::framed;
use super::{Opened, Options, dial};

/// The code that takes the place of the protocol version.
const CODE: u32 = 80_877_102;
/// The time limit for sending the request and for the server to handle it.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(1);

/// The means to cancel the running statement of one connection.
pub struct CancelRequest {
    message: Vec<u8>,
    server: Options,
    mode: PgSslMode,
}

impl CancelRequest {
    /// Returns `None` without a shared socket, because sqlx keeps the key to itself.
    pub fn of(opened: &Opened) -> Option<Self> {
        let key = opened.shared_socket.as_ref()?.cancel_key()?;
        let message = framed(&[&CODE.to_be_bytes(), &*key].concat());
        Some(Self { message, server: opened.server.clone(), mode: opened.driver.0.get_ssl_mode() })
    }

    /// Sends the request, and waits up to a second until the server has handled it, which it shows
    /// only by closing the connection.
    pub async fn send(&self) {
        let exchange = async {
            let mut socket =
                dial::open(self.mode, &self.server, &self.server.hosts[0]).await.ok()?;
            socket.write_all(&self.message).await.ok()?;
            socket.flush().await.ok()?;
            socket.read_u8().await.err()
        };
        let _ = tokio::time::timeout(CANCEL_TIMEOUT, exchange).await;
    }
}

/// Omits the key.
impl fmt::Debug for CancelRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CancelRequest")
    }
}
