//! Protected databases, which accept only saved plans.
//!
//! The mark is the existence of a table. So it reaches replicas, and survives a failover, but an
//! account that may only write rows can't remove it. It reaches a restored dump too.

use super::history;
use super::store;
use crate::Connection;
use crate::Program;
use crate::declared::names::{HISTORY, PROTECTION};
use crate::plan::Error;

/// Returns the message that refuses a change without a saved plan. The commands that it suggests
/// repeat `options`, which select the database, and the table prefix, because they would otherwise
/// reach other tables.
#[must_use]
pub fn refusal(options: &[String], prefix: &str) -> String {
    let options: String = options.iter().map(|option| format!(" {option}")).collect();
    let pre = if prefix.is_empty() { String::new() } else { format!(" --pre={prefix}") };
    format!(
        "the database is protected, so it needs `{Program}{options}{pre} plan --out FILE` and \
         `{Program}{options}{pre} sync --plan FILE`; if it is only a copy, such as a restored dump, \
         lift that with `{Program}{options} unprotect`"
    )
}

/// Whether the database is protected.
///
/// # Errors
/// The query fails.
pub async fn is_on(connection: &mut Connection) -> Result<bool, Error> {
    Ok(!marks(connection).await?.is_empty())
}

/// Lists the tables that mark the database as protected. A sync can reach the tables of any
/// namespace, so a mark in any of them counts.
async fn marks(connection: &mut Connection) -> Result<Vec<String>, Error> {
    let query = connection.dialect().all_named(PROTECTION);
    let rows = connection.query("reading the tables", &query).await?;
    Ok(rows.into_iter().flatten().flatten().collect())
}

/// Turns the protection on or off. Returns whether that changed it.
///
/// # Errors
/// The account may not create or drop the table.
pub async fn set(connection: &mut Connection, is_wanted: bool) -> Result<bool, Error> {
    let marks = marks(connection).await?;
    let is_protected = !marks.is_empty();
    if is_protected == is_wanted {
        return Ok(false);
    }

    if is_wanted {
        // Clusters demand a primary key.
        store::create(connection, PROTECTION, "id integer NOT NULL PRIMARY KEY").await?;
    } else {
        connection
            .query("lifting the protection", &format!("DROP TABLE {}", marks.join(", ")))
            .await?;
    }
    if store::exists(connection, HISTORY).await? {
        history::note(connection, if is_wanted { "protect" } else { "unprotect" }).await?;
    }
    Ok(true)
}
