//! Passes columns and keys from parents to their partitions and child tables.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::{Compared, Pair};
use crate::declared;
use crate::plan::Conflict;
use crate::postgres::expression;
use crate::postgres::model::{Column, Index, Name, Oid, PartKey, Role, Table};
use crate::postgres::names::{self, LEFTOVER};

impl Compared {
    /// Pairs the partitions that stay without a struct with themselves. A new index of their parent
    /// must be built on them too.
    pub(super) fn add_undeclared_partitions(&mut self) {
        // Each round adds one level, because a partition may have partitions.
        loop {
            let wanted = self.positions();
            let is_partition_of_wanted = |table: &mut Table| {
                table.bound.is_some()
                    && table.parents.iter().any(|parent| wanted.contains_key(parent))
            };
            for old in self.catalog.tables.extract_if(.., is_partition_of_wanted) {
                let mut new = Table { columns: Vec::new(), borrows_columns: true, ..old.clone() };
                // It keeps its own working indexes. `inherit` adds those of its parent.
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

    /// Puts each wanted table after its parents. A cycle is a conflict.
    pub(super) fn sort_by_depth(&mut self) {
        let mut waiting = std::mem::take(&mut self.pairs);
        while !waiting.is_empty() {
            let waiting_names: HashSet<Name> =
                waiting.iter().map(|pair| pair.new.name.clone()).collect();
            let is_ready = |pair: &mut Pair| {
                !pair.new.parents.iter().any(|parent| waiting_names.contains(parent))
            };

            let sorted_before = self.pairs.len();
            self.pairs.extend(waiting.extract_if(.., is_ready));
            if self.pairs.len() == sorted_before {
                let message = "it inherits from itself: remove one of the parents".to_owned();
                self.conflicts
                    .push(Conflict { table: waiting[0].new.name.label(&self.home), message });
                break;
            }
        }
    }

    /// Marks the inherited columns, and gives each partition the indexes of its parent.
    ///
    /// Parents must come before their children in `pairs`.
    pub(super) fn inherit(&mut self, declared: &[declared::Table], prune: bool) {
        let positions = self.positions();
        let others: HashMap<_, _> =
            self.catalog.tables.iter().map(|table| (&table.name, table)).collect();
        let mut names = IndexNames {
            existing: &self.catalog.relations,
            wanted: self.pairs.iter().flat_map(|pair| index_names(&pair.new)).collect(),
        };

        for at in 0..self.pairs.len() {
            let (earlier, [pair, ..]) = self.pairs.split_at_mut(at) else { continue };

            // A table stays partitioned if its struct states no key, except with pruning, which
            // leaves nothing that isn't declared.
            if pair.declared.is_none_or(|at| declared[at].partition_by.is_none() && !prune) {
                pair.new.partition_key =
                    pair.old.as_ref().and_then(|old| old.partition_key.clone());
            }

            for name in pair.new.parents.clone() {
                let wanted =
                    positions.get(&name).and_then(|at| earlier.get(*at)).map(|pair| &pair.new);
                let Some(parent) = wanted.or(others.get(&name).copied()) else {
                    let table = pair.new.name.label(&self.home);
                    let parent = name.label(&self.home);
                    let message = format!("its parent `{parent}` doesn't exist: declare it");
                    self.conflicts.push(Conflict { table, message });
                    continue;
                };
                inherit_columns(&mut pair.new, parent);
                if pair.new.bound.is_some() {
                    inherit_indexes(pair, parent, &mut names);
                }
            }
        }
    }

    /// Removes the second copy of a key that a table both declares and inherits.
    pub(super) fn merge_inherited_keys(&mut self) {
        let positions = self.positions();
        // Children come first, so that each parent still lists the keys of the tables above it.
        for at in (0..self.pairs.len()).rev() {
            let (earlier, [pair, ..]) = self.pairs.split_at_mut(at) else { continue };
            for name in pair.new.parents.clone() {
                if let Some(&position) = positions.get(&name)
                    && let Some(parent) = earlier.get(position)
                {
                    remove_inherited_constraints(&mut pair.new, &parent.new);
                }
            }
            remove_index_copies(&mut pair.new);
        }
    }
}

/// The names that a new index can't have.
struct IndexNames<'a> {
    /// The existing relations. An index has its table's identifier.
    existing: &'a BTreeMap<Name, Oid>,
    wanted: HashSet<Name>,
}

impl IndexNames<'_> {
    /// Reserves and returns the first free name for a partition's copy of `index`.
    fn reserve(&mut self, partition: &Pair, index: &Index) -> Name {
        let own_oid = partition.old.as_ref().map(|old| old.oid);
        let mut number = 0;
        loop {
            let name = inherited_name(&partition.new.name, index, number);
            // A name is free if it is unused, or used by the table's own old index.
            let is_foreign = self.existing.get(&name).is_some_and(|owner| Some(*owner) != own_oid);
            if !is_foreign && !self.wanted.contains(&name) {
                self.wanted.insert(name.clone());
                return name;
            }
            number += 1;
        }
    }
}

/// Adds a copy of each index of `parent` to a wanted partition.
fn inherit_indexes(partition: &mut Pair, parent: &Table, names: &mut IndexNames<'_>) {
    for index in &parent.indexes {
        let name = names.reserve(partition, index);
        partition.new.indexes.push(Index {
            name: name.name,
            role: index.role,
            shape: index.shape.clone(),
            is_inherited: true,
            ..Index::default()
        });
    }
}

/// Removes the checks and foreign keys that `table` gets from `parent` anyway. Only a partition
/// inherits foreign keys.
fn remove_inherited_constraints(table: &mut Table, parent: &Table) {
    table.checks.retain(|own| {
        !parent.checks.iter().any(|check| !check.no_inherit && check.name == own.name)
    });
    if table.bound.is_some() {
        table
            .foreign_keys
            .retain(|own| !parent.foreign_keys.iter().any(|key| key.reference == own.reference));
    }
}

/// Removes each inherited index that equals one of the table's own, which then serves as the copy.
/// An own index can do so for only one.
fn remove_index_copies(table: &mut Table) {
    let mut unused: Vec<Index> =
        table.indexes.iter().filter(|index| !index.is_inherited).cloned().collect();
    table.indexes.retain(|index| {
        if !index.is_inherited {
            return true;
        }
        let Some(twin) = unused.iter().position(|own| own.is_like(index)) else { return true };
        unused.remove(twin);
        false
    });
}

fn index_names(table: &Table) -> impl Iterator<Item = Name> {
    table.indexes.iter().map(|index| table.name.beside(&index.name))
}

/// Gives `table` each column of `parent`. A counter and a comment aren't inherited.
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

/// Returns the word that stands for a part of an index in a generated name: the column, the function
/// with which an expression begins, or else `expr`.
fn part_name(key: &PartKey) -> String {
    let sql = match key {
        PartKey::Column(name) => return name.clone(),
        PartKey::Expression(sql) => &sql.text,
    };
    match expression::functions(sql).into_iter().next() {
        Some(function) if sql.to_lowercase().starts_with(function.as_str()) => function,
        _ => "expr".to_owned(),
    }
}

/// Returns the name that the server gives a partition's copy of an index, if its first `taken`
/// choices are in use.
pub(crate) fn inherited_name(partition: &Name, index: &Index, taken: usize) -> Name {
    let parts = index.shape.parts.iter().map(|part| part_name(&part.key));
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
