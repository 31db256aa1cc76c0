//! Renames the labels of an enum.
//!
//! The servers have no statement for that. So the column gets the new labels beside the old ones,
//! its rows are updated, and the table's main statement removes the old labels.

use super::clause::{Clause, Group, alter};
use super::pair::{Pair, own_check};
use crate::mysql::model::{Column, ColumnType, same_name};
use crate::mysql::sql::{self, identifier, string};
use crate::plan::{Change, Edit, Object, Risk, Statement};

/// Returns the old and the new label of each pending rename.
fn pending<'a>(pair: &'a Pair<'_>, from: &Column, to: &Column) -> Vec<&'a (String, String)> {
    match (pair.field(to), &from.ty) {
        (Some(field), ColumnType::Enum(labels)) => field.pending_labels(labels),
        _ => Vec::new(),
    }
}

/// Returns SQL for a column's value with the new labels.
pub(super) fn renamed_value(pair: &Pair<'_>, from: &Column, to: &Column) -> String {
    let name = identifier(pair.old_name(&from.name));
    let mut value = name.clone();
    for (old, new) in pending(pair, from, to) {
        value = format!("IF({name} = {}, {}, {value})", string(old), string(new));
    }
    value
}

/// Returns the statements that precede the table's main one.
pub(super) fn statements(pair: &Pair<'_>) -> Vec<Statement> {
    let mut statements = Vec::new();
    for desired in &pair.desired.columns {
        let Some(stored) = pair.original.column(pair.old_name(&desired.name)) else { continue };
        let ColumnType::Enum(mut labels) = stored.ty.clone() else { continue };
        let change = |edit| Change::new(Object::Column(&desired.name), edit);
        let ignores_case = stored.collation.as_ref().is_some_and(|name| name.ends_with("_ci"));

        for (old, new) in pending(pair, stored, desired) {
            // If the collation treats the two labels as equal, the main statement converts the rows.
            if ignores_case && same_name(old, new) {
                continue;
            }

            if !labels.contains(new) {
                labels.push(new.clone());
                let addition = change(Edit::Step(format!("new variant `{new}`")));
                let clause = set_labels(pair, stored, &labels).with(addition);
                statements.extend(alter(&pair.desired.name, vec![clause]));
            }

            let relabel = change(Edit::Relabel { from: old.clone(), to: new.clone() });
            statements.push(Statement {
                table: pair.desired.name.clone(),
                sql: update_rows(pair, stored, old, new),
                changes: vec![Change { risk: Risk::Rebuild, ..relabel }],
                ..Statement::default()
            });
        }
    }
    statements
}

/// Returns the clause that gives an enum column these labels, and changes nothing else.
fn set_labels(pair: &Pair<'_>, stored: &Column, labels: &[String]) -> Clause {
    let column = Column { ty: ColumnType::Enum(labels.to_vec()), ..stored.clone() };
    let check = own_check(pair.original, &stored.name);
    let definition = sql::column_def(&column, check, "", pair.server);
    Clause::new(Group::Column, sql::clause(|alter| alter.modify_column(definition)))
}

/// Returns the `UPDATE` that replaces the label `old` by `new`.
fn update_rows(pair: &Pair<'_>, stored: &Column, old: &str, new: &str) -> String {
    // Assigning an `ON UPDATE` column to itself keeps the server from setting it to the current time.
    let stamped = pair.original.columns.iter().filter(|column| column.on_update.is_some());
    let keep_times: String =
        stamped.map(|column| format!(", {0} = {0}", identifier(&column.name))).collect();

    let name = identifier(&stored.name);
    format!(
        "UPDATE {} SET {name} = {}{keep_times} WHERE {name} = {}",
        identifier(&pair.desired.name),
        string(new),
        string(old)
    )
}
