//! Keeps the spelling of a struct wherever it means the same as its table.

use std::collections::BTreeMap;

use super::{fresh, types};
use crate::declared::{self, Type};
use crate::mysql::model::{Check, Column, ColumnType, Index, Mapping, Server, Table, same_name};
use crate::mysql::sql::canonical_expression;

/// A struct and its table.
pub(crate) struct Comparison<'a> {
    pub(crate) declared: &'a declared::Table,
    /// The declared table with the names that its keys get, in the order of the declaration.
    pub(crate) completed: &'a Table,
    /// The table that the struct would create, in a form that equals `actual` wherever they mean
    /// the same. A key that is missing here has no effect on this database.
    pub(crate) meant: &'a Table,
    pub(crate) actual: &'a Table,
    pub(crate) server: &'a Server,
}

/// Returns the declared table with its columns in the order of `actual`.
pub(crate) fn in_order_of(actual: &Table, declared: &declared::Table) -> declared::Table {
    let mut table = declared.clone();
    table.columns.sort_by_cached_key(|column| {
        actual.columns.iter().position(|existing| same_name(&existing.name, &column.name))
    });
    table
}

impl Comparison<'_> {
    /// Returns the declared table with those parts of `fresh`, the description of `actual`, in
    /// which they differ.
    pub(crate) fn respell(&self, fresh: &declared::Table) -> declared::Table {
        let mut table = self.declared.clone();
        self.options(&mut table, fresh);
        if self.meant.primary_key != self.actual.primary_key {
            table.primary_key.clone_from(&fresh.primary_key);
        }
        self.indexes(&mut table, fresh);
        self.foreign_keys(&mut table, fresh);
        let mapping = if fresh.has_wide_columns() { Mapping::Wide } else { Mapping::Narrow };
        table.columns = fresh.columns.iter().map(|column| self.column(column, mapping)).collect();
        self.checks(&mut table, fresh);
        table
    }

    /// Copies from `fresh` the table options in which the struct and the table differ.
    fn options(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let meant = &self.meant.options;
        let actual = &self.actual.options;
        // `options` can contain any of the others, so one difference replaces them all.
        let replaces_all = table.options.is_some() && meant != actual;
        if replaces_all || meant.engine != actual.engine {
            table.engine.clone_from(&fresh.engine);
        }
        if replaces_all || meant.charset != actual.charset || meant.collation != actual.collation {
            table.charset = fresh.charset.clone();
            table.collation = fresh.collation.clone();
        }
        if replaces_all || meant.row_format != actual.row_format {
            table.row_format.clone_from(&fresh.row_format);
        }
        if replaces_all || meant.more != actual.more {
            table.options.clone_from(&fresh.options);
        }
        if replaces_all || meant.comment != actual.comment {
            table.comment.clone_from(&fresh.comment);
        }
        // Partitions are only compared if the struct declares them.
        let partitioning = self.actual.partitioning.as_deref().unwrap_or_default();
        if self.meant.partitioning.as_deref().is_some_and(|meant| meant != partitioning) {
            table.partition_by.clone_from(&fresh.partition_by);
        }
    }

    /// Returns the declared column with those attributes of `fresh` in which it differs from the
    /// existing one. A column without a field is `fresh` as it is.
    fn column(&self, fresh: &declared::Column, mapping: Mapping) -> declared::Column {
        let name = &fresh.name;
        let (Some(declared), Some(meant), Some(actual)) =
            (self.declared.column(name), self.meant.column(name), self.actual.column(name))
        else {
            return fresh.clone();
        };
        let mut column = declared.clone();

        // `extra` can contain any clause, so after one difference all attributes take its place.
        let replaces_all =
            declared.extra.is_some() && (meant != actual || self.has_other_checks(name));
        if replaces_all {
            column.extra = None;
        }

        if meant.ty != actual.ty {
            column.ty = field_type(declared, meant, fresh);
            column.unsigned = false;
            column.zerofill = false;
            column.sql_type = match &column.ty {
                ty if *ty == fresh.ty => fresh.sql_type.clone(),
                Type::Enum { labels, .. } if has_only_grown(&declared.ty, labels) => None,
                Type::Enum { .. } => Some(actual.ty.to_string()),
                ty => types::stated(&actual.ty, ty, mapping, self.server),
            };
        }

        // Primary keys and generated expressions affect nullability.
        let has_other_key = self.meant.primary_key != self.actual.primary_key;
        if replaces_all
            || has_other_key
            || meant.nullable != actual.nullable
            || meant.generated != actual.generated
        {
            column.nullable = fresh.nullable;
        }
        if replaces_all || meant.charset != actual.charset || meant.collation != actual.collation {
            column.charset = fresh.charset.clone();
            column.collation = fresh.collation.clone();
        }
        if replaces_all || meant.default != actual.default {
            column.default.clone_from(&fresh.default);
        }
        if replaces_all || meant.on_update != actual.on_update {
            column.on_update.clone_from(&fresh.on_update);
        }
        if replaces_all || meant.auto_increment != actual.auto_increment {
            column.auto = fresh.auto;
        }
        if replaces_all || meant.generated != actual.generated {
            column.generated.clone_from(&fresh.generated);
        }
        if replaces_all || meant.comment != actual.comment {
            column.comment.clone_from(&fresh.comment);
        }
        if replaces_all || meant.invisible != actual.invisible || meant.srid != actual.srid {
            column.invisible = fresh.invisible;
            column.srid = fresh.srid;
        }
        column
    }

    /// Keeps the declared indexes that the table has, and adds its others from `fresh`.
    fn indexes(&self, table: &mut declared::Table, fresh: &declared::Table) {
        table.indexes.retain(|index| !self.index_differs(&index.name));

        let mut added = fresh.clone();
        added.indexes.retain(|index| {
            let Some(actual) = self.actual.index(&index.name) else { return false };
            self.index_differs(&index.name) || self.is_no_longer_implied(actual)
        });
        fresh::omit_index_names(&mut added);
        table.indexes.append(&mut added.indexes);
    }

    /// Whether the struct and the table disagree about the index `name`, other than in its case.
    fn index_differs(&self, name: &str) -> bool {
        let anonymous = |index: &Index| Index { name: String::new(), ..index.clone() };
        self.meant.index(name).map(anonymous) != self.actual.index(name).map(anonymous)
    }

    /// Whether an index must now be declared, because the struct has it only through a foreign key.
    /// That no longer creates it if the key is gone, or if another index has begun to serve the key.
    fn is_no_longer_implied(&self, index: &Index) -> bool {
        let is_declared = self.declared.indexes.iter().any(|own| same_name(&own.name, &index.name));
        if is_declared || !has_foreign_key_on(self.meant, index) {
            return false;
        }
        !has_foreign_key_on(self.actual, index)
            || (has_covering_index(self.actual, index) && !has_covering_index(self.meant, index))
    }

    /// Keeps the declared foreign keys that the table has, and adds its others from `fresh`.
    fn foreign_keys(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let differs = |name: &str| self.meant.foreign_key(name) != self.actual.foreign_key(name);
        let keys = self.declared.foreign_keys.iter().zip(&self.completed.foreign_keys);
        let kept = keys.filter(|(_, key)| !differs(&key.name)).map(|(key, _)| key);
        let is_new = |name: &str| self.actual.foreign_key(name).is_some() && differs(name);
        let added = fresh.foreign_keys.iter().filter(|key| is_new(&key.name));
        table.foreign_keys = kept.chain(added).cloned().collect();
    }

    /// Keeps the declared checks that the table has, and adds its others from `fresh`. The columns of
    /// `table` must be respelled already.
    fn checks(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let mut checks = Vec::new();
        for (at, check) in self.declared.checks.iter().enumerate() {
            if !self.is_wrong(at, check) {
                checks.push(check.clone());
            }
        }

        let meant = self.remaining_checks(table);
        for check in &fresh.checks {
            if self.is_undeclared(check, &meant) {
                checks.push(check.clone());
            }
        }
        table.checks = checks;
    }

    /// Returns the checks that the struct means, without those that were written in an `extra`
    /// which the `respelled` table has lost.
    fn remaining_checks(&self, respelled: &declared::Table) -> Vec<&Check> {
        let mut meant: Vec<_> = self.meant.checks.iter().collect();
        for check in &self.completed.checks {
            let Some(column) = &check.column else { continue };
            let has_lost_extra = has_extra(self.declared, column) && !has_extra(respelled, column);
            if has_lost_extra && !self.declared.checks.iter().any(|own| own.column == check.column)
            {
                let sql = canonical_expression(&check.expression);
                meant.retain(|other| other.expression != sql);
            }
        }
        meant
    }

    /// Whether `fresh` describes an existing check that is none of the `meant` ones.
    fn is_undeclared(&self, fresh: &declared::Check, meant: &[&Check]) -> bool {
        let sql = canonical_expression(&fresh.expression);
        self.actual.checks.iter().any(|actual| {
            canonical_expression(&actual.expression) == sql
                && (fresh.name.is_none() || fresh.name == actual.name)
                && !meant.iter().any(|meant| same_check(meant, actual))
        })
    }

    /// Whether the table lacks the declared check at the position `at`.
    fn is_wrong(&self, at: usize, check: &declared::Check) -> bool {
        let Some(meant) = self.meant_check(at, check) else { return false };
        !self.actual.checks.iter().any(|existing| same_check(meant, existing))
    }

    /// Finds the declared check at the position `at` in `meant`: by name, condition or position.
    fn meant_check(&self, at: usize, check: &declared::Check) -> Option<&Check> {
        let checks = &self.meant.checks;
        if check.name.is_some()
            && let Some(found) = checks.iter().find(|meant| meant.name == check.name)
        {
            return Some(found);
        }
        let sql = canonical_expression(&check.expression);
        if let Some(found) =
            checks.iter().find(|meant| canonical_expression(&meant.expression) == sql)
        {
            return Some(found);
        }
        // The server has respelled the condition. Positions agree only if the lengths do.
        if checks.len() == self.declared.checks.len() { checks.get(at) } else { None }
    }

    /// Whether a check that the struct declares on a column is missing from the table.
    fn has_other_checks(&self, column: &str) -> bool {
        let mut checks =
            self.completed.checks.iter().filter(|check| check.column.as_deref() == Some(column));
        checks.any(|completed| {
            let check =
                declared::Check { expression: completed.expression.clone(), ..Default::default() };
            // The check may come from `extra`, so it has no position among the declared ones.
            self.is_wrong(usize::MAX, &check)
        })
    }
}

fn has_extra(table: &declared::Table, column: &str) -> bool {
    table.column(column).is_some_and(|column| column.extra.is_some())
}

/// Whether a table has a foreign key on exactly the columns of `index`.
fn has_foreign_key_on(table: &Table, index: &Index) -> bool {
    table.foreign_keys.iter().any(|key| index.columns().eq(&key.columns))
}

/// Whether another index of a table, or its primary key, begins with the columns of `index`.
fn has_covering_index(table: &Table, index: &Index) -> bool {
    table.primary_key.iter().chain(&table.indexes).any(|other| {
        other.name != index.name
            && other.columns().take(index.columns().count()).eq(index.columns())
    })
}

/// Whether a declared check equals an actual one, which the server may have named.
fn same_check(declared: &Check, actual: &Check) -> bool {
    (declared.name.is_none() || declared.name == actual.name)
        && declared.expression == actual.expression
        && declared.enforced == actual.enforced
        && declared.column == actual.column
}

/// Returns the type of a field whose column has changed. The field keeps a type that can still hold
/// the values, such as a `Uuid` or one of the user's.
fn field_type(declared: &declared::Column, meant: &Column, fresh: &declared::Column) -> Type {
    match (&declared.ty, types::rust_type(&meant.ty), &fresh.ty) {
        (Type::Enum { name, .. }, Type::Enum { .. }, Type::Enum { labels, .. }) => {
            Type::Enum { name: name.clone(), labels: labels.clone() }
        }
        (ty, Type::Enum { .. }, Type::Enum { .. }) => ty.clone(),
        (ty, before, now) if before == *now => ty.clone(),
        (.., now) => now.clone(),
    }
}

/// Whether `labels` has all labels of an enum, in their order.
fn has_only_grown(ty: &Type, labels: &[String]) -> bool {
    let Type::Enum { labels: old_labels, .. } = ty else { return false };
    // Each search continues after the previous match.
    let mut rest = labels.iter();
    old_labels.iter().all(|old| rest.any(|new| new == old))
}

/// Handles columns that share a Rust enum but no longer have the same members: each states its
/// type, and the enum gets the members of all.
pub(crate) fn share_enums(tables: &mut [declared::Table], declared: &[declared::Table]) {
    let declared: BTreeMap<_, _> = declared.iter().map(|table| (&table.name, table)).collect();
    // The columns that still have their declared enum, by its name and its declared labels.
    let mut groups: BTreeMap<_, Vec<&mut declared::Column>> = BTreeMap::new();
    for table in tables {
        let Some(old) = declared.get(&table.name) else { continue };
        for column in &mut table.columns {
            if let Some(Type::Enum { name, labels }) =
                old.column(&column.name).map(|column| &column.ty)
                && matches!(&column.ty, Type::Enum { name: own, .. } if own == name)
            {
                groups.entry((name, labels)).or_default().push(column);
            }
        }
    }

    for columns in groups.into_values() {
        if columns.iter().any(|column| column.ty != columns[0].ty) {
            merge_labels(columns);
        }
    }
}

/// Gives the enum of each column the labels of all. A column keeps its own in its stated type.
fn merge_labels(columns: Vec<&mut declared::Column>) {
    let mut merged: Vec<String> = Vec::new();
    let mut lists = Vec::new();
    for declared::Column { ty, sql_type, .. } in columns {
        let Type::Enum { labels, .. } = ty else { continue };
        sql_type.get_or_insert_with(|| ColumnType::Enum(labels.clone()).to_string());
        for label in labels.iter() {
            if !merged.contains(label) {
                merged.push(label.clone());
            }
        }
        lists.push(labels);
    }
    for labels in lists {
        labels.clone_from(&merged);
    }
}
