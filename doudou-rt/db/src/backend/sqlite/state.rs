//! The pragmas, temporary objects and attached databases of a connection.
//!
//! They are undone one by one, because closing the connection would lose a database in memory.

use sqlx::{AssertSqlSafe, Executor as _, Row as _, SqliteConnection};

use crate::sql::tokens::{Token, is_at};

/// The pragmas of a connection that decide results, locks or durability.
const PRAGMAS: &str = "query_only foreign_keys ignore_check_constraints recursive_triggers \
                       legacy_alter_table read_uncommitted reverse_unordered_selects trusted_schema \
                       writable_schema busy_timeout locking_mode synchronous";

const OTHERS: &str = r#"
    SELECT 'PRAGMA case_sensitive_like = ' || ('a' NOT LIKE 'A');
    SELECT printf('DROP %s IF EXISTS temp."%w"', type, name) FROM sqlite_temp_master
        WHERE name NOT GLOB 'sqlite_*' ORDER BY rowid DESC;
    SELECT printf('DETACH "%w"', name) FROM pragma_database_list WHERE seq > 1"#;

pub(super) fn may_change(statement: &[Token<'_>]) -> bool {
    is_at(statement, 0, "PRAGMA") && statement.len() > 2
        || is_at(statement, 0, "ATTACH")
        || is_at(statement, 0, "CREATE") && (1..7).any(|at| is_at(statement, at, "TEMP TEMPORARY"))
}

/// The statements that give each pragma its value, and that remove each object.
#[derive(Clone)]
pub(super) struct State(Vec<String>);

impl State {
    pub(super) async fn read(physical: &mut SqliteConnection) -> sqlx::Result<Self> {
        let sql: String = PRAGMAS.split(' ').map(|name| format!("PRAGMA {name};")).collect();

        // The first rows have the values of `PRAGMAS`. Those of `OTHERS` are whole statements.
        let mut names = PRAGMAS.split(' ');
        let mut statements = Vec::new();
        for row in physical.fetch_all(AssertSqlSafe(sql + OTHERS)).await? {
            let start = names.next().map_or_default(|name| format!("PRAGMA {name} = "));
            statements.push(start + row.try_get_unchecked::<&str, _>(0)?);
        }
        Ok(Self(statements))
    }

    /// Returns the statements that bring the connection back to this state.
    pub(super) async fn undo(self, physical: &mut SqliteConnection) -> sqlx::Result<Vec<String>> {
        let now = Self::read(physical).await?.0;
        let pragmas = self.0.iter().filter(|sql| sql.starts_with("PRAGMA") && !now.contains(sql));
        let objects = now.iter().filter(|sql| !sql.starts_with("PRAGMA") && !self.0.contains(sql));
        Ok(pragmas.chain(objects).cloned().collect())
    }
}
