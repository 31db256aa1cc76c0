//! Recovers characters above U+FFFF, such as emoji, that `SHOW CREATE TABLE` prints as `?`.
//!
//! The servers store them correctly in defaults and in enum and set members, but print definitions
//! in utf8mb3.

use doudou_connect::mysql::batch::{Each, Row};

use super::literals;
use crate::mysql::model::{Column, ColumnType, DefaultValue, Server, Table};
use crate::mysql::normalise::as_utf8mb3;
use crate::mysql::session::Connection;
use crate::mysql::sql::identifier;
use crate::plan::Error;

const DOING: &str = "reading defaults and enum members";
const COPY: &str = "doudou_ddl_values";

/// Replaces each `?` in defaults and members with the stored character. If the account can't read
/// it, warns and assumes the value in `declared`, provided that the server would print it the same.
pub(super) async fn recover(
    connection: &mut Connection,
    table: &mut Table,
    declared: Option<&Table>,
) -> Result<(), Error> {
    for column in &mut table.columns {
        // A charset with fewer than four bytes per character can't hold the hidden characters.
        let charset = column.charset.as_ref().or(table.options.charset.as_ref());
        let width = charset.and_then(|name| connection.server().charsets.widths.get(name));
        if width.is_some_and(|width| *width < 4) {
            continue;
        }
        // Recent MySQL prints such a default in hexadecimal.
        if column.ty.has_charset()
            && charset.is_some_and(|name| name == "utf8mb4")
            && let Some(DefaultValue::Bytes(bytes)) = &column.default
            && let Ok(text) = std::str::from_utf8(bytes)
            && as_utf8mb3(text) != text
        {
            column.default = Some(DefaultValue::Literal(text.to_owned()));
        }

        let are_members_exact = read_members(connection, &table.name, column).await?;
        let is_default_exact = read_default(connection, &table.name, column).await?;
        if are_members_exact && is_default_exact {
            continue;
        }

        connection.warn(format!(
            "`{}`.`{}`: a `?` in the default or members may stand for a character that the server \
             does not show, such as an emoji; grant SELECT and CREATE TEMPORARY TABLES to read it",
            table.name, column.name
        ));
        if let Some(declared) = declared.and_then(|table| table.column(&column.name)) {
            restore(column, declared);
        }
    }
    Ok(())
}

/// Copies the default and members from `declared` where `shown` is their utf8mb3 form.
pub(crate) fn restore(shown: &mut Column, declared: &Column) {
    if as_utf8mb3(&declared.ty.to_string()) == shown.ty.to_string() {
        shown.ty = declared.ty.clone();
    }
    let text = match &declared.default {
        Some(DefaultValue::Literal(text)) => text.as_str(),
        Some(DefaultValue::Bytes(bytes)) => std::str::from_utf8(bytes).unwrap_or_default(),
        _ => return,
    };
    if let Some(DefaultValue::Literal(default)) = &mut shown.default
        && *default == as_utf8mb3(text)
    {
        text.clone_into(default);
    }
}

/// Whether MySQL may have replaced bytes with `?` while converting a result of `SHOW CREATE TABLE`:
/// in expressions and, in older versions, in the defaults of binary columns.
fn is_masked(rows: &[Row], server: &Server) -> bool {
    if server.is_mariadb() {
        return false;
    }
    rows.iter().any(|row| {
        let create = row.text(1);
        create.lines().any(is_masked_line) || literals::foreign_charset(create.as_bytes()).is_some()
    })
}

fn is_masked_line(line: &str) -> bool {
    let has_binary_default = line.contains("binary(") && line.contains(" DEFAULT '");
    let has_bytes = line.contains("_binary'") || has_binary_default;
    line.contains("????") || (has_bytes && line.contains('?'))
}

/// Runs a repeatable batch with `SHOW CREATE TABLE` statements. If a result is masked, runs the
/// batch again without charset conversion and uses that result.
pub(crate) async fn show_each(
    connection: &mut Connection,
    doing: &str,
    mut statements: Vec<String>,
) -> Result<Each, Error> {
    let mut answers = connection.query_each(doing, &statements).await?;
    if !answers.iter().flatten().any(|rows| is_masked(rows, connection.server())) {
        return Ok(answers);
    }

    statements.insert(0, "SET character_set_results = binary".to_owned());
    statements.push("SET character_set_results = utf8mb4".to_owned());
    let unconverted = connection.query_each(doing, &statements).await?;
    // The first answer is that of the `SET`. If it failed, the others are converted again.
    if unconverted.first().is_some_and(Result::is_err) {
        return Ok(answers);
    }

    for (answer, mut raw) in answers.iter_mut().zip(unconverted.into_iter().skip(1)) {
        if !answer.as_ref().is_ok_and(|rows| is_masked(rows, connection.server())) {
            continue;
        }
        for row in raw.iter_mut().flatten() {
            let decoded = literals::decode(connection, row.bytes(1).unwrap_or_default()).await?;
            row.replace(1, decoded);
        }
        *answer = raw;
    }
    Ok(answers)
}

/// Recovers the enum or set members that contain `?`. Returns whether they are now known to be
/// exact.
async fn read_members(
    connection: &mut Connection,
    table: &str,
    column: &mut Column,
) -> Result<bool, Error> {
    let is_set = matches!(column.ty, ColumnType::Set(_));
    let (ColumnType::Enum(members) | ColumnType::Set(members)) = &mut column.ty else {
        return Ok(true);
    };
    if !members.iter().any(|member| member.contains('?')) {
        return Ok(true);
    }

    // A member can be stored by its number: its bit in a set, or its position from 1 in an enum.
    let number = |n| if is_set { format!("1 << {n}") } else { format!("{n} + 1") };
    let numbers: Vec<_> = (0..members.len()).map(number).collect();
    let stored = store_in_copy(connection, table, &column.name, &numbers).await?;
    let Some(stored) = stored else { return Ok(false) };
    *members = stored;
    Ok(true)
}

/// Recovers a default that contains `?`. Returns whether it is now known to be exact.
async fn read_default(
    connection: &mut Connection,
    table: &str,
    column: &mut Column,
) -> Result<bool, Error> {
    // The default of a TEXT column is an expression, which is printed in full.
    if !column.ty.has_charset() || matches!(column.ty, ColumnType::Text(_)) {
        return Ok(true);
    }
    let Some(DefaultValue::Literal(default)) = &mut column.default else { return Ok(true) };
    if !default.contains('?') || as_utf8mb3(default) != *default {
        return Ok(true);
    }

    // This needs only SELECT, but returns NULL for a NOT NULL column of an empty table.
    let query = format!(
        "SELECT DEFAULT(t.{}) FROM (SELECT 1) AS one LEFT JOIN {} AS t ON TRUE LIMIT 1",
        identifier(&column.name),
        identifier(table)
    );
    let rows = connection.query(query).await.sets;
    let stored = match rows.iter().flatten().find(|row| row.bytes(0).is_some()) {
        Some(row) => Some(row.text(0)),
        None => store_in_copy(connection, table, &column.name, &["DEFAULT".to_owned()])
            .await?
            .and_then(|mut values| values.pop()),
    };
    let Some(stored) = stored.filter(|stored| as_utf8mb3(stored) == as_utf8mb3(default)) else {
        return Ok(false);
    };
    *default = stored;
    Ok(true)
}

/// Inserts SQL values into an empty temporary copy of a column and reads them back as text.
async fn store_in_copy(
    connection: &mut Connection,
    table: &str,
    column: &str,
    values: &[String],
) -> Result<Option<Vec<String>>, Error> {
    if connection.is_pooled().await? {
        return Ok(None);
    }
    let table = identifier(table);
    let column = identifier(column);
    let rows: Vec<_> =
        values.iter().enumerate().map(|(n, value)| format!("({n}, {value})")).collect();
    // One batch stops at the first error, so the INSERT can only reach the temporary table.
    let batch = format!(
        "CREATE TEMPORARY TABLE {COPY} (doudou_ddl_id int NOT NULL DEFAULT 0 PRIMARY KEY) \
         SELECT {column} FROM {table} LIMIT 0; \
         INSERT INTO {COPY} (doudou_ddl_id, {column}) VALUES {}; \
         SELECT {column} FROM {COPY} ORDER BY doudou_ddl_id",
        rows.join(", ")
    );
    let sets = connection.query(batch).await.sets;
    connection.query_each(DOING, &[format!("DROP TEMPORARY TABLE IF EXISTS {COPY}")]).await?;
    // The third result is that of the `SELECT`. It is missing if a statement has failed.
    Ok(sets.get(2).map(|rows| rows.iter().map(|row| row.text(0)).collect()))
}
