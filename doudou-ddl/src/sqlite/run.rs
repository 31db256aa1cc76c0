//! Plans and applies changes, each run in one transaction.

use sqlx::{AssertSqlSafe, Connection as _, Executor as _, SqliteConnection};

use super::error::{Error, conflict};
use super::{catalog, diff};
use crate::{Allow, Options, Plan, Risk, Schema, Sign, Statement};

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
            statements.extend(actual.indexes.into_iter().map(|(_, sql)| sql));
            statements.extend(actual.triggers);
        }
    }
    Ok(statements)
}

/// Compares the database with the declared tables and counts the rows at stake.
///
/// A [`Statement`] holds all SQL statements for one table. Pending renames are tried and rolled
/// back, so only they need write access.
///
/// # Errors
/// [`Error::Conflict`] if SQLite cannot hold a declared table; [`Error::Database`].
pub async fn plan(
    connection: &mut SqliteConnection,
    desired: &Schema,
    options: &Options,
) -> Result<Plan, Error> {
    let renames = diff::next_rename(desired, &catalog::read(connection).await?).is_some();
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
    diff::reject_rename_cycles(desired)?;
    while let Some(rename) = diff::next_rename(desired, &catalog) {
        run(connection, &rename).await?;
        statements.push(rename);
        catalog = catalog::read(connection).await?;
    }
    let renames = statements.len();
    let plan = diff::diff(desired, &catalog, options)?;
    for mut statement in plan.statements {
        for change in &mut statement.changes {
            let Some(stake) = &mut change.at_stake else { continue };
            let count = sqlx::query_scalar(AssertSqlSafe(stake.query.clone())).persistent(false);
            stake.rows = Some(count.fetch_one(&mut *connection).await?);
        }
        // A redefined column is listed once, plus once for each check that found rows.
        statement.changes.retain(|change| {
            (change.sign, change.risk) != (Sign::Change, Risk::MayFail) || change.is_refused(&[])
        });
        statements.push(statement);
    }
    Ok((Plan { statements, kept: plan.kept }, renames))
}

/// Runs statements, and fails if they break a view, a trigger or a reference between rows.
async fn run_checked(
    connection: &mut SqliteConnection,
    statements: &[Statement],
) -> Result<(), Error> {
    if statements.is_empty() {
        return Ok(());
    }
    let orphans = "SELECT \"table\", parent, count(*) FROM pragma_foreign_key_check GROUP BY 1, 2";
    let orphans = || sqlx::query_as::<_, (String, String, u64)>(orphans).persistent(false);
    // The check fails on a malformed foreign key, which the statements may be about to repair.
    let before = orphans().fetch_all(&mut *connection).await.unwrap_or_default();
    let was_valid = broken_object(connection).await?.is_none();
    for statement in statements {
        run(connection, statement).await?;
    }
    if was_valid && let Some(error) = broken_object(connection).await? {
        let tables: Vec<&str> = statements.iter().map(|statement| &*statement.table).collect();
        let message = format!("the change would cause an {error}; change or drop that first");
        return Err(conflict(&tables.join("`, `"), message));
    }
    for (table, parent, rows) in orphans().fetch_all(&mut *connection).await? {
        if !before.iter().any(|old| old.0 == table && old.1 == parent && old.2 >= rows) {
            let message =
                format!("rows that would refer to no row of `{parent}`: {rows}; fix them first");
            return Err(conflict(&table, message));
        }
    }
    Ok(())
}

/// Returns the error of an invalid view or trigger. SQLite checks all of them in any rename.
async fn broken_object(connection: &mut SqliteConnection) -> Result<Option<String>, Error> {
    connection.execute("SAVEPOINT probe; CREATE TABLE doudou_probe (a)").await?;
    let renamed = connection.execute("ALTER TABLE doudou_probe RENAME TO doudou_probed").await;
    connection.execute("ROLLBACK TO probe; RELEASE probe").await?;
    Ok(renamed.err().and_then(|error| Some(error.as_database_error()?.message().to_owned())))
}

async fn run(connection: &mut SqliteConnection, statement: &Statement) -> Result<(), Error> {
    match connection.execute(AssertSqlSafe(statement.sql.clone())).await {
        Ok(_) => Ok(()),
        Err(sqlx::Error::Database(error)) => Err(conflict(
            &statement.table,
            format!("SQLite rejects the change: {}", error.message()),
        )),
        Err(error) => Err(error.into()),
    }
}
