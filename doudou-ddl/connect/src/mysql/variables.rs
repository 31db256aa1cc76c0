//! The variables of a session that runs queries. Reading them takes one statement.

use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use super::batch::Batcher;
use super::hosts::SetUp;
use super::session::READING;
use super::{ConnectOptions, Node, Product};
use crate::Error;

/// The names, as a list in SQL. Servers differ in which of these they have.
const NAMES: &str = "\
    'autocommit', 'binlog_format', 'character_set_client', 'character_set_connection', \
    'check_constraint_checks', 'completion_type', 'foreign_key_checks', \
    'innodb_snapshot_isolation', 'lc_messages', 'log_bin', 'max_allowed_packet', \
    'max_sort_length', 'session_track_transaction_info', 'sql_auto_is_null', 'sql_big_selects', \
    'sql_mode', 'sql_safe_updates', 'sql_select_limit', 'time_zone', 'transaction_isolation', \
    'tx_isolation', 'unique_checks', 'version', 'version_comment'";

/// The highest `sql_select_limit` that all servers accept.
pub const NO_SELECT_LIMIT: u64 = i64::MAX.unsigned_abs();

/// The variables of a session, as of one moment.
#[derive(Debug)]
pub struct SessionVariables {
    /// The server's role in its topology.
    pub node: Node,
    values: Vec<(String, String)>,
}

impl SessionVariables {
    /// Reads them.
    ///
    /// # Errors
    /// A query fails.
    pub async fn read(connection: &mut MySqlConnection) -> sqlx::Result<Self> {
        let values = match show(connection).await {
            Ok(values) if is_whole(&values) => values,
            // The server's limits for queries apply to `SHOW` too, and `init_connect` may have
            // chosen a charset in which the result is unreadable.
            Ok(_) | Err(sqlx::Error::Database(_)) => {
                let lift = format!(
                    "SET NAMES utf8mb4, sql_select_limit = {NO_SELECT_LIMIT}, sql_big_selects = 1"
                );
                connection.execute(AssertSqlSafe(lift)).await?;
                show(connection).await?
            }
            Err(error) => return Err(error),
        };
        Ok(Self { node: Node::read(connection, &values).await?, values })
    }

    /// Returns a value as `SHOW` spells it, or `None` if the server lacks the variable.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        find(&self.values, name)
    }

    /// Whether the server has a switch, and it is on.
    #[must_use]
    pub fn is_on(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| !matches!(value, "OFF" | "0"))
    }

    /// Returns the isolation level, such as `REPEATABLE-READ`.
    #[must_use]
    pub fn isolation(&self) -> Option<&str> {
        self.get("transaction_isolation").or(self.get("tx_isolation"))
    }

    /// Returns the server's product.
    #[must_use]
    pub fn product(&self) -> Product {
        Product::new(self.text("version"), self.text("version_comment"))
    }

    /// Like [`get`](Self::get), with an empty text for a missing variable.
    #[must_use]
    pub fn text(&self, name: &str) -> &str {
        self.get(name).unwrap_or_default()
    }
}

/// Changes only the charset and the limits for queries, and reads no catalogue, which a proxy may lack.
impl SetUp for SessionVariables {
    async fn set_up(
        batcher: &mut Batcher,
        _: &ConnectOptions,
        _: &mut Vec<String>,
    ) -> Result<Self, Error> {
        batcher.sends_singly = true;
        let variables = Self::read(&mut batcher.inner).await;
        let variables = variables.map_err(|error| Error::server(READING, &error))?;
        Product::supported(variables.text("version"), variables.text("version_comment"))?;
        Ok(variables)
    }

    fn node(&self) -> &Node {
        &self.node
    }
}

async fn show(connection: &mut MySqlConnection) -> sqlx::Result<Vec<(String, String)>> {
    let sql = format!("SHOW VARIABLES WHERE Variable_name IN ({NAMES}, {})", Node::VARIABLES);
    let mut values = Vec::new();
    for row in connection.fetch_all(AssertSqlSafe(sql)).await? {
        let name: &str = row.try_get_unchecked(0)?;
        let value: Option<&str> = row.try_get_unchecked(1)?;
        values.push((name.to_lowercase(), value.unwrap_or_default().to_owned()));
    }
    Ok(values)
}

/// Whether the list is known not to have been cut off by `sql_select_limit`.
fn is_whole(values: &[(String, String)]) -> bool {
    let limit = find(values, "sql_select_limit").and_then(|limit| limit.parse::<u64>().ok());
    limit.is_some_and(|limit| limit > values.len() as u64)
}

pub(super) fn find<'a>(values: &'a [(String, String)], name: &str) -> Option<&'a str> {
    values.iter().find(|(own, _)| own == name).map(|(_, value)| &**value)
}
