//! Verifies the undocumented behaviour of sqlx on which a [`SharedSocket`] relies.
//!
//! With the pipeline, sqlx runs no typed query. It still logs in, constructs errors and serves
//! `db.sqlx()`, on the same session:
//!
//! ```text
//! doudou-db ────────────────────────▶ shared socket ──▶ PostgreSQL
//! sqlx ──▶ local socket ──▶ relay task ──▶┘
//! ```
//!
//! | assumption | needed to |
//! |---|---|
//! | A socket path and `application_name` pass through unchanged. | recognise sqlx on the local socket |
//! | `ping` sends one message, and accepts a replayed error and transaction status in response. | return sqlx's own error type |
//! | `ping` reads all pending responses before its own. | take the socket back after a failed query, and replay one error after another |
//! | An idle connection sends nothing. | keep the two writers apart |
//!
//! A patch release of sqlx may change any of these. So each pool tests them before its first
//! connection, and falls back to plain sqlx with a warning if one fails.
//!
//! The test runs the real sqlx against a scripted server in memory. So it costs no network round
//! trip, leaves no error in the database's log, and never mistakes a network failure for a change
//! in sqlx.

use std::time::Duration;

use futures_util::FutureExt as _;
use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{ConnectOptions as _, Connection as _, Executor as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

use super::options::Host;
use super::relay::framed;
use super::{SharedSocket, dial, error};

/// Timeout of each step of the self-test. An incompatible sqlx could otherwise wait forever for a
/// message.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
const AUTHENTICATION_OK: &[u8] = b"R\0\0\0\x08\0\0\0\0";
const READY_FOR_QUERY: &[u8] = b"Z\0\0\0\x05I";
const SQL_STATE: &str = "23505";

/// Checks that the linked version of sqlx can share its socket with a pipeline.
///
/// # Errors
/// Fails with a description of the first assumption that doesn't hold.
pub async fn verify_driver() -> Result<(), String> {
    let login = step(Session::log_in().map(Some))
        .await
        .ok_or("it doesn't log in through a local socket")?;
    let mut session = login.map_err(|error| format!("it can't use a local socket ({error})"))?;
    step(session.replay()).await.ok_or("its `ping` doesn't accept replayed messages")?;
    step(session.drain()).await.ok_or("its `ping` doesn't read pending responses")?;
    Ok(step(session.close()).await.ok_or("it sends unexpected messages")?)
}

/// Runs one check. Returns `None` if it fails or times out.
async fn step<T>(check: impl Future<Output = Option<T>>) -> Option<T> {
    tokio::time::timeout(STEP_TIMEOUT, Box::pin(check)).await.ok()?
}

fn error_response() -> Vec<u8> {
    [b"E", &*framed(format!("SERROR\0C{SQL_STATE}\0Mself-test\0\0").as_bytes())].concat()
}

/// A test connection: sqlx, the shared socket, and the scripted server's end. Each check returns
/// `None` if sqlx behaves unexpectedly.
struct Session {
    driver: PgConnection,
    shared_socket: SharedSocket,
    server: DuplexStream,
}

impl Session {
    async fn log_in() -> sqlx::Result<Self> {
        let (socket, mut server) = tokio::io::duplex(1 << 16);
        let host = Host { name: "localhost".to_owned(), address: None, port: 5432 };
        let options = PgConnectOptions::new_without_pgpass().host(&host.name).port(host.port);
        let options = options.disable_statement_logging();

        // The server's answers are written in advance, and sqlx's `StartupMessage` is discarded
        // afterwards.
        server.write_all(&[AUTHENTICATION_OK, READY_FOR_QUERY].concat()).await?;
        let (driver, shared_socket) = dial::log_in(options, Box::new(socket), &host).await?;
        skip_body(&mut server).await?;
        Ok(Self { driver, shared_socket, server })
    }

    /// Checks that sqlx returns a replayed `ErrorResponse` as its own error type, also directly
    /// after another one, and that the next replay succeeds.
    async fn replay(&mut self) -> Option<()> {
        for _ in 0..2 {
            let replayed =
                self.shared_socket.replay(&mut self.driver, &error_response(), b'E').await;
            if !error::has_state(&replayed.err()?, SQL_STATE) {
                return None;
            }
        }
        self.shared_socket.replay(&mut self.driver, &[], b'T').await.ok()
    }

    /// Checks that after a failed query, sqlx's `ping` reads the query's `ReadyForQuery` and then its
    /// own response. Otherwise the pipeline would mistake that response for its own.
    async fn drain(&mut self) -> Option<()> {
        // The server answers the `Query` with an error, and holds its `ReadyForQuery` back.
        let failure = error_response();
        let fail = answer(&mut self.server, b'Q', &failure);
        let (result, sent) = tokio::join!(self.driver.execute("SELECT"), fail);
        if sent.is_none() || result.is_ok() {
            return None;
        }

        // The ping's `Sync` gets an error, which sqlx sees only if it reads past the first message.
        let responses = [READY_FOR_QUERY, &*failure, READY_FOR_QUERY].concat();
        let respond = answer(&mut self.server, b'S', &responses);
        let (result, sent) = tokio::join!(self.shared_socket.drain(&mut self.driver), respond);
        sent?;
        error::has_state(&result.err()?, SQL_STATE).then_some(())
    }

    /// Checks that an idle sqlx sends nothing: the next message that the server gets must be the
    /// `Terminate` of `close`.
    async fn close(mut self) -> Option<()> {
        self.shared_socket.drain(&mut self.driver).await.ok()?;
        self.driver.close().await.ok()?;
        (self.server.read_u8().await.ok()? == b'X').then_some(())
    }
}

/// Plays the server for one message: reads it, and sends `response`. Returns `None` if the message's
/// type isn't `expected_type`.
async fn answer(server: &mut DuplexStream, expected_type: u8, response: &[u8]) -> Option<()> {
    if server.read_u8().await.ok()? != expected_type {
        return None;
    }
    skip_body(server).await.ok()?;
    server.write_all(response).await.ok()
}

/// Reads and discards the length and the body of a message that sqlx has sent.
async fn skip_body(server: &mut DuplexStream) -> std::io::Result<u64> {
    let length = server.read_u32().await?.saturating_sub(4);
    tokio::io::copy(&mut server.take(length.into()), &mut tokio::io::sink()).await
}

#[cfg(test)]
mod tests {
    #[tokio::test]
    async fn the_locked_version_of_sqlx_passes() {
        assert_eq!(super::verify_driver().await, Ok(()));
    }
}
