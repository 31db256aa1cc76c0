//! Permits the conversions that change no stored value.

use crate::mysql::model::{Column, ColumnType, Schema, Server, Table};
use crate::plan::{Allow, Object, Plan, Risk, Statement};

/// Permits each conversion of a column in which the count has found no value to lose. `tables` are
/// the declared ones.
pub(super) fn permit(plan: &mut Plan, tables: &[Table], existing: &Schema, server: &Server) {
    let existing = existing.matcher(server);
    for Statement { table, changes, .. } in &mut plan.statements {
        let key = server.table_key(table);
        let Some(new) = tables.iter().find(|own| server.table_key(&own.name) == key) else {
            continue;
        };
        for change in changes {
            let Object::Column(name) = change.object() else { continue };
            let Some(field) = new.column(name) else { continue };
            let mut names = field.renamed_from.iter().chain([&field.name]);
            let stored = existing(new).and_then(|old| names.find_map(|name| old.column(name)));
            let Some(stored) = stored else { continue };

            let needs_permission =
                change.allow == Some(Allow::DataLoss) && change.risk == Risk::LosesData;
            let changes_no_row =
                change.at_stake.as_ref().is_some_and(|stake| stake.rows == Some(0));
            if needs_permission && changes_no_row && is_count_complete(stored, field) {
                change.is_permitted = true;
            }
        }
    }
}

/// Whether a count of 0 proves that nothing is lost. The count misses the next value of a counter,
/// and compares floats by their shortest spelling.
fn is_count_complete(stored: &Column, field: &Column) -> bool {
    let is_float = |column: &Column| matches!(column.ty, ColumnType::Float { .. });
    !field.auto_increment && !is_float(stored) && !is_float(field)
}
