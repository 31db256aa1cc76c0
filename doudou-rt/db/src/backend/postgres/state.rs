//! Detects raw SQL that leaves session state behind after its transaction, such as a setting or an
//! advisory lock.

use sea_query::Value;

use super::arguments::as_flag;
use crate::sql::tokens::{Token, is_at};

const SESSION_LOCKS: &str =
    "pg_advisory_lock pg_advisory_lock_shared pg_try_advisory_lock pg_try_advisory_lock_shared";

/// A kind of session state that outlasts a transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Setting,
    Lock,
    Listener,
    /// A prepared statement, a cursor or a temporary table.
    Object,
}

impl State {
    /// Returns the kind of session state that a statement leaves behind, if any. Only its text is
    /// examined, and not the stored functions that it calls.
    pub(super) fn of(tokens: &[Token<'_>], values: &[Value]) -> Option<Self> {
        let is = |at, list| is_at(tokens, at, list);
        if is(0, "LISTEN") {
            Some(Self::Listener)
        } else if creates_object(tokens) {
            Some(Self::Object)
        } else if is(0, "CREATE ALTER DROP COMMENT GRANT REVOKE") {
            // These may name a function without calling it.
            None
        } else if has_pair(tokens, SESSION_LOCKS, "(") {
            Some(Self::Lock)
        } else if changes_setting(tokens, values) {
            Some(Self::Setting)
        } else {
            None
        }
    }

    pub(super) fn cure(self) -> &'static str {
        match self {
            Self::Setting => "use `SET LOCAL` or `set_config(…, true)` inside `Db::transaction`",
            Self::Lock => "use `pg_advisory_xact_lock` inside `Db::transaction`",
            Self::Listener => "use sqlx's `PgListener` on a direct connection",
            Self::Object => {
                "use a table with `ON COMMIT DROP` or a plain cursor inside `Db::transaction`"
            }
        }
    }
}

/// Whether a token of the list `first` is followed by one of the list `second`.
fn has_pair(tokens: &[Token<'_>], first: &str, second: &str) -> bool {
    tokens.windows(2).any(|pair| pair[1].is(second) && pair[0].is(first))
}

/// Whether a statement creates a [`State::Object`].
fn creates_object(tokens: &[Token<'_>]) -> bool {
    let is = |at, list| is_at(tokens, at, list);
    let has = |first, second| has_pair(tokens, first, second);
    let is_temporary = is(0, "CREATE") && has("CREATE REPLACE LOCAL GLOBAL", "TEMP TEMPORARY")
        || is(0, "SELECT WITH")
            && has("INTO LOCAL GLOBAL", "TEMP TEMPORARY")
            && !has("INSERT MERGE", "INTO")
        || is(0, "CREATE") && has("TABLE VIEW FUNCTION SEQUENCE EXISTS", "pg_temp");
    is(0, "PREPARE")
        || is(0, "DECLARE") && has("WITH", "HOLD")
        || is_temporary && !has("COMMIT", "DROP")
}

/// Whether a statement changes a setting beyond the end of its transaction.
fn changes_setting(tokens: &[Token<'_>], values: &[Value]) -> bool {
    let is = |at, list| is_at(tokens, at, list);
    let mut calls = (0..tokens.len()).filter(|&at| is(at + 1, "(") && is(at, "set_config"));
    is(0, "RESET DISCARD LOAD")
        || has_pair(tokens, "UPDATE", "pg_settings")
        || is(0, "SET") && !is(1, "LOCAL TRANSACTION CONSTRAINTS")
        || calls.any(|at| !is_local(&tokens[at + 1..], values))
}

/// Returns whether the last argument of a `set_config` call, `is_local`, is true. The tokens of
/// `call` start at the opening parenthesis.
fn is_local(call: &[Token<'_>], values: &[Value]) -> bool {
    let Some(argument) = last_argument(call) else { return false };
    if argument.is("true 'true' 't' 'on' 'yes' 'y' '1'") {
        return true;
    }
    let Some(value) = bound_value(argument.text, values) else { return false };
    as_flag(value) == Some(true) || *value == Value::BigInt(Some(1))
}

/// Returns the value of a placeholder such as `$1`, or `None` for any other text.
fn bound_value<'a>(mark: &str, values: &'a [Value]) -> Option<&'a Value> {
    let number: usize = mark.strip_prefix('$')?.parse().ok()?;
    values.get(number.checked_sub(1)?)
}

/// Returns the first token of a call's last argument, apart from opening parentheses.
fn last_argument<'a>(call: &'a [Token<'a>]) -> Option<&'a Token<'a>> {
    let mut depth = 0;
    let mut last = None;
    for token in call {
        depth += i32::from(token.is("(")) - i32::from(token.is(")"));
        if depth == 0 {
            break;
        } else if depth == 1 && token.is(",") {
            last = None;
        } else if !token.is("(") {
            last.get_or_insert(token);
        }
    }
    last
}
