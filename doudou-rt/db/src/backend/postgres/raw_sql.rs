//! Runs raw SQL, and rejects statements that would begin or end a transaction.
//!
//! Checking the first words is enough. The server accepts only one statement per call, and it
//! rejects a commit in a procedure that is called inside a transaction.

use sea_query::{Expr, Value};
use sqlx::{AssertSqlSafe, SqlSafeStr as _};

use super::arguments::flag;
use super::dialect::CAPABILITIES;
use super::forms::encode;
use super::physical::PostgresPhysical;
use super::request::Request;
use super::state::State;
use crate::driver::errors::needs_connection;
use crate::driver::{ConnectionSource as _, Failure, Outcome, Script};
use crate::error::{Error, Result};
use crate::sql::tokens::{self, Kind, Marks, Syntax, Token, is_at};
use crate::sql::{Effect, Purpose, coerce, fill};
use crate::table::Type;
use crate::value::Bound;

pub(super) const PLAIN: Syntax = doudou_model::postgres::lex::SYNTAX;
pub(super) const NUMBERED: Syntax = Syntax { marks: Marks::Numbered, ..PLAIN };

const CONTROL: &str = "BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE";

/// Returns the placeholders of a statement, each with the zero-based index of its argument.
fn marks(sql: &str, syntax: Syntax) -> impl Iterator<Item = (Token<'_>, usize)> {
    let marks = tokens::with_comments(sql, syntax).filter(|token| token.kind == Kind::Mark);
    marks.enumerate().map(|(count, mark)| (mark, position(mark, count)))
}

/// Returns the zero-based argument index of a placeholder: `n - 1` for `$n`, and for `?` the
/// `count` of placeholders before it.
fn position(mark: Token<'_>, count: usize) -> usize {
    mark.text[1..].parse::<usize>().map_or(count, |number| number.wrapping_sub(1))
}

/// Replaces each placeholder with the result of `replace`, which gets the placeholder's text and
/// its argument index. Also turns the escape `??` into `?`.
pub(super) fn replace_marks(
    sql: &str,
    syntax: Syntax,
    replace: impl Fn(&str, usize) -> String,
) -> String {
    let mut text = String::with_capacity(sql.len());
    let mut end = 0;
    let mut count = 0;
    for token in tokens::with_comments(sql, syntax) {
        let replacement = match token.kind {
            Kind::Mark => {
                let at = position(token, count);
                count += 1;
                replace(token.text, at)
            }
            Kind::Escaped => "?".to_owned(),
            _ => continue,
        };
        text.extend([&sql[end..token.start], &replacement]);
        end = token.range().end;
    }
    text + &sql[end..]
}

/// Whether the server reads a token as the lexer does. Where a string with a backslash ends depends
/// on `standard_conforming_strings`. Dollar-quoted strings are unambiguous.
fn is_certain(token: &Token<'_>) -> bool {
    token.text.starts_with('$') || !token.text.contains('\\')
}

/// Whether a statement is a `SELECT` that creates no table, and calls no function, which may write.
pub(super) fn only_reads(sql: &str) -> bool {
    let tokens = tokens::split(sql, PLAIN);
    is_at(&tokens, 0, "SELECT")
        && tokens.iter().all(|token| !token.is("( INTO") && is_certain(token))
}

/// Returns the SQL type to cast an argument to. Returns `None` for values such as strings and
/// integers, which fit several column types, so that the server infers the type.
fn type_of(value: &Bound) -> Option<&'static str> {
    Some(match value {
        Bound::Float(_) => "float8",
        Bound::Decimal(_) => "numeric",
        Bound::Bytes(_) => "bytea",
        Bound::Date(_) => "date",
        Bound::DateTime(_) => "timestamp",
        Bound::Timestamp(_) => "timestamptz",
        Bound::Time(_) => "interval",
        Bound::Uuid(_) => "uuid",
        _ => return None,
    })
}

/// Detects whether raw SQL uses `$1` or `?` placeholders, and encodes its arguments. Fails if the
/// number of arguments doesn't match the placeholders.
fn bind(sql: &str, arguments: &[Bound]) -> Result<(Syntax, Vec<Value>)> {
    tokens::refuse_nul(sql)?;
    let is_numbered = sql.contains('$') && marks(sql, NUMBERED).next().is_some();
    let syntax = if is_numbered { NUMBERED } else { PLAIN };
    let count = marks(sql, syntax).map(|(_, at)| at.saturating_add(1)).max().unwrap_or(0);

    // In a `CREATE` statement without arguments, `$1` is a parameter of the function being defined,
    // and not a placeholder.
    let is_definition = || arguments.is_empty() && is_at(&tokens::split(sql, syntax), 0, "CREATE");
    if count != arguments.len() && !(is_numbered && is_definition()) {
        let error = tokens::wrong_count(sql, count, arguments.len());
        return Err(Error::Unsupported(format!("{error}; write `??` for the operator `?`")));
    }
    Ok((syntax, arguments.iter().map(encode_argument).collect::<Result<_>>()?))
}

fn encode_argument(argument: &Bound) -> Result<Value> {
    if let Bound::Bool(is_set) = argument {
        return Ok(flag(*is_set));
    }
    coerce(argument.clone(), Some(&Type::Native), Purpose::Store)
        .and_then(|value| encode(value, Some(&Type::Native), Purpose::Store))
        .map_err(|reason| Error::invalid(format!("invalid value: {reason}")))
}

pub(super) fn condition(sql: &str, arguments: &[Bound]) -> Result<Expr> {
    let (syntax, values) = bind(sql, arguments)?;
    let operands = marks(sql, syntax).filter_map(|(_, at)| {
        let value = Expr::Value(values.get(at)?.clone());
        Some(match type_of(&arguments[at]) {
            Some(ty) => fill(&format!("(?::{ty})"), value),
            None => value,
        })
    });
    tokens::condition(sql, syntax, operands)
}

/// Turns each placeholder into one of the form `$1`, with a cast if its argument has a fixed type.
fn number_marks(sql: &str, syntax: Syntax, arguments: &[Bound]) -> String {
    replace_marks(sql, syntax, |mark, at| {
        let Some(argument) = arguments.get(at) else { return mark.to_owned() };
        match type_of(argument) {
            Some(ty) => format!("(${}::{ty})", at + 1),
            None => format!("(${})", at + 1),
        }
    })
}

/// Whether SQL is certain to be a single statement. The body of a `DO` may contain semicolons.
fn is_one_statement(sql: &str, tokens: &[Token<'_>]) -> bool {
    !sql.contains(';')
        || is_at(tokens, 0, "DO") && tokens.iter().all(|token| !token.is(";") && is_certain(token))
}

/// Returns an error if raw SQL must not run: it would begin a transaction, end the open one, or
/// `COPY` from or to the client.
fn refusal(physical: &PostgresPhysical, sql: &str, tokens: &[Token<'_>]) -> Option<Error> {
    let is = |at, list| is_at(tokens, at, list);
    let is_client = |at| is(at - 1, "FROM TO") && is(at, "STDIN STDOUT");
    let is_control = is(0, CONTROL) || is(0, "PREPARE") && is(1, "TRANSACTION");
    if physical.is_in_transaction() && is_control && !tokens::is_own_savepoint(tokens) {
        Some(tokens::would_end_transaction(sql))
    } else if is(0, "BEGIN START") {
        Some(tokens::left_transaction_open(sql))
    } else if is(0, "COPY") && (1..tokens.len()).any(is_client) {
        Some(Error::Unsupported("`COPY` from or to the client needs `Db::sqlx`".into()))
    } else {
        None
    }
}

/// Fails if a statement would leave session state, such as a setting or an advisory lock, that a
/// pooler would then pass on to other clients.
pub(super) fn refuse_state(request: &Request) -> Result<()> {
    let sql = request.text.as_str();
    let Some(state) = State::of(&tokens::split(sql, NUMBERED), &request.values) else {
        return Ok(());
    };
    Err(Error::Unsupported(format!(
        "`{sql:.200}` would change a session that the pooler shares with other clients; {}",
        state.cure()
    )))
}

/// Notes the session state that a statement is about to leave. Fails unless the caller keeps the
/// connection, which is reset or closed after use.
fn note_state(physical: &mut PostgresPhysical, request: &Request, is_pinned: bool) -> Result<()> {
    let tokens = tokens::split(request.text.as_str(), NUMBERED);
    let Some(state) = State::of(&tokens, &request.values) else { return Ok(()) };
    let subject = match state {
        State::Setting => "a setting",
        State::Lock => "an advisory lock",
        State::Object => "a temporary object, a cursor or a prepared statement",
        State::Listener => {
            let cure = state.cure();
            return Err(Error::Unsupported(format!("`LISTEN` on a `Db` receives nothing; {cure}")));
        }
    };
    if !is_pinned {
        return Err(needs_connection(subject));
    }
    physical.has_state = true;
    physical.tenure.is_spoiled |= state == State::Lock || is_at(&tokens, 0, "PREPARE LOAD");
    Ok(())
}

pub(super) async fn run(
    physical: &mut PostgresPhysical,
    script: Script,
) -> Result<Outcome, Failure> {
    let Script { text, arguments, fetch, is_pinned, settings, .. } = script;
    let (syntax, values) = bind(&text, &arguments).map_err(Failure::refused)?;
    CAPABILITIES.check_size(&text, &values).map_err(Failure::refused)?;

    let mut tokens = tokens::split(&text, syntax);
    // Strip leading and trailing semicolons. The server ignores those empty statements, so they
    // must not hide the first word.
    tokens.drain(..tokens.iter().take_while(|token| token.is(";")).count());
    while tokens.pop_if(|last| last.is(";")).is_some() {}
    let sql = match (tokens.first(), tokens.last()) {
        (Some(first), Some(last)) => &text[first.start..last.range().end],
        _ => "",
    };
    if let Some(error) = refusal(physical, sql, &tokens) {
        return Err(Failure::refused(error));
    }

    let numbered = number_marks(sql, syntax, &arguments);
    let request = Request {
        // Use the simple query protocol only for what is certainly one statement, and only if no
        // rows are needed: it would run several statements, and returns values as text.
        is_simple: values.is_empty() && !fetch && is_one_statement(sql, &tokens),
        text: AssertSqlSafe(numbered).into_sql_str(),
        values,
        fetch,
        effect: Effect::Lasting,
        shape: None,
        conflict: None,
        settings,
    };
    if !physical.is_pooled {
        note_state(physical, &request, is_pinned).map_err(Failure::refused)?;
    }

    let is = |at, list| is_at(&tokens, at, list);
    let outcome = if physical.is_in_transaction() && is(0, "SET") && is(1, "TRANSACTION") {
        physical.perform_unguarded(&request).await?
    } else {
        physical.perform(&request).await?
    };

    if is(0, "SAVEPOINT ROLLBACK") {
        physical.cover_savepoint();
    }
    if !fetch && is(0, "ALTER") {
        physical.server.forget_statements();
    }
    Ok(outcome.of_script(&tokens))
}

#[cfg(test)]
mod tests {
    use super::only_reads;

    #[test]
    fn a_select_reads_unless_it_calls_a_function_or_creates_a_table() {
        for sql in ["SELECT * INTO copy FROM t", "SELECT f ()", r"SELECT 'a\'', f() -- '", "CALL p"]
        {
            assert!(!only_reads(sql), "{sql}");
        }
        for sql in ["/* report (daily) */ select*from t", "SELECT '(', \"into\" FROM t FOR UPDATE"]
        {
            assert!(only_reads(sql), "{sql}");
        }
    }
}
