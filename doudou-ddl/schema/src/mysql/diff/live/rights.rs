//! Checks that the account may finish a plan before that drops a foreign key for a while.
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
    let has_key = |statement: &Statement, except: Sign| {
        let mut changes = statement.changes.iter().filter(|change| change.sign() != except);
        changes.any(|change| matches!(change.object(), Object::ForeignKey(_)))
    };
    let first = plan.statements.iter().position(|statement| has_key(statement, Sign::Add));
    let last = plan.statements.iter().rposition(|statement| has_key(statement, Sign::Remove));
    let between = first.zip(last).and_then(|(first, last)| plan.statements.get(first + 1..=last));
    let may_copy = matches!(apply.algorithm, None | Some(Algorithm::Default | Algorithm::Copy));
    if between
        .and_then(<[_]>::last)
        .is_some_and(|last| last.alter && connection.steps.is_locked(last))
        && (!may_copy || apply.lock == Some(Lock::None))
    {
        return Err(Error::Options(
            "nothing was changed: the plan must drop a foreign key and add it again, which blocks \
             writes, so leave out the algorithm and the lock"
                .to_owned(),
        ));
    }
    let probes = between
        .unwrap_or_default()
        .iter()
        .filter_map(|statement| Some((statement, probe(statement)?)));
    let (statements, probes): (Vec<_>, Vec<_>) = probes.unzip();
    let answers = connection.query_each("checking the rights", &probes).await?;
    let refusals = statements.iter().zip(answers).filter_map(|(statement, answer)| {
        let error = answer
            .err()
            .filter(|error| error::code(error).is_some_and(|code| DENIED.contains(&code)))?;
        let message = format!(
            "{}; grant it, because a dropped foreign key could not be added again",
            error::describe(&error)
        );
        Some(Refusal { table: statement.table.clone(), message })
    });
    let refusals: Vec<_> = refusals.collect();
    if refusals.is_empty() { Ok(()) } else { Err(Error::Definitions(refusals)) }
}

/// Returns a statement that needs the same rights, and that fails for a duplicate column.
fn probe(statement: &Statement) -> Option<String> {
    const TWICE: &str = "doudou_ddl_probe int, doudou_ddl_probe int";
    let sql = zone::without_setting(statement);
    if statement.alter {
        return Some(format!("{sql}, ADD ({TWICE})"));
    }
    let open = lexer::code(sql, Syntax::BACKTICKS).find(|token| token.is("("))?;
    let (head, columns) = sql.split_at(open.range().end);
    (statement.effect() == Effect::Create).then(|| format!("{head}{TWICE}, {columns}"))
}
