//! Finds the struct of the table that a foreign key refers to.

use std::collections::BTreeMap;

use doudou_model::declared::TableName;

use crate::parse::bindings::TableBinding;

/// The path of each table's struct, by table name.
pub(super) type StructPaths<'a> = BTreeMap<TableName, &'a str>;

/// Returns the paths of the structs of all `tables`.
pub(super) fn collect(tables: &[TableBinding]) -> StructPaths<'_> {
    tables.iter().map(|binding| (binding.table.full_name(), &*binding.layout.path)).collect()
}
