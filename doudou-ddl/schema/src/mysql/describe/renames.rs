//! Gives existing tables and columns the names that the next sync gives them.

use std::collections::{BTreeMap, HashMap};

use crate::matching::{Columns, Name, Tables};
use crate::mysql::model::{Column, DefaultValue, ForeignKey, IndexKey, Table, same_name};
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
    let mut all = HashMap::new();
    for (declared, source) in
        declared.iter().zip(Tables::pair(&names, &existing, of_tables).sources)
    {
        let Some(old) = source.map(|at| &actual[at]) else { continue };
        let columns = pair_columns(declared, old, of_columns, &comparable);
        all.insert(of_tables.key(&old.name).into_owned(), Renames { declared, columns });
    }
    let of_table = |name: &str| all.get(&*of_tables.key(name));
    for table in actual {
        let before = table.clone();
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
    let suffix = table.name_suffix();
    let old_suffix = before.name_suffix();
    let names = (table.foreign_keys.iter_mut().map(|key| &mut key.name))
        .chain(table.indexes.iter_mut().map(|index| &mut index.name))
        .chain(table.checks.iter_mut().filter_map(|check| check.name.as_mut()));
    for name in names.filter(|name| name.ends_with(&old_suffix)) {
        name.replace_range(name.len() - old_suffix.len().., &suffix);
    }
    for (index, old) in table.indexes.iter_mut().zip(&before.indexes) {
        let mut names = old.default_names().into_iter().zip(index.default_names());
        let default = names.find(|(name, _)| same_name(name, &old.name));
        if let Some((_, new)) = default.filter(|(_, new)| declared.index(new).is_some()) {
            index.name = new;
        }
    }
    for (key, old) in table.foreign_keys.iter_mut().zip(&before.foreign_keys) {
        let is_generated = old.has_generated_name() || old.number(&before.name).is_some();
        let is_successor =
            |new: &&ForeignKey| new.has_same_columns(key) && new.has_generated_name();
        if is_generated
            && (*key != *old || table.name != before.name)
            && let Some(new) = declared.foreign_keys.iter().find(is_successor)
        {
            key.name.clone_from(&new.name);
            let implied = table.indexes.iter_mut().find(|index| index.name == old.name);
            if let Some(index) = implied.filter(|_| declared.index(&old.name).is_none()) {
                index.name.clone_from(&new.name);
            }
        }
    }
}
