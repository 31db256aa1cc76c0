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

impl Node {
    /// The variables that [`read`](Self::read) needs, as a list in SQL.
    pub const VARIABLES: &str = "\
        'read_only', 'innodb_read_only', 'tx_read_only', 'transaction_read_only', 'wsrep_on', \
        'wsrep_provider', 'wsrep_sync_wait', 'group_replication_group_name', \
        'group_replication_single_primary_mode', 'group_replication_consistency'";

    /// Completes the picture that the variables give. Only a member of a cluster costs a query.
    ///
    /// # Errors
    /// The query fails.
    pub async fn read(
        connection: &mut MySqlConnection,
        variables: &[(String, String)],
    ) -> sqlx::Result<Self> {
        let value = |name: &str| find(variables, name);
        let is_on = |name: &str| value(name).is_some_and(|value| !matches!(value, "OFF" | "0"));
        let is_read_only = variables
            .iter()
            .any(|variable| variable.0.ends_with("read_only") && is_on(&variable.0));
        let mut node = Self { is_read_only, ..Self::default() };
        if is_on("wsrep_on") && value("wsrep_provider") != Some("none") {
            let galera = node.galera.insert(Galera::default());
            galera.sync_wait =
                value("wsrep_sync_wait").and_then(|bits| bits.parse().ok()).unwrap_or(0);
            for row in connection.fetch_all(GALERA_STATUS).await? {
                let value: &str = row.try_get_unchecked(1)?;
                match row.try_get_unchecked(0)? {
                    "wsrep_ready" => galera.is_ready = value == "ON",
                    "wsrep_local_state" => galera.is_synced = value == SYNCED,
                    "wsrep_local_index" => galera.index = value.parse().unwrap_or(BUSY),
                    "wsrep_cluster_size" => galera.size = value.parse().unwrap_or_default(),
                    _ => value.clone_into(&mut galera.id),
                }
            }
        }
        if value("group_replication_group_name").is_some_and(|name| !name.is_empty()) {
            let is_online = match connection.fetch_all(IS_ONLINE).await {
                // The account may not read the table.
                Err(sqlx::Error::Database(_)) => true,
                rows => !rows?.is_empty(),
            };
            node.group = Some(Group {
                is_online,
                is_multi_primary: !is_on("group_replication_single_primary_mode"),
                consistency: value("group_replication_consistency").unwrap_or_default().to_owned(),
            });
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
        match &self.galera {
            Some(galera) if !galera.is_ready => Err("the Galera node is not a part of its cluster"),
            _ if !is_listed => Ok(if self.is_read_only { READ_ONLY } else { 0 }),
            _ if self.is_read_only => Err("the server is read-only"),
            // After a restart, a former primary may accept writes that the group never gets.
            _ if self.group.is_some() && !self.is_in_group() => {
                Err("the server is not a part of its replication group")
            }
            Some(galera) => Ok(galera.index + if galera.is_synced { 0 } else { BUSY }),
            None => Ok(0),
        }
    }

    /// Returns the assignment that makes a session see all commits of its cluster, if one is needed.
    /// `SHOW` waits for them only `with_definitions`.
    #[must_use]
    pub fn current_reads(&self, with_definitions: bool) -> Option<String> {
        if let Some(galera) = &self.galera {
            let kinds = if with_definitions { 15 } else { 7 };
            return Some(format!("wsrep_sync_wait = {}", galera.sync_wait | kinds));
        }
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
        let problem = "the server belongs to a multi-primary Group Replication group, where a \
                       transaction that loses a conflict can commit in part";
        let way_out = "run `SELECT group_replication_switch_to_single_primary_mode()`, and list \
                       all members in the URL";
        let unsafe_group =
            self.group.as_ref().filter(|group| group.is_online && group.is_multi_primary);
        unsafe_group.map(|_| refuse_or_warn(allows_unsafe, problem, way_out)).transpose()
    }
}
