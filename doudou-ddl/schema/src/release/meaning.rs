//! The properties of a table that change the effect of a statement, beside names and types.
//!
//! A version records them as texts, which are empty for the usual case. Each function takes its
//! struct apart without `..`, so that a new attribute doesn't compile until it is classified here.

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::rule::Rule;
use crate::declared::{
    Action, Auto, Check, Column, DefaultValue, ForeignKey, Index, IndexPart, Table,
};

/// The key of the options of the table itself.
pub(super) const TABLE: &str = "table";

/// A property of a column.
#[derive(Debug, Clone, Copy)]
pub(super) enum Aspect {
    Default,
    Expression,
    Options,
}

impl Aspect {
    pub(super) fn key(self, column: &str) -> String {
        format!("{self:?} {column}")
    }

    pub(super) fn of(self, column: &Column) -> String {
        let Column {
            // These are compared on their own.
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
            // These have no effect on statements.
            comment: _,
            is_comment_stated: _,
            // All others have.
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

/// Gives a column the [options](Aspect::Options) of another.
pub(super) fn copy_options(column: &mut Column, other: &Column) {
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

pub(super) fn of_table(table: &Table) -> String {
    let Table {
        // These are compared on their own.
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
        // No sync gets a view.
        is_view: _,
        // These only describe or tune the storage.
        comment: _,
        row_format: _,
        options: _,
        // All others have an effect on statements.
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

/// Gives a table the properties of another that [`of_table`] covers.
pub(super) fn copy_table_options(table: &mut Table, other: &Table) {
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

/// Returns the action of a foreign key, unless that only rejects the statement.
pub(super) fn effect(action: Option<Action>) -> Option<Action> {
    action.filter(|action| !matches!(action, Action::Restrict | Action::NoAction))
}

/// Returns the properties of a rule that its [text](Rule::text) lacks.
pub(super) fn of_rule(rule: Rule<'_>) -> String {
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
            // A query states its language, so another one only makes it slower.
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
            let parts = Vec::from_iter(parts.iter().map(part)).join(";");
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

/// Returns the texts of a table that aren't empty. A rule's key is its own text.
pub(super) fn all(table: &Table) -> BTreeMap<String, String> {
    let aspects = table.columns.iter().flat_map(|column| {
        [Aspect::Default, Aspect::Expression, Aspect::Options]
            .map(|aspect| (aspect.key(&column.name), aspect.of(column)))
    });
    let rules = Rule::all(table).map(|rule| (rule.text(), of_rule(rule)));
    let all = aspects.chain(rules).chain([(TABLE.to_owned(), of_table(table))]);
    all.filter(|(_, text)| !text.is_empty()).collect()
}

fn unusual<T: Debug + Default + PartialEq>(properties: &T) -> String {
    if *properties == T::default() { String::new() } else { format!("{properties:?}") }
}
