//! Describes existing SQLite tables: those of this crate exactly, and others by inference.

mod columns;
pub(super) mod declared;
mod expression;
mod keys;
mod own;
pub(super) mod rows;
mod values;

use std::collections::BTreeSet;

use sqlx::{AssertSqlSafe, SqliteConnection};

use super::error::Error;
use super::inspect::definition::Definition;
use super::inspect::{self, Actual};
use super::tokens::identifier;
use crate::mysql::model::{ColumnType, DefaultValue, Schema, Table};
use crate::plan::Kept;

/// Returns tables whose structs can read and write the existing rows, and the omitted tables with
/// the reason.
///
/// A table that this crate created is described exactly, without its unmanaged rules.
///
/// Any other table is scanned once, because SQLite does not enforce declared types. Its description
/// is an approximation: do not [`apply`](super::apply()) it to the same database. It lacks checks,
/// collations, partial and expression indexes, and keys that MySQL would reject. Dates and times
/// remain text or numbers.
///
/// # Errors
/// [`Error::Database`] if the schema cannot be read.
pub async fn describe(connection: &mut SqliteConnection) -> Result<(Schema, Vec<Kept>), Error> {
    let found = read(connection, &|_| true).await?;
    Ok((found.schema, found.omitted))
}

/// The tables of a database.
#[derive(Default)]
struct Found {
    schema: Schema,
    omitted: Vec<Kept>,
    /// The names of the tables that another tool made.
    foreign: BTreeSet<String>,
}

/// Reads all tables of this crate, and those of other tools that `is_wanted` accepts: each of those
/// costs a scan.
async fn read(
    connection: &mut SqliteConnection,
    is_wanted: &(dyn Fn(&str) -> bool + Sync),
) -> Result<Found, Error> {
    let mut found = Found::default();
    for actual in inspect::read(connection).await?.into_values() {
        let mut omit = |reason| found.omitted.push(Kept { table: actual.name.clone(), reason });
        match &*actual.kind {
            "view" => found.schema.views.push(actual.name),
            "virtual" => omit("it is a virtual table".to_owned()),
            "table" => {
                let definition = Definition::of(&actual);
                if !definition.is_own() && !is_wanted(&actual.name) {
                    continue;
                }
                match table(connection, &actual, &definition).await {
                    Ok(table) => found.schema.tables.push(table),
                    Err(Error::Conflict(conflict)) => omit(conflict.message),
                    // A generated column may call a function of the application.
                    Err(error) => omit(error.to_string()),
                }
                if !definition.is_own() {
                    found.foreign.insert(actual.name.clone());
                }
            }
            _ => {}
        }
    }
    keys::add_foreign_keys(connection, &mut found.schema, &found.foreign).await?;
    Ok(found)
}

/// Describes one table. Its rows are scanned if a column lacks a recorded type.
async fn table(
    connection: &mut SqliteConnection,
    actual: &Actual,
    definition: &Definition<'_>,
) -> Result<Table, Error> {
    let is_recorded = definition.columns.iter().all(|column| column.recorded.is_some());
    let columns = if is_recorded { Vec::new() } else { columns::read(connection, actual).await? };
    if !definition.is_own() {
        return Ok(keys::table(connection, &actual.name, columns).await?);
    }
    let inferred: Vec<_> = columns.into_iter().map(|described| described.column).collect();
    let mut table = own::table(actual, definition, &inferred);
    table.indexes.extend(super::diff::search::described(actual));
    add_set_members(connection, &mut table).await?;
    Ok(table)
}

/// Gives each `SET` the members that its default and its rows use.
async fn add_set_members(connection: &mut SqliteConnection, table: &mut Table) -> sqlx::Result<()> {
    for column in &mut table.columns {
        let ColumnType::Set(members) = &mut column.ty else { continue };
        let name = identifier(&column.name);
        let table = identifier(&table.name);
        let query = format!("SELECT DISTINCT {name} FROM {table} WHERE {name} NOT NULL");
        let query = sqlx::query_scalar(AssertSqlSafe(query)).persistent(false);
        let mut values: Vec<String> = query.fetch_all(&mut *connection).await?;
        if let Some(DefaultValue::Literal(default)) = &column.default {
            values.push(default.clone());
        }
        let used =
            values.iter().flat_map(|value| value.split(',')).filter(|member| !member.is_empty());
        members.extend(used.collect::<BTreeSet<_>>().into_iter().map(str::to_owned));
        // A set needs a member.
        if members.is_empty() {
            members.push(String::new());
        }
    }
    Ok(())
}
