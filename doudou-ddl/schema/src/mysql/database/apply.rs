//! Executes a plan.

use std::time::Instant;

use super::monitor::Monitor;
use super::{Connection, Planned, STRICT, error, lock, plan, scratch};
use crate::mysql::model::Schema;
use crate::plan::{
    Allow, ApplyOptions, Change, Done, Error, Failed, Options, Progress, Report, Statement, admit,
};

/// Makes the database match `desired`: takes the advisory lock, computes a fresh plan and runs its
/// statements until one fails.
///
/// A failed run can be repeated, because each run plans from the current state. The future is not
/// cancel-safe: the server continues a started statement after the future is dropped.
///
/// # Errors
/// Fails as [`plan()`] does, or if the lock can't be taken, a change is refused, or the plan is
/// riskier than the confirmed one. No statement has run in these cases. A failing statement is
/// returned in [`Report::failed`] instead.
pub async fn apply(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    lock::lock(connection, apply.wait).await?;
    let report = apply_without_lock(connection, desired, options, apply, progress).await;
    lock::unlock(connection).await;
    report
}

/// Like [`apply()`], for servers without `GET_LOCK`, such as Galera clusters. The caller must
/// ensure that no other run changes the database at the same time.
///
/// # Errors
/// As [`apply()`], except for the lock.
pub async fn apply_without_lock(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let Planned { plan, .. } = plan(connection, desired, options).await?;
    admit(&plan, apply)?;
    scratch::validate(connection, &plan, desired).await?;
    progress.planned(&plan);
    let mut report = Report::default();
    let mut monitor = Monitor::new(connection);
    let mut statements = plan.statements.into_iter().enumerate();
    for (number, statement) in statements.by_ref() {
        if progress.interrupted() {
            report.interrupted = true;
            report.not_tried.push(statement);
            break;
        }
        progress.started(number, &statement);
        let start = Instant::now();
        let interval = progress.poll_interval();
        let watch = monitor.watch(interval, |stage| progress.advanced(number, &statement, stage));
        let result = tokio::select! {
            result = run(connection, &statement, apply) => result,
            never = watch => match never {},
        };
        if let Err(error) = result {
            report.failed = Some(Failed { statement, message: error::of_statement(&error) });
            break;
        }
        let took = start.elapsed();
        progress.done(number, &statement, took);
        report.done.push(Done { statement, took });
    }
    report.not_tried.extend(statements.map(|(_, statement)| statement));
    Ok(report)
}

async fn run(
    connection: &mut Connection,
    statement: &Statement,
    apply: &ApplyOptions,
) -> Result<(), sqlx::Error> {
    if !is_lossy(statement, &apply.allow) {
        return run_with_options(connection, statement, apply).await;
    }
    // The user allowed truncation, which strict mode would reject.
    let loose = STRICT.replace("STRICT_ALL_TABLES,", "");
    execute(connection, format!("SET sql_mode = '{loose}'")).await?;
    let result = run_with_options(connection, statement, apply).await;
    let strict = execute(connection, format!("SET sql_mode = '{STRICT}'")).await;
    result.and(strict)
}

/// Whether the statement loses values and the user has allowed that.
fn is_lossy(statement: &Statement, allowed: &[Allow]) -> bool {
    let rows = |change: &Change| change.at_stake.as_ref().and_then(|stake| stake.rows);
    allowed.contains(&Allow::DataLoss)
        && statement
            .changes
            .iter()
            .any(|change| change.allow == Some(Allow::DataLoss) && rows(change) != Some(0))
}

async fn run_with_options(
    connection: &mut Connection,
    statement: &Statement,
    apply: &ApplyOptions,
) -> Result<(), sqlx::Error> {
    let mut sql = statement.sql.clone();
    if !statement.alter {
        return execute(connection, sql).await;
    }
    if statement.instant && apply.algorithm.is_none() && apply.lock.is_none() {
        match execute(connection, format!("{sql}, ALGORITHM=INSTANT")).await {
            Err(error) if should_retry(&error) => {}
            result => return result,
        }
    }
    if let Some(algorithm) = apply.algorithm {
        sql = format!("{sql}, ALGORITHM={}", algorithm.as_sql());
    }
    if let Some(lock) = apply.lock {
        sql = format!("{sql}, LOCK={}", lock.as_sql());
    }
    execute(connection, sql).await
}

/// Whether a failed `ALGORITHM=INSTANT` attempt should be repeated without that clause.
fn should_retry(error: &sqlx::Error) -> bool {
    const LOCK_WAIT_TIMEOUT: u16 = 1205;
    !error::is_lost(error) && error::code(error).is_some_and(|code| code != LOCK_WAIT_TIMEOUT)
}

async fn execute(connection: &mut Connection, statement: String) -> Result<(), sqlx::Error> {
    connection.query(statement).await.error.map_or(Ok(()), Err)
}
