//! Executes a plan.

use std::{
    str::FromStr,
    time::{Duration, Instant},
};

use super::{
    Connection, Error, Planned, STRICT, Stage, error, lock, monitor::Monitor, plan, scratch,
};
use crate::{
    diff,
    model::Schema,
    plan::{Allow, Change, Plan, Risk, Statement},
};

/// Options for [`apply()`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApplyOptions {
    /// The permitted kinds of destructive change. Default: none.
    pub allow: Vec<Allow>,
    /// The plan that the user confirmed. If the current plan is riskier, nothing runs.
    pub confirmed: Option<Plan>,
    /// The `ALGORITHM` of every `ALTER TABLE`. By default `INSTANT` is tried where it may apply;
    /// otherwise the server chooses.
    pub algorithm: Option<Algorithm>,
    /// The `LOCK` level of every `ALTER TABLE`. By default the server chooses.
    pub lock: Option<Lock>,
    /// Maximum wait for another run on this database, in whole seconds. Default: 30 s.
    pub wait: Duration,
}

impl Default for ApplyOptions {
    fn default() -> Self {
        Self {
            allow: Vec::new(),
            confirmed: None,
            algorithm: None,
            lock: None,
            wait: Duration::from_secs(30),
        }
    }
}

macro_rules! words {
    ($(#[$doc:meta])* $name:ident: $what:literal, $($(#[$variant_doc:meta])* $variant:ident $word:literal,)*) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $name { $($(#[$variant_doc])* $variant,)* }

        impl $name {
            /// Returns the SQL keyword.
            #[must_use]
            pub fn as_sql(self) -> &'static str {
                match self { $(Self::$variant => $word,)* }
            }
        }

        impl FromStr for $name {
            type Err = Error;

            /// Parses the SQL keyword, ignoring case.
            fn from_str(text: &str) -> Result<Self, Error> {
                $(if text.eq_ignore_ascii_case($word) { return Ok(Self::$variant); })*
                let words = [$($word),*].join(", ");
                Err(Error::Options(format!("`{text}` is not a valid {}: one of {words}", $what)))
            }
        }
    };
}

words! {
    /// `ALGORITHM=…`: how a table is changed.
    Algorithm: "algorithm",
    /// The server chooses the algorithm.
    Default "DEFAULT",
    /// Changes only metadata.
    Instant "INSTANT",
    /// MariaDB: the table isn't rebuilt.
    NoCopy "NOCOPY",
    /// The storage engine changes the table in place.
    Inplace "INPLACE",
    /// All rows are copied.
    Copy "COPY",
}

words! {
    /// `LOCK=…`: the access that other sessions have during an `ALTER TABLE`.
    Lock: "lock",
    /// The server chooses the lock level.
    Default "DEFAULT",
    /// Reads and writes continue.
    None "NONE",
    /// Reads continue; writes are blocked.
    Shared "SHARED",
    /// Reads and writes are blocked.
    Exclusive "EXCLUSIVE",
}

/// An observer of a running plan. All methods default to doing nothing; pass `()` for no observer.
pub trait Progress: Send {
    /// Called with the plan before its first statement runs.
    fn planned(&mut self, _plan: &Plan) {}
    /// Called before a statement runs. `number` counts from 0.
    fn started(&mut self, _number: usize, _statement: &Statement) {}
    /// Returns the interval at which the server is polled for [`advanced`](Self::advanced), over a
    /// second connection. Default: `None`, no polling.
    fn poll_interval(&self) -> Option<Duration> {
        None
    }
    /// Called with the progress of the running statement.
    fn advanced(&mut self, _number: usize, _statement: &Statement, _stage: &Stage) {}
    /// Called after a statement has succeeded.
    fn done(&mut self, _number: usize, _statement: &Statement, _took: Duration) {}
    /// Whether to stop before the next statement.
    fn interrupted(&self) -> bool {
        false
    }
}

impl Progress for () {}

/// The result of executing a plan.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Report {
    /// The completed statements, in order.
    pub done: Vec<Done>,
    /// The statement that failed and stopped the run.
    pub failed: Option<Failed>,
    /// The statements that were not started.
    pub not_tried: Vec<Statement>,
    /// Whether the run was [interrupted](Progress::interrupted).
    pub interrupted: bool,
}

/// A completed statement.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Done {
    /// The statement.
    pub statement: Statement,
    /// The execution time.
    pub took: Duration,
}

/// A statement that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Failed {
    /// The statement.
    pub statement: Statement,
    /// The cause and a suggested fix.
    pub message: String,
}

/// A refused change.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct RefusedChange {
    /// The name of the affected table.
    pub table: String,
    /// The change, with the affected rows and the permission that it needs.
    pub change: Change,
}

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
    options: &diff::Options,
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
    options: &diff::Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let Planned { plan, .. } = plan(connection, desired, options).await?;
    let refused = changes(&plan, |_, change| change.is_refused(&apply.allow));
    if !refused.is_empty() {
        return Err(Error::Refused(refused));
    }
    if let Some(confirmed) = &apply.confirmed {
        let riskier = changes(&plan, |table, change| is_riskier(table, change, confirmed));
        if !riskier.is_empty() {
            return Err(Error::Graver(riskier));
        }
    }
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

fn changes(plan: &Plan, is: impl Fn(&str, &Change) -> bool) -> Vec<RefusedChange> {
    plan.statements
        .iter()
        .flat_map(|statement| statement.changes.iter().map(move |change| (statement, change)))
        .filter(|(statement, change)| is(&statement.table, change))
        .map(|(statement, change)| RefusedChange {
            table: statement.table.clone(),
            change: change.clone(),
        })
        .collect()
}

/// Whether a change carries a risk that the confirmed plan did not have.
fn is_riskier(table: &str, change: &Change, confirmed: &Plan) -> bool {
    let rows = |change: &Change| change.at_stake.as_ref().and_then(|stake| stake.rows).unwrap_or(0);
    let known = |statement: &Statement| {
        statement.table == table
            && statement.changes.iter().any(|known| {
                known.sign == change.sign
                    && known.object == change.object
                    && known.reason == change.reason
                    && known.risk >= change.risk
                    && (rows(known) > 0 || rows(change) == 0)
            })
    };
    change.risk > Risk::Rebuild && !confirmed.statements.iter().any(known)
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
