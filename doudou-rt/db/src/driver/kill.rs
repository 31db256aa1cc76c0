//! Cancels a statement, or ends a session, from another connection.
//!
//! The session of a dropped write is killed by the connection that replaces it, so the pool
//! reserves no place for that.

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use tokio::time::{sleep, timeout};

use super::physical::{Cancel, PhysicalConnection};
use super::remote::{Kill, Server, Sighting, Tenure};

/// The pause that lets a short statement end by itself, and between two looks at a session.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The time after which a server that does not answer is taken for lost.
const KILL_TIMEOUT: Duration = Duration::from_secs(3);
/// The most logins with which a session is sought and ended. They are up to a second apart.
const MAX_LOGINS: u32 = 20;
/// The most times that one login repeats the kill while the session still exists.
const MAX_KILLS_PER_LOGIN: u32 = 20;

/// Implements [`PhysicalConnection::canceller`].
pub(crate) fn canceller<S: Server>(session: &S::Identity) -> Arc<dyn Cancel> {
    Arc::new(Canceller::<S>(session.clone()))
}

struct Canceller<S: Server>(S::Identity);

impl<S: Server> Cancel for Canceller<S> {
    fn cancel<'a>(&'a self, through: &'a mut dyn PhysicalConnection) -> BoxFuture<'a, bool> {
        let physical =
            (through as &mut dyn Any).downcast_mut().expect("a pool has one type of connection");
        Box::pin(async move {
            matches!(S::kill(physical, &self.0, Kill::Statement).await, Ok(Sighting::Present))
        })
    }
}

/// Implements [`PhysicalConnection::stop`] for a session whose socket was closed.
///
/// A session that waits for a lock does not notice that its client is gone. It would stay, and
/// apply its statement later. So the connection that replaces it kills it first.
pub(crate) async fn stop<S: Server>(
    server: Arc<S>,
    session: S::Identity,
    tenure: Tenure,
) -> Option<Box<dyn PhysicalConnection>> {
    let remote = server.remote();
    let mut pause = POLL_INTERVAL;
    for _ in 0..MAX_LOGINS {
        let start = Instant::now();
        sleep(pause).await;
        let mut lost_at = remote.stopping.lock().await;
        if lost_at.is_some_and(|lost_at| lost_at > start) {
            // Another replacement has just found that the server is lost.
            return None;
        }

        match timeout(KILL_TIMEOUT, replace(&server, &session)).await.unwrap_or(Stop::Lost) {
            // Another login may reach the session's server, unless a restart or a failover has
            // retired the session.
            Stop::Elsewhere(physical) if !remote.has_retired(&tenure) => physical.close().await,
            Stop::Done(replacement) | Stop::Elsewhere(replacement) => return Some(replacement),
            Stop::Pending => pause = Duration::from_secs(1).min(pause * 4),
            Stop::Lost => {
                *lost_at = Some(Instant::now());
                remote.retire();
                return None;
            }
        }
    }
    let name = &remote.name;
    doudou_text::log!(WARN, "cannot end a session of {name}; its statement may still be running");
    None
}

/// The result of one attempt to replace a session.
enum Stop {
    /// The session has ended, or a proxy hides it. This holds the connection that replaces it.
    Done(Box<dyn PhysicalConnection>),
    /// The login has reached another server.
    Elsewhere(Box<dyn PhysicalConnection>),
    /// The session is rolling back, or takes the last connection that the server allows.
    Pending,
    /// The server has failed the login or the kill, or has not answered in time.
    Lost,
}

/// Logs in, and kills `session` through the new connection.
async fn replace<S: Server>(server: &Arc<S>, session: &S::Identity) -> Stop {
    let mut physical = match server.log_in(server.remote().tenure()).await {
        Ok(physical) => Box::new(physical),
        Err(refusal) => return if refusal.is_full { Stop::Pending } else { Stop::Lost },
    };
    for _ in 0..MAX_KILLS_PER_LOGIN {
        match S::kill(&mut physical, session, Kill::Session).await {
            Ok(Sighting::Present) => sleep(POLL_INTERVAL).await,
            Ok(Sighting::Absent) => return Stop::Done(physical),
            Ok(Sighting::Elsewhere) => return Stop::Elsewhere(physical),
            Err(_) => return Stop::Lost,
        }
    }
    physical.close().await;
    Stop::Pending
}
