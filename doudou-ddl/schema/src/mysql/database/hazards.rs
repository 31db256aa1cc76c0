//! Finds the statements with which an online schema change tool could lose data.
//!
//! The tools copy rows with `INSERT IGNORE`, pair columns by their names, and repeat the writes of
//! other sessions with `REPLACE`.

use super::leftovers::is_of_tool;
use super::steps::{Altered, Step};
use super::zone;
use crate::mysql::model::{Column, ColumnType};
use crate::plan::wording::{former_name, rule_name};
use crate::plan::{Allow, Change, Object, Risk, Sign, Statement, Wrapper};

/// Returns the reason why a statement can't be handed to the wrapper.
pub(super) fn find(
    wrapper: &Wrapper,
    table: &Altered,
    statement: &Statement,
    step: &Step,
) -> Option<String> {
    let mut triggers = table.stored.triggers.iter().filter(|name| !is_of_tool(name));
    let has_zone =
        table.old.columns.iter().any(|column| matches!(column.ty, ColumnType::Timestamp(_)));
    let may_shift = has_zone && table.new.columns.iter().any(|column| column.generated.is_some());
    Some(if step.is_locked {
        "both sides of a foreign key must change at once".to_owned()
    } else if statement.sql.starts_with("UPDATE") {
        "a variant is renamed".to_owned()
    } else if zone::setting(statement).is_some() || may_shift && !wrapper.mentions("time_zone") {
        "the tool's `time_zone` could change generated values".to_owned()
    } else if statement.table.contains([',', '=']) {
        "the tool could misread the table's name".to_owned()
    } else if triggers.clone().any(|name| name.starts_with("doudou_link_")) {
        "a trigger keeps two columns equal for an unfinished rename or backfill".to_owned()
    } else if let Some(name) = triggers.next().filter(|_| !wrapper.mentions("-triggers")) {
        format!(
            "the command has no `--preserve-triggers` or `--include-triggers` for the trigger `{name}`"
        )
    } else {
        let describe =
            |change: &Change| Some(format!("{}: {}", change.object, of_change(change, table)?));
        statement.changes.iter().find_map(describe)?
    })
}

fn of_change(change: &Change, table: &Altered) -> Option<&'static str> {
    let needs_value = |column: &Column| {
        !column.nullable && column.default.is_none() && column.generated.is_none()
    };
    Some(match Object::of(change) {
        _ if change.risk >= Risk::MayFail && change.allow != Some(Allow::Drop) => {
            "the tool would skip or cut a row that doesn't fit, instead of failing"
        }
        Object::Column(_) if former_name(change).is_some() => {
            "the tool could lose the values of a renamed column"
        }
        Object::Column(name)
            if change.sign == Sign::Add && table.new.column(name).is_some_and(needs_value) =>
        {
            "without a default, all writes would fail during the copy"
        }
        Object::Index(_) => return None,
        _ => rule_name(change).map(|_| "constraints have other names in the tool's copy")?,
    })
}
