//! Existing tables as declarations, from which structs are written.

use super::{DefaultValue, Index, IndexKey, IndexPart, Table};
use crate::Program;

/// The tables of a database as declarations.
///
/// Whatever an existing struct declares in a way that means the same keeps that spelling, so that a
/// difference between a struct and its description needs an edit. All else has the fewest attributes.
#[derive(Debug, Clone, Default)]
pub struct Described {
    /// The tables.
    pub tables: Vec<Table>,
    /// The tables that no struct can declare, each with the reason.
    pub omitted: Vec<Kept>,
    /// The names of the tables whose structs fit their rows, but would create other tables.
    pub approximate: Vec<String>,
}

/// A difference that is reported but left unchanged.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Kept {
    /// The table.
    pub table: String,
    /// The part that is left unchanged, and the reason.
    pub reason: String,
}

impl Kept {
    /// Describes a table of an installation under another prefix.
    #[doc(hidden)]
    #[must_use]
    pub fn foreign(table: String, prefix: &str) -> Self {
        let reason = format!(
            "the structs seem to be installed as `{prefix}` too; add \"{prefix}*\" to \
             `ignore-tables`, or drop the table with `--drop-table`"
        );
        Self { table, reason }
    }

    #[doc(hidden)]
    pub fn undeclared(kind: &str, name: &str) -> String {
        format!("no struct declares the {kind} `{name}`; `{Program} sync` would drop it")
    }
}

impl Table {
    /// Returns the SQL of defaults, generated columns, indexes, checks and exclusions.
    pub fn expressions_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let of_columns = self.columns.iter_mut().filter_map(|column| match &mut column.default {
            Some(DefaultValue::Sql(sql)) => Some(sql),
            _ => column.generated.as_mut().map(|generated| &mut generated.expression),
        });
        let of_indexes = self.indexes.iter_mut().flat_map(|index| {
            let parts = index.parts.iter_mut().filter_map(|part| match &mut part.key {
                IndexKey::Expression(sql) => Some(sql),
                IndexKey::Column(_) => None,
            });
            parts.chain(&mut index.condition)
        });
        (of_columns.chain(of_indexes))
            .chain(self.checks.iter_mut().map(|check| &mut check.expression))
            .chain(self.exclusions.iter_mut().map(|exclusion| &mut exclusion.definition))
    }

    /// Returns the position from which on the indexes keep their order when they are declared on
    /// fields. The indexes of the struct come first, then those of the fields in order.
    #[must_use]
    pub fn first_index_on_field(&self) -> usize {
        let mut last = usize::MAX;
        let on_fields = self.indexes.iter().rev().take_while(|index| {
            let [IndexPart { key: IndexKey::Column(name), .. }] = &*index.parts else {
                return false;
            };
            // The attributes of one field would merge unless both have names.
            let merges = |other: &&Index| other.is_like(index);
            if self.indexes.iter().filter(merges).count() > usize::from(!index.is_named) {
                return false;
            }
            let at = self.columns.iter().position(|column| column.name == *name);
            at.is_some_and(|at| at <= std::mem::replace(&mut last, at))
        });
        self.indexes.len() - on_fields.count()
    }
}

impl Index {
    /// Whether the attributes of two indexes can't be told apart by their names and columns.
    #[must_use]
    pub fn is_like(&self, other: &Self) -> bool {
        !(self.is_named && other.is_named)
            && self.kind == other.kind
            && self.columns().eq(other.columns())
    }
}
