//! Compares expressions without creating a table.
//!
//! After `EXPLAIN SELECT`, the server returns the query in its own spelling as a note. Two
//! expressions with the same note differ only in spelling. This needs no privilege.

use std::collections::{BTreeMap, BTreeSet};

use crate::mysql::model::{DefaultValue, IndexKey, Table};
use crate::mysql::session::Connection;
use crate::mysql::sql::{self, canonical_expression, identifier};
use crate::plan::Error;

const DOING: &str = "comparing expressions";
const REWRITTEN_QUERY: u64 = 1003;

/// Gives each expression of `declared` the spelling of the equivalent one in `actual`, if any.
pub(crate) async fn respell(
    connection: &mut Connection,
    declared: &mut Table,
    actual: &Table,
) -> Result<(), Error> {
    let new = canonical_expressions(declared);
    let old = canonical_expressions(&mut actual.clone());
    if old.is_empty() || new.is_subset(&old) {
        return Ok(());
    }

    let notes = explain(connection, new.union(&old).map(String::as_str).collect()).await?;
    for sql in expressions(declared) {
        let canonical = canonical_expression(sql);
        if old.contains(&canonical) {
            continue;
        }
        let Some(note) = notes.get(&*canonical) else { continue };
        if let Some(same) = old.iter().find(|old| notes.get(old.as_str()) == Some(note)) {
            sql.clone_from(same);
        }
    }
    Ok(())
}

/// Rewrites the declared partitioning as the server stores it, with evaluated bounds and in the
/// spelling of `actual`. A temporary table can't show this form, because it can't be partitioned.
pub(super) async fn respell_partitions(
    connection: &mut Connection,
    declared: &mut Table,
    actual: &Table,
) -> Result<(), Error> {
    let (Some(clause), Some(old)) = (&mut declared.partitioning, &actual.partitioning) else {
        return Ok(());
    };
    let new = canonical_expression(clause);
    let old = canonical_expression(old);
    let (Some(key), Some(old_key)) = (sql::first_group(&new), sql::first_group(&old)) else {
        return Ok(());
    };

    clause.clone_from(&new);
    if key != old_key {
        let notes = explain(connection, vec![key, old_key]).await?;
        if notes.contains_key(key) && notes.get(key) == notes.get(old_key) {
            *clause = new.replacen(&format!("({key})"), &format!("({old_key})"), 1);
        }
    }

    evaluate_bounds(connection, clause, &new).await?;
    if new.starts_with("partition by list") && !new.starts_with("partition by list columns") {
        evaluate_lists(connection, clause).await?;
    }
    Ok(())
}

/// Replaces each computed `VALUES LESS THAN` bound in `clause` by its number. `canonical` is the
/// same clause before its key was respelled.
async fn evaluate_bounds(
    connection: &mut Connection,
    clause: &mut String,
    canonical: &str,
) -> Result<(), Error> {
    let bounds = canonical.split(" values less than ").skip(1).filter_map(sql::first_group);
    let bounds: Vec<_> = bounds.filter(|bound| bound.contains(['(', '*', '+'])).collect();
    let queries: Vec<_> = bounds.iter().map(|bound| format!("SELECT ({bound})")).collect();
    for (bound, answer) in bounds.iter().zip(connection.query_each(DOING, &queries).await?) {
        if let Some(value) = answer.ok().and_then(|rows| rows.first()?.number(0)) {
            *clause = clause.replacen(&format!("than ({bound})"), &format!("than ({value})"), 1);
        }
    }
    Ok(())
}

/// Rewrites the `VALUES IN` lists of a canonical clause as the server stores them: evaluated, with
/// `NULL` first.
async fn evaluate_lists(connection: &mut Connection, clause: &mut String) -> Result<(), Error> {
    let original = clause.clone();
    let lists = original.split(" values in").skip(1).filter_map(sql::first_group);
    let lists: Vec<_> =
        lists.filter(|list| list.contains(['(', '*', '+']) || list.contains("null")).collect();
    // `CONCAT` is NULL if any item is, and `CONCAT_WS` skips such items. So `null` comes first.
    let query =
        |list| format!("SELECT CONCAT_WS(',', IF(CONCAT({list}) IS NULL, 'null', NULL), {list})");
    let queries: Vec<_> = lists.iter().map(query).collect();
    for (list, answer) in lists.iter().zip(connection.query_each(DOING, &queries).await?) {
        if let Some(row) = answer.unwrap_or_default().first() {
            *clause = clause.replacen(&format!("({list})"), &format!("({})", row.text(0)), 1);
        }
    }
    Ok(())
}

fn canonical_expressions(table: &mut Table) -> BTreeSet<String> {
    expressions(table).into_iter().map(|sql| canonical_expression(sql)).collect()
}

/// Returns the expressions of a table's checks, generated columns, defaults and indexes.
fn expressions(table: &mut Table) -> Vec<&mut String> {
    let mut found: Vec<_> = table.checks.iter_mut().map(|check| &mut check.expression).collect();
    for column in &mut table.columns {
        found.extend(column.generated.as_mut().map(|generated| &mut generated.expression));
        if let Some(DefaultValue::Expression(sql)) = &mut column.default {
            found.push(sql);
        }
    }
    for part in table.indexes.iter_mut().flat_map(|index| &mut index.parts) {
        if let IndexKey::Expression(sql) = &mut part.key {
            found.push(sql);
        }
    }
    found
}

/// Maps canonical expressions to the server's spelling. Rejected expressions are omitted.
async fn explain<'a>(
    connection: &mut Connection,
    expressions: Vec<&'a str>,
) -> Result<BTreeMap<&'a str, String>, Error> {
    let format = if connection.server().is_mariadb() { "EXTENDED" } else { "FORMAT=TRADITIONAL" };
    let statements: Vec<_> = expressions
        .iter()
        .flat_map(|sql| [format!("EXPLAIN {format} {}", select(sql)), "SHOW WARNINGS".to_owned()])
        .collect();
    let answers = connection.query_each(DOING, &statements).await?;

    let mut notes = BTreeMap::new();
    for (sql, answers) in expressions.into_iter().zip(answers.chunks(2)) {
        let [Ok(_), Ok(warnings)] = answers else { continue };
        let Some(row) = warnings.iter().find(|row| row.number(1) == Some(REWRITTEN_QUERY)) else {
            continue;
        };
        let mut note = row.text(2);
        // Notes are utf8mb3, so they don't distinguish these characters.
        note.extend(sql.chars().filter(|c| c.len_utf8() == 4));
        // A truncated note could hide a difference.
        if note.contains("doudou_ddl_end") {
            notes.insert(sql, note);
        }
    }
    Ok(notes)
}

/// Selects an expression from a stand-in table. Its two rows keep the optimiser from replacing the
/// columns with constants.
fn select(expression: &str) -> String {
    let mut columns = BTreeSet::from([identifier("doudou_ddl_id")]);
    let lower = sql::replace_names(expression, |name| {
        let name = identifier(&name.to_lowercase());
        columns.insert(name.clone());
        Some(name)
    });
    let row = |value: &str| {
        columns.iter().map(|name| format!("{value} AS {name}")).collect::<Vec<_>>().join(", ")
    };
    format!(
        "SELECT ({}) AS doudou_ddl_end FROM (SELECT {} UNION ALL SELECT {}) AS t",
        lower.as_deref().unwrap_or(expression),
        row("''"),
        row("NULL")
    )
}
