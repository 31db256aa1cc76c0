//! Gives the existing tables and columns the names that they have after the plan's renames.

use std::collections::HashMap;

use super::Compared;
use crate::matching::{self, Case};
use crate::postgres::expression;
use crate::postgres::model::{Name, PartKey, Table};

/// The new name of each renamed column.
type Renames = HashMap<String, String>;

impl Compared {
    pub(super) fn rename_tables(&mut self) {
        let names =
            self.pairs.iter().filter_map(|pair| Some((&pair.old.as_ref()?.name, &pair.new.name)));
        let names =
            names.filter(|(old, new)| old != new).map(|(old, new)| (old.clone(), new.clone()));
        let renames: HashMap<Name, Name> = names.collect();
        for table in self.existing_mut() {
            let referenced = table.foreign_keys.iter_mut().map(|key| &mut key.reference.parent);
            for name in referenced.chain(&mut table.parents).chain([&mut table.name]) {
                if let Some(new) = renames.get(name) {
                    *name = new.clone();
                }
            }
        }
    }

    pub(super) fn rename_columns(&mut self) {
        let mut all: HashMap<Name, Renames> = HashMap::new();
        for pair in &mut self.pairs {
            let Some(old) = &mut pair.old else { continue };
            let new = &pair.new;
            // A parent renames the column in its children too.
            let inherited = old.parents.iter().filter_map(|parent| all.get(parent)).flatten();
            let mut renames: Renames = inherited.map(|(a, b)| (a.clone(), b.clone())).collect();
            let existing: Vec<_> = (old.columns.iter())
                .map(|column| &**renames.get(&column.name).unwrap_or(&column.name))
                .collect();
            let declared = new.columns.iter().map(|column| {
                let is_own = old.column(&column.stored).is_some_and(|old| !old.is_inherited);
                matching::Name::new(&column.name, is_own.then_some(&column.stored))
            });
            let label = new.name.label(&self.home);
            let declared = declared.collect::<Vec<_>>();
            let differs = |a: usize, b: usize| {
                let new = &new.columns[a];
                let old = &old.columns[b];
                (&new.ty.sql, new.is_required) != (&old.ty.sql, old.is_required)
            };
            match matching::Columns::pair(&label, &declared, &existing, Case::Sensitive, differs) {
                Ok(columns) => {
                    renames.extend(
                        columns.renames().map(|rename| (rename.from.clone(), rename.to.clone())),
                    );
                    pair.renames = columns.steps("doudou_swap");
                    self.kept.extend(columns.kept);
                }
                Err(conflict) => self.conflicts.push(conflict),
            }
            if !renames.is_empty() {
                rename_in(old, &renames);
                all.insert(old.name.clone(), renames);
            }
        }
        for key in self.existing_mut().flat_map(|table| &mut table.foreign_keys) {
            if let Some(renames) = all.get(&key.reference.parent) {
                key.reference.references.iter_mut().for_each(|name| rename(name, renames));
            }
        }
    }
}

fn rename(name: &mut String, renames: &Renames) {
    if let Some(new) = renames.get(name) {
        name.clone_from(new);
    }
}

fn rename_in(table: &mut Table, renames: &Renames) {
    let mut names = Vec::new();
    let mut expressions = Vec::new();
    for column in &mut table.columns {
        names.push(&mut column.name);
        expressions.extend(column.generated.as_mut().map(|generated| &mut generated.expression));
    }
    for shape in
        table.indexes.iter_mut().map(|index| &mut index.shape).chain(&mut table.partition_key)
    {
        for part in &mut shape.parts {
            match &mut part.key {
                PartKey::Column(name) => names.push(name),
                PartKey::Expression(sql) => expressions.push(sql),
            }
        }
        names.extend(&mut shape.include);
        expressions.extend(&mut shape.condition);
    }
    for key in &mut table.foreign_keys {
        names.extend(key.reference.columns.iter_mut().chain(&mut key.reference.on_delete_sets));
    }
    names.into_iter().for_each(|name| rename(name, renames));
    for sql in
        expressions.into_iter().chain(table.checks.iter_mut().map(|check| &mut check.condition))
    {
        sql.text = expression::rename(&sql.text, |name| renames.get(name).cloned());
    }
}
