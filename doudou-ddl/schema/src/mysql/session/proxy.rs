//! Migrations behind a proxy: the check of the session, and that of a direct URL.

use doudou_connect::mysql::{self, ConnectOptions, Opened, SessionVariables, session_changes};
use doudou_connect::topology::refuse_or_warn;
use sqlx::Connection as _;

use super::Connection;
use crate::mysql::sql::string;
use crate::plan::Error;

const COMPARING: &str = "comparing the two database URLs";

impl Connection {
    /// Whether a proxy gives the statements of this connection to different sessions.
    pub(crate) async fn is_pooled(&mut self) -> Result<bool, Error> {
        if self.is_pooled.is_none() && !self.session.product.is_distributed() {
            let changes = session_changes(&mut self.batcher).await;
            self.is_pooled =
                Some(changes.map_err(|error| Error::server("checking the session", &error))?);
        }
        Ok(self.is_pooled == Some(true))
    }

    /// Fails if the connection [is pooled](Self::is_pooled), or warns if that is allowed.
    pub(crate) async fn require_own_session(&mut self) -> Result<(), Error> {
        if self.is_pooled().await? {
            self.warn(refuse_or_warn(
                self.allows_unsafe_topology,
                "a proxy gives the statements of one connection to different sessions, so a \
                 migration can't hold its locks",
                "set DB_DIRECT_URL to a URL of the same database without the proxy",
            )?);
        }
        Ok(())
    }

    /// Whether a transaction through `other` reaches this server and this database.
    ///
    /// Names and ids can repeat in another environment, so a lock named by `nonce` marks the server.
    pub(crate) async fn is_reached_by(
        &mut self,
        other: &ConnectOptions,
        nonce: u64,
    ) -> Result<bool, Error> {
        let Opened { mut batcher, session, .. } = mysql::open::<SessionVariables>(other).await?;
        let lock = string(&format!("doudou-ddl:same:{nonce:016x}"));

        // Galera may refuse named locks, but each start of a node has a random id.
        let own_node = self.session.node.galera.as_ref().map(|galera| galera.id.clone());
        let holder = if own_node.is_some() {
            "1".to_owned()
        } else {
            self.query(format!("SELECT GET_LOCK({lock}, 0)")).await.complete(COMPARING)?;
            format!("IS_USED_LOCK({lock})")
        };
        let answer = batcher
            .query(format!("START TRANSACTION; SELECT {holder}, DATABASE(); ROLLBACK"))
            .await;
        let _ = batcher.inner.close().await;
        self.query(format!("SELECT RELEASE_LOCK({lock})")).await;

        let sets = answer.complete(COMPARING)?;
        let Some(row) = sets.iter().flatten().next() else { return Ok(false) };
        let other_node = session.node.galera.map(|galera| galera.id);
        let is_same_server = row.bytes(0).is_some() && own_node == other_node;
        let server = self.server();
        Ok(is_same_server && server.table_key(&row.text(1)) == server.table_key(self.database()))
    }
}
