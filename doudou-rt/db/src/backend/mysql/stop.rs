//! Ends a session on the server after its socket was closed.
//!
//! A session that waits for a lock does not notice that its client is gone. It would stay, and
//! apply its statement later. So the connection that replaces it kills it first.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};
use tokio::time::{sleep, timeout};

use super::errors;
use super::link::MySqlLink;
use super::server::Server;

/// The pause that lets a short statement end by itself, and between two looks at a session.
const PAUSE: Duration = Duration::from_millis(10);
/// The time after which a server that does not answer is taken for lost.
const LIMIT: Duration = Duration::from_secs(3);

/// Lets one replacement connect at a time. Holds the time at which the server was last lost.
pub(super) type Turn = tokio::sync::Mutex<Option<Instant>>;

/// A session as the process list shows it. Another server, or this one after a restart, may have
/// the same id, but not for the same port of the client.
pub(super) struct Identity {
    id: u64,
    host: String,
}

/// Returns `None` behind a proxy that hides the session.
pub(super) async fn identify(link: &mut MySqlConnection) -> Option<Identity> {
    let sql = "SELECT id, host FROM information_schema.processlist WHERE id = CONNECTION_ID()";
    let row = link.fetch_all(sql).await.ok()?.pop()?;
    Some(Identity { id: row.try_get_unchecked(0).ok()?, host: row.try_get_unchecked(1).ok()? })
}

/// Completes when a session has ended or its server is lost. Returns the replacement.
pub(super) async fn stop(server: Arc<Server>, session: Identity) -> Option<MySqlLink> {
    let mut pause = PAUSE;
    loop {
        let start = Instant::now();
        sleep(pause).await;
        let mut lost_at = server.stopping.lock().await;
        if lost_at.is_some_and(|lost_at| lost_at > start) {
            return None;
        }
        match timeout(LIMIT, kill(&server, &session)).await {
            Ok(Ok(Some(replacement))) => return Some(replacement),
            // The session is rolling back, or takes the last connection that the server allows.
            Ok(Ok(None)) => {}
            Ok(Err(error)) if errors::is_full(&error) => {}
            _ => {
                *lost_at = Some(Instant::now());
                server.retire();
                return None;
            }
        }
        pause = Duration::from_secs(1).min(pause * 4);
    }
}

/// Kills a session from a new connection. Returns that, unless the session is slow to end.
async fn kill(server: &Arc<Server>, session: &Identity) -> sqlx::Result<Option<MySqlLink>> {
    let (mut link, id) = (server.log_in().await?, session.id);
    for round in 0..20 {
        let sql = format!("SELECT host FROM information_schema.processlist WHERE id = {id}");
        let row = link.inner.fetch_all(AssertSqlSafe(sql)).await?.pop();
        if row.is_none_or(|row| row.try_get_unchecked(0).ok() != Some(&*session.host)) {
            return Ok(Some(link));
        }
        if round == 0 {
            // This fails if the session has just ended.
            let _ = link.inner.execute(AssertSqlSafe(format!("KILL {id}"))).await;
        }
        sleep(PAUSE).await;
    }
    sqlx::Connection::close(link.inner).await.map(|()| None)
}
