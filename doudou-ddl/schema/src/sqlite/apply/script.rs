//! Writes a plan as a script for the `sqlite3` shell.
//!
//! A rebuild copies only the columns, indexes and triggers that the plan has seen, so the script
//! first checks that the table is unchanged. SQLite has no assertion outside triggers, so each check
//! is a constraint of a temporary table. An interactive shell continues after an error. The script
//! therefore counts the checks that have passed, and rolls back at its end if one is missing.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::plan::{AtStake, Effect, Plan, Statement};
use crate::sqlite::inspect::{Actual, Catalog};
use crate::sqlite::tokens::{identifier, string};

const CREATE_GUARD: &str = r#"CREATE TEMP TABLE doudou_guard (
  is_unchanged CONSTRAINT "a table has changed since this script was written" CHECK (is_unchanged),
  is_counted CONSTRAINT "more rows lose values than were counted" CHECK (is_counted),
  is_complete CONSTRAINT "a statement has failed, so nothing was changed" CHECK (is_complete),
  row_balance
);
"#;

/// The state of the database for which a plan was made.
#[derive(Default)]
pub(crate) struct Basis {
    /// The definitions before any rename.
    pub(crate) catalog: Catalog,
    /// The counts of the values that conversions would change, and of empty tables and columns that
    /// are dropped, each with its table. Unlike the plan, this includes all counts of zero.
    pub(super) losses: Vec<(String, AtStake)>,
}

/// Writes the checks of a script, and counts them.
#[derive(Default)]
struct Checks {
    count: usize,
}

impl Checks {
    /// Returns the statement that stores the result of `query` in a column of `doudou_guard`.
    fn add(&mut self, column: &str, query: &str) -> String {
        self.count += 1;
        format!("INSERT INTO doudou_guard ({column}) {query};\n")
    }
}

/// See [`crate::Connection::script`]. `renamed` has the present name of each renamed table.
pub(crate) fn write(
    plan: &Plan,
    basis: &Basis,
    renamed: &BTreeMap<String, String>,
    wait: Duration,
    show: &dyn Fn(&Statement, &str) -> String,
) -> String {
    let mut checks = Checks::default();
    // The checks of the definitions come first, because a rename changes their text.
    let mut head = String::new();
    let mut body = String::new();
    for statement @ Statement { table, sql, .. } in &plan.statements {
        if matches!(statement.effect(), Effect::Rebuild | Effect::Drop) {
            for (_, stake) in basis.losses.iter().filter(|(name, _)| name == table) {
                let query = format!("SELECT ({}) <= {}", stake.query, stake.rows.unwrap_or(0));
                body += &checks.add("is_counted", &query);
            }
        }

        let present_name = renamed.get(table).unwrap_or(table).to_ascii_lowercase();
        if statement.effect() == Effect::Rebuild
            && let Some(actual) = basis.catalog.get(&present_name)
        {
            head += &checks.add("is_unchanged", &is_unchanged(actual));
            // The two counts add up to 0 only if the rebuild has copied all rows.
            let rows = format!("count(*) FROM {}", identifier(table));
            body += &checks.add("row_balance", &format!("SELECT {rows}"));
            body += &show(statement, sql);
            body += &checks.add("row_balance", &format!("SELECT -{rows}"));
        } else {
            body += &show(statement, sql);
        }
    }

    let checks = checks.count;
    if checks > 0 {
        body = format!(
            "{CREATE_GUARD}{head}{body}\nINSERT OR ROLLBACK INTO doudou_guard (is_complete)\n  \
             SELECT count(*) = {checks} AND total(row_balance) = 0 FROM doudou_guard;\n\
             DROP TABLE doudou_guard;"
        );
    }
    let wait = wait.as_millis();
    format!(
        ".bail on\n.timeout {wait}\nPRAGMA foreign_keys = OFF;\nBEGIN IMMEDIATE;\n{body}\nCOMMIT;\n"
    )
}

/// Returns a query that tells whether a table, its indexes and its triggers still have these
/// definitions. It ignores line breaks, because an editor may convert those of the script, and the
/// indentation that a column lacks after `ADD COLUMN`.
fn is_unchanged(actual: &Actual) -> String {
    let attached = actual.indexes.iter().chain(&actual.triggers).map(|(_, sql)| sql);
    let all = [&actual.sql].into_iter().chain(attached);
    let known: Vec<_> =
        all.map(|sql| string(&sql.replace(['\r', '\n'], "").replace(",  ", ", "))).collect();
    format!(
        "SELECT count(*) = {} AND \
         min(replace(replace(replace(sql, char(13), ''), char(10), ''), ',  ', ', ') IN (\n  {}\n\
         )) FROM main.sqlite_schema WHERE sql NOT NULL AND tbl_name = {} COLLATE NOCASE",
        known.len(),
        known.join(",\n  "),
        string(&actual.name)
    )
}
