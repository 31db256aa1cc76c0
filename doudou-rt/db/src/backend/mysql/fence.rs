//! Makes `for_update` exclude the transactions on the other nodes of a Galera cluster.
//!
//! Row locks hold on one node, and the cluster compares only the rows that transactions write. So a
//! transaction that has locked rows of a table also writes that table's row in `doudou_locks`, just
//! before its commit. `beat` counts these commits, and `behind` is the count at the latest one of
//! another node. If that came after the transaction began, the transaction has lost a conflict.
//! Transactions on one node only wait for each other's commits.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use doudou_model::declared::names::LOCKS;
use doudou_model::mysql::locks::create_locks;
use doudou_text::hex;
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

use super::errors;

pub(super) struct Fence {
    /// The UUID of the node, as a literal.
    node: String,
    /// The `beat` of each row before the open transaction began.
    seen: BTreeMap<String, i64>,
    /// The rows of the tables in which it has locked rows.
    locked: BTreeSet<String>,
}

fn literal(text: &str) -> String {
    format!("x'{}'", hex::encode(text))
}

async fn exists(physical: &mut MySqlConnection) -> sqlx::Result<()> {
    physical.execute(AssertSqlSafe(format!("SELECT 1 FROM {LOCKS} LIMIT 0"))).await.map(drop)
}

/// Creates the table if it is missing and `may_create` is set. Returns a warning if it stays so.
pub(super) async fn prepare(physical: &mut MySqlConnection, may_create: bool) -> Option<String> {
    let Err(mut error) = exists(physical).await else { return None };
    if may_create && errors::number(&error) == Some(errors::NO_SUCH_TABLE) {
        match physical.execute(AssertSqlSafe(create_locks())).await {
            Ok(_) => return None,
            Err(refusal) => error = refusal,
        }
    }
    Some(missing(error))
}

/// Returns the message for a table of locks that can't be used, for this `cause`.
pub(super) fn missing(cause: impl Display) -> String {
    format!(
        "on Galera, `for_update` fails without the table `{LOCKS}`: {cause}; create it, and let the \
         account write to it: {}",
        create_locks()
    )
}

impl Fence {
    /// Returns `None` if the table can't be read.
    pub(super) async fn open(
        physical: &mut MySqlConnection,
        node: &str,
    ) -> sqlx::Result<Option<Self>> {
        let fence = Self { node: literal(node), seen: BTreeMap::new(), locked: BTreeSet::new() };
        match exists(physical).await {
            Err(sqlx::Error::Database(_)) => Ok(None),
            found => found.map(|()| Some(fence)),
        }
    }

    /// Reads the counts before a transaction begins. A read within it would take its snapshot too early.
    pub(super) async fn begin(&mut self, physical: &mut MySqlConnection) -> sqlx::Result<()> {
        self.locked.clear();
        self.seen.clear();
        let sql = format!("SELECT name, beat FROM {LOCKS}");
        for row in physical.fetch_all(AssertSqlSafe(sql)).await? {
            self.seen.insert(row.try_get_unchecked(0)?, row.try_get_unchecked(1)?);
        }
        Ok(())
    }

    pub(super) fn note_lock(&mut self, table: &str) {
        self.locked.insert(format!("rows {table}"));
    }

    /// Writes the rows, and returns whether the transaction may commit.
    pub(super) async fn pass(&mut self, physical: &mut MySqlConnection) -> sqlx::Result<bool> {
        for table in std::mem::take(&mut self.locked) {
            let name = literal(&table);
            let node = &self.node;
            // From MariaDB 11.6, a write to a row that changed since the snapshot would fail.
            let sql = format!(
                "/*M!110602 SET STATEMENT innodb_snapshot_isolation = 0 FOR */ \
                 INSERT INTO {LOCKS} VALUES ({name}, {node}, 1, 0) ON DUPLICATE KEY UPDATE \
                 behind = IF(holder = {node}, behind, beat), holder = {node}, beat = beat + 1"
            );
            physical.execute(AssertSqlSafe(sql)).await?;

            let beat_at_begin = self.seen.get(&table).copied().unwrap_or(0);
            let sql = format!("SELECT behind FROM {LOCKS} WHERE name = {name}");
            for row in physical.fetch_all(AssertSqlSafe(sql)).await? {
                let behind: i64 = row.try_get_unchecked(0)?;
                if behind > beat_at_begin {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}
