//! Plans and applies changes, each run in one transaction.

pub(super) mod lock;
pub(super) mod script;
mod verify;

use std::time::{Duration, Instant};

use script::Basis;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, Row as _, SqliteConnection};
use verify::Baseline;

use super::diff::{self, renames};
use super::error::{Error, conflict, first};
use super::inspect;
use super::inspect::definition::Definition;
use crate::mysql::model::Schema;
use crate::plan::wording::example;
use crate::plan::{
    self, Allow, ApplyOptions, AtStake, Done, Edit, Options, Plan, Progress, Report, Risk, Sign,
    Statement, admit,
};

/// Returns the `CREATE` statements of the tables and views whose names start with `prefix`,
/// including their indexes and triggers.
///
/// # Errors
/// [`Error::Database`] if the schema cannot be read.
pub async fn definitions(
    connection: &mut SqliteConnection,
    prefix: &str,
) -> Result<Vec<String>, Error> {
    let mut statements = Vec::new();
    for actual in inspect::read(connection).await?.into_values() {
        if actual.name.starts_with(prefix)
            && actual.kind != "shadow"
            && !crate::declared::names::is_of_migrations(&actual.name)
        {
            statements.push(actual.sql);
            statements
                .extend(actual.indexes.into_iter().chain(actual.triggers).map(|(_, sql)| sql));
        }
    }
    Ok(statements)
}

/// Returns the names of the tables that another tool made and that [`apply`] would convert.
pub(super) async fn foreign_tables(
    connection: &mut SqliteConnection,
    desired: &Schema,
) -> Result<Vec<String>, Error> {
    let catalog = inspect::read(connection).await?;
    let entries: Vec<_> = catalog.values().collect();
    let sources = renames::pair_tables(desired, &catalog).sources;
    let existing = sources.into_iter().flatten().map(|at| entries[at]);
    let foreign =
        existing.filter(|entry| entry.kind == "table" && Definition::of(entry).is_foreign());
    Ok(foreign.map(|actual| actual.name.clone()).collect())
}

/// Compares the database with the declared tables and counts the rows at stake.
///
/// A [`Statement`] holds all SQL statements for one table. Pending renames are tried and rolled
/// back, so only they need write access.
///
/// # Errors
/// [`Error::Conflict`] if SQLite cannot hold a declared table, or if a change would break a view, a
/// trigger or a full-text index; [`Error::Database`].
pub async fn plan(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
) -> Result<Plan, Error> {
    Ok(plan_with_basis(connection, desired, options).await?.0)
}

pub(super) async fn plan_with_basis(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
) -> Result<(Plan, Basis), Error> {
    let mut basis = Basis { catalog: inspect::read(connection).await?, losses: Vec::new() };
    // Planning tries the renames, so it then needs the write lock.
    let has_renames = !renames::pair(desired, &basis.catalog)?.steps.is_empty();
    let begin = if has_renames { "BEGIN IMMEDIATE" } else { "BEGIN" };
    let mut transaction = connection.begin_with(begin).await?;
    let (plan, _) = rename_and_plan(&mut transaction, desired, options, &mut basis.losses).await?;
    transaction.rollback().await?;
    Ok((plan, basis))
}

/// Plans under the write lock, and runs the plan if the [policy](admit) admits it.
///
/// After an interruption all statements are rolled back, and count as not tried. If the future is
/// dropped, they are rolled back too, but foreign keys stay off on this connection.
///
/// # Errors
/// As [`plan()`], or the plan is refused, or SQLite rejects a statement. Nothing is changed.
pub async fn apply(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Report, plan::Error> {
    execute(connection, desired, options, apply, progress).await?
}

/// Does the work of [`apply()`]. The inner error is the policy's refusal.
async fn execute(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    progress: &mut dyn Progress,
) -> Result<Result<Report, plan::Error>, Error> {
    // With foreign keys on, dropping the old copy of a table would run `ON DELETE` actions.
    connection.execute("PRAGMA foreign_keys = OFF").await?;

    // The block catches each early return, so that the settings are always restored.
    let result = async {
        let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
        let (plan, renames) =
            rename_and_plan(&mut transaction, desired, options, &mut Vec::new()).await?;
        if let Err(refusal) = admit(&plan, options, apply) {
            return Ok(Err(refusal));
        }

        progress.planned(&plan);
        let report = run_checked(&mut transaction, &plan.statements, &renames, progress).await?;
        if report.interrupted {
            transaction.rollback().await?;
        } else {
            transaction.commit().await?;
        }
        progress.committed(&plan.statements[..report.done.len()]);
        Ok(Ok(report))
    }
    .await;

    // A rebuild that fails midway may have left `legacy_alter_table` on.
    connection.execute("PRAGMA foreign_keys = ON; PRAGMA legacy_alter_table = OFF").await?;
    result
}

/// Runs a plan on an empty copy of the database, and fails as [`execute`] would for its definitions.
pub(super) async fn rehearse(connection: &mut SqliteConnection, plan: &Plan) -> Result<(), Error> {
    let mut copy = SqliteConnection::connect("sqlite::memory:").await?;
    copy.execute("PRAGMA foreign_keys = OFF").await?;
    for sql in definitions(connection, "").await? {
        // An object that needs another program's module or function can't be checked in a run either.
        let _ = copy.execute(AssertSqlSafe(sql)).await;
    }

    // As in a run, the renames come before the baseline of the checks is read.
    let mut rest = &plan.statements[..];
    while let [first, others @ ..] = rest
        && matches!(first.changes[0].edit, Edit::Rename { .. })
    {
        run(&mut copy, first).await?;
        rest = others;
    }
    run_checked(&mut copy, rest, &[], &mut ()).await.map(drop)
}

/// Runs the pending renames and plans the rest. Returns the whole plan and each rename's duration.
/// `losses` receives the entries of [`Basis::losses`].
///
/// SQLite rewrites views, triggers and foreign keys in a rename, and a rebuild needs the new text.
async fn rename_and_plan(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
    losses: &mut Vec<(String, AtStake)>,
) -> Result<(Plan, Vec<Duration>), Error> {
    let mut statements = Vec::new();
    let mut renames = Vec::new();
    let mut catalog = inspect::read(connection).await?;
    let paired = renames::pair(desired, &catalog)?;
    for step in &paired.steps {
        let rename = step.statement(&catalog)?;
        renames.push(run(connection, &rename).await?);
        statements.push(rename);
        catalog = inspect::read(connection).await?;
    }

    let plan = diff::diff(desired, &paired, &catalog, options)?;
    for mut statement in plan.statements {
        count_rows(connection, &mut statement, options, losses).await?;
        // The guards that found no rows are left out. So a redefined column is listed once, plus
        // once for each check that found rows.
        statement.changes.retain(|change| {
            let is_guard = change.sign() == Sign::Change && change.risk == Risk::MayFail;
            !is_guard || change.is_refused(&[])
        });
        statements.push(statement);
    }

    let mut plan = Plan { statements, ..plan };
    let mut conflicts = Vec::new();
    paired.tables.report_swaps(&mut plan, &mut conflicts);
    first(conflicts)?;
    Ok((plan, renames))
}

/// Counts the rows at stake in each change of a statement, and adds the counts that a script must
/// check to `losses`.
async fn count_rows(
    connection: &mut SqliteConnection,
    statement: &mut Statement,
    options: &Options,
    losses: &mut Vec<(String, AtStake)>,
) -> Result<(), Error> {
    for change in &mut statement.changes {
        let Some(stake) = &mut change.at_stake else { continue };
        if options.skips_drop_counts && change.allow == Some(Allow::Drop) {
            continue;
        }

        let count = sqlx::query(AssertSqlSafe(stake.query.clone())).persistent(false);
        let row = count.fetch_one(&mut *connection).await;
        let row = row.map_err(|error| rejected(&statement.table, error))?;
        stake.rows = Some(row.try_get(0)?);
        // The query has a second column only if an example was asked for.
        stake.example = row.try_get::<Option<&str>, _>(1).ok().flatten().map(example);

        if let Some(loss) = change.limited_loss() {
            losses.push((statement.table.clone(), loss.clone()));
        }
    }
    Ok(())
}

/// Runs the statements, and fails if they break a view, a trigger or a foreign key.
///
/// `renames` has the durations of the first statements, which have run already and are only reported.
async fn run_checked(
    connection: &mut SqliteConnection,
    statements: &[Statement],
    renames: &[Duration],
    progress: &mut dyn Progress,
) -> Result<Report, Error> {
    let rest = &statements[renames.len()..];
    let baseline =
        if rest.is_empty() { None } else { Some(Baseline::read(connection, rest).await?) };

    let mut report = Report::default();
    for (number, statement) in statements.iter().enumerate() {
        if progress.interrupted() {
            // The caller rolls back, so the statements that have run count as not tried too.
            let not_tried = statements.to_vec();
            return Ok(Report { interrupted: true, not_tried, ..Report::default() });
        }
        progress.started(number, statement);
        let took = match renames.get(number) {
            Some(took) => *took,
            None => run(connection, statement).await?,
        };
        progress.done(number, statement, took);
        report.done.push(Done { statement: statement.clone(), took });
    }
    if let Some(baseline) = baseline {
        baseline.verify(connection, rest).await?;
    }
    Ok(report)
}

/// Runs a statement, and returns its duration.
async fn run(connection: &mut SqliteConnection, statement: &Statement) -> Result<Duration, Error> {
    let start = Instant::now();
    let result = connection.execute(AssertSqlSafe(statement.sql.clone())).await;
    result.map(|_| start.elapsed()).map_err(|error| rejected(&statement.table, error))
}

fn rejected(table: &str, error: sqlx::Error) -> Error {
    match error {
        sqlx::Error::Database(error) => {
            conflict(table, format!("SQLite rejects the change: {}", error.message()))
        }
        error => error.into(),
    }
}
