//! Passes columns and keys from parents to their partitions and child tables.

use std::collections::{HashMap, HashSet};

use super::{Compared, Pair};
use crate::declared;
use crate::plan::Conflict;
use crate::postgres::expression;
use crate::postgres::model::{Column, Index, Name, PartKey, Role, Table};
use crate::postgres::names::{self, LEFTOVER};

impl Compared {
    /// Pairs the partitions that stay without a struct with themselves. A new index of their parent
    /// must be built on them too.
    pub(super) fn add_undeclared_partitions(&mut self) {
        loop {
            let wanted = self.positions();
            let is_found = |table: &mut Table| {
                table.bound.is_some()
                    && table.parents.iter().any(|parent| wanted.contains_key(parent))
            };
            for old in self.catalog.tables.extract_if(.., is_found) {
                let mut new = Table { columns: Vec::new(), borrows_columns: true, ..old.clone() };
                new.indexes.retain(|index| {
                    index.parent.is_none() && index.is_valid && !index.name.starts_with(LEFTOVER)
                });
                self.pairs.push(Pair { new, old: Some(old), declared: None, renames: Vec::new() });
            }
            if self.positions().len() == wanted.len() {
                break;
            }
        }
    }

    pub(super) fn sort_by_depth(&mut self) {
        let mut waiting = std::mem::take(&mut self.pairs);
        while !waiting.is_empty() {
            let names: HashSet<Name> = waiting.iter().map(|pair| pair.new.name.clone()).collect();
            let is_ready =
                |pair: &mut Pair| !pair.new.parents.iter().any(|parent| names.contains(parent));
            let before = self.pairs.len();
            self.pairs.extend(waiting.extract_if(.., is_ready));
            if self.pairs.len() == before {
                let message = "it inherits from itself: remove one of the parents".to_owned();
                self.conflicts
                    .push(Conflict { table: waiting[0].new.name.label(&self.home), message });
                break;
            }
        }
    }

    /// Marks the inherited columns, and gives each partition the indexes of its parent.
    pub(super) fn inherit(&mut self, declared: &[declared::Table], prune: bool) {
        let positions = self.positions();
        let others: HashMap<_, _> =
            self.catalog.tables.iter().map(|table| (&table.name, table)).collect();
        let mut taken: HashSet<Name> =
            self.pairs.iter().flat_map(|pair| index_names(&pair.new)).collect();
        for at in 0..self.pairs.len() {
            let (earlier, [pair, ..]) = self.pairs.split_at_mut(at) else { continue };
            let table = &mut pair.new;
            // Pruning leaves nothing that isn't declared.
            if pair.declared.is_none_or(|at| declared[at].partition_by.is_none() && !prune) {
                table.partition_key = pair.old.as_ref().and_then(|old| old.partition_key.clone());
            }
            for name in table.parents.clone() {
                let wanted =
                    positions.get(&name).and_then(|at| earlier.get(*at)).map(|pair| &pair.new);
                let Some(parent) = wanted.or(others.get(&name).copied()) else {
                    let table = table.name.label(&self.home);
                    let parent = name.label(&self.home);
                    let message = format!("its parent `{parent}` doesn't exist: declare it");
                    self.conflicts.push(Conflict { table, message });
                    continue;
                };
                inherit_columns(table, parent);
                for index in parent.indexes.iter().filter(|_| table.bound.is_some()) {
                    // A name is free if it is unused, or used by the table's own old index.
                    let is_free = |name: &Name| {
                        let owner = self.catalog.relations.get(name);
                        !taken.contains(name)
                            && owner.is_none_or(|oid| {
                                pair.old.as_ref().is_some_and(|old| old.oid == *oid)
                            })
                    };
                    let names = (0..).map(|taken| inherited_name(&table.name, index, taken));
                    let name = names.into_iter().find(is_free).unwrap_or_default();
                    let role = index.role;
                    let shape = index.shape.clone();
                    let index = Index { role, shape, is_inherited: true, ..Index::default() };
                    table.indexes.push(Index { name: name.name.clone(), ..index });
                    taken.insert(name);
                }
            }
        }
    }

    /// Removes the second copy of a key that a table both declares and inherits.
    pub(super) fn merge_inherited_keys(&mut self) {
        let positions = self.positions();
        for at in (0..self.pairs.len()).rev() {
            let (earlier, [pair, ..]) = self.pairs.split_at_mut(at) else { continue };
            let table = &mut pair.new;
            for parent in
                table.parents.iter().filter_map(|parent| earlier.get(*positions.get(parent)?))
            {
                let checks = || parent.new.checks.iter().filter(|check| !check.no_inherit);
                table.checks.retain(|own| !checks().any(|check| check.name == own.name));
                if table.bound.is_some() {
                    let keys = &parent.new.foreign_keys;
                    table
                        .foreign_keys
                        .retain(|own| !keys.iter().any(|key| key.reference == own.reference));
                }
            }
            let mut own: Vec<_> =
                table.indexes.iter().filter(|index| !index.is_inherited).cloned().collect();
            table.indexes.retain(|index| {
                let twin = own.iter().position(|own| index.is_inherited && own.is_like(index));
                twin.map(|at| own.remove(at)).is_none()
            });
        }
    }
}

fn index_names(table: &Table) -> impl Iterator<Item = Name> {
    table.indexes.iter().map(|index| table.name.beside(&index.name))
}

fn inherit_columns(table: &mut Table, parent: &Table) {
    for column in &parent.columns {
        let inherited = Column {
            counter: None,
            comment: String::new(),
            is_inherited: true,
            stored: column.name.clone(),
            ..column.clone()
        };
        match table.columns.iter_mut().find(|own| own.name == column.name) {
            // Only these properties can differ from the parent's.
            Some(own) => {
                *own = Column {
                    is_required: own.is_required || column.is_required,
                    default: own.default.take(),
                    comment: std::mem::take(&mut own.comment),
                    ..inherited
                };
            }
            None => table.columns.push(inherited),
        }
    }
}

/// Returns the name that the server gives a partition's copy of an index.
pub(crate) fn inherited_name(partition: &Name, index: &Index, taken: usize) -> Name {
    let parts = index.shape.parts.iter().map(|part| match &part.key {
        PartKey::Column(name) => name.clone(),
        PartKey::Expression(sql) => {
            let first = expression::functions(&sql.text).into_iter().next();
            first.filter(|name| sql.text.to_lowercase().starts_with(name)).unwrap_or("expr".into())
        }
    });
    let columns = parts.chain(index.shape.include.iter().cloned()).collect::<Vec<_>>().join("_");
    let (columns, label) = match index.role {
        Role::Primary => ("", "pkey"),
        Role::UniqueConstraint => (&*columns, "key"),
        Role::Exclusion => (&*columns, "excl"),
        Role::Plain | Role::Unique => (&*columns, "idx"),
    };
    let label = if taken == 0 { label.to_owned() } else { format!("{label}{taken}") };
    partition.beside(&names::conventional(&partition.name, columns, &label))
}
