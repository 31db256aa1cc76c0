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
        let mapping = if fresh.has_wide_columns { Mapping::Wide } else { Mapping::Narrow };
        table.columns = fresh.columns.iter().map(|column| self.column(column, mapping)).collect();
        self.checks(&mut table, fresh);
        table
    }

    fn options(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let meant = &self.meant.options;
        let actual = &self.actual.options;
        // `options` can contain any of the others.
        let all = table.options.is_some() && meant != actual;
        if all || meant.engine != actual.engine {
            table.engine.clone_from(&fresh.engine);
        }
        if all || (&meant.charset, &meant.collation) != (&actual.charset, &actual.collation) {
            table.charset = fresh.charset.clone();
            table.collation = fresh.collation.clone();
        }
        if all || meant.row_format != actual.row_format {
            table.row_format.clone_from(&fresh.row_format);
        }
        if all || meant.more != actual.more {
            table.options.clone_from(&fresh.options);
        }
        if all || meant.comment != actual.comment {
            table.comment.clone_from(&fresh.comment);
        }
        // Partitions are only compared if the struct declares them.
        let partitioning = self.actual.partitioning.as_deref().unwrap_or_default();
        if self.meant.partitioning.as_deref().is_some_and(|meant| meant != partitioning) {
            table.partition_by.clone_from(&fresh.partition_by);
        }
    }

    fn column(&self, fresh: &declared::Column, mapping: Mapping) -> declared::Column {
        let name = &fresh.name;
        let (Some(declared), Some(meant), Some(actual)) =
            (self.declared.column(name), self.meant.column(name), self.actual.column(name))
        else {
            return fresh.clone();
        };
        let mut column = declared.clone();
        // `extra` can contain any clause.
        let all = declared.extra.is_some() && (meant != actual || self.has_other_checks(name));
        if all {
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
        let other_key = self.meant.primary_key != self.actual.primary_key;
        if all
            || other_key
            || (meant.nullable, &meant.generated) != (actual.nullable, &actual.generated)
        {
            column.nullable = fresh.nullable;
        }
        if all || (&meant.charset, &meant.collation) != (&actual.charset, &actual.collation) {
            column.charset = fresh.charset.clone();
            column.collation = fresh.collation.clone();
        }
        if all || meant.default != actual.default {
            column.default.clone_from(&fresh.default);
        }
        if all || meant.on_update != actual.on_update {
            column.on_update.clone_from(&fresh.on_update);
        }
        if all || meant.auto_increment != actual.auto_increment {
            column.auto = fresh.auto;
        }
        if all || meant.generated != actual.generated {
            column.generated.clone_from(&fresh.generated);
        }
        if all || meant.comment != actual.comment {
            column.comment.clone_from(&fresh.comment);
        }
        if all || (meant.invisible, meant.srid) != (actual.invisible, actual.srid) {
            column.invisible = fresh.invisible;
            column.srid = fresh.srid;
        }
        column
    }

    fn indexes(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let differs = |name: &str| {
            let anonymous = |index: &Index| Index { name: String::new(), ..index.clone() };
            self.meant.index(name).map(anonymous) != self.actual.index(name).map(anonymous)
        };
        table.indexes.retain(|index| !differs(&index.name));
        let mut added = fresh.clone();
        added.indexes.retain(|index| {
            self.actual
                .index(&index.name)
                .is_some_and(|actual| differs(&index.name) || self.is_no_longer_implied(actual))
        });
        fresh::omit_index_names(&mut added);
        table.indexes.append(&mut added.indexes);
    }

    /// Whether the struct has an index only through a foreign key, which is gone or has got another.
    fn is_no_longer_implied(&self, index: &Index) -> bool {
        let has_key =
            |table: &Table| table.foreign_keys.iter().any(|key| index.columns().eq(&key.columns));
        let replaces = |other: &Index| {
            other.name != index.name
                && other.columns().take(index.columns().count()).eq(index.columns())
        };
        let has_other =
            |table: &Table| table.primary_key.iter().chain(&table.indexes).any(replaces);
        self.declared.indexes.iter().all(|own| !same_name(&own.name, &index.name))
            && has_key(self.meant)
            && (!has_key(self.actual) || has_other(self.actual) && !has_other(self.meant))
    }

    fn foreign_keys(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let differs = |name: &str| self.meant.foreign_key(name) != self.actual.foreign_key(name);
        let keys = self.declared.foreign_keys.iter().zip(&self.completed.foreign_keys);
        let kept = keys.filter(|(_, key)| !differs(&key.name)).map(|(key, _)| key);
        let is_new = |name: &str| self.actual.foreign_key(name).is_some() && differs(name);
        let added = fresh.foreign_keys.iter().filter(|key| is_new(&key.name));
        table.foreign_keys = kept.chain(added).cloned().collect();
    }

    fn checks(&self, table: &mut declared::Table, fresh: &declared::Table) {
        let declared = self.declared.checks.iter().enumerate();
        let kept = declared.filter(|(at, check)| !self.is_wrong(*at, check));
        let lost_extra = |column: &String| {
            let has_extra = |table: &declared::Table| {
                table.column(column).is_some_and(|column| column.extra.is_some())
            };
            has_extra(self.declared) && !has_extra(table)
        };
        // The checks of `extra` go with it.
        let mut meant: Vec<_> = self.meant.checks.iter().collect();
        for check in self
            .completed
            .checks
            .iter()
            .filter(|check| check.column.as_ref().is_some_and(lost_extra))
        {
            let sql = canonical_expression(&check.expression);
            if !self.declared.checks.iter().any(|declared| declared.column == check.column) {
                meant.retain(|other| other.expression != sql);
            }
        }
        let is_missing = |check: &&declared::Check| {
            let sql = canonical_expression(&check.expression);
            let same_text = |other: &&Check| canonical_expression(&other.expression) == sql;
            let mut actual = self.actual.checks.iter().filter(same_text);
            actual.any(|actual| {
                (check.name.is_none() || check.name == actual.name)
                    && !meant.iter().any(|meant| same_check(meant, actual))
            })
        };
        let checks = kept.map(|(_, check)| check).chain(fresh.checks.iter().filter(is_missing));
        table.checks = checks.cloned().collect();
    }

    /// Whether the table lacks the declared check at the position `at`.
    fn is_wrong(&self, at: usize, check: &declared::Check) -> bool {
        let sql = canonical_expression(&check.expression);
        let checks = || self.meant.checks.iter();
        let meant = checks()
            .find(|candidate| check.name.is_some() && candidate.name == check.name)
            .or_else(|| {
                checks().find(|candidate| canonical_expression(&candidate.expression) == sql)
            })
            // The server has respelled the condition.
            .or_else(|| checks().nth(at).filter(|_| checks().len() == self.declared.checks.len()));
        meant.is_some_and(|meant| {
            !self.actual.checks.iter().any(|existing| same_check(meant, existing))
        })
    }

    /// Whether a check that the struct declares on a column is missing from the table.
    fn has_other_checks(&self, column: &str) -> bool {
        let mut checks =
            self.completed.checks.iter().filter(|check| check.column.as_deref() == Some(column));
        checks.any(|completed| {
            let check =
                declared::Check { expression: completed.expression.clone(), ..Default::default() };
            self.is_wrong(usize::MAX, &check)
        })
    }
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
    let mut rest = labels.iter();
    matches!(ty, Type::Enum { labels: old, .. } if old.iter().all(|label| rest.any(|new| new == label)))
}

/// Handles columns that share a Rust enum but no longer have the same members: each states its
/// type, and the enum gets the members of all.
pub(crate) fn share_enums(tables: &mut [declared::Table], declared: &[declared::Table]) {
    let declared: BTreeMap<_, _> = declared.iter().map(|table| (&table.name, table)).collect();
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
    for columns in
        groups.into_values().filter(|group| group.iter().any(|column| column.ty != group[0].ty))
    {
        let mut all: Vec<String> = Vec::new();
        let mut lists = Vec::new();
        for declared::Column { ty, sql_type, .. } in columns {
            let Type::Enum { labels, .. } = ty else { continue };
            sql_type.get_or_insert_with(|| ColumnType::Enum(labels.clone()).to_string());
            for label in labels.iter() {
                all.extend((!all.contains(label)).then(|| label.clone()));
            }
            lists.push(labels);
        }
        for labels in lists {
            labels.clone_from(&all);
        }
    }
}
