//! Gives the existing tables and columns the names that they have after the plan's renames.

use std::collections::HashMap;

use super::Compared;
use crate::matching::{self};
use crate::naming::Case;
use crate::plan::Conflict;
use crate::postgres::expression;
use crate::postgres::model::{Name, PartKey, Shape, Sql, Table};

/// The new name of each renamed column, by its old name.
type Renames = HashMap<String, String>;

/// The name that a column has for a moment while it trades names with another one.
const SWAP_NAME: &str = "doudou_swap";

impl Compared {
    /// Gives each renamed table its new name, also where another table names it as its parent or in
    /// a foreign key.
    pub(super) fn rename_tables(&mut self) {
        let mut new_names: HashMap<Name, Name> = HashMap::new();
        for pair in &self.pairs {
            if let Some(old) = &pair.old
                && old.name != pair.new.name
            {
                new_names.insert(old.name.clone(), pair.new.name.clone());
            }
        }

        for table in self.existing_mut() {
            let referenced = table.foreign_keys.iter_mut().map(|key| &mut key.reference.parent);
            for name in referenced.chain(&mut table.parents).chain([&mut table.name]) {
                if let Some(new_name) = new_names.get(name) {
                    *name = new_name.clone();
                }
            }
        }
    }

    /// Finds the pending renames of columns, and records them in each pair. Gives the columns their
    /// new names wherever an existing table uses them.
    ///
    /// Parents must come before their children in `pairs`.
    pub(super) fn rename_columns(&mut self) {
        let mut renames_by_table: HashMap<Name, Renames> = HashMap::new();
        for pair in &mut self.pairs {
            let Some(old) = &mut pair.old else { continue };

            // A parent renames the column in its children too.
            let mut renames = Renames::new();
            for parent in &old.parents {
                if let Some(inherited) = renames_by_table.get(parent) {
                    renames.extend(inherited.clone());
                }
            }

            match pair_columns(old, &pair.new, &renames, &self.home) {
                Ok(columns) => {
                    for rename in columns.renames() {
                        renames.insert(rename.from.clone(), rename.to.clone());
                    }
                    pair.renames = columns.steps(SWAP_NAME);
                    self.kept.extend(columns.kept);
                }
                Err(conflict) => self.conflicts.push(conflict),
            }

            if !renames.is_empty() {
                rename_in_table(old, &renames);
                renames_by_table.insert(old.name.clone(), renames);
            }
        }

        // A foreign key also names the columns of the table that it references.
        for key in self.existing_mut().flat_map(|table| &mut table.foreign_keys) {
            if let Some(renames) = renames_by_table.get(&key.reference.parent) {
                rename_all(&mut key.reference.references, renames);
            }
        }
    }
}

/// Pairs the wanted columns of a table with the existing ones, as they are named after the
/// `inherited` renames of its parents. Fails if nothing shows whether two columns are swapped
/// already.
fn pair_columns(
    old: &Table,
    new: &Table,
    inherited: &Renames,
    home: &str,
) -> Result<matching::Columns, Conflict> {
    let existing: Vec<&str> = old
        .columns
        .iter()
        .map(|column| inherited.get(&column.name).unwrap_or(&column.name).as_str())
        .collect();

    let mut declared = Vec::new();
    for column in &new.columns {
        // In a wanted column, `stored` is its `rename_from` if it has one. Only the parent can
        // rename an inherited column.
        let can_rename = old.column(&column.stored).is_some_and(|source| !source.is_inherited);
        let renamed_from = if can_rename { Some(&column.stored) } else { None };
        declared.push(matching::Name::new(&column.name, renamed_from));
    }

    // The definitions show whether columns that trade names have done so already.
    let differs = |new_position: usize, old_position: usize| {
        let new_column = &new.columns[new_position];
        let old_column = &old.columns[old_position];
        new_column.ty.sql != old_column.ty.sql || new_column.is_required != old_column.is_required
    };
    matching::Columns::pair(&new.name.label(home), &declared, &existing, Case::Sensitive, differs)
}

/// Renames a table's own columns, and their uses in its expressions, keys and checks.
fn rename_in_table(table: &mut Table, renames: &Renames) {
    for column in &mut table.columns {
        rename_one(&mut column.name, renames);
        if let Some(generated) = &mut column.generated {
            rename_in_sql(&mut generated.expression, renames);
        }
    }
    for index in &mut table.indexes {
        rename_in_shape(&mut index.shape, renames);
    }
    if let Some(partition_key) = &mut table.partition_key {
        rename_in_shape(partition_key, renames);
    }
    for key in &mut table.foreign_keys {
        rename_all(&mut key.reference.columns, renames);
        rename_all(&mut key.reference.on_delete_sets, renames);
    }
    for check in &mut table.checks {
        rename_in_sql(&mut check.condition, renames);
    }
}

/// Renames the columns in the definition of an index or a partition key.
fn rename_in_shape(shape: &mut Shape, renames: &Renames) {
    for part in &mut shape.parts {
        match &mut part.key {
            PartKey::Column(name) => rename_one(name, renames),
            PartKey::Expression(sql) => rename_in_sql(sql, renames),
        }
    }
    rename_all(&mut shape.include, renames);
    if let Some(condition) = &mut shape.condition {
        rename_in_sql(condition, renames);
    }
}

fn rename_in_sql(sql: &mut Sql, renames: &Renames) {
    sql.text = expression::rename(&sql.text, |name| renames.get(name).cloned());
}

fn rename_all(names: &mut [String], renames: &Renames) {
    for name in names {
        rename_one(name, renames);
    }
}

fn rename_one(name: &mut String, renames: &Renames) {
    if let Some(new_name) = renames.get(name) {
        name.clone_from(new_name);
    }
}
