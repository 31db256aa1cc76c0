//! Lets SQLite check that a run has broken no view, trigger or foreign key.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::{AssertSqlSafe, Executor as _, SqliteConnection};

use crate::plan::{Effect, Statement};
use crate::sqlite::error::{Error, conflict};
use crate::sqlite::tokens::identifier;

/// The faults that a database has before a run. They don't stop it.
pub(super) struct Baseline {
    /// The error of an invalid view or trigger.
    invalid: Option<String>,
    /// The column that a foreign key refers to, by table, column and parent. It is empty if the key
    /// names it, and `None` if the parent or its primary key is missing.
    targets: BTreeMap<(String, String, String), Option<String>>,
    /// For each table with foreign keys: its orphans by parent, or the error of a malformed key.
    orphans: BTreeMap<String, Result<Vec<(String, u64)>, String>>,
}

impl Baseline {
    /// Reads the faults. Orphans are counted only where the statements replace rows.
    pub(crate) async fn read(
        connection: &mut SqliteConnection,
        statements: &[Statement],
    ) -> Result<Self, Error> {
        let keys = "SELECT lower(child.name), lower(key.\"from\"), lower(key.\"table\"), \
                      (SELECT iif(key.\"to\" IS NULL, lower(name), '') FROM pragma_table_info(key.\"table\") \
                       WHERE key.\"to\" NOT NULL OR pk = key.seq + 1) \
                    FROM sqlite_schema child, pragma_foreign_key_list(child.name) key \
                    WHERE child.type = 'table'";
        let keys: Vec<(String, String, String, Option<String>)> =
            sqlx::query_as(keys).persistent(false).fetch_all(&mut *connection).await?;
        let replaced: BTreeSet<_> = statements
            .iter()
            .filter(|statement| statement.effect() != Effect::Alter)
            .map(|statement| statement.table.to_ascii_lowercase())
            .collect();
        let counted: BTreeSet<_> = keys
            .iter()
            .filter(|(table, _, parent, _)| replaced.contains(table) || replaced.contains(parent))
            .map(|(table, ..)| table.clone())
            .collect();
        let mut targets = BTreeMap::new();
        let mut orphans = BTreeMap::new();
        for (table, column, parent, target) in keys {
            if !orphans.contains_key(&table) {
                let count =
                    "SELECT lower(parent), count(*) FROM pragma_foreign_key_check(?) GROUP BY 1";
                let count = if counted.contains(&table) {
                    sqlx::query_as(count).bind(&table).fetch_all(&mut *connection).await
                } else {
                    // Compiling the check finds a malformed key, and reads no row.
                    let check = format!("EXPLAIN PRAGMA foreign_key_check({})", identifier(&table));
                    connection
                        .execute(sqlx::raw_sql(AssertSqlSafe(check)))
                        .await
                        .map(|_| Vec::new())
                };
                orphans.insert(table.clone(), message(count)?);
            }
            targets.insert((table, column, parent), target);
        }
        // SQLite checks all views and triggers in any rename.
        connection.execute("SAVEPOINT probe; CREATE TABLE doudou_probe (a)").await?;
        let renamed = connection.execute("ALTER TABLE doudou_probe RENAME TO doudou_probed").await;
        connection.execute("ROLLBACK TO probe; RELEASE probe").await?;
        Ok(Self { invalid: message(renamed)?.err(), targets, orphans })
    }

    /// Fails if the statements, which have run, added a fault.
    pub(crate) async fn verify(
        &self,
        connection: &mut SqliteConnection,
        statements: &[Statement],
    ) -> Result<(), Error> {
        let after = Self::read(connection, statements).await?;
        if let (None, Some(error)) = (&self.invalid, after.invalid) {
            let tables: Vec<&str> = statements.iter().map(|statement| &*statement.table).collect();
            let message = format!("the change would cause an {error}; change or drop that first");
            return Err(conflict(&tables.join("`, `"), message));
        }
        for (key, target) in &after.targets {
            let (table, column, parent) = key;
            let is_lost = match (self.targets.get(key), target) {
                (Some(Some(_)), None) => true,
                (Some(Some(old)), Some(new)) => old != new && !old.is_empty() && !new.is_empty(),
                _ => false,
            };
            if is_lost {
                let message = format!(
                    "the foreign key on `{column}` would lose its target in `{parent}`; change or drop that key first"
                );
                return Err(conflict(table, message));
            }
        }
        for (table, orphans) in after.orphans {
            let before = self.orphans.get(&table).cloned().unwrap_or(Ok(Vec::new()));
            let problem = match (before, orphans) {
                (Err(_), Err(_)) => None,
                (Ok(_), Err(error)) => Some(format!(
                    "the change would cause a {error}; the referenced columns must stay unique"
                )),
                (before, Ok(orphans)) => {
                    let before = before.unwrap_or_default();
                    let is_new = |new: &(String, u64)| {
                        !before.iter().any(|old| old.0 == new.0 && old.1 >= new.1)
                    };
                    orphans.into_iter().find(is_new).map(|(parent, rows)| {
                        format!(
                            "rows that would refer to no row of `{parent}`: {rows}; fix them first"
                        )
                    })
                }
            };
            if let Some(message) = problem {
                return Err(conflict(&table, message));
            }
        }
        Ok(())
    }
}

/// Separates SQLite's complaint about the schema from other failures.
fn message<T>(result: sqlx::Result<T>) -> sqlx::Result<Result<T, String>> {
    match result {
        Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some("1") => {
            Ok(Err(error.message().to_owned()))
        }
        result => result.map(Ok),
    }
}
