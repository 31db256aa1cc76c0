//! The settings of a session, and the server variables that the ORM reads.

use doudou_connect::mysql::{GROUP_CONCAT_MAX_LEN, Node};
use doudou_model::mysql::sql::string;
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use crate::driver::errors::warn_once;

/// Overrides each global setting that would change a result. Strict mode rejects values that the
/// server would otherwise cut, and error messages are parsed for the names of indexes. Some
/// servers accept no `sql_select_limit` above `i64::MAX`.
const SETTINGS: &str = "\
    SET NAMES utf8mb4, autocommit = 1, completion_type = 0, \
    sql_select_limit = CAST(GREATEST(@@sql_select_limit, 9223372036854775807) AS UNSIGNED), \
    sql_big_selects = 1, sql_safe_updates = 0, \
    sql_auto_is_null = 0, foreign_key_checks = 1, unique_checks = 1, lc_messages = 'en_US', \
    max_sort_length = CAST(GREATEST(@@max_sort_length, 1024) AS UNSIGNED), \
    sql_mode = REPLACE(REPLACE(REPLACE(CONCAT(@@sql_mode, ',STRICT_ALL_TABLES'), \
    'PAD_CHAR_TO_FULL_LENGTH', ','), 'EMPTY_STRING_IS_NULL', ','), 'HIGH_NOT_PRECEDENCE', ',') \
    /*M!100201 , check_constraint_checks = 1 */";

/// Servers differ in which of these they have.
const VARIABLES: &str = "\
    'tx_isolation', 'transaction_isolation', 'max_allowed_packet', 'innodb_snapshot_isolation', \
    'version'";

#[derive(Default)]
pub(super) struct Variables {
    pub(super) node: Node,
    pub(super) is_mariadb: bool,
    /// Whether the server itself answers the `KILL` of an unknown session without an error, as TiDB.
    pub(super) ignores_unknown_kills: bool,
    /// Whether transactions are serializable unless they choose a level.
    pub(super) is_serializable: bool,
    /// Whether writing a row that changed since the snapshot ends the transaction. This is the
    /// default from MariaDB 11.6.2.
    pub(super) checks_snapshot: bool,
    /// On Vitess, the level that is set for one transaction stays for the session.
    pub(super) is_vitess: bool,
    /// Whether the server has refused `SHOW REPLICA STATUS` in this session.
    pub(super) hides_replication: bool,
    /// `max_allowed_packet`, in bytes.
    pub(super) packet: usize,
}

pub(super) async fn set_up(physical: &mut MySqlConnection, zone: &str) -> sqlx::Result<Variables> {
    let needed = format!("{SETTINGS}, time_zone = {}", string(zone));
    let all = format!("{needed}, group_concat_max_len = {GROUP_CONCAT_MAX_LEN}");
    match physical.execute(AssertSqlSafe(all)).await {
        Ok(_) => {}
        // A proxy may not support the variable, and a server may have a lower maximum. Most
        // programs don't depend on it, so they must still connect.
        Err(sqlx::Error::Database(refusal)) => {
            physical.execute(AssertSqlSafe(needed)).await?;
            warn_once(format!(
                "cannot raise `group_concat_max_len`: {}; the server cuts long results of \
                 `group_concat` without an error, so raise its global value if you use that function",
                refusal.message()
            ));
        }
        Err(error) => return Err(error),
    }
    variables(physical).await
}

/// Makes the session see all commits of its cluster.
pub(super) async fn read_current(physical: &mut MySqlConnection, node: &Node) -> sqlx::Result<()> {
    let Some(setting) = node.current_reads(false) else { return Ok(()) };
    physical.execute(AssertSqlSafe(format!("SET {setting}"))).await.map(drop)
}

pub(super) async fn variables(physical: &mut MySqlConnection) -> sqlx::Result<Variables> {
    let mut found = Variables { packet: 4 << 20, ..Variables::default() };
    let sql = format!("SHOW VARIABLES WHERE Variable_name IN ({VARIABLES}, {})", Node::VARIABLES);
    let mut all = Vec::new();
    for row in physical.fetch_all(AssertSqlSafe(sql)).await? {
        let name: &str = row.try_get_unchecked(0)?;
        let value = row.try_get_unchecked::<Option<&str>, _>(1)?.unwrap_or_default();
        match name {
            "max_allowed_packet" => found.packet = value.parse().unwrap_or(found.packet),
            "innodb_snapshot_isolation" => found.checks_snapshot = !matches!(value, "OFF" | "0"),
            "version" => {
                found.is_mariadb = value.contains("MariaDB");
                found.ignores_unknown_kills = value.contains("TiDB");
                found.is_vitess = value.contains("Vitess") || value.contains("PlanetScale");
            }
            "tx_isolation" | "transaction_isolation" => {
                found.is_serializable = value == "SERIALIZABLE";
            }
            _ => all.push((name.to_owned(), value.to_owned())),
        }
    }
    Ok(Variables { node: Node::read(physical, &all).await?, ..found })
}
