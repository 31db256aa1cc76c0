//! Runs raw SQL, and keeps it from beginning or ending a transaction.

use sea_query::Expr;
use sqlx::{AssertSqlSafe, SqlSafeStr as _};

use super::catalogue::Catalogue;
use super::dialect::CAPABILITIES;
use super::physical::{Execution, Results, SqlitePhysical};
use super::{arguments, state};
use crate::driver::{Access, Damage, Failure, Outcome, PhysicalConnection as _, Script, Step};
use crate::error::Result;
use crate::sql::tokens::{self, Syntax, Token, is_at};
use crate::value::{Bound, Fetched};

pub(super) const SYNTAX: Syntax = doudou_model::sqlite::tokens::SYNTAX;

const CONTROL: &str = "BEGIN COMMIT END ROLLBACK SAVEPOINT RELEASE";
const WRITES: &str = "INSERT UPDATE DELETE REPLACE";
const QUERIES: &str = "SELECT VALUES WITH";

/// The statements around a script. They make it atomic, and keep the tables from changing between
/// reading the schema and running the script.
struct Wrapper {
    begin: &'static str,
    end: &'static str,
    undo: &'static str,
}

const TRANSACTION: Wrapper = Wrapper { begin: "BEGIN IMMEDIATE", end: "COMMIT", undo: "ROLLBACK" };
const SAVEPOINT: Wrapper = Wrapper {
    begin: "SAVEPOINT doudou_0",
    end: "RELEASE doudou_0",
    undo: "ROLLBACK TO doudou_0; RELEASE doudou_0",
};

pub(super) fn condition(
    sql: &str,
    arguments: &[Bound],
    catalogue: &Catalogue,
    table: &str,
) -> Result<Expr> {
    let (sql, values) = arguments::bind(sql, &split(sql)?, arguments, catalogue, Some(table))?;
    tokens::condition(&sql, SYNTAX, values.into_iter().map(Expr::Value))
}

fn split(sql: &str) -> Result<Vec<Token<'_>>> {
    tokens::refuse_nul(sql)?;
    Ok(tokens::split(sql, SYNTAX))
}

/// Splits a script at each `;` outside the body of a trigger.
pub(super) fn statements<'a, 't>(mut tokens: &'a [Token<'t>]) -> Vec<&'a [Token<'t>]> {
    let mut found = Vec::new();
    while !tokens.is_empty() {
        let end = statement_length(tokens);
        if end > 0 {
            found.push(&tokens[..end]);
        }
        tokens = tokens.get(end + 1..).unwrap_or_default();
    }
    found
}

/// Returns the number of tokens in the first statement, without its `;`.
fn statement_length(tokens: &[Token<'_>]) -> usize {
    let is = |at, list| is_at(tokens, at, list);
    let is_trigger =
        is(0, "CREATE") && (is(1, "TRIGGER") || is(1, "TEMP TEMPORARY") && is(2, "TRIGGER"));
    // A trigger ends with `; END ;`.
    let is_end = |at: &usize| is(*at, ";") && (!is_trigger || is(at - 1, "END") && is(at - 2, ";"));
    (0..tokens.len()).find(is_end).unwrap_or(tokens.len())
}

fn changes_rows(statement: &[Token<'_>]) -> bool {
    // `replace` is also a function.
    let is_write = |at| is_at(statement, at, WRITES) && !is_at(statement, at + 1, "(");
    is_write(0) || is_at(statement, 0, "WITH") && (0..statement.len()).any(is_write)
}

/// Returns whether a statement only reads or changes rows.
fn is_plain(statement: &[Token<'_>]) -> bool {
    is_at(statement, 0, QUERIES) || is_at(statement, 0, WRITES)
}

/// Implements `ConnectionSource::access`. `PRAGMA` and `VACUUM` bypass the write queue, so that a
/// check or a backup doesn't stop the writers.
pub(super) fn access(sql: &str) -> Access {
    let tokens = tokens::split(sql, SYNTAX);
    let statements = statements(&tokens);
    let writes = statements
        .iter()
        .any(|statement| changes_rows(statement) || is_at(statement, 0, "CREATE ALTER DROP"));
    if !writes {
        Access::Unqueued
    } else if statements.iter().all(|statement| is_plain(statement)) {
        Access::Shared
    } else {
        Access::Alone
    }
}

pub(super) async fn run(physical: &mut SqlitePhysical, script: Script) -> Result<Outcome, Failure> {
    let Script { text, arguments, fetch, is_pinned, .. } = script;
    let tokens = split(&text).map_err(Failure::refused)?;
    let bound = arguments::bind(&text, &tokens, &arguments, &physical.file.catalogue(), None);
    let (sql, values) = bound.map_err(Failure::refused)?;
    CAPABILITIES.check_size(&sql, &values).map_err(Failure::refused)?;

    let statements = statements(&tokens);
    let starts = |list| statements.iter().filter(move |statement| is_at(statement, 0, list));
    let is_inside = physical.is_in_transaction;
    if is_inside && starts(CONTROL).any(|statement| !tokens::is_own_savepoint(statement)) {
        return Err(Failure::refused(tokens::would_end_transaction(&text)));
    }

    let has_control = starts(CONTROL).next().is_some();
    let is_plain = statements.iter().all(|statement| is_plain(statement));
    // The driver notes the columns of `*` once, from the tables as the connection last saw them.
    let has_star = tokens::has_star(&tokens);
    let is_wrapped = (has_star || statements.len() > 1)
        && !has_control
        && starts("PRAGMA VACUUM ATTACH DETACH").next().is_none();
    let may_write = !is_plain || statements.iter().any(|statement| changes_rows(statement));
    let Wrapper { begin, end, undo } =
        if may_write && !is_inside { TRANSACTION } else { SAVEPOINT };

    let result: sqlx::Result<Results> = async {
        if !is_plain && statements.iter().any(|statement| state::may_change(statement)) {
            Box::pin(physical.save_state()).await?;
        }
        if is_wrapped {
            physical.send(format!("{begin}; SELECT 1 FROM sqlite_master LIMIT 1")).await?;
        }
        let text = AssertSqlSafe(sql).into_sql_str();
        let may_stay_prepared = is_plain && !has_star;
        let execution = Execution { statements: statements.len(), may_stay_prepared, fetch };
        let results = physical.execute(text, values, execution).await?;
        if is_wrapped {
            physical.send(end).await?;
        }
        Ok(results)
    }
    .await;
    if !is_plain {
        physical.file.forget();
    }

    let mut result = match result {
        Ok(results) => Ok(results),
        Err(error) => {
            if is_wrapped {
                // This fails if the error has ended the transaction already.
                let _ = physical.send(undo).await;
            }
            Err(physical.failure(error, None).await)
        }
    };

    let may_be_left_open = !is_inside && (has_control || is_wrapped && result.is_err());
    if may_be_left_open {
        // After the probe, a transaction is open in either case.
        let was_open = physical.probe().await;
        if was_open && result.is_ok() {
            result = Err(tokens::left_transaction_open(&text).into());
        }
        let ended = physical.control(Step::Rollback).await;
        ended.map_err(|failure| Failure { damage: Damage::Connection, ..failure })?;
    }

    let Results { rows, changed } = result?;
    // A script with other statements may have needed its state only for those.
    if !is_pinned && statements.iter().all(|statement| state::may_change(statement)) {
        Box::pin(physical.refuse_state()).await?;
    }
    // After any other statement, SQLite repeats the number of the last write.
    let writes = statements.iter().zip(changed).filter(|(statement, _)| changes_rows(statement));
    let affected = writes.map(|(_, count)| count).sum();
    Ok(Outcome {
        rows: Fetched(Box::new(rows)),
        affected,
        id: 0,
        has_star,
        writes: tokens::writes(&tokens),
    })
}
