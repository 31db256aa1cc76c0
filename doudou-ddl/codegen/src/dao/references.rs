//! Writes the constants for the foreign keys of several columns.

use doudou_build::syntax::Code;
use doudou_model::declared::{ForeignKey, Table};

use super::struct_paths::StructPaths;
use crate::parse::bindings::{FieldBinding, TableBinding};

pub(super) fn write(code: &mut Code, binding: &TableBinding, structs: &StructPaths<'_>) {
    let table = &binding.table;
    let mut used = Vec::new();
    for key in table.foreign_keys.iter().filter(|key| key.columns.len() > 1) {
        let Some((at, target)) = own_column(table, key).zip(structs.get(&key.parent)) else {
            continue;
        };
        if used.is_empty() {
            code.push(
                "\n/// The foreign keys of several columns, for relations.\npub mod references {",
            );
            code.push("use super::*;\n\n");
        }
        // A struct with an error may lack the field.
        let Some(FieldBinding { constant, ty, .. }) = binding.fields.get(at) else { continue };
        let mut constant = constant.clone();
        while used.contains(&constant) {
            constant +=
                &format!("_{}", target.rsplit(':').next().unwrap_or_default().to_uppercase());
        }
        let is_optional =
            key.columns.iter().filter_map(|name| table.column(name)).any(|column| column.nullable);
        let ty =
            if is_optional && !table.columns[at].nullable { &format!("Option<{ty}>") } else { ty };
        code.docs(&format!(
            "The column `{}` in the key `({})`.",
            table.columns[at].name,
            key.columns.join(", ")
        ));
        let row = &binding.layout.path;
        code.push(&format!(
            "pub const {constant}: db::Column<{row}, {ty}, {target}> = db::Column::new({at});"
        ));
        used.push(constant);
    }
    if !used.is_empty() {
        code.push("}");
    }
}

/// Returns the position of the last column that identifies a key: the ORM follows the
/// shortest key to the parent that has it. A key that only extends another one needs no constant.
fn own_column(table: &Table, key: &ForeignKey) -> Option<usize> {
    let rivals = || {
        let others =
            table.foreign_keys.iter().filter(|other| *other != key && other.parent == key.parent);
        others.filter(|other| other.columns.len() <= key.columns.len())
    };
    if rivals().any(|other| other.columns.iter().all(|name| key.columns.contains(name))) {
        return None;
    }
    let name =
        key.columns.iter().rfind(|name| !rivals().any(|other| other.columns.contains(name)))?;
    table.columns.iter().position(|column| column.name == *name)
}
