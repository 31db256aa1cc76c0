//! Executes a plan.

pub(super) mod cluster_lock;
mod key_checks;
pub(super) mod lock;
mod monitor;
pub(super) mod script;
pub(super) mod statement;
pub(super) mod wrapper;

use std::collections::BTreeSet;
use std::time::Instant;

use cluster_lock::Lease;
use monitor::{Canceller, Monitor};
use wrapper::leftovers;

use super::diff::live::{self, cluster, rights, scratch};
use super::session::Connection;
use crate::mysql::model::Schema;
use crate::mysql::steps::loss::is_lossy;
use crate::plan::{
    ApplyOptions, Change, Done, Error, Failed, Object, Options, Plan, Progress, Report, Sign,
    Statement, admit, cancel_on,
};

const UNGUARDED: &str = "other sessions could write while a foreign key was dropped";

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
///
/// [`plan()`]: super::database::plan()
pub async fn apply(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let lease = Box::pin(lock::lock(connection, apply.wait)).await?;
    connection.forget_tables();
    connection.lease = lease.as_ref().map_or_default(Lease::watch);
    let report = apply_without_lock(connection, desired, options, apply, progress).await;
    drop(lease);
    lock::unlock(connection).await;
    report
}

/// Like [`apply()`], for servers without `GET_LOCK`. The caller must ensure that
/// no other run changes the database at the same time.
///
/// # Errors
/// As [`apply()`], except for the lock.
pub(super) async fn apply_without_lock(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let plan = live::plan(connection, desired, options).await?.plan;
    admit(&plan, options, apply)?;
    if !plan.is_empty() {
        connection.require_own_session().await?;
    }
    cluster::admit(connection, &plan, desired)?;
    leftovers::clear(connection, &plan).await?;
    rights::check(connection, &plan, apply).await?;
    scratch::validate(connection, &plan, desired).await?;

    let mut report = run(connection, &plan, apply, progress).await;
    let is_complete = report.failed.is_none() && !report.interrupted;
    if is_complete
        && plan.changes().any(adds_or_changes_key)
        && let Some(repairs) = index_repairs(connection, desired, options).await
    {
        let mut rest = run(connection, &repairs, apply, progress).await;
        report.done.append(&mut rest.done);
        report = Report { done: report.done, ..rest };
    }
    Ok(report)
}

/// Whether a change adds or alters a foreign key, an index or the primary key.
fn adds_or_changes_key(change: &Change) -> bool {
    change.sign() != Sign::Remove
        && matches!(change.object(), Object::ForeignKey(_) | Object::Index(_) | Object::PrimaryKey)
}

/// Runs the statements until one fails or the run is interrupted.
///
/// To change a foreign key, a plan drops it and adds it again. The statements in between share one
/// `LOCK TABLES`, and an interruption takes effect only once the key is back.
async fn run(
    connection: &mut Connection,
    plan: &Plan,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Report {
    progress.planned(plan);
    connection.trials.findings.clear();
    let mut report = Report::default();
    let mut monitor = Monitor::new(connection);
    let canceller = Box::pin(Canceller::new(connection, progress.abort_flag().is_some())).await;
    let mut unconverted = connection.steps.altered.clone();
    let mut statements = plan.statements.iter().enumerate().peekable();
    // Whether the session holds that `LOCK TABLES`.
    let mut is_locked = false;
    while let Some((number, statement)) = statements.next() {
        if progress.interrupted()
            && !is_locked
            && missing_keys(&plan.statements[..number]).is_empty()
        {
            report.interrupted = true;
            report.not_tried.push(statement.clone());
            break;
        }
        progress.started(number, statement);
        let start = Instant::now();

        // The counts of the plan hold only until the first conversion of a table.
        let altered = if is_lossy(statement) { unconverted.remove(&statement.table) } else { None };
        // A wrapper runs outside this session, and prints its own progress.
        let is_wrapped = connection.steps.of(statement).is_some_and(|step| step.cost.is_wrapped);
        let interval = progress.poll_interval().filter(|_| !is_wrapped);
        let abort_flag = progress.abort_flag().filter(|_| !is_wrapped);

        // These two futures run beside the statement, and never finish.
        let cancel = cancel_on(abort_flag, || Box::pin(canceller.cancel()));
        let watch = monitor.watch(interval, |stage| progress.advanced(number, statement, stage));
        let work = async {
            // Under `LOCK TABLES`, the session can't read the table of the lease.
            if !is_locked {
                Box::pin(cluster_lock::confirm(connection)).await?;
            }
            if !is_locked && connection.steps.is_locked(statement) {
                let sql = connection.steps.lock.clone();
                is_locked = statement::lock(connection, &sql, UNGUARDED).await?;
            }
            let table = altered.as_ref().map(|altered| &altered.new);
            statement::run(connection, statement, table, apply, is_locked).await
        };
        let result = tokio::select! {
            result = work => result,
            never = watch => match never {},
            never = cancel => match never {},
        };

        if let Err(message) = result {
            // Ctrl-C reaches the tool too, so its failure is then an interruption.
            if is_wrapped && progress.interrupted() {
                connection.warn(message);
                report.interrupted = true;
                report.not_tried.push(statement.clone());
            } else {
                report.failed = Some(Failed { statement: statement.clone(), message });
            }
            break;
        }

        let next_needs_lock =
            statements.peek().is_some_and(|(_, next)| connection.steps.is_locked(next));
        if is_locked && !next_needs_lock {
            connection.query("UNLOCK TABLES".to_owned()).await;
            is_locked = false;
        }
        let took = start.elapsed();
        progress.done(number, statement, took);
        report.done.push(Done { statement: statement.clone(), took });
    }

    report.not_tried.extend(statements.map(|(_, statement)| statement.clone()));
    let (done, rest) = plan.statements.split_at(report.done.len());
    progress.committed(done);
    if let Some(failed) = &mut report.failed {
        // The first of the rest is the statement that failed.
        restore_keys(connection, done, &rest[1..], failed, is_locked).await;
        connection.query("UNLOCK TABLES".to_owned()).await;
    }
    report
}

/// Returns the table and the name of each foreign key that has been dropped to be added again.
fn missing_keys(done: &[Statement]) -> BTreeSet<(String, String)> {
    let mut missing = BTreeSet::new();
    for statement in done {
        // Such a key has two changes: its drop, and its addition.
        for change in statement.changes.iter().filter(|change| change.sign() == Sign::Change) {
            let Object::ForeignKey(name) = change.object() else { continue };
            let key = (statement.table.clone(), name.to_lowercase());
            if !missing.remove(&key) {
                missing.insert(key);
            }
        }
    }
    missing
}

/// After a failure, adds the foreign keys again whose columns still match, and names the others.
async fn restore_keys(
    connection: &mut Connection,
    done: &[Statement],
    pending: &[Statement],
    failed: &mut Failed,
    is_locked: bool,
) {
    let missing = missing_keys(done);
    let mut restored = BTreeSet::new();
    for statement in pending {
        let lacks_key = missing.iter().any(|(table, _)| *table == statement.table);
        if !lacks_key || !changes_only_foreign_keys(statement) {
            continue;
        }
        let result =
            statement::run(connection, statement, None, &ApplyOptions::default(), is_locked).await;
        if result.is_ok() {
            let keys =
                statement.changes.iter().filter_map(|change| change.object().kind_and_name().1);
            restored.extend(keys.map(|key| (statement.table.clone(), key.to_lowercase())));
        }
    }

    for (table, name) in missing {
        let key = Object::ForeignKey(&*name);
        let state = if restored.contains(&(table.clone(), name.clone())) {
            "was added again"
        } else {
            "is missing until a sync succeeds"
        };
        failed.message += &format!("; the {key} of `{table}` {state}");
    }
}

fn changes_only_foreign_keys(statement: &Statement) -> bool {
    statement.changes.iter().all(|change| matches!(change.object(), Object::ForeignKey(_)))
}

/// Plans again, and returns the statements that restore indexes which the server has renamed or
/// dropped. The server does that silently to an index that it once made for a foreign key, when
/// another index can serve that key.
async fn index_repairs(
    connection: &mut Connection,
    desired: &Schema,
    options: &Options,
) -> Option<Plan> {
    let mut rest = live::plan(connection, desired, options).await.ok()?.plan;
    let is_repair =
        |change: &Change| matches!(change.object(), Object::Index(_)) && change.at_stake.is_none();
    rest.statements.retain(|statement| statement.changes.iter().all(is_repair));
    if rest.is_empty() { None } else { Some(rest) }
}
