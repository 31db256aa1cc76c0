//! Tries definitions as temporary tables, to validate them and to learn the server's spelling.

use doudou_connect::mysql::batch::Row;
use doudou_connect::mysql::error;

use super::expressions;
use crate::mysql::inspect::{read_table, unicode};
use crate::mysql::model::{Index, IndexKey, IndexKind, Schema, Server, Table, same_name};
use crate::mysql::normalise::canonical;
use crate::mysql::session::Connection;
use crate::mysql::sql;
use crate::plan::{Error, Refusal};

/// The name of the temporary table.
const TRIAL: &str = "doudou_ddl_question";
const DOING: &str = "validating the definitions";

/// Returns each table with its columns, checks and index expressions in the server's spelling, or
/// the reason why the server rejects it.
///
/// Each table is created as a temporary table, which other sessions don't see and which commits no
/// transaction. If that is impossible, for example without the `CREATE TEMPORARY TABLES` privilege,
/// the table is returned unchanged with a [warning](Connection::take_warnings). Foreign keys,
/// partitions, `FULLTEXT`, `SPATIAL` and most table options are not part of the trial.
///
/// # Errors
/// Fails if the connection is lost.
pub async fn ask(
    connection: &mut Connection,
    tables: &[Table],
) -> Result<Vec<Result<Table, Refusal>>, Error> {
    let mut results = Vec::new();
    for (result, declared) in try_each(connection, tables).await?.into_iter().zip(tables) {
        results.push(result.map(|shown| shown.unwrap_or_else(|| declared.clone())));
    }
    Ok(results)
}

/// Returns all tables in the server's spelling, and the server's refusals. A table without a
/// successful trial is compared with `actual` expression by expression.
pub(crate) async fn respell(
    connection: &mut Connection,
    tables: &[Table],
    actual: &Schema,
) -> Result<(Vec<Table>, Vec<Refusal>), Error> {
    let server = connection.server().clone();
    let existing = actual.matcher(&server);
    let mut respelled = Vec::new();
    let mut refusals = Vec::new();
    for (result, declared) in try_each(connection, tables).await?.into_iter().zip(tables) {
        let shown = match result {
            Ok(shown) => shown,
            Err(refusal) => {
                refusals.push(refusal);
                None
            }
        };
        let untried = shown.is_none();
        let mut table = shown.unwrap_or_else(|| declared.clone());
        if let Some(actual) = existing(declared) {
            if untried {
                expressions::respell(connection, &mut table, actual).await?;
            }
            expressions::respell_partitions(connection, &mut table, actual).await?;
        }
        respelled.push(table);
    }
    Ok((respelled, refusals))
}

/// Validates the parts that [`ask`] omits. The server rejects most of them in a temporary table,
/// but it reports mistakes in them first.
pub(super) async fn check_omitted_parts(
    connection: &mut Connection,
    tables: &[Table],
) -> Result<Vec<Refusal>, Error> {
    /// Errors about syntax, index columns, partition definitions and unknown options.
    const INVALID: [u16; 10] = [1064, 1252, 1283, 1479, 1480, 1484, 1492, 1687, 1911, 1912];
    if connection.is_pooled().await? {
        return Ok(Vec::new());
    }
    let tables: Vec<_> = tables.iter().filter(|table| has_omitted_parts(table)).collect();
    let statements: Vec<_> = tables
        .iter()
        .flat_map(|&table| [create(table.clone(), connection.server()), drop_trial()])
        .collect();
    let answers = connection.query_each(DOING, &statements).await?;

    // Each table has two answers, and the first is for its creation.
    let mut refusals = Vec::new();
    for (table, answer) in tables.iter().zip(answers.iter().step_by(2)) {
        if let Err(error) = answer
            && error::code(error).is_some_and(|code| INVALID.contains(&code))
        {
            refusals.push(refusal(table, &error::describe(error)));
        }
    }
    Ok(refusals)
}

/// Whether a table has parts that [`ask`] may leave out of its trial.
pub(super) fn has_omitted_parts(table: &Table) -> bool {
    table.is_partitioned()
        || !table.options.more.is_empty()
        || table.options.row_format.is_some()
        || table.indexes.iter().any(|index| is_special(index.kind))
}

/// Returns the declared indexes, followed by the implicit indexes of the foreign keys.
pub(super) fn with_implicit_indexes(declared: &Table, server: &Server) -> Vec<Index> {
    let implicit = canonical(declared, server).indexes.into_iter().skip(declared.indexes.len());
    declared.indexes.iter().cloned().chain(implicit).collect()
}

/// Runs the trials. `Ok(None)` means that the server's spelling is unknown.
async fn try_each(
    connection: &mut Connection,
    tables: &[Table],
) -> Result<Vec<Result<Option<Table>, Refusal>>, Error> {
    // Another pooled session may still have the temporary table of an earlier trial.
    if connection.is_pooled().await? {
        connection.warn(
            "definitions are not validated in advance, because a proxy gives the statements of one \
             connection to different sessions"
                .to_owned(),
        );
        return Ok(tables.iter().map(|_| Ok(None)).collect());
    }

    // A definition that the connection remembers needs no second trial.
    let server = connection.server().clone();
    let creates: Vec<_> =
        tables.iter().map(|table| create(as_temporary(table, &server), &server)).collect();
    let remembered: Vec<_> = creates
        .iter()
        .map(|create| connection.remembered.as_ref()?.trial(create).cloned())
        .collect();

    let mut statements = Vec::new();
    for (create, _) in creates.iter().zip(&remembered).filter(|(_, shown)| shown.is_none()) {
        statements.extend([drop_trial(), create.clone(), format!("SHOW CREATE TABLE {TRIAL}")]);
    }
    statements.push(drop_trial());
    let answers = unicode::show_each(connection, DOING, statements).await?;
    let mut answers = answers.chunks(3);

    let mut results = Vec::new();
    for ((table, create), remembered) in tables.iter().zip(creates).zip(remembered) {
        let shown = match remembered {
            Some(shown) => Ok(Some(shown)),
            None => read_trial(connection, table, answers.next().unwrap_or_default()),
        };
        if let (Ok(Some(shown)), Some(remembered)) = (&shown, &mut connection.remembered) {
            remembered.insert_trial(create, shown);
        }
        results.push(match shown {
            Ok(Some(shown)) => Ok(Some(merge(table, shown, &server))),
            unknown_or_refused => unknown_or_refused,
        });
    }
    Ok(results)
}

/// Returns the temporary table as the server shows it, from the answers to the three statements of
/// its trial. Returns `None` if it couldn't be tried.
fn read_trial(
    connection: &mut Connection,
    table: &Table,
    answers: &[sqlx::Result<Vec<Row>>],
) -> Result<Option<Table>, Refusal> {
    match answers {
        [_, Err(error), _] if is_about_temporary(error) => {
            connection.warn(format!(
                "definitions are not validated in advance, which needs the privilege CREATE \
                 TEMPORARY TABLES and a server that supports them: {}",
                error.as_database_error().map_or("", |error| error.message())
            ));
            Ok(None)
        }
        [_, Err(error), _] => Err(refusal(table, &error::describe(error))),
        [_, _, Ok(rows)] => Ok(read_table(rows).ok()),
        _ => Ok(None),
    }
}

fn refusal(table: &Table, message: &str) -> Refusal {
    Refusal { table: table.name.clone(), message: message.replace(TRIAL, &table.name) }
}

fn drop_trial() -> String {
    format!("DROP TEMPORARY TABLE IF EXISTS {TRIAL}")
}

/// Returns the statement that creates `table` as the temporary table.
fn create(mut table: Table, server: &Server) -> String {
    TRIAL.clone_into(&mut table.name);
    // Temporary tables have a default engine of their own.
    table.options.engine.get_or_insert_with(|| server.engine.clone());
    sql::create_table(&table, false, server).replacen("CREATE", "CREATE TEMPORARY", 1)
}

fn is_special(kind: IndexKind) -> bool {
    matches!(kind, IndexKind::Fulltext | IndexKind::Spatial)
}

/// Returns the table without the parts that temporary tables don't support.
fn as_temporary(declared: &Table, server: &Server) -> Table {
    let mut table = declared.clone();
    table.partitioning = None;
    // Only these two formats stay, because they limit the key length to 767 bytes.
    table.options.row_format.take_if(|format| {
        !["COMPACT", "REDUNDANT"].iter().any(|row_format| row_format.eq_ignore_ascii_case(format))
    });
    table.options.more.retain(|(name, _)| name == "CONNECTION");
    table.indexes = with_implicit_indexes(declared, server);
    table.indexes.retain(|index| !is_special(index.kind));
    for index in &mut table.indexes {
        index.key_block_size = None;
    }
    table
}

/// Combines a declared table with the server's spelling of its trial.
fn merge(declared: &Table, mut shown: Table, server: &Server) -> Table {
    if declared.primary_key.is_none() {
        shown.remove_generated_key(server);
    }

    // The trial lacks some indexes and their options, so only the expressions are taken from it.
    let mut table = declared.clone();
    for index in &mut table.indexes {
        let Some(answer) = shown.index(&index.name) else { continue };
        for (part, answer) in index.parts.iter_mut().zip(&answer.parts) {
            if let (IndexKey::Expression(_), IndexKey::Expression(_)) = (&part.key, &answer.key) {
                part.key = answer.key.clone();
            }
        }
    }

    table.columns = shown.columns;
    for column in &mut table.columns {
        if let Some(declared) = declared.column(&column.name) {
            column.renamed_from.clone_from(&declared.renamed_from);
            unicode::restore(column, declared);
        }
    }

    // The names that the server has generated for the trial say nothing about the real table.
    table.checks = shown.checks;
    for check in &mut table.checks {
        check.name = check.name.take().filter(|name| !is_generated_name(name, declared, server));
    }
    table
}

/// Whether the name of a check constraint was generated by the server.
fn is_generated_name(name: &str, declared: &Table, server: &Server) -> bool {
    let prefix =
        if server.is_mariadb() { "CONSTRAINT_".to_owned() } else { format!("{TRIAL}_chk_") };
    let is_numbered = name.strip_prefix(&*prefix).is_some_and(|rest| rest.parse::<u32>().is_ok());
    let mut stated = declared.checks.iter().filter_map(|check| check.name.as_deref());
    is_numbered && !stated.any(|stated| same_name(stated, name))
}

/// Whether an error concerns temporary tables rather than the definition: a missing privilege, a
/// read-only server, or no support in the engine, Vitess or TiDB.
pub(super) fn is_about_temporary(error: &sqlx::Error) -> bool {
    match error::code(error) {
        Some(1044 | 1045 | 1142 | 1227 | 1290 | 1787 | 1792 | 1836 | 3989 | 8006) => true,
        Some(1105 | 1235 | 1478 | 8200) => error.to_string().to_lowercase().contains("temporary"),
        _ => false,
    }
}
