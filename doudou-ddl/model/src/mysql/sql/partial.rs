//! Partial unique indexes on MariaDB, which can't index an expression.
//!
//! The expression becomes an invisible virtual column. That column exists only in SQL: the writer
//! adds it, and the reader folds it back into its index.

use super::identifier;
use crate::declared::names::hash;
use crate::mysql::model::{Index, IndexKey, Server, Table};

fn column_name(index: &Index) -> String {
    format!("doudou_where_{:08x}", hash([&*index.name.to_lowercase()]))
}

/// Returns the name of the column that holds the condition of an index, if it needs one.
pub fn condition_column(index: &Index, server: &Server) -> Option<String> {
    let is_needed = server.mariadb(10, 3, 3) && index.condition().is_some();
    is_needed.then(|| column_name(index))
}

/// Returns the definition of the [`condition_column`].
pub fn condition_definition(index: &Index, server: &Server) -> Option<String> {
    let name = identifier(&condition_column(index, server)?);
    let condition = index.condition()?;
    Some(format!(
        "{name} tinyint GENERATED ALWAYS AS (CASE WHEN {condition} THEN 1 END) VIRTUAL INVISIBLE"
    ))
}

/// Replaces the columns of conditions with their expressions.
pub(super) fn fold_conditions(table: &mut Table) {
    for index in &mut table.indexes {
        let name = column_name(index);
        let Some(last) = index.parts.last_mut() else { continue };
        if !matches!(&last.key, IndexKey::Column(indexed) if *indexed == name) {
            continue;
        }
        let position = table
            .columns
            .iter()
            .position(|column| column.name == name && column.generated.is_some());
        let Some(position) = position else { continue };

        let column = table.columns.remove(position);
        if let Some(generated) = column.generated {
            last.key = IndexKey::Expression(generated.expression);
        }
    }
}
