//! Builds the entries of a plan.

use crate::plan::wording::ARROW;
use crate::plan::{Allow, AtStake, Change, Edit, Object, Risk, Statement};
use crate::sqlite::tokens::identifier;

pub(crate) fn change(object: Object<&str>, edit: Edit, risk: Risk) -> Change {
    Change { risk, ..Change::new(object, edit) }
}

/// Returns a removal that needs [`Allow::Drop`].
pub(super) fn removal(object: Object<&str>, reason: impl Into<String>) -> Change {
    Change {
        allow: Some(Allow::Drop),
        ..change(object, Edit::Drop(reason.into()), Risk::LosesData)
    }
}

/// Returns a change that is refused if it finds rows, and otherwise left out of the plan.
pub(super) fn guard(object: Object<&str>, reason: &str, at_stake: Option<AtStake>) -> Change {
    Change { at_stake, ..change(object, Edit::Verify(reason.into()), Risk::MayFail) }
}

pub(super) fn rows_where(table: &str, condition: &str, what: &str) -> Option<AtStake> {
    let query = format!("SELECT count(*) FROM {} WHERE {condition}", identifier(table));
    Some(AtStake::new(query, what))
}

/// Makes a count also return one of its values, before the change and optionally after it.
pub(super) fn ask_for_example(stake: &mut AtStake, values: &[&str]) {
    let texts = values
        .iter()
        .map(|value| format!("iif(typeof({value}) IN ('blob', 'real'), quote({value}), {value})"));
    let both = format!(
        "count(*), min('' || {})",
        texts.collect::<Vec<_>>().join(&format!(" || '{ARROW}' || "))
    );
    stake.query = stake.query.replacen("count(*)", &both, 1);
}

pub(crate) fn statement(table: &str, steps: &[String], changes: Vec<Change>) -> Statement {
    let table = table.to_owned();
    let sql = steps.join(";\n");
    Statement { table, sql, changes, ..Statement::default() }
}
