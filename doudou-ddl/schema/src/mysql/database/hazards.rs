//! Finds the statements with which an online schema change tool could lose data.
//!
//! The tools copy rows with `INSERT IGNORE`, pair columns by their names, and repeat the writes of
//! other sessions with `REPLACE`.

use super::leftovers::is_of_tool;
use super::steps::{Altered, Step};
use crate::mysql::model::{Column, ColumnType, Server, Table};
use crate::mysql::sql;
use crate::plan::{Allow, Change, Edit, Object, Risk, Sign, Statement, Wrapper};

/// Returns the reason why a statement can't be handed to the wrapper.
pub(super) fn find(
    wrapper: &Wrapper,
    table: &Altered,
    statement: &Statement,
    step: &Step,
    server: &Server,
) -> Option<String> {
    let mut triggers = table.stored.triggers.iter().filter(|name| !is_of_tool(name));
    let has_zone =
        table.old.columns.iter().any(|column| matches!(column.ty, ColumnType::Timestamp(_)));
    let may_shift = has_zone && table.new.columns.iter().any(|column| column.generated.is_some());
    let keeps_triggers =
        wrapper.mentions("-preserve-triggers") || wrapper.mentions("-include-triggers");
    Some(if step.is_locked {
        "a foreign key is dropped and added again under a lock".to_owned()
    } else if statement.is_update() {
        "a variant is renamed".to_owned()
    } else if statement.setting.is_some() || may_shift && !wrapper.mentions("time_zone") {
        "the tool's `time_zone` could change generated values".to_owned()
    } else if statement.table.contains([',', '=']) {
        "the tool could misread the table's name".to_owned()
    } else if let Some(name) =
        misread(&table.stored, server).or_else(|| misread(&table.new, server))
    {
        format!(
            "the tool could leave `{name}` empty, because of a backtick in its name, or the word \
             \"generated\" in its comment or definition; reword that in an earlier sync"
        )
    } else if triggers.clone().any(|name| name.starts_with("doudou_link_")) {
        "a trigger keeps two columns equal for an unfinished rename or backfill".to_owned()
    } else if let Some(name) = triggers.next().filter(|_| !keeps_triggers) {
        format!(
            "the command has no `--preserve-triggers` or `--include-triggers` for the trigger `{name}`"
        )
    } else {
        let describe =
            |change: &Change| Some(format!("{}: {}", change.object(), of_change(change, table)?));
        statement.changes.iter().find_map(describe)?
    })
}

/// Returns an ordinary column that pt-online-schema-change may not copy.
fn misread<'a>(table: &'a Table, server: &Server) -> Option<&'a str> {
    let found = table.columns.iter().filter(|column| column.generated.is_none()).find(|column| {
        let check = table.checks.iter().find(|check| check.column.as_ref() == Some(&column.name));
        let text = sql::column(column, check, server);
        let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        column.name.contains('`') || words.any(|word| word.eq_ignore_ascii_case("generated"))
    });
    found.map(|column| &*column.name)
}

fn of_change(change: &Change, table: &Altered) -> Option<&'static str> {
    let needs_value = |column: &Column| {
        !column.nullable && column.default.is_none() && column.generated.is_none()
    };
    let is_lost = |(old, new): (&Column, &Column)| {
        old.generated.is_some() != new.generated.is_some()
            || matches!(old.ty, ColumnType::Set(_)) && old.ty != new.ty
    };
    Some(match change.object() {
        _ if change.risk >= Risk::MayFail && change.allow != Some(Allow::Drop) => {
            "the tool would skip or cut a row that doesn't fit, instead of failing"
        }
        Object::Column(_) if matches!(change.edit, Edit::Rename { .. }) => {
            "the tool could lose the values of a renamed column"
        }
        Object::Column(name)
            if change.sign() == Sign::Add && table.new.column(name).is_some_and(needs_value) =>
        {
            "without a default, all writes would fail during the copy"
        }
        Object::Column(name)
            if table.old.column(name).zip(table.new.column(name)).is_some_and(is_lost) =>
        {
            "the tool could lose the values of a generated column or a set"
        }
        Object::ForeignKey(_) | Object::Check(Some(_)) => {
            "constraints have other names in the tool's copy"
        }
        _ => return None,
    })
}
