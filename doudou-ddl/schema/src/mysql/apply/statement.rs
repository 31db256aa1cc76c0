//! Executes one statement of a plan.

use doudou_connect::mysql::error;
use doudou_connect::mysql::session::STRICT;

use super::key_checks::{self, CHECKS_OFF, CHECKS_ON};
use super::wrapper;
use crate::Program;
use crate::mysql::diff::Method;
use crate::mysql::model::Table;
use crate::mysql::session::Connection;
use crate::mysql::sql::identifier;
use crate::mysql::steps::foreign_keys::{self, KeyChecks, added_keys};
use crate::mysql::steps::lock_tables;
use crate::mysql::steps::loss::{is_lossy, is_unasked};
use crate::plan::blocking::row_beyond;
use crate::plan::{ApplyOptions, AtStake, Change, Object, Sign, Statement, TableLock};

/// The most rows of a table that is copied in a moment.
const FEW_ROWS: u64 = 10_000;

/// Runs a statement. `table` is its declared table, as long as the counts of the plan apply to it.
/// `is_locked` says that the session holds the lock of the plan's steps.
///
/// # Errors
/// Returns the cause and a suggested fix.
pub(crate) async fn run(
    connection: &mut Connection,
    statement: &Statement,
    table: Option<&Table>,
    apply: &ApplyOptions,
    is_locked: bool,
) -> Result<(), String> {
    if connection.steps.of(statement).is_some_and(|step| step.cost.is_wrapped) {
        return wrapper::run(connection, statement).await;
    }
    let mut resets: Vec<_> =
        statement.setting.as_deref().map(|_| connection.restore_zone()).into_iter().collect();
    if statement.is_update() {
        execute(connection, "SET @doudou_backfill = 1".to_owned()).await?;
    }
    // A step that relies on the lock proves nothing without it.
    let step = connection.steps.of(statement).filter(|step| step.is_locked == is_locked);
    let checks = step.map_or(KeyChecks::On, |step| step.key_checks.clone());
    if !matches!(checks, KeyChecks::On) {
        execute(connection, CHECKS_OFF.to_owned()).await?;
        resets.push(CHECKS_ON.to_owned());
    }
    let mut result = if is_lossy(statement) {
        resets.push(format!("SET sql_mode = '{STRICT}'"));
        resets.extend((!is_locked).then(|| "UNLOCK TABLES".to_owned()));
        run_lossy(connection, statement, table, apply, is_locked).await
    } else {
        run_with_options(connection, statement, apply, is_locked).await
    };
    if !resets.is_empty() {
        result = result.and(execute(connection, resets.join("; ")).await);
    }
    match (result, checks) {
        (Ok(()), KeyChecks::Afterwards(keys)) => {
            key_checks::validate(connection, &statement.table, &keys).await
        }
        (result, _) => result,
    }
}

/// Runs a statement without strict mode, which would reject the allowed loss. The server then
/// rejects no other loss either, so writers are kept out and the rows are counted again.
async fn run_lossy(
    connection: &mut Connection,
    statement: &Statement,
    table: Option<&Table>,
    apply: &ApplyOptions,
    is_locked: bool,
) -> Result<(), String> {
    if let Some(table) = table {
        if apply.lock.is_none() && !is_locked {
            let sql = lock_for_loss(statement, table);
            let risk = format!(
                "rows that were written to `{}` after the last count may have changed too",
                statement.table
            );
            if statement.changes.iter().any(is_unasked) {
                execute_lock(connection, &sql).await?;
            } else {
                lock(connection, &sql, &risk).await?;
            }
        }
        count_again(connection, statement, table).await?;
    }
    execute(connection, format!("SET sql_mode = '{}'", loose_mode())).await?;
    run_with_options(connection, statement, apply, is_locked).await
}

/// Runs a `LOCK TABLES`. Returns `false`, with a warning about `risk`, if the server refuses it.
pub(crate) async fn lock(
    connection: &mut Connection,
    sql: &str,
    risk: &str,
) -> Result<bool, String> {
    match connection.query_yielding(sql).await.error {
        Some(error) if error::is_refusal(&error) => {
            connection
                .warn(format!("{risk}, because LOCK TABLES failed: {}", error::describe(&error)));
            Ok(false)
        }
        Some(error) => Err(error::describe(&error)),
        None => Ok(true),
    }
}

/// Runs a `LOCK TABLES` without which no value may be converted.
async fn execute_lock(connection: &mut Connection, sql: &str) -> Result<(), String> {
    match connection.query_yielding(sql).await.error {
        Some(error) if error::is_refusal(&error) => Err(format!(
            "{}; grant LOCK TABLES, or pass --allow-data-loss, which converts without that lock",
            error::describe(&error)
        )),
        Some(error) => Err(error::describe(&error)),
        None => Ok(()),
    }
}

/// Returns the SQL mode that accepts a loss, without zeroing the invalid dates of other columns.
pub(super) fn loose_mode() -> String {
    STRICT.replace("STRICT_ALL_TABLES", "ALLOW_INVALID_DATES")
}

/// Returns the `LOCK TABLES` that keeps writers out between the count and the loss.
pub(super) fn lock_for_loss(statement: &Statement, table: &Table) -> String {
    let parents = added_keys(statement, table).map(foreign_keys::parent);
    lock_tables(parents.chain([identifier(&statement.table)]).collect())
}

/// Returns the counted changes of columns, each with the query that counts just before the statement.
pub(super) fn recounts<'a>(
    statement: &'a Statement,
    table: &Table,
) -> Vec<(&'a Change, &'a AtStake, String)> {
    let from = |name: &str| format!(" FROM {} WHERE ", identifier(name));
    // The table has its new name by then.
    let former = from(table.renamed_from.as_ref().unwrap_or(&table.name));
    let recount = |change: &'a Change| match (change.object(), change.sign(), &change.at_stake) {
        (Object::Column(_), Sign::Change, Some(stake)) => {
            Some((change, stake, stake.query.replacen(&former, &from(&statement.table), 1)))
        }
        _ => None,
    };
    statement.changes.iter().filter_map(recount).collect()
}

/// Fails if a change of a column affects more rows than the plan says.
async fn count_again(
    connection: &mut Connection,
    statement: &Statement,
    table: &Table,
) -> Result<(), String> {
    let set_zone = statement.setting.clone().unwrap_or_else(|| connection.restore_zone());
    for (change, stake, query) in recounts(statement, table) {
        let answer = connection
            .query(format!("{set_zone}; {query}"))
            .await
            .complete("counting the rows again");
        let sets = answer.map_err(|error| error.to_string())?;
        let rows = sets.iter().flatten().next().and_then(|row| row.number(0));
        if let Some(rows) = rows.filter(|_| rows > stake.rows) {
            return Err(format!(
                "{}: the plan counted {} {stake}, but there are {rows} now; review the new plan",
                change.object(),
                stake.rows.unwrap_or_default(),
            ));
        }
    }
    Ok(())
}

async fn run_with_options(
    connection: &mut Connection,
    statement: &Statement,
    apply: &ApplyOptions,
    is_locked: bool,
) -> Result<(), String> {
    let mut sql = statement.sql.clone();
    let is_free = statement.alter && apply.algorithm.is_none() && apply.lock.is_none();
    let step = connection.steps.of(statement).filter(|_| is_free);
    // Without its lock, a step checks its foreign keys by a copy.
    let step = step.filter(|step| step.is_locked == is_locked);
    if let Some((cost, algorithm)) = step.and_then(|step| Some((step.cost, step.algorithm?))) {
        let refusal = match alter(connection, statement, &format!("{sql}, {algorithm}")).await {
            Some(error) if error::is_about_algorithm(&error) => error,
            failure => return failure.map_or(Ok(()), |error| Err(error::of_statement(&error))),
        };
        let reason =
            refusal.as_database_error().map_or("", |error| error.message().trim_end_matches('.'));
        let problem = format!("the plan said \"{cost}\", but the server refuses that: {reason}");
        if is_large(connection, statement).await {
            return Err(format!(
                "{problem}; allow more with `{Program} sync --algorithm inplace --lock none`, or \
                 with `--algorithm copy`, which blocks writes"
            ));
        }
        connection
            .warn(format!("`{}` is small, and may have been copied: {problem}", statement.table));
    } else if is_free && statement.instant {
        match connection.query_yielding(&format!("{sql}, ALGORITHM=INSTANT")).await.error {
            Some(error) if error::is_refusal(&error) => {}
            Some(error) => return Err(error::of_statement(&error)),
            None => return Ok(()),
        }
    }
    if let Some(algorithm) = apply.algorithm.filter(|_| statement.alter) {
        sql = format!("{sql}, ALGORITHM={}", algorithm.as_sql());
    }
    if let Some(lock) = apply.lock.filter(|_| statement.alter) {
        sql = format!("{sql}, LOCK={}", lock.as_sql());
    }
    let failure = alter(connection, statement, &sql).await;
    failure.map_or(Ok(()), |error| Err(error::of_statement(&error)))
}

async fn is_large(connection: &mut Connection, statement: &Statement) -> bool {
    let answer =
        connection.query_briefly(&row_beyond(&identifier(&statement.table), FEW_ROWS)).await;
    answer.error.is_some() || !answer.sets.iter().all(Vec::is_empty)
}

/// Runs a form of a statement. Work on a large table isn't given up for a short wait at its end.
async fn alter(
    connection: &mut Connection,
    statement: &Statement,
    sql: &str,
) -> Option<sqlx::Error> {
    let has_work = connection.steps.of(statement).is_some_and(|step| {
        step.method != Method::Definition && step.cost.lock != Some(TableLock::AccessExclusive)
    });
    if has_work && is_large(connection, statement).await {
        connection.query_patiently(&statement.table, sql).await.error
    } else {
        connection.query_yielding(sql).await.error
    }
}

async fn execute(connection: &mut Connection, statement: String) -> Result<(), String> {
    connection.query(statement).await.error.map_or(Ok(()), |error| Err(error::of_statement(&error)))
}
