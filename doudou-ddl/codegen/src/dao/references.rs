//! Writes the constants for the foreign keys of several columns.

use doudou_build::syntax::Code;
use doudou_model::declared::{ForeignKey, Table};

use super::struct_paths::StructPaths;
use crate::parse::bindings::{FieldBinding, TableBinding};

/// Writes the module `references`, if the table has a foreign key of several columns that leads to
/// a struct. Each such key gets a constant for its [`identifying_column`].
pub(super) fn write(code: &mut Code, binding: &TableBinding, structs: &StructPaths<'_>) {
    let table = &binding.table;
    let row = &binding.layout.path;
    let mut used = Vec::new();
    for key in table.foreign_keys.iter().filter(|key| key.columns.len() > 1) {
        let Some(position) = identifying_column(table, key) else { continue };
        let Some(target) = structs.get(&key.parent) else { continue };
        if used.is_empty() {
            code.push(
                "\n/// The foreign keys of several columns, for relations.\npub mod references {",
            );
            code.push("use super::*;\n\n");
        }

        // A struct with an error may lack the field.
        let Some(FieldBinding { constant, ty, .. }) = binding.fields.get(position) else {
            continue;
        };
        let column = &table.columns[position];

        // One column may identify keys to several parents. Later ones add the parent's name.
        let mut constant = constant.clone();
        while used.contains(&constant) {
            let parent = target.rsplit(':').next().unwrap_or_default();
            constant += &format!("_{}", parent.to_uppercase());
        }

        // The constant stands for the whole key, which is optional if any of its columns is.
        let is_optional =
            key.columns.iter().filter_map(|name| table.column(name)).any(|column| column.nullable);
        let ty = if is_optional && !column.nullable { &format!("Option<{ty}>") } else { ty };

        code.docs(&format!(
            "The column `{}` in the key `({})`.",
            column.name,
            key.columns.join(", ")
        ));
        code.push(&format!(
            "pub const {constant}: db::Column<{row}, {ty}, {target}> = db::Column::new({position});"
        ));
        used.push(constant);
    }
    if !used.is_empty() {
        code.push("}");
    }
}

/// Returns the position of the last column of `key` from which the ORM finds this key and no other.
///
/// From a column, the ORM follows the shortest key to the parent that contains the column. So the
/// column must be in no other key to that parent, unless the other key is longer.
fn identifying_column(table: &Table, key: &ForeignKey) -> Option<usize> {
    let rivals: Vec<&ForeignKey> = table
        .foreign_keys
        .iter()
        .filter(|other| *other != key && other.parent == key.parent)
        .filter(|other| other.columns.len() <= key.columns.len())
        .collect();

    // A key that only extends another one needs no constant.
    if rivals.iter().any(|other| other.columns.iter().all(|name| key.columns.contains(name))) {
        return None;
    }

    let name = key
        .columns
        .iter()
        .rfind(|name| !rivals.iter().any(|other| other.columns.contains(name)))?;
    table.columns.iter().position(|column| column.name == *name)
}
