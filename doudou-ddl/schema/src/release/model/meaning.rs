//! The properties of a table, other than names and types, that affect what statements do: defaults,
//! collations, foreign key actions and so on.
//!
//! A version's record stores each as a string, which is empty if the property has its usual value.
//! Each function destructures its struct without `..`, so that a new attribute doesn't compile
//! until it is classified here.

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::rule::Rule;
use crate::declared::{
    Action, Auto, Check, Column, DefaultValue, ForeignKey, Index, IndexPart, Table,
};

/// The key under which table-level options are stored in a version's map of properties.
pub(crate) const TABLE: &str = "table";

/// A group of column properties that versions compare: the default, the generation expression, or
/// the other options.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Aspect {
    Default,
    Expression,
    Options,
}

impl Aspect {
    pub(crate) fn key(self, column: &str) -> String {
        format!("{self:?} {column}")
    }

    pub(crate) fn of(self, column: &Column) -> String {
        let Column {
            // Names, types, nullability, backfills and the tenant flag belong to no `Aspect`,
            // because the migration planner compares them separately.
            name: _,
            renamed_from: _,
            earlier_names: _,
            renamed_labels: _,
            ty: _,
            sql_type: _,
            unsigned: _,
            nullable: _,
            fill: _,
            down: _,
            is_tenant: _,
            // Comments don't affect what statements do.
            comment: _,
            is_comment_stated: _,
            // The remaining attributes affect what statements do, so they are recorded.
            default,
            generated,
            on_update,
            auto,
            sequence,
            charset,
            collation,
            zerofill,
            invisible,
            srid,
            extra,
        } = column;
        match self {
            Self::Default => match default.as_ref().filter(|_| column.has_default()) {
                Some(DefaultValue::Sql(text) | DefaultValue::Number(text)) => text.clone(),
                Some(DefaultValue::Bool(flag)) => flag.to_string(),
                None => String::new(),
            },
            Self::Expression => generated.iter().map(|generated| &*generated.expression).collect(),
            Self::Options => {
                let texts = [on_update, sequence, charset, collation, extra].map(Option::as_deref);
                unusual(&(texts, [*auto == Some(Auto::Always), *zerofill, *invisible], *srid))
            }
        }
    }
}

/// Copies the [options](Aspect::Options) of `other`, such as its collation, to `column`.
pub(crate) fn copy_options(column: &mut Column, other: &Column) {
    let Column {
        on_update,
        auto,
        sequence,
        charset,
        collation,
        zerofill,
        invisible,
        srid,
        extra,
        ..
    } = other.clone();
    let auto = column.auto.map(|own| auto.unwrap_or(own));
    *column = Column {
        on_update,
        auto,
        sequence,
        charset,
        collation,
        zerofill,
        invisible,
        srid,
        extra,
        ..column.clone()
    };
}

pub(crate) fn of_table(table: &Table) -> String {
    let Table {
        // Other code compares these attributes separately.
        name: _,
        namespace: _,
        renamed_from: _,
        earlier_names: _,
        columns: _,
        primary_key: _,
        indexes: _,
        foreign_keys: _,
        checks: _,
        exclusions: _,
        has_wide_columns: _,
        // Irrelevant here, because views are never passed to a sync.
        is_view: _,
        // These attributes only document the table or tune its storage, so they aren't recorded.
        comment: _,
        distributes_tenants: _,
        row_format: _,
        options: _,
        // The remaining attributes affect what statements do, so they are recorded.
        partition_by,
        partition_of,
        inherits,
        is_unlogged,
        engine,
        charset,
        collation,
    } = table;
    let bounds = partition_of.as_ref().map(|(_, bounds)| bounds);
    unusual(&(
        [partition_by, engine, charset, collation].map(Option::as_deref),
        bounds,
        inherits.len(),
        *is_unlogged,
    ))
}

/// Copies from `other` to `table` the table-level options that [`of_table`] records.
pub(crate) fn copy_table_options(table: &mut Table, other: &Table) {
    let Table {
        partition_by, partition_of, inherits, is_unlogged, engine, charset, collation, ..
    } = other.clone();
    *table = Table {
        partition_by,
        partition_of,
        inherits,
        is_unlogged,
        engine,
        charset,
        collation,
        ..table.clone()
    };
}

/// Returns a foreign key's action if it changes rows. `RESTRICT` and `NO ACTION` only reject the
/// statement, and give `None`.
pub(crate) fn effect(action: Option<Action>) -> Option<Action> {
    action.filter(|action| !matches!(action, Action::Restrict | Action::NoAction))
}

/// Returns, as a string, the options of an index or constraint that affect statements but aren't
/// part of its [text](Rule::text).
pub(crate) fn of_rule(rule: Rule<'_>) -> String {
    match rule {
        Rule::Index(Index {
            name: _,
            is_named: _,
            kind: _,
            condition: _,
            include: _,
            options: _,
            is_constraint: _,
            key_block_size: _,
            // A full-text query names its own language, so an index for another language makes the
            // query slower but doesn't change its result.
            language: _,
            comment: _,
            parts,
            method,
            nulls_not_distinct,
            deferral,
            parser,
            invisible,
        }) => {
            let part =
                |IndexPart { key: _, prefix, collation, ops, descending, nulls }: &IndexPart| {
                    unusual(&(*prefix, collation.as_deref(), ops.as_deref(), *descending, *nulls))
                };
            let parts = parts.iter().map(part).collect::<Vec<_>>().join(";");
            unusual(&(
                parts.trim_end_matches(';'),
                method.as_deref(),
                parser.as_deref(),
                *nulls_not_distinct,
                *deferral,
                *invisible,
            ))
        }
        Rule::Foreign(ForeignKey {
            name: _,
            is_named: _,
            columns: _,
            parent: _,
            references: _,
            is_virtual: _,
            not_valid: _,
            on_delete,
            on_delete_sets,
            on_update,
            match_full,
            deferral,
            not_enforced,
        }) => unusual(&(
            effect(*on_delete),
            on_delete_sets.len(),
            effect(*on_update),
            *match_full,
            *deferral,
            *not_enforced,
        )),
        Rule::Check(Check {
            name: _,
            expression: _,
            column: _,
            not_valid: _,
            no_inherit,
            not_enforced,
        }) => unusual(&(*no_inherit, *not_enforced)),
        Rule::Exclusion(_) => String::new(),
    }
}

/// Returns all properties of a table that don't have their usual value, as strings by key. The key
/// for an index or constraint is its `Rule::text`.
pub(crate) fn all(table: &Table) -> BTreeMap<String, String> {
    let aspects = table.columns.iter().flat_map(|column| {
        [Aspect::Default, Aspect::Expression, Aspect::Options]
            .map(|aspect| (aspect.key(&column.name), aspect.of(column)))
    });
    let rules = Rule::all(table).map(|rule| (rule.text().into(), of_rule(rule)));
    let all = aspects.chain(rules).chain([(TABLE.to_owned(), of_table(table))]);
    all.filter(|(_, text)| !text.is_empty()).collect()
}

fn unusual<T: Debug + Default + PartialEq>(properties: &T) -> String {
    if *properties == T::default() { String::new() } else { format!("{properties:?}") }
}
