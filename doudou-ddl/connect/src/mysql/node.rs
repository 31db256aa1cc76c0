//! The role of a server in its topology: alone, a replica, a Galera node or a member of a group.

use sqlx::{Executor as _, MySqlConnection, Row as _};

use super::variables::find;
use crate::Error;
use crate::topology::{READ_ONLY, Rank, refuse_or_warn};

const GALERA_STATUS: &str = "\
    SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_local_state', \
    'wsrep_local_index', 'wsrep_gcomm_uuid', 'wsrep_cluster_size')";
const IS_ONLINE: &str = "\
    SELECT 1 FROM performance_schema.replication_group_members \
    WHERE member_id = @@server_uuid AND member_state = 'ONLINE'";

/// The `wsrep_local_state` of a node that is neither catching up nor making a backup.
const SYNCED: &str = "4";
/// Ranks such a busy node after all others.
const BUSY: Rank = 1 << 16;

/// The bits of `wsrep_sync_wait` for the statements that read or write rows.
const WAIT_FOR_ROWS: u32 = 0b0111;
/// The bit of `wsrep_sync_wait` for `SHOW`.
const WAIT_FOR_SHOW: u32 = 0b1000;

/// A server, as of one moment.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Node {
    /// Whether it refuses the writes of ordinary accounts.
    pub is_read_only: bool,
    /// Its membership in a Galera cluster.
    pub galera: Option<Galera>,
    group: Option<Group>,
}

/// A node of a Galera cluster.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Galera {
    /// The UUID of the node.
    pub id: String,
    /// The number of nodes.
    pub size: u32,
    /// Its position in the membership, which is the same list on all nodes.
    index: Rank,
    is_ready: bool,
    is_synced: bool,
    /// The session's `wsrep_sync_wait`, which has one bit for each kind of statement.
    sync_wait: u32,
}

/// A server that is configured for Group Replication.
#[derive(Debug, Clone)]
struct Group {
    is_online: bool,
    is_multi_primary: bool,
    consistency: String,
}

impl Galera {
    /// Reads the status of a node that is known to run Galera.
    async fn read(
        connection: &mut MySqlConnection,
        variables: &[(String, String)],
    ) -> sqlx::Result<Self> {
        let sync_wait =
            find(variables, "wsrep_sync_wait").and_then(|bits| bits.parse().ok()).unwrap_or(0);
        let mut galera = Self { sync_wait, ..Self::default() };

        for row in connection.fetch_all(GALERA_STATUS).await? {
            let value: &str = row.try_get_unchecked(1)?;
            let name: &str = row.try_get_unchecked(0)?;
            match name {
                "wsrep_ready" => galera.is_ready = value == "ON",
                "wsrep_local_state" => galera.is_synced = value == SYNCED,
                "wsrep_local_index" => galera.index = value.parse().unwrap_or(BUSY),
                "wsrep_cluster_size" => galera.size = value.parse().unwrap_or_default(),
                // This is `wsrep_gcomm_uuid`.
                _ => value.clone_into(&mut galera.id),
            }
        }
        Ok(galera)
    }
}

impl Group {
    /// Reads the membership of a server that is known to be configured for a group.
    async fn read(
        connection: &mut MySqlConnection,
        variables: &[(String, String)],
    ) -> sqlx::Result<Self> {
        let is_online = match connection.fetch_all(IS_ONLINE).await {
            Ok(rows) => !rows.is_empty(),
            // The account may lack the privilege to read the table.
            Err(sqlx::Error::Database(_)) => true,
            Err(error) => return Err(error),
        };
        let consistency = find(variables, "group_replication_consistency").unwrap_or_default();
        Ok(Self {
            is_online,
            is_multi_primary: !is_on(variables, "group_replication_single_primary_mode"),
            consistency: consistency.to_owned(),
        })
    }
}

/// Whether the server has a switch, and it is on.
fn is_on(variables: &[(String, String)], name: &str) -> bool {
    find(variables, name).is_some_and(|value| !matches!(value, "OFF" | "0"))
}

impl Node {
    /// The variables that [`read`](Self::read) needs, as a list in SQL.
    pub const VARIABLES: &str = "\
        'read_only', 'innodb_read_only', 'tx_read_only', 'transaction_read_only', 'wsrep_on', \
        'wsrep_provider', 'wsrep_sync_wait', 'group_replication_group_name', \
        'group_replication_single_primary_mode', 'group_replication_consistency'";

    /// Determines the server's role from its variables. Only a member of a cluster costs a query.
    ///
    /// # Errors
    /// The query fails.
    pub async fn read(
        connection: &mut MySqlConnection,
        variables: &[(String, String)],
    ) -> sqlx::Result<Self> {
        let is_read_only =
            variables.iter().any(|(name, _)| name.ends_with("read_only") && is_on(variables, name));
        let mut node = Self { is_read_only, ..Self::default() };

        if is_on(variables, "wsrep_on") && find(variables, "wsrep_provider") != Some("none") {
            node.galera = Some(Galera::read(connection, variables).await?);
        }
        if find(variables, "group_replication_group_name").is_some_and(|name| !name.is_empty()) {
            node.group = Some(Group::read(connection, variables).await?);
        }
        Ok(node)
    }

    /// Returns the host name and the port by which a server knows itself.
    pub async fn name(connection: &mut MySqlConnection) -> Option<String> {
        let query = "SELECT CONCAT(@@hostname, ':', @@port, ':', @@server_id)";
        connection.fetch_all(query).await.ok()?.pop()?.try_get_unchecked(0).ok()
    }

    /// Whether it is an active member of a group.
    #[must_use]
    pub fn is_in_group(&self) -> bool {
        self.group.as_ref().is_some_and(|group| group.is_online)
    }

    /// Returns its fitness as the writer. All clients with the same list prefer the same server.
    ///
    /// # Errors
    /// Returns the reason why it can't be used, or not as one of a host list.
    pub fn rank(&self, is_listed: bool) -> Result<Rank, &'static str> {
        if self.galera.as_ref().is_some_and(|galera| !galera.is_ready) {
            return Err("the Galera node is not a part of its cluster");
        }
        // The only host of a URL may be a replica on purpose, so it isn't refused.
        if !is_listed {
            return Ok(if self.is_read_only { READ_ONLY } else { 0 });
        }

        if self.is_read_only {
            return Err("the server is read-only");
        }
        // After a restart, a former primary may accept writes that the group never gets.
        if self.group.is_some() && !self.is_in_group() {
            return Err("the server is not a part of its replication group");
        }
        match &self.galera {
            Some(galera) if galera.is_synced => Ok(galera.index),
            Some(galera) => Ok(galera.index + BUSY),
            None => Ok(0),
        }
    }

    /// Returns the assignment that makes a session see all commits of its cluster, if one is needed.
    /// `SHOW` waits for them only `with_definitions`.
    #[must_use]
    pub fn current_reads(&self, with_definitions: bool) -> Option<String> {
        if let Some(galera) = &self.galera {
            let kinds =
                if with_definitions { WAIT_FOR_ROWS | WAIT_FOR_SHOW } else { WAIT_FOR_ROWS };
            return Some(format!("wsrep_sync_wait = {}", galera.sync_wait | kinds));
        }

        // With several primaries, each transaction must wait for the commits of the others. A single
        // primary can lack commits only after a failover. A stronger level is left as it is.
        let group = self.group.as_ref().filter(|group| group.is_online)?;
        let level = match &*group.consistency {
            "EVENTUAL" | "BEFORE_ON_PRIMARY_FAILOVER" if group.is_multi_primary => "BEFORE",
            "EVENTUAL" => "BEFORE_ON_PRIMARY_FAILOVER",
            _ => return None,
        };
        Some(format!("group_replication_consistency = '{level}'"))
    }

    /// Refuses a topology on which transactions are not atomic, or returns a warning about it.
    ///
    /// # Errors
    /// As [`refuse_or_warn`].
    pub fn admit(&self, allows_unsafe: bool) -> Result<Option<String>, Error> {
        let is_multi_primary =
            self.group.as_ref().is_some_and(|group| group.is_online && group.is_multi_primary);
        if !is_multi_primary {
            return Ok(None);
        }

        let problem = "the server belongs to a multi-primary Group Replication group, where a \
                       transaction that loses a conflict can commit in part";
        let way_out = "run `SELECT group_replication_switch_to_single_primary_mode()`, and list \
                       all members in the URL";
        refuse_or_warn(allows_unsafe, problem, way_out).map(Some)
    }
}
