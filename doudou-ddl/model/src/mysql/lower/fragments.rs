//! Parses the SQL fragments in attributes.
//!
//! Clauses are put into a small `CREATE TABLE`, so that the reader of the server's tables parses them.

use crate::declared::{Finding, Place};
use crate::mysql::model::{Column, ColumnType, DefaultValue, TableOptions};
use crate::mysql::sql::{SqlError, default_value, identifier, read_table};

/// The SQL of an attribute.
#[derive(Clone, Copy)]
pub(super) struct Fragment<'a> {
    pub(super) sql: &'a str,
    pub(super) place: Place,
}

/// Parses an expression and strips its outer parentheses.
pub(super) fn expression(declared: Fragment<'_>, found: &mut Vec<Finding>) -> Option<String> {
    // A default may be any expression, so its parser serves here too.
    match default_value(declared.sql) {
        Ok(Some(DefaultValue::Expression(text))) => Some(text),
        Ok(_) => Some(declared.sql.trim().to_owned()),
        Err(error) => {
            let finding = unreadable(declared, "this expression can't be read", &error, 0);
            found.push(finding.label(error.message.replace("default", "expression")));
            None
        }
    }
}

/// Parses a column type.
pub(super) fn column_type(declared: Fragment<'_>, found: &mut Vec<Finding>) -> Option<ColumnType> {
    match declared.sql.parse() {
        Ok(ty) => Some(ty),
        Err(error) => {
            found.push(unreadable(declared, "this type can't be read", &error, 0).help(
                "write a MySQL type such as `varchar(64)`; other column clauses have their own attributes, and PostgreSQL's types need PostgreSQL and the feature `db-postgres`",
            ));
            None
        }
    }
}

/// Parses a default value. The inner `None` is `NULL`.
pub(super) fn default(
    declared: Fragment<'_>,
    found: &mut Vec<Finding>,
) -> Option<Option<DefaultValue>> {
    match default_value(declared.sql) {
        Ok(value) => Some(value),
        Err(error) => {
            let finding = unreadable(declared, "this default can't be read", &error, 0);
            found.push(finding.help("a string needs SQL quotes: `default = \"'jack'\"`"));
            None
        }
    }
}

/// Parses `CURRENT_TIMESTAMP(n)` and returns the precision.
pub(super) fn on_update(declared: Fragment<'_>, found: &mut Vec<Finding>) -> Option<u8> {
    if let Ok(Some(DefaultValue::CurrentTimestamp(digits))) = default_value(declared.sql) {
        return Some(digits);
    }
    found.push(
        Finding::error(declared.place, "`on_update` only supports the current timestamp")
            .help("write `on_update = \"CURRENT_TIMESTAMP\"`"),
    );
    None
}

/// Parses `extra` into a column that has only those clauses set, and its check constraint.
pub(super) fn extra(
    declared: Fragment<'_>,
    column: &Column,
    found: &mut Vec<Finding>,
) -> Option<(Column, Option<String>)> {
    let before = format!("CREATE TABLE t ({} {} ", identifier(&column.name), column.ty);
    let help = "it takes ON UPDATE, COMMENT, CHARACTER SET, COLLATE, DEFAULT, INVISIBLE, SRID, CHECK (…) and AS (…)";
    match read_table(&format!("{before}{})", declared.sql)) {
        Ok(mut table)
            if table.columns.len() == 1 && table.checks.len() <= 1 && table.indexes.is_empty() =>
        {
            let check = table.checks.pop().map(|check| check.expression);
            table.columns.pop().map(|column| (column, check))
        }
        Ok(_) => {
            found.push(
                Finding::error(declared.place, "`extra` may only contain column clauses")
                    .help(help),
            );
            None
        }
        Err(error) => {
            found.push(
                unreadable(declared, "`extra` can't be read", &error, before.len()).help(help),
            );
            None
        }
    }
}

/// Parses table options.
pub(super) fn options(declared: Fragment<'_>, found: &mut Vec<Finding>) -> Option<TableOptions> {
    let before = "CREATE TABLE t (`c` int) ";
    match read_table(&format!("{before}{}", declared.sql)) {
        Ok(table) if table.partitioning.is_none() => Some(table.options),
        Ok(_) => {
            found.push(
                Finding::error(declared.place, "`options` can't contain partitions")
                    .help("write `partition_by = \"…\"`"),
            );
            None
        }
        Err(error) => {
            found.push(unreadable(declared, "these options can't be read", &error, before.len()));
            None
        }
    }
}

/// Parses a `PARTITION BY …` clause.
pub(super) fn partitioning(declared: Fragment<'_>, found: &mut Vec<Finding>) -> Option<String> {
    if declared.sql.trim().is_empty() {
        return Some(String::new());
    }
    let before = "CREATE TABLE t (`c` int) PARTITION BY ";
    match read_table(&format!("{before}{}", declared.sql)) {
        Ok(table) => table.partitioning,
        Err(error) => {
            found.push(unreadable(
                declared,
                "these partitions can't be read",
                &error,
                before.len(),
            ));
            None
        }
    }
}

/// Creates the diagnostic for invalid SQL. `before` is the length in bytes of the text that was
/// prepended for parsing.
fn unreadable(declared: Fragment<'_>, what: &str, error: &SqlError, before: usize) -> Finding {
    let at = error.offset.saturating_sub(before);
    let is_inside = declared.sql.get(at..).is_some_and(|rest| !rest.is_empty());
    let within = is_inside.then_some(at..declared.sql.len());
    Finding { within, ..Finding::error(declared.place, what).label(error.message.clone()) }
}
