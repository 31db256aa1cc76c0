//! Plans and applies changes, each run in one transaction.

use sqlx::{AssertSqlSafe, Connection as _, Executor as _, SqliteConnection};

use super::definition::Definition;
use super::error::{Error, conflict, first};
use super::verify::Baseline;
use super::{catalog, diff, renames};
use crate::mysql::model::Schema;
use crate::plan::{Allow, Options, Plan, Risk, Sign, Statement};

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
    for actual in catalog::read(connection).await?.into_values() {
        if actual.name.starts_with(prefix) && actual.kind != "shadow" {
            statements.push(actual.sql);
            statements
                .extend(actual.indexes.into_iter().chain(actual.triggers).map(|(_, sql)| sql));
        }
    }
    Ok(statements)
}

/// Returns the names of the tables that another tool made and that [`apply`] would convert.
#[doc(hidden)]
pub async fn foreign_tables(
    connection: &mut SqliteConnection,
    desired: &Schema,
) -> Result<Vec<String>, Error> {
    let catalog = catalog::read(connection).await?;
    let entries: Vec<_> = catalog.values().collect();
    let sources = renames::pair_tables(desired, &catalog).sources;
    let existing = sources.into_iter().flatten().map(|at| entries[at]);
    let foreign = existing.filter(|it| it.kind == "table" && Definition::of(it).is_foreign());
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
    let renames = !renames::pair(desired, &catalog::read(connection).await?)?.steps.is_empty();
    let mut transaction =
        connection.begin_with(if renames { "BEGIN IMMEDIATE" } else { "BEGIN" }).await?;
    let (plan, _) = rename_and_plan(&mut transaction, desired, options).await?;
    transaction.rollback().await?;
    Ok(plan)
}

/// Brings the database to the declared state and returns the applied plan.
///
/// The plan is made under the write lock. If `confirmed` is given, the plan must equal it. If the
/// future is dropped, the changes are rolled back, but foreign keys stay off on this connection.
///
/// # Errors
/// As [`plan`], and [`Error::Refused`] or [`Error::Outdated`]. Nothing is changed.
pub async fn apply(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
    allow: &[Allow],
    confirmed: Option<&Plan>,
) -> Result<Plan, Error> {
    // With foreign keys on, dropping the old copy of a table would run `ON DELETE` actions.
    connection.execute("PRAGMA foreign_keys = OFF").await?;
    let result = async {
        let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
        let (plan, renames) = rename_and_plan(&mut transaction, desired, options).await?;
        if plan.changes().any(|change| change.is_refused(allow)) {
            return Err(Error::Refused(plan));
        }
        if !plan.is_empty() && confirmed.is_some_and(|confirmed| *confirmed != plan) {
            return Err(Error::Outdated);
        }
        run_checked(&mut transaction, &plan.statements[renames..]).await?;
        transaction.commit().await?;
        Ok(plan)
    }
    .await;
    connection.execute("PRAGMA foreign_keys = ON; PRAGMA legacy_alter_table = OFF").await?;
    result
}

/// Runs the pending renames and plans the rest. Returns the whole plan and the number of renames.
///
/// SQLite rewrites views, triggers and foreign keys in a rename, and a rebuild needs the new text.
async fn rename_and_plan(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
) -> Result<(Plan, usize), Error> {
    let mut statements = Vec::new();
    let mut catalog = catalog::read(connection).await?;
    let paired = renames::pair(desired, &catalog)?;
    for step in &paired.steps {
        let rename = step.statement(&catalog)?;
        run(connection, &rename).await?;
        statements.push(rename);
        catalog = catalog::read(connection).await?;
    }
    let renames = statements.len();
    let plan = diff::diff(desired, &paired, &catalog, options)?;
    for mut statement in plan.statements {
        for change in &mut statement.changes {
            let Some(stake) = &mut change.at_stake else { continue };
            let count = sqlx::query_scalar(AssertSqlSafe(stake.query.clone())).persistent(false);
            let rows = count.fetch_one(&mut *connection).await;
            stake.rows = Some(rows.map_err(|error| rejected(&statement.table, error))?);
        }
        // A redefined column is listed once, plus once for each check that found rows.
        statement.changes.retain(|change| {
            (change.sign, change.risk) != (Sign::Change, Risk::MayFail) || change.is_refused(&[])
        });
        statements.push(statement);
    }
    let (mut plan, mut conflicts) = (Plan { statements, kept: plan.kept }, Vec::new());
    paired.tables.report_swaps(&mut plan, &mut conflicts);
    first(conflicts)?;
    Ok((plan, renames))
}

/// Runs statements, and fails if they break a view, a trigger or a foreign key.
async fn run_checked(
    connection: &mut SqliteConnection,
    statements: &[Statement],
) -> Result<(), Error> {
    if statements.is_empty() {
        return Ok(());
    }
    let baseline = Baseline::read(connection).await?;
    for statement in statements {
        run(connection, statement).await?;
    }
    baseline.verify(connection, statements).await
}

async fn run(connection: &mut SqliteConnection, statement: &Statement) -> Result<(), Error> {
    let result = connection.execute(AssertSqlSafe(statement.sql.clone())).await;
    result.map(drop).map_err(|error| rejected(&statement.table, error))
}

fn rejected(table: &str, error: sqlx::Error) -> Error {
    match error {
        sqlx::Error::Database(error) => {
            conflict(table, format!("SQLite rejects the change: {}", error.message()))
        }
        error => error.into(),
    }
}
