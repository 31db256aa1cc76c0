//! Renames the labels of an enum.
//!
//! The servers have no statement for that. So the column gets the new labels beside the old ones,
//! its rows are updated, and the table's main statement removes the old labels.

use super::columns::own_check;
use super::table::{Clause, Group, Pair, alter};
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
    pending(pair, from, to).iter().fold(name.clone(), |rest, (old, new)| {
        format!("IF({name} = {}, {}, {rest})", string(old), string(new))
    })
}

/// Returns the statements that precede the table's main one.
pub(super) fn statements(pair: &Pair<'_>) -> Vec<Statement> {
    let table = &pair.desired.name;
    let touched = pair.original.columns.iter().filter(|column| column.on_update.is_some());
    let keep_times: String =
        touched.map(|column| format!(", {0} = {0}", identifier(&column.name))).collect();
    let mut statements = Vec::new();
    for desired in &pair.desired.columns {
        let Some(stored) = pair.original.column(pair.old_name(&desired.name)) else { continue };
        let ColumnType::Enum(mut labels) = stored.ty.clone() else { continue };
        let change = |edit| Change::new(Object::Column(&desired.name), edit);
        let ignores_case = stored.collation.as_ref().is_some_and(|name| name.ends_with("_ci"));
        for (old, new) in pending(pair, stored, desired) {
            // The main statement converts a label that the collation takes for the same.
            if ignores_case && same_name(old, new) {
                continue;
            }
            if !labels.contains(new) {
                labels.push(new.clone());
                let both = Column { ty: ColumnType::Enum(labels.clone()), ..stored.clone() };
                let both =
                    sql::column_def(&both, own_check(pair.original, &stored.name), "", pair.server);
                let clause =
                    Clause::new(Group::Column, sql::clause(|alter| alter.modify_column(both)));
                statements.extend(alter(
                    table,
                    vec![clause.with(change(Edit::Step(format!("new variant `{new}`"))))],
                ));
            }
            let name = identifier(&stored.name);
            statements.push(Statement {
                table: table.clone(),
                sql: format!(
                    "UPDATE {} SET {name} = {}{keep_times} WHERE {name} = {}",
                    identifier(table),
                    string(new),
                    string(old)
                ),
                changes: vec![Change {
                    risk: Risk::Rebuild,
                    ..change(Edit::Relabel { from: old.clone(), to: new.clone() })
                }],
                ..Statement::default()
            });
        }
    }
    statements
}
