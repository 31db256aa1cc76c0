//! Finds out whether a proxy in front of the server breaks a guarantee of the ORM.
//!
//! Proxies rarely name themselves, and their behaviour depends on their configuration. So the first
//! connection of a pool tries what the ORM relies on. The probes write only to temporary tables.

use doudou_connect::mysql::batch::{Answer, Batcher, Row};
use doudou_connect::mysql::{SessionVariables, error, session_changes};
use doudou_connect::topology::refuse_or_warn;
use sqlx::{AssertSqlSafe, Executor as _, Row as _};

use super::session::{self, CHARSET};
use crate::error::{Error, Result};
use crate::options::{Isolation, Options};

/// Tells the servers of one topology apart.
const SERVER: &str = "SELECT CONCAT_WS(' ', @@server_id, @@hostname, @@port)";

/// The writer may get a share of the reads too, so one read proves little.
const READS: usize = 5;

const TABLE: &str = "doudou_rows_probe";

/// A behaviour that breaks a guarantee.
enum Fault {
    IgnoresSettings(Vec<&'static str>),
    IgnoresIsolation,
    SplitsReads,
    CountsChangedRows,
    ChangesSession,
}

impl Fault {
    /// Returns the cause, its effect and the usual cure.
    fn describe(&self) -> String {
        match self {
            Self::IgnoresSettings(names) => format!(
                "it ignores the session's `{}`, so values can be stored or read wrongly. Let it \
                 pass these variables on (Gaea: `allowed_session_variables`)",
                names.join("`, `")
            ),
            Self::IgnoresIsolation => {
                "it ignores isolation levels, so a transaction can get a weaker one than it asks \
                 for. Use a proxy that passes them on, such as MySQL Router"
            }
            .to_owned(),
            Self::SplitsReads => {
                "it sends reads to another server than writes, so a new row can be missing, and a \
                 token can outlive its logout. Send all of this account's statements to the writer \
                 (Gaea: `rw_split: 0`; ProxySQL: no query rule for SELECT), and list the replicas \
                 in DB_REPLICAS"
            }
            .to_owned(),
            Self::CountsChangedRows => {
                "it counts changed rows instead of matched ones, so an update that changes nothing \
                 fails with `NotFound`. Let it log in with CLIENT_FOUND_ROWS (Gaea: add 2 to the \
                 slice's `capability`; ProxySQL: `mysql-client_found_rows`)"
            }
            .to_owned(),
            Self::ChangesSession => {
                "it gives the statements of one connection to different sessions, so locks and \
                 temporary tables pass to other clients. Give each connection its own session \
                 (Gaea: `set_for_keep_session`)"
            }
            .to_owned(),
        }
    }
}

/// Runs the probes on a session that is configured for `zone`. Returns a warning, if there is one.
///
/// # Errors
/// A guarantee doesn't hold, and `DB_ALLOW_UNSAFE_TOPOLOGY` isn't set.
pub(super) async fn admit(
    batcher: &mut Batcher,
    zone: &str,
    options: &Options,
) -> Result<Option<String>> {
    let faults = match find_faults(batcher, zone, options).await {
        Ok(faults) if faults.is_empty() => return Ok(None),
        Ok(faults) => faults,
        Err(error) => return Ok(Some(unchecked(&error::describe(&error)))),
    };
    let mut list = ":".to_owned();
    for fault in &faults {
        list.extend(["\n- ", &fault.describe()]);
    }
    let problem = "the proxy in front of the database breaks a guarantee";
    match refuse_or_warn(
        options.allow_unsafe_topology,
        problem,
        "correct it, or connect without it",
    ) {
        Ok(warning) => Ok(Some(warning + &list)),
        Err(refusal) => Err(Error::Config(refusal.to_string() + &list)),
    }
}

/// Returns the warning about probes that have not ended.
pub(super) fn unchecked(cause: &str) -> String {
    format!("cannot check whether a proxy in front of the database breaks a guarantee: {cause}")
}

async fn find_faults(
    batcher: &mut Batcher,
    zone: &str,
    options: &Options,
) -> sqlx::Result<Vec<Fault>> {
    let variables = SessionVariables::read(&mut batcher.inner).await?;
    let is_writer = !options.is_replica && !variables.node.is_read_only;
    let mut faults = Vec::new();
    let ignored = ignored_settings(&variables, zone);
    if !ignored.is_empty() {
        faults.push(Fault::IgnoresSettings(ignored));
    }
    // Reads on another Galera node wait for all commits. This probe comes before the temporary
    // tables, after which some proxies send everything to the writer.
    if is_writer && variables.node.galera.is_none() && or_skipped(splits_reads(batcher).await)? {
        faults.push(Fault::SplitsReads);
    }
    if or_skipped(ignores_isolation(batcher, &variables).await)? {
        faults.push(Fault::IgnoresIsolation);
    }
    // The server may be a replica without `read_only`, whose replication a logged write could stop.
    let logs_temporary_tables =
        variables.is_on("log_bin") && variables.text("binlog_format") != "ROW";
    if is_writer && !logs_temporary_tables {
        if or_skipped(counts_changed_rows(batcher).await)? {
            faults.push(Fault::CountsChangedRows);
        }
        if session_changes(batcher).await? {
            faults.push(Fault::ChangesSession);
        }
    }
    Ok(faults)
}

/// Treats a probe that the server has refused, as for a missing privilege, as one without a finding.
fn or_skipped(has_fault: sqlx::Result<bool>) -> sqlx::Result<bool> {
    match has_fault {
        Err(error) if !error::is_lost(&error) => Ok(false),
        other => other,
    }
}

/// Returns the variables that were set, but have another value now.
fn ignored_settings(variables: &SessionVariables, zone: &str) -> Vec<&'static str> {
    let mut ignored = Vec::new();
    for setting in session::needed(variables, zone) {
        if variables.get(setting.name).is_some() && !setting.holds_in(variables) {
            ignored.push(setting.name);
        }
    }
    for name in ["character_set_client", "character_set_connection"] {
        if variables.get(name).is_some_and(|charset| charset != CHARSET) {
            ignored.push(name);
        }
    }
    ignored
}

/// Whether a plain read reaches another server than a transaction does. Reading back a write would
/// succeed by luck on a replica that is current.
async fn splits_reads(batcher: &mut Batcher) -> sqlx::Result<bool> {
    let mut readers = Vec::new();
    for _ in 0..READS {
        // It is prepared, as the ORM's reads are. MySQL Router keeps such reads on the writer.
        let rows = sqlx::query(SERVER).fetch_all(&mut batcher.inner).await?;
        for row in rows {
            readers.push(row.try_get_unchecked::<String, _>(0)?);
        }
    }
    let answer = batcher.query(format!("START TRANSACTION; {SERVER}")).await;
    batcher.query("ROLLBACK".to_owned()).await;
    let writer = last_value(answer)?;
    Ok(writer.is_some_and(|writer| readers.iter().any(|reader| *reader != writer)))
}

/// Whether the server fails to get an isolation level. That of a single transaction can't be read
/// back, so this tries the session's.
async fn ignores_isolation(
    batcher: &mut Batcher,
    variables: &SessionVariables,
) -> sqlx::Result<bool> {
    let Some(usual) = variables.isolation().map(|level| level.replace('-', " ")) else {
        return Ok(false);
    };
    let is_committed = usual == Isolation::ReadCommitted.as_sql();
    let other = if is_committed { Isolation::RepeatableRead } else { Isolation::ReadCommitted };
    let set = |level: &str| format!("SET SESSION TRANSACTION ISOLATION LEVEL {level}");
    let show = "SHOW VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation')";
    // The transaction keeps a pooled session from other clients until its level is restored.
    let answer = batcher.query(format!("START TRANSACTION; {}; {show}", set(other.as_sql()))).await;
    batcher.query(set(&usual)).await;
    batcher.query("ROLLBACK".to_owned()).await;
    Ok(last_value(answer)?.is_some_and(|level| level.replace('-', " ") != other.as_sql()))
}

/// Whether an update that finds a row, but leaves it as it is, reports no row.
async fn counts_changed_rows(batcher: &mut Batcher) -> sqlx::Result<bool> {
    // The transaction keeps all statements in one session.
    let prepare = format!(
        "START TRANSACTION; CREATE TEMPORARY TABLE {TABLE} (id int PRIMARY KEY, value int); \
         INSERT INTO {TABLE} VALUES (1, 1)"
    );
    let update = format!("UPDATE {TABLE} SET value = 1 WHERE id = 1");
    let updated = match batcher.query(prepare).await.error {
        Some(error) => Err(error),
        None => batcher.inner.execute(AssertSqlSafe(update)).await,
    };
    batcher.query(format!("DROP TEMPORARY TABLE IF EXISTS {TABLE}")).await;
    batcher.query("ROLLBACK".to_owned()).await;
    Ok(updated?.rows_affected() == 0)
}

/// Returns the last column of the last row.
fn last_value(answer: Answer) -> sqlx::Result<Option<String>> {
    match answer.error {
        Some(error) => Err(error),
        None => Ok(answer.sets.iter().flatten().last().map(Row::last)),
    }
}
