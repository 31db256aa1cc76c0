//! Identifies a session, so that a `KILL` can hit no other.

use sqlx::mysql::{MySqlDatabaseError, MySqlRow};
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use super::physical::MySqlPhysical;
use super::session::Variables;
use crate::driver::errors::warn_once;
use crate::driver::remote::{Activity, Kill, SessionId, Sighting};

/// `ER_NO_SUCH_THREAD`.
const UNKNOWN_SESSION: u16 = 1094;

/// A session as the process list shows it. After a restart, its server may use the same id again,
/// but not for the same port of the client.
#[derive(Clone)]
pub(super) struct Identity {
    id: u64,
    host: String,
    server: String,
}

impl Identity {
    /// Returns `None` if the process list doesn't show the session.
    pub(super) async fn of(physical: &mut MySqlConnection, variables: &Variables) -> Option<Self> {
        if variables.may_be_shared {
            // MySQL Router passes an idle session to another client, with the same id and host,
            // unless it has a user variable. Only other proxies refuse the statement.
            let _ = physical.execute("SET @doudou_session = NULL").await;
        }

        // MariaDB has no `server_uuid`, and skips a comment with this version.
        let sql = "SELECT id, host, CONCAT_WS(' ', @@hostname, @@port, @@server_id /*!50700 , @@server_uuid */) \
                   FROM information_schema.processlist WHERE id = CONNECTION_ID()";
        let Some(row) = physical.fetch_all(sql).await.ok().and_then(|mut rows| rows.pop()) else {
            warn_of("`information_schema.processlist` doesn't show the session");
            return None;
        };
        let text = |index| row.try_get_unchecked(index).ok();
        Some(Self { id: row.try_get_unchecked(0).ok()?, host: text(1)?, server: text(2)? })
    }

    pub(super) fn session(&self) -> SessionId {
        SessionId::new(&self.server, self.id)
    }

    pub(super) async fn kill(
        &self,
        through: &mut MySqlPhysical,
        extent: Kill,
    ) -> sqlx::Result<Sighting> {
        let Self { id, host, server } = self;
        if is_proxied(through).await? {
            warn_of("a proxy refuses `KILL`, or gives the sessions ids of its own");
            return Ok(Sighting::Absent);
        }
        if through.identity.as_ref().is_none_or(|own| own.server != *server) {
            return Ok(Sighting::Elsewhere);
        }
        let sql = format!("SELECT host FROM information_schema.processlist WHERE id = {id}");
        let row = through.inner.fetch_all(AssertSqlSafe(sql)).await?.pop();
        if row.is_none_or(|row| row.try_get_unchecked(0).ok() != Some(&**host)) {
            return Ok(Sighting::Absent);
        }
        let part = if extent == Kill::Statement { "QUERY " } else { "" };
        // This fails if the session has just ended.
        let _ = through.inner.execute(AssertSqlSafe(format!("KILL {part}{id}"))).await;
        Ok(Sighting::Present)
    }
}

/// Implements `PhysicalConnection::activity`. The state of each wait for a table or a schema has this prefix.
pub(super) async fn activity(physical: &mut MySqlConnection) -> sqlx::Result<Vec<Activity>> {
    let sql = "SELECT id, (state LIKE 'Waiting for %') IS TRUE FROM information_schema.processlist \
               WHERE command IN ('Query', 'Prepare', 'Execute') AND id <> CONNECTION_ID()";
    let read = |row: &MySqlRow| {
        Ok(Activity { id: row.try_get_unchecked(0)?, is_blocked: row.try_get_unchecked(1)? })
    };
    physical.fetch_all(sql).await?.iter().map(read).collect()
}

/// Whether a proxy refuses a `KILL`, or would take its id for that of one of its own sessions.
async fn is_proxied(physical: &mut MySqlPhysical) -> sqlx::Result<bool> {
    // ProxySQL answers exactly this text with its own name.
    let row = physical.inner.fetch_all("select @@version_comment limit 1").await?.pop();
    let comment = row.and_then(|row| row.try_get_unchecked::<String, _>(0).ok());
    if physical.variables.product.is_vitess || comment.is_some_and(|text| text.contains("ProxySQL"))
    {
        return Ok(true);
    }
    // No session has the id 2^32, or 0 if that is truncated. A server says so, while MaxScale
    // reports a success for every id.
    match physical.inner.execute("KILL QUERY 4294967296").await {
        // TiDB does so too, although the ids are its own sessions'.
        Ok(_) => Ok(!physical.variables.product.is_tidb),
        Err(sqlx::Error::Database(error)) => {
            let error = error.try_downcast_ref::<MySqlDatabaseError>();
            Ok(error.is_none_or(|error| error.number() != UNKNOWN_SESSION))
        }
        Err(error) => Err(error),
    }
}

fn warn_of(cause: &str) {
    warn_once(format!(
        "cannot cancel statements, because {cause}; one that is given up only loses its \
         connection, so make the proxy or the server end the statements of closed connections"
    ));
}
