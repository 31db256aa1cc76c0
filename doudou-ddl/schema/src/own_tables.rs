//! Creates the tables of jobs, logins and topics.

pub use doudou_model::own_tables::Feature;
use doudou_model::own_tables::{Index, Table};

use crate::Connection;
use crate::declared::TableName;
use crate::declared::names::TURNS;
use crate::dialect::Dialect;
use crate::plan::Error;

/// A table that doesn't exist, or that the account can't read.
#[derive(Debug)]
pub struct Missing {
    /// The name, with the prefix.
    pub name: String,
    /// The statements that create it, separated by `;`.
    pub sql: String,
    /// The feature that needs it.
    pub feature: Feature,
    /// Whether every worker needs it. Otherwise only jobs with a key do.
    pub is_essential: bool,
}

/// Returns the statements that create a table under `name`, with its indexes.
fn create_table(table: &Table, dialect: &dyn Dialect, name: &str) -> String {
    // The columns are written for all databases, with placeholders for the parts that differ.
    let (text_type, table_options) = dialect.storage();
    let (name_type, key_type) = dialect.names();
    let mut definitions = table
        .columns
        .replace("{name}", name_type)
        .replace("{key}", key_type)
        .replace("{text}", text_type)
        .replace("{place}", &dialect.counter("place"))
        .replace("{id}", &dialect.numbered_key("id"));

    let quoted = dialect.identifier(name);
    let mut later_statements = String::new();
    for Index { suffix, columns, is_unique, condition } in table.indexes {
        let index = dialect.identifier(&format!("{name}_{suffix}"));
        let unique = if *is_unique { "UNIQUE " } else { "" };
        if dialect.has_inline_indexes() {
            definitions += &format!(", {unique}INDEX {index} ({columns})");
        } else {
            later_statements +=
                &format!(";\nCREATE {unique}INDEX IF NOT EXISTS {index} ON {quoted} ({columns})");
            if let Some(condition) = condition {
                later_statements += &format!(" WHERE {condition}");
            }
        }
    }

    if let Some(registration) = dialect.register(name) {
        later_statements += &format!(";\n{registration}");
    }
    format!("CREATE TABLE IF NOT EXISTS {quoted} ({definitions}){table_options}{later_statements}")
}

async fn exists(connection: &mut Connection, name: &str) -> Result<bool, Error> {
    connection.exists(&TableName { namespace: None, name: name.to_owned() }).await
}

/// Returns the tables of a feature that are yet to be created.
///
/// # Errors
/// A query fails.
pub async fn missing(
    feature: Feature,
    connection: &mut Connection,
    prefix: &str,
) -> Result<Vec<Missing>, Error> {
    let mut missing = Vec::new();
    for table in feature.tables() {
        let name = format!("{prefix}{}", table.name);
        if !exists(connection, &name).await? {
            let sql = create_table(table, connection.dialect(), &name);
            missing.push(Missing { name, sql, feature, is_essential: table.name != TURNS });
        }
    }
    Ok(missing)
}

/// Creates tables. Other processes may do so at the same time.
///
/// # Errors
/// The account may not create a table.
pub async fn create(connection: &mut Connection, tables: &[Missing]) -> Result<(), Error> {
    for Missing { name, sql, .. } in tables {
        // `IF NOT EXISTS` doesn't prevent a collision with a transaction that is still open.
        if let Err(error) = connection.query(&format!("creating the table `{name}`"), sql).await
            && !exists(connection, name).await?
        {
            return Err(error);
        }
    }
    Ok(())
}
