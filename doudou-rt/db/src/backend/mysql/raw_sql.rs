//! Runs raw SQL, and keeps it from beginning or ending a transaction.
//!
//! Inside a transaction, a statement that is known to commit is refused, also within a procedure.
//! Any statement but a plain query is also tested afterwards, with a savepoint.

use std::collections::BTreeSet;
use std::sync::Arc;

use doudou_connect::Zone;
use sea_query::{Expr, Value};
use sqlx::{AssertSqlSafe, Executor as _, SqlSafeStr as _};

use super::dialect::encode;
use super::physical::MySqlPhysical;
use super::statements::Request;
use super::{errors, state};
use crate::driver::{Damage, Failure, Outcome, PhysicalConnection as _, Script, Step};
use crate::error::{Error, Result};
use crate::sql::tokens::{self, Kind, Marks, Syntax, Token, is_at};
use crate::sql::{Purpose, coerce};
use crate::value::{Bound, Cell};

pub(super) const SYNTAX: Syntax = Syntax {
    backslash_escapes: true,
    has_hash_comments: true,
    has_brackets: false,
    has_dollar_quotes: false,
    marks: Marks::Plain,
};

/// The first words of statements that cannot touch the transaction. Functions and triggers can't.
const PLAIN: &str = "SELECT INSERT UPDATE DELETE REPLACE WITH VALUES TABLE DO (";

/// Returns the syntax under which a statement has one `?` per argument, and the encoded arguments.
fn bind(sql: &str, arguments: &[Bound], zone: Option<&Zone>) -> Result<(Syntax, Vec<Value>)> {
    let count = |syntax| {
        tokens::with_comments(sql, syntax).filter(|token| token.kind == Kind::Mark).count()
    };
    // The session's `sql_mode` can turn escapes off.
    let syntax = [SYNTAX, Syntax { backslash_escapes: false, ..SYNTAX }]
        .into_iter()
        .find(|syntax| count(*syntax) == arguments.len())
        .ok_or_else(|| tokens::wrong_count(sql, count(SYNTAX), arguments.len()))?;
    let values = arguments.iter().map(|argument| encode_argument(argument, zone));
    Ok((syntax, values.collect::<Result<_>>()?))
}

fn encode_argument(argument: &Bound, zone: Option<&Zone>) -> Result<Value> {
    coerce(argument.clone().in_zone(zone), None, Purpose::Store)
        .and_then(|value| encode(value, None, Purpose::Store))
        .map_err(|reason| Error::invalid(format!("invalid value: {reason}")))
}

pub(super) fn condition(sql: &str, arguments: &[Bound], zone: Option<&Zone>) -> Result<Expr> {
    let (syntax, values) = bind(sql, arguments, zone)?;
    tokens::condition(sql, syntax, values.into_iter().map(Expr::Value))
}

/// Returns whether a statement is a query. A cancelled one may succeed with a wrong result, as
/// `SELECT sleep(9)` does.
pub(super) fn only_reads(sql: &str) -> bool {
    let tokens = tokens::split(sql, SYNTAX);
    is_at(&tokens, 0, "SELECT WITH VALUES TABLE SHOW DO (") && !tokens::writes(&tokens)
}

pub(super) async fn run(physical: &mut MySqlPhysical, script: Script) -> Result<Outcome, Failure> {
    let Script { text, arguments, fetch, is_pinned, is_own, .. } = script;
    let zone = physical.server.clock.as_ref().map(|clock| clock.zone_of(false));
    let (syntax, values) = bind(&text, &arguments, zone).map_err(Failure::refused)?;
    physical.check_size(&text, &values)?;

    let mut tokens = tokens::split(&text, syntax);
    while tokens.pop_if(|last| last.is(";")).is_some() {}
    // A prepared statement cannot have a comment after its `;`.
    let sql = &text[..tokens.last().map_or(text.len(), |last| last.range().end)];

    let is_inside = physical.is_in_transaction();
    let is_plain = keeps_transaction(&tokens, is_inside);
    if is_inside && !is_plain {
        if is_at(&tokens, 0, "EXECUTE")
            || commits(&tokens)
            || calls_commit(physical, &tokens).await?
        {
            return Err(Failure::refused(tokens::would_end_transaction(sql)));
        }
        physical.send("SAVEPOINT doudou_guard").await?;
    }

    physical.is_distrusted |= !is_plain;
    state::note(physical, &tokens, is_pinned).map_err(Failure::refused)?;
    // It may hold a lock until the session ends.
    physical.tenure.is_spoiled |= is_at(&tokens, 0, "FLUSH");

    // In a transaction or a pinned session, further queries could disturb a snapshot or a count.
    if let Some(stamps) = &physical.server.stamps
        && !(is_inside || is_pinned)
        && tokens::writes(&tokens)
        && stamps.take_stale()
    {
        Box::pin(stamps.read(&mut physical.inner)).await;
    }

    let is_query = is_at(&tokens, 0, PLAIN);
    // The clock isn't corrected in a definition, which outlasts the zone's present offset.
    let computes = is_query || is_at(&tokens, 0, "CALL SET") && !is_at(&tokens, 1, "STATEMENT");
    let corrected = if computes { physical.server.corrected(sql)? } else { None };
    let sent = AssertSqlSafe(Arc::<str>::from(corrected.as_deref().unwrap_or(sql))).into_sql_str();
    let has_raw_arguments = !is_own && !arguments.is_empty();
    let request = Request { text: sent, values: &values, fetch, has_raw_arguments };
    let result = if is_query {
        physical.run_plain(&request).await
    } else {
        Box::pin(physical.run_command(&request)).await
    };
    let result = result.map_err(|error| physical.failure(error, None));

    // Find out whether the statement has ended or begun a transaction after all.
    let is_testable = match &result {
        Ok(_) => true,
        Err(failure) => match failure.damage {
            Damage::Statement => true,
            Damage::Transaction => !is_inside,
            Damage::Connection => false,
        },
    };
    if is_testable && !is_plain {
        if is_inside {
            require_transaction(physical, sql).await?;
        } else if is_open(physical).await? {
            let mut failure =
                result.err().unwrap_or_else(|| tokens::left_transaction_open(sql).into());
            if physical.control(Step::Rollback).await.is_err() {
                failure.damage = Damage::Connection;
            }
            return Err(failure);
        }
    }
    Ok(result?.of_script(&tokens))
}

/// Whether a statement is certain to neither begin nor end a transaction.
fn keeps_transaction(tokens: &[Token<'_>], is_in_transaction: bool) -> bool {
    // The server may run the content of a comment such as `/*! … */`.
    if tokens.iter().any(|token| token.kind == Kind::Gate) {
        return false;
    }
    is_at(tokens, 0, PLAIN)
        || is_at(tokens, 0, "SHOW")
        || is_in_transaction && tokens::is_own_savepoint(tokens)
}

/// Returns whether a transaction is open or `autocommit` is off. Otherwise a savepoint ends at once.
async fn is_open(physical: &mut MySqlPhysical) -> Result<bool, Failure> {
    let test = async {
        physical.inner.execute("SAVEPOINT doudou_guard").await?;
        physical.inner.execute("RELEASE SAVEPOINT doudou_guard").await
    };
    match test.await {
        Err(error) if error.as_database_error().is_none() => Err(physical.failure(error, None)),
        Err(error) => Ok(errors::number(&error) != Some(errors::NO_SUCH_SAVEPOINT)),
        Ok(_) => Ok(true),
    }
}

/// Fails unless the transaction is the one in which the guard was set, and will end as usual.
async fn require_transaction(physical: &mut MySqlPhysical, sql: &str) -> Result<(), Failure> {
    let test = async {
        physical.inner.execute("RELEASE SAVEPOINT doudou_guard").await?;
        physical.inner.fetch_all("SELECT 1 FROM DUAL WHERE @@autocommit").await
    };
    match test.await {
        Ok(rows) if !rows.is_empty() => Ok(()),
        Err(error) if error.as_database_error().is_none() => Err(physical.failure(error, None)),
        _ => Err(Failure {
            error: Error::Unsupported(format!(
                "`{sql:.200}` interfered with the open transaction, whose earlier writes may be \
                 committed; run it outside `Db::transaction` and `once` steps"
            )),
            damage: Damage::Transaction,
        }),
    }
}

/// Returns the token lists that begin where a statement can, also within a compound one.
fn statements<'a, 't>(tokens: &'a [Token<'t>]) -> impl Iterator<Item = &'a [Token<'t>]> {
    let is_start = |before: &Token<'_>| {
        before.kind == Kind::Gate || before.is("; : BEGIN ATOMIC THEN ELSE DO LOOP REPEAT FOR")
    };
    (0..tokens.len())
        .filter(move |at| *at == 0 || is_start(&tokens[at - 1]))
        .map(|at| &tokens[at..])
}

/// Returns whether a statement ends the transaction, by itself or by an implicit commit.
fn commits(tokens: &[Token<'_>]) -> bool {
    statements(tokens).any(starts_with_commit)
}

/// Like [`commits`], but only for the statement with which `rest` begins.
fn starts_with_commit(rest: &[Token<'_>]) -> bool {
    const WORDS: &str = "COMMIT START XA ALTER RENAME TRUNCATE LOCK UNLOCK GRANT REVOKE OPTIMIZE \
                         REPAIR CHECK FLUSH RESET CACHE INSTALL UNINSTALL STOP CHANGE BACKUP IMPORT";
    let is = |at, list| is_at(rest, at, list);
    let next = rest.get(1).filter(|next| next.kind != Kind::Gate && next.text != ";");

    if is(0, WORDS) {
        // Some of the words are also functions, or names within `CASE … END`.
        let is_name =
            next.is_some_and(|token| token.kind == Kind::Symbol || token.is("END ELSE WHEN"));
        !is_name
    } else if is(0, "BEGIN") {
        // Before any other word, it begins a compound statement.
        next.is_none_or(|next| next.is("WORK"))
    } else if is(0, "ROLLBACK SAVEPOINT RELEASE") {
        !tokens::is_own_savepoint(rest)
    } else if is(0, "CREATE DROP") {
        let is_for_session = is(1, "TEMPORARY PREPARE") || is(1, "OR") && is(3, "TEMPORARY");
        !is_for_session
    } else if is(0, "ANALYZE") {
        is(1, "TABLE TABLES LOCAL NO_WRITE_TO_BINLOG")
    } else if is(0, "LOAD") {
        is(1, "INDEX")
    } else if is(0, "SET") {
        let mut words = rest.iter().take_while(|token| token.text != ";").filter_map(Token::name);
        is(1, "PASSWORD DEFAULT") || words.any(|word| word == "autocommit")
    } else {
        false
    }
}

/// The name of a stored procedure, in lower case.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Procedure {
    schema: Option<String>,
    name: String,
}

impl Procedure {
    /// Reads the name in `CALL name` or `CALL schema.name`.
    fn of_call(call: &[Token<'_>]) -> Option<Self> {
        if is_at(call, 2, ".") {
            Some(Self { schema: call[1].name(), name: call.get(3)?.name()? })
        } else {
            Some(Self { schema: None, name: call.get(1)?.name()? })
        }
    }
}

/// Returns the procedures that a statement calls directly.
fn callees(tokens: &[Token<'_>]) -> Vec<Procedure> {
    let calls = statements(tokens).filter(|rest| is_at(rest, 0, "CALL"));
    calls.filter_map(Procedure::of_call).collect()
}

/// Returns whether a statement calls a procedure that commits, as far as their texts are visible.
async fn calls_commit(physical: &mut MySqlPhysical, tokens: &[Token<'_>]) -> Result<bool, Failure> {
    let mut pending = callees(tokens);
    let mut seen = BTreeSet::new();
    while let Some(procedure) = pending.pop() {
        if !seen.insert(procedure.clone()) {
            continue;
        }

        let Procedure { schema, name } = procedure;
        let sql = "SELECT routine_definition FROM information_schema.routines \
                   WHERE routine_type = 'PROCEDURE' AND routine_name = ? \
                   AND lower(routine_schema) = coalesce(?, lower(DATABASE()))";
        let values = [name.into(), schema.clone().into()];
        let found = physical.run_plain(&Request::query(sql.into_sql_str(), &values)).await;
        let found = found.map_err(|error| physical.failure(error, None))?.rows;

        for row in 0..found.len() {
            let definition = found.0.cell(row, 0).and_then(Cell::text).unwrap_or_default();
            let body = tokens::split(definition, SYNTAX);
            if commits(&body) {
                return Ok(true);
            }
            for mut callee in callees(&body) {
                // A name without a schema refers to that of the calling procedure.
                callee.schema = callee.schema.or_else(|| schema.clone());
                pending.push(callee);
            }
        }
    }
    Ok(false)
}
