//! Opens the connections of a pool, and kills the sessions of those that were given up.

use std::sync::Arc;
use std::time::Duration;

use doudou_schema::mysql::database::connect_with_keepalives;
use sqlx::mysql::MySqlConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Executor as _, MySqlConnection, Row as _};
use tokio::time::timeout;

use super::link::MySqlLink;
use super::{errors, handwritten, session};
use crate::driver::remote::{self, Kill, Refusal, Remote, Tenure};
use crate::driver::{Search, StoredCode};
use crate::sql::tokens;

pub(super) struct Server {
    pub(super) remote: Remote,
    pub(super) driver: MySqlConnectOptions,
    pub(super) connect_timeout: Duration,
    pub(super) sends_keepalives: bool,
}

/// A session as the process list shows it. Another server, or this one after a restart, may have
/// the same id, but not for the same port of the client.
#[derive(Clone)]
pub(super) struct Identity {
    id: u64,
    host: String,
}

/// Returns `None` behind a proxy that hides the session.
async fn identify(link: &mut MySqlConnection) -> Option<Identity> {
    let sql = "SELECT id, host FROM information_schema.processlist WHERE id = CONNECTION_ID()";
    let row = link.fetch_all(sql).await.ok()?.pop()?;
    Some(Identity { id: row.try_get_unchecked(0).ok()?, host: row.try_get_unchecked(1).ok()? })
}

impl remote::Server for Server {
    type Link = MySqlLink;
    type Identity = Identity;

    fn remote(&self) -> &Remote {
        &self.remote
    }

    async fn log_in(self: &Arc<Self>, tenure: Tenure) -> Result<MySqlLink, Refusal> {
        let open = async {
            let mut inner = match self.sends_keepalives {
                true => Box::pin(connect_with_keepalives(&self.driver)).await?,
                false => self.driver.connect().await?,
            };
            let variables = session::set_up(&mut inner).await?;
            let identity = identify(&mut inner).await;
            self.remote.note_role(variables.is_read_only);
            Ok(MySqlLink::new(inner, Arc::clone(self), variables, identity, tenure))
        };
        let late = |_| Err(sqlx::Error::Io(std::io::ErrorKind::TimedOut.into()));
        timeout(self.connect_timeout, open).await.unwrap_or_else(late).map_err(|error| Refusal {
            message: error.to_string(),
            is_full: errors::is_full(&error),
            may_pass: errors::may_pass(&error),
        })
    }

    /// The server doesn't enforce `READS SQL DATA`, and its triggers can't skip a row.
    fn search(code: StoredCode<'_>) -> Option<Search> {
        let StoredCode::Functions(sql) = code else { return None };
        let query = "SELECT routine_name FROM information_schema.routines \
                     WHERE routine_type = 'FUNCTION' AND routine_name IN";
        remote::search_calls(query, &tokens::split(sql, handwritten::SYNTAX))
    }

    async fn kill(
        link: &mut MySqlLink,
        Identity { id, host }: &Identity,
        extent: Kill,
    ) -> sqlx::Result<bool> {
        let sql = format!("SELECT host FROM information_schema.processlist WHERE id = {id}");
        let row = link.inner.fetch_all(AssertSqlSafe(sql)).await?.pop();
        let exists = row.is_some_and(|row| row.try_get_unchecked(0).ok() == Some(&**host));
        if exists {
            let part = if extent == Kill::Statement { "QUERY " } else { "" };
            // This fails if the session has just ended.
            let _ = link.inner.execute(AssertSqlSafe(format!("KILL {part}{id}"))).await;
        }
        Ok(exists)
    }
}
