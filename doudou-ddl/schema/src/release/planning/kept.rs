//! Keeps columns that no struct declares, by planning as if one did.

use std::collections::HashMap;

use crate::Connection;
use crate::declared::Table;
use crate::naming::{Naming, TableKey};
use crate::plan::Error;
use crate::release::Release;
use crate::release::model::rule::Rule;

/// The place of an existing column.
struct Place<'a> {
    /// The index of its table's struct in the sync's tables.
    struct_index: usize,
    actual: &'a Table,
    /// The index of the column in `actual`.
    column_index: usize,
}

impl Release {
    /// Keeps these columns, with their indexes and constraints. Each is `table.column`. A required
    /// one gets a default or becomes nullable, so that the struct's inserts can omit it.
    ///
    /// # Errors
    /// A column doesn't exist, or a query fails.
    pub async fn keep_columns(
        &mut self,
        connection: &mut Connection,
        paths: &[String],
    ) -> Result<(), Error> {
        if paths.is_empty() {
            return Ok(());
        }
        let existing = self.describe(connection, &self.tables).await?.tables;
        let naming = connection.naming();
        let existing = naming.index(&existing);

        for path in paths {
            let Some(Place { struct_index, actual, column_index }) =
                self.find_column(&naming, &existing, path)
            else {
                return Err(Error::Options(format!(
                    "`{path}` can't be kept: no declared table has such a column; write `table.column`"
                )));
            };
            let own = &mut self.tables[struct_index];
            let column = &actual.columns[column_index];
            if own.column(&column.name).is_none() {
                self.kept_columns.insert((naming.of(own), column.name.clone()));
                declare_column(own, actual, column_index);
            }
        }
        Ok(())
    }

    /// Finds the existing column that a user's `table.column` names.
    fn find_column<'a>(
        &self,
        naming: &Naming,
        existing: &HashMap<TableKey, &'a Table>,
        path: &str,
    ) -> Option<Place<'a>> {
        for (struct_index, own) in self.tables.iter().enumerate() {
            let key = naming.of(own);
            // The table may still have its former name.
            let actual = existing.get(&key).or_else(|| existing.get(&naming.former(own).next()?));
            let Some(&actual) = actual else { continue };
            for (column_index, column) in actual.columns.iter().enumerate() {
                if self.is_path(naming, path, &key, &format!(".{}", column.name)) {
                    return Some(Place { struct_index, actual, column_index });
                }
            }
        }
        None
    }
}

/// Adds a column of `actual` to its struct `own`, with its indexes and constraints.
fn declare_column(own: &mut Table, actual: &Table, column_index: usize) {
    let column = &actual.columns[column_index];

    // Put it behind the nearest earlier column that has a field, so that the plan doesn't move it.
    let previous_field = actual.columns[..column_index]
        .iter()
        .rev()
        .find_map(|earlier| own.columns.iter().position(|field| field.name == earlier.name));
    own.columns.insert(previous_field.map_or(0, |at| at + 1), column.clone());

    // A rule can stay only if the struct has all of its columns.
    for rule in Rule::all(actual).filter(|rule| rule.uses(&column.name)) {
        let lacks_column = actual
            .columns
            .iter()
            .any(|other| rule.uses(&other.name) && own.column(&other.name).is_none());
        if !lacks_column {
            rule.add_to(own);
        }
    }
}
