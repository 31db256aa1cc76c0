//! Finds pending renames and applies them to the model.

use crate::matching::{Columns, Name, Rename, Tables};
use crate::mysql::model::{Column, IndexKey, Table, same_name};
use crate::mysql::sql::{identifier, replace_names};
use crate::naming::Case;
use crate::plan::{Conflict, Kept};

/// Pairs the tables. Canonical names are in lower case if the server ignores case.
pub(super) fn of_tables(desired: &[Table], actual: &[Table]) -> Tables {
    let declared = desired.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref()));
    let existing: Vec<&str> = actual.iter().map(|table| &*table.name).collect();
    Tables::pair(&declared.collect::<Vec<_>>(), &existing, Case::Sensitive)
}

/// Returns the pending column renames, and notes on swaps that appear to be done.
pub(super) fn of_columns(
    desired: &Table,
    actual: &Table,
) -> Result<(Vec<Rename>, Vec<Kept>), Conflict> {
    let declared: Vec<_> = desired
        .columns
        .iter()
        .map(|column| Name::new(&column.name, column.renamed_from.as_ref()))
        .collect();
    let existing: Vec<&str> = actual.columns.iter().map(|column| &*column.name).collect();
    let differs =
        |new: usize, old: usize| differ_beyond_names(&desired.columns[new], &actual.columns[old]);
    let paired = Columns::pair(&desired.name, &declared, &existing, Case::Insensitive, differs)?;
    Ok((paired.renames().chain(&paired.respelled).cloned().collect(), paired.kept))
}

fn differ_beyond_names(new: &Column, old: &Column) -> bool {
    let name = new.name.clone();
    let renamed_from = new.renamed_from.clone();
    *new != Column { name, renamed_from, ..old.clone() }
}

/// Returns the table with the column renames applied.
pub(super) fn renamed(mut table: Table, renames: &[Rename]) -> Table {
    let new_name = |name: &mut String| rename_column(name, renames);
    let in_sql = |sql: &mut String| *sql = rename_in_sql(sql, renames);
    for column in &mut table.columns {
        new_name(&mut column.name);
        if let Some(generated) = &mut column.generated {
            in_sql(&mut generated.expression);
        }
    }
    for index in table.primary_key.iter_mut().chain(&mut table.indexes) {
        for part in &mut index.parts {
            match &mut part.key {
                IndexKey::Column(name) => new_name(name),
                IndexKey::Expression(sql) => in_sql(sql),
            }
        }
    }
    for key in &mut table.foreign_keys {
        key.columns.iter_mut().for_each(new_name);
        let references_own_table = key.table == table.name && key.database.is_none();
        if references_own_table {
            key.references.iter_mut().for_each(new_name);
        }
    }
    for check in &mut table.checks {
        check.column.iter_mut().for_each(new_name);
        in_sql(&mut check.expression);
    }
    table
}

/// Replaces the name of a column by its new one, if it has one.
pub(super) fn rename_column(name: &mut String, renames: &[Rename]) {
    if let Some(rename) = renames.iter().find(|rename| same_name(&rename.from, name)) {
        name.clone_from(&rename.to);
    }
}

/// Applies renames to a canonical expression.
fn rename_in_sql(sql: &str, renames: &[Rename]) -> String {
    let renamed = replace_names(sql, |name| {
        let rename = renames.iter().find(|rename| same_name(&rename.from, name));
        Some(identifier(rename.map_or(name, |rename| &rename.to)))
    });
    renamed.unwrap_or_else(|| sql.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renames_change_identifiers_but_not_string_literals() {
        let rename = [Rename { from: "a".into(), to: "z".into() }];
        assert_eq!(
            rename_in_sql("`a` + length('`a`''`a`') + `ab`", &rename),
            "`z` + length('`a`''`a`') + `ab`"
        );
    }
}
