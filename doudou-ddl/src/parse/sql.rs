//! Parses the SQL fragments in attributes.

use super::problem::{Declared, Problem};
use crate::model::{Action, Column, ColumnType, DefaultValue, TableOptions};
use crate::sql::{SqlError, default_value, identifier, read_table};

/// Parses an expression and strips its outer parentheses.
pub(super) fn expression(
    declared: &Declared<String>,
    problems: &mut Vec<Problem>,
) -> Option<String> {
    match default_value(&declared.value) {
        Ok(Some(DefaultValue::Expression(text))) => Some(text),
        Ok(_) => Some(declared.value.trim().to_owned()),
        Err(error) => {
            let problem = unreadable(declared, "this expression can't be read", &error, 0);
            problems.push(problem.label(error.message.replace("default", "expression")));
            None
        }
    }
}

/// Parses a column type.
pub(super) fn column_type(
    declared: &Declared<String>,
    problems: &mut Vec<Problem>,
) -> Option<ColumnType> {
    match declared.value.parse() {
        Ok(ty) => Some(ty),
        Err(error) => {
            problems.push(unreadable(declared, "this type can't be read", &error, 0).help(
                "write a MySQL type such as `varchar(64)`; other column clauses have their own attributes",
            ));
            None
        }
    }
}

/// Parses a default value. The inner `None` is `NULL`.
pub(super) fn default(
    declared: &Declared<String>,
    problems: &mut Vec<Problem>,
) -> Option<Option<DefaultValue>> {
    match default_value(&declared.value) {
        Ok(value) => Some(value),
        Err(error) => {
            let problem = unreadable(declared, "this default can't be read", &error, 0);
            problems.push(problem.help("a string needs SQL quotes: `default = \"'jack'\"`"));
            None
        }
    }
}

/// Parses `CURRENT_TIMESTAMP(n)` and returns the precision.
pub(super) fn on_update(declared: &Declared<String>, problems: &mut Vec<Problem>) -> Option<u8> {
    if let Ok(Some(DefaultValue::CurrentTimestamp(digits))) = default_value(&declared.value) {
        return Some(digits);
    }
    problems.push(
        Problem::error(declared.place, "`on_update` only supports the current timestamp")
            .help("write `on_update = \"CURRENT_TIMESTAMP\"`"),
    );
    None
}

/// Parses the referential action of `ON DELETE` or `ON UPDATE`.
pub(super) fn action(declared: &Declared<String>, problems: &mut Vec<Problem>) -> Option<Action> {
    let words = declared.value.replace('_', " ").to_ascii_uppercase();
    let actions =
        [Action::Restrict, Action::NoAction, Action::Cascade, Action::SetNull, Action::SetDefault];
    let found = actions.into_iter().find(|action| action.as_sql() == words);
    if found.is_none() {
        problems.push(
            Problem::error(
                declared.place,
                format!("unknown foreign key action `{}`", declared.value),
            )
            .help("write one of `cascade`, `restrict`, `set null`, `no action`, `set default`"),
        );
    }
    found
}

/// Parses `extra` into a column that has only those clauses set, and its check constraint.
pub(super) fn extra(
    declared: &Declared<String>,
    column: &Column,
    problems: &mut Vec<Problem>,
) -> Option<(Column, Option<String>)> {
    let before = format!("CREATE TABLE t ({} {} ", identifier(&column.name), column.ty);
    let help = "it takes ON UPDATE, COMMENT, CHARACTER SET, COLLATE, DEFAULT, INVISIBLE, SRID, CHECK (…) and AS (…)";
    match read_table(&format!("{before}{})", declared.value)) {
        Ok(mut table)
            if table.columns.len() == 1 && table.checks.len() <= 1 && table.indexes.is_empty() =>
        {
            let check = table.checks.pop().map(|check| check.expression);
            table.columns.pop().map(|column| (column, check))
        }
        Ok(_) => {
            problems.push(
                Problem::error(declared.place, "`extra` may only contain column clauses")
                    .help(help),
            );
            None
        }
        Err(error) => {
            problems.push(
                unreadable(declared, "`extra` can't be read", &error, before.len()).help(help),
            );
            None
        }
    }
}

/// Parses table options.
pub(super) fn options(
    declared: &Declared<String>,
    problems: &mut Vec<Problem>,
) -> Option<TableOptions> {
    let before = "CREATE TABLE t (`c` int) ";
    match read_table(&format!("{before}{}", declared.value)) {
        Ok(table) if table.partitioning.is_none() => Some(table.options),
        Ok(_) => {
            problems.push(
                Problem::error(declared.place, "`options` can't contain partitions")
                    .help("write `partition_by = \"…\"`"),
            );
            None
        }
        Err(error) => {
            problems.push(unreadable(
                declared,
                "these options can't be read",
                &error,
                before.len(),
            ));
            None
        }
    }
}

/// Parses a `PARTITION BY …` clause.
pub(super) fn partitioning(
    declared: &Declared<String>,
    problems: &mut Vec<Problem>,
) -> Option<String> {
    if declared.value.trim().is_empty() {
        return Some(String::new());
    }
    let before = "CREATE TABLE t (`c` int) PARTITION BY ";
    match read_table(&format!("{before}{}", declared.value)) {
        Ok(table) => table.partitioning,
        Err(error) => {
            problems.push(unreadable(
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
fn unreadable(declared: &Declared<String>, what: &str, error: &SqlError, before: usize) -> Problem {
    let at = error.offset.saturating_sub(before);
    let place = match declared.value.get(at..) {
        Some(rest) if !rest.is_empty() => declared.place.part(at..declared.value.len()),
        _ => declared.place,
    };
    Problem::error(place, what).label(error.message.clone())
}
