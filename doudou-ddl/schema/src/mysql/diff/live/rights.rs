//! Checks that the account may finish a plan, before the plan drops a foreign key temporarily.
//!
//! The grant tables don't show all that roles and patterns allow, so the server is asked: it gets
//! each statement with a mistake that it finds only after it has checked the rights.

use doudou_connect::mysql::error;

use super::zone;
use crate::lexer::{self, Syntax};
use crate::mysql::session::Connection;
use crate::plan::{
    Algorithm, ApplyOptions, Effect, Error, Lock, Object, Plan, Refusal, Sign, Statement,
};

/// The errors for a missing right on a database, a table, a column or the server.
const DENIED: [u16; 4] = [1044, 1142, 1143, 1227];

/// Fails if the account lacks a right for a statement between the drop of a foreign key and the
/// addition of one, or if the options forbid that addition.
pub(crate) async fn check(
    connection: &mut Connection,
    plan: &Plan,
    apply: &ApplyOptions,
) -> Result<(), Error> {
    let critical = while_key_is_missing(plan);

    let may_copy = matches!(apply.algorithm, None | Some(Algorithm::Default | Algorithm::Copy));
    let may_block_writes = may_copy && apply.lock != Some(Lock::None);
    if let Some(addition) = critical.last()
        && addition.alter
        && connection.steps.is_locked(addition)
        && !may_block_writes
    {
        return Err(Error::Options(
            "nothing was changed: the plan must drop a foreign key and add it again, which blocks \
             writes, so leave out the algorithm and the lock"
                .to_owned(),
        ));
    }

    let mut statements = Vec::new();
    let mut probes = Vec::new();
    for statement in critical {
        if let Some(probe) = probe(statement) {
            statements.push(statement);
            probes.push(probe);
        }
    }
    let answers = connection.query_each("checking the rights", &probes).await?;

    // Every probe fails. Only the code of its error tells whether a right is missing.
    let mut refusals = Vec::new();
    for (statement, answer) in statements.into_iter().zip(answers) {
        if let Err(error) = answer
            && error::code(&error).is_some_and(|code| DENIED.contains(&code))
        {
            let message = format!(
                "{}; grant it, because a dropped foreign key could not be added again",
                error::describe(&error)
            );
            refusals.push(Refusal { table: statement.table.clone(), message });
        }
    }
    if refusals.is_empty() { Ok(()) } else { Err(Error::Definitions(refusals)) }
}

/// Returns the statements after the first that drops a foreign key, up to and including the last
/// that adds one. A key that is suspended or restored counts as both.
fn while_key_is_missing(plan: &Plan) -> &[Statement] {
    let statements = &plan.statements;
    let first_drop = statements.iter().position(|statement| changes_key(statement, Sign::Add));
    let last_addition =
        statements.iter().rposition(|statement| changes_key(statement, Sign::Remove));
    match (first_drop, last_addition) {
        (Some(first), Some(last)) if first < last => &statements[first + 1..=last],
        _ => &[],
    }
}

/// Whether a statement has a change of a foreign key with any other sign than `except`.
fn changes_key(statement: &Statement, except: Sign) -> bool {
    let mut changes = statement.changes.iter().filter(|change| change.sign() != except);
    changes.any(|change| matches!(change.object(), Object::ForeignKey(_)))
}

/// Returns a statement that needs the same rights, and that fails for a duplicate column.
fn probe(statement: &Statement) -> Option<String> {
    const TWICE: &str = "doudou_ddl_probe int, doudou_ddl_probe int";
    let sql = zone::without_setting(statement);
    if statement.alter {
        return Some(format!("{sql}, ADD ({TWICE})"));
    }
    if statement.effect() != Effect::Create {
        return None;
    }
    let open = lexer::code(sql, Syntax::BACKTICKS).find(|token| token.is("("))?;
    let (head, columns) = sql.split_at(open.range().end);
    Some(format!("{head}{TWICE}, {columns}"))
}
