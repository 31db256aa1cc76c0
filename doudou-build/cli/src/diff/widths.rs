//! Finds the types that `wide-columns` has given to the old version's times and decimals.
//!
//! The comparison reads both versions with the new one's setting, so the old columns state them.

use doudou_schema::declared::{Column, Table};
use doudou_schema::mysql::lower::{narrow_type, type_of};
use doudou_schema::mysql::model::ColumnType;

/// States the type of each old column that depends on `wide-columns`.
///
/// Without that line, a column may be narrow or wide. It is taken to be narrow if the new version
/// says so. Returns whether the new version decides on such a column, whose change is then unknown.
pub(super) fn state_old_types(old: &mut [Table], new: &[Table]) -> bool {
    let mut has_unknown_change = false;
    for table in old {
        let Some(new_table) = successor(table, new) else { continue };
        for column in &mut table.columns {
            let Some(narrow) = narrow_type(&Table::default(), column) else { continue };
            let is_narrow = match table.wide_columns {
                Some(is_wide) => !is_wide,
                None => {
                    let stays_narrow = new_type(column, new_table).is_some_and(|ty| ty == narrow);
                    has_unknown_change |= stays_narrow || new_table.wide_columns.is_some();
                    stays_narrow
                }
            };
            if is_narrow == new_table.has_wide_columns() {
                let stored = if is_narrow { narrow } else { type_of(&Table::default(), column) };
                column.sql_type = Some(stored.to_string());
            }
        }
    }
    has_unknown_change
}

/// Returns the table that an old one becomes.
fn successor<'a>(old: &Table, new: &'a [Table]) -> Option<&'a Table> {
    new.iter()
        .find(|table| table.name == old.name || table.renamed_from.as_ref() == Some(&old.name))
}

/// Returns the type that an old column has in its new table.
fn new_type(old: &Column, table: &Table) -> Option<ColumnType> {
    let is_successor = |column: &&Column| {
        column.name == old.name || column.renamed_from.as_ref() == Some(&old.name)
    };
    table.columns.iter().find(is_successor).map(|column| type_of(table, column))
}
