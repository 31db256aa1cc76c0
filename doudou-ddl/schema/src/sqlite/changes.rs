//! Builds the entries of a plan.

use super::tokens::identifier;
use crate::plan::wording::ARROW;
use crate::plan::{Allow, AtStake, Change, Risk, Sign, Statement};

pub(super) fn change(
    sign: Sign,
    object: impl Into<String>,
    reason: impl Into<String>,
    risk: Risk,
) -> Change {
    Change { sign, object: object.into(), reason: reason.into(), risk, allow: None, at_stake: None }
}

/// Returns a removal that needs [`Allow::Drop`].
pub(super) fn removal(object: impl Into<String>, reason: impl Into<String>) -> Change {
    Change { allow: Some(Allow::Drop), ..change(Sign::Remove, object, reason, Risk::LosesData) }
}

/// Returns a change that is refused if it finds rows, and otherwise left out of the plan.
pub(super) fn guard(object: &str, reason: &str, at_stake: Option<AtStake>) -> Change {
    Change { at_stake, ..change(Sign::Change, object, reason, Risk::MayFail) }
}

pub(super) fn rows_where(table: &str, condition: &str, what: &str) -> Option<AtStake> {
    let query = format!("SELECT count(*) FROM {} WHERE {condition}", identifier(table));
    Some(AtStake { query, what: what.to_owned(), rows: None })
}

/// Makes a count also return one of its values, before the change and optionally after it.
pub(super) fn ask_for_example(stake: &mut AtStake, values: &[&str]) {
    let texts = values
        .iter()
        .map(|value| format!("iif(typeof({value}) IN ('blob', 'real'), quote({value}), {value})"));
    let both = format!(
        "count(*), min('' || {})",
        Vec::from_iter(texts).join(&format!(" || '{ARROW}' || "))
    );
    stake.query = stake.query.replacen("count(*)", &both, 1);
}

pub(super) fn statement(table: &str, steps: &[String], changes: Vec<Change>) -> Statement {
    let (table, sql) = (table.to_owned(), steps.join(";\n"));
    Statement { table, sql, changes, alter: false, instant: false, estimate: None }
}
