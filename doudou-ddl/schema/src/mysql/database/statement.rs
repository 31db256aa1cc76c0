//! Executes one statement of a plan.

use super::{Connection, STRICT, error, zone};
use crate::mysql::model::Table;
use crate::mysql::sql::identifier;
use crate::plan::{Allow, ApplyOptions, Change, Object, Sign, Statement};

/// Runs a statement. `table` is its declared table, as long as the counts of the plan apply to it.
///
/// # Errors
/// Returns the cause and a suggested fix.
pub(super) async fn run(
    connection: &mut Connection,
    statement: &Statement,
    table: Option<&Table>,
    apply: &ApplyOptions,
) -> Result<(), String> {
    let mut resets = Vec::from_iter(zone::setting(statement).map(|_| zone::SET_UTC.to_owned()));
    let result = if is_lossy(statement) {
        resets.extend([format!("SET sql_mode = '{STRICT}'"), "UNLOCK TABLES".to_owned()]);
        run_lossy(connection, statement, table, apply).await
    } else {
        run_with_options(connection, statement, apply).await
    };
    if resets.is_empty() {
        return result;
    }
    result.and(execute(connection, resets.join("; ")).await)
}

/// Whether an admitted statement changes values.
pub(super) fn is_lossy(statement: &Statement) -> bool {
    let rows = |change: &Change| change.at_stake.as_ref().and_then(|stake| stake.rows);
    statement
        .changes
        .iter()
        .any(|change| change.allow == Some(Allow::DataLoss) && rows(change) != Some(0))
}

/// Runs a statement without strict mode, which would reject the allowed loss. The server then
/// rejects no other loss either, so writers are kept out and the rows are counted again.
async fn run_lossy(
    connection: &mut Connection,
    statement: &Statement,
    table: Option<&Table>,
    apply: &ApplyOptions,
) -> Result<(), String> {
    if let Some(table) = table {
        if apply.lock.is_none() {
            lock(connection, statement, table).await?;
        }
        count_again(connection, statement, table).await?;
    }
    // Otherwise MySQL would zero the invalid dates of other columns.
    let loose = STRICT.replace("STRICT_ALL_TABLES", "ALLOW_INVALID_DATES");
    execute(connection, format!("SET sql_mode = '{loose}'")).await?;
    run_with_options(connection, statement, apply).await
}

/// Locks a table, and the parents of the foreign keys that the statement adds.
async fn lock(
    connection: &mut Connection,
    statement: &Statement,
    table: &Table,
) -> Result<(), String> {
    let keys = statement.changes.iter().filter_map(|change| match Object::of(change) {
        Object::ForeignKey(name) if change.sign != Sign::Remove => table.foreign_key(name),
        _ => None,
    });
    let parents = keys.map(|key| {
        let parts = key.database.iter().chain([&key.table]).map(|part| identifier(part));
        Vec::from_iter(parts).join(".")
    });
    let mut names = Vec::from_iter(parents.chain([identifier(&table.name)]));
    names.sort();
    names.dedup();
    match connection.query(format!("LOCK TABLES {} WRITE", names.join(" WRITE, "))).await.error {
        Some(error) if is_refusal(&error) => connection.warn(format!(
            "rows that were written to `{}` after the last count may have changed too, because LOCK TABLES failed: {}",
            statement.table,
            error::describe(&error)
        )),
        Some(error) => return Err(error::describe(&error)),
        None => {}
    }
    Ok(())
}

/// Fails if a change of a column affects more rows than the plan says.
async fn count_again(
    connection: &mut Connection,
    statement: &Statement,
    table: &Table,
) -> Result<(), String> {
    let from = |name: &str| format!(" FROM {} WHERE ", identifier(name));
    // The table has its new name by now.
    let former =
        from(&connection.server().table_key(table.renamed_from.as_ref().unwrap_or(&table.name)));
    let set_zone = zone::setting(statement).unwrap_or(zone::SET_UTC);
    for change in &statement.changes {
        let (Object::Column(_), Sign::Change, Some(stake)) =
            (Object::of(change), change.sign, &change.at_stake)
        else {
            continue;
        };
        let query = stake.query.replacen(&former, &from(&statement.table), 1);
        let answer = connection
            .query(format!("{set_zone}; {query}"))
            .await
            .complete("counting the rows again");
        let sets = answer.map_err(|error| error.to_string())?;
        let rows = sets.iter().flatten().next().and_then(|row| row.number(0));
        if let Some(rows) = rows.filter(|_| rows > stake.rows) {
            return Err(format!(
                "{}: the plan counted {} {}, but there are {rows} now; review the new plan",
                change.object,
                stake.rows.unwrap_or_default(),
                stake.what
            ));
        }
    }
    Ok(())
}

async fn run_with_options(
    connection: &mut Connection,
    statement: &Statement,
    apply: &ApplyOptions,
) -> Result<(), String> {
    let mut sql = statement.sql.clone();
    if !statement.alter {
        return execute(connection, sql).await;
    }
    if statement.instant && apply.algorithm.is_none() && apply.lock.is_none() {
        match connection.query(format!("{sql}, ALGORITHM=INSTANT")).await.error {
            Some(error) if is_refusal(&error) => {}
            Some(error) => return Err(error::of_statement(&error)),
            None => return Ok(()),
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

/// Whether the server has refused a statement, as opposed to a lost connection or a busy table.
fn is_refusal(error: &sqlx::Error) -> bool {
    /// A lock wait timeout, a deadlock, and a killed statement.
    const BUSY: [u16; 3] = [1205, 1213, 1317];
    !error::is_lost(error) && error::code(error).is_some_and(|code| !BUSY.contains(&code))
}

async fn execute(connection: &mut Connection, statement: String) -> Result<(), String> {
    connection.query(statement).await.error.map_or(Ok(()), |error| Err(error::of_statement(&error)))
}
