//! Keeps the session state of one user of a connection from the next.
//!
//! sqlx can't send `COM_RESET_CONNECTION`. User variables and named locks, which a service may use
//! in every request, are cleared with SQL. Any other state closes the connection.

use sqlx::{Executor as _, MySqlConnection, Row as _};

use super::physical::MySqlPhysical;
use crate::driver::errors::needs_connection;
use crate::error::{Error, Result};
use crate::sql::tokens::{Kind, Token, is_at};

pub(super) const RELEASE_LOCKS: &str = "DO RELEASE_ALL_LOCKS()";

const GLOBAL: &str = "GLOBAL PERSIST PERSIST_ONLY";

const OTHER_ZONE: &str = "`SET time_zone` would shift the times that the ORM reads and writes; set \
    DB_TIME_ZONE or `time_zone=` in the URL, or convert single values with `CONVERT_TZ`";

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

/// Notes the state that raw SQL is about to leave. Fails if that is meant for a later statement,
/// and the caller doesn't keep the connection.
pub(super) fn note(
    physical: &mut MySqlPhysical,
    tokens: &[Token<'_>],
    is_pinned: bool,
) -> Result<()> {
    let leading_gates = tokens.iter().take_while(|token| token.kind == Kind::Gate).count();
    let tokens = &tokens[leading_gates..];
    let is = |at, list| is_at(tokens, at, list);
    let mut session = Session { physical, is_pinned };

    if is(0, "USE PREPARE LOCK HANDLER") {
        session.note_change(tokens[0].text, None)?;
    } else if is(0, "CREATE") && (is(1, "TEMPORARY") || is(1, "OR") && is(3, "TEMPORARY")) {
        session.note_change("CREATE TEMPORARY", None)?;
    } else if is(0, "CREATE ALTER") && !is(1, "TABLE") {
        // The body of a routine, a trigger or an event doesn't run now.
        return Ok(());
    }

    let is_set = is(0, "SET") && !is(1, "STATEMENT PASSWORD DEFAULT");
    let mut is_global = false;
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate().skip(1) {
        depth += i32::from(token.text == "(") - i32::from(token.text == ")");
        // `@@` begins a system variable instead.
        let is_user_variable = token.text == "@" && !is(at - 1, "@") && !is(at + 1, "@");
        let begins_assignment = is_set && depth == 0 && (at == 1 || is(at - 1, ","));
        if is_user_variable {
            let undo = clear_variable(&tokens[at + 1..]);
            if is_pinned || is_set || is(0, "CALL") || is(at - 1, "INTO") {
                session.note_change("@variable", undo)?;
            } else if is(at + 2, ": :=") {
                // A query may use a variable only for itself, as in `@rank := @rank + 1`.
                session.undo_later(undo);
            }
        } else if begins_assignment {
            // The keyword of a scope also holds for the following assignments.
            is_global = token.is(GLOBAL) || is_global && !token.is("@ SESSION LOCAL");
            if !is_global {
                session.note_assignment(&tokens[at..])?;
            }
        } else if token.text.eq_ignore_ascii_case("GET_LOCK") && is(at + 1, "(") {
            session.note_change("GET_LOCK", Some(RELEASE_LOCKS.to_owned()))?;
        }
    }
    Ok(())
}

/// Returns the statement that clears a user variable, unless its name has a dot. `rest` begins
/// after the `@`.
fn clear_variable(rest: &[Token<'_>]) -> Option<String> {
    if is_at(rest, 1, ".") {
        return None;
    }
    Some(format!("SET @{} = NULL", rest.first()?.text))
}

/// The session in which raw SQL runs.
struct Session<'a> {
    physical: &'a mut MySqlPhysical,
    /// Whether the caller keeps the connection afterwards.
    is_pinned: bool,
}

impl Session<'_> {
    /// Notes one change of the state, which `subject` names in an error.
    fn note_change(&mut self, subject: &str, undo: Option<String>) -> Result<()> {
        if !self.is_pinned {
            return Err(needs_connection(&format!("`{subject:.90}`")));
        }
        self.undo_later(undo);
        Ok(())
    }

    /// Makes the pool run the statement `undo`, or else close the connection.
    fn undo_later(&mut self, undo: Option<String>) {
        if let Some(undo) = undo {
            self.physical.undo.insert(undo);
        } else {
            self.physical.tenure.is_spoiled = true;
        }
    }

    /// Notes the assignment of a system variable with which `rest` begins, unless it is global.
    fn note_assignment(&mut self, rest: &[Token<'_>]) -> Result<()> {
        let Some(name) = rest.iter().find(|token| !token.is("@ . SESSION LOCAL")) else {
            return Ok(());
        };
        if name.is(GLOBAL) {
            return Ok(());
        }
        if name.name().as_deref() == Some("time_zone") {
            return Err(Error::Unsupported(OTHER_ZONE.into()));
        }
        self.note_change(&format!("SET {}", name.text), None)?;
        let states_level = name.is("TRANSACTION transaction_isolation tx_isolation");
        self.physical.variables.repeats_reads &= !states_level;
        Ok(())
    }
}
