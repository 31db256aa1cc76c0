//! Keeps the session state of one user of a connection from the next.
//!
//! sqlx can't send `COM_RESET_CONNECTION`. User variables and named locks, which a service may use
//! in every request, are cleared with SQL. Any other state closes the connection.

use sqlx::{Executor as _, MySqlConnection, Row as _};

use super::physical::MySqlPhysical;
use crate::driver::errors::{warn_of_session, warn_once};
use crate::sql::tokens::{Kind, Token, is_at};

pub(super) const RELEASE_LOCKS: &str = "DO RELEASE_ALL_LOCKS()";

const OTHER_ZONE: &str = "`SET time_zone` changes the zone of a session, but the ORM still converts \
    its times and `now()` for the declared one, so they may be hours off; remove the statement, \
    and set DB_TIME_ZONE or `time_zone=` in the URL";

/// Returns the session's counts of the statements that can leave state, if the server has them.
pub(super) async fn counters(physical: &mut MySqlConnection) -> sqlx::Result<Vec<String>> {
    let sql = "SHOW SESSION STATUS WHERE Variable_name IN ('Com_set_option', 'Com_set_role', \
               'Com_change_db', 'Com_create_table', 'Com_create_temporary_table', \
               'Com_lock_tables', 'Com_flush', 'Com_ha_open', 'Com_prepare_sql')";
    match physical.fetch_all(sql).await {
        Err(sqlx::Error::Database(_)) => Ok(Vec::new()),
        rows => rows?.iter().map(|row| row.try_get_unchecked(1)).collect(),
    }
}

/// Notes the state that raw SQL leaves. On the pool, it stays and causes a warning, because a
/// program with one connection may rely on it.
pub(super) fn note(physical: &mut MySqlPhysical, tokens: &[Token<'_>], is_pinned: bool) {
    let tokens = &tokens[tokens.iter().take_while(|token| token.kind == Kind::Gate).count()..];
    let is = |at, list| is_at(tokens, at, list);
    let mut leave = |subject: &str, undo: Option<String>| match undo {
        _ if !is_pinned => warn_of_session(subject),
        Some(undo) => _ = physical.undo.insert(undo),
        None => physical.tenure.is_spoiled = true,
    };
    if is(0, "USE PREPARE") {
        leave(tokens[0].text, None);
    } else if is(0, "CREATE") && (is(1, "TEMPORARY") || is(1, "OR") && is(3, "TEMPORARY")) {
        leave("CREATE TEMPORARY", None);
    }
    let is_set = is(0, "SET") && !is(1, "STATEMENT PASSWORD DEFAULT");
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate().skip(1) {
        depth += i32::from(token.text == "(") - i32::from(token.text == ")");
        if token.text == "@" && !is(at - 1, "@") && !is(at + 1, "@") {
            // A query may use a variable only for itself, as in `@rank := @rank + 1`.
            if is_pinned || is_set || is(at - 1, "INTO") {
                let name = tokens.get(at + 1).filter(|_| !is(at + 2, "."));
                leave("@variable", name.map(|name| format!("SET @{} = NULL", name.text)));
            }
        } else if is_set && depth == 0 && (at == 1 || is(at - 1, ",")) {
            let name = tokens[at..].iter().find(|name| !name.is("@ . SESSION LOCAL"));
            if let Some(name) = name.filter(|name| !name.is("GLOBAL PERSIST PERSIST_ONLY")) {
                if name.name().as_deref() == Some("time_zone") {
                    warn_once(OTHER_ZONE);
                }
                leave(&format!("SET {}", name.text), None);
            }
        } else if token.text.eq_ignore_ascii_case("GET_LOCK") && is(at + 1, "(") {
            leave("GET_LOCK", Some(RELEASE_LOCKS.to_owned()));
        }
    }
}
