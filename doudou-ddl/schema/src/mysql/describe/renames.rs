//! Gives existing tables and columns the names that the next sync gives them.

use std::collections::{BTreeMap, HashMap};

use crate::matching::{Columns, Name, Tables};
use crate::mysql::model::{Column, DefaultValue, IndexKey, Table, same_name};
use crate::mysql::sql::{identifier, replace_names};
use crate::naming::Case;

/// The new name of a table, and those of its columns by their old names in lower case.
struct Renames<'a> {
    declared: &'a Table,
    columns: BTreeMap<String, String>,
}

/// Applies the pending renames to `actual`, so that names can be compared exactly. Keys with default
/// names follow. `comparable` returns the form of a table in which equal columns are equal.
pub(crate) fn apply(
    actual: &mut [Table],
    declared: &[Table],
    [of_tables, of_columns]: [Case; 2],
    comparable: impl Fn(&Table) -> Table,
) {
    let names: Vec<_> =
        declared.iter().map(|table| Name::new(&table.name, table.renamed_from.as_ref())).collect();
    let existing: Vec<_> = actual.iter().map(|table| &*table.name).collect();
    let sources = Tables::pair(&names, &existing, of_tables).sources;
    let mut by_old_name = HashMap::new();
    for (declared, source) in declared.iter().zip(sources) {
        let Some(old) = source.map(|at| &actual[at]) else { continue };
        let columns = pair_columns(declared, old, of_columns, &comparable);
        by_old_name.insert(of_tables.key(&old.name).into_owned(), Renames { declared, columns });
    }

    let of_table = |name: &str| by_old_name.get(&*of_tables.key(name));
    for table in actual {
        let before = table.clone();
        // A foreign key follows the renames of its parent, even if its own table has no struct.
        for key in table.foreign_keys.iter_mut().filter(|key| key.database.is_none()) {
            let Some(parent) = of_table(&key.table) else { continue };
            key.table.clone_from(&parent.declared.name);
            key.references.iter_mut().for_each(|name| parent.rename(name));
        }
        if let Some(own) = of_table(&table.name) {
            own.rename_in(table);
            rename_keys(table, &before, own.declared);
        }
    }
}

/// Returns the new name of each renamed or respelled column, by its old name in lower case.
fn pair_columns(
    declared: &Table,
    actual: &Table,
    case: Case,
    comparable: impl Fn(&Table) -> Table,
) -> BTreeMap<String, String> {
    let names =
        declared.columns.iter().map(|column| Name::new(&column.name, column.renamed_from.as_ref()));
    let existing: Vec<_> = actual.columns.iter().map(|column| &*column.name).collect();
    let anonymous = |table, at: usize| Column {
        name: String::new(),
        renamed_from: None,
        ..comparable(table).columns.swap_remove(at)
    };
    let differs = |new, old| anonymous(declared, new) != anonymous(actual, old);
    let paired =
        Columns::pair_despite_conflict(&names.collect::<Vec<_>>(), &existing, case, differs);
    let renames = paired.renames().chain(&paired.respelled);
    renames.map(|rename| (rename.from.to_lowercase(), rename.to.clone())).collect()
}

impl Renames<'_> {
    fn rename(&self, column: &mut String) {
        if let Some(new) = self.columns.get(&column.to_lowercase()) {
            column.clone_from(new);
        }
    }

    /// Renames a table and its columns, also where its keys and expressions name them.
    fn rename_in(&self, table: &mut Table) {
        table.name.clone_from(&self.declared.name);
        if self.columns.is_empty() {
            return;
        }

        let mut names = Vec::new();
        let mut expressions: Vec<_> = table.partitioning.iter_mut().collect();
        for column in &mut table.columns {
            names.push(&mut column.name);
            expressions.extend(column.generated.as_mut().map(|own| &mut own.expression));
            if let Some(DefaultValue::Expression(sql)) = &mut column.default {
                expressions.push(sql);
            }
        }
        let indexes = table.primary_key.iter_mut().chain(&mut table.indexes);
        for part in indexes.flat_map(|index| &mut index.parts) {
            match &mut part.key {
                IndexKey::Column(name) => names.push(name),
                IndexKey::Expression(sql) => expressions.push(sql),
            }
        }
        names.extend(table.foreign_keys.iter_mut().flat_map(|key| &mut key.columns));
        for check in &mut table.checks {
            names.extend(&mut check.column);
            expressions.push(&mut check.expression);
        }

        names.into_iter().for_each(|name| self.rename(name));
        let quoted = |name: &str| {
            Some(identifier(self.columns.get(&name.to_lowercase()).map_or(name, |new| new)))
        };
        for sql in expressions {
            if let Some(renamed) = replace_names(sql, quoted) {
                *sql = renamed;
            }
        }
    }
}

/// Gives the keys whose default names change with the renames the names of their declarations.
fn rename_keys(table: &mut Table, before: &Table, declared: &Table) {
    replace_name_suffix(table, before);
    rename_indexes(table, before, declared);
    rename_foreign_keys(table, before, declared);
}

/// Updates the names that end with the hash of the table's former name.
fn replace_name_suffix(table: &mut Table, before: &Table) {
    let suffix = table.name_suffix();
    let old_suffix = before.name_suffix();
    let names = (table.foreign_keys.iter_mut().map(|key| &mut key.name))
        .chain(table.indexes.iter_mut().map(|index| &mut index.name))
        .chain(table.checks.iter_mut().filter_map(|check| check.name.as_mut()));
    for name in names.filter(|name| name.ends_with(&old_suffix)) {
        name.replace_range(name.len() - old_suffix.len().., &suffix);
    }
}

/// Gives an index that had one of its default names the same form of name for its new columns, if
/// the struct declares an index with that name.
fn rename_indexes(table: &mut Table, before: &Table, declared: &Table) {
    for (index, old) in table.indexes.iter_mut().zip(&before.indexes) {
        let mut defaults = old.default_names().into_iter().zip(index.default_names());
        let used = defaults.find(|(old_default, _)| same_name(old_default, &old.name));
        if let Some((_, new_default)) = used
            && declared.index(&new_default).is_some()
        {
            index.name = new_default;
        }
    }
}

/// Gives each foreign key that has a generated name, and that a rename affects, the generated name
/// of the declared key on the same columns.
fn rename_foreign_keys(table: &mut Table, before: &Table, declared: &Table) {
    for (key, old) in table.foreign_keys.iter_mut().zip(&before.foreign_keys) {
        let is_generated = old.has_generated_name() || old.number(&before.name).is_some();
        let is_affected = *key != *old || table.name != before.name;
        if !is_generated || !is_affected {
            continue;
        }
        let mut candidates = declared.foreign_keys.iter();
        let successor =
            candidates.find(|new| new.has_same_columns(key) && new.has_generated_name());
        let Some(successor) = successor else { continue };
        key.name.clone_from(&successor.name);

        // The index that the server made for the key has the key's name.
        if declared.index(&old.name).is_none()
            && let Some(index) = table.indexes.iter_mut().find(|index| index.name == old.name)
        {
            index.name.clone_from(&successor.name);
        }
    }
}
