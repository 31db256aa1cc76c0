//! Reads the log position of a server: its GTIDs, or the sequence number of a Galera node.

use doudou_model::mysql::model::Flavor;
use sqlx::mysql::MySqlRow;
use sqlx::{Executor as _, MySqlConnection, Row as _};

use super::session::Variables;
use crate::driver::replicas::{Position, Replication};
use crate::error::{Error, Result};

/// Each query selects the database, the GTIDs, whether commits get GTIDs, and the server's role.
const MYSQL: &[&str] = &["\
    SELECT DATABASE(), @@global.gtid_executed, @@global.gtid_mode = 'ON' AND @@global.log_bin, \
    @@global.read_only, @@global.gtid_purged, @@global.server_uuid, @@global.innodb_read_only, \
    @@global.log_bin AND COALESCE(/*!80026 @@global.log_replica_updates, */ 0)"];
/// A promoted server needs both positions. `gtid_binlog_pos` omits what it has replicated without
/// logging it, and `gtid_current_pos` omits its own commits while their numbers are lower.
const MARIADB: &[&str] = &["\
    SELECT DATABASE(), @@global.gtid_current_pos, @@global.log_bin, @@global.read_only, \
    @@global.gtid_binlog_pos, @@global.server_id"];
/// The number of replication threads on MariaDB, and of the tables that were ever created. Unlike
/// `SHOW REPLICA STATUS`, these need no privilege.
const COUNTERS: &[&str] =
    &["SHOW GLOBAL STATUS LIKE 'Slaves_running'", "SHOW GLOBAL STATUS LIKE 'Com_create_table'"];
const GALERA: &[&str] = &[
    "SELECT DATABASE()",
    "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_state_uuid'",
    "SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'",
];

/// The positions of the columns in the results of [`MYSQL`] and [`MARIADB`].
const DATABASE: usize = 0;
const GTIDS: usize = 1;
const ASSIGNS_GTIDS: usize = 2;
const READ_ONLY: usize = 3;
const MYSQL_PURGED: usize = 4;
const MARIADB_BINLOG_POS: usize = 4;
const SERVER_ID: usize = 5;
const MYSQL_INNODB_READ_ONLY: usize = 6;
const MYSQL_LOGS_UPDATES: usize = 7;

/// The rows that describe a server: that of a `SELECT`, and then one for each `SHOW`.
struct Status(Vec<MySqlRow>);

impl Status {
    fn text(&self, row: usize, column: usize) -> sqlx::Result<&str> {
        let row = self.0.get(row).ok_or(sqlx::Error::RowNotFound)?;
        Ok(row.try_get_unchecked::<Option<&str>, _>(column)?.unwrap_or_default())
    }

    /// Returns a column of the `SELECT`.
    fn selected(&self, column: usize) -> sqlx::Result<&str> {
        self.text(0, column)
    }

    fn is_on(&self, column: usize) -> sqlx::Result<bool> {
        Ok(!matches!(self.selected(column)?, "0" | "OFF"))
    }

    /// Returns the value from a `SHOW`. The first one has the index 0.
    fn shown(&self, index: usize) -> sqlx::Result<&str> {
        self.text(1 + index, 1)
    }

    /// Returns the reason why the server's GTIDs can't be its position, if there is one.
    fn refusal(&self, flavor: Flavor, is_replica: bool) -> sqlx::Result<Option<Error>> {
        if !is_replica && !self.is_on(ASSIGNS_GTIDS)? {
            let settings = match flavor {
                Flavor::MariaDb => "`log_bin`",
                Flavor::MySql => "`log_bin`, `gtid_mode = ON` and `enforce_gtid_consistency = ON`",
            };
            return Ok(Some(Error::Config(format!(
                "DB_REPLICAS needs GTIDs to tell whether a replica has a write; set {settings} on the \
                 primary and the replicas. The readers of Aurora are not supported"
            ))));
        }
        if !is_replica && self.is_on(READ_ONLY)? {
            return Ok(Some(Error::ReadOnly));
        }
        if flavor == Flavor::MySql && self.is_on(MYSQL_INNODB_READ_ONLY)? {
            return Ok(Some(Error::Config(
                "it has `innodb_read_only`, like a reader of Aurora, so its GTIDs don't show which \
                 commits it has"
                    .into(),
            )));
        }
        Ok(None)
    }

    /// Parses the server's GTIDs. Returns `None` if they are malformed.
    fn gtids(&self, flavor: Flavor, is_replica: bool) -> sqlx::Result<Option<Position>> {
        if flavor == Flavor::MySql {
            return Ok(parse_set(self.selected(GTIDS)?));
        }
        let server = self.selected(SERVER_ID)?;
        let is_own = |entry: &&str| !is_replica && entry.split('-').nth(1) == Some(server);
        let current = entries(self.selected(GTIDS)?);
        let own_commits = entries(self.selected(MARIADB_BINLOG_POS)?).filter(is_own);
        Ok(parse_list(current.chain(own_commits)))
    }

    /// Whether the GTIDs of MySQL may all come from a dump.
    fn may_be_restoring(&self) -> sqlx::Result<bool> {
        let executed = self.selected(GTIDS)?;
        let purged = self.selected(MYSQL_PURGED)?;
        Ok(!has_replicated(executed, purged, self.selected(SERVER_ID)?))
    }
}

/// Returns the position. The inner error is the reason why the server has none.
pub(super) async fn read(
    physical: &mut MySqlConnection,
    variables: &mut Variables,
    is_replica: bool,
) -> sqlx::Result<Result<Position>> {
    let flavor = variables.product.flavor;
    let is_galera = variables.node.galera.is_some();
    let query = match flavor {
        _ if is_galera => GALERA,
        Flavor::MariaDb => MARIADB,
        Flavor::MySql => MYSQL,
    };
    let counters = if is_replica && query == MARIADB { COUNTERS } else { &[] };
    let mut rows = Vec::new();
    for &statement in query.iter().chain(counters) {
        rows.extend(physical.fetch_all(statement).await?);
    }
    let status = Status(rows);

    let position = if is_galera {
        let cluster = status.shown(0)?;
        let last_committed = status.shown(1)?;
        parse_set(&format!("{cluster}:0-{last_committed}"))
    } else if let Some(error) = status.refusal(flavor, is_replica)? {
        return Ok(Err(error));
    } else {
        status.gtids(flavor, is_replica)?
    };
    let mut position = position.ok_or_else(|| sqlx::Error::Protocol("malformed GTIDs".into()))?;
    position.add_fact(format!("the database `{}`", status.selected(DATABASE)?));
    if !is_galera {
        position.own_log = Some(format!("the transactions of {}", status.selected(SERVER_ID)?));
    }

    let has_no_threads = !counters.is_empty() && status.shown(0)? == "0";
    if has_no_threads {
        let created_tables = status.shown(1)?.parse().unwrap_or_default();
        position.replication = Replication::Stopped(created_tables);
    } else if is_replica && query == MYSQL && status.may_be_restoring()? {
        // Without `log_replica_updates`, all GTIDs count as purged.
        let logs_updates = status.is_on(MYSQL_LOGS_UPDATES)?;
        position.replication = match is_applying(physical, variables).await? {
            Some(true) => Replication::Proven,
            None if !logs_updates => Replication::Unknown,
            _ => Replication::Restoring,
        };
    }
    Ok(Ok(position))
}

/// Returns whether MySQL has logged a commit of another server since a dump has set `gtid_purged`.
fn has_replicated(executed: &str, purged: &str, own_uuid: &str) -> bool {
    purged.is_empty() || last_numbers(executed, own_uuid) != last_numbers(purged, own_uuid)
}

/// Returns the number of the last commit of each other server in a GTID set.
fn last_numbers(set: &str, own_uuid: &str) -> Vec<Option<u64>> {
    let last = |entry: &str| entry.rsplit([':', '-']).next()?.parse::<u64>().ok();
    entries(set).filter(|entry| !entry.starts_with(own_uuid)).map(last).collect()
}

/// Returns whether a replication thread of MySQL runs, if the account may see that.
async fn is_applying(
    physical: &mut MySqlConnection,
    variables: &mut Variables,
) -> sqlx::Result<Option<bool>> {
    if variables.hides_replication {
        return Ok(None);
    }
    let runs = |channel: &MySqlRow| {
        matches!(channel.try_get_unchecked::<&str, _>("Replica_SQL_Running"), Ok("Yes"))
    };
    match physical.fetch_all("SHOW REPLICA STATUS").await {
        Ok(channels) => Ok(Some(channels.iter().any(runs))),
        Err(sqlx::Error::Database(_)) => {
            variables.hides_replication = true;
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

fn entries(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// Parses a GTID set of MySQL: `uuid:1-5:7:tag:1-2, …`. A tag begins a numbering of its own.
fn parse_set(text: &str) -> Option<Position> {
    let mut position = Position::default();
    for entry in entries(text) {
        let (source, parts) = entry.split_once(':')?;
        let mut log = format!("the transactions of {source}");
        for part in parts.split(':') {
            if part.starts_with(|first: char| first.is_ascii_digit()) {
                let (first, last) = part.split_once('-').unwrap_or((part, part));
                position.add(log.clone(), first.parse().ok()?..=last.parse().ok()?);
            } else {
                log = format!("the transactions of {source}:{part}");
            }
        }
    }
    Some(position)
}

/// Parses a GTID position of MariaDB: `domain-server-number, …`.
///
/// The server is a part of the log's name, because a former primary may have used the same numbers
/// for commits that the failover has lost.
fn parse_list<'a>(entries: impl Iterator<Item = &'a str>) -> Option<Position> {
    let mut position = Position::default();
    for entry in entries {
        let (source, last) = entry.rsplit_once('-')?;
        position.add(format!("the transactions of {source}"), 0..=last.parse().ok()?);
    }
    Some(position)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_commit_of_another_server_ends_a_restore() {
        for (executed, purged) in [("a:1-9", ""), ("a:1-9", "a:1-8"), ("a:1-9,\nb:1", "a:1-9")] {
            assert!(has_replicated(executed, purged, "own"), "{executed} {purged}");
        }
        for (executed, purged) in [("a:1-9", "a:1-9"), ("a:1-9", "a:9"), ("a:1-9,\nown:1", "a:1-9")]
        {
            assert!(!has_replicated(executed, purged, "own"), "{executed} {purged}");
        }
    }

    #[test]
    fn a_replica_needs_every_transaction_of_the_primary() {
        let primary = parse_set("a:1-5:7:x:1-2,\nb:1").unwrap();
        let has_all = |replica| parse_set(replica).unwrap().lacks(&primary).is_none();
        assert!(has_all("a:1-5:7:x:1-2,b:1") && has_all("a:1-9,a:x:1-3,b:1-4,c:1"));
        for replica in ["", "a:1-3:5-9:x:1-2,b:1", "a:1-9,b:1", "a:1-9:x:1-2", "a:1-6:x:1-7,b:1"] {
            assert!(!has_all(replica), "{replica}");
        }

        let primary = parse_list(entries("0-2-10,1-1-3")).unwrap();
        let has_all = |replica| parse_list(entries(replica)).unwrap().lacks(&primary).is_none();
        assert!(has_all("1-1-3,0-2-11"));
        assert!(!has_all("0-2-9,1-1-3") && !has_all("0-1-12,1-1-3") && !has_all("0-2-10"));
    }
}
