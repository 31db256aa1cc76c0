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

    // The statements that restore the session afterwards, also after a failure.
    let mut resets = Vec::new();
    if statement.setting.is_some() {
        resets.push(connection.restore_zone());
    }
    if statement.is_update() {
        execute(connection, "SET @doudou_backfill = 1".to_owned()).await?;
    }

    // A step that skips the key checks because of the lock must not do so if the lock was refused.
    let step = connection.steps.of(statement).filter(|step| step.is_locked == is_locked);
    let checks = step.map_or(KeyChecks::On, |step| step.key_checks.clone());
    if !matches!(checks, KeyChecks::On) {
        execute(connection, CHECKS_OFF.to_owned()).await?;
        resets.push(CHECKS_ON.to_owned());
    }

    let mut result = if is_lossy(statement) {
        resets.push(format!("SET sql_mode = '{STRICT}'"));
        if !is_locked {
            resets.push("UNLOCK TABLES".to_owned());
        }
        run_lossy(connection, statement, table, apply, is_locked).await
    } else {
        run_with_options(connection, statement, apply, is_locked).await
    };
    if !resets.is_empty() {
        result = result.and(execute(connection, resets.join("; ")).await);
    }
    result?;

    if let KeyChecks::Afterwards(keys) = checks {
        key_checks::validate(connection, &statement.table, &keys).await?;
    }
    Ok(())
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
            if statement.changes.iter().any(is_unasked) {
                // The user has allowed no loss, so the conversion must not run without the lock.
                require_lock(connection, &sql).await?;
            } else {
                let risk = format!(
                    "rows that were written to `{}` after the last count may have changed too",
                    statement.table
                );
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
async fn require_lock(connection: &mut Connection, sql: &str) -> Result<(), String> {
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

/// A change of a column whose rows are counted again just before its statement.
pub(super) struct Recount<'a> {
    change: &'a Change,
    /// The count of the plan.
    pub(super) stake: &'a AtStake,
    /// The query of that count, with the name that the table has by then.
    pub(super) query: String,
}

/// Returns the changes of columns in a statement for which the plan has counted rows.
pub(super) fn recounts<'a>(statement: &'a Statement, table: &Table) -> Vec<Recount<'a>> {
    let former_name = table.renamed_from.as_ref().unwrap_or(&table.name);
    let from_former = format!(" FROM {} WHERE ", identifier(former_name));
    let from_present = format!(" FROM {} WHERE ", identifier(&statement.table));

    let mut recounts = Vec::new();
    for change in &statement.changes {
        if matches!(change.object(), Object::Column(_))
            && change.sign() == Sign::Change
            && let Some(stake) = &change.at_stake
        {
            let query = stake.query.replacen(&from_former, &from_present, 1);
            recounts.push(Recount { change, stake, query });
        }
    }
    recounts
}

/// Fails if a change of a column affects more rows than the plan says.
async fn count_again(
    connection: &mut Connection,
    statement: &Statement,
    table: &Table,
) -> Result<(), String> {
    let set_zone = statement.setting.clone().unwrap_or_else(|| connection.restore_zone());
    for Recount { change, stake, query } in recounts(statement, table) {
        let answer = connection
            .query(format!("{set_zone}; {query}"))
            .await
            .complete("counting the rows again");
        let sets = answer.map_err(|error| error.to_string())?;
        let rows = sets.iter().flatten().next().and_then(|row| row.number(0));
        if rows > stake.rows
            && let Some(rows) = rows
        {
            return Err(format!(
                "{}: the plan counted {} {stake}, but there are {rows} now; review the new plan",
                change.object(),
                stake.rows.unwrap_or_default(),
            ));
        }
    }
    Ok(())
}

/// Runs a statement with the `ALGORITHM` and `LOCK` of the user, or else with those of its step.
///
/// If the server refuses those of the step, it would block more than the plan said. The statement
/// then runs without them only if its table is small.
async fn run_with_options(
    connection: &mut Connection,
    statement: &Statement,
    apply: &ApplyOptions,
    is_locked: bool,
) -> Result<(), String> {
    let may_choose = statement.alter && apply.algorithm.is_none() && apply.lock.is_none();
    // Without its lock, a step checks its foreign keys by a copy, so its algorithm doesn't apply.
    let step =
        connection.steps.of(statement).filter(|step| may_choose && step.is_locked == is_locked);

    if let Some((cost, Some(algorithm))) = step.map(|step| (step.cost, step.algorithm)) {
        let sql = format!("{}, {algorithm}", statement.sql);
        let refusal = match alter(connection, statement, &sql).await {
            None => return Ok(()),
            Some(error) if error::is_about_algorithm(&error) => error,
            Some(error) => return Err(error::of_statement(&error)),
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
    } else if may_choose && statement.instant {
        let sql = format!("{}, ALGORITHM=INSTANT", statement.sql);
        match connection.query_yielding(&sql).await.error {
            // The server chooses another algorithm below.
            Some(error) if error::is_refusal(&error) => {}
            Some(error) => return Err(error::of_statement(&error)),
            None => return Ok(()),
        }
    }

    let mut sql = statement.sql.clone();
    if statement.alter {
        if let Some(algorithm) = apply.algorithm {
            sql += &format!(", ALGORITHM={}", algorithm.as_sql());
        }
        if let Some(lock) = apply.lock {
            sql += &format!(", LOCK={}", lock.as_sql());
        }
    }
    match alter(connection, statement, &sql).await {
        Some(error) => Err(error::of_statement(&error)),
        None => Ok(()),
    }
}

/// Whether the statement's table has more than [`FEW_ROWS`] rows, or can't be read.
async fn is_large(connection: &mut Connection, statement: &Statement) -> bool {
    let answer =
        connection.query_briefly(&row_beyond(&identifier(&statement.table), FEW_ROWS)).await;
    answer.error.is_some() || !answer.sets.iter().all(Vec::is_empty)
}

/// Runs `sql`, which is the statement with or without `ALGORITHM` and `LOCK`, and returns its error.
///
/// A statement that reads or copies the rows needs a lock again at its end. On a large table it
/// waits longer for that, because giving up would discard the finished work.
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
