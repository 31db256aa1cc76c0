//! Removes the triggers and the copy that a killed online schema change tool leaves.
//!
//! The tool can outlive its sync, and would then swap in a copy that lacks writes if its triggers
//! were gone. The server doesn't show whether it still runs. So it inherits the lock on a local file,
//! which also says which triggers it has created. Without that proof, nothing is removed.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::PathBuf;

use doudou_connect::mysql::error;

use super::gh_ost;
use crate::declared::names::hash;
use crate::mysql::session::Connection;
use crate::mysql::sql::{identifier, string};
use crate::plan::{Conflict, Error, Plan};

pub(super) fn is_of_tool(trigger: &str) -> bool {
    trigger.starts_with("pt_osc_")
}

pub(crate) struct Trigger {
    created: String,
    body: String,
}

/// Returns the triggers of a table by their names.
pub(crate) async fn triggers(
    connection: &mut Connection,
    table: &str,
) -> BTreeMap<String, Trigger> {
    let query = format!(
        "SELECT trigger_name, created, action_statement FROM information_schema.triggers \
         WHERE event_object_schema = DATABASE() AND event_object_table = {}",
        string(table)
    );
    let rows = connection.rows(query).await;
    rows.iter()
        .map(|row| (row.text(0), Trigger { created: row.text(1), body: row.text(2) }))
        .collect()
}

/// Begins a marker if gh-ost had no copy of the table before the run, so that a later one is ours.
const NO_GHOST: &str = "no ghost table\n";

/// The file that stands for a run of the tool on one table.
pub(super) struct Marker {
    file: File,
    is_written: bool,
}

impl Marker {
    fn path(connection: &Connection, table: &str) -> PathBuf {
        let hash = hash([&*connection.options().to_string(), table]);
        std::env::temp_dir().join(format!("doudou-ddl-wrapper-{hash:08x}"))
    }

    /// Returns a new marker, and the handle that holds its lock.
    pub(crate) async fn create(
        connection: &mut Connection,
        table: &str,
    ) -> io::Result<(Self, File)> {
        let path = Self::path(connection, table);
        let named = |error| io::Error::other(format!("{}: {error}", path.display()));
        let mut file = File::create_new(&path).map_err(named)?;
        if connection.catalogue(&gh_ost::name(table, "gho"), "1").await.is_none() {
            file.write_all(NO_GHOST.as_bytes())?;
        }
        let lock = File::open(&path)?;
        lock.lock_shared()?;
        Ok((Self { file, is_written: false }, lock))
    }

    /// Writes down when the tool has created its first trigger. Each call sends a query, which keeps
    /// the session alive.
    pub(crate) async fn note(&mut self, connection: &mut Connection, table: &str) {
        if self.is_written {
            connection.query("DO 0".to_owned()).await;
        } else if let Some((_, first)) =
            triggers(connection, table).await.iter().find(|(name, _)| is_of_tool(name))
        {
            self.is_written = self.file.write_all(first.created.as_bytes()).is_ok();
        }
    }
}

/// Returns the present names of the tables of a plan that a tool may be copying.
async fn suspects(connection: &mut Connection, plan: &Plan) -> Vec<String> {
    if plan.is_empty() || connection.steps.altered.is_empty() {
        return Vec::new();
    }
    let changelogs = gh_ost::changelogs(connection).await;
    let tables = connection.steps.altered.values().map(|table| &table.stored);
    let found = tables.filter(|table| {
        table.triggers.iter().any(|name| is_of_tool(name))
            || changelogs.contains(&gh_ost::name(&table.name, "ghc"))
            || Marker::path(connection, &table.name).exists()
    });
    found.map(|table| table.name.clone()).collect()
}

/// Removes the leftovers on the tables of a plan. Fails if a tool may still be copying one, because
/// a change of that table would be lost when the tool swaps in its copy.
pub(crate) async fn clear(connection: &mut Connection, plan: &Plan) -> Result<(), Error> {
    for table in suspects(connection, plan).await {
        let cleared = clear_table(connection, &table).await;
        cleared.map_err(|message| Error::Conflicts(vec![Conflict { table, message }]))?;
    }
    Ok(())
}

/// Fails if a tool is at work on a table of the plan, and removes nothing.
pub(crate) async fn refuse(connection: &mut Connection, plan: &Plan) -> Result<(), Error> {
    for table in suspects(connection, plan).await {
        if triggers(connection, &table).await.keys().any(|name| is_of_tool(name))
            || connection.catalogue(&gh_ost::name(&table, "ghc"), "1").await.is_some()
        {
            let message = "an online tool is copying it, or was killed; use `sync`".to_owned();
            return Err(Error::Conflicts(vec![Conflict { table, message }]));
        }
    }
    Ok(())
}

/// Removes what a run of ours has left on a table, or says why that isn't safe.
pub(super) async fn clear_table(connection: &mut Connection, table: &str) -> Result<(), String> {
    let path = Marker::path(connection, table);
    if File::open(&path).is_ok_and(|file| file.try_lock().is_err()) {
        return Err(
            "the `--alter-wrapper` of an earlier sync still runs on this machine; let it finish \
                    or end it, and run again"
                .to_owned(),
        );
    }
    if gh_ost::is_copying(connection, table).await {
        return Err("gh-ost is copying it; let it finish or end it, and run again".to_owned());
    }

    let marker = fs::read_to_string(&path).unwrap_or_default();
    clear_gh_ost(connection, table, &marker).await?;
    clear_pt_osc(connection, table, &marker).await?;
    let _ = fs::remove_file(path);
    Ok(())
}

/// Removes gh-ost's copy and changelog, if the text of the `marker` proves that they are ours.
async fn clear_gh_ost(
    connection: &mut Connection,
    table: &str,
    marker: &str,
) -> Result<(), String> {
    let ghost = gh_ost::name(table, "gho");
    let changelog = gh_ost::name(table, "ghc");
    if connection.catalogue(&changelog, "1").await.is_none() {
        return Ok(());
    }

    let sql = format!("DROP TABLE IF EXISTS {}, {}", identifier(&ghost), identifier(&changelog));
    // A gh-ost that its user has throttled writes no heartbeats.
    if marker != NO_GHOST {
        return Err(format!(
            "gh-ost is paused, or was killed; if it no longer runs on any machine, run: {sql}"
        ));
    }
    remove(connection, &ghost, &sql).await
}

/// Removes the triggers and the copy of pt-online-schema-change, if the text of the `marker` proves
/// that they are ours. It then has the time at which the first trigger was created.
async fn clear_pt_osc(
    connection: &mut Connection,
    table: &str,
    marker: &str,
) -> Result<(), String> {
    let mut found = triggers(connection, table).await;
    found.retain(|name, _| is_of_tool(name));
    let Some(first) = found.values().next() else { return Ok(()) };
    let copy = written_table(first).unwrap_or_else(|| format!("_{table}_new"));

    // The triggers go first: while one is left, writes fail without the copy.
    let mut sql = String::new();
    for name in found.keys().rev() {
        sql += &format!("DROP TRIGGER IF EXISTS {}; ", identifier(name));
    }
    sql += &format!("DROP TABLE IF EXISTS {}", identifier(&copy));

    if let Some(moved) = triggers(connection, &copy).await.keys().next() {
        return Err(format!(
            "pt-online-schema-change has moved the trigger `{moved}` to `{copy}`; if the tool no \
             longer runs, move the triggers back, and run: {sql}"
        ));
    }
    if marker.trim_start_matches(NO_GHOST) != first.created {
        return Err(format!(
            "pt-online-schema-change is copying it, or was killed; if the tool no longer runs \
             on any machine, run: {sql}"
        ));
    }
    remove(connection, &copy, &sql).await
}

/// Returns the table to which a trigger of the tool writes: the first in its body that is quoted
/// and qualified with its database.
fn written_table(trigger: &Trigger) -> Option<String> {
    let (_, after_database) = trigger.body.split_once("`.`")?;
    let (name, _) = after_database.split_once("` ")?;
    Some(name.replace("``", "`"))
}

async fn remove(connection: &mut Connection, copy: &str, sql: &str) -> Result<(), String> {
    if let Some(failure) = connection.query_yielding(sql).await.error {
        return Err(format!(
            "can't remove the unfinished copy `{copy}`: {}",
            error::describe(&failure)
        ));
    }
    connection.warn(format!("removed the unfinished copy `{copy}`"));
    Ok(())
}
