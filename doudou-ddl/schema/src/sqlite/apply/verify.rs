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
    orphans: BTreeMap<String, Result<Orphans, String>>,
}

/// The number of a table's rows that refer to no row, with the lower-case name of each parent.
type Orphans = Vec<(String, u64)>;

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
                let found = if counted.contains(&table) {
                    count_orphans(connection, &table).await
                } else {
                    compile_key_check(connection, &table).await.map(|()| Vec::new())
                };
                orphans.insert(table.clone(), message(found)?);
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
                // A key that names no column refers to the primary key, which may be another now.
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
            if let Some(message) = new_key_fault(before, orphans) {
                return Err(conflict(&table, message));
            }
        }
        Ok(())
    }
}

async fn count_orphans(connection: &mut SqliteConnection, table: &str) -> sqlx::Result<Orphans> {
    let query = "SELECT lower(parent), count(*) FROM pragma_foreign_key_check(?) GROUP BY 1";
    sqlx::query_as(query).bind(table).fetch_all(connection).await
}

/// Fails if a foreign key of the table is malformed. Compiling the check finds that, and reads no row.
async fn compile_key_check(connection: &mut SqliteConnection, table: &str) -> sqlx::Result<()> {
    let check = format!("EXPLAIN PRAGMA foreign_key_check({})", identifier(table));
    connection.execute(sqlx::raw_sql(AssertSqlSafe(check))).await?;
    Ok(())
}

/// Returns a message if a run has made a table's foreign key malformed, or has added orphans.
fn new_key_fault(
    before: Result<Orphans, String>,
    after: Result<Orphans, String>,
) -> Option<String> {
    let after = match after {
        Ok(orphans) => orphans,
        Err(_) if before.is_err() => return None,
        Err(error) => {
            return Some(format!(
                "the change would cause a {error}; the referenced columns must stay unique"
            ));
        }
    };

    let before = before.unwrap_or_default();
    let (parent, rows) = after.into_iter().find(|(parent, rows)| {
        !before.iter().any(|(old_parent, old_rows)| old_parent == parent && old_rows >= rows)
    })?;
    Some(format!("rows that would refer to no row of `{parent}`: {rows}; fix them first"))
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
