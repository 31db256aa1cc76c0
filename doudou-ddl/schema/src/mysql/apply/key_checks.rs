//! Adds foreign keys without copying their table.
//!
//! With `foreign_key_checks` on, the servers add a key only by a copy that blocks writes. With it
//! off, the key holds for all later writes, but the existing rows need another proof.

use doudou_connect::mysql::error;

use crate::mysql::model::{ForeignKey, Server};
use crate::mysql::session::Connection;
use crate::mysql::sql::{identifier, string};
use crate::mysql::steps::foreign_keys::parent;
use crate::plan::Object;

pub(crate) const CHECKS_OFF: &str = "SET foreign_key_checks = 0";
pub(crate) const CHECKS_ON: &str = "SET foreign_key_checks = 1";

const ORPHANS: &str = "rows reference missing parent rows";

/// Checks the existing rows against the new keys. If a row violates one, drops all of them again.
///
/// # Errors
/// Returns the cause, and says whether the keys are gone.
pub(crate) async fn validate(
    connection: &mut Connection,
    table: &str,
    keys: &[ForeignKey],
) -> Result<(), String> {
    let table = identifier(table);
    for key in keys {
        let cause = match has_orphans(connection, &table, key).await {
            Ok(false) => continue,
            Ok(true) => format!("{ORPHANS}; fix them and run again"),
            Err(error) => error::describe(&error),
        };
        let undo = undo(&table, keys);
        let state = match connection.query_yielding(&undo).await.error {
            None => "the statement's other changes were made".to_owned(),
            Some(_) => format!("the key exists, but is not validated, so first run: {undo}"),
        };
        return Err(format!("{}: {cause}; {state}", Object::ForeignKey(&*key.name)));
    }
    Ok(())
}

/// Returns the statements with which a script does what [`validate`] does.
pub(crate) fn validation(server: &Server, table: &str, keys: &[ForeignKey]) -> String {
    let table = identifier(table);
    let mut script = "-- If this check doesn't finish, the key isn't validated: drop it again.\n\
                      SET @doudou_orphans = FALSE;\n"
        .to_owned();
    for key in keys {
        if let Some(wait) = wait_for_deletes(server, key) {
            script += &format!("{wait};\n");
        }
        let orphans = orphans(&table, key, "");
        // In a `SET`, the subquery would lock every row that it reads.
        script += &format!("SELECT @doudou_orphans OR EXISTS ({orphans}) INTO @doudou_orphans;\n");
    }

    // Outside routines, SQL has neither a conditional statement nor an assertion. So the drop is a
    // prepared statement, and an invalid `sql_mode` fails with its own text.
    format!(
        "{script}SET @doudou_undo = IF(@doudou_orphans, {}, 'DO 0');\n\
         PREPARE doudou_undo FROM @doudou_undo;\nEXECUTE doudou_undo;\n\
         SET sql_mode = IF(@doudou_orphans, '{ORPHANS}', @@sql_mode);\n",
        string(&undo(&table, keys))
    )
}

/// Returns the statement that drops the keys of the quoted table.
fn undo(table: &str, keys: &[ForeignKey]) -> String {
    let drops = keys.iter().map(|key| format!("DROP FOREIGN KEY {}", identifier(&key.name)));
    format!("ALTER TABLE {table} {}", drops.collect::<Vec<_>>().join(", "))
}

/// Returns the statements that wait for the open writes to the key's parent, if that is necessary:
/// MariaDB adds a key without waiting for the open transactions that have deleted parent rows.
fn wait_for_deletes(server: &Server, key: &ForeignKey) -> Option<String> {
    server.is_mariadb().then(|| format!("LOCK TABLES {} READ; UNLOCK TABLES", parent(key)))
}

/// Whether a row of the quoted table lacks the parent that `key` refers to.
async fn has_orphans(
    connection: &mut Connection,
    table: &str,
    key: &ForeignKey,
) -> sqlx::Result<bool> {
    let mut lock = "";
    if let Some(wait) = wait_for_deletes(connection.server(), key) {
        match connection.query_yielding(&wait).await.error {
            // Without `LOCK TABLES`, a locking read of the parents waits for the deletes instead.
            Some(error) if error::is_refusal(&error) => lock = " LOCK IN SHARE MODE",
            Some(error) => return Err(error),
            None => {}
        }
    }

    let answer = connection.query(orphans(table, key, lock)).await;
    match answer.error {
        Some(error) => Err(error),
        None => Ok(answer.sets.iter().any(|rows| !rows.is_empty())),
    }
}

/// Returns a query that has a row if one in the quoted table lacks its parent, which it reads with
/// the clause `lock`.
fn orphans(table: &str, key: &ForeignKey, lock: &str) -> String {
    let own: Vec<_> = key.columns.iter().map(|name| format!("c.{}", identifier(name))).collect();
    let pairs = key.references.iter().zip(&own);
    let equal: Vec<_> =
        pairs.map(|(name, own)| format!("p.{} = {own}", identifier(name))).collect();
    format!(
        "SELECT 1 FROM {table} AS c WHERE {} IS NOT NULL \
         AND NOT EXISTS (SELECT 1 FROM {} AS p WHERE {}{lock}) LIMIT 1",
        own.join(" IS NOT NULL AND "),
        parent(key),
        equal.join(" AND ")
    )
}
