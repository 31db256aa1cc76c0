//! Describes existing SQLite tables in the schema model.

mod columns;
mod expression;
mod keys;

use sqlx::SqliteConnection;

use super::catalog;
use super::error::Error;
use crate::mysql::model::Schema;
use crate::plan::Kept;

/// Returns tables whose structs can read and write the existing rows, and the omitted tables with
/// the reason. Each table is scanned once, because SQLite does not enforce declared types.
///
/// The result is an approximation: do not [`apply`](super::apply) it to the same database. It lacks
/// checks, collations, partial and expression indexes, and keys that MySQL would reject. Dates and
/// times remain text or numbers, unless this crate created their column.
///
/// # Errors
/// [`Error::Database`] if the schema cannot be read.
pub async fn describe(connection: &mut SqliteConnection) -> Result<(Schema, Vec<Kept>), Error> {
    let (mut schema, mut omitted) = (Schema::default(), Vec::new());
    for actual in catalog::read(connection).await?.into_values() {
        let mut omit = |reason| omitted.push(Kept { table: actual.name.clone(), reason });
        match &*actual.kind {
            "view" => schema.views.push(actual.name),
            "virtual" => omit("it is a virtual table".to_owned()),
            "table" => match columns::read(connection, &actual).await {
                Ok(columns) => {
                    schema.tables.push(keys::table(connection, &actual.name, columns).await?);
                }
                Err(Error::Conflict(conflict)) => omit(conflict.message),
                // A generated column may call a function of the application.
                Err(error) => omit(error.to_string()),
            },
            _ => {}
        }
    }
    keys::add_foreign_keys(connection, &mut schema).await?;
    Ok((schema, omitted))
}
