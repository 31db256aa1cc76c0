//! The settings of a session, and the server variables that the data layer reads.

use sqlx::{Executor as _, MySqlConnection, Row as _};

/// Overrides each global setting that would change a result. Strict mode rejects values that the
/// server would otherwise cut, and error messages are parsed for the names of indexes.
const SETTINGS: &str = "\
    SET NAMES utf8mb4, time_zone = '+00:00', autocommit = 1, completion_type = 0, \
    sql_select_limit = 18446744073709551615, sql_big_selects = 1, sql_safe_updates = 0, \
    sql_auto_is_null = 0, foreign_key_checks = 1, unique_checks = 1, lc_messages = 'en_US', \
    max_sort_length = CAST(GREATEST(@@max_sort_length, 1024) AS UNSIGNED), \
    sql_mode = REPLACE(REPLACE(REPLACE(CONCAT(@@sql_mode, ',STRICT_ALL_TABLES'), \
    'PAD_CHAR_TO_FULL_LENGTH', ','), 'EMPTY_STRING_IS_NULL', ','), 'HIGH_NOT_PRECEDENCE', ',') \
    /*M!100201 , check_constraint_checks = 1 */";

/// Servers differ in which of these they have.
const VARIABLES: &str = "\
    SHOW VARIABLES WHERE Variable_name IN ('read_only', 'innodb_read_only', 'tx_read_only', \
    'transaction_read_only', 'tx_isolation', 'transaction_isolation', 'max_allowed_packet', \
    'innodb_snapshot_isolation', 'wsrep_on', 'version')";

#[derive(Clone, Copy, Default)]
pub(super) struct Variables {
    pub(super) is_read_only: bool,
    /// Whether transactions are serializable unless they choose a level.
    pub(super) is_serializable: bool,
    /// Whether writing a row that changed since the snapshot ends the transaction. This is the
    /// default from MariaDB 11.6.2.
    pub(super) checks_snapshot: bool,
    /// Whether the level that is set for one transaction stays for the session, as on Vitess.
    pub(super) keeps_level: bool,
    pub(super) is_galera: bool,
    /// `max_allowed_packet`, in bytes.
    pub(super) packet: usize,
}

pub(super) async fn set_up(link: &mut MySqlConnection) -> sqlx::Result<Variables> {
    link.execute(SETTINGS).await?;
    variables(link).await
}

pub(super) async fn variables(link: &mut MySqlConnection) -> sqlx::Result<Variables> {
    let mut found = Variables { packet: 4 << 20, ..Variables::default() };
    for row in link.fetch_all(VARIABLES).await? {
        let (name, value): (&str, &str) = (row.try_get_unchecked(0)?, row.try_get_unchecked(1)?);
        let is_on = !matches!(value, "OFF" | "0");
        match name {
            "max_allowed_packet" => found.packet = value.parse().unwrap_or(found.packet),
            "innodb_snapshot_isolation" => found.checks_snapshot = is_on,
            "wsrep_on" => found.is_galera = is_on,
            "version" => {
                found.keeps_level = value.contains("Vitess") || value.contains("PlanetScale");
            }
            "tx_isolation" | "transaction_isolation" => {
                found.is_serializable = value == "SERIALIZABLE";
            }
            _ => found.is_read_only |= is_on && name.ends_with("read_only"),
        }
    }
    Ok(found)
}

/// Returns whether a Galera node is a part of its cluster. Outside it, `SELECT 1` still works.
pub(super) async fn is_in_cluster(link: &mut MySqlConnection) -> sqlx::Result<bool> {
    let status = link.fetch_optional("SHOW GLOBAL STATUS LIKE 'wsrep_ready'").await?;
    status.map_or(Ok(true), |row| Ok(row.try_get_unchecked::<&str, _>(1)? == "ON"))
}
